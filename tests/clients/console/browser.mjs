// The browser of the console's test, and steps that several subjects take in it.

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';

import { address } from './nodes.mjs';

const [browserPath, toolFolder] = process.argv.slice(3);
const { chromium } = createRequire(`${toolFolder}/`)('playwright-core');
export const browser = await chromium.launch({ executablePath: browserPath, args: ['--no-sandbox'] });
export const pictures = toolFolder;

/** Breaches of the page's policy, and errors of its scripts. Each fails the test that is running. */
export const scriptErrors = [];

/** With CONSOLE_SOURCE, the console's files come from that work tree, so that a change can be tried without a build. */
async function serveSource(context, source) {
  const fileOf = ({ pathname }) => {
    const [, isClient, name] = pathname.match(/(\/client)?\/([\w-]+\.(?:js|css))$/) ?? [];
    const file = `${source}/${isClient ? 'client/javascript' : 'ports/console'}/${name}`;
    return existsSync(file) ? file : null;
  };
  await context.route(url => fileOf(url) !== null, route => route.fulfill({ path: fileOf(new URL(route.request().url())) }));
}

/** The certificates of a test's own nodes are not known to the browser. */
export async function newContext() {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  context.setDefaultTimeout(Number(process.env.CONSOLE_TIMEOUT_MS ?? 20_000));
  if (process.env.CONSOLE_SOURCE) await serveSource(context, process.env.CONSOLE_SOURCE);
  context.on('weberror', error => scriptErrors.push(error.error().stack));
  context.on('console', message => {
    // An answer such as 412 is logged as an error too.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) scriptErrors.push(message.text());
  });
  return context;
}

// Starting a tab takes longer than most tests, so tabs are used again.
const shared = await newContext();
const spare = [];
export const openPages = [];

/** Loads the console with a view. With `now` the tab has its own clock, which begins at that time. */
export async function open(view, { at = address, width = 1280, colorScheme = 'light', mayChange = false, now } = {}) {
  const page = now ? await (await newContext()).newPage() : spare.pop() ?? await shared.newPage();
  openPages.push(page);
  await Promise.all([page.setViewportSize({ width, height: 800 }), page.emulateMedia({ colorScheme })]);
  if (now) await page.clock.setSystemTime(now);
  await page.goto(`${at}/#${view}`);
  if (mayChange) await allow(page).check();
  return page;
}

export async function closePages() {
  for (const page of openPages.splice(0)) {
    if (page.context() === shared) await page.goto('about:blank').then(() => spare.push(page), () => page.close());
    else await page.context().close();
  }
}

export const keyView = (name, space) => `/key?name=${encodeURIComponent(name)}${space ? `&space=${space}` : ''}`;
export const show = (page, view) => page.evaluate(hash => { location.hash = hash; }, view);
export const allow = page => page.getByLabel('Allow changes');
export const button = (within, name) => within.getByRole('button', { name, exact: true });
export const question = page => page.getByRole('alertdialog');
export const sees = (page, text) => page.getByText(text).first().waitFor();
export const focused = page => page.evaluate(() => (document.activeElement === document.body ? '' : document.activeElement.textContent));

/** Opens the editor, and types at the end of the value. */
export async function append(page, text) {
  await button(page, 'Edit').click();
  await page.locator('textarea').press('Control+End');
  await page.keyboard.type(text);
}

export async function save(page) {
  await button(page, 'Save').click();
  await button(page, 'Undo').waitFor();
}

export async function undo(page) {
  await button(page, 'Undo').click();
  await button(page, 'Undo').waitFor({ state: 'detached' });
}

/** Presses a button, and the button of that name in its question. */
export async function confirmed(page, name) {
  await button(page, name).first().click();
  await button(question(page), name).click();
}

export async function inShell(page, line) {
  await page.getByLabel('command').fill(line);
  await button(page, 'Run').click();
}

/** Copies the line "In a shell" as a user does, and returns the arguments that bash makes of it. */
export async function pastedArguments(page) {
  const line = await page.locator('.command code').evaluate(code => {
    getSelection().selectAllChildren(code);
    return getSelection().toString();
  });
  return execFileSync('bash', ['-c', `kahuna-cli() { printf '%s\\0' "$@"; }\n${line}`], { encoding: 'utf8' }).split('\0').slice(0, -1);
}
