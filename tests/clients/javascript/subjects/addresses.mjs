// Paths, learned addresses, TLS and logins.

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import {
  addresses, afterDiscovery, assert, despiteStandstills, eventually, failure, kahuna, modulePath, programs, range, run, sleep,
} from '../support.mjs';

const { InvalidArgument, Unauthenticated, Unavailable } = kahuna;

/** Lets the nodes behind a proxy name these addresses. */
const advertise = (proxy, urls) => proxy.on(/^GET \/v1\/nodes/, async call => {
  const answer = JSON.parse((await call.apply()).text);
  call.answer(200, { ...answer, items: urls.map(url => ({ url })) });
});

export async function pathIsKept(f) {
  const proxy = await f.proxy();
  proxy.on(/^/, call => {
    if (!call.url.startsWith('/behind/v1/')) return call.answer(404);
    call.url = call.url.slice('/behind'.length);
    return call.pass();
  });
  for (const address of [`${proxy.url}/behind/`, `127.0.0.1:${proxy.port}/behind`]) await f.connect(address).add(f.key('a'));
  assert.equal(await f.text('a'), '2');
}

export async function learnedAddressIsVerified(f) {
  const [given, learned] = [await f.proxy(), await f.proxy(addresses[1])];
  advertise(given, [learned.url]);
  const db = await afterDiscovery(() => f.connect(given.url, { discover: true, token: 'secret' }), f.key('a'));
  await db.add(f.key('a'));
  given.stop();
  assert.equal(await db.add(f.key('a')), 2);
  // A check that takes more than a second is repeated.
  const [checks, write] = [learned.calls.slice(0, -1), learned.calls.at(-1)];
  assert.ok(checks.length > 0);
  for (const check of checks) assert.deepEqual([check.url, check.headers.authorization], ['/v1/nodes', undefined]);
  assert.ok(write.headers['kahuna-cluster']);
  assert.ok(given.calls.every(call => !call.headers['kahuna-cluster']));
}

export async function otherClusterGetsNothing(f) {
  const other = `http://${(await f.node()).http}`;
  // The stranger answers from memory, since the client would ask a slow node twice.
  const itsNodes = await (await fetch(`${other}/v1/nodes`)).json();
  assert.ok(itsNodes.cluster);
  await despiteStandstills(async () => {
    const [given, stranger, reassigned] = [await f.proxy(), await f.proxy(other), await f.proxy(addresses[1])];
    advertise(given, [stranger.url, reassigned.url]);
    stranger.on(/^GET \/v1\/nodes/, call => call.answer(200, itsNodes));
    const db = await afterDiscovery(() => f.connect(given.url, { discover: true }), f.key('a'));
    await db.set(f.key('a'), '1');
    given.outage();
    assert.equal(await db.add(f.key('a')), 2);
    // The address was verified, and now leads elsewhere.
    reassigned.target = other;
    await eventually(async () => {
      await assert.rejects(db.get(f.key('a'), { timeout: 500 }), failure(Unavailable, 'no'));
      return stranger.calls.length > 0;
    });
    await assert.rejects(db.add(f.key('a'), 1, { timeout: 500 }));
    assert.deepEqual(stranger.calls.map(call => call.url), ['/v1/nodes']);
  });
  assert.equal(await f.connect(other).get(f.key('a')), null);
}

export async function retryForTheFormerClusterKeepsLearnedAddresses(f) {
  const present = `http://${(await f.node()).http}`;
  const [given, learned] = [await f.proxy(), await f.proxy(present)];
  advertise(given, [learned.url]);
  const db = f.connect(given.url, { discover: true, timeout: 60_000 });
  await db.get(f.key('a'));
  const held = new Promise(resolve => given.on(/doubt/, resolve));
  const write = db.set(f.key('doubt'), '1');
  await held;
  given.target = present;
  await eventually(async () => {
    await db.get(f.key('a'));
    return given.calls.filter(call => call.url === '/v1/nodes').length > 1;
  });
  // Only the learned address can take this write. If the addresses came too late, a later read asks for them again.
  given.on(/^PUT/, call => (call.url.includes('doubt') ? undefined : call.cut()));
  await eventually(async () => {
    await db.get(f.key('a'));
    return db.set(f.key('a'), '1', { timeout: 2000 }).catch(() => false);
  });
  given.stop();
  await assert.rejects(write, { applied: 'unknown', message: /now leads to another cluster/ });
  assert.equal(await db.add(f.key('a')), 2);
}

export async function learnedAddressOutlastsAnOutage(f) {
  const [given, learned] = [await f.proxy(), await f.proxy(addresses[1])];
  advertise(given, [learned.url]);
  const db = await afterDiscovery(() => f.connect(given.url, { discover: true }), f.key('a'));
  await db.set(f.key('a'), '1');
  given.stop();
  const endOutage = learned.outage();
  const reading = db.get(f.key('a'));
  await eventually(() => learned.calls.length > 1);
  endOutage();
  assert.equal((await reading).text, '1');
}

