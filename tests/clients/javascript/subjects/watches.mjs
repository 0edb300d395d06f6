// Watches and mirrors.

import { all, assert, eventually, failure, freePort, gate, kahuna, range, sleep, take, timeLimit } from '../support.mjs';

const { HistoryCollected, InvalidArgument, Unavailable } = kahuna;
const watching = /^GET \/v1\/watch/;
const told = (f, changes) => changes.map(change => `${change.kind} ${change.key.slice(f.prefix.length)}`.trim());
const setAll = (f, names, value) => f.db.transaction(t => Promise.all(names.map(name => t.set(f.key(name), value))));

export async function beginsAtTheCall(f) {
  const { proxy, db } = await f.proxied();
  proxy.on(watching, call => sleep(200).then(() => call.pass()));
  const watches = [db.watch({ key: f.key('a') }), db.watch({ prefix: f.prefix, state: true })];
  const lock = db.watch({ lock: f.key('a') });
  await db.set(f.key('a'), '1');
  await db.lock(f.key('a'));
  for (const watch of watches) assert.deepEqual(told(f, await take(watch, 1)), ['set a']);
  assert.deepEqual(told(f, await take(lock, 1)), ['held a']);

  const later = db.watch({ key: f.key('b') });
  await later.ready();
  await f.db.set(f.key('b'), '1');
  assert.deepEqual(told(f, await take(later, 1)), ['set b']);
}

export async function failureAtTheStart(f) {
  const refused = f.db.watch({ key: f.key('a'), since: 'whenever' });
  await f.db.set(f.key('a'), '1');
  await assert.rejects(refused.ready(), InvalidArgument);
  await assert.rejects(refused.next(), InvalidArgument);
  assert.equal((await refused.next()).done, true);
  const closed = f.connect(`127.0.0.1:${await freePort()}`, { timeout: 200 });
  closed.watch({ key: 'never read' });
  await assert.rejects(closed.watch({ key: 'a' }).next(), Unavailable);
  await assert.rejects(closed.mirror('a'), Unavailable);

  const { proxy, db } = await f.proxied();
  proxy.on(watching, call => call.response.writeHead(200).write('{"status":"waiting"}\n'));
  await assert.rejects(db.mirror('a', { timeout: 300 }), Unavailable);
  // A watch that is collected ends, and holds back no call.
  const stuck = db.watch({ key: f.key('a') });
  await assert.rejects(db.set(f.key('a'), '2', { timeout: 200 }), failure(Unavailable, 'no'));
  await stuck.close();
}

export async function noGapAndNoRepetition(f) {
  const { proxy, db } = await f.proxied();
  // Each connection is cut after one more change than the one before, mostly within a batch.
  let most = 0;
  proxy.on(watching, (call, count = 0, last = ++most) => call.passLines((line, text) => (line.key && ++count > last ? null : text)));
  const watch = db.watch({ prefix: f.prefix });
  const reading = take(watch, 31);
  await db.get(f.key('a'));
  for (const round of range(10)) await setAll(f, ['a', 'b', 'c'], String(round));
  await f.db.set(f.key('end'), 'end');
  const expected = range(10).flatMap(round => ['a', 'b', 'c'].map(name => `${f.key(name)}=${round}`));
  assert.deepEqual((await reading).map(change => `${change.key}=${change.text}`), [...expected, `${f.key('end')}=end`]);
  assert.ok(most > 2);
}

/** Answers each connection with the next list of lines, and cuts all but the last. */
function script(proxy, connections) {
  proxy.on(watching, call => {
    const text = connections.shift().map(line => `${JSON.stringify(line)}\n`).join('');
    call.response.writeHead(200).write(text, () => connections.length > 0 && call.cut());
  });
}
const current = position => ({ status: 'current', modified: position, position });
const changed = (status, key, modified, more) => ({ status, key, value: 'v', revision: 0, modified, ...more });

export async function batchesMayDifferAfterACut(f) {
  const { proxy, db } = await f.proxied();
  const [a, b, c] = [changed('set', 'a', '2'), changed('set', 'b', '3'), changed('set', 'c', '4', { position: '4' })];
  const held = { name: 'l', status: 'held', holders: [{ token: '5' }] };
  const free = { name: 'l', status: 'free', holders: [], position: '6' };
  script(proxy, [
    [current('1'), a, b], [current('1'), { ...a, position: '2' }, b, c, held], [current('4'), { ...held, position: '5' }, free],
  ]);
  const changes = await take(db.watch({ prefix: '' }), 5);
  assert.deepEqual(changes.map(change => `${change.kind} ${change.key}`), ['set a', 'set b', 'set c', 'held l', 'free l']);
}

