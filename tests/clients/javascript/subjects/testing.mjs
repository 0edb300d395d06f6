// The temporary node of kahuna/testing.

import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { assert, eventually, kahuna, keepLog, modulePath, programs, run } from '../support.mjs';

const moduleName = `file://${modulePath.replace(/kahuna\.js$/, 'testing.mjs')}`;
const program = `${programs}/kahuna-node`;

function environmentOf(id) {
  try {
    return readFileSync(`/proc/${id}/environ`, 'latin1');
  } catch {
    return '';
  }
}

/** Runs a program that has `temporaryNode`, and waits until its processes and folders are gone. Returns its output. */
async function withoutRemains(f, text, env) {
  const TMPDIR = f.folder();
  const whole = `import { temporaryNode } from '${moduleName}';\n${text}`;
  const output = await f.program(whole, { env: { ...env, TMPDIR } }).catch(error => (error.signal ? error.stdout : Promise.reject(error)));
  await eventually(() => readdirSync(TMPDIR).length === 0 && !readdirSync('/proc').some(id => environmentOf(id).includes(TMPDIR)));
  return output;
}

export async function itServesUntilItIsStopped(f) {
  const { temporaryNode } = await import(moduleName);
  const node = await temporaryNode({ program, options: ['--partitions', '2'] });
  try {
    const held = await node.connect({ timeout: 30_000 }).lock('a');
    assert.match((await run(`${programs}/kahuna-cli`, ['-c', node.endpoint, 'holders', 'a'])).stdout, new RegExp(held.token));
    assert.equal((await node.connect().status()).cluster.partitions.length, 2);
    await node[Symbol.asyncDispose]();
    assert.equal(held.isSure, false);
    await assert.rejects(kahuna.connect(node.url, { timeout: 100 }).get('a'), kahuna.Unavailable);
  } finally {
    await node.stop();
    keepLog(f.bucket, node.log());
  }
}

export async function eachTestHasAnEmptyNode(f) {
  const output = await withoutRemains(f, `
    import test from 'node:test';
    for (const name of ['first', 'second']) test(name, async t => {
      const own = (await temporaryNode(t)).connect({ timeout: 30_000 });
      await own.lock('never released', { wait: 0 });
      console.log('sum', await own.add('a'));
    });`, { KAHUNA_BIN: programs });
  assert.deepEqual(output.match(/sum \d|pass \d/g), ['sum 1', 'sum 1', 'pass 2']);
}

export async function aTestMayMockTimersAndCleanUp(f) {
  const output = await withoutRemains(f, `
    import test from 'node:test';
    let node;
    test('first', async t => {
      node = await temporaryNode(t, { options: ['--redis', '127.0.0.1:0'] });
      const own = node.connect({ timeout: 30_000 });
      t.mock?.timers?.enable({ apis: ['setTimeout', 'setInterval'] });
      t.after(async () => console.log('sum', await own.add('a')));
      console.log('sum', await own.add('a'), node.redis);
    });
    test('second', () => node.connect({ timeout: 100 }).get('a').catch(error => console.log(error.name)));`, { KAHUNA_BIN: programs });
  assert.deepEqual(output.match(/sum \d|redis:\/\/127|Unavailable|pass \d/g), ['sum 1', 'redis://127', 'sum 2', 'Unavailable', 'pass 2']);
}

export async function itEndsWithItsProgram(f) {
  const env = { KAHUNA_BIN: '', PATH: `${programs}:${process.env.PATH}` };
  for (const end of ['', 'process.kill(process.pid, "SIGKILL")'])
    assert.match(await withoutRemains(f, `console.log((await temporaryNode()).url); ${end}`, env), /^http:\/\/127.0.0.1:\d+/);
}

export async function failedStartIsExplained(f) {
  const folder = f.folder();
  const script = (name, text) => {
    writeFileSync(`${folder}/${name}`, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    return `${folder}/${name}`;
  };
  const failures = [
    [{ program: `${folder}/absent` }, /^NodeFailed .*absent cannot be run: .*ENOENT; .*KAHUNA_BIN/],
    [{ program, options: ['--no-such-option'] }, /^NodeFailed .*ended with status 2; see its log:\n.*no-such-option/],
    [{ program: script('silent', 'exec sleep 600'), timeout: 100 }, /^NodeFailed .*was not ready after 100 ms/],
    [{ program: script('other', 'echo hello; exec sleep 600') }, /^NodeFailed .*printed "hello" instead of its addresses/],
    [{ programm: program }, /^InvalidArgument there is no option programm/],
  ];
  for (const [options, words] of failures) {
    const text = `await temporaryNode(${JSON.stringify(options)}).catch(error => console.log(error.name, error.message));`;
    assert.match(await withoutRemains(f, text), words);
  }
}