export async function nothingIsLearnedWithoutAnIdentity(f) {
  const [given, learned] = [await f.proxy(), await f.proxy()];
  given.on(/^/, call => call.answer(404, { status: 'not found' }));
  given.on(/^GET \/v1\/nodes/, call => call.answer(200, { status: 'found', items: [{ url: learned.url }] }));
  const db = f.connect(given.url, { discover: true });
  await db.get('a');
  given.stop();
  await assert.rejects(db.get('a', { timeout: 500 }), Unavailable);
  assert.equal(learned.calls.length, 0);
}

export async function callsShareOneLogin(f) {
  const { proxy, db } = await f.proxied({ user: 'ann', password: 'secret' });
  let logins = 0;
  let valid = 1;
  proxy.on(/^/, call => (call.headers.authorization === `Bearer ${valid}` ? call.pass() : call.refuse(401, 'unauthenticated')));
  proxy.on(/^POST \/v1\/login/, call => call.answer(200, { token: String(++logins) }));
  for (; valid <= 2; valid++) await Promise.all(range(20).map(() => db.add(f.key('a'))));
  assert.deepEqual([logins, await f.text('a')], [2, '40']);
  valid = 0;
  await assert.rejects(db.add(f.key('a')), failure(Unauthenticated, 'no'));
}

export async function callWithoutTimeToLogInAgainIsUnavailable(f) {
  const proxy = await f.proxy();
  proxy.on(/^POST \/v1\/login/, call => call.answer(200, { token: 't' }));
  proxy.on(/^GET .*late/, call => call.refuse(401, 'unauthenticated'));
  // The refusal arrives at the call's deadline.
  const options = `user: 'ann', password: 'secret', fetch: async (...request) => {
    const response = await fetch(...request);
    if (response.status === 401) performance.now = () => 1e9;
    return response;
  }`;
  assert.equal(await f.program(`
    await db.get(prefix + 'a');
    await db.get(prefix + 'late').catch(error => console.log(error.name));
  `, { address: proxy.url, options }), 'Unavailable');
}

export async function securedCluster(f) {
  const { cwd, native, http, secret } = await f.securedNode();
  // On loopback the node itself speaks plain HTTP.
  const [key, cert] = ['key', 'crt'].map(kind => readFileSync(`${cwd}/certs/n1/tls.${kind}`));
  const how = { address: (await f.proxy(`http://${http}`, { key, cert })).url, options: `user: 'shop', password: '${secret}'` };
  const untrusting = `await db.set(prefix + 'a', '0', { timeout: 1000 }).catch(error => console.log(error.name, error.applied));`;
  assert.equal(await f.program(untrusting, how), 'Unavailable no');
  assert.equal(await f.program(`
    import { execFileSync } from 'node:child_process';
    await db.transaction(t => t.set(prefix + 'a', '1'));
    const copy = await db.mirror(prefix);
    const revoke = 'revoke read on prefix ' + prefix + ' from shop';
    execFileSync('${programs}/kahuna-cli', ['--certs', '${cwd}/certs/admin', '-c', '${native}', '--timeout', '30s', '-e', revoke]);
    while (!copy.error) await new Promise(resolve => setTimeout(resolve, 20));
    console.log(copy.get(prefix + 'a').text, copy.isCurrent, copy.error.name);
  `, { ...how, env: { NODE_EXTRA_CA_CERTS: `${cwd}/certs/admin/ca.crt` } }), '1 false PermissionDenied');
}

export async function authorityIsReplaced(f) {
  const [{ cwd, http, secret }, other] = [await f.securedNode(), f.folder()];
  await run(`${programs}/kahuna-cli`, ['certs', 'user', 'admin'], { cwd: other });
  const ca = `${other}/ca.crt`;
  const db = f.connect(`https://${http}`, { user: 'shop', password: secret, ca });
  await assert.rejects(db.get(f.key('a')), { name: 'InvalidArgument', message: /^ca: ENOENT/ });
  writeFileSync(ca, readFileSync(`${cwd}/certs/ca/ca.crt`, 'utf8').replaceAll('\n', '\r'));
  await assert.rejects(db.get(f.key('a')), { name: 'InvalidArgument', message: /has no certificate/ });
  for (const sum of [1, 3]) {
    copyFileSync(`${other}/certs/ca/ca.crt`, ca);
    await assert.rejects(db.add(f.key('a'), 1, { timeout: 500 }), failure(Unavailable, 'no'));
    copyFileSync(`${cwd}/certs/ca/ca.crt`, ca);
    assert.equal(await db.add(f.key('a')), sum);
    writeFileSync(ca, '');
    await db.add(f.key('a'));
  }
  for (const wrong of [f.connect(http, { ca }), f.connect(`https://${http}`, { ca, fetch })])
    await assert.rejects(wrong.get('a'), InvalidArgument);
}

