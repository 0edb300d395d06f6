// Names, values, arguments and lists.

import { readFileSync } from 'node:fs';
import { all, assert, kahuna, modulePath, range, sleep, take } from '../support.mjs';

const { InvalidArgument } = kahuna;

export async function byteOrderMarksSurvive(f) {
  const text = '\uFEFF{"a":1}';
  const watch = f.db.watch({ key: f.key('copy'), state: true });
  await f.db.set(f.key('file'), text);
  await f.db.transaction(async t => t.set(f.key('copy'), (await t.get(f.key('file'))).value));
  const copy = await f.db.get(f.key('copy'));
  const [listed] = await all(f.db.list({ prefix: f.prefix }));
  const [change] = await take(watch, 1);
  assert.deepEqual([copy.text, listed.text, change.text, copy.toJSON().value], [text, text, text, text]);
  assert.deepEqual(copy.json(), { a: 1 });
  assert.ok((await f.db.transaction(t => t.delete(f.key('copy'), { ifValue: text }))).done);
}

export async function namesThatPathsWouldChange(f) {
  const { proxy, db } = await f.proxied();
  for (const name of ['..', './a', 'a/../b', '/a', 'a//b', 'a/.'].map(name => f.key(name))) {
    await db.set(name, name);
    assert.deepEqual([(await db.get(name)).text, await db.exists(name), (await db.history(name))[0].key], [name, true, name]);
    await db.lock(name, async () => assert.equal((await db.locks({ prefix: name }))[0].name, name));
    assert.ok((await db.delete(name)).done);
  }
  assert.ok(proxy.calls.every(call => !/\/\/|\/\.\.?(\/|$)/.test(call.url.split('?')[0])));
}

export async function longAndBinaryConditions(f) {
  const { proxy, db } = await f.proxied();
  const key = f.key('a');
  for (const value of ['{"a":"b"}'.repeat(2000), new Uint8Array([0, 255, 1]), 'a\0b']) {
    const { revision } = await db.set(key, value);
    assert.deepEqual(await db.set(key, 'x', { ifValue: 'other'.repeat(2000) }), { done: false, revision, modified: null });
    proxy.once(/^POST \/v1\/transaction/, call => call.lose(502));
    const written = await db.set(key, value, { ifValue: value, expires: 60_000 });
    const entry = await db.get(key);
    assert.deepEqual(written, { done: true, revision: revision + 1, modified: entry.modified });
    assert.ok(entry.expires);
    assert.ok((await db.extend(key, 0, { ifValue: value })).done);
    assert.ok((await db.delete(key, { ifValue: value })).done);
    assert.equal((await db.delete(key, { ifValue: value })).done, false);
  }
  await db.set(key, new Uint8Array([255]), { etcd: true });
  assert.ok((await db.set(key, 'x', { etcd: true, ifValue: new Uint8Array([255]) })).done);
}

export async function buffersMayBeReused(f) {
  const buffer = Buffer.from('a');
  const written = [f.db.set(f.key('a'), buffer), f.db.keep(f.key('b'), buffer)];
  buffer.write('z');
  await Promise.all(written);
  assert.deepEqual([await f.text('a'), await f.text('b')], ['a', 'a']);
}

export async function resultsAreSerializable(f) {
  const copy = result => JSON.parse(JSON.stringify(result));
  const key = f.key('a');
  const written = await f.db.set(key, new Uint8Array([255]));
  const modified = String(written.modified);
  assert.deepEqual(copy(written), { done: true, revision: 0, modified });
  const entry = { key, value_base64: '/w==', revision: 0, modified, expires: null };
  assert.deepEqual(copy(await f.db.get(key)), entry);
  assert.deepEqual(copy(await f.db.mirror(f.prefix)), { [key]: entry });
  const watch = f.db.watch({ key, previous: true });
  const kept = await f.db.keep(key, 'text');
  const [change] = copy(await take(watch, 1));
  assert.deepEqual([change.value, change.previous.value_base64, copy(kept).value], ['text', '/w==', 'text']);
  const held = await f.db.elect(key, 'me');
  assert.deepEqual(copy(held), { name: key, token: String(held.token) });
  assert.deepEqual(copy(await f.db.election(key).leader()), { value: 'me', token: String(held.token) });
  copy([await f.db.history(key), await f.db.locks(), await f.db.sessions(), await f.db.session(), await f.db.status()]);
}

