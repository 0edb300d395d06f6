// A job that only one worker may run at a time. Each step is fenced: it commits only if its worker still holds the lock.
//
//   node fenced_job.mjs [ADDRESS [SECONDS]]

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { KahunaError, Lost, connect } from 'kahuna';

const [address = 'http://127.0.0.1:4871', seconds = '1'] = process.argv.slice(2);
const job = `examples/javascript/jobs/${randomUUID()}`;
const expires = 1000 * Number(seconds) + 600_000; // so that the example leaves nothing behind
// The timeout is long enough for the election of a new leader.
const options = { timeout: 30_000 };

/**
 * Does the next step. The progress is stored with the step, so the next worker continues at the right place.
 * @param {import('kahuna').Transaction} t @param {import('kahuna').Held} held
 */
async function step(t, held) {
  await t.require(held);
  const number = Number((await t.get(`${job}/progress`))?.text ?? 0) + 1;
  await t.set(`${job}/steps/${String(number).padStart(9, '0')}`, String(held.token), { ifAbsent: true, expires });
  await t.set(`${job}/progress`, String(number), { expires });
}

/** Each worker has a client of its own, as if it ran on another machine. @param {string} name @param {number} end */
async function work(name, end) {
  const db = connect(address, options);
  do {
    try {
      await db.lock(job, { note: name }, async held => {
        for (let steps = 0; steps < 5 && held.isSure; steps++) await db.transaction(t => step(t, held));
      });
    } catch (error) {
      // Another worker may have taken over, or a commit may have got no answer. In both cases the stored progress is right.
      if (!(error instanceof Lost || (error instanceof KahunaError && error.applied === 'unknown'))) throw error;
    }
  } while (Date.now() < end);
  await db.close();
}

const db = connect(address, options);
await db.set(`${job}/progress`, '0', { expires });
console.log(`Three workers take turns at ${job}.`);
const end = Date.now() + 1000 * Number(seconds);
await Promise.all(['worker-1', 'worker-2', 'worker-3'].map(name => work(name, end)));

let count = 0;
let lastToken = 0n;
for await (const entry of db.list({ prefix: `${job}/steps/` })) {
  assert.equal(Number(entry.key.split('/').at(-1)), ++count, 'a step was skipped');
  assert.equal(entry.revision, 0, 'a step was repeated');
  assert.ok(BigInt(entry.text) >= lastToken, 'a former holder has done a step');
  lastToken = BigInt(entry.text);
}
assert.ok(count > 0, 'no step was done');
assert.equal(Number((await db.get(`${job}/progress`))?.text), count, 'the progress does not match the steps');
console.log(`Each of ${count} steps was done once.`);
await db.close();
