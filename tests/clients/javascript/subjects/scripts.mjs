import { assert, despiteStandstills, eventually, failure, gate, kahuna } from '../support.mjs';

const { Aborted, ConditionFailed, InvalidArgument, InvalidScript, Lost, RequestTimeout, ResultOmitted, RolledBack, op } = kahuna;
const { ScriptFailed, ScriptThrown } = kahuna;
const whole = /^POST \/v1\/(script|transaction)/;
const count = 'LET n = GET @key IF is_null(n) THEN LET n = 0 END SET @key n + 1 ';

/** Each adds 1 to the key `k`, and returns the sum. */
const countingCalls = (f, db) => [
  options => db.script(`${count} RETURN n + 1`, { key: f.key('k') }, options),
  async options => (await db.runAndCommit([op.add(f.key('k'))], options))[0],
];
const errorOf = promise => promise.then(result => assert.fail(`the call has returned ${result}`), error => error);

export async function resultsAreExact(f) {
  const raw = new Uint8Array([255, 0]);
  const text = 'RETURN [null, true, max_int(), min_int(), 9007199254740991, 9007199254740993, 0.1 + 0.2, max_double(), @s, @raw, [[], [1]]]';
  const s = '"12345678901234567890\\", é';
  assert.deepEqual(await f.db.script(text, { s, raw }),
    [null, true, 2n ** 63n - 1n, -(2n ** 63n), 2 ** 53 - 1, 2n ** 53n + 1n, 0.1 + 0.2, Number.MAX_VALUE, s, raw, [[], [1]]]);
  const escapes = '"'.repeat(1_000_000);
  assert.equal(await f.db.script('RETURN @escapes', { escapes }), escapes);
}

export async function wholeNumbersStayExact(f) {
  const exact = n => (Number.isSafeInteger(Number(n)) ? Number(n) : n);
  for (const n of [2n ** 53n - 1n, 2n ** 53n, 2n ** 53n + 1n, -(2n ** 53n), 2n ** 63n - 2n, -(2n ** 63n)])
    assert.deepEqual(await f.db.script('RETURN [@n + 0, @n + 1]', { n: exact(n) }), [exact(n), exact(n + 1n)]);
  for (const n of [2n ** 63n - 1n, 2n ** 63n]) await assert.rejects(f.db.script('RETURN @n + 1', { n }), ScriptFailed);
  assert.equal(await f.db.script('EXISTS @key', { key: f.key('absent') }), false);
}

export async function aMisleadingScriptIsNotRun(f) {
  await assert.rejects(f.db.script("SET @key 1 LET key = 'a' GET key", { key: f.key('k') }), InvalidScript);
  assert.equal(await f.db.get(f.key('k')), null);
}

export async function parametersArriveAsText(f) {
  const given = { a: 2n ** 63n - 1n, '@b': true, c: 0.5, d: '\0'.repeat(5000), e: new Uint8Array([120]).buffer, f: '' };
  assert.deepEqual(await f.db.script('RETURN [@a, @b, @c, @d, @e, @f]', given), [`${given.a}`, 'true', '0.5', given.d, 'x', '']);
  assert.deepEqual(await f.db.script('RETURN [@small * 1, @large * 1]', { small: 1e-7, large: 1e22 }), [1e-7, 1e22]);
}

export async function theLastStatementGivesTheResult(f) {
  const results = [];
  for (const text of ['SET @key 1 NX', 'SET @key 2 NX', 'GET @key', 'EXISTS @key', 'EXTEND @key 60000', 'DELETE @key', 'GET @key'])
    results.push(await f.db.script(text, { key: f.key('k') }));
  assert.deepEqual(results, [true, false, '1', true, true, true, null]);
}

