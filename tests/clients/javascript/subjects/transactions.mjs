import { addresses, assert, eventually, failure, freePort, gate, kahuna, patient, range, sleep } from '../support.mjs';

const { Aborted, ConditionFailed, InvalidArgument, Lost, RequestTimeout, Unavailable } = kahuna;
const commit = /"operations":\[\]/;

export async function callsAtOnceRunInOrder(f) {
  const results = await f.db.transaction(t => Promise.all([
    t.set(f.key('a'), '1'), t.add(f.key('a'), 2), t.get(f.key('a')), t.set(f.key('b'), 'x'), t.exists(f.key('b')), t.exists(f.key('c')),
  ]));
  assert.deepEqual([results[1], results[2].text, results[4], results[5]], [3, '3', true, false]);
  assert.deepEqual([await f.text('a'), await f.text('b')], ['3', 'x']);
}

export async function commitWaitsForCallsNotAwaited(f) {
  await f.db.transaction(t => {
    t.set(f.key('a'), '1');
    t.get(f.key('a')).then(entry => t.set(f.key('b'), entry.text));
    ['c', 'd'].forEach(async name => {
      await t.add(f.key(name));
      await t.add(f.key(name));
    });
  });
  assert.deepEqual(await Promise.all(['a', 'b', 'c', 'd'].map(name => f.text(name))), ['1', '1', '2', '2']);
}

export async function unseenFailurePreventsTheCommit(f) {
  await f.db.set(f.key('taken'), '1');
  const refuse = t => t.set(f.key('taken'), '2', { ifAbsent: true });
  const leftBehind = [
    [ConditionFailed, t => { refuse(t); }],
    [ConditionFailed, t => { refuse(t).then(() => {}).finally(() => {}); }],
    [ConditionFailed, t => { refuse(t); return t.get(f.key('taken')); }],
    [ConditionFailed, t => Promise.race([t.get(f.key('taken')), refuse(t)])],
    [InvalidArgument, t => { t.set(f.key('b'), '1', { ifabsent: true }); }],
    [TypeError, t => { t.set(f.key('b'), 5); }],
  ];
  for (const [Kind, leave] of leftBehind) {
    await assert.rejects(f.db.transaction(async t => {
      await t.set(f.key('a'), '1');
      await leave(t);
    }), Kind);
    assert.equal(await f.text('a'), null);
  }
  await f.db.transaction(async t => {
    await assert.rejects(t.set('__kahuna:first', '1'), InvalidArgument);
    await t.set(f.key('a'), '1');
    await assert.rejects(t.set('__kahuna:later', '1'), InvalidArgument);
    refuse(t).catch(() => {});
  });
  assert.equal(await f.text('a'), '1');
}

export async function callAfterTheEndFails(f) {
  const ended = [];
  await f.db.transaction(t => { ended.push(t); });
  await assert.rejects(f.db.transaction(t => { throw ended.push(t); }));
  for (const t of ended) await assert.rejects(t.set(f.key('a'), '1'), /the transaction has ended/);
  assert.equal(await f.text('a'), null);
}

export async function swallowedEndCommitsNothing(f) {
  const held = await f.db.lock(f.key('lock'));
  await held.release();
  await assert.rejects(f.db.transaction(async t => {
    await t.set(f.key('a'), '1');
    await t.require(held).catch(() => {});
  }), failure(Lost, 'no'));
  assert.equal(await f.text('a'), null);

  const { proxy, db } = await f.proxied();
  proxy.once(/"key":"[^"]*\/c"/, call => call.refuse(503, 'unavailable'));
  let runs = 0;
  await db.transaction(async t => {
    runs++;
    await t.add(f.key('b'));
    await t.add(f.key('c')).catch(() => {});
  });
  assert.deepEqual([runs, await f.text('b'), await f.text('c')], [2, '1', '1']);
  const [first, second] = proxy.seen(/"timeout":/).map(call => call.identity);
  assert.equal(second.since, first.since);
  assert.notEqual(second.number, first.number);
}

export async function lostAnswersAreAskedForAgain(f) {
  const { proxy, db } = await f.proxied();
  const seen = new Set();
  proxy.on(/^POST \/v1\/transaction/, call => {
    if (seen.has(`${call.body}`)) return call.pass();
    return seen.add(`${call.body}`).size === 2 ? call.lose() : call.lose(502);
  });
  let runs = 0;
  await db.transaction(async t => {
    runs++;
    await t.add(f.key('a'), 10);
    await t.add(f.key('a'), 10);
  });
  assert.deepEqual([runs, seen.size, await f.text('a')], [1, 3, '20']);
}

export async function unknownCommitIsNotRunAgain(f) {
  const { proxy, db } = await f.proxied({ timeout: 3000 });
  proxy.on(commit, call => call.refuse(503, 'unavailable'));
  proxy.once(commit, call => call.lose(502));
  let runs = 0;
  await assert.rejects(db.transaction(t => t.add(f.key('a'), ++runs), { timeout: patient }), failure(RequestTimeout, 'unknown'));
  assert.deepEqual([runs, await eventually(() => f.text('a'))], [1, '1']);
}

