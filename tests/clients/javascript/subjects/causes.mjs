// Errors name their cause, and a node has the time to give one.

import { despiteStandstills } from '../standstills.mjs';
import { assert, sleep } from '../support.mjs';

const noLeader = { status: 'error', code: 'unavailable', applied: 'no', message: 'it has no leader' };
const timeoutOf = call => Number(/timeout=(\d+)/.exec(call.url)[1]);

export const reasonOfANodeOutlastsLaterFailures = f => despiteStandstills(async () => {
  const { proxy, db } = await f.proxied({ timeout: 2000 });
  proxy.on(/^/, call => (proxy.calls.length === 1 ? call.answer(503, noLeader) : call.answer(502)));
  await assert.rejects(db.get(f.key('a')), { name: 'Unavailable', message: /^it has no leader; then / });
});

export async function nodeGivesUpBeforeTheClientDoes(f) {
  const { proxy, db } = await f.proxied({ timeout: 60_000 });
  await db.get(f.key('a'));
  assert.ok(timeoutOf(proxy.calls[0]) < 30_000);
}

export const mirrorThatDoesNotBeginSaysThatANodeHasWaited = f => despiteStandstills(async () => {
  const { proxy, db } = await f.proxied({ timeout: 2000 });
  proxy.on(/^/, call => (proxy.calls.length === 1 ? call.answer(200, '{"status":"waiting"}\n') : call.answer(502)));
  await assert.rejects(db.mirror(f.prefix), { name: 'Unavailable', message: /have no leader/ });
});

export const stepAtWhichTheNodeRunsOutOfTimeIsAskedForAgain = f => despiteStandstills(async () => {
  const { proxy, db } = await f.proxied({ timeout: 4000 });
  proxy.once(/"commit":false/, async call => {
    await sleep(timeoutOf(call) + 5);
    call.answer(503, noLeader);
  });
  let runs = 0;
  await db.transaction(t => (runs++, t.get(f.key('a'))), { timeout: 120_000 });
  assert.equal(runs, 1);
});
