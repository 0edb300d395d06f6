// The console in a real browser. Each file in subjects/ exports its tests, which share one cluster and one browser.
// Arguments: the nodes' addresses, a browser, and a folder with playwright-core, which scripts/test browser installs. Pictures go there.
// CONSOLE_TESTS is a pattern for the names of the tests to run. CONSOLE_SOURCE and CONSOLE_TIMEOUT_MS are for browser.mjs.

import assert from 'node:assert/strict';

import { browser, closePages, openPages, scriptErrors } from './browser.mjs';

// The last three subjects kill nodes, and the very last replaces one.
const subjects = [
  'views', 'editing', 'allow_changes', 'shell_lines', 'scripts', 'users', 'behind_a_proxy', 'lost_node', 'overview', 'charts',
];
const wanted = new RegExp(process.env.CONSOLE_TESTS ?? '');
const outcomes = [];

for (const subject of subjects) {
  const { default: tests } = await import(`./subjects/${subject}.mjs`);
  for (const [name, test] of Object.entries(tests).filter(([title]) => wanted.test(`${subject}: ${title}`))) {
    const began = Date.now();
    const failure = await test().then(() => assert.deepEqual(scriptErrors, [])).catch(error => error);
    outcomes.push(!failure);
    console.log(`${failure ? 'FAILED' : 'ok'} ${subject}: ${name} (${Date.now() - began} ms)`);
    if (failure) {
      console.log(failure.stack, ...scriptErrors);
      for (const page of openPages) console.log(page.url(), JSON.stringify((await page.locator('body').innerText()).slice(0, 1000)));
    }
    await closePages();
    scriptErrors.length = 0;
  }
}
await browser.close();
const isPassed = outcomes.length > 0 && outcomes.every(Boolean);
if (isPassed) console.log('passed: the console');
process.exit(isPassed ? 0 : 1);
