// The remedies that the console shows with the warnings of `status`. Needs neither a browser nor a node.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';

import { outage, remedies, warningsOf } from '../../../ports/console/remedies.js';

const top = new URL('../../../', import.meta.url);
const textOf = path => readFileSync(new URL(path, top), 'utf8');

/** The anchors that GitHub and the manual's site give to the headings of a page. */
const anchorsOf = page => [...page.replace(/^```[^]*?^```/gm, '').matchAll(/^#{1,6} +(.*?) *$/gm)]
  .map(([, heading]) => heading.toLowerCase().replace(/[^\w\- ]/g, '').replaceAll(' ', '-'));

const sourcesIn = folder => readdirSync(new URL(folder, top), { withFileTypes: true }).flatMap(entry =>
  (entry.isDirectory() ? sourcesIn(`${folder}${entry.name}/`) : entry.name.endsWith('.cpp') ? [textOf(folder + entry.name)] : []));

test('the page and the anchor of each warning exist', () => {
  for (const [, page] of [...remedies.values(), outage]) {
    const [path, anchor] = page.split('#');
    assert.ok(anchorsOf(textOf(`docs/${path}`)).includes(anchor), `there is no ${page}`);
  }
});

test('the programs and the console know the same kinds', () => {
  const sources = ['actors/', 'client/', 'node/'].flatMap(sourcesIn).join('\n');
  for (const kind of remedies.keys()) assert.ok(kind === 'move' || new RegExp(`"${kind}(: )?"`).test(sources), `no warning is of the kind ${kind}`);
  const told = [...sources.matchAll(/(?:trouble_told\{|tell_trouble\(|add_trouble\(\w+, )"([^":]+)/g)].map(([, kind]) => kind);
  assert.ok(told.length > 10);
  for (const kind of told) assert.ok(remedies.has(kind), `the kind ${kind} has no remedy`);
});

const warnings = (lines, more = {}, isOpen = false) =>
  warningsOf({ lines: lines.map(([name, text, kind]) => ({ name, text, kind, warns: true })), verdict: 'impaired: …', ...more }, isOpen);
const anchors = (...given) => warnings(...given).map(({ page }) => page.split('#')[1]);

test('the kind chooses the remedy whatever the words are, and the worst comes first', () => {
  const lines = [['access', 'open: …', 'open'], ['trouble', 'n1: the disk is full', 'clock'], ['trouble', 'n1: in other words', 'disk'],
    ['trouble', 'n1: of an unknown kind', 'weather'], ['new', 'of a later release', 'constructor']];
  assert.deepEqual(anchors(lines), ['a-disk-fills-up', 'a-clock-is-wrong', 'messages-in-the-log', 'securing-an-open-cluster']);
  assert.deepEqual(warnings(lines)[2].texts, ['n1: of an unknown kind', 'new: of a later release']);
  assert.deepEqual(anchors([], { moving_to: 'standby:4870' }), ['a-planned-move']);
  assert.deepEqual(warningsOf({ lines: [{ name: 'nodes', text: '3 of 3 alive', warns: false }], verdict: 'healthy' }), []);
});

test('a cause has one warning, which includes its effects', () => {
  const effects = [['partitions', '16 without a leader'], ['zones', 'no zone may fail'], ['trouble', 'n1: not ready', 'readiness']];
  const [down, ...others] = warnings([['nodes', 'down: n2, n3'], ...effects]);
  assert.deepEqual([down.texts, down.effects.length, down.remedy, others], [['nodes: down: n2, n3'], 3, outage[0], []]);
  assert.deepEqual(anchors([['nodes', 'down: n3'], effects[1]]), ['a-node-is-down']);
  assert.deepEqual(warnings(effects).map(({ texts }) => texts), [['partitions: 16 without a leader']]);
  assert.deepEqual(anchors([effects[1]]), ['checking-the-zones']);
});

test('an open cluster is named once', () => {
  assert.deepEqual(warnings([['access', 'open: …', 'open']], {}, true).map(({ texts }) => texts), [['open: …']]);
  assert.deepEqual(anchors([], {}, true), ['securing-an-open-cluster']);
});