export async function abortAfterAnUnknownCommitIsCertain(f) {
  const { proxy, db } = await f.proxied();
  proxy.once(commit, call => call.refuse(409, 'aborted'));
  proxy.once(commit, call => call.answer(502));
  assert.equal(await db.transaction(t => t.add(f.key('a'))), 1);
  assert.equal(await f.text('a'), '1');
}

export async function abortedOptimisticTransactionRunsAgainWithLocks(f) {
  const { proxy, db } = await f.proxied();
  proxy.once(commit, call => call.refuse(409, 'aborted'));
  await db.transaction(t => t.add(f.key('a')), { locking: 'optimistic' });
  assert.deepEqual([proxy.seen(/"optimistic"/).length, proxy.seen(/"pessimistic"/).length], [1, 1]);
}

export async function unknownWriteOfTheBodyIsNotRepeated(f) {
  const { proxy, db } = await f.proxied();
  proxy.on(/^PATCH/, call => call.lose());
  await assert.rejects(db.transaction(() => db.add(f.key('a'), 1, { ephemeral: true })), failure(RequestTimeout, 'unknown'));
  assert.equal(proxy.seen(/^PATCH/).length, 1);
}

export async function failuresBeforeTheCommitAreNotApplied(f) {
  const closed = f.connect(`127.0.0.1:${await freePort()}`, { timeout: 300 });
  await assert.rejects(closed.transaction(t => t.add('a')), failure(Unavailable, 'no'));
  const { proxy, db } = await f.proxied({ timeout: 300 });
  proxy.outage();
  await assert.rejects(db.transaction(t => t.add('a')), failure(Unavailable, 'no'));
}

export async function transactionsGoOnAtAnotherNode(f) {
  const proxies = await Promise.all(addresses.map(address => f.proxy(address)));
  const db = f.connect(proxies.map(proxy => proxy.url));
  let runs = 0;
  await db.transaction(async t => {
    await t.add(f.key('a'));
    if (++runs === 1) proxies.find(proxy => proxy.calls.length > 0).stop();
    await t.add(f.key('a'));
  });
  assert.deepEqual([runs, await f.text('a')], [1, '2']);
}

export async function cancellingRollsBack(f) {
  const { proxy, db } = await f.proxied();
  const options = { timeout: 600_000, locking: 'pessimistic' };
  const [applied, answered] = [gate(), gate()];
  proxy.once(/^POST/, async call => {
    const { status, text } = await call.apply();
    applied.open();
    await answered;
    call.answer(status, text);
  });
  const duringFirstStep = new AbortController();
  const first = db.transaction(t => t.set(f.key('a'), 'cancelled'), { ...options, signal: duringFirstStep.signal });
  await applied;
  duringFirstStep.abort();
  await assert.rejects(first, { name: 'AbortError' });
  answered.open();

  const duringBody = new AbortController();
  await assert.rejects(db.transaction(async t => {
    await t.set(f.key('b'), 'cancelled');
    duringBody.abort();
    await gate();
  }, { ...options, signal: duringBody.signal }), { name: 'AbortError' });

  await assert.rejects(db.transaction(async t => {
    await t.set(f.key('c'), 'cancelled');
    await t.get(f.key('c'), { signal: AbortSignal.abort() }).catch(() => {});
  }, options), { name: 'AbortError' });
  // These writes would wait ten minutes for the locks of an open transaction.
  for (const name of ['a', 'b', 'c']) assert.ok((await f.db.set(f.key(name), 'free', { ifAbsent: true })).done);
}

export async function expiredTransactionIsAborted(f) {
  await assert.rejects(f.db.transaction(async t => {
    await t.set(f.key('a'), '1');
    await eventually(async () => (await f.db.set(f.key('a'), 'other')).done);
    await sleep(200);
  }, { timeout: 3000, locking: 'pessimistic' }), failure(Aborted, 'no'));
  assert.equal(await f.text('a'), 'other');
}

export async function listsABucket(f) {
  const large = 'x'.repeat(400_000);
  await Promise.all(range(7).map(i => f.db.set(f.key(i), large)));
  await f.db.set(f.key('e'), 'ephemeral', { ephemeral: true });
  await f.db.transaction(async t => {
    const names = async options => (await t.list({ bucket: f.bucket, ...options })).map(entry => entry.key.slice(f.prefix.length)).join('');
    t.delete(f.key('0'));
    t.set(f.key('7'), 'own');
    assert.equal(await names(), '1234567');
    assert.equal(await names({ after: f.key('1'), limit: 5 }), '23456');
    assert.equal(await names({ ephemeral: true }), 'e');
    await assert.rejects(t.list({ prefix: f.prefix }), /no option prefix/);
  });
}

export async function conditionsAndBigNumbers(f) {
  await f.db.set(f.key('a'), '1');
  await assert.rejects(f.db.transaction(t => t.extend(f.key('a'), 60_000, { ifRevision: 5 })), ConditionFailed);
  await assert.rejects(f.db.transaction(t => t.delete(f.key('none'), { ifPresent: true })), ConditionFailed);
  assert.equal(await f.db.transaction(t => t.add(f.key('a'), 2n ** 60n, { max: 2n ** 61n })), 2n ** 60n + 1n);
  assert.ok((await f.db.transaction(t => t.delete(f.key('a'), { ifPresent: true }))).done);
}
