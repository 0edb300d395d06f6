// The JavaScript client against real nodes. Arguments: their addresses, the client's module, and `long` for the
// tests that depend on the machine's speed.

import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterDiscovery, despiteStandstills } from './standstills.mjs';

const [addresses, modulePath, run] = process.argv.slice(2);
const moduleName = `file://${modulePath}`;
const { Busy, ConditionFailed, InvalidArgument, Lost, RequestTimeout, Unavailable, connect } = await import(moduleName);
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** Requests have time on a machine that is busy with others, too. */
const open = to => connect(to, { timeout: 30_000 });

/** Has the program that started this one kill or start a node. */
async function order(line) {
  console.log(line);
  await answers.next();
}

async function keys(db) {
  assert.equal(await db.get('a/b'), null);
  assert.equal((await db.set('a/b', '1', { ifAbsent: true })).done, true);
  assert.equal((await db.set('a/b', '2', { ifAbsent: true })).done, false);
  await assert.rejects(db.set('a/b', '2', { if_absent: true }), /no option if_absent; write ifAbsent/);
  assert.equal((await db.set('a/b', new Uint8Array([0, 255]), { ifRevision: 0 })).revision, 1);
  assert.deepEqual((await db.get('a/b')).value, new Uint8Array([0, 255]));
  assert.equal((await db.get('a/b', { revision: 0 })).text, '1');
  assert.ok((await db.extend('a/b', 60_000)).done);
  assert.ok(Math.abs((await db.get('a/b')).expires - Date.now() - 60_000) < 20_000);
  assert.ok((await db.delete('a/b')).done);
  assert.equal(await db.exists('a/b'), false);
  assert.equal((await db.history('a/b'))[0].kind, 'deleted');
  for (const name of ['a//b', 'ä ö', '%2F', 'a?b#c&d=e+f', '<b>"', 'a/../b', '.', '/a', 'a/']) {
    await db.set(name, name);
    assert.equal((await db.get(name)).text, name);
  }
  await assert.rejects(db.set('__kahuna:x', '1'), InvalidArgument);
  assert.deepEqual([await db.add('n/1'), await db.add('n/1', 4), await db.add('n/1', 5, { max: 7 })], [1, 5, null]);
  for (let i = 0; i < 120; i++) await db.set(`l/${String(i).padStart(3, '0')}`, String(i));
  const texts = [];
  for await (const entry of db.list({ bucket: 'l' })) texts.push(Number(entry.text));
  assert.deepEqual(texts, [...Array(120).keys()]);
  assert.equal((await db.command('count l/')).count, 120);
  assert.equal((await db.status()).nodes, 3);
}

/** Values that would write something else than the program means. */
async function mistakes(db) {
  for (const expires of [0, -1, '60s']) await assert.rejects(db.set('w/a', '1', { expires }), /time left in ms, above 0; leave it out/);
  await assert.rejects(db.set('w/a', '1', { expires: Date.now() + 60_000 }), /looks like a Unix time; subtract Date.now/);
  await assert.rejects(db.extend('w/a', -5), /above 0; 0 for a key that never expires/);
  await assert.rejects(db.transaction(t => t.set('w/a', '1', { expires: 0 })), InvalidArgument);
  await assert.rejects(db.lock('w/a', { expires: 0 }), InvalidArgument);
  assert.equal(await db.exists('w/a'), false);
  await db.set('w/b', '1', { expires: 60_000 });
  await db.extend('w/b', 0);
  assert.equal((await db.get('w/b')).expires, null);
  for (const condition of [{ ifValue: undefined }, { ifValue: null }, { ifRevision: undefined }]) {
    await assert.rejects(db.set('w/b', '2', condition), /for a key that must not exist use ifAbsent/);
    await assert.rejects(db.delete('w/b', condition), InvalidArgument);
    await assert.rejects(db.transaction(t => t.set('w/b', '2', condition)), InvalidArgument);
  }
  assert.equal((await db.get('w/b')).text, '1');
}

async function transactions(db) {
  await db.set('t/a', '10');
  const move = async t => {
    const before = Number((await t.get('t/a')).text);
    await t.set('t/a', String(before - 1));
    return t.add('t/b');
  };
  await Promise.all(Array.from({ length: 6 }, () => db.transaction(move, { timeout: 30_000 })));
  assert.deepEqual([(await db.get('t/a')).text, (await db.get('t/b')).text], ['4', '6']);
  const refuse = async t => {
    await t.set('t/c', '1');
    await t.set('t/a', '0', { ifAbsent: true });
  };
  await assert.rejects(db.transaction(refuse), ConditionFailed);
  assert.equal(await db.exists('t/c'), false);
  await db.transaction(async t => {
    assert.equal((await t.delete('t/none')).done, false);
    await refuse(t).catch(() => {});
  });
  assert.equal(await db.exists('t/c'), true);
}

