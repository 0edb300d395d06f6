// The console says so when its node, another node or the majority is gone.

import assert from 'node:assert/strict';

import { keyView, open, pictures, sees } from '../browser.mjs';
import { address, addresses, eventually, http, set, without } from '../nodes.mjs';
import { startProxy } from '../proxy.mjs';

const silence = /No answer since \d/;

/** Whether the text is neither black nor coloured. */
const isGrey = locator => locator.first().evaluate(element => {
  const parts = getComputedStyle(element).color.match(/\d+/g).map(Number);
  return Math.max(...parts) - Math.min(...parts) < 20 && Math.min(...parts) > 80;
});

export default {
  async 'every view says that its node is gone, and recovers'() {
    await set('lost/a', 'old value');
    await http('PUT', 'locks/lost?ex=1h&note=old-holder');
    const pages = [];
    for (const [view, text, width] of [['/cluster', '127.0.0.1:'], ['/keys?prefix=lost%2F', 'old value'],
      [keyView('lost/a'), 'old value', 390], ['/locks', 'old-holder'], ['/sessions', /No session|last heard/], ['/access', 'certificate'],
      ['/shell', /^Try/], ['/live?prefix=lost%2F', 'Nothing has changed yet.']]) {
      const page = await open(view, { width });
      await sees(page, text);
      pages.push({ page, text, name: view.match(/\w+/)[0] });
    }
    const [{ page: cluster }, { page: keys }, { page: key }] = pages;
    const live = pages.at(-1);
    await set('lost/b', live.text = 'seen live');
    await sees(live.page, live.text);

    await without([0], async () => {
      for (const { page, text, name } of pages) {
        await sees(page, silence);
        assert.ok(await isGrey(page.getByText(text)), `${name} is not grey`);
        assert.deepEqual(await page.getByRole('alert').getByRole('link').allInnerTexts(), ['n2', 'n3']);
        assert.equal(await page.title(), 'no answer · Kahuna');
        await page.screenshot({ path: `${pictures}/lost-${name}.png` });
      }
      assert.doesNotMatch(await cluster.locator('main').innerText(), /alive|every node answers/);
      const written = () => fetch(`${addresses[1]}/v1/keys/lost/a`, { method: 'PUT', body: 'meanwhile' });
      await eventually(async () => assert.ok((await written()).ok));
      await keys.getByRole('link', { name: 'n2' }).click();
      await sees(keys, 'meanwhile');
      assert.equal(keys.url(), `${addresses[1]}/#/keys?prefix=lost%2F`);
    });

    await sees(cluster, 'healthy: every node answers');
    await sees(key, 'meanwhile');
    await sees(live.page, 'meanwhile');
    assert.equal(await live.page.getByText('seen live').count(), 1);
    await live.page.getByText(silence).waitFor({ state: 'detached' });
    await eventually(async () => assert.ok(!await isGrey(live.page.getByText('meanwhile'))));
  },

  async 'a node that hangs is noticed'() {
    const proxy = await startProxy(address);
    const page = await open('/live', { at: `${proxy.address}/kahuna` });
    await sees(page, 'Nothing has changed yet.');
    proxy.fault = () => 'hang';
    await sees(page, silence);
    assert.equal(await page.getByText('Nothing has changed yet.').count(), 0);
  },

  async 'the loss of the other nodes is not taken for that of its own'() {
    assert.equal((await http('PUT', 'locks/minority?ex=1h&note=last-holder')).status, 'locked');
    const [cluster, live, locks] = [await open('/cluster'), await open('/live'), await open('/locks')];
    await sees(cluster, 'healthy: every node answers');
    await sees(live, 'Nothing has changed yet.');
    await sees(locks, 'last-holder');
    await without([1, 2], async () => {
      await cluster.getByRole('row', { name: /^n2 no answer/ }).waitFor();
      await sees(live, 'The watch has been cut off since');
      await sees(locks, 'What is shown in grey was read at');
      assert.ok(await isGrey(locks.getByText('last-holder')));
      assert.equal(await cluster.getByText(silence).count(), 0);
    });
    await sees(cluster, 'healthy: every node answers');
    await sees(live, 'Nothing has changed yet.');
  },
};