export async function interruptedStateIsCompared(f) {
  const { proxy, db } = await f.proxied();
  const [a, b, c] = ['a', 'b', 'c'].map(key => changed('is', key, '1'));
  script(proxy, [[a, b], [b, c, current('5')], [{ status: 'reset' }, b], [changed('is', 'd', '7'), c, current('9')]]);
  const changes = await take(db.watch({ prefix: '', state: true }), 6);
  assert.deepEqual(changes.map(change => `${change.kind} ${change.key}`), ['is a', 'is b', 'is c', 'deleted a', 'is d', 'deleted b']);
  assert.deepEqual(proxy.calls.map(call => /from=(\d+)/.exec(call.url)?.[1]), [undefined, undefined, '5', undefined]);
}

export async function fatalErrorFollowsTheChanges(f) {
  const { proxy, db } = await f.proxied();
  script(proxy, [[current('1'), changed('set', 'a', '2'), { status: 'error', code: 'history_collected', applied: 'no' }]]);
  const watch = db.watch({ prefix: '' });
  await watch.ready();
  await eventually(() => !proxy.calls[0].isOpen);
  assert.equal((await watch.next()).value.key, 'a');
  await assert.rejects(watch.next(), HistoryCollected);
}

export async function reportsThatItIsCutOff(f) {
  const { proxy, db } = await f.proxied();
  for (const ephemeral of [false, true]) {
    const watch = db.watch({ prefix: f.prefix, waiting: true, ephemeral });
    await db.set(f.key('first'), '1', { ephemeral });
    await take(watch, 1);
    const endOutage = proxy.outage();
    assert.deepEqual(told(f, await take(watch, 1)), ['waiting']);
    await f.db.set(f.key('a'), '1', { ephemeral });
    endOutage();
    assert.deepEqual(told(f, await take(watch, 1)), ['set a']);
    await watch.close();
  }
}

export async function leavesANodeWithoutAMajority(f) {
  const { proxy, db } = await f.proxied();
  const waiting = '{"status":"waiting"}\n';
  proxy.on(watching, call => call.response.writeHead(200).write(`${JSON.stringify(changed('set', 'a', '2'))}\n`));
  proxy.once(watching, ({ response }) => {
    response.writeHead(200).write(`${JSON.stringify(current('1'))}\n${waiting.repeat(3)}`);
    // After 25 s of silence the feed would leave any node.
    const timer = setInterval(() => response.write(waiting), 20_000);
    response.on('close', () => clearInterval(timer));
  });
  const next = db.watch({ prefix: '' }).next();
  await eventually(() => proxy.calls.length === 2, timeLimit(15_000));
  assert.equal((await next).value.key, 'a');
}

export async function slowReaderHoldsTheNodeBack(f) {
  const { proxy, db } = await f.proxied();
  let sent = 0;
  let isStuck = false;
  proxy.once(watching, ({ response }) => {
    response.writeHead(200).write(`${JSON.stringify(current('1'))}\n`);
    let timer;
    const send = () => {
      clearTimeout(timer);
      while (sent < 2000 && response.write(`${JSON.stringify(changed('set', 'a', String(++sent + 1), { value: 'x'.repeat(50_000) }))}\n`));
      timer = setTimeout(() => { isStuck = true; }, 500);
    };
    response.on('drain', send);
    send();
  });
  const watch = db.watch({ prefix: '' });
  await eventually(() => isStuck);
  assert.ok(sent < 1000, `${sent} changes were taken`);
  assert.deepEqual((await take(watch, 300)).map(change => Number(change.modified) - 2), range(300));
}

export async function endsWhileItIsRead(f) {
  const { proxy, db } = await f.proxied();
  const stop = new AbortController();
  const [returned, closed, aborted] = [{}, {}, { signal: stop.signal }].map(options => db.watch({ prefix: f.prefix, ...options }));
  const loops = [returned, closed, aborted].map(all);
  await eventually(() => proxy.seen(watching).length === 3);
  await returned.return();
  stop.abort('enough');
  await assert.rejects(loops.pop(), reason => reason === 'enough');
  await db.close();
  assert.deepEqual(await Promise.all(loops), [[], []]);
  await eventually(() => proxy.sockets.size === 0);
  const limited = db.watch({ prefix: f.prefix, limit: 1 });
  await db.set(f.key('a'), '1');
  assert.deepEqual(told(f, await all(limited)), ['set a']);
}

