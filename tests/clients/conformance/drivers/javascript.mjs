// The driver of the JavaScript client (../README.md). Argument: the client's kahuna.js.
import { once } from 'node:events';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';

const { connect, KahunaError, op: operation } = await import(pathToFileURL(process.argv[2]));

const clients = new Map();
const held = new Map();
const running = new Map();

const say = line => process.stdout.write(`${JSON.stringify(line)}\n`);

const errorOf = error => ({ code: error.code ?? error.name, applied: error.applied ?? 'unknown', message: error.message });
const entryOf = entry => entry && { key: entry.key, value: entry.text, revision: entry.revision, modified: `${entry.modified ?? 0}` };
const writtenOf = ({ done, revision, modified }) => ({ done, revision, modified: `${modified ?? 0}` });
const leaderOf = leader => leader && { value: leader.value, token: `${leader.token}` };

/** The options that are given. */
const given = options => Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));

/** A call under way, with the lines that the runner sends to it. */
class Running {
  #lines = [];
  #wake = () => {};
  #abort = new globalThis.AbortController();
  signal = this.#abort.signal;

  constructor(id) {
    this.id = id;
  }

  put(line) {
    if (line.cancel) this.#abort.abort();
    this.#lines.push(line);
    this.#wake();
  }

  async take() {
    while (this.#lines.length === 0) await new Promise(resolve => (this.#wake = resolve));
    return this.#lines.shift();
  }

  tell(event, data = null) {
    say({ id: this.id, event, data });
  }
}

const conditionsOf = call =>
  given({ ifAbsent: call.if_absent, ifPresent: call.if_present, ifValue: call.if_value, ifRevision: call.if_revision });

// The package's `op` may stand in for the transaction.
const steps = {
  get: (t, { key }) => t.get(key),
  set: (t, step) => t.set(step.key, step.value, conditionsOf(step)),
  add: (t, { key, by, min }) => t.add(key, by, { min }),
  list: (t, { bucket }) => t.list({ bucket }),
  require: (t, step) => t.require(held.get(step.held)),
};
const resultOf = ({ op }, result) => (op === 'get' ? entryOf(result) : op === 'list' ? result.map(entryOf) : op === 'add' ? result : null);

async function transact(db, { locking, timeout_ms: timeout }, own) {
  const raised = new Error('the body failed on purpose');
  const body = async t => {
    own.tell('attempt');
    for (;;) {
      const order = await own.take();
      if (order.then === 'raise') throw raised;
      const calls = order.steps.map(step => steps[step.op](t, step));
      if (order.then === 'return') return;
      try {
        const results = await Promise.all(calls);
        own.tell('results', order.steps.map((step, place) => resultOf(step, results[place])));
      } catch (error) {
        if (order.then !== 'catch' || !(error instanceof KahunaError)) throw error;
        own.tell('caught', errorOf(error));
      }
    }
  };
  try {
    await db.transaction(body, { locking, timeout });
    return 'committed';
  } catch (error) {
    if (error === raised) return 'raised';
    throw error;
  }
}

function hold(id, lock) {
  held.set(id, lock);
  return `${lock.token}`;
}

const operations = {
  connect: (_, { id, addresses, timeout_ms: timeout, user, password, password_file: passwordFile, ca }) =>
    void clients.set(id, connect(addresses, { timeout, user, password, passwordFile, ca })),
  close: db => db.close(),
  get: async (db, { key }) => entryOf(await db.get(key)),
  set: async (db, call) => writtenOf(await db.set(call.key, call.value, conditionsOf(call))),
  delete: async (db, { key }) => writtenOf(await db.delete(key)),
  add: (db, { key }) => db.add(key),
  async list(db, { bucket, prefix }) {
    const entries = [];
    for await (const entry of db.list(given({ bucket, prefix }))) entries.push(entryOf(entry));
    return entries;
  },
  history: async (db, { key }) => (await db.history(key)).length,
  keep: async (db, { key, value }) => void await (await db.keep(key, value)).end(),
  locks: async db => (await db.locks()).length,
  sessions: async db => (await db.sessions()).length,
  command: (db, { text }) => db.command(text),
  transaction: transact,
  async run_and_commit(db, call, { signal }) {
    const results = await db.runAndCommit(call.steps.map(step => steps[step.op](operation, step)), { signal });
    return call.steps.map((step, place) => resultOf(step, results[place]));
  },
  script: (db, { text, parameters }, { signal }) => db.script(text, parameters, { signal }),
  async watch(db, { bucket, prefix, state, current, ready }, own) {
    const changes = db.watch(given({ bucket, prefix, state, current, signal: own.signal }));
    if (ready) await changes.ready();
    own.tell('begun');
    for await (const change of changes) own.tell('change', { ...entryOf(change), kind: change.kind });
  },
  async mirror(db, { prefix }, own) {
    let copy = null;
    const tellState = () => copy && own.tell('state', { is_current: copy.isCurrent, entries: [...copy.values()].map(entryOf) });
    copy = await db.mirror(prefix, { onChange: tellState });
    own.tell('begun');
    do tellState();
    while ((await own.take()).read);
    await copy.close();
  },
  async listen(db, { prefix }, own) {
    let resume;
    const onChange = ([{ text }]) => {
      own.tell('called', text);
      if (text === 'throw') throw new Error('the callback failed on purpose');
      if (text === 'escape') throw undefined;
      if (text === 'cancel') return Promise.reject(globalThis.AbortSignal.abort().reason);
      return text === 'block' && new Promise(resolve => (resume = resolve));
    };
    const copy = await db.mirror(prefix, { onChange });
    own.tell('begun');
    while ((await own.take()).resume) resume();
    await copy.close();
  },
  lock: async (db, { id, name, value: note, wait_ms: wait, expires_ms: expires, shared }, { signal }) =>
    hold(id, await db.lock(name, given({ note, wait, expires, shared, signal }))),
  campaign: async (db, call, { signal }) =>
    hold(call.id, await db.election(call.name, call.value).campaign({ wait: call.wait_ms, signal })),
  is_sure: (_, call) => held.get(call.held).isSure,
  async await_loss(_, call) {
    const { signal } = held.get(call.held);
    if (!signal.aborted) await once(signal, 'abort');
    return true;
  },
  unlock: (_, call) => held.get(call.held).release(),
  leader: async (db, { name }) => leaderOf(await db.election(name).leader()),
  async observe(db, { name }, own) {
    for await (const leader of db.election(name).observe({ signal: own.signal })) own.tell('leader', leaderOf(leader));
  },
};

async function answer(call) {
  const own = new Running(call.id);
  running.set(call.id, own);
  try {
    say({ id: call.id, result: (await operations[call.op](clients.get(call.client), call, own)) ?? null });
  } catch (error) {
    say({ id: call.id, error: { ...errorOf(error), ...(error === own.signal.reason && { code: 'cancelled' }) } });
  }
}

say({ protocol: 'http', cancels: ['run_and_commit', 'script', 'lock', 'campaign'], has_mirror: true, retries_after_close: true });
createInterface({ input: process.stdin }).on('line', text => {
  const line = JSON.parse(text);
  if ('to' in line) running.get(line.to).put(line);
  else answer(line);
});
