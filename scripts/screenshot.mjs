// The steps in the browser for scripts/screenshot. Arguments: the console's URL, chromium, the folder with playwright-core, the picture.

import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

import { connect } from '../client/javascript/kahuna.js';

const [address, executablePath, toolFolder, path] = process.argv.slice(2);
const { chromium } = createRequire(`${toolFolder}/`)('playwright-core');

const { origin, hash } = new URL(address);
const db = connect(origin, { token: new URLSearchParams(hash.slice(1)).get('key') });
const loadMs = 180_000;

/** Sends requests at a rate that swings around `rate` a second. */
async function swing(rate, periodMs, request) {
  const requests = [];
  for (let due = Date.now(), end = due + loadMs; due < end; due += 1000 / (rate * (1 + Math.sin(2 * Math.PI * due / periodMs) / 3))) {
    await sleep(due - Date.now());
    requests.push(request(`sessions/${requests.length % 1000}`));
  }
  await Promise.all(requests);
}

const load = Promise.all([swing(80, 140_000, key => db.get(key)), swing(25, 90_000, key => db.set(key, 'v'.repeat(500)))]);
await sleep(loadMs - 8000);

const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-lcd-text'] });
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 1000 }, colorScheme: 'light' });
  await page.goto(address);
  await page.getByText('writes per second').waitFor();
  await page.screenshot({ path });
} finally {
  await browser.close();
}
await load;
await db.close();
