// Feature flags: a service reads them from a local copy, while an operator changes them.
//
//   node feature_flags.mjs [ADDRESS [SECONDS]]

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { KahunaError, connect } from 'kahuna';

const [address = 'http://127.0.0.1:4871', seconds = '1'] = process.argv.slice(2);
const prefix = 'examples/javascript/flags/';
// The timeout is long enough for the election of a new leader.
const db = connect(address, { timeout: 30_000 });

/**
 * The operator switches two flags together. Setting them twice does no harm, so an unknown outcome is simply retried.
 * @param {string} release
 */
async function publish(release) {
  for (;;) {
    try {
      return await db.transaction(t => Promise.all([t.set(`${prefix}checkout`, release), t.set(`${prefix}search/ranking`, release)]));
    } catch (error) {
      if (!(error instanceof KahunaError && error.applied === 'unknown')) throw error;
    }
  }
}

await publish('initial');

// The service reads its flags without a request. During an outage it goes on with the last ones.
let updates = 0;
const flags = await db.mirror(prefix, { onChange: () => updates++ });
/** @param {string} name */
const flag = name => flags.get(prefix + name)?.text;
console.log(`Loaded ${flags.size} flags.`);

const end = Date.now() + 1000 * Number(seconds);
let release = '';
for (let number = 1; number === 1 || Date.now() < end; number++) {
  release = `release ${number}`;
  await publish(release);
  assert.equal(flag('checkout'), flag('search/ranking'), 'the service has seen half of a change');
  if (!flags.isCurrent) console.log(`The flags are ${Math.round(flags.age)} ms old.`);
  await sleep(50);
}

for (const deadline = Date.now() + 30_000; flag('checkout') !== release; await sleep(10))
  assert.ok(Date.now() < deadline, 'the last change has not reached the service');
console.log(`The service has reached ${release} after ${updates} updates.`);
await db.close();
