// Uses npm's libraries as their manuals say. REDIS_URL names the server.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const Ioredis = require('ioredis');
const { createClient, WatchError } = require('redis');

const url = process.env.REDIS_URL;

async function nodeRedis(context, options = {}) {
  const client = await createClient({ url, ...options }).connect();
  context.after(() => client.destroy());
  return client;
}

function ioredis(context) {
  const client = new Ioredis(url);
  context.after(() => client.disconnect());
  return client;
}

for (const RESP of [2, 3]) {
  test(`node-redis with RESP${RESP}`, async (context) => {
    const client = await nodeRedis(context, { RESP, name: 'shop' });
    const key = `count${RESP}`;
    const numbers = Array.from({ length: 500 }, (_, index) => index + 1);
    assert.deepEqual(await Promise.all(numbers.map(() => client.incr(key))), numbers);
    await client.hSet('hash', { a: '1' });
    assert.deepEqual({ ...(await client.hGetAll('hash')) }, { a: '1' });
    await client.watch(key);
    await (await nodeRedis(context)).del(key);
    await assert.rejects(client.multi().incr(key).exec(), WatchError);
  });
}

test('ioredis', async (context) => {
  const client = ioredis(context);
  assert.deepEqual(await client.multi().set('io', 1).incr('io').exec(), [[null, 'OK'], [null, 2]]);
  client.defineCommand('double', { numberOfKeys: 1, lua: "return redis.call('incrby', KEYS[1], redis.call('get', KEYS[1]))" });
  assert.deepEqual([await client.double('io'), await client.double('io')], [4, 8]);
  // After one EVAL, ioredis sends EVALSHA, and within MULTI it cannot fall back.
  assert.deepEqual(await client.multi().double('io').exec(), [[null, 16]]);
  assert.equal(await client.quit(), 'OK');
});

test('connect-redis', async (context) => {
  // The package is only for `import`, which ignores NODE_PATH.
  const { RedisStore } = require(`${process.env.NODE_PATH}/connect-redis/dist/connect-redis.js`);
  const store = new RedisStore({ client: await nodeRedis(context) });
  const session = { cookie: {}, user: 'ann' };
  for (const id of ['a', 'b']) await store.set(id, session);
  await store.touch('a', session);
  assert.deepEqual(await store.get('a'), session);
  await store.destroy('b');
  assert.deepEqual(await store.all(), [{ ...session, id: 'a' }]);
  await store.clear();
  assert.equal(await store.length(), 0);
});

test('@keyv/redis', async (context) => {
  const keyv = require('@keyv/redis').createKeyv(url, { namespace: 'keyv', throwOnErrors: true });
  context.after(() => keyv.disconnect());
  await keyv.set('a', { n: 1 }, 60_000);
  await keyv.setMany([{ key: 'b', value: 2 }, { key: 'c', value: 3, ttl: 60_000 }]);
  assert.equal(await keyv.delete('b'), true);
  assert.deepEqual(await keyv.get(['a', 'b', 'c']), [{ n: 1 }, undefined, 3]);
  await keyv.clear();
  assert.equal(await keyv.has('a'), false);
});

test('rate-limit-redis', async (context) => {
  const { RedisStore } = require('rate-limit-redis');
  const client = await nodeRedis(context);
  const store = new RedisStore({ sendCommand: (...words) => client.sendCommand(words) });
  const limiter = require('express-rate-limit').rateLimit({ windowMs: 60_000, limit: 2, store, keyGenerator: () => 'ann' });
  const server = require('express')().use(limiter, (_, response) => response.end()).listen(Number(process.env.PORT), '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const visit = async () => (await fetch(`http://127.0.0.1:${process.env.PORT}`)).status;
  assert.deepEqual([await visit(), await visit(), await visit()], [200, 200, 429]);
  await store.decrement('ann');
  assert.equal((await store.get('ann')).totalHits, 2);
  await store.resetKey('ann');
  assert.equal(await visit(), 200);
});

for (const connect of [nodeRedis, ioredis]) {
  test(`rate-limiter-flexible with ${connect.name}`, async (context) => {
    const { RateLimiterRedis } = require('rate-limiter-flexible');
    const storeClient = await connect(context);
    const limiter = new RateLimiterRedis({ storeClient, useRedisPackage: connect === nodeRedis, points: 5, duration: 60 });
    const outcomes = await Promise.allSettled(Array.from({ length: 20 }, () => limiter.consume('ann')));
    assert.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 5);
    assert.equal((await limiter.get('ann')).consumedPoints, 20);
    await limiter.block('ann', 600);
    assert.ok((await limiter.get('ann')).msBeforeNext > 60_000);
    assert.equal(await limiter.delete('ann'), true);
  });
}

test('redlock', async (context) => {
  const Redlock = require('redlock');
  const redlock = new Redlock([ioredis(context)], { retryCount: 0 });
  const lock = await redlock.lock(['door', 'gate'], 60_000);
  await assert.rejects(redlock.lock('gate', 60_000), Redlock.LockError);
  await (await lock.extend(60_000)).unlock();
  await (await redlock.lock('gate', 60_000)).unlock();
});

test("redis-semaphore's mutex", async (context) => {
  const { Mutex } = require('redis-semaphore');
  const [first, second] = [1, 2].map(() => new Mutex(ioredis(context), 'mutex', { refreshInterval: 50, acquireAttemptsLimit: 1 }));
  await first.acquire();
  await sleep(300);
  assert.deepEqual([first.isAcquired, await second.tryAcquire()], [true, false]);
  await first.release();
  assert.equal(await second.tryAcquire(), true);
  await second.release();
});
