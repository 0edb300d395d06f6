// A change of one key changes only what was typed, and overwrites nothing unseen.

import assert from 'node:assert/strict';

import { append, button, confirmed, focused, keyView, open, question, save, sees, show, undo } from '../browser.mjs';
import { entry, eventually, get, http, set } from '../nodes.mjs';

const edit = (name, options) => open(keyView(name), { mayChange: true, ...options });

/** Checks that a key expires when it did. Each write adds the time that its request takes. */
async function assertExpiry(name, { expires }, query) {
  const now = await entry(name, query);
  assert.ok(Math.abs(now.expires - expires) < 10_000, `${name} expires at ${now.expires} instead of ${expires}`);
}

export default {
  async 'a change by another client is not overwritten unseen'() {
    await set('app/config', 'one\ntwo\n');
    const page = await edit('app/config');
    await button(page, 'Edit').click();
    await page.getByLabel('value of app/config').fill('mine');
    await set('app/config', 'theirs');
    await button(page, 'Save').click();
    await sees(page, 'Nothing was written');
    assert.equal(await get('app/config'), 'theirs');
    await button(page, 'Keep editing your text').click();
    await save(page);
    assert.equal(await get('app/config'), 'mine');
    await undo(page);
    await page.locator('pre', { hasText: 'theirs' }).waitFor();
    assert.equal(await get('app/config'), 'theirs');
  },

  async 'a key is created, and the creation is undone'() {
    const page = await open('/keys?prefix=new%2F', { mayChange: true });
    await page.getByLabel('name of a new key').fill('one');
    await button(page, 'Create').click();
    await button(page, 'Create it').click();
    await page.locator('textarea').fill('first');
    await save(page);
    assert.equal(await get('new/one'), 'first');
    await undo(page);
    assert.equal((await entry('new/one')).status, 'not found');
  },

  async '"Undo" and "Restore" after "Delete" keep the expiry and the bytes'() {
    await set('offer', Buffer.from([0xff, 0xfe, 0x0d]), 'ex=1h');
    const before = await entry('offer');
    const page = await edit('offer');
    for (const bringBack of [undo, () => confirmed(page, 'Restore')]) {
      await confirmed(page, 'Delete');
      await sees(page, 'This key does not exist.');
      await bringBack(page);
      await button(page, 'Download').waitFor();
      await assertExpiry('offer', before);
      assert.equal((await entry('offer')).value_base64, before.value_base64);
      assert.equal(await button(page, 'Edit').count(), 0);
    }
  },

  async 'saving keeps an expiry that was extended during the edit'() {
    await set('renewed', 'a', 'ex=10m&ephemeral');
    const page = await open(keyView('renewed', 'ephemeral'), { mayChange: true });
    await append(page, 'b');
    await http('PATCH', 'keys/renewed?ex=2h&ephemeral');
    const extended = await entry('renewed', 'ephemeral');
    await save(page);
    await assertExpiry('renewed', extended, 'ephemeral');
  },

  async "saving keeps the expiry although the browser's clock is wrong"() {
    await set('skewed', 'a', 'ex=1h');
    const before = await entry('skewed');
    const page = await edit('skewed', { now: Date.now() + 30 * 60_000 });
    await append(page, 'b');
    await save(page);
    await assertExpiry('skewed', before);
    await undo(page);
    await assertExpiry('skewed', before);
  },

  async 'a key leaves its session only after a warning'() {
    const { session } = await http('POST', 'sessions?ttl=10m');
    for (const name of ['instance/1', 'instance/2']) await set(name, '10.0.0.7', `session=${session}`);
    const page = await edit('instance/1');
    await sees(page, 'ends with a session');
    assert.equal(await page.getByText('expires never').count(), 0);
    await append(page, '7');
    await button(page, 'Save').click();
    await sees(question(page), 'the key stays after its program has ended');
    assert.equal(await get('instance/1'), '10.0.0.7');
    await button(page, 'Detach and save').click();
    await sees(page, 'expires never');
    assert.equal(await get('instance/1'), '10.0.0.77');

    await show(page, keyView('instance/2'));
    await sees(page, 'ends with a session');
    await confirmed(page, 'Delete');
    await sees(page, 'Done.');
    assert.equal(await button(page, 'Undo').count(), 0);
  },

  async 'line ends, a byte-order mark and control characters are kept'() {
    const page = await open('/keys', { mayChange: true });
    for (const [name, value, typed] of [
      ['windows', 'a\r\nb\r\n', 'c\r\n'], ['mixed', 'a\r\nb\nc\rd\r\n\0\x1b\u2028', 'c\r\n'], ['marked', '\ufeffa\n', 'c\n'],
    ]) {
      await set(name, value);
      await show(page, keyView(name));
      await page.getByRole('heading', { name }).waitFor();
      await append(page, 'c\n');
      await save(page);
      assert.equal(await get(name), value + typed);
      await undo(page);
      assert.equal(await get(name), value);
    }
  },

  async 'values that are not UTF-8 are compared by their bytes'() {
    await set('binary', Buffer.from([0xfe]));
    await set('binary', Buffer.from([0xff]));
    const page = await edit('binary');
    await button(page, 'Compare').nth(1).click();
    await page.locator('del', { hasText: '\\xfe' }).waitFor();
  },

  async 'the keyboard focus follows an edit'() {
    await set('focus', 'a');
    const page = await edit('focus');
    const hasFocus = text => eventually(async () => assert.equal(await focused(page), text));
    await append(page, 'b');
    await save(page);
    await hasFocus('Undo');
    await page.keyboard.press('Enter');
    await hasFocus('The change was undone.');
    await button(page, 'Delete').click();
    await hasFocus('Cancel');
    await page.keyboard.press('Escape');
    await hasFocus('Delete');
    await append(page, 'b');
    await button(page, 'Cancel').click();
    await hasFocus('Edit');
  },

  async 'an edit is left only after a question'() {
    await set('draft', 'a');
    const page = await open('/keys', { mayChange: true });
    await page.getByRole('link', { name: 'draft' }).click();
    await append(page, 'b');
    const leave = (how, answer) => Promise.all([page.waitForEvent('dialog').then(dialog => dialog[answer]()), how()]);
    const toLocks = () => page.getByRole('link', { name: 'Locks' }).click();
    for (const how of [() => page.evaluate(() => history.back()), toLocks, () => page.evaluate(() => location.reload())]) {
      await leave(how, 'dismiss');
      await eventually(() => assert.match(page.url(), /#\/key\?name=draft$/));
      assert.equal(await page.locator('textarea').inputValue(), 'ab');
    }
    await leave(toLocks, 'accept');
    await page.getByRole('heading', { name: 'Locks' }).waitFor();
  },

  async 'a question about one key does not appear with another'() {
    await set('asked/a', '1');
    await set('asked/b', 'the other value');
    const page = await edit('asked/a');
    await button(page, 'Delete').click();
    await question(page).waitFor();
    await show(page, keyView('asked/b'));
    await sees(page, 'the other value');
    assert.equal(await question(page).count(), 0);
  },
};