export async function mirrorShowsWholeTransactions(f) {
  const { proxy, db } = await f.proxied();
  const names = ['a', 'team/b', 'c'];
  await setAll(f, names, '0');
  let most = 0;
  proxy.on(watching, (call, count = 0, last = ++most) => call.passLines((line, text) => (line.key && ++count > last ? null : text)));
  const states = [];
  const texts = () => [...copy.values()].map(entry => entry.text).join('');
  const copy = await db.mirror(f.prefix, { onChange: () => states.push(texts()) });
  assert.deepEqual([texts(), copy.size, copy.has(f.key('a')), copy.isCurrent, copy.error], ['000', 3, true, true, null]);
  const early = copy.entries();
  early.next();
  for (let round = 1; round <= 9; round++) await setAll(f, names, String(round));
  await eventually(() => texts() === '999');
  assert.ok(states.length > 0 && states.every(state => /^(\d)\1\1$/.test(state)), `${states}`);
  assert.deepEqual([...early].map(([, entry]) => entry.text), ['0', '0']);
  assert.deepEqual([...copy.keys()].sort(), names.map(name => f.key(name)).sort());
  assert.deepEqual(new Map(copy).get(f.key('a')), await f.db.get(f.key('a')));
}

export async function callbacksRunOneAfterTheOther(f) {
  const [steps, first, third] = [[], gate(), gate()];
  const onChange = async ([{ text }]) => {
    steps.push(`begin ${text}`);
    await { 1: first, 3: third }[text];
    steps.push(`end ${text}`);
  };
  const copy = await f.db.mirror(f.prefix, { onChange });
  for (const text of ['1', '2', '3', '4']) {
    await f.db.set(f.key('a'), text);
    await eventually(() => copy.get(f.key('a'))?.text === text);
  }
  assert.deepEqual(steps, ['begin 1']);
  first.open();
  await eventually(() => steps.includes('begin 3'));
  await copy.close();
  third.open();
  await sleep(0);
  assert.deepEqual(steps, ['begin 1', 'end 1', 'begin 2', 'end 2', 'begin 3', 'end 3']);
}

export async function slowCallbackHoldsTheMirrorBack(f) {
  const { proxy, db } = await f.proxied();
  const [loaded, opened, seen] = [gate(), gate(), []];
  proxy.once(watching, async ({ response }) => {
    response.writeHead(200).write(`${JSON.stringify(current('1'))}\n`);
    await loaded;
    for (const at of range(3000).map(number => String(number + 2)))
      response.write(`${JSON.stringify(changed('set', at, at, { value: 'x'.repeat(500), position: at }))}\n`);
  });
  const copy = await db.mirror('', { onChange: ([change]) => seen.push(Number(change.key) - 2) && opened });
  loaded.open();
  await eventually(() => copy.size > 1000);
  await sleep(300);
  assert.ok(copy.size < 2000, `${copy.size} changes were taken`);
  opened.open();
  await eventually(() => seen.length === 3000);
  assert.deepEqual(seen, range(3000));
}

export async function mirrorKnowsItsAge(f) {
  const { proxy, db } = await f.proxied();
  await setAll(f, ['a', 'b'], '1');
  const batches = [];
  const copy = await db.mirror(f.prefix, { onChange: changes => batches.push(...told(f, changes)) });
  const endOutage = proxy.outage();
  await eventually(() => !copy.isCurrent);
  const cutAt = performance.now();
  await f.db.delete(f.key('a'));
  await sleep(300);
  assert.ok(performance.now() - cutAt <= copy.age);
  assert.deepEqual([copy.size, copy.isCurrent], [2, false]);
  endOutage();
  await eventually(() => copy.isCurrent && copy.size === 1);
  assert.deepEqual(batches, ['deleted a']);
  await db.close();
  assert.deepEqual([copy.isCurrent, copy.error, copy.size], [false, null, 1]);
  await eventually(() => proxy.sockets.size === 0);
}

export async function mirrorLeavesASilentNode(f) {
  const { proxy, db } = await f.proxied();
  proxy.once(watching, (call, count = 0) => call.passLines((line, text) => (++count > 1 ? gate() : text)));
  const copy = await db.mirror(f.prefix, { etcd: true });
  await f.db.set(f.key('a'), '1', { etcd: true });
  await eventually(() => copy.has(f.key('a')));
}
