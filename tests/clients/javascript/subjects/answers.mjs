// Answers that are not a node's own, lost answers, and what errors say about the outcome.

import { all, assert, despiteStandstills, failure, freePort, kahuna } from '../support.mjs';

const { InvalidArgument, PermissionDenied, ReadOnly, RequestTimeout, Unauthenticated, Unavailable } = kahuna;
const pages = [[502], [504], [503, ''], [500], [408], [429], [200], [200, ''], [200, 'null'], [200, { status: 'ok' }],
  [503, { status: 'error', message: 'no upstream' }]];

export async function foreignAnswersAreRetried(f) {
  const { proxy, db } = await f.proxied();
  for (const [number, page] of pages.entries()) {
    proxy.once(/^PATCH/, call => call.lose(...page));
    assert.equal(await db.add(f.key('a')), number + 1);
    proxy.once(/^GET/, call => call.answer(...page));
    assert.equal((await db.get(f.key('a'))).text, String(number + 1));
    proxy.once(/^GET/, call => call.answer(...page));
    assert.equal((await all(db.list({ prefix: f.prefix }))).length, 1);
  }
}

export async function cutOffBodiesAreRetried(f) {
  const { proxy, db } = await f.proxied();
  const cutBody = async call => {
    const { status, headers, text } = await call.apply();
    call.response.writeHead(status, headers).write(text.slice(0, 3), () => call.cut());
  };
  proxy.once(/^PATCH/, cutBody);
  assert.equal(await db.add(f.key('a'), 123_456), 123_456);
  proxy.once(/^GET/, cutBody);
  assert.equal((await db.get(f.key('a'))).text, '123456');
}

export async function writesThatCannotBeRetriedAreSentOnce(f) {
  const { proxy, db } = await f.proxied();
  for (const page of pages) {
    proxy.once(/^POST \/v1\/command/, call => call.lose(...(page[1]?.status === 'ok' ? [502] : page)));
    await assert.rejects(db.command(`add ${f.key('a')} 1`), failure(RequestTimeout, 'unknown'));
    proxy.once(/^PATCH/, call => call.lose(...page));
    await assert.rejects(db.add(f.key('a'), 1, { ephemeral: true }), failure(RequestTimeout, 'unknown'));
  }
  assert.equal(await f.text('a'), String(pages.length));
  assert.equal((await db.get(f.key('a'), { ephemeral: true })).text, String(pages.length));
  assert.ok(proxy.seen(/^PATCH/).every(call => call.identity.number));
  assert.ok(proxy.seen(/^POST/).every(call => !call.identity.number));
}

export async function foreignRefusalsFailAtOnce(f) {
  const proxy = await f.proxy();
  for (const db of [f.connect(proxy.url), f.connect(proxy.url, { fetch })])
    for (const status of [307, 403, 404, 413]) {
      const remove = proxy.on(/^/, call => call.answer(status, undefined, { Location: '/elsewhere' }));
      proxy.calls = [];
      await assert.rejects(db.set('a', '1'), { applied: 'unknown', message: new RegExp(`status ${status}.* did not come from a node`) });
      await assert.rejects(db.get('a'), failure(Unavailable, 'no'));
      await assert.rejects(db.transaction(t => t.get('a')), failure(Unavailable, 'no'));
      await assert.rejects(db.lock('a'), Unavailable);
      assert.equal(proxy.calls.length, 4);
      await assert.rejects(db.exists('a'), Unavailable);
      remove();
    }
}

export async function headWithoutTheClusterProvesNothing(f) {
  const { proxy, db } = await f.proxied();
  proxy.on(/^HEAD/, call => call.answer(call.url.includes('there') ? 404 : 200));
  await db.set(f.key('there'), '1');
  assert.deepEqual([await db.exists(f.key('there')), await db.exists(f.key('absent'))], [true, false]);
}

export async function unknownStaysUnknown(f) {
  const { proxy, db } = await f.proxied();
  const refusals = [[401, 'unauthenticated', Unauthenticated], [403, 'permission_denied', PermissionDenied], [507, 'read_only', ReadOnly],
    [429, 'overloaded', RequestTimeout], [503, 'unavailable', RequestTimeout]];
  await Promise.all(refusals.map(([status, code, Kind]) => {
    proxy.on(new RegExp(code), call => (call.identity.try === '1' ? call.cut() : call.refuse(status, code)));
    const timeout = Kind === RequestTimeout ? 2000 : undefined;
    return despiteStandstills(() => assert.rejects(db.set(code, '1', { timeout }), failure(Kind, 'unknown')));
  }));
}

export async function namedPauseIsKept(f) {
  const { proxy, db } = await f.proxied();
  proxy.once(/^PATCH/, call => call.answer(429, { status: 'error', code: 'overloaded', applied: 'no', message: 'retry after 1200 ms' }));
  const began = performance.now();
  assert.equal(await db.add(f.key('a')), 1);
  assert.ok(performance.now() - began >= 1190);
}

export async function refusedConnectionAppliesNothing(f) {
  const address = `127.0.0.1:${await freePort()}`;
  // On a busy machine a try could time out before fetch reports the refusal.
  const refusal = await fetch(`http://${address}`).catch(error => error);
  for (const db of [f.connect(address, { timeout: 200 }), f.connect(address, { timeout: 200, fetch: () => Promise.reject(refusal) })]) {
    await assert.rejects(db.set('a', '1'), failure(Unavailable, 'no'));
    await assert.rejects(db.command('add a 1'), failure(Unavailable, 'no'));
  }
}

export async function callWithoutTimeForATryIsUnavailable(f) {
  // The program stands still between any two looks at its clock.
  assert.equal(await f.program(`
    let looks = 0;
    performance.now = () => 60_000 * looks++;
    for (const call of [() => db.get('a'), () => db.set('a', '1'), () => db.mirror('a')])
      await call().catch(error => console.log(error.name, error.applied));
  `), 'Unavailable no\nUnavailable no\nUnavailable no');
}

export async function closedIdleConnectionIsNotUsed(f) {
  const { proxy, db } = await f.proxied();
  for (let number = 1; number <= 5; number++) {
    await db.get(f.key('a'));
    await new Promise(setImmediate);
    proxy.cutAll();
    // The program is busy, so node has not yet noticed the end of the connection.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    assert.equal(await db.add(f.key('a'), 1, { ephemeral: true }), number);
  }
}

export async function largeValueIsRefused(f) {
  await assert.rejects(f.db.set(f.key('a'), new Uint8Array(8 << 20)), failure(InvalidArgument, 'no'));
  assert.equal(await f.text('a'), null);
}

export async function callsTakeASignal(f) {
  const { proxy, db } = await f.proxied();
  proxy.on(/^/, () => {});
  const stop = new AbortController();
  const options = { signal: stop.signal };
  const calls = [
    db.get('a', options), db.exists('a', options), db.set('a', '1', options), db.extend('a', 1, options), db.delete('a', options),
    db.add('a', 1, options), db.history('a', options), db.list({ prefix: '', ...options }).next(),
    db.watch({ key: 'a', ...options }).next(),
    db.mirror('a', options), db.lock('a', options), db.elect('a', '', options), db.election('a').leader(options), db.session(options),
    db.keep('a', '1', options), db.locks(options), db.sessions(options), db.command('status', options), db.status(options),
    db.transaction(t => t.get('a'), options),
  ];
  setTimeout(() => stop.abort('enough'), 100);
  assert.deepEqual((await Promise.allSettled(calls)).map(({ reason }) => reason), calls.map(() => 'enough'));
}