/** A write that waits for a transaction until its time is over may still be applied. */
async function lateAnswers(db) {
  const impatient = connect(addresses.split(',')[0], { timeout: 1000, discover: false });
  await db.transaction(async t => {
    await t.set('late/a', '1');
    const isUnknown = error => error instanceof RequestTimeout && error.applied === 'unknown';
    await despiteStandstills(() => assert.rejects(impatient.set('late/a', '2'), isUnknown));
  }, { timeout: 30_000, locking: 'pessimistic' });
  const silent = connect(addresses.split(',')[0], { timeout: 1000, discover: false, fetch: async () => { throw new Error('cut off'); } });
  await despiteStandstills(() => assert.rejects(silent.set('a', '1'), RequestTimeout));
  await assert.rejects(silent.get('a', { timeout: 100 }), Unavailable);
}

async function keysOfEtcdClients(db) {
  const { revision } = await db.set('e/k', '1', { etcd: true });
  assert.equal((await db.set('e/k', '2', { etcd: true, ifRevision: revision })).done, true);
  assert.equal(await db.get('e/k'), null);
  assert.equal((await db.get('e/k', { etcd: true, revision })).text, '1');
  for await (const change of db.watch({ prefix: 'e/', state: true, etcd: true })) {
    assert.equal(change.text, '2');
    break;
  }
  assert.deepEqual((await db.history('e/k', { etcd: true })).map(change => change.text), ['2', '1']);
}

async function locks(db) {
  const other = open(addresses);
  const held = await db.lock('m', { note: 'first' });
  await assert.rejects(other.lock('m', { wait: 100 }), error => error instanceof Busy && error.holders[0].note === 'first');
  const next = other.lock('m', { wait: 30_000 });
  assert.equal(held.signal.aborted, false);
  await held.release();
  assert.throws(() => held.check(), Lost);
  assert.ok((await next).token > held.token);
  await other.keep('services/1', 'here');
  assert.ok(await db.exists('services/1'));
  await other.close();
  assert.equal(await db.exists('services/1'), false);
  assert.equal(await db.lock('m', { wait: 5_000 }, async () => 7), 7);
}

async function lists(db) {
  const other = open(addresses);
  const held = await db.lock('listed/a', { note: 'ann' });
  const session = await other.session({ ttl: 20_000 });
  await other.set('listed/k', 'v', { session });
  const [lock] = await db.locks({ prefix: 'listed/' });
  assert.deepEqual([lock.name, lock.holders[0].note, BigInt(lock.holders[0].token)], ['listed/a', 'ann', held.token]);
  const sessions = await db.sessions({ prefix: 'listed/' });
  assert.deepEqual(sessions.map(({ keys, locks }) => [...keys, ...locks]).sort(), [['listed/a'], ['listed/k']]);
  await held.release();
  await session.end();
  await other.close();
}

/** A client that was told of one node goes on when that is gone. */
async function discovery() {
  const db = await afterDiscovery(() => open(addresses.split(',')[0]), 'found');
  await db.set('found', '1');
  await order('kill 0');
  assert.ok((await db.set('found', '2', { timeout: 30_000 })).done);
  await order('start 0');
  await db.close();
}

/** Numbers are added once each, a copy by watch ends equal, tokens rise. */
async function faults(db) {
  let isOver = false;
  let added = 0;
  const tokens = [];
  const copy = new Map();
  const stop = new AbortController();
  const other = open(addresses);
  const add = async key => {
    for (; !isOver; added++) await db.add(key, 1, { timeout: 60_000 });
  };
  const hold = async at => {
    while (!isOver) {
      await at.lock('fault', { wait: 60_000 }, async held => { tokens.push(held.token); });
      await sleep(10);
    }
  };
  const follow = async () => {
    for await (const change of db.watch({ bucket: 'sums', state: true, signal: stop.signal }))
      if (change.value === null) copy.delete(change.key);
      else copy.set(change.key, change.text);
  };
  const watching = follow().catch(error => assert.ok(stop.signal.aborted, String(error)));
  const work = [...[0, 1, 2, 3].map(i => add(`sums/${i}`)), hold(db), hold(other)];
  const goOn = async () => {
    for (const [sums, holds] = [added + 50, tokens.length + 2]; added < sums || tokens.length < holds;)
      await Promise.race([sleep(10), ...work]);
  };
  for (const node of [0, 1, 2]) {
    await goOn();
    await order(`kill ${node}`);
    await goOn();
    await order(`start ${node}`);
  }
  isOver = true;
  await Promise.all(work);
  const stored = new Map();
  for await (const entry of db.list({ bucket: 'sums' })) stored.set(entry.key, entry.text);
  assert.equal([...stored.values()].reduce((sum, text) => sum + Number(text), 0), added);
  const sorted = map => JSON.stringify([...map].sort());
  for (let i = 0; i < 600 && sorted(copy) !== sorted(stored); i++) await sleep(50);
  stop.abort();
  await watching;
  assert.equal(sorted(copy), sorted(stored));
  assert.ok(tokens.every((token, i) => i === 0 || token > tokens[i - 1]));
  assert.ok(added > 100);
  await other.close();
}

const db = open(addresses);
const example = process.env.EXAMPLE.replace("from 'kahuna'", `from '${moduleName}'`);
await import(`data:text/javascript,${encodeURIComponent(example)}`);
const tests = run === 'long' ? [lateAnswers, locks, faults] : [keys, mistakes, transactions, keysOfEtcdClients, lists, discovery];
for (const test of tests) {
  await test(db);
  console.log(`passed: ${test.name}`);
}
await db.close();
process.exit(0);
