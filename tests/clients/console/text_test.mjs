// The console's pure functions: quoting, indenting JSON, and keeping line ends. Needs neither a browser nor a node.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

import { bytesOf, escaped, fieldOf, hexLines, readable, textOf } from '../../../ports/console/bytes.js';
import { argumentsOf, wordsOf } from '../../../ports/console/command_line.js';
import { indented } from '../../../ports/console/json.js';
import { editable, withLineEnds } from '../../../ports/console/line_ends.js';
import { fieldText, fieldsOf, partsOf } from '../../../ports/console/redis.js';
import { parametersIn, placeIn } from '../../../ports/console/script_text.js';
import { quoted } from './quoted.mjs';

let seed = 1;
const below = bound => (seed = (seed * 48271) % 2147483647) % bound;
const pick = list => list[below(list.length)];
const some = (list, most) => Array.from({ length: below(most + 1) }, () => pick(list));

test('a shell takes a quoted word as it is', () => {
  const words = ['', 'price$(echo ran)', '`echo ran`', "it's", "'", '\\', 'a  b', '~', '*', '{a,b}', '#', '!!', 'a=~', '$HOME', 'é\n'];
  for (let i = 0; i < 300; i++) words.push(some([...'a \'"\\$`!;&|<>()*?[]{}~#=%^,\n\té'], 8).join(''));
  for (const shell of ['sh', 'bash']) {
    const output = execFileSync(shell, ['-c', `printf '%s\\0' ${words.map(quoted).join(' ')}`], { encoding: 'utf8' });
    assert.deepEqual(output.split('\0').slice(0, -1), words);
  }
  assert.deepEqual(['app/a-1.x', 'n4=10.0.0.4:4870', '=ls', 'a!b'].map(quoted), ['app/a-1.x', 'n4=10.0.0.4:4870', "'=ls'", "'a!b'"]);
});

test('plain words are arguments, and others go into a line with escapes', () => {
  const set = (key, value) => argumentsOf(['etcd set', bytesOf(key), typeof value === 'string' ? bytesOf(value) : value, 'cmprev', 3]);
  assert.deepEqual(set('a b', 'é "x"'), ['etcd', 'set', 'a b', 'é "x"', 'cmprev', '3']);
  assert.deepEqual(set('k', '-'), ['-e', 'etcd set "k" "-" cmprev 3']);
  assert.deepEqual(set('by', 'v'), ['-e', 'etcd set "by" "v" cmprev 3']);
  assert.deepEqual(set('k', 'a\r\n\x1b\0"\\'), ['-e', 'etcd set "k" "a\\r\\n\\x1b\\x00\\"\\\\" cmprev 3']);
  assert.deepEqual(set('k\u202e', Uint8Array.of(0xff, 0x41)), ['-e', 'etcd set "k\\xe2\\x80\\xae" "\\xffA" cmprev 3']);
  assert.deepEqual(wordsOf(['count', Uint8Array.of(0xff), bytesOf('\ufeffa'), 3]), ['count', { base64: '/w==' }, '\ufeffa', '3']);
});

test('bytes are shown without loss', () => {
  assert.equal(textOf(bytesOf('\ufeffa')), '\ufeffa');
  assert.equal(textOf(Uint8Array.of(0xc3)), null);
  assert.equal(readable(Uint8Array.of(0x61, 0xfe)), 'a\\xfe');
  assert.equal(escaped(bytesOf('a b\u00a0')), 'a b\\xc2\\xa0');
  assert.deepEqual([fieldOf({ key_base64: '/w==' }, 'key'), fieldOf({ key: '' }, 'key'), fieldOf({}, 'key')],
    [Uint8Array.of(0xff), Uint8Array.of(), null]);
});

test('hexadecimal lines have their characters in one column', () => {
  assert.equal(hexLines(Uint8Array.of(...bytesOf('0123456789abcde\n~'), 0x7f, 0xff)),
    `30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 0a  0123456789abcde.\n7e 7f ff${' '.repeat(41)}~..\n`);
});

test('a colon ends a folder only in the keys of the Redis port', () => {
  assert.deepEqual(['', 'a:b/c', '/a/', 'redis0:', 'redis115::1:v/p', 'redis16:a', 'redis01:a'].map(partsOf),
    [[''], ['a:b/', 'c'], ['/', 'a/', ''], ['redis0:', ''], ['redis115:', ':', '1:', 'v/', 'p'], ['redis16:a'], ['redis01:a']]);
});

test('the fields of a hash are read, and a damaged hash is none', () => {
  const fieldsIn = text => fieldsOf(Uint8Array.of(0xff, ...bytesOf(`KAHUNA${text}`)))?.map(fieldText) ?? null;
  assert.deepEqual(fieldsIn('\x010:3:1:"4:name4:Zoë'), ['"": "1:\\""', '"name": "Zoë"']);
  for (const text of ['', '\x021:a1:b', '\x011:a', '\x011:a2:b', '\x011:a1', '\x01-1:a1:b', '\x0101:a1:b', '\x01:1:b'])
    assert.equal(fieldsIn(text), null, text);
});

