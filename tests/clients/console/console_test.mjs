// The console in a real browser: views while a node is down, two editors of a key, undoing, names and values full of markup.
// Arguments: the nodes' addresses, a browser, and a folder for pictures. Needs playwright-core, which scripts/test browser installs.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const [addresses, browserPath, folder] = process.argv.slice(2);
const [address] = addresses.split(',');
const { chromium } = createRequire(`${folder}/`)('playwright-core');
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** Has the program that started this one kill or start a node. */
async function order(line) {
  console.log(line);
  await answers.next();
}

const set = (key, value, space = '') => fetch(`${address}/v1/keys/${encodeURIComponent(key)}?${space}`, { method: 'PUT', body: value });
const get = async (key, space = '') => (await fetch(`${address}/v1/keys/${encodeURIComponent(key)}?${space}`)).text();

const browser = await chromium.launch({ executablePath: browserPath, args: ['--no-sandbox'] });

/** A page on which any breach of its policy, and any error of its scripts, fails the test. */
async function open(options) {
  const page = await (await browser.newContext(options)).newPage();
  page.setDefaultTimeout(20_000);
  page.on('pageerror', error => { throw error; });
  page.on('console', message => {
    // An answer such as 412 is logged as an error too.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) throw new Error(message.text());
  });
  return page;
}

const markup = '<img src=x onerror=alert(1)>';
await set('app/config', 'one\ntwo\n');
await set('app/config', 'one\nthree\n');
await set(markup, `<script>alert("${markup}")</script>`);
await set('services/a', '1');
await set('services/b', '2');

const page = await open({ viewport: { width: 1280, height: 800 } });
await page.goto(address);
await page.getByText('healthy: every node answers').waitFor();
await page.getByRole('link', { name: 'Keys' }).click();
await page.getByRole('link', { name: markup }).click();
await page.getByText('<script>alert(').first().waitFor();

// Another one is faster: nothing is overwritten unseen.
await page.goto(`${address}/#/key?name=app%2Fconfig`);
await page.getByLabel('Allow changes').check();
await page.getByRole('button', { name: 'Edit' }).click();
await page.getByLabel('value of app/config').fill('mine');
await set('app/config', 'theirs');
await page.getByRole('button', { name: 'Save' }).click();
await page.getByText('Nothing was written').waitFor();
assert.equal(await get('app/config'), 'theirs');
await page.getByRole('button', { name: 'Keep editing your text' }).click();
await page.getByRole('button', { name: 'Save' }).click();
await page.getByRole('button', { name: 'Undo' }).click();
await page.getByRole('button', { name: 'Undo' }).waitFor({ state: 'detached' });
await page.locator('pre', { hasText: 'theirs' }).waitFor();
assert.equal(await get('app/config'), 'theirs');

await page.goto(`${address}/#/keys?prefix=services%2F`);
await page.getByRole('button', { name: 'Delete all below' }).click();
await page.getByText('2 keys begin with services/').waitFor();
const question = page.getByRole('alertdialog');
assert.ok(await question.getByRole('button', { name: 'Delete' }).isDisabled());
await question.getByRole('textbox').fill('2');
await question.getByRole('button', { name: 'Delete' }).click();
await page.getByText('No keys here.').waitFor();

// Undoes a mistake: shows the differences, then writes them.
const { modified } = await (await set('limits/a', '1')).json();
await set('limits/a', '2');
await set('limits/b', '3');
await page.goto(`${address}/#/keys?prefix=limits%2F`);
await page.getByRole('button', { name: 'Bring back' }).click();
await page.getByLabel('moment').fill(modified);
await page.getByRole('button', { name: 'Show differences' }).click();
await page.getByRole('button', { name: 'Write these 2 changes' }).waitFor();
assert.equal(await get('limits/a'), '2');
await set('limits/a', '4');
await page.getByRole('button', { name: 'Write these 2 changes' }).click();
await page.getByText('Some keys were changed meanwhile').waitFor();
await page.getByRole('button', { name: 'Write these 2 changes' }).click();
await page.getByText('2 keys are as they were then').waitFor();
assert.equal(await get('limits/a'), '1');
assert.match(await get('limits/b'), /not found/);

// The keys of etcd's clients.
await set('etcd/one', 'before', 'etcd');
await page.getByLabel('which keys').selectOption('etcd');
await page.getByRole('button', { name: 'etcd/' }).click();
await page.getByRole('link', { name: 'etcd/one' }).click();
await page.getByRole('button', { name: 'Edit' }).click();
await page.getByLabel('value of etcd/one').fill('after');
await page.getByRole('button', { name: 'Save' }).click();
await page.getByRole('button', { name: 'Undo' }).waitFor();
assert.equal(await get('etcd/one', 'etcd'), 'after');
await page.getByRole('cell', { name: 'before' }).waitFor();

await page.goto(`${address}/#/live`);
await page.getByText('Nothing has changed yet.').waitFor();
await set('app/live', 'news');
await page.getByRole('link', { name: 'app/live' }).waitFor();

await fetch(`${address}/v1/locks/jobs%2Freport?ex=1h&note=worker-1`, { method: 'PUT' });
const { session } = await (await fetch(`${address}/v1/sessions?ttl=1m`, { method: 'POST' })).json();
await fetch(`${address}/v1/keys/services/c?session=${session}`, { method: 'PUT', body: '3' });
await page.goto(`${address}/#/locks`);
await page.getByText('worker-1').waitFor();
await page.goto(`${address}/#/sessions`);
await page.getByRole('link', { name: 'services/c' }).waitFor();

await order('kill 1');
await page.goto(`${address}/#/cluster`);
await page.getByText('no answer').waitFor();
await order('start 1');
await page.getByText('healthy: every node answers').waitFor();

for (const [name, width, colorScheme] of [['wide', 1280, 'light'], ['narrow', 400, 'dark']]) {
  const shown = await open({ viewport: { width, height: 800 }, colorScheme });
  for (const view of ['cluster', 'keys', 'key?name=app%2Fconfig', 'live', 'locks', 'sessions', 'access', 'shell']) {
    await shown.goto(`${address}/#/${view}`);
    await shown.getByRole('heading', { level: 1 }).waitFor();
    const isWithin = await shown.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth);
    assert.ok(isWithin, `${view} is wider than a window of ${width}`);
    await shown.screenshot({ path: `${folder}/${name}-${view.split('?')[0]}.png` });
  }
}
await browser.close();
console.log('passed: the console');
process.exit(0);
