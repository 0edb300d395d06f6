// Reading many keys, and deleting those of a prefix.

import { addresses, all, assert, failure, kahuna, range } from '../support.mjs';

const { InvalidArgument, Unavailable, op } = kahuna;
const transacting = /^POST \/v1\/transaction/;

async function fill(f, count, space) {
  const keys = range(count).map(number => f.key(`${number % 7}/${number}`));
  await f.db.runAndCommit(keys.map(key => op.set(key, key, space)));
  return keys;
}

export async function theyAreReadInTheGivenOrder(f) {
  const [a, b] = await fill(f, 2);
  const keys = [b, f.key('absent'), a, b];
  assert.deepEqual(await f.db.getMany(keys.values()), await Promise.all(keys.map(key => f.db.get(key))));
  assert.deepEqual([await f.db.getMany([]), await f.db.getMany([a], { ephemeral: true })], [[], [null]]);
  for (const wrong of [a, undefined, [undefined]]) await assert.rejects(f.db.getMany(wrong), InvalidArgument);
}

export async function readWhoseAnswerIsLostIsRepeated(f) {
  const { proxy, db } = await f.proxied();
  const keys = await fill(f, 600);
  proxy.once(transacting, call => call.lose());
  assert.deepEqual((await db.getMany(keys)).map(entry => entry.text), keys);
  proxy.on(transacting, call => call.answer(502));
  await assert.rejects(db.getMany(keys, { timeout: 300 }), failure(Unavailable, 'no'));
}

export async function prefixIsDeleted(f) {
  const { proxy, db } = await f.proxied();
  await fill(f, 450);
  await fill(f, 3, { ephemeral: true });
  await fetch(`${addresses[0]}/v1/keys/${f.prefix}%FF`, { method: 'PUT', body: 'its name is not UTF-8' });
  await f.db.set(`${f.bucket}-neighbour`, '1');
  proxy.once(transacting, call => call.lose());
  assert.deepEqual([await db.deleteByPrefix(f.prefix), await db.deleteByPrefix(f.prefix)], [451, 0]);
  assert.deepEqual((await all(db.list({ prefix: f.bucket }))).map(entry => entry.text), ['1']);
  assert.equal(await db.deleteByPrefix(f.prefix, { ephemeral: true }), 3);
}

export async function missingPrefixDeletesNothing(f) {
  const { proxy, db } = await f.proxied();
  for (const prefix of [undefined, null, '', { prefix: 'a' }]) await assert.rejects(db.deleteByPrefix(prefix), InvalidArgument);
  assert.deepEqual(proxy.calls, []);
}

export async function deletionThatStopsMidwaySaysSo(f) {
  const { proxy, db } = await f.proxied();
  await fill(f, 250);
  proxy.on(transacting, call => call.refuse(403, 'permission_denied'));
  proxy.once(transacting, call => call.pass());
  const message = /^200 keys were deleted, then: .*repeat the call/;
  await assert.rejects(db.deleteByPrefix(f.prefix), { name: 'PermissionDenied', applied: 'unknown', message });
  assert.equal((await all(db.list({ prefix: f.prefix }))).length, 50);
}