test('indenting keeps numbers, escapes and repeated names', () => {
  assert.equal(indented('\ufeff {"id":76561198000000000123,"id" :[1.10,1e400,{ }],"2":"\\u0041 ,{\\"","1":[\n]}'),
    '{\n  "id": 76561198000000000123,\n  "id": [\n    1.10,\n    1e400,\n    {}\n  ],\n  "2": "\\u0041 ,{\\"",\n  "1": []\n}');
  for (const text of ['', 'hello', '{"a":1', '{"a":1}x']) assert.equal(indented(text), null);
  assert.ok(indented('['.repeat(2000) + ']'.repeat(2000)).length < 300_000);
});

test('indenting agrees with JSON.stringify() where that is exact', () => {
  const text = () => some([...'a {}[],:"\\\n\u2028'], 5).join('');
  const value = depth => pick([text, () => below(100) - 50, () => null, ...(depth === 0 ? [] : [
    () => some([0], 3).map(() => value(depth - 1)),
    () => Object.fromEntries(some([0], 3).map(() => [text(), value(depth - 1)])),
  ])])();
  for (let i = 0; i < 500; i++) {
    const given = value(4);
    assert.equal(indented(JSON.stringify(given, null, pick(['', '\t']))), JSON.stringify(given, null, 2));
  }
});

test('an edit keeps line ends and the byte-order mark', () => {
  for (const [original, edited, expected] of [
    ['a\r\nb\r\n', 'a\nb\nc', 'a\r\nb\r\nc'],
    ['a\r\nb', 'new\na\nb\nc\n', 'new\r\na\r\nb\r\nc\r\n'],
    ['a\rb\r', 'a\nB\n', 'a\rB\r'],
    ['\ufeffa', 'b\n', '\ufeffb\n'],
    ['', 'a\n', 'a\n'],
    ['a\r\nb\nc\rd\n', 'A\nb\nc\nD\n', 'A\r\nb\nc\rD\n'],
    ['a\r\nb\nc\r\nd\n', 'b\nnew\nc\nd\n', 'b\nnew\nc\r\nd\n'],
    ['a\r\nb\nc\r\n', 'A\nB\nC\n', 'A\r\nB\nC\r\n'],
    ['a\rb\n', 'a\n\n', 'a\r\r'],
  ]) assert.equal(withLineEnds(original, edited), expected);
});

test('after any edit the text is the typed one, and an unchanged text is the original', () => {
  for (let i = 0; i < 3000; i++) {
    const original = pick(['', '\ufeff']) + some(['a', 'b', '\n', '\r\n', '\r'], 12).join('');
    const edited = some(['a', 'b', '\n'], 12).join('');
    assert.equal(withLineEnds(original, editable(original)), original);
    assert.equal(editable(withLineEnds(original, edited)), edited);
  }
});

test('lines of a long text keep their ends between distant edits', () => {
  for (const nameOf of [i => `line ${i}`, i => `line ${i % 7}`]) {
    const lines = Array.from({ length: 9000 }, (_, i) => nameOf(i) + pick(['\n', '\r\n']));
    const changed = lines.map((line, i) => (i === 0 || i === 8990 ? `changed ${line}` : line)).filter((_, i) => i !== 5).join('');
    assert.ok(withLineEnds(lines.join(''), editable(changed)) === changed);
  }
});

test('lines keep their ends when thousands of others are changed', () => {
  const lines = Array.from({ length: 9000 }, (_, i) => `line ${i}${pick(['\n', '\r\n'])}`);
  const changed = lines.map((line, i) => (i % 2 ? `changed ${line}` : line)).slice(2).join('');
  assert.ok(withLineEnds(lines.join(''), editable(changed)) === changed);
});

test('the parameters of a script are found outside of its strings and comments', () => {
  assert.deepEqual(parametersIn('SET @key "\\"@no" # it\'s @not\nGET `@nor` RETURN [\'#@\', @n_2, @key]'), ['key', 'n_2']);
});

test('the place of an error is converted from bytes to characters', () => {
  const script = "GET 'é'\nLET b = '€😀' END";
  assert.deepEqual(placeIn(script, 'error: invalid_argument: line 2, column 19: unexpected END'),
    { line: 2, before: "LET b = '€😀' ", after: 'END', offset: script.indexOf('END') });
  assert.equal(placeIn(script, 'thrown in line 1, column 1: no').after, "GET 'é'");
  for (const answer of ['committed "thrown in line 1, column 1: "', 'thrown in line 3, column 1: no'])
    assert.equal(placeIn(script, answer), null);
});
