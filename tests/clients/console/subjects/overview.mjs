// The first page answers whether the cluster is healthy, how much may fail, and how full it is.

import assert from 'node:assert/strict';

import { open, sees } from '../browser.mjs';
import { eventually, without } from '../nodes.mjs';

const tileSays = (page, name, text) => page.getByRole('group', { name }).getByText(text).waitFor();
const replicas = (page, name) => page.getByRole('table', { name: 'replicas' }).getByRole('cell', { name });
const warning = (page, text) => page.getByRole('list', { name: 'warnings' }).getByRole('listitem').filter({ hasText: text });

export default {
  async 'each node has its disk, memory and uptime, and each partition its replicas'() {
    const page = await open('/cluster');
    await tileSays(page, 'Survives the loss of', '1 node');
    await tileSays(page, 'Fullest disk', /^\d+%$/);
    assert.equal(await page.getByRole('row', { name: /^n\d alive \d+% [\d.]+ \w+ free [\d.]+ MiB \d+ (ms|s|min)/ }).count(), 3);
    await eventually(async () => {
      assert.equal(await replicas(page, /: leader$/).count(), 4);
      assert.equal(await replicas(page, /: up to date$/).count(), 8);
    });
  },

  async 'a zone in which no node answers is shown as down'() {
    const page = await open('/cluster');
    await page.route('**/v1/status*', async route => {
      const response = await route.fetch();
      const status = await response.json();
      status.cluster.members.forEach((member, place) => Object.assign(member, { zone: 'abc'[place], alive: place < 2 }));
      status.zones = { a: { may_fail: false }, b: { may_fail: false }, c: { may_fail: true } };
      await route.fulfill({ response, json: status });
    });
    await page.reload();
    await sees(page, 'Zone c is down');
    await sees(page, 'Zone a must not fail');
    await tileSays(page, 'Nodes that answer', 'in 2 of 3 zones');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  },

  async 'an outage has one warning, and its effects are folded away'() {
    const page = await open('/cluster');
    await without([1, 2], async () => {
      const down = warning(page, 'down: n2, n3');
      await down.getByText('rescue the data of the others').waitFor();
      await down.getByText('2 effects').click();
      await down.getByText('n1: not ready').waitFor();
      // The other one says that the cluster is open.
      assert.equal(await warning(page, /./).count(), 2);
    });
  },

  async 'a node that gets its replicas is shown with its progress'() {
    const page = await open('/cluster');
    await page.route('**/v1/status*', async route => {
      const response = await route.fetch();
      const status = await response.json();
      const [member, partition] = [status.cluster.members[2], status.cluster.partitions[0]];
      member.progress = { replicas_up_to_date: 3, replicas_wanted: 4, replicas_being_copied: 1, entries_behind: 0 };
      Object.assign(partition, { leader: 'n1', being_copied_to: [member.number] });
      status.lines.push({ name: 'progress', text: '1 partition to move', warns: false });
      await route.fulfill({ response, json: status });
    });
    await page.reload();
    await page.getByRole('list', { name: 'progress' }).getByText('1 partition to move').waitFor();
    await page.getByRole('row', { name: /^n3 alive 3 of 4 up to date/ }).waitFor();
    assert.equal(await replicas(page, /on n3: being copied$/).count(), 1);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  },

  async 'a warning has its remedy, and links to the manual only if that is installed'() {
    const page = await open('/cluster');
    await page.route('**/manual/', route => route.fulfill({ status: 404 }));
    await page.reload();
    await sees(page, 'Manual: docs/README.md');
    await without([2], async () => {
      const down = warning(page, 'down: n3');
      await down.getByText('or replace it. See docs/operate/failures.md#a-node-is-down.').waitFor();
      assert.equal(await down.getByRole('link').count(), 0);
      await tileSays(page, 'Survives the loss of', 'no node');
      await tileSays(page, 'Partitions with a leader', '4 with missing replicas');
      assert.equal(await replicas(page, /on n3: no answer$/).count(), 4);

      await page.route('**/manual/', route => route.fulfill({ headers: { 'Content-Security-Policy': "default-src 'self'" } }));
      await page.reload();
      assert.equal(await down.getByRole('link').getAttribute('href'), 'manual/operate/failures.html#a-node-is-down');
      assert.equal(await page.getByRole('link', { name: 'Manual', exact: true }).getAttribute('href'), 'manual/');
      await page.unroute('**/manual/');
    });
  },
};
