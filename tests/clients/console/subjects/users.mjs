// Several users of one browser, on a secured node that this subject starts for itself.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createInterface } from 'node:readline';

import { allow, append, button, inShell, keyView, newContext, openPages, sees, show } from '../browser.mjs';
import { address } from '../nodes.mjs';

// The ports of the test's cluster are free at any other loopback address.
const host = '127.0.0.77';
const port = Number(new URL(address).port);
const [listen, http] = [`${host}:${port + 1}`, `${host}:${port}`];
const everything = 'read, write on all keys';

/** `test` gets a function that runs a command as the administrator, and one that opens a tab. */
const onSecuredNode = test => async () => {
  const cwd = mkdtempSync(`${tmpdir()}/kahuna-console-`);
  const cli = (...words) => execFileSync(`${process.env.KAHUNA_BIN}/kahuna-cli`, words, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
  cli('certs', 'node', `n1=${host}`);
  cli('certs', 'user', 'admin');
  const node = spawn('setpriv', ['--pdeathsig', 'KILL', `${process.env.KAHUNA_BIN}/kahuna-node`, '--certs', 'certs/n1', '--data-dir', 'data',
    '--listen', listen, '--http', http], { cwd, stdio: ['ignore', 'pipe', 'ignore'] });
  const ended = once(node, 'exit');
  const context = await newContext();
  try {
    await Promise.race([once(createInterface({ input: node.stdout }), 'line'), ended.then(() => assert.fail('the node has ended'))]);
    await test(line => cli('--certs', 'certs/admin', '-c', listen, '--timeout', '30s', ...line.split(' ')), async view => {
      const page = await context.newPage();
      await page.goto(`https://${http}/#${view}`);
      return page;
    });
    await context.close();
  } catch (error) {
    openPages.push(...context.pages());
    throw error;
  } finally {
    node.kill('SIGKILL');
    await ended;
    rmSync(cwd, { recursive: true });
  }
};

/** Returns what logs the user in. */
function addUser(admin, user, rights) {
  const secret = admin(`user add ${user} with secret`);
  admin(`grant ${rights} to ${user}`);
  return async page => {
    await page.getByLabel('User').fill(user);
    await page.getByLabel('Password').fill(secret);
    await button(page, 'Log in').click();
    await button(page, 'Log out').waitFor();
  };
}

export default {
  async 'no password or token is sent over http to another machine'() {
    const page = await (await newContext()).newPage();
    openPages.push(page);
    const secrets = [];
    const refusal = { status: 'error', code: 'unauthenticated', applied: 'no', message: 'log in' };
    await page.route('http://proxy.invalid/**', async route => {
      const asked = route.request(), { pathname } = new URL(asked.url());
      if (pathname === '/v1/login' || asked.headers().authorization) secrets.push(pathname);
      if (pathname.startsWith('/v1/')) return route.fulfill({ status: 401, json: refusal });
      return route.fulfill({ response: await route.fetch({ url: address + pathname }) });
    });
    await page.goto('http://proxy.invalid/#key=old');
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill('secret');
    await button(page, 'Log in').click();
    await sees(page, 'The password would travel in clear text.');
    assert.deepEqual(secrets, []);
  },

  'the next user sees nothing of the previous one, in any tab': onSecuredNode(async (admin, open) => {
    const [asAnn, asBen] = [addUser(admin, 'ann', everything), addUser(admin, 'ben', 'read on prefix shop/')];
    admin('set hr/salary confidential');
    const page = await open('/shell');
    await asAnn(page);
    await allow(page).check();
    await inShell(page, 'get hr/salary');
    await sees(page, 'confidential');
    const other = await open(keyView('hr/salary'));
    await allow(other).check();
    await append(other, ' draft');

    admin('user disable ann');
    await inShell(page, 'whoami');
    await asBen(page);
    await sees(page, 'Try');
    assert.equal(await allow(page).isChecked(), false);
    await sees(other, 'This could not be read.');
    for (const tab of [page, other]) assert.doesNotMatch(await tab.content(), /confidential/);
    assert.equal(await other.locator('textarea').count(), 0);

    await button(page, 'Log out').click();
    for (const tab of [page, other]) await button(tab, 'Log in').waitFor();
  }),

  'a draft survives a new login of its user': onSecuredNode(async (admin, open) => {
    const asAnn = addUser(admin, 'ann', everything);
    admin('set note text');
    const page = await open(keyView('note'));
    await asAnn(page);
    await allow(page).check();
    await append(page, ' draft');
    admin('user disable ann');
    await button(page, 'Log in').waitFor();
    admin('user enable ann');
    await asAnn(page);
    assert.equal(await page.locator('textarea').inputValue(), 'text draft');
  }),

  'data that is denied is no longer shown': onSecuredNode(async (admin, open) => {
    const asBen = addUser(admin, 'ben', 'read on prefix shop/');
    admin('set shop/price confidential');
    const page = await open('/keys?prefix=shop%2F');
    await asBen(page);
    await sees(page, 'confidential');
    admin('revoke read on prefix shop/ from ben');
    await sees(page, 'This could not be read.');
    assert.doesNotMatch(await page.content(), /confidential/);
  }),

  'a logout ends the token': onSecuredNode(async (admin, open) => {
    const page = await open('/keys');
    await addUser(admin, 'ann', everything)(page);
    const token = await page.evaluate(() => localStorage.getItem('kahuna-token:/'));
    const status = () => page.evaluate(async Authorization => (await fetch('v1/keys', { headers: { Authorization } })).status, `Bearer ${token}`);
    assert.equal(await status(), 200);
    await button(page, 'Log out').click();
    await button(page, 'Log in').waitFor();
    assert.equal(await status(), 401);
  }),

  'commands in Access run in turn, however quickly they are entered': onSecuredNode(async (admin, open) => {
    const page = await open('/cluster');
    await addUser(admin, 'ann', 'admin')(page);
    await show(page, '/access');
    await allow(page).check();
    const { promise: allEntered, resolve } = Promise.withResolvers();
    await page.route('**/v1/command', route => allEntered.then(() => route.continue()));
    for (const line of ['user add ben with secret', 'grant read on prefix a/ to ben', 'grant nonsense', 'grant read on prefix b/ to ben']) {
      await page.getByLabel('command').fill(line);
      await page.keyboard.press('Enter');
    }
    await sees(page, 'Running 4 commands in turn');
    resolve();
    await sees(page, 'read on prefix b/');
    await sees(page, 'read on prefix a/');
    await sees(page, 'The secret, which cannot be shown again');
    await page.getByRole('alert').getByText('grant nonsense', { exact: true }).waitFor();
  }),
};
