// Two servers of Socket.IO as in the guide, each at one of the nodes whose URLs are the arguments, and each with a visitor.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const http = require('node:http');
const { createAdapter } = require('@socket.io/redis-adapter');
const { createClient } = require('redis');
const { Server } = require('socket.io');
const { io: visit } = require('socket.io-client');

const guide = readFileSync(`${__dirname}/../../../docs/guides/messages.md`, 'utf8').split('```js\n')[1].split('```')[0];
const serve = new Function('createAdapter', 'createClient', 'Server', `return (async () => { ${guide} return io; })()`);

/** @param {string} url */
async function start(url) {
  process.env.REDIS_URL = url;
  const io = await serve(createAdapter, createClient, Server);
  io.of('/').adapter.requestsTimeout = 90_000;
  const web = http.createServer().listen(0, '127.0.0.1');
  await once(web, 'listening');
  const visitor = visit(`http://127.0.0.1:${web.address().port}`, { transports: ['websocket'], timeout: 90_000 });
  const [socket] = await once(io.attach(web), 'connection');
  socket.join('lobby');
  return { io, visitor };
}

async function main() {
  const servers = [await start(process.argv[2]), await start(process.argv[3])];
  // The adapter does not wait for its subscriptions. It makes the one that it counts after the pattern.
  while (await servers[0].io.of('/').adapter.serverCount() < 2);
  for (const { io } of servers) {
    // The node refuses this message, which must not end the process.
    io.to('nobody').emit('news', 'x'.repeat(1 << 20));
    const heard = Promise.all(servers.map(({ visitor }) => new Promise((resolve) => visitor.once('news', resolve))));
    io.to('lobby').emit('news', 'hello');
    assert.deepEqual(await heard, ['hello', 'hello']);
    assert.equal((await io.in('lobby').fetchSockets()).length, 2);
  }
  process.exit(0);
}

main();
