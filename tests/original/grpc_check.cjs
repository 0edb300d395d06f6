// grpc_check.cjs HOST:PORT: the original Kahuna's calls by the gRPC library that its TypeScript client uses, against a node.
const assert = require('assert');
const grpc = require('@grpc/grpc-js');
const protobuf = require('protobufjs');

const root = new protobuf.Root();
function message(name, fields) {
  const type = new protobuf.Type(name);
  for (const [field, [id, kind, rule]] of Object.entries(fields)) type.add(new protobuf.Field(field, id, kind, rule));
  root.add(type);
  return type;
}

const stamp = (name, first) => ({
  [`${name}Node`]: [first, 'int32'], [`${name}Physical`]: [first + 1, 'int64'], [`${name}Counter`]: [first + 2, 'uint32'],
});
const Set = message('Set', {
  ...stamp('TransactionId', 1), Key: [4, 'string'], Value: [5, 'bytes'], CompareValue: [6, 'bytes'],
  CompareRevision: [7, 'int64'], Flags: [8, 'int32'], ExpiresMs: [9, 'int32'], Durability: [10, 'int32'],
});
const Written = message('Written', { Type: [2, 'int32'], Revision: [3, 'int64'], ...stamp('LastModified', 4) });
const Get = message('Get', { Key: [4, 'string'], Revision: [5, 'int64'], Durability: [6, 'int32'], ...stamp('ReadTimestamp', 7) });
const Got = message('Got', {
  Type: [2, 'int32'], Value: [3, 'bytes'], Revision: [4, 'int64'], ...stamp('Expires', 5), ...stamp('LastModified', 11),
});
const Exists = message('Exists', { Type: [2, 'int32'], Revision: [3, 'int64'], ...stamp('LastModified', 10) });
const Extend = message('Extend', { Key: [4, 'string'], ExpiresMs: [5, 'int32'], Durability: [6, 'int32'] });
const Delete = message('Delete', { Key: [4, 'string'], Durability: [5, 'int32'] });
message('Item', { Key: [1, 'string'], Value: [2, 'bytes'], Revision: [3, 'int64'], ...stamp('LastModified', 10) });
const Bucket = message('Bucket', { PrefixKey: [4, 'string'], Durability: [5, 'int32'] });
const Listed = message('Listed', { Type: [2, 'int32'], Items: [3, 'Item', 'repeated'] });
const Scan = message('Scan', { PrefixKey: [1, 'string'], Durability: [2, 'int32'] });
const Scanned = message('Scanned', { Type: [1, 'int32'], Items: [2, 'Item', 'repeated'] });
const Start = message('Start', { CoordinatorKey: [1, 'string'] });
const Started = message('Started', { Type: [2, 'int32'] });
const Lock = message('Lock', { Resource: [1, 'string'], Owner: [2, 'bytes'], ExpiresMs: [3, 'int32'], Durability: [4, 'int32'] });
const Locked = message('Locked', { Type: [2, 'int32'], FencingToken: [3, 'int64'] });
const Unlock = message('Unlock', { Resource: [1, 'string'], Owner: [2, 'bytes'], Durability: [3, 'int32'] });
const KeyCall = message('KeyCall', {
  Type: [1, 'int32'], RequestId: [2, 'int32'], TrySetKeyValue: [3, 'Set'], TryGetKeyValue: [5, 'Get'], StartTransaction: [13, 'Start'],
});
const KeyAnswer = message('KeyAnswer', {
  Type: [1, 'int32'], RequestId: [2, 'int32'], TrySetKeyValue: [3, 'Written'], TryGetKeyValue: [5, 'Got'],
  StartTransaction: [13, 'Started'],
});
const LockCall = message('LockCall', { Type: [1, 'int32'], RequestId: [2, 'int32'], TryLock: [3, 'Lock'], Unlock: [4, 'Unlock'] });
const LockAnswer = message('LockAnswer', {
  Type: [1, 'int32'], RequestId: [2, 'int32'], TryLock: [3, 'Locked'], Unlock: [4, 'Locked'],
});

function service(name, methods) {
  const all = {};
  for (const [method, [asked, told, isStream = false]] of Object.entries(methods))
    all[method] = {
      path: `/${name}/${method}`, requestStream: isStream, responseStream: isStream,
      requestSerialize: (value) => Buffer.from(asked.encode(asked.create(value)).finish()),
      requestDeserialize: (bytes) => asked.decode(bytes),
      responseSerialize: (value) => Buffer.from(told.encode(value).finish()),
      responseDeserialize: (bytes) => told.toObject(told.decode(bytes), { longs: Number, defaults: true }),
    };
  return new (grpc.makeGenericClientConstructor(all, name))(process.argv[2], grpc.credentials.createInsecure());
}

