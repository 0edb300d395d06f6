// Runs the tests in subjects/ against real nodes. Each exported function is a test, and gets a Fixture.
//
// Arguments: the nodes' addresses, the client's module, the folder of the programs, and optionally a pattern for SUBJECT.TEST.

import { readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Fixture } from './support.mjs';

const pattern = new RegExp(process.argv[5] ?? '');
const secondsMax = Number(process.env.KAHUNA_TEST_SECONDS ?? 120);
let failures = 0;

function report(name, error) {
  failures++;
  console.log(`FAILED: ${name}:`, error);
}

process.on('unhandledRejection', error => report('an unhandled rejection', error));
process.on('warning', warning => warning.name === 'MaxListenersExceededWarning' && report('a warning', warning));

async function run({ name, test }) {
  const began = Date.now();
  const fixture = new Fixture(name);
  const late = sleep(secondsMax * 1000).then(() => { throw new Error('the test has not ended'); });
  try {
    await Promise.race([test(fixture), late]);
    console.log(`passed: ${name} (${Date.now() - began} ms)`);
  } catch (error) {
    report(name, error);
  }
  await fixture.end();
}

const tests = [];
for (const file of readdirSync(new URL('subjects', import.meta.url)))
  for (const [name, test] of Object.entries(await import(`./subjects/${file}`))) tests.push({ name: file.replace(/mjs$/, name), test });
const chosen = tests.filter(({ name }) => pattern.test(name));

// Most tests spend their time waiting, so several run at once. Those that load the machine run alone.
const light = chosen.filter(({ name }) => !name.startsWith('load.'));
await Promise.all(Array.from({ length: 6 }, async () => {
  while (light.length > 0) await run(light.shift());
}));
for (const test of chosen.filter(({ name }) => name.startsWith('load.'))) await run(test);
process.exit(failures > 0 || chosen.length === 0 ? 1 : 0);
