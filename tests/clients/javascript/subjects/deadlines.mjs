// One deadline covers a whole call, and a node that answers nothing is left.

import dns from 'node:dns';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { createServer } from 'node:net';
import { addresses, assert, despiteStandstills, eventually, failure, kahuna, patient, range, sleep } from '../support.mjs';

const hold = () => {};
/** A try gets half of the ms that its call has left, and the node nine tenths of these. */
const timeLeftAt = call => (Number(/timeout=(\d+)/.exec(call.url)[1]) - 1) / 0.45;
const isAnswered = (db, key, ms) => db.get(key, { signal: AbortSignal.timeout(ms) }).then(() => true, () => false);

const names = { 'frozen.test': ['127.0.0.2'], 'both.test': ['127.0.0.2', '127.0.0.1'] };
const { lookup } = dns;
dns.lookup = (host, how, then) => (names[host] ? then(null, names[host].map(address => ({ address, family: 4 }))) : lookup(host, how, then));
syncBuiltinESMExports();

/** Calls `test` with a port, at which 127.0.0.2 is frozen and 127.0.0.1 answers. */
async function withFrozenAddress(f, test) {
  const proxy = await f.proxy();
  proxy.on(/^/, call => Object.assign(call, { headers: { ...call.headers, host: '127.0.0.1' } }).pass());
  const frozen = createServer(socket => socket.on('error', hold)).listen(proxy.port, '127.0.0.2');
  await once(frozen, 'listening');
  await test(proxy.port).finally(() => frozen.close());
}

/** Returns a client of two proxies, the one that it uses, and the other. */
async function twoNodes(f) {
  const proxies = [await f.proxy(), await f.proxy(addresses[1])];
  const db = f.connect(proxies.map(proxy => proxy.url), { timeout: 10 * patient });
  await db.get(f.key('a'));
  return [db, ...proxies.sort((a, b) => b.calls.length - a.calls.length)];
}

async function assertMovesOn(f, db) {
  for (let tries = 0; tries < 40; tries++) if (await isAnswered(db, f.key('a'), 400)) return;
  assert.fail('the client has stayed at the frozen node');
}

export async function openingOfTheSessionCounts(f) {
  for (const call of [db => db.lock(f.key('a'), { wait: 0 }), db => db.keep(f.key('a'), '1')]) {
    const { proxy, db } = await f.proxied({ timeout: 30_000 });
    proxy.on(/^POST/, opening => sleep(2010).then(() => opening.pass()));
    await call(db);
    assert.ok(timeLeftAt(proxy.seen(/^PUT/)[0]) <= 28_000);
  }
}

export async function commitHasTheTimeThatIsLeft(f) {
  const { proxy, db } = await f.proxied({ timeout: 30_000 });
  await db.transaction(t => t.add(f.key('a')).then(() => sleep(2010)), { timeout: 20_000 });
  assert.ok(timeLeftAt(proxy.calls.at(-1)) <= 20_000 + 3000 - 2000);
}

export const lockEndsAfterItsWaitAndItsTimeout = f => despiteStandstills(async () => {
  const { proxy, db } = await f.proxied({ timeout: 1000 });
  proxy.on(/^PUT \/v1\/locks/, hold);
  const began = performance.now();
  const error = await db.lock(f.key('a'), { wait: 500 }).catch(thrown => thrown);
  assert.ok(performance.now() - began < 1500 + 700);
  assert.match(error.message, /releases it in the background$/);
});

export async function transactionThatWasNotCommittedHasNoTimeout(f) {
  const { proxy, db } = await f.proxied({ timeout: 2000 });
  proxy.on(/^/, call => call.answer(504, { status: 'error', code: 'timeout', applied: 'unknown', message: 'it is late' }));
  await assert.rejects(db.transaction(t => t.add(f.key('a'))), failure(kahuna.Unavailable, 'no'));
}

export async function cancelledCallsLeaveAFrozenNode(f) {
  const [db, used] = await twoNodes(f);
  used.on(/^/, hold);
  await assertMovesOn(f, db);
}

export const cancelledCallsLeaveAFrozenAddressOfAName = f => withFrozenAddress(f, async port => {
  await assertMovesOn(f, f.connect(`both.test:${port}`, { timeout: 10 * patient }));
});

export const quickCancellationsDoNotLeaveANodeThatAnswers = f => despiteStandstills(async () => {
  const [db, used, other] = await twoNodes(f);
  used.on(/slow/, hold);
  for (let round = 0; round < 15; round++) {
    await Promise.all(range(15).map(() => isAnswered(db, f.key('slow'), 100)));
    await db.get(f.key('a'));
  }
  assert.equal(other.calls.length, 0);
});

export const errorNamesTheAddressThatHasFailed = f => withFrozenAddress(f, port => despiteStandstills(async () => {
  await assert.rejects(f.connect(`frozen.test:${port}`, { timeout: 1000 }).get('a'), { message: /:\d+ \(127\.0\.0\.2\): no answer/ });
}));

export const watchLeavesSoonAfterAMissedHeartbeat = f => despiteStandstills(async () => {
  const { proxy, db } = await f.proxied();
  let lines = 0;
  proxy.once(/^GET \/v1\/watch/, call => call.passLines((_, text) => (lines++ === 0 ? text : '')));
  const watch = db.watch({ key: f.key('a') });
  await watch.ready();
  await eventually(() => proxy.calls.length > 1, 20_000).finally(() => watch.close());
});
