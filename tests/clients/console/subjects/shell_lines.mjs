// The line "In a shell" is the equivalent of the last action, and a shell runs nothing else when it is pasted.

import assert from 'node:assert/strict';

import { append, button, keyView, open, pastedArguments, question, save, sees, undo } from '../browser.mjs';
import { command, http, set } from '../nodes.mjs';

export default {
  async 'a name is text for the shell'() {
    const name = "price$(echo ran)  `echo ran` it's!";
    await set(name, '1');
    const page = await open(keyView(name));
    assert.deepEqual(await pastedArguments(page), ['get', name]);
  },

  async 'a line for saving or undoing has the whole value and the expiry'() {
    const value = `${'v'.repeat(300)}\r\n`;
    await set('-offer', value, 'ex=1h');
    const page = await open(keyView('-offer'), { mayChange: true });
    await append(page, '!');
    await save(page);
    assert.match((await pastedArguments(page)).join('|'), /^-e\|set "-offer" "v{300}\\r\\n!" cmprev 0 ex 3\d{6}ms$/);
    await undo(page);
    assert.match((await pastedArguments(page)).join('|'), /^-e\|set "-offer" "v{300}\\r\\n" cmprev 1 ex 3\d{6}ms$/);
  },

  async 'the line stays after a lock was released'() {
    const { token } = await http('PUT', 'locks/lines%2Fjob?ex=1h');
    const page = await open('/locks?prefix=lines%2F', { mayChange: true });
    await sees(page, `token ${token}`);
    await button(page, 'Release').click();
    await question(page).getByRole('textbox').fill('lines/job');
    await button(question(page), 'Release').click();
    await sees(page, 'No lock that begins with lines/ is held.');
    assert.deepEqual(await pastedArguments(page), ['unlock', 'lines/job', token]);
  },

  async 'a command in "Access" is read as the shell reads it'() {
    await command('role', 'add', 'web');
    const page = await open('/access', { mayChange: true });
    const line = 'grant read on prefix "two  words/" to web';
    await page.getByLabel('command').fill(line);
    await button(page, 'Do it').click();
    await sees(page, 'read on prefix two words/');
    assert.equal((await command('role', 'list')).roles[0].rights[0].name, 'two  words/');
    assert.deepEqual(await pastedArguments(page), ['-e', line]);

    await page.getByLabel('command').fill('user add ann with password');
    await page.getByLabel('new password').fill('twelve letters or more');
    await button(page, 'Do it').click();
    await page.getByRole('row', { name: /^ann .*password/ }).waitFor();
    assert.deepEqual(await pastedArguments(page), ['user', 'add', 'ann', 'with', 'password']);
  },
};