export async function anEndWithoutACommitThrows(f) {
  const key = f.key('k');
  const ends = [['THROW "sold out"', ScriptThrown], ['RETURN 1 / 0', ScriptFailed], ['SET SET', InvalidScript], ['GET @no', InvalidScript]];
  for (const [end, Kind] of ends) {
    const error = await errorOf(f.db.script(`SET @key 1\n  ${end}`, { key }));
    failure(Kind, 'no')(error);
    assert.equal(error.message, `line 2, column ${error.column}: ${error.reason}`);
    if (Kind === ScriptThrown) assert.deepEqual([error.line, error.column, error.reason, error.code], [2, 3, 'sold out', 'thrown']);
  }
  const error = await errorOf(f.db.script('BEGIN SET @key 1 RETURN [max_int()] END', { key }));
  failure(RolledBack, 'no')(error);
  assert.deepEqual([error.result, await f.text('k')], [[2n ** 63n - 1n], null]);
}

export async function wrongArgumentsSendNothing(f) {
  const { proxy, db } = await f.proxied();
  const wrong = [[5], ['RETURN 1', ['a']], ['RETURN 1', new Map()], ['RETURN 1', {}, { timeot: 1 }], ['RETURN 1', {}, {}, {}],
    ...[null, undefined, NaN, [1], '\ud800'].map(n => ['RETURN @n', { n }])];
  for (const given of wrong) await assert.rejects(db.script(...given), InvalidArgument);
  for (const given of [undefined, op.get('k'), [{ op: 'get', key: 'k' }]]) await assert.rejects(db.runAndCommit(given), InvalidArgument);
  assert.throws(() => op.add('k', 1, { minimum: 0 }), InvalidArgument);
  assert.throws(() => op.add('k', 1, { min: 0.5 }), InvalidArgument);
  assert.deepEqual([await db.runAndCommit([]), proxy.calls], [[], []]);
}

export async function eachOperationHasItsResult(f) {
  const [a, b] = [f.key('a'), f.key('b')];
  const [missing, written, sum, entry, exists, extended, deleted] = await f.db.runAndCommit(
    [op.get(a), op.set(a, '1', { ifAbsent: true }), op.add(a, 2n ** 62n), op.get(a), op.exists(b), op.extend(a, 60_000), op.delete(b)]);
  assert.deepEqual([missing, sum, entry.text, exists], [null, 2n ** 62n + 1n, `${2n ** 62n + 1n}`, false]);
  assert.deepEqual([written.done, extended.done, deleted.done, written.modified], [true, true, false, (await f.db.get(a)).modified]);
}

export async function aRefusedWriteChangesNothing(f) {
  await f.db.set(f.key('a'), '5');
  const refused = [
    [op.add(f.key('a'), -6, { min: 0, max: 9 }), /has 5, and -6 more is below 0/],
    [op.add(f.key('a'), 6, { min: 0, max: 9 }), /has 5, and 6 more is above 9/],
    [op.add(f.key('a'), 2n ** 63n - 1n), /beyond 64 bits/],
    [op.set(f.key('a'), '1', { ifAbsent: true }), /not set, it is at revision 0/],
    [op.delete(f.key('absent'), { ifRevision: 0 }), /there is no such key/],
  ];
  for (const [one, message] of refused) {
    await assert.rejects(f.db.runAndCommit([op.add(f.key('b'), 6), one]), { name: 'ConditionFailed', message, index: 1, applied: 'no' });
    assert.deepEqual([await f.text('a'), await f.text('b')], ['5', null]);
  }
}

export async function aLockIsRequired(f) {
  const held = await f.db.lock(f.key('lock'));
  assert.deepEqual(await f.db.runAndCommit([op.require(held), op.add(f.key('k'))]), [undefined, 1]);
  await held.release();
  await assert.rejects(f.db.runAndCommit([op.add(f.key('k')), op.require(held)]), failure(Lost, 'no'));
  assert.equal(await f.text('k'), '1');
  assert.throws(() => op.require(held.name), InvalidArgument);
}

export async function addHasAMinimumEverywhere(f) {
  const take = () => f.db.add(f.key('k'), -2, { min: -4 });
  assert.deepEqual([await take(), await take(), await take()], [-2, -4, null]);
  await assert.rejects(f.db.transaction(t => t.add(f.key('k'), 1, { min: 0 })), { message: /below 0/, index: null });
}

