// What the views show, and that they fit the window.

import assert from 'node:assert/strict';

import { allow, button, keyView, open, pictures, question, save, sees, show, undo } from '../browser.mjs';
import { command, entry, get, http, set } from '../nodes.mjs';

const isOnScreen = locator => locator.evaluate(element => element.getBoundingClientRect().right <= innerWidth);

/** Runs in the page. Returns the labels of cells that do not fit, and the tables that would have to be scrolled sideways. */
function cutTexts() {
  const pen = document.createElement('canvas').getContext('2d');
  const labels = [...document.querySelectorAll('td')].flatMap(cell => {
    const { content, font, width, whiteSpace } = getComputedStyle(cell, '::before');
    const label = content.match(/^"(.*?)"/)?.[1] ?? '';
    pen.font = font;
    return (whiteSpace === 'nowrap' ? [label] : label.split(' ')).filter(part => pen.measureText(part).width > parseFloat(width));
  });
  const tables = [...document.querySelectorAll('.scroll')].filter(box => box.scrollWidth > box.clientWidth);
  return [...new Set(labels), ...tables.map(box => box.innerText.slice(0, 40))];
}

export default {
  async 'markup in names and values is text'() {
    const markup = '<img src=x onerror=alert(1)>';
    await set(markup, `<script>alert("${markup}")</script>`);
    const page = await open('');
    await sees(page, 'healthy: every node answers');
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.getByRole('link', { name: markup }).click();
    await sees(page, '<script>alert(');
  },

  async 'all keys of a folder are deleted after their number is typed'() {
    await set('services/a', '1');
    await set('services/b', '2');
    const page = await open('/keys?prefix=services%2F', { mayChange: true });
    await page.getByRole('button', { name: 'Delete all below' }).click();
    await sees(page, '2 keys begin with services/');
    assert.ok(await button(question(page), 'Delete').isDisabled());
    await question(page).getByRole('textbox').fill('2');
    await button(question(page), 'Delete').click();
    await sees(page, 'No keys here.');
  },

  async 'only the confirmed keys of a folder are deleted, and they can be restored'() {
    const operations = Array.from({ length: 501 }, (_, i) => ({ op: 'set', key: `confirmed/${i}`, value: 'old' }));
    await http('POST', 'transaction', JSON.stringify({ operations }));
    const page = await open('/keys?prefix=confirmed%2F', { mayChange: true });
    await page.getByRole('button', { name: 'Delete all below' }).click();
    await question(page).getByRole('textbox').fill('501');
    await set('confirmed/late', 'new');
    await button(question(page), 'Delete').click();
    await sees(page, '501 keys were deleted.');
    assert.equal((await command('count', 'confirmed/')).count, 1);
    await set('confirmed/later', 'new');
    await button(page, 'Restore them …').click();
    await button(page, 'Write these 501 changes').click();
    await sees(page, '501 keys are as they were then');
    assert.equal((await command('count', 'confirmed/')).count, 503);
  },

  async '"Bring back" shows the differences, then writes them'() {
    const { modified } = await set('limits/a', '1');
    await set('limits/a', '2');
    await set('limits/b', '3');
    const page = await open('/keys?prefix=limits%2F', { mayChange: true });
    await page.getByRole('button', { name: 'Bring back' }).click();
    await page.getByLabel('moment').fill(modified);
    await button(page, 'Show differences').click();
    await button(page, 'Write these 2 changes').waitFor();
    assert.equal(await get('limits/a'), '2');
    await set('limits/a', '4');
    await button(page, 'Write these 2 changes').click();
    await sees(page, 'Some keys were changed meanwhile');
    await button(page, 'Write these 2 changes').click();
    await sees(page, '2 keys are as they were then');
    assert.equal(await get('limits/a'), '1');
    assert.equal((await entry('limits/b')).status, 'not found');
  },

  async '"Bring back" tells and reverts what it has written before a conflict'() {
    const names = Array.from({ length: 30_000 }, (_, number) => `undone/${String(number).padStart(5, '0')}`);
    let modified;
    for (let at = 0; at < names.length; at += 2000) {
      const operations = names.slice(at, at + 2000).map(key => ({ op: 'set', key, value: 'old' }));
      ({ modified } = await http('POST', 'transaction', JSON.stringify({ operations, timeout: 60_000 })));
    }
    await http('POST', 'command?timeout=60s', JSON.stringify({ command: ['delete by prefix', 'undone/', 'yes'] }));
    // A tab with its own clock is not used again, so its timeout may differ.
    const page = await open('/keys?prefix=undone%2F', { mayChange: true, now: Date.now() });
    page.setDefaultTimeout(70_000);
    await page.getByRole('button', { name: 'Bring back' }).click();
    await page.getByLabel('moment').fill(modified);
    await button(page, 'Show differences').click();
    await button(page, 'Write these 30000 changes').waitFor();
    await set(names.at(-1), 'new');
    await button(page, 'Write these 30000 changes').click();
    await sees(page, 'and the rest was not written');
    await sees(page, /^[1-9]\d+ keys are as they were then/);
    await button(page, /^Write th/).click();
    await sees(page, '30000 keys are as they were then');
    await button(page, 'Revert this …').click();
    await button(page, 'Write these 30000 changes').waitFor();
    await http('POST', 'command?timeout=60s', JSON.stringify({ command: ['delete by prefix', 'undone/', 'yes'] }));
  },

  async 'a second Find searches again'() {
    const page = await open('/keys?prefix=found%2F&contains=late', { mayChange: true });
    await sees(page, 'No keys here.');
    assert.equal(await button(page, 'Delete all below …').count(), 0);
    await set('found/late', '1');
    await button(page, 'Find').click();
    await page.getByRole('link', { name: 'late' }).waitFor();
  },

  async "the keys of etcd's clients are shown and edited"() {
    await set('etcd/one', 'before', 'etcd');
    const page = await open('/keys', { mayChange: true });
    await page.getByLabel('which keys').selectOption('etcd');
    await page.getByRole('button', { name: 'etcd/' }).click();
    await page.getByRole('link', { name: 'one', exact: true }).click();
    await button(page, 'Edit').click();
    await page.getByLabel('value of etcd/one').fill('after');
    await save(page);
    assert.equal(await get('etcd/one', 'etcd'), 'after');
    await page.getByRole('cell', { name: 'before' }).waitFor();
    await undo(page);
    assert.equal(await get('etcd/one', 'etcd'), 'before');
  },

  async 'changes, locks and sessions are listed'() {
    const page = await open('/live');
    await sees(page, 'Nothing has changed yet.');
    await set('app/live', 'news');
    await page.getByRole('link', { name: 'app/live' }).waitFor();
    await http('PUT', 'locks/jobs%2Freport?ex=1h&note=worker-1');
    const { session } = await http('POST', 'sessions?ttl=10m');
    await set('services/c', '3', `session=${session}`);
    await show(page, '/locks');
    await sees(page, 'worker-1');
    await show(page, '/sessions');
    await page.getByRole('link', { name: 'services/c' }).waitFor();
  },

  async '"Live" shows what changed while the page was hidden'() {
    const page = await open('/live?prefix=hidden%2F');
    const hide = isHidden => page.evaluate(value => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, isHidden);
    await sees(page, 'Nothing has changed yet.');
    for (const name of ['hidden/1', 'hidden/2']) {
      await hide(true);
      await set(name, 'v');
      await hide(false);
      await page.getByRole('link', { name }).waitFor();
    }
    assert.deepEqual(await page.locator('tbody a').allInnerTexts(), ['hidden/2', 'hidden/1']);
  },

  async 'JSON is indented without rounding its numbers'() {
    await set('player', '{"id":76561198000000000123}');
    const page = await open(keyView('player'));
    await sees(page, '"id": 76561198000000000123');
    await button(page, 'hex').click();
    await sees(page, '{"id":7656119800');
  },

  async 'the keys of the Redis port are in folders, and a hash shows its fields'() {
    await command('set', 'redis3:user:7', Buffer.from('\xffKAHUNA\x014:plan7:premium', 'latin1'));
    await set('redis3:user:8', 'v');
    const page = await open('/keys');
    await button(page, 'redis3:').click();
    await page.locator('tbody tr').filter({ hasText: /^user:2 keys$/ }).getByRole('button').click();
    await sees(page, 'hash {"plan": "premium"}');
    await page.getByRole('link', { name: '7', exact: true }).click();
    await page.getByRole('cell', { name: 'premium', exact: true }).waitFor();
    await page.getByRole('link', { name: 'redis3', exact: true }).click();
    await button(page, 'user:').waitFor();
  },

  async 'any name can be opened and edited'() {
    const page = await open('/keys', { mayChange: true });
    for (const name of ['markup/..', '/a//b', 'true', 'a+b %41?&#=é']) {
      await command('set', name, `of ${name}`);
      await show(page, keyView(name));
      await page.locator('pre', { hasText: `of ${name}` }).waitFor();
      await button(page, 'Edit').click();
      await page.locator('textarea').fill('edited');
      await save(page);
      assert.equal((await command('get', name)).value, 'edited');
    }
  },

  async 'folders have their number of keys, and a long list continues after a name that is not UTF-8'() {
    const sets = names => names.map(key => ({ op: 'set', key, value: 'v' }));
    const numbered = Array.from({ length: 997 }, (_, i) => `many/k${1000 + i}`);
    const operations = sets([...numbered, 'many/a/1', 'many/a/2', 'many/a/deep/3', 'many/b/1', 'many/z']);
    await http('POST', 'transaction', JSON.stringify({ operations, timeout: '30s' }));
    await command('set', Buffer.from('many/l\xff', 'latin1'), 'v');
    const page = await open('/keys?prefix=many%2F');
    const rows = page.locator('tbody tr');
    await rows.filter({ hasText: /^a\/3 keys$/ }).waitFor();
    await rows.filter({ hasText: /^b\/1 key$/ }).waitFor();
    await sees(page, 'many/l\\xff');
    await page.getByText('In all:').scrollIntoViewIfNeeded();
    await sees(page, 'In all: 1,003 keys');
    await page.getByText('Show 1000 more').click();
    await page.getByRole('link', { name: 'z', exact: true }).waitFor();
    assert.equal(await rows.count(), 1001);
  },

  async 'an open cluster is said to be open'() {
    const page = await open('/access');
    await sees(page, 'Everybody may do everything');
    await show(page, '/cluster');
    await sees(page, 'healthy: every node answers');
    await page.getByRole('list', { name: 'warnings' }).getByText('may read and change everything').waitFor();
    assert.equal(await page.getByText('Everybody may do everything').count(), 0);
  },

  async 'a long name leaves the values on the screen'() {
    await set(`long/${'n'.repeat(400)}`, 'its value');
    for (const width of [1280, 390]) {
      const page = await open('/keys?prefix=long%2F', { width });
      assert.ok(await isOnScreen(page.getByRole('cell', { name: 'its value' })), `at ${width} pixels`);
    }
  },

  async 'the state of a node is on a narrow screen'() {
    const page = await open('/cluster', { width: 390 });
    assert.ok(await isOnScreen(page.getByRole('cell', { name: 'alive' }).first()));
  },

  async 'a narrow screen shows names within their folder, and the buttons of a history'() {
    await set('narrow/folder/name', 'a first value that is too long for one narrow row');
    await set('narrow/folder/name', 'second');
    const page = await open('/keys?prefix=narrow%2Ffolder%2F', { width: 390, mayChange: true });
    await page.getByRole('link', { name: 'name', exact: true }).click();
    const restore = button(page, 'Restore').last();
    await restore.waitFor();
    const { x, width } = await restore.boundingBox();
    assert.ok(x + width <= 390);
  },

  async 'no view is wider than its window'() {
    const name = `wide/${'n'.repeat(400)}`;
    await set(name, 'v'.repeat(400));
    const views = [['/cluster', 'Partitions'], ['/keys?prefix=wide%2F', 'vvv'], [keyView(name), 'revision 0'], ['/live', 'Nothing has'],
      ['/locks', /held/], ['/sessions', /last heard|No session/], ['/access', 'logs in by'], ['/shell', 'Try'],
      ['/script', 'Ctrl-Enter'], ['/top', 'requests/s']];
    for (const [size, width, colorScheme] of [['wide', 1280, 'light'], ['narrow', 390, 'dark']]) {
      const page = await open('/cluster', { width, colorScheme });
      await allow(page).check();
      for (const [view, text] of views) {
        await show(page, view);
        // A narrow window hides the row of headings.
        await page.getByText(text).first().waitFor({ state: 'attached' });
        assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${view} is wider than ${width} pixels`);
        assert.deepEqual(await page.evaluate(cutTexts), [], `${view} cuts texts off at ${width} pixels`);
        await page.screenshot({ path: `${pictures}/${size}-${view.match(/\w+/)[0]}.png` });
      }
    }
  },
};
