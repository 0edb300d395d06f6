// What keeps a program alive, and what it prints.

import { assert, eventually } from '../support.mjs';

export async function endsWithoutClose(f) {
  const text = `
    await db.lock(prefix + 'lock', () => db.transaction(t => t.add(prefix + 'a')));
    await (await db.keep(prefix + 'kept', '1')).end();
    await db.session();
    await db.mirror(prefix, { signal: AbortSignal.timeout(600_000) }).then(copy => FETCH && copy.close());
    globalThis.neverRead = db.watch({ prefix });
    globalThis.halfRead = db.watch({ prefix, state: true });
    console.log((await halfRead.next()).value.text);`;
  assert.equal(await f.program(text.replace('FETCH', false)), '1');
  assert.equal(await f.program(text.replace('FETCH', true), { options: 'fetch' }), '2');
}

export async function endsDespiteAFailedRelease(f) {
  const proxy = await f.proxy();
  proxy.on(/^DELETE/, call => call.answer(403));
  const text = `await db.lock(prefix + 'lock', () => {}).catch(error => console.log(error.name));`;
  assert.equal(await f.program(text, { address: proxy.url }), 'Unavailable');
}

export async function livesWhileItHoldsOrWaits(f) {
  const reasons = [
    `await db.lock(prefix + 'lock')`, `await db.keep(prefix + 'kept', '1')`, `db.watch({ key: prefix + 'quiet' }).next()`,
    `await db.set(prefix + 'attached', '1', { session: await db.session() })`, `await db.mirror(prefix, { onChange() {} })`,
  ];
  for (const reason of reasons) {
    const text = `${reason}; setTimeout(() => db.close().then(() => console.log('alive')), 300).unref();`;
    assert.equal(await f.program(text), 'alive', reason);
  }
}

export async function droppedWatchClosesItsConnection(f) {
  const proxy = await f.proxy();
  const program = f.program(`
    await (() => db.watch({ key: 'dropped' }).ready())();
    const awaited = (() => db.watch({ key: prefix + 'end' }).next())();
    const collecting = setInterval(gc, 100);
    console.log((await awaited).value.text);
    clearInterval(collecting);
  `, { flags: ['--expose-gc'], address: proxy.url });
  await eventually(() => proxy.seen(/end/).length > 0 && proxy.seen(/dropped/)[0].isOpen === false);
  await eventually(async () => {
    await f.db.set(f.key('end'), 'end');
    return !proxy.seen(/end/)[0].isOpen;
  });
  assert.equal(await program, 'end');
}

export async function errorsOfCallbacksAreReported(f) {
  assert.equal(await f.program(`
    const errors = [];
    console.error = (text, error) => errors.push(error.message);
    const thrower = await db.mirror(prefix, { onChange() { throw new Error('thrown'); } });
    const rejecter = await db.mirror(prefix, { async onChange() { throw new Error('rejected'); } });
    for (const count of [1, 2]) {
      await db.set(prefix + count, '1');
      while (errors.length < 2 * count) await new Promise(resolve => setTimeout(resolve, 10));
    }
    console.log(errors.sort().join(), thrower.size, rejecter.size);
    await db.close();
  `), 'rejected,rejected,thrown,thrown 2 2');
}

export async function callAfterACommitIsNotLostSilently(f) {
  const text = `await db.transaction(t => { setTimeout(() => t.set(prefix + 'a', '1'), 50); });`;
  await assert.rejects(f.program(text), /transaction has ended/);
}

export async function timeoutsIgnoreTheWallClock(f) {
  const proxy = await f.proxy();
  proxy.on(/^PATCH/, call => call.answer(502), 3);
  assert.equal(await f.program(`
    const began = Date.now();
    let jumps = 0;
    Date.now = () => began + 40_000 * jumps++;
    console.log(await db.add(prefix + 'a'));
  `, { address: proxy.url }), '1');
}
