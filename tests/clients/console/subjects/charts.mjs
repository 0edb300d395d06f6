// The charts agree with a known load within a tenth, also while the node that serves it is killed and replaced.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

import { open, pictures, sees } from '../browser.mjs';
import { address, command, eventually, http, order, set } from '../nodes.mjs';

const intervalMs = 10_000;
const sets = ['a', 'b', 'c'].map(name => ({ op: 'set', key: `load/${name}`, value: 'v' }));

// The chart, the operations of one request, the requests a second, and the request with its status.
const mix = [
  ['reads', 1, 40, 'GET', 'keys/load/text', undefined, 200],
  ['writes', 1, 10, 'PUT', 'keys/load/single', 'v', 200],
  ['writes', sets.length, 5, 'POST', 'transaction', JSON.stringify({ operations: sets }), 200],
  ['errors', 1, 10, 'PATCH', 'keys/load/text?add=1', undefined, 400],
];

/** Sends the mix at a steady rate until `end`. Returns each answer's chart, operations, time and duration. */
async function runLoad(end) {
  const answers = [];
  await Promise.all(mix.map(async ([chart, operations, rate, method, path, body, status]) => {
    const requests = [];
    for (let due = Date.now(); due < end; due += 1000 / rate) {
      await sleep(due - Date.now());
      const sentAt = performance.now();
      requests.push(fetch(`${address}/v1/${path}`, { method, body }).then(async response => {
        await response.arrayBuffer();
        answers.push({ chart: response.status === status ? chart : 'errors', operations, at: Date.now(), ms: performance.now() - sentAt });
      }));
    }
    await Promise.all(requests);
  }));
  return answers;
}

/** Returns the values that a chart has drawn at this time, one for each curve. */
const drawnAt = (page, chart, time) => page.getByRole('img', { name: `chart of ${chart}` })
  .evaluate((canvas, at) => window.Chart.getChart(canvas).data.datasets.map(({ data }) => data.find(({ x }) => x === at)?.y), time);

/** Compares the interval that ends at `end`. */
async function compare(page, answers, end) {
  const within = answers.filter(({ at }) => at >= end - intervalMs && at < end);
  for (const chart of ['reads', 'writes', 'errors']) {
    const real = within.reduce((sum, answer) => sum + (answer.chart === chart ? answer.operations : 0), 0) * 1000 / intervalMs;
    const [shown] = await drawnAt(page, chart, end);
    console.log(`${chart} until ${new Date(end).toISOString()}: ${real} a second, shown as ${shown}`);
    assert.ok(Math.abs(shown - real) <= real / 10, `${real} ${chart} a second are shown as ${shown}`);
  }
  // The caller's times include those of the nodes.
  const times = within.filter(({ chart }) => chart !== 'errors').map(({ ms }) => ms).sort((a, b) => a - b);
  const [median, slow] = await drawnAt(page, 'latency', end);
  assert.ok(median > 0 && median <= slow && median <= 1.1 * times[times.length >> 1] && slow <= 1.1 * times.at(-1), `${median} and ${slow} ms`);
}

export default {
  async 'a known load is shown within a tenth, also while its leader is replaced'() {
    await set('load/text', 'no number');
    await eventually(async () => {
      await command('cluster', 'transfer-leader', '0', 'n3');
      assert.ok((await http('GET', 'status')).cluster.partitions.every(({ leader }) => leader === 'n3'));
    });
    const page = await open('/cluster');
    const begin = Math.ceil(Date.now() / intervalMs) * intervalMs;
    const ends = [1, 2, 3, 4].map(count => begin + count * intervalMs);
    const load = runLoad(ends.at(-1) + 500);
    await sleep(ends[0] - Date.now());
    await sees(page, /^2[3-7] writes per second$/);
    await sleep(ends[0] + 4000 - Date.now());
    await order('kill 2');
    await order('replace 2');
    const answers = await load;

    // The new node has seen only the end of the load, and the node that counted its beginning is gone.
    const { items } = await http('GET', 'nodes');
    const later = await open('/cluster', { at: items.find(({ node }) => node === 'n4').url });
    for (const shown of [page, later]) {
      await eventually(async () => assert.notEqual((await drawnAt(shown, 'reads', ends.at(-1)))[0] ?? null, null));
      for (const end of ends) await compare(shown, answers, end);
      assert.ok((await drawnAt(shown, 'errors', ends[1]))[1] > 0, 'no request waited for the election');
    }
    await later.screenshot({ path: `${pictures}/charts.png` });
  },
};
