// Locks, sessions, kept keys and elections.

import { addresses, assert, eventually, failure, gate, kahuna, range, sleep, take, timeLimit } from '../support.mjs';

const { Busy, KahunaError, Lost, Unavailable } = kahuna;
const claiming = /^PUT \/v1\/locks/;
const renewing = /^PUT \/v1\/sessions/;
const checking = /^GET \/v1\/locks/;
const unavailable = call => call.refuse(503, 'unavailable');
const sessionIn = call => /session=([^&]+)/.exec(call.url)[1];
const endSession = id => fetch(`${addresses[0]}/v1/sessions/${id}`, { method: 'DELETE' });
const takeAway = async (f, held) => assert.equal((await f.db.command(['unlock', held.name, `${held.token}`])).status, 'unlocked');

export async function failedEndsGoOnInTheBackground(f) {
  const { proxy, db } = await f.proxied();
  const session = await db.session({ ttl: 600_000 });
  await db.set(f.key('attached'), '1', { session });
  // It keeps the client's own session in use.
  const other = await db.lock(f.key('other'));
  const [held, timed] = [await db.lock(f.key('lock')), await db.lock(f.key('timed'), { expires: 600_000 })];
  const kept = await db.keep(f.key('kept'), '1');
  const endOutage = proxy.on(/^DELETE/, call => call.answer(403));
  const ends = [() => held.release(), () => timed.release(), () => kept.end(), () => session.end()];
  for (const end of [...ends, ...ends]) await assert.rejects(end(), Unavailable);
  assert.deepEqual([held.isSure, timed.isSure, session.isSure], [false, false, false]);
  endOutage();
  await eventually(async () => !await f.isHeld('lock') && !await f.isHeld('timed') && !await f.text('kept') && !await f.text('attached'));
  for (const end of ends) await end();
  await other.release();
}

export async function releaseWithALostAnswer(f) {
  const { proxy, db } = await f.proxied();
  const [first, second] = [await db.lock(f.key('a')), await db.lock(f.key('b'))];
  proxy.once(/^DELETE/, call => call.lose(403));
  await assert.rejects(first.release(), failure(Unavailable, 'unknown'));
  await first.release();
  await assert.rejects(second.release({ signal: AbortSignal.abort() }), { name: 'AbortError' });
  await eventually(async () => !await f.isHeld('b'));
}

export async function cancelledClaimIsWithdrawn(f) {
  const { proxy, db } = await f.proxied();
  await db.lock(f.key('other'));
  const stop = new AbortController();
  const endOutage = proxy.on(claiming, unavailable);
  proxy.once(claiming, async call => {
    await call.apply();
    stop.abort();
  });
  await assert.rejects(db.lock(f.key('lock'), { signal: stop.signal }), { name: 'AbortError' });
  assert.ok(await f.isHeld('lock'));
  endOutage();
  await eventually(async () => !await f.isHeld('lock'));
}

export async function lateCopyOfAClaimIsNotGranted(f) {
  const { proxy, db } = await f.proxied();
  for (const wait of [0, 100]) {
    const held = await f.db.lock(f.key('lock'));
    proxy.calls = [];
    await assert.rejects(db.lock(f.key('lock'), { wait }), Busy);
    await held.release();
    const [{ url, headers }] = proxy.seen(claiming);
    await fetch(addresses[0] + url, { method: 'PUT', headers: { 'Kahuna-Request': headers['kahuna-request'] } });
    assert.equal(await f.isHeld('lock'), false);
  }
}

export async function sessionOutlivesARefusedClaim(f) {
  const held = await f.db.lock(f.key('lock'));
  const session = await f.db.session({ ttl: 60_000 });
  await assert.rejects(f.db.lock(f.key('lock'), { wait: 0, session }), Busy);
  await held.release();
  // The record of the refusal would expire after the usual TTL.
  await sleep(11_500);
  await f.db.lock(f.key('lock'), { session }, async again => again.check());
}

