// Watches: they begin at the call, and keep a bounded number of changes until the program reads them.

/** @import { Core } from './core.js' */
/** @import { Wanted } from './feed.js' */
/** @import * as Api from './kahuna.js' */

import { Change } from './answers.js';
import { checkExact, refuseUnknown } from './arguments.js';
import { InvalidArgument } from './errors.js';
import { Feed, shortHeartbeat } from './feed.js';
import { asyncDispose } from './platform.js';
import { after, clearTimeout, ignore, keepAlive, onAbort } from './timing.js';

export const changesMax = 1000;
export const bytesMax = 4 << 20;
const unreadMax = 2000;

/** @param {Change} change */
export const bytesOf = change => change.key.length + (change.value?.length ?? 0) + (change.previous?.value.length ?? 0);

/** Passes the changes of a feed to the program. It does not refer to its Watch, so that a dropped one can be collected. */
class Inbox {
  #core;
  #feed;
  #stop = new AbortController();
  /** @type {Change[]} */
  #changes = [];
  #bytes = 0;
  /** The calls of next() that wait. @type {PromiseWithResolvers<Change | undefined>[]} */
  #readers = [];
  /** The error that the program has yet to see. @type {{ error: unknown } | null} */
  #failure = null;
  /** @type {{ error: unknown } | null} */
  #startFailure = null;
  /** @type {PromiseWithResolvers<void>} */
  #beginning = Promise.withResolvers();
  #hasBegun = false;
  /** Lets the feed go on. @type {PromiseWithResolvers<void> | null} */
  #room = null;
  #waits = 0;
  #letProgramEnd = ignore;
  /** @type {import('./timing.js').Timer | undefined} */
  #unread;
  #isParked = false;
  #isCutOff = false;
  #isDropped = false;
  #forget = ignore;

