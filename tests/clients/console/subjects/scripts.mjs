// The view that runs scripts.

import assert from 'node:assert/strict';

import { allow, button, open, pastedArguments, pictures, sees, show } from '../browser.mjs';
import { get, set } from '../nodes.mjs';

const area = page => page.getByLabel('script', { exact: true });

export default {
  async 'a script with parameters writes only if changes are allowed'() {
    await set('scripts/n', '4');
    const page = await open('/script');
    await area(page).fill('# @no parameter\nLET n = GET @key\nSET @key n * @factor\nRETURN [n, "<b>@", max_int()]');
    await page.getByLabel('@key').fill('scripts/n');
    await page.getByLabel('@factor').fill('3');
    assert.equal(await page.getByLabel('@no').count(), 0);
    await button(page, 'Run').click();
    await sees(page, 'A script that can write needs "Allow changes".');
    assert.equal(await get('scripts/n'), '4');
    await allow(page).check();
    await area(page).press('Control+Enter');
    await sees(page, 'committed ["4", "<b>@", 9223372036854775807]');
    assert.equal(await get('scripts/n'), '12');
    assert.match((await pastedArguments(page)).join(' '), /^-e eval "# @no parameter\\nLET .*" "key=scripts\/n" "factor=3"$/);
    await show(page, '/shell');
    await sees(page, 'Try');
    await show(page, '/script');
    assert.equal(await page.getByLabel('@factor').inputValue(), '3');
  },

  async 'a double click or a held key runs a script once'() {
    await set('scripts/count', '0');
    const page = await open('/script', { mayChange: true });
    await area(page).fill("LET n = GET 'scripts/count'\nSET 'scripts/count' n * 1 + 1\nRETURN n");
    await button(page, 'Run').hover();
    for (const clickCount of [1, 2]) {
      await page.mouse.down({ clickCount });
      await page.mouse.up({ clickCount });
      await sees(page, /^committed/);
    }
    assert.equal(await get('scripts/count'), '1');
    await area(page).focus();
    for (const key of ['Control', 'Enter', 'Enter', 'Enter']) {
      await page.keyboard.down(key);
      if (key === 'Enter') await sees(page, /^committed "?[1-9]/);
    }
    for (const key of ['Enter', 'Control']) await page.keyboard.up(key);
    assert.equal(await get('scripts/count'), '2');
  },

  async 'the place of an error is shown and selected'() {
    const page = await open('/script');
    await area(page).fill("LET a = 'é'\nLET b = '€😀' END");
    await button(page, 'Run').click();
    await sees(page, 'error: invalid_argument: line 2, column 19: ');
    assert.equal(await page.locator('.place mark').textContent(), 'END');
    assert.equal(await area(page).evaluate(one => one.value.slice(one.selectionStart, one.selectionEnd)), 'END');
    await page.screenshot({ path: `${pictures}/script.png` });
  },
};