export async function lostAnswersApplyItOnce(f) {
  const { proxy, db } = await f.proxied();
  for (const [before, call] of countingCalls(f, db).entries()) {
    proxy.calls.length = 0;
    proxy.once(whole, one => one.lose(502));
    proxy.once(whole, one => one.lose());
    assert.deepEqual([await call(), await f.text('k')], [before + 1, `${before + 1}`]);
    const [{ identity: { number } }] = proxy.calls;
    assert.deepEqual(proxy.calls.map(({ identity }) => [identity.number, identity.try]), ['1', '2', '3'].map(tries => [number, tries]));
  }
}

export async function afterAbortedItBeginsAgainUnderANewNumber(f) {
  const { proxy, db } = await f.proxied();
  for (const [before, call] of countingCalls(f, db).entries()) {
    proxy.calls.length = 0;
    proxy.on(whole, one => one.refuse(409, 'aborted'), 2);
    assert.equal(await call(), before + 1);
    assert.deepEqual(['number', 'since'].map(part => new Set(proxy.calls.map(one => one.identity[part])).size), [3, 1]);
  }
}

export async function theOutcomeAtTheTimeout(f) {
  const { proxy, db } = await f.proxied();
  for (const call of countingCalls(f, db)) {
    proxy.on(whole, one => one.refuse(409, 'aborted'));
    // The last attempt may have only a tenth of the timeout for its answer.
    await despiteStandstills(() => assert.rejects(call({ timeout: 10_000 }), failure(Aborted, 'no')));
    proxy.on(whole, one => one.answer(502));
    await despiteStandstills(() => assert.rejects(call({ timeout: 2000 }), failure(RequestTimeout, 'unknown')));
  }
}

export async function aFailureIsCertainAfterALostAnswer(f) {
  const { proxy, db } = await f.proxied();
  for (const [end, Kind] of [['RETURN 1 / 0', ScriptFailed], ['THROW "no"', ScriptThrown]]) {
    proxy.once(whole, one => one.lose());
    await assert.rejects(db.script(count + end, { key: f.key('k') }), failure(Kind, 'no'));
  }
}

export async function aResultThatWasNotKeptThrows(f) {
  const { proxy, db } = await f.proxied();
  const [key, large] = [f.key('k'), f.key('large')];
  await f.db.set(large, 'x'.repeat(20_000));
  const calls = [
    [ResultOmitted, 'unknown', '1', () => db.script(`${count} GET @large`, { key, large })],
    [ResultOmitted, 'unknown', '2', () => db.runAndCommit([op.add(key), op.get(large)])],
    [ConditionFailed, 'no', '2', () => db.runAndCommit([op.get(large), op.add(key, 1, { max: 0 })])],
  ];
  for (const [Kind, applied, sum, call] of calls) {
    proxy.once(whole, one => one.lose());
    await assert.rejects(call(), failure(Kind, applied));
    assert.equal(await f.text('k'), sum);
  }
}

export async function theFloorWaitsForIt(f) {
  // All clients of a program share their numbers, so only a program of its own has a floor that no other test holds back.
  const proxy = await f.proxy();
  for (const call of ['db.script("SET @key 1", { key: prefix + "k" })', 'db.runAndCommit([kahuna.op.add(prefix + "k")])']) {
    proxy.calls.length = 0;
    const passed = gate();
    proxy.once(whole, async one => {
      await passed;
      await one.pass();
    });
    const program = f.program(`const open = ${call}; await db.set(prefix + 'a', '1'); await open; await db.set(prefix + 'b', '1');`,
      { address: proxy.url });
    await eventually(() => proxy.calls.length === 2);
    passed.open();
    await program;
    assert.deepEqual(proxy.seen(/^PUT/).map(({ identity }) => [identity.number, identity.floor]), [['2', '1'], ['3', '3']]);
  }
}