export async function waitsThroughAnOutage(f) {
  const { proxy, db } = await f.proxied({ timeout: 300 });
  const held = await f.db.lock(f.key('lock'));
  const before = db.lock(f.key('lock'), { shared: true });
  await eventually(() => f.claims('lock'));
  const endOutage = proxy.outage();
  const during = f.connect(proxy.url, { timeout: 300 }).lock(f.key('lock'), { shared: true });
  const began = performance.now();
  await assert.rejects(db.lock(f.key('lock'), { wait: 1500 }), error => error instanceof KahunaError && !(error instanceof Busy));
  assert.ok(performance.now() - began >= 1500);
  await held.release();
  endOutage();
  for (const lock of await Promise.all([before, during])) assert.ok(lock.isSure && lock.token > held.token);
}

export async function waitsForHours(f) {
  const held = await f.db.lock(f.key('lock'));
  // Both clocks of the program advance by an hour after its call.
  const program = f.program(`
    const waiting = db.lock(prefix + 'lock', { session: await db.session({ ttl: 600_000 }) });
    for (const clock of [Date, performance]) {
      const now = clock.now.bind(clock);
      Object.defineProperty(clock, 'now', { value: () => now() + 3_600_000 });
    }
    console.log((await waiting).isSure);
    await db.close();`);
  await Promise.race([program, eventually(() => f.claims('lock'))]);
  await held.release();
  assert.equal(await program, 'true');
}

export async function surenessOfLocksWithAnExpiry(f) {
  const { proxy, db } = await f.proxied();
  const first = await f.db.lock(f.key('lock'));
  const waiting = db.lock(f.key('lock'), { expires: 5000 });
  await sleep(5100);
  await first.release();
  const held = await waiting;
  assert.ok(held.isSure);
  await held.extend(600_000);
  // An extension may shorten the lock, even if its answer is lost.
  proxy.once(/^PATCH/, call => call.lose(403));
  await assert.rejects(held.extend(100), Unavailable);
  const { signal } = held;
  await f.db.lock(f.key('lock'));
  assert.equal(held.isSure, false);
  await eventually(() => signal.aborted);
  await assert.rejects(held.extend(1000), Lost);
}

export async function otherPartitionsDoNotMakeALockSure(f) {
  const { proxy, db } = await f.proxied();
  const session = await db.session({ ttl: 6000 });
  const partOf = new Map();
  proxy.on(/session=/, async call => {
    const { status, text } = await call.apply();
    partOf.set(/\/(\w+)\/k\?/.exec(call.url)?.[1] ?? 'lock', JSON.parse(text).part);
    call.answer(status, text);
  });
  const held = await db.lock(f.key('lock'), { session });
  let bucket = -1;
  do await db.set(f.key(`${++bucket}/k`), '1', { session });
  while (partOf.get(String(bucket)) === partOf.get('lock'));
  proxy.on(renewing, unavailable);
  let isTaken = false;
  f.db.lock(f.key('lock')).then(() => { isTaken = true; });
  await eventually(async () => {
    await db.set(f.key(`${bucket}/k`), '1', { session }).catch(() => {});
    return isTaken;
  });
  assert.equal(held.isSure, false);
}

export async function lostLockCancelsAWrite(f) {
  const { proxy, db } = await f.proxied();
  const session = await db.session();
  const held = await db.lock(f.key('lock'), { expires: 600_000 });
  proxy.once(/^PUT \/v1\/keys/, call => call.apply().then(() => held.extend(1)));
  await assert.rejects(db.set(f.key('a'), '1', { session, signal: held.signal }), failure(Lost, 'unknown'));
  assert.deepEqual([await f.text('a'), session.isSure], ['1', true]);
}

export async function releaseByAnOperatorIsNoticed(f) {
  const stays = await f.db.lock(f.key('shared'), { shared: true });
  const locks = await Promise.all([
    f.db.lock(f.key('lock')), f.db.lock(stays.name, { shared: true }), f.db.lock(f.key('timed'), { expires: 600_000 }),
    f.db.elect(f.key('leader')),
  ]);
  const signals = locks.map(held => held.signal);
  for (const held of locks) await takeAway(f, held);
  const successor = await f.db.lock(f.key('lock'));
  await eventually(() => signals.every(signal => signal.reason instanceof Lost), 30_000);
  assert.deepEqual([stays, successor, ...locks].map(held => held.isSure), [true, true, false, false, false, false]);
  for (const held of locks) await assert.rejects(held.release(), Lost);
}