export async function wrongArgumentsAreRefused(f) {
  const { proxy, db } = await f.proxied();
  const calls = [
    options => db.get('a', options), options => db.exists('a', options), options => db.set('a', '1', options),
    options => db.extend('a', 1, options), options => db.delete('a', options), options => db.add('a', 1, options),
    options => db.getMany(['a'], options), options => db.deleteByPrefix('a', options),
    options => db.history('a', options), options => db.list(options).next(), options => db.watch(options).next(),
    options => db.mirror('a', options), options => db.lock('a', options), options => db.elect('a', '', options),
    options => db.election('a').leader(options), options => db.election('a').observe(options), options => db.session(options),
    options => db.keep('a', '1', options), options => db.locks(options), options => db.sessions(options),
    options => db.command('status', options), options => db.status(options), options => db.transaction(() => {}, options),
    options => db.transaction(t => t.get('a', options)), options => db.transaction(t => t.add('a', 1, options)),
    options => db.transaction(t => t.extend('a', 1, options)), options => kahuna.connect('a', options),
  ];
  for (const call of calls)
    for (const options of ['tmp/', 5, ['a'], { prefx: 'tmp/' }, { timeout: '5s' }, { signal: new AbortController() }])
      await assert.rejects(async () => call(options), InvalidArgument, `${call} with ${options}`);
  const misplaced = [
    () => db.add('a', { max: 5 }), () => db.add('a', 0.5), () => db.extend('a'), () => db.extend('a', { expires: 5 }),
    () => db.set('a', '1', {}, { ifAbsent: true }), () => db.lock('a', () => {}, { wait: 0 }), () => db.lock('a', { wait: '5s' }),
    () => db.set('a', '1', { session: 'id' }), () => db.set('a', '1', { ifRevision: 'latest' }), () => db.get('\uD800'),
    () => db.list({ prefix: ['a'] }).next(), () => db.transaction({}), () => db.mirror({ prefix: 'a' }),
    () => db.elect('a', { wait: 0 }), () => db.command({}), () => db.transaction(t => t.require('a')), () => kahuna.connect('ftp://a'),
    () => db.keep('a', '1', { ephemeral: true }), () => db.keep('a', '1', { ephemeral: false }),
  ];
  for (const call of misplaced) await assert.rejects(async () => call(), InvalidArgument, `${call}`);
  assert.deepEqual(proxy.calls.map(call => call.line), []);
}

export async function listContinuesAfterACut(f) {
  const { proxy, db } = await f.proxied();
  await f.db.transaction(t => Promise.all(range(9).map(i => t.set(f.key(i), 'old'))));
  const cutAfterTwo = (call, count = 0) => call.passLines(async (line, text) => {
    if (++count <= 2) return text;
    await f.db.set(f.key('8'), 'new');
    return null;
  });
  proxy.on(/^GET/, cutAfterTwo);
  const texts = async options => (await all(db.list(options))).map(entry => entry.key.slice(f.prefix.length) + entry.text);
  // A bucket is read at one moment.
  assert.deepEqual(await texts({ bucket: f.bucket }), range(9).map(i => `${i}old`));
  assert.deepEqual(await texts({ prefix: f.prefix, after: f.key('0'), limit: 5 }), ['1old', '2old', '3old', '4old', '5old']);
  assert.deepEqual(await texts({ prefix: f.prefix, limit: 2 }), ['0old', '1old']);
  await f.db.set(f.key('8'), 'old');
  assert.equal((await texts({ prefix: f.prefix, asOf: 'now' })).at(-1), '8old');
}

export async function rangeIsListedInBothDirectionsThroughCuts(f) {
  const { proxy, db } = await f.proxied();
  await f.db.runAndCommit(range(10).map(i => kahuna.op.set(f.key(i), `${i}`)));
  proxy.on(/^GET/, (call, count = 0) => call.passLines((line, text) => (++count <= 2 ? text : null)));
  const between = { after: f.key(1), before: f.key(8) };
  for (const where of [{ prefix: f.prefix }, { bucket: f.bucket }])
    for (const [options, texts] of [[between, '234567'], [{ ...between, reverse: true }, '765432'], [{ reverse: true, limit: 5 }, '98765']])
      assert.equal((await all(db.list({ ...where, ...options }))).map(entry => entry.text).join(''), texts);
}

