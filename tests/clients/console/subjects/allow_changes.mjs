// Nothing is changed while "Allow changes" is not checked, even by a button that appeared while it was.

import assert from 'node:assert/strict';

import { allow, append, button, inShell, keyView, open, question, save, sees, show } from '../browser.mjs';
import { command, eventually, get, http, set } from '../nodes.mjs';

const isOff = locator => eventually(async () => assert.ok(await locator.count() === 0 || await locator.isDisabled()));

export default {
  async 'the shell only reads'() {
    await set('flags/a', 'switched-on');
    const page = await open('/shell');
    await inShell(page, 'get flags/a');
    await sees(page, 'switched-on');
    await inShell(page, 'delete by prefix flags/ yes');
    await sees(page, 'Commands that change something need "Allow changes".');
    assert.equal(await get('flags/a'), 'switched-on');
    await allow(page).check();
    await inShell(page, 'delete by prefix flags/ yes');
    await eventually(async () => assert.equal(await get('flags/a'), undefined));
  },

  async '"Save" and "Undo" are off'() {
    await set('guarded', 'a');
    const page = await open(keyView('guarded'), { mayChange: true });
    await append(page, 'b');
    await allow(page).uncheck();
    await isOff(button(page, 'Save'));
    await page.locator('textarea').evaluate(area => area.form.requestSubmit());
    await sees(page, 'Changes are not allowed.');
    assert.equal(await get('guarded'), 'a');
    await allow(page).check();
    await save(page);
    await allow(page).uncheck();
    await isOff(button(page, 'Undo'));
  },

  async 'an open question is cancelled in every view'() {
    await set('guarded/key', 'a');
    await http('PUT', 'locks/guarded?ex=1h');
    await command('user', 'add', 'guarded');
    const page = await open('/cluster');
    for (const [view, name] of [['/cluster', 'Remove'], ['/keys?prefix=guarded%2F', 'Delete all below …'],
      [keyView('guarded/key'), 'Delete'], ['/locks', 'Release'], ['/access', 'Disable']]) {
      await show(page, view);
      await allow(page).check();
      await button(page, name).first().click();
      await question(page).waitFor();
      await allow(page).uncheck();
      await question(page).waitFor({ state: 'detached' });
      assert.equal(await button(page, name).count(), 0);
    }
  },

  async '"Bring back" does not write'() {
    const { modified } = await set('guarded/back', '1');
    await set('guarded/back', '2');
    const page = await open(keyView('guarded/back'), { mayChange: true });
    await button(page, 'Bring back …').click();
    await page.getByLabel('moment').fill(modified);
    await button(page, 'Show differences').click();
    await button(page, 'Write this change').waitFor();
    await allow(page).uncheck();
    await isOff(button(page, 'Write this change'));
  },
};