export async function lockThatIsNotConfirmedIsInDoubt(f) {
  const { proxy, db } = await f.proxied();
  const endOutage = proxy.on(checking, unavailable);
  const held = await db.lock(f.key('lock'), { session: await db.session({ ttl: 8000 }) });
  await eventually(() => held.signal.aborted, 30_000);
  endOutage();
  await eventually(() => held.isSure);
}

export async function manyLocksTakeFewRequests(f) {
  const { proxy, db } = await f.proxied();
  const session = await db.session({ ttl: 20_000 });
  const locks = await Promise.all(range(200).map(number => db.lock(f.key(`${number}/k`), { session })));
  proxy.calls = [];
  await takeAway(f, locks[0]);
  await eventually(() => !locks[0].isSure, 30_000);
  assert.ok(proxy.seen(checking).length < 10);
  // A user may lack the right to list them.
  const listing = /^GET \/v1\/locks\?/;
  proxy.on(listing, call => call.refuse(403, 'permission_denied'));
  await takeAway(f, locks[1]);
  await eventually(() => !locks[1].isSure, 30_000);
  assert.ok(locks.slice(2).every(held => held.isSure));
  proxy.calls = [];
  await takeAway(f, locks[2]);
  await eventually(() => !locks[2].isSure, 30_000);
  assert.deepEqual(proxy.seen(listing), []);
}

export async function droppedAndReleasedLocksAreNotChecked(f) {
  const proxy = await f.proxy();
  const program = f.program(`
    globalThis.kept = await db.lock(prefix + 'kept', { expires: 600_000 });
    await (async () => { await db.lock(prefix + 'dropped', { expires: 600_000 }); })();
    await db.lock(prefix + 'released', { expires: 600_000 }, held => { globalThis.released = held; });
    setInterval(gc, 500).unref();
    await db.watch({ key: prefix + 'end', state: true }).next();
  `, { flags: ['--expose-gc'], address: proxy.url });
  await eventually(() => proxy.seen(/^GET \/v1\/locks.*kept/).length > 1, 30_000);
  await f.db.set(f.key('end'), '1');
  await program;
  // The timeout is the time that is left of the call.
  assert.equal(...proxy.seen(checking).slice(-2).map(call => call.url.replace(/timeout=\d+/, '')));
}

export async function endedSessionIsRefused(f) {
  const [unused, lost] = [await f.db.session(), await f.db.session()];
  await unused.end();
  await assert.rejects(f.db.set(f.key('a'), '1', { session: unused }), Lost);
  const held = await f.db.lock(f.key('lock'), { session: lost });
  await endSession(lost.id);
  await assert.rejects(f.db.lock(f.key('lock'), { session: lost }), Lost);
  assert.deepEqual([lost.isSure, held.isSure, held.signal.aborted], [false, false, true]);
}

export async function keptKeysMoveToTheNextSession(f) {
  const { proxy, db } = await f.proxied();
  await db.keep(f.key('a'), 'older');
  const kept = await db.keep(f.key('a'), 'newer');
  const lost = sessionIn(proxy.seen(/session=/)[0]);
  await endSession(lost);
  await db.lock(f.key('a'));
  assert.equal(await eventually(() => f.text('a')), 'newer');
  assert.notEqual(sessionIn(proxy.seen(/^PUT \/v1\/keys/).at(-1)), lost);
  assert.equal(proxy.seen(/ older$/).length, 1);
  await kept.end();
  assert.equal(await f.text('a'), null);
}

export async function endingAKeptKeySparesAnothersValue(f) {
  const kept = await f.db.keep(f.key('a'), 'same');
  await f.connect(addresses).keep(f.key('a'), 'same');
  await kept.end();
  assert.equal(await f.text('a'), 'same');
}

