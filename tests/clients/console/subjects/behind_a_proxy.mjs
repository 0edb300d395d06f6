// The console under a path of a proxy, whose own answers say nothing about a change.

import assert from 'node:assert/strict';

import { allow, append, button, confirmed, inShell, keyView, open, question, save, sees, show } from '../browser.mjs';
import { address, eventually, get, http, set } from '../nodes.mjs';
import { startProxy } from '../proxy.mjs';

const unknown = 'The outcome is unknown';
const isChange = ({ method, path }) => method !== 'GET' && !path.includes('read_only');

async function throughProxy(view, options) {
  const proxy = await startProxy(address);
  return { proxy, page: await open(view, { at: `${proxy.address}/kahuna`, ...options }) };
}

async function assertNoParseError(page) {
  assert.doesNotMatch(await page.locator('body').innerText(), /JSON|Unexpected|<html>|undefined/);
}

export default {
  async 'every request keeps the path'() {
    await set('proxied/a', 'first');
    const { proxy, page } = await throughProxy(keyView('proxied/a'), { mayChange: true });
    await append(page, '!');
    await save(page);
    for (const [view, text] of [['/cluster', 'healthy'], ['/keys?prefix=proxied%2F', 'first!'], ['/live', 'Nothing has changed yet.'],
      ['/locks?prefix=none', 'No lock'], ['/sessions?prefix=none', 'No session'], ['/access', 'logs in by']]) {
      await show(page, view);
      await sees(page, text);
    }
    assert.deepEqual(proxy.requests.filter(({ folder }) => folder !== '/kahuna'), []);
  },

  async 'a token is sent only to its own path'() {
    const { proxy, page } = await throughProxy('key=secret-of-one');
    const logins = folder => eventually(() => {
      const asked = proxy.requests.filter(request => request.folder === folder && request.path.startsWith('/v1/keys'));
      assert.ok(asked.length > 0);
      return [...new Set(proxy.requests.filter(request => request.folder === folder && request.path.startsWith('/v1/'))
        .map(({ login }) => login))];
    });
    await page.getByRole('link', { name: 'Keys' }).click();
    assert.deepEqual(await logins('/kahuna'), ['Bearer secret-of-one']);
    await page.goto(`${proxy.address}/other/#/keys`);
    assert.deepEqual(await logins('/other'), [undefined]);
  },

  async 'a foreign answer to a write of a key leaves its outcome unknown'() {
    await set('proxied/key', 'a', 'ephemeral');
    const { proxy, page } = await throughProxy(keyView('proxied/key', 'ephemeral'), { mayChange: true });
    proxy.fault = request => isChange(request) && '502';
    await append(page, 'b');
    await button(page, 'Save').click();
    await sees(page, unknown);
    assert.equal(await get('proxied/key', 'ephemeral'), 'ab');
    await button(page, 'Save').click();
    await sees(page, 'The key has this value already.');
    await confirmed(page, 'Delete');
    await sees(question(page), unknown);
    await sees(page, 'This key does not exist.');
    await assertNoParseError(page);
  },

  async 'a foreign answer to a command leaves its outcome unknown'() {
    await set('proxied/all/a', '1');
    await http('PUT', 'locks/proxied?ex=1h');
    const { proxy, page } = await throughProxy('/keys?prefix=proxied%2Fall%2F', { mayChange: true });
    const answerWith = fault => { proxy.fault = request => isChange(request) && fault; };
    const confirmTyped = async (text, name) => {
      await question(page).getByRole('textbox').fill(text);
      await button(question(page), name).click();
    };

    answerWith('502');
    await button(page, 'Delete all below …').click();
    await confirmTyped('1', 'Delete');
    await sees(page, unknown);
    await sees(page, 'No keys here.');
    await assertNoParseError(page);

    answerWith({ status: 200, type: 'application/json', body: '{"ok":true}' });
    await show(page, '/locks?prefix=proxied');
    await button(page, 'Release').click();
    await confirmTyped('proxied', 'Release');
    await sees(page, unknown);

    answerWith({ status: 403, type: 'application/json', body: '{"status":"error","message":"blocked"}' });
    await show(page, '/access');
    await page.getByLabel('command').fill('user add proxied');
    await button(page, 'Do it').click();
    await sees(page, unknown);

    answerWith({ status: 503, type: 'text/plain; charset=utf-8', body: 'upstream connect error' });
    await page.getByRole('link', { name: 'Shell' }).click();
    await sees(page, 'Try');
    await inShell(page, 'set proxied/shell 1');
    await sees(page, unknown);
    assert.equal(await get('proxied/shell'), '1');

    await allow(page).uncheck();
    proxy.fault = ({ body }) => body.startsWith('get') && '502';
    await inShell(page, 'get proxied/shell');
    await page.locator('pre', { hasText: /^An answer with status 502/ }).waitFor();
  },

  async "the shell tells a node's answers from others although the proxy removes Kahuna-Cluster"() {
    const proxy = Object.assign(await startProxy(address), { removesMark: true });
    const page = await open('/shell', { at: `${proxy.address}/kahuna`, mayChange: true });
    await inShell(page, 'set proxied/unmarked 1');
    await sees(page, /^r0 set/);
    await inShell(page, 'nonsense');
    await sees(page, /^error: invalid_argument/);
    proxy.fault = ({ body }) => body.startsWith('set') && { status: 429, type: 'text/plain; charset=utf-8', body: 'Too Many Requests' };
    await inShell(page, 'set proxied/unmarked 2');
    await sees(page, unknown);
  },

  async 'what could not be read is not said to be absent, and is read again'() {
    await set('proxied/read', 'its value');
    const { proxy, page } = await throughProxy('/shell');
    proxy.fault = ({ path }) => !/^\/v1\/(nodes|status)/.test(path) && 'refuse';
    for (const view of ['/access', '/keys', keyView('proxied/read')]) {
      await show(page, view);
      await page.getByRole('heading', { level: 1, name: view === '/access' ? 'Access' : view === '/keys' ? 'all keys' : 'read' }).waitFor();
      await sees(page, 'not from a node');
      assert.doesNotMatch(await page.locator('main').innerText(), /does not exist|No keys|no users|Nothing here/);
      await assertNoParseError(page);
    }
    proxy.fault = () => null;
    await page.locator('pre', { hasText: 'its value' }).waitFor();
  },

  async 'a draft survives a new login'() {
    await set('proxied/login', 'a');
    const { proxy, page } = await throughProxy(keyView('proxied/login'));
    await page.evaluate(() => localStorage.setItem(`kahuna-user:${location.pathname}`, 'ann'));
    await page.reload();
    await allow(page).check();
    await append(page, 'b');
    const json = (status, object) => ({ status, type: 'application/json', body: JSON.stringify(object) });
    const expired = json(401, { status: 'error', code: 'unauthenticated', applied: 'no', message: 'the token has expired' });
    proxy.fault = ({ path }) => (path === '/v1/login' ? '502' : expired);
    await page.getByLabel('User').fill('ann');
    await page.getByLabel('Password').fill('twelve letters or more');
    await button(page, 'Log in').click();
    await sees(page, 'not from a node');
    proxy.fault = ({ path }) => path === '/v1/login' && json(200, { token: 'new' });
    await button(page, 'Log in').click();
    assert.equal(await page.locator('textarea').inputValue(), 'ab');
  },
};