const keys = service('KeyValuer', {
  TrySetKeyValue: [Set, Written], TryGetKeyValue: [Get, Got], TryExistsKeyValue: [Get, Exists],
  TryExtendKeyValue: [Extend, Written], TryDeleteKeyValue: [Delete, Written], GetByBucket: [Bucket, Listed],
  ScanAllByPrefix: [Scan, Scanned], StartTransaction: [Start, Started], BatchClientKeyValueRequests: [KeyCall, KeyAnswer, true],
});
const locks = service('Locker', {
  TryLock: [Lock, Locked], Unlock: [Unlock, Locked], BatchClientLockRequests: [LockCall, LockAnswer, true],
});
const ask = (client, method, value) =>
  new Promise((resolve, reject) => client[method](value, (failure, told) => (failure ? reject(failure) : resolve(told))));

// Sends items at once, and returns their answers by number.
async function askInStream(client, method, items) {
  const stream = client[method]();
  // The C# client waits for the head before it sends anything.
  await new Promise((resolve, reject) => stream.once('metadata', resolve).once('error', reject));
  const told = new Map();
  const done = new Promise((resolve, reject) =>
    stream.on('error', reject).on('end', () => reject(new Error('the stream has ended'))).on('data', (answer) => {
      assert(!told.has(answer.RequestId));
      told.set(answer.RequestId, answer);
      if (told.size === items.length) resolve();
    }));
  for (const item of items) stream.write(item);
  await done;
  stream.removeAllListeners('end').end();
  return told;
}

async function main() {
  const space = `grpc-${process.pid}-${Date.now()}`, Key = `${space}/a`, persistent = { Durability: 1 }, newest = { Revision: -1 };
  const set = (value, more = {}) => ask(keys, 'TrySetKeyValue', { Key, Value: Buffer.from(value), ...persistent, ...more });
  const get = (more = newest) => ask(keys, 'TryGetKeyValue', { Key, ...persistent, ...more });

  const first = await set('1', { ExpiresMs: 60000 });
  assert.deepStrictEqual([first.Type, first.Revision], [0, 0]);
  const got = await get();
  assert.deepStrictEqual([got.Type, got.Value.toString(), got.Revision], [3, '1', 0]);
  assert(got.ExpiresPhysical > Date.now() && got.LastModifiedPhysical === first.LastModifiedPhysical);

  assert.strictEqual((await set('2', { Flags: 8 })).Type, 1);
  assert.strictEqual((await set('2', { Flags: 16, CompareValue: Buffer.from('1') })).Revision, 1);
  assert.strictEqual((await set('3', { Flags: 32, CompareRevision: 0 })).Type, 1);
  assert.strictEqual((await set('3', { Flags: 32, CompareRevision: 1 })).Type, 0);
  assert.strictEqual((await get({ Revision: 0 })).Value.toString(), '1');
  const then = { ReadTimestampPhysical: first.LastModifiedPhysical, ReadTimestampCounter: first.LastModifiedCounter };
  assert.strictEqual((await get({ ...newest, ...then })).Value.toString(), '1');
  assert.strictEqual((await ask(keys, 'TryExistsKeyValue', { Key, ...persistent, ...newest })).Type, 10);
  assert.strictEqual((await ask(keys, 'TryExtendKeyValue', { Key, ExpiresMs: 5000, ...persistent })).Type, 2);

  assert.deepStrictEqual((await ask(keys, 'GetByBucket', { PrefixKey: space, ...persistent })).Items.map((one) => one.Key), [Key]);
  const scanned = await ask(keys, 'ScanAllByPrefix', { PrefixKey: space, ...persistent });
  assert.deepStrictEqual([scanned.Type, scanned.Items[0].Value.toString()], [3, '3']);
  assert.strictEqual((await ask(keys, 'TryDeleteKeyValue', { Key, ...persistent })).Type, 4);
  assert.strictEqual((await get()).Type, 103);
  assert.strictEqual((await ask(keys, 'StartTransaction', { CoordinatorKey: 'a' })).Type, 0);

  const items = [];
  for (let i = 1; i <= 3000; ++i)
    items.push({ Type: 1, RequestId: i, TrySetKeyValue: { Key: `${space}/${i % 50}`, Value: Buffer.from(`${i}`), ...persistent } });
  items.push({ Type: 11, RequestId: 3001, StartTransaction: { CoordinatorKey: 'a' } });
  const told = await askInStream(keys, 'BatchClientKeyValueRequests', items);
  assert(items.slice(0, 3000).every((item) => told.get(item.RequestId).TrySetKeyValue.Type === 0));
  assert.strictEqual(told.get(3001).StartTransaction.Type, 0);

  const lock = { Resource: space, Owner: Buffer.from('me'), ExpiresMs: 20000 };
  const held = (await askInStream(locks, 'BatchClientLockRequests', [{ Type: 1, RequestId: 1, TryLock: lock }])).get(1).TryLock;
  assert.strictEqual(held.Type, 0);
  assert.strictEqual((await ask(locks, 'TryLock', { ...lock, Owner: Buffer.from('other') })).Type, 1);
  assert.strictEqual((await ask(locks, 'TryLock', lock)).FencingToken, held.FencingToken);
  assert.strictEqual((await ask(locks, 'Unlock', { Resource: space, Owner: Buffer.from('other') })).Type, 103);
  assert.strictEqual((await ask(locks, 'Unlock', lock)).Type, 3);
  keys.close();
  locks.close();
}

main().catch((reason) => {
  console.error(reason);
  process.exit(1);
});
