// A node for the tests of an application. Unlike the rest of the package, this needs Node.js.
//
//   import { temporaryNode } from 'kahuna/testing';
//   test('the limit is stored', async t => {
//     const db = (await temporaryNode(t)).connect();
//   });

/** @import { ChildProcessByStdio } from 'node:child_process' */
/** @import { Socket } from 'node:net' */
/** @import { Readable } from 'node:stream' */
/** @import { Client, ConnectOptions } from './kahuna.js' */
/** @import * as Api from './testing.mjs' */

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { optionsOf, refuseUnknown } from './arguments.js';
import { connect } from './client.js';
import { InvalidArgument } from './errors.js';
import { objectIn } from './exchange.js';
import { asyncDispose } from './platform.js';
import { keepAlive, settled, until } from './timing.js';

const stoppingMax = 10_000;
const logMax = 1 << 20;

export class NodeFailed extends Error {
  name = 'NodeFailed';
}

class TemporaryNode {
  endpoint = '';
  url = '';
  /** @type {string | undefined} */
  redis;
  /** @type {ChildProcessByStdio<null, Readable, Readable>} */
  #child;
  /** Resolves with what has become of the process. @type {Promise<string>} */
  #ended;
  #log = '';
  /** @type {Client[]} */
  #clients = [];
  /** @type {Promise<void> | undefined} */
  #stopping;

  /** @param {string} program @param {readonly string[]} options */
  constructor(program, options) {
    const child = (this.#child = spawn(program, ['--temporary', ...options], { stdio: ['ignore', 'pipe', 'pipe'] }));
    child.stderr.setEncoding('utf8').on('data', piece => { this.#log = (this.#log + piece).slice(-logMax); });
    this.#ended = new Promise(resolve => {
      child.on('error', error => resolve(error.message));
      child.on('close', (status, signal) => resolve(`ended with ${signal ?? `status ${status}`}`));
    });
    // The node ends with this process, so it need not keep it alive.
    for (const handle of [child, /** @type {Socket} */ (child.stdout), /** @type {Socket} */ (child.stderr)]) handle.unref();
  }

  /** @param {string} program @param {readonly string[]} options @param {number} timeout */
  static async start(program, options, timeout) {
    const node = new TemporaryNode(program, options);
    try {
      await until(node.#readAddresses(), undefined, { ms: timeout, error: () => new Error(`was not ready after ${timeout} ms`) });
      return node;
    } catch (error) {
      await node.stop();
      const what = /** @type {Error} */ (error).message;
      if (node.#child.pid !== undefined) throw new NodeFailed(`${program} --temporary ${what}; see its log:\n${node.log()}`);
      throw new NodeFailed(`${program} cannot be run: ${what}; install Kahuna, or set KAHUNA_BIN to the folder of kahuna-node`);
    }
  }

  async #readAddresses() {
    /** @type {string} */
    const line = await new Promise((resolve, reject) => {
      let text = '';
      this.#child.stdout.setEncoding('utf8').on('data', piece => (text += piece).includes('\n') && resolve(text.split('\n')[0]));
      this.#ended.then(what => reject(new Error(what)));
    });
    ({ endpoint: this.endpoint, url: this.url, redis: this.redis } = objectIn(line));
    if (!this.endpoint || !this.url) throw new Error(`printed ${JSON.stringify(line)} instead of its addresses`);
  }

  /** @param {ConnectOptions} [options] */
  connect(options) {
    const client = connect(this.url, options);
    this.#clients.push(client);
    return client;
  }

  log() {
    return this.#log;
  }

  stop() {
    return (this.#stopping ??= this.#stop().finally(keepAlive()));
  }

  async #stop() {
    await Promise.allSettled(this.#clients.map(client => client.close()));
    if (this.#child.pid === undefined) return;
    for (const signal of /** @type {const} */ (['SIGTERM', 'SIGKILL'])) {
      this.#child.kill(signal);
      await settled(this.#ended, stoppingMax);
    }
  }

  [asyncDispose]() {
    return this.stop();
  }
}

/**
 * Runs `last` after all other hooks of a test. They run in the order of their registration, so it is registered again after each.
 * @param {Api.TestContext} test @param {() => unknown} last
 */
function afterAllHooks(test, last) {
  const register = test.after.bind(test);
  let newest = 0;
  const follow = () => {
    const own = ++newest;
    register(() => (own === newest ? last() : undefined));
  };
  test.after = (...hook) => {
    register(...hook);
    follow();
  };
  follow();
}

/**
 * @param {Api.TestContext | Api.NodeOptions} [first] @param {any[]} rest
 * @returns {Promise<Api.TemporaryNode>}
 */
export async function temporaryNode(first, ...rest) {
  const test = typeof first === 'object' && first !== null && 'after' in first ? first : undefined;
  const [given, ...surplus] = test ? rest : [first, ...rest];
  const usual = process.env.KAHUNA_BIN ? join(process.env.KAHUNA_BIN, 'kahuna-node') : 'kahuna-node';
  const { program = usual, options = [], timeout = 30_000, ...others } = optionsOf(/** @type {Api.NodeOptions} */ (given), surplus);
  refuseUnknown(others);
  if (!Array.isArray(options)) throw new InvalidArgument("options is not an array of words; write ['--partitions', '1']");
  const node = await TemporaryNode.start(program, options, timeout);
  if (test) afterAllHooks(test, () => node.stop());
  return node;
}