export async function transactionListsARangeOfSeveralPages(f) {
  for (const i of range(8)) await f.db.set(f.key(i), 'x'.repeat(400_000));
  const lists = await f.db.transaction(t => {
    t.delete(f.key(3));
    const between = { bucket: f.bucket, after: f.key(0), before: f.key(7) };
    return Promise.all([{}, { reverse: true }, { reverse: true, limit: 4 }].map(options => t.list({ ...between, ...options })));
  });
  assert.deepEqual(lists.map(entries => entries.map(entry => entry.key.at(-1)).join('')), ['12456', '65421', '6542']);
}

export async function numberThatMayBeRoundedIsRefused(f) {
  const { proxy, db } = await f.proxied();
  const calls = [
    n => db.add('a', n), n => db.add('a', 1, { min: n }), n => kahuna.op.add('a', 1, { max: n }), n => db.set('a', '1', { ifValue: n }),
    n => db.get('a', { asOf: n }), n => db.list({ prefix: '', asOf: n }).next(), n => db.watch({ key: 'a', since: n }),
    n => db.script('STRICT RETURN @n', { n }), n => kahuna.op.require({ name: 'a', token: n }),
  ];
  for (const call of calls)
    for (const n of [2 ** 53, -(2 ** 53), 2 ** 63]) await assert.rejects(async () => call(n), /give it as a BigInt/, `${call}`);
  assert.deepEqual(proxy.calls, []);
  assert.doesNotThrow(() => kahuna.op.add('a', 1, { max: 1e18 }));
}

export async function missingSettingCannotWidenACall(f) {
  const { proxy, db } = await f.proxied();
  const calls = [
    bucket => db.list({ bucket }).next(), prefix => db.list({ prefix }).next(), contains => db.list({ prefix: 'a', contains }).next(),
    min => db.add('a', -1, { min }), max => kahuna.op.add('a', 1, { max }), expires => db.set('a', '1', { expires }),
    expires => kahuna.op.set('a', '1', { expires }), session => db.set('a', '1', { session }), prefix => db.locks({ prefix }),
    prefix => db.watch({ key: 'a', prefix }), min => db.transaction(t => t.add('a', -1, { min })),
  ];
  for (const call of calls)
    for (const missing of [undefined, null]) await assert.rejects(async () => call(missing), /; give a value, or leave \w+ out/, `${call}`);
  for (const options of [undefined, { limit: 5 }]) await assert.rejects(db.list(options).next(), /nothing to list/);
  assert.deepEqual(proxy.calls, []);
}

export async function secretNeverLeavesTheMachineInClearText() {
  const fetch = () => assert.fail('a request was sent');
  for (const login of [{ user: 'ann', password: 'secret', fetch }, { token: 'token', fetch }]) {
    for (const endpoints of ['node.invalid:4871', 'http://127.0.0.1.invalid', 'https://node.invalid,http://localhost.invalid'])
      assert.throws(() => kahuna.connect(endpoints, login), /in clear text; write https/);
    await kahuna.connect('https://node.invalid,localhost:1,127.0.0.2:1,[::1]:1', login).close();
  }
  const db = kahuna.connect('node.invalid', { fetch });
  await assert.rejects(db.command(['user', 'password', 'ann'], { password: 'secret' }), /in clear text/);
  await db.close();
}

export async function slowListOutlastsItsTimeout(f) {
  const { proxy, db } = await f.proxied();
  const value = 'x'.repeat(500_000);
  await Promise.all(range(30).map(i => f.db.set(f.key(10 + i), value)));
  const list = db.list({ prefix: f.prefix, timeout: 6000 });
  await take(list, 1);
  // The node does this to a connection that is not read.
  proxy.cutAll();
  await sleep(6100);
  assert.equal((await all(list)).length, 29);
}

export function declarationsNameTheExports() {
  const declared = readFileSync(modulePath.replace(/js$/, 'd.ts'), 'utf8').matchAll(/^export (?:class|const|function) (\w+)/gm);
  assert.deepEqual([...declared].map(([, name]) => name).sort(), Object.keys(kahuna).sort());
}

export async function escapesDoNotMakeAValueTooLarge(f) {
  const value = new Uint8Array(1 << 20);
  await f.db.transaction(t => t.set(f.key('a'), value));
  assert.ok((await f.db.delete(f.key('a'), { ifValue: value })).done);
}
