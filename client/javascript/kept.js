// Keys that exist as long as the program runs.

/** @import { Answer } from './answers.js' */
/** @import { Core, Request } from './core.js' */
/** @import * as Api from './kahuna.js' */
/** @import { Lease, OwnSession } from './sessions.js' */

import { Entry, jsonOf, toBytes } from './answers.js';
import { optionsOf, pathOf, refuseUnknown } from './arguments.js';
import { Cleanup } from './cleanup.js';
import { Lost, isLostAtNode, mayBeApplied } from './errors.js';
import { writeKey } from './keys.js';
import { lastingNumbers } from './numbers.js';
import { asyncDispose } from './platform.js';
import { Pauses, ignore, instant, keepAlive, now, onAbort, until } from './timing.js';

/** Sets a key in the client's session, and again in its successor after a loss. */
class Keeper {
  #core;
  #own;
  /** @type {Lease | undefined} */
  #lease;
  #leave = ignore;
  /** The answer to the last write that is known to be applied. @type {Answer | undefined} */
  #written;
  /** Whether a later write may have been applied too. */
  #isUncertain = false;
  /** @type {Promise<unknown>} */
  #setting = Promise.resolve();
  #stopped = new AbortController();
  #closed = new AbortController();
  #deletion;

  /** @param {Core} core @param {OwnSession} own @param {string} key @param {Uint8Array<ArrayBuffer>} value */
  constructor(core, own, key, value) {
    this.#core = core;
    this.#own = own;
    this.key = key;
    this.value = value;
    const forget = core.hold(() => {
      this.#closed.abort(new Lost(`the client was closed while it set ${key}`));
      this.forsake();
    });
    this.#deletion = new Cleanup({
      attempt: how => this.#delete(how),
      isNeeded: () => this.#lease?.over.aborted === false,
      whenOver: () => {
        this.#leave();
        forget();
      },
    });
  }

  get stopped() {
    return this.#stopped.signal;
  }

  /** @param {AbortSignal} [signal] */
  async start(signal) {
    try {
      await until(this.#setting = this.#set(), signal);
      this.stopped.throwIfAborted();
    } catch (error) {
      this.#stop();
      this.#deletion.runInBackground();
      throw error;
    }
    onAbort(this.stopped, keepAlive());
    this.#keepSet().catch(ignore);
  }

  /** @param {AbortSignal} [signal] */
  end(signal) {
    this.#stop();
    return this.#deletion.run(signal);
  }

  /** Stops without deleting the key, which something else takes care of. */
  forsake() {
    this.#stop();
    this.#deletion.skip();
  }

  #stop() {
    this.#stopped.abort(new Lost(`${this.key} is not kept any more`));
  }

  // A write that is under way is not cancelled, because the deletion needs its revision.
  async #set() {
    const deadline = now() + this.#core.timeout;
    for (let isLast = false; ; isLast = true) {
      const lease = await this.#own.current(this.stopped, deadline);
      this.stopped.throwIfAborted();
      const from = instant();
      try {
        this.#leave();
        this.#leave = lease.use();
        this.#lease = lease;
        const query = { session: lease.id };
        const write = { key: this.key, value: this.value, query, timeout: deadline - now(), signal: this.#closed.signal };
        this.#written = await writeKey(this.#core, { op: 'set', ...write }, { lane: 'holdings' });
        this.#isUncertain = false;
        return lease.attach(this.#written.part, from);
      } catch (error) {
        if (mayBeApplied(error)) {
          this.#isUncertain = true;
          lease.expectPart();
        }
        if (isLostAtNode(error)) lease.refused();
        if (!(error instanceof Lost) || isLast) throw error;
      }
    }
  }

  async #keepSet() {
    for (;;) {
      /** @type {PromiseWithResolvers<void>} */
      const { promise: lost, resolve } = Promise.withResolvers();
      const forget = onAbort(this.#lease?.over, resolve);
      await until(lost, this.stopped).finally(forget);
      const pauses = new Pauses(this.stopped);
      do await pauses.take();
      while (!await (this.#setting = this.#set()).then(() => true, () => false));
    }
  }

  /** Deletes the key unless another program has set it since. @param {Partial<Request>} how */
  async #delete(how) {
    const deadline = now() + this.#core.timeout;
    await this.#setting.catch(ignore);
    if (!this.#written && !this.#isUncertain) return;
    // A key that has ended with its session may begin again at the same revision.
    const isKnown = !this.#isUncertain && (this.#lease?.left ?? 0) > 0;
    const revision = isKnown ? this.#written?.revision : await this.#ownRevision({ ...how, timeout: deadline - now() });
    if (revision === undefined) return;
    const conditions = { cmprev: String(revision) };
    const timeout = deadline - now();
    await writeKey(this.#core, { op: 'delete', key: this.key, conditions, query: {}, timeout }, { ...how, numbers: lastingNumbers });
  }

  /** Reads the key, and returns its revision if this program has written it. @param {Partial<Request>} how */
  async #ownRevision(how) {
    const headers = { Accept: 'application/json' };
    const found = await this.#core.ask({ ...how, path: pathOf('keys', this.key), headers, expected: ['found', 'not found'] });
    if (found.status !== 'found') return undefined;
    const { value, revision } = Entry.of(found);
    const isSame = value.length === this.value.length && value.every((byte, at) => byte === this.value[at]);
    return found.modified === this.#written?.modified || (this.#isUncertain && found.session && isSame) ? revision : undefined;
  }
}

/** A key that exists as long as this program runs. It is set again after its session was lost. */
export class Kept {
  #keeper;

  /** @param {Keeper} keeper */
  constructor(keeper) {
    this.#keeper = keeper;
    this.key = keeper.key;
    /** @type {Uint8Array} */
    this.value = keeper.value;
  }

  /** @param {Api.Cancellable} [options] */
  async end(options) {
    const { signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    await this.#keeper.end(signal);
  }

  toJSON() {
    return jsonOf(this);
  }

  [asyncDispose]() {
    return this.end();
  }
}

/** The kept keys of a client. */
export class KeptKeys {
  #core;
  #own;
  /** @type {Map<string, Keeper>} */
  #keepers = new Map();

  /** @param {Core} core @param {OwnSession} own */
  constructor(core, own) {
    this.#core = core;
    this.#own = own;
  }

  /** @param {string} key @param {Api.Value} value @param {Api.Cancellable} options */
  async keep(key, value, { signal, ...others }) {
    refuseUnknown(others);
    pathOf('keys', key);
    signal?.throwIfAborted();
    const keeper = new Keeper(this.#core, this.#own, key, toBytes(value));
    await keeper.start(signal);
    // After a loss, only the newest value of a key is set again.
    this.#keepers.get(key)?.forsake();
    this.#keepers.set(key, keeper);
    onAbort(keeper.stopped, () => this.#keepers.delete(key));
    return new Kept(keeper);
  }
}
