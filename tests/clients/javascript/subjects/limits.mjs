// A user's rate limit, which is no outage.

import { assert, despiteStandstills, failure, kahuna, range, take } from '../support.mjs';

const { Overloaded } = kahuna;
const throttled = ms => call => call.answer(429, { status: 'error', code: 'overloaded', applied: 'no', message: `retry after ${ms} ms` });

export async function limitDelaysAMirrorAndAWatch(f) {
  const { http, admin, secret } = await f.securedNode();
  const db = f.connect(http, { user: 'shop', password: secret });
  for (const number of range(15)) await db.set(f.key(number), 'x'.repeat(100_000));
  await admin('user limit shop 100KiB/s');
  // Its first page is charged with 10 s, and its last with 4 s, which the watch has to wait for.
  await despiteStandstills(async () => {
    assert.equal((await db.mirror(f.prefix, { timeout: 3000 })).size, 15);
    assert.equal((await take(db.watch({ key: f.key(0), state: true, timeout: 3000 }), 1))[0].kind, 'is');
  }, `http://${http}`);
}

export async function pauseThatEndsLateIsNoOutage(f) {
  const { proxy, db } = await f.proxied();
  // A node's delayed refusal would not arrive in time.
  proxy.on(/^/, () => {});
  proxy.once(/^/, throttled(5760));
  await assert.rejects(db.set(f.key('a'), '1', { timeout: 6000 }), failure(Overloaded, 'no'));
}

export async function queuedCallsAreThrottledToo(f) {
  const { proxy, db } = await f.proxied({ timeout: 4000 });
  proxy.on(/^/, throttled(60_000));
  await despiteStandstills(() => Promise.all(range(70).map(() => assert.rejects(db.get(f.key('a')), Overloaded))));
}