  /** @param {Core} core @param {Wanted} wanted @param {{ current?: boolean, waiting?: boolean, signal?: AbortSignal }} options */
  constructor(core, wanted, { current, waiting, signal }) {
    this.#core = core;
    core.waitForWatch(this.#beginning.promise);
    this.#feed = new Feed(core, wanted, {
      change: change => this.#put(change),
      current: modified => {
        this.#isCutOff = false;
        if (!current) return;
        if (this.#changes.at(-1)?.kind === 'current') this.#changes.pop();
        this.#put(new Change({ kind: 'current', modified }));
      },
      waiting: () => {
        if (waiting && !this.#isCutOff) this.#put(new Change({ kind: 'waiting' }));
        this.#isCutOff = true;
      },
      begun: () => this.#noteBegun(),
      room: () => {
        if (!this.#isFull) return undefined;
        // The rest of a long state cannot arrive before the program reads, which may first wait for the beginning.
        this.#noteBegun();
        this.#room = Promise.withResolvers();
        return this.#room.promise;
      },
    });
    // Changes that were received remain readable after the feed has ended, until the watch is closed.
    const forget = core.hold(() => this.close());
    const forgetSignal = onAbort(signal, () => this.close({ error: signal?.reason }));
    this.#forget = () => {
      forget();
      forgetSignal();
    };
    if (this.#stop.signal.aborted) this.#forget();
    else this.#feed.run(this.#stop.signal).then(() => this.#end(null), error => this.#end({ error }));
  }

  get #isFull() {
    return this.#isParked || this.#changes.length >= changesMax || this.#bytes >= bytesMax;
  }

  async ready() {
    await this.#waitFor(this.#beginning.promise);
    if (this.#startFailure) throw this.#startFailure.error;
  }

  /** Returns the next change, or undefined after the last one. @returns {Promise<Change | undefined>} */
  next() {
    const change = this.#changes.shift();
    if (change) this.#bytes -= bytesOf(change);
    this.#isParked = false;
    if (!this.#isFull) this.#room?.resolve();
    if (change) return this.#waitFor(Promise.resolve(change));
    /** @type {PromiseWithResolvers<Change | undefined>} */
    const reader = Promise.withResolvers();
    this.#readers.push(reader);
    if (this.#stop.signal.aborted) this.#dismissReaders();
    return this.#waitFor(reader.promise);
  }

  /** Ends the watch, and discards what was not read. @param {{ error: unknown } | null} failure */
  close(failure = null) {
    this.#changes = [];
    this.#failure = failure;
    this.#end(failure);
    this.#dismissReaders();
  }

  /** Ends the watch once the calls that wait have their answers. */
  drop() {
    this.#isDropped = true;
    if (this.#waits === 0) this.close();
  }

  /** @param {Change} change */
  #put(change) {
    if (change.kind !== 'waiting') this.#isCutOff = false;
    const reader = this.#readers.shift();
    if (reader) return reader.resolve(change);
    this.#changes.push(change);
    this.#bytes += bytesOf(change);
  }

  #noteBegun() {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#beginning.resolve();
    this.#parkLater();
  }

  /** @param {{ error: unknown } | null} failure */
  #end(failure) {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    this.#failure = failure;
    if (!this.#hasBegun) this.#startFailure = failure;
    this.#noteBegun();
    clearTimeout(this.#unread);
    if (this.#changes.length === 0) this.#dismissReaders();
  }

  #dismissReaders() {
    this.#forget();
    for (const { resolve, reject } of this.#readers.splice(0)) {
      this.#failure ? reject(this.#failure.error) : resolve(undefined);
      this.#failure = null;
    }
  }

  /** A watch keeps the program alive only while the program waits for it. @template T @param {Promise<T>} promise */
  async #waitFor(promise) {
    if (this.#waits++ === 0) this.#letProgramEnd = keepAlive();
    clearTimeout(this.#unread);
    try {
      return await promise;
    } finally {
      if (--this.#waits === 0) this.#letProgramEnd();
      if (this.#isDropped) this.drop();
      this.#parkLater();
    }
  }

  // A request of node's fetch keeps the program alive. So such a watch gives up its connection while it is not read.
  #parkLater() {
    clearTimeout(this.#unread);
    if (!this.#core.keepsAlive || this.#waits > 0 || !this.#hasBegun || this.#stop.signal.aborted) return;
    this.#unread = after(unreadMax, () => {
      this.#isParked = true;
      this.#feed.disconnect();
    }, true);
  }
}

const dropped = new FinalizationRegistry((/** @type {Inbox} */ inbox) => inbox.drop());

/**
 * An asynchronous generator whose work begins before its first next().
 * @template T
 */
export class Watch {
  #inbox;
  #convert;

  /** @param {Inbox} inbox @param {(change: Change) => T | undefined} convert A change for which it returns undefined is left out. */
  constructor(inbox, convert) {
    this.#inbox = inbox;
    this.#convert = convert;
    dropped.register(this, inbox);
  }

  ready() {
    return this.#inbox.ready();
  }

  /** @returns {Promise<IteratorResult<T, void>>} */
  async next() {
    for (let change; (change = await this.#inbox.next());) {
      const value = this.#convert(change);
      if (value !== undefined) return { value, done: false };
    }
    return { value: undefined, done: true };
  }

  /** @param {void | PromiseLike<void>} [value] @returns {Promise<IteratorResult<T, void>>} */
  async return(value) {
    this.#inbox.close();
    return { value: await value, done: true };
  }

  /** @param {unknown} error @returns {Promise<IteratorResult<T, void>>} */
  async throw(error) {
    this.#inbox.close();
    throw error;
  }

  async close() {
    this.#inbox.close();
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  [asyncDispose]() {
    return this.close();
  }
}

/** @template T @param {Core} core @param {Api.WatchOptions} options @param {(change: Change) => T | undefined} convert */
export function startWatch(core, options, convert) {
  const { key, bucket, prefix, lock, state = false, since = null, current, waiting, timeout = core.timeout, signal, ...rest } = options;
  const { previous, latest, ephemeral, etcd, limit, for: duration, ...others } = rest;
  refuseUnknown(others);
  const things = Object.entries({ key, bucket, prefix, lock })
    .flatMap(([kind, names]) => [names ?? []].flat().map(name => /** @type {[string, string]} */ ([kind, name])));
  if (things.length === 0) throw new InvalidArgument('nothing to watch; give key, bucket, prefix or lock');
  const wanted = {
    things, state, timeout,
    since: since === null ? null : String(checkExact('since', since)),
    query: { previous, latest, ephemeral, etcd, limit, for: duration },
    // A program that wants to know when the watch is cut off learns it sooner.
    heartbeat: waiting ? shortHeartbeat : undefined,
  };
  return new Watch(new Inbox(core, wanted, { current, waiting, signal }), convert);
}
