// The cluster that in_node.py has started for a test.

import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

export const addresses = process.argv[2].split(',');
export const [address] = addresses;
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** Has the program that started this one kill, start or replace a node. */
export async function order(line) {
  console.log(line);
  await answers.next();
}

/** Returns the object that the first node answers with. Retries while a partition has no leader. */
export function http(method, path, body) {
  return eventually(async () => {
    const response = await fetch(`${address}/v1/${path}`, { method, body, headers: { Accept: 'application/json' } });
    const answer = await response.json();
    assert.notEqual(answer.status, 'error', answer.message);
    return answer;
  });
}

export const set = (key, value, query = '') => http('PUT', `keys/${encodeURIComponent(key)}?${query}`, value);
export const entry = (key, query = '') => http('GET', `keys/${encodeURIComponent(key)}?${query}`);
export const get = async (key, query) => (await entry(key, query)).value;

/** Does something while nodes are down, and waits until the cluster is healthy again. */
export async function without(nodes, work) {
  for (const node of nodes) await order(`kill ${node}`);
  try {
    await work();
  } finally {
    for (const node of nodes) await order(`start ${node}`);
    await eventually(async () => assert.equal((await http('GET', 'status')).health, 'healthy'));
  }
}

/** Runs a command, whose words may be Buffers. */
export const command = (...words) => http('POST', 'command',
  JSON.stringify({ command: words.map(word => (typeof word === 'string' ? word : { base64: Buffer.from(word).toString('base64') })) }));

/** Repeats a check until it passes. */
export async function eventually(check) {
  for (const deadline = Date.now() + 20_000; ; await sleep(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}
