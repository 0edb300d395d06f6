// What the tests in subjects/ share.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Proxy, listen } from './proxy.mjs';

export const addresses = process.argv[2].split(',');
export const [, , , modulePath, programs] = process.argv;
export const kahuna = await import(`file://${modulePath}`);
export const run = promisify(execFile);
export { timeLimit } from '../timing.mjs';
export { afterDiscovery, despiteStandstills } from './standstills.mjs';
export { assert, sleep };

/** Requests have time on a machine that is busy with others, too. */
export const patient = 30_000;

const endingWithTheTest = ['--pdeathsig', 'KILL'];

export const range = count => [...Array(count).keys()];

/** Returns the first result of `check` that is truthy. */
export async function eventually(check, ms = 60_000) {
  for (const deadline = Date.now() + ms; ; await sleep(20)) {
    const result = await check();
    if (result) return result;
    assert.ok(Date.now() < deadline, `this has not become true: ${check}`);
  }
}

/** A promise with its `open` function. */
export function gate() {
  let open;
  return Object.assign(new Promise(resolve => { open = resolve; }), { open });
}

export async function all(iterable) {
  const items = [];
  for await (const item of iterable) items.push(item);
  return items;
}

/** Reads some items, and leaves the iterator open. */
export async function take(iterator, count) {
  const items = [];
  while (items.length < count) items.push((await iterator.next()).value);
  return items;
}

/** For assert.rejects. */
export const failure = (Kind, applied) => error => {
  assert.ok(error instanceof Kind, `expected ${Kind.name}, found ${error?.stack}`);
  assert.equal(error.applied, applied);
  return true;
};

/** Appends to a log in the folder that stays if the test fails (tests/run_test.py). */
export function keepLog(name, text) {
  if (process.env.KAHUNA_TEST_LOGS) appendFileSync(`${process.env.KAHUNA_TEST_LOGS}/${name}.log`, text);
}

export async function freePort() {
  const server = createServer();
  const port = await listen(server);
  await once(server.close(), 'close');
  return port;
}

/** The keys, clients, proxies and processes of one test. */
export class Fixture {
  #ends = [];

  constructor(name) {
    this.bucket = name;
    this.prefix = `${name}/`;
    /** A client without a proxy. */
    this.db = this.connect(addresses);
  }

  key(name) {
    return this.prefix + name;
  }

  async text(name) {
    return (await this.db.get(this.key(name)))?.text ?? null;
  }

  async isHeld(name) {
    return (await this.db.locks({ prefix: this.key(name) })).some(lock => lock.holders.length > 0);
  }

  async claims(name) {
    return (await this.db.locks({ prefix: this.key(name) }))[0]?.waiting ?? 0;
  }

  connect(to, options) {
    const db = kahuna.connect(to, { timeout: patient, discover: false, ...options });
    this.#ends.push(() => Promise.race([db.close().catch(() => {}), sleep(1000)]));
    return db;
  }

  async proxy(target = addresses[0], tls = undefined) {
    const proxy = await new Proxy(target, tls).start();
    this.#ends.unshift(() => proxy.stop());
    return proxy;
  }

  /** Returns a proxy, and a client that knows nothing else. */
  async proxied(options) {
    const proxy = await this.proxy();
    return { proxy, db: this.connect(proxy.url, options) };
  }

  folder() {
    const folder = mkdtempSync(`${tmpdir()}/kahuna-javascript-`);
    this.#ends.unshift(() => rmSync(folder, { recursive: true, force: true }));
    return folder;
  }

  /** Runs a program that has `kahuna`, `db` and `prefix`, and returns its output. It must end by itself. */
  async program(text, { flags = [], env, address = addresses[0], options = '' } = {}) {
    const file = `${this.folder()}/program.mjs`;
    writeFileSync(file, `import * as kahuna from 'file://${modulePath}';
      const prefix = '${this.prefix}';
      const db = kahuna.connect('${address}', { timeout: ${patient}, discover: false, ${options} });
      ${text}`);
    const how = { env: { ...process.env, ...env }, timeout: 60_000 };
    return (await run('setpriv', [...endingWithTheTest, process.execPath, ...flags, file], how)).stdout.trim();
  }

  /** Starts another cluster, of one node. */
  async node(...options) {
    const [native, http] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
    const words = ['--node-id', 'n1', '--listen', native, '--http', http, '--data-dir', this.folder(), '--partitions', '1', ...options];
    const node = spawn('setpriv', [...endingWithTheTest, `${programs}/kahuna-node`, ...words]);
    const exited = once(node, 'exit');
    this.#ends.push(() => {
      node.kill('SIGKILL');
      return exited;
    });
    let log = '';
    for (const output of [node.stdout, node.stderr])
      output.on('data', piece => {
        log += piece;
        keepLog(this.bucket, piece);
      });
    await eventually(() => log.includes(' ready on ') || assert.equal(node.exitCode ?? node.signalCode, null, log));
    return { native, http };
  }

  /** Starts a secured cluster of one node. Its user `shop` may read and write the keys of this test. */
  async securedNode() {
    const cwd = this.folder();
    const cli = (...words) => run(`${programs}/kahuna-cli`, words, { cwd });
    await cli('certs', 'node', 'n1=127.0.0.1');
    await cli('certs', 'user', 'admin');
    const { native, http } = await this.node('--certs', `${cwd}/certs/n1`);
    const admin = async command =>
      JSON.parse((await cli('--certs', 'certs/admin', '-c', native, '--timeout', '30s', '--format', 'json', '-e', command)).stdout);
    const { secret } = await admin('user add shop with secret');
    await admin(`grant read, write on prefix ${this.prefix} to shop`);
    return { cwd, native, http, admin, secret };
  }

  async end() {
    for (const end of this.#ends.reverse()) await end();
  }
}
