// The remedies that the console shows with the warnings of `status`. Needs neither a browser nor a node.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';

import { remedies, warningsOf } from '../../../ports/console/remedies.js';

const top = new URL('../../../', import.meta.url);
const textOf = path => readFileSync(new URL(path, top), 'utf8');

/** The anchors that GitHub and the manual's site give to the headings of a page. */
const anchorsOf = page => [...page.replace(/^```[^]*?^```/gm, '').matchAll(/^#{1,6} +(.*?) *$/gm)]
  .map(([, heading]) => heading.toLowerCase().replace(/[^\w\- ]/g, '').replaceAll(' ', '-'));

const sourcesIn = folder => readdirSync(new URL(folder, top), { withFileTypes: true }).flatMap(entry =>
  (entry.isDirectory() ? sourcesIn(`${folder}${entry.name}/`) : entry.name.endsWith('.cpp') ? [textOf(folder + entry.name)] : []));

test('the page and the anchor of each warning exist', () => {
  for (const [, , , page] of remedies) {
    const [path, anchor] = page.split('#');
    assert.ok(anchorsOf(textOf(`docs/${path}`)).includes(anchor), `there is no ${page}`);
  }
});

test('the words by which a warning is recognized are in the programs', () => {
  const sources = ['actors/', 'client/', 'core/routing/', 'node/'].flatMap(sourcesIn).join('\n');
  for (const [name, part] of remedies) {
    assert.ok(sources.includes(`"${name}"`), `status has no line ${name}`);
    assert.ok(sources.includes(part), `no message contains "${part}"`);
  }
});

test('every line that warns gets a remedy, and the worst comes first', () => {
  const lines = [['nodes', '1 of 3 alive, down: n2, n3', true], ['partitions', '16, 16 without a leader', true], ['formats', '8', false],
    ['trouble', 'n1: the disk is full: 3 MiB are free', true], ['trouble', 'n1: something new', true], ['new', 'of a later release', true]];
  const warnings = warningsOf({ lines: lines.map(([name, text, warns]) => ({ name, text, warns })), verdict: 'impaired: …' });
  assert.deepEqual(warnings.map(({ page }) => page.split('#')[1]),
    ['requests-fail-with-unavailable', 'a-node-is-down', 'a-disk-fills-up', 'messages-in-the-log']);
  assert.deepEqual(warnings.at(-1).texts, ['n1: something new', 'new: of a later release']);
  assert.match(warningsOf({ verdict: 'impaired: clients are refused, because the cluster moves' })[0].page, /a-planned-move/);
  assert.deepEqual(warningsOf({ verdict: 'healthy: every node answers' }), []);
});
