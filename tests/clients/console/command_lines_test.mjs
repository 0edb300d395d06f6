// The console's lines for a shell give kahuna-cli exactly the keys and values. Arguments: the nodes' addresses, the folder of the programs.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { fieldOf } from '../../../ports/console/bytes.js';
import { argumentsOf } from '../../../ports/console/command_line.js';
import { command, http } from './nodes.mjs';
import { quoted } from './quoted.mjs';

const { cluster } = await http('GET', 'status');
const ofSanitizers = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.endsWith('SAN_OPTIONS')));
const env = { ...ofSanitizers, PATH: `${process.argv[3]}:${process.env.PATH}`, KAHUNA_CONNECT: cluster.members[0].address };

/** Runs the line of each command in a shell, and returns the answers. */
async function inShell(...commands) {
  const lines = commands.map(one => `kahuna-cli --format json ${argumentsOf(one).map(quoted).join(' ')} </dev/null`);
  for (const line of lines) assert.doesNotMatch(line, /\p{C}/u);
  const { stdout } = await promisify(execFile)('sh', ['-ec', lines.join('\n')], { env });
  return stdout.trim().split('\n').map(line => JSON.parse(line));
}

const words = [
  'price$(echo ran)`echo ran`', "it's \"so\"  \\n !! #;", 'two\r\nlines\n', '\x1b[201~\x03\x7f', '\ufeff\u202e\u00a0é', [0xff, 0x27, 0xc3],
  '-', '--', '--raw', '-5', '=ls', 'by', 'BY', 'all', 'as', 'limit', 'after', 'nx', 'session', 'yes', 'state', 'export',
].map(word => new Uint8Array(Buffer.from(word)));

for (const word of words) {
  await inShell(['set', word, word, 'nx', 'ex', '3600000ms']);
  const [got, listed, counted] = await inShell(['get', word], ['keys', word], ['count', word]);
  const stored = await command('get', word);
  assert.deepEqual([fieldOf(stored, 'value'), fieldOf(got, 'value'), fieldOf(listed.items[0], 'key')], [word, word, word]);
  assert.ok(stored.expires > Date.now());
  assert.equal(counted.count, 1);
  const [planned, deleted] = await inShell(['undo', word, 'as', 'of', stored.modified], ['delete', word, 'cmprev', 0]);
  assert.deepEqual([planned.status, planned.compared, deleted.status], ['equal', 1, 'deleted']);
}
assert.equal((await command('count')).count, 0);

const [dash, empty] = [Uint8Array.of(0x2d), Uint8Array.of()];
await inShell(['etcd set', dash, empty, 'nx'], ['eset', words[0], Uint8Array.of(0), 'nx']);
assert.deepEqual([(await command('etcd get', dash)).value, (await command('eget', words[0])).value], ['', '\0']);

console.log("passed: the console's command lines");
process.exit(0);