export async function authorityIsReadOnlyWhenItChanges(f) {
  const [{ cwd, http, secret }, other] = [await f.securedNode(), f.folder()];
  const ca = `${other}/ca.crt`;
  copyFileSync(`${cwd}/certs/ca/ca.crt`, ca);
  const { files } = (await import(new URL('platform.js', `file://${modulePath}`))).platform;
  let reads = 0;
  files.readFileSync = path => {
    if (path === ca) reads++;
    return readFileSync(path);
  };
  // The client does not rely on the time of a file that has just changed.
  await sleep(2100);
  const db = f.connect(`https://${http}`, { user: 'shop', password: secret, ca });
  for (const sum of range(20)) assert.equal(await db.add(f.key('a')), sum + 1);
  assert.equal(reads, 1);
  // The damaged certificate has the same size.
  writeFileSync(ca, readFileSync(ca, 'latin1').replace(/\n.{8}/, '\nAAAAAAAA'));
  await assert.rejects(db.add(f.key('a'), 1, { timeout: 500 }), failure(Unavailable, 'no'));
}

export async function passwordComesFromAFile(f) {
  const { cwd, http, admin, secret } = await f.securedNode();
  const [user, passwordFile] = ['shop', `${cwd}/shop.secret`];
  await assert.rejects(f.connect(http, { user, password: `${secret}\n` }).get('a'), /line break.*passwordFile/);
  const db = f.connect(http, { user, passwordFile });
  writeFileSync(passwordFile, '\n');
  await assert.rejects(db.get('a'), /has no password/);
  writeFileSync(passwordFile, `${secret}\n`);
  const copy = await db.mirror(f.prefix);
  const renewed = (await admin('user secret shop')).secret;
  await eventually(() => copy.error instanceof Unauthenticated && !copy.isCurrent);
  writeFileSync(passwordFile, `\uFEFF${renewed}`, 'utf16le');
  await assert.rejects(db.get(f.key('a')), { name: 'Unauthenticated', message: /shop.secret is not UTF-8 text; save it as UTF-8$/ });
  writeFileSync(passwordFile, `\uFEFF${renewed}\r\na comment`);
  await db.set(f.key('a'), '1');
  await eventually(() => copy.has(f.key('a')) && copy.isCurrent && copy.error === null);
  for (const wrong of [{ passwordFile }, { user, passwordFile, password: 'a' }, { user, passwordFile: 5 }])
    assert.throws(() => kahuna.connect(http, wrong), InvalidArgument);
}

export async function filesMustBeUtf8(f) {
  const { cwd, http, secret } = await f.securedNode();
  const file = `${cwd}/saved.txt`;
  const fault = `${file} is not UTF-8 text; save it as UTF-8`;
  const warnings = [];
  process.on('warning', ({ message }) => message.includes(file) && warnings.push(message));
  const uses = [
    ['passwordFile', `${secret}\n`, () => f.connect(http, { user: 'shop', passwordFile: file })],
    ['ca', readFileSync(`${cwd}/certs/ca/ca.crt`, 'utf8'), () => f.connect(`https://${http}`, { user: 'shop', password: secret, ca: file })],
  ];
  for (const [option, text, connect] of uses) {
    const [marked, unmarked] = [Buffer.from(`\uFEFF${text}`, 'utf16le'), Buffer.from(text, 'utf16le')];
    const mixed = Buffer.concat([Buffer.from(text), unmarked]);
    for (const bytes of [marked, unmarked, Buffer.from(marked).swap16(), Buffer.from(`${text}é`, 'latin1'), mixed]) {
      writeFileSync(file, bytes);
      await assert.rejects(connect().get(f.key('a')), { name: 'InvalidArgument', message: `${option}: ${fault}` });
    }
    writeFileSync(file, `\uFEFF${text.replaceAll('\n', '\r\n')}`);
    const db = connect();
    assert.equal(await db.get(f.key('a')), null);
    writeFileSync(file, marked);
    for (const key of ['a', 'b']) assert.equal(await db.get(f.key(key)), null);
  }
  // A client with a token does not read its password again.
  assert.deepEqual(warnings, [`the changed ca cannot be used, so the old one stays: ${fault}`]);
}

export async function aSingleAddressIsTriedAgainIfANodeBehindItHangs(f) {
  const { proxy, db } = await f.proxied();
  proxy.once(/^PATCH/, () => {});
  assert.equal(await db.add(f.key('a'), 1, { timeout: 8000 }), 1);
}