export async function failedKeepLeavesNoKey(f) {
  const { proxy, db } = await f.proxied();
  await db.keep(f.key('other'), '1');
  proxy.once(/^PUT \/v1\/keys/, call => call.lose(403));
  await assert.rejects(db.keep(f.key('a'), '1'), KahunaError);
  await eventually(async () => !await f.text('a'));
  assert.equal(await f.text('other'), '1');
}

export async function unusedSessionEnds(f) {
  const { proxy, db } = await f.proxied();
  await db.lock(f.key('lock'), () => {});
  await eventually(() => proxy.seen(/^DELETE \/v1\/sessions/).length > 0, 30_000);
  await db.lock(f.key('lock'), held => held.check());
}

export async function closeEndsEverything(f) {
  const { proxy, db } = await f.proxied();
  await f.db.lock(f.key('busy'));
  const session = await db.session({ ttl: 600_000 });
  await db.set(f.key('attached'), '1', { session });
  await db.keep(f.key('kept'), '1');
  const { signal } = await db.lock(f.key('lock'));
  const waits = [{}, { expires: 600_000 }].map(options => assert.rejects(db.lock(f.key('busy'), options), Lost));
  await eventually(async () => await f.claims('busy') === 2);
  await db.close();
  assert.deepEqual([await f.text('attached'), await f.text('kept'), await f.isHeld('lock'), signal.aborted], [null, null, false, true]);
  await Promise.all(waits);
  await eventually(async () => await f.claims('busy') === 0, timeLimit(20_000));
  await eventually(() => proxy.sockets.size === 0);
  await db.lock(f.key('lock'), held => held.check());
  assert.equal(await f.text('kept'), null);
}

export async function everythingIsDisposable(f) {
  const db = f.connect(addresses);
  const session = await db.session();
  await db.set(f.key('attached'), '1', { session });
  const [watch, copy] = [db.watch({ prefix: f.prefix }), await db.mirror(f.prefix)];
  for (const thing of [watch, copy, session, await db.lock(f.key('lock')), await db.keep(f.key('kept'), '1')])
    await thing[Symbol.asyncDispose]();
  assert.deepEqual([(await watch.next()).done, copy.isCurrent], [true, false]);
  assert.deepEqual([await f.text('attached'), await f.text('kept'), await f.isHeld('lock')], [null, null, false]);
  await db.lock(f.key('lock'));
  await db[Symbol.asyncDispose]();
  assert.equal(await f.isHeld('lock'), false);
}

export async function election(f) {
  const name = f.key('leader');
  const [ann, ben] = ['ann', 'ben'].map(value => f.connect(addresses).election(name, value));
  const observed = ben.observe();
  assert.deepEqual([await ann.leader(), ...await take(observed, 1)], [null, null]);
  const term = await ann.campaign();
  const leader = { value: 'ann', token: term.token };
  assert.deepEqual([await ben.leader(), ...await take(observed, 1), ...await take(ann.observe(), 1)], [leader, leader, leader]);
  assert.equal((await f.db.command(['holders', name])).holders[0].note, 'ann');
  await assert.rejects(f.db.elect(name, 'cai', { wait: 0 }), Busy);
  const resign = gate();
  const next = ben.campaign(async held => resign.then(() => held.token));
  await eventually(() => f.claims('leader'));
  await term.release();
  const [successor] = await take(observed, 1);
  resign.open();
  assert.deepEqual([successor, ...await take(observed, 1)], [{ value: 'ben', token: await next }, null]);
}

export async function claimsDoNotHoldBackTheFloorOfWrites(f) {
  const { proxy, db } = await f.proxied();
  await f.db.lock(f.key('lock'));
  for (const options of [{}, { expires: 60_000 }]) db.lock(f.key('lock'), options).catch(() => {});
  await eventually(async () => await f.claims('lock') === 2);
  await Promise.all(range(3).map(() => db.add(f.key('a'))));
  const claimants = proxy.seen(claiming).map(call => call.identity.client);
  assert.ok(proxy.seen(/^PATCH/).every(call => !claimants.includes(call.identity.client)));
}
