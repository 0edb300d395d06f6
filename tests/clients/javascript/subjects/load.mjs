// Many calls at once. These tests run one after the other.

import { getEventListeners } from 'node:events';
import { addresses, assert, eventually, failure, gate, kahuna, range, sleep, timeLimit } from '../support.mjs';

const { Unavailable } = kahuna;

export async function callsAreQueued(f) {
  const timeout = 8000;
  const { proxy, db } = await f.proxied({ timeout });
  let delay = 500;
  proxy.on(/^GET/, call => setTimeout(() => call.answer(404, { status: 'not found' }), delay));
  const { signal } = new AbortController();
  const held = await db.lock(f.key('lock'));
  let answered = 0;
  const calls = Promise.all(range(3000).map(() => db.get('a', { signal }).then(() => answered++)));
  const timeoutHasPassed = sleep(timeout);
  await held.release();
  await db.lock(f.key('lock'), () => db.transaction(t => t.add(f.key('a')).then(() => db.get('a'))));
  assert.ok(answered < 3000, 'locks and transactions have waited for the queue');
  // All calls together take longer than the timeout.
  await Promise.race([timeoutHasPassed, calls]);
  delay = 60;
  await calls;
  assert.ok(proxy.mostSockets < 80, `${proxy.mostSockets} connections`);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
}

export async function slowWriteDoesNotHoldBackTheOthers(f) {
  const { proxy, db } = await f.proxied();
  const slow = gate();
  const add = call => call.answer(200, { status: 'added', value: '1' });
  proxy.on(/^PATCH/, add);
  proxy.once(/^PATCH/, call => slow.then(() => add(call)));
  const first = db.add('slow', 1, { timeout: 120_000 });
  await eventually(() => proxy.calls.length === 1);
  await Promise.all(range(4100).map(() => db.add('a')));
  slow.open();
  await first;
  // A partition keeps 4,096 answers above the floor of one client number.
  const [{ identity: { client } }] = proxy.calls;
  assert.ok(proxy.calls.filter(call => call.identity.client === client).length < 4096);
}

export async function queuedCallsFailTogether(f) {
  for (const fail of [call => call.refuse(503, 'unavailable'), () => {}]) {
    const { proxy, db } = await f.proxied({ timeout: 500 });
    proxy.on(/^/, fail);
    const began = performance.now();
    const calls = [...range(5000).map(() => db.get('a')), ...range(2000).map(() => db.transaction(t => t.get('a')))];
    await Promise.all(calls.map(call => assert.rejects(call, failure(Unavailable, 'no'))));
    // One after the other they would take 40 s, and each would be sent.
    assert.ok(performance.now() - began < timeLimit(10_000));
    assert.ok(proxy.calls.length < calls.length, `${proxy.calls.length} requests`);
    assert.ok(proxy.mostSockets < 300, `${proxy.mostSockets} connections`);
  }
}

export async function transactionsAreQueuedAndMayNest(f) {
  const { proxy, db } = await f.proxied();
  let runs = 0;
  await Promise.all(range(300).map(i => db.transaction(async t => {
    runs++;
    await t.set(f.key(`outer/${i}`), '1');
    await db.get(f.key('other'));
    await db.transaction(inner => inner.set(f.key(`inner/${i}`), '1'));
  })));
  assert.deepEqual([runs, (await db.command(['count', f.prefix])).count], [300, 600]);
  assert.ok(proxy.mostSockets < 200, `${proxy.mostSockets} connections`);
}

export async function bodiesMayWaitForEachOther(f) {
  const everybody = gate();
  let count = 0;
  await Promise.all(range(80).map(i => f.db.transaction(async t => {
    if (++count === 80) everybody.open();
    await everybody;
    await t.set(f.key(i), '1');
  })));
  assert.equal((await f.db.command(['count', f.prefix])).count, 80);
}

export async function claimsShareConnections(f) {
  const { proxy, db } = await f.proxied();
  const tokens = [];
  await Promise.all(range(200).map(() => db.lock(f.key('lock'), held => tokens.push(held.token))));
  assert.ok(tokens.every((token, i) => i === 0 || token > tokens[i - 1]));
  assert.ok(proxy.mostSockets < 60, `${proxy.mostSockets} connections`);
}

export async function newClientsAreCheap(f) {
  const proxy = await f.proxy(addresses[1]);
  for (const i of range(200)) {
    const db = kahuna.connect(proxy.url, { discover: false, timeout: 30_000 });
    await db.add(f.key('a'));
    if (i % 2) await db.close();
  }
  assert.ok(proxy.connections < 20, `${proxy.connections} connections`);
  assert.equal(new Set(proxy.calls.map(call => call.identity.client)).size, 1);
  await eventually(() => proxy.sockets.size === 0);
}
