// Uses the manual's site in a browser, as files. Arguments: chromium, and the folder with playwright-core.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import test from 'node:test';
import { fileURLToPath } from 'node:url';

const [executablePath, toolFolder] = process.argv.slice(2);
const { chromium } = createRequire(`${toolFolder}/`)('playwright-core');

const site = mkdtempSync(`${tmpdir()}/kahuna-site-`);
process.on('exit', () => rmSync(site, { recursive: true }));
execFileSync(fileURLToPath(new URL('../../scripts/manual', import.meta.url)), [site]);

const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
const page = await browser.newPage();
const errors = [];
page.on('pageerror', error => errors.push(error.stack));

const open = path => page.goto(`file://${site}/${path}`);
const shownTab = () => page.getByRole('tab', { selected: true }).textContent();

async function copied(text) {
  await page.locator('.block', { hasText: text }).getByRole('button', { name: 'Copy' }).click();
  const field = page.getByRole('searchbox');
  await field.evaluate(input => input.addEventListener('paste', event => { input.pasted = event.clipboardData.getData('text'); }));
  await field.press('Control+V');
  return field.evaluate(input => input.pasted);
}

await test('a button copies the commands without prompts and output, and a program as it is', async () => {
  await open('guides/watches.html#curl');
  assert.equal(await copied('curl -sN'), `curl -s -X PUT -d 4 localhost:4871/v1/keys/config/web/workers | jq -r .status
curl -sN 'localhost:4871/v1/watch?bucket=config/web&state&limit=2' |
  jq --unbuffered -c 'select(.key) | {status, key, value}'`);
  await open('start/quick_start.html#python');
  assert.match(await copied('import kahuna'), /^import kahuna\n[^]*\nprint\(db.get\("greeting"\).text\)$/);
});

await test('commands look different from their output', async () => {
  await open('index.html');
  const look = tag => page.locator(tag).first().evaluate(part => part.ownerDocument.defaultView.getComputedStyle(part).color);
  assert.equal(new Set([await look('.prompt'), await look('kbd'), await look('samp')]).size, 3);
});

await test('the chosen language stays chosen, unless a link names another', async () => {
  await open('guides/keys.html');
  assert.equal(await shownTab(), 'Shell');
  await page.getByRole('tab', { name: 'curl' }).click();
  await page.keyboard.press('ArrowRight');
  assert.match(await page.getByRole('tabpanel').textContent(), /import kahuna/);
  await open('guides/locks.html');
  assert.equal(await shownTab(), 'Python');
  await open('guides/locks.html#c');
  await page.getByRole('tabpanel', { name: 'C++' }).waitFor();
});

await test('results appear while typing, and Enter opens a page of them', async () => {
  await open('guides/keys.html');
  await page.keyboard.type('/troublesh');
  await page.locator('.results a[href*="troubleshooting"]').first().waitFor();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.waitForURL(/operate\/troubleshooting.html/);
  await page.keyboard.type('/split brain\n');
  await page.locator('main .results a[href$="guarantees.html#availability"]').waitFor();
});

await test('nothing but a diagram is wider than a phone', async () => {
  await page.setViewportSize({ width: 360, height: 740 });
  const paths = new Set([...readFileSync(`${site}/sections.js`, 'utf8').matchAll(/^{"page": "(.*?)"/gm)].map(match => match[1]));
  assert.ok(paths.size > 50);
  for (const path of ['index.html', ...paths]) {
    await open(path);
    await page.addStyleTag({ content: '[role="tabpanel"] { display: block; }' });
    const cut = await page.locator('html, .scroll, :not(.diagram) > pre')
      .evaluateAll(parts => parts.filter(part => part.scrollWidth > part.clientWidth).map(part => part.textContent.slice(0, 80)));
    assert.deepEqual(cut, [], path);
  }
});

await test('no script has failed', () => assert.deepEqual(errors, []));
await browser.close();
