// A live local copy of the keys under a prefix.

/** @import { Change } from './answers.js' */
/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */
/** @import { Instant } from './timing.js' */

import { Entry } from './answers.js';
import { checkFunction, refuseUnknown } from './arguments.js';
import { InvalidArgument, Unauthenticated, Unavailable } from './errors.js';
import { Feed, shortHeartbeat } from './feed.js';
import { Listener } from './listener.js';
import { asyncDispose } from './platform.js';
import { after, clearTimeout, elapsed, instant, keepAlive, onAbort, sleep } from './timing.js';

// A healthy cluster confirms the copy at each heartbeat, with news that may be a heartbeat old.
const currentAgeMax = 3 * shortHeartbeat;

export class Mirror {
  /** @type {Map<string, Entry>} */
  #entries = new Map();
  /** Whether an iterator may be reading the entries. The next batch then goes into a copy. */
  #isShared = false;
  /** The changes of the batch that is arriving. @type {Change[]} */
  #batch = [];
  /** @type {{ at: Instant, age: number } | null} */
  #confirmed = null;
  #isCutOff = false;
  /** Whether the program has received the mirror, so that onChange can refer to it. */
  #isHandedOver = false;
  /** @type {Error | null} */
  #error = null;
  #stop = new AbortController();
  #listener;

  /** @param {Api.MirrorOptions['onChange']} onChange */
  constructor(onChange) {
    this.#listener = onChange && new Listener(onChange.bind(this));
  }

  /** @param {Core} core @param {string} prefix @param {Api.MirrorOptions} options @returns {Promise<Mirror>} */
  static async load(core, prefix, { ephemeral, etcd, onChange, timeout = core.timeout, signal, ...others }) {
    refuseUnknown(others);
    if (typeof prefix !== 'string') throw new InvalidArgument('the prefix is not a string; give "" for all keys');
    if (onChange !== undefined) checkFunction('onChange', onChange);
    signal?.throwIfAborted();
    const mirror = new Mirror(onChange);
    const stop = mirror.#stop;
    const letProgramEnd = keepAlive();
    onAbort(stop.signal, letProgramEnd);
    onAbort(stop.signal, core.hold(() => {
      mirror.#listener?.close();
      stop.abort(new Unavailable('the client was closed during the load'));
    }));
    const forget = onAbort(signal, () => stop.abort(signal?.reason));
    await mirror.#follow(core, { things: [['prefix', prefix]], query: { ephemeral, etcd }, timeout }).finally(forget);
    // Without a callback, nothing can happen in a program that has only the mirror left.
    if (!onChange) letProgramEnd();
    return mirror;
  }

  /**
   * Resolves once the copy is loaded.
   * @param {Core} core @param {Pick<import('./feed.js').Wanted, 'things' | 'query' | 'timeout'>} wanted @returns {Promise<void>}
   */
  #follow(core, wanted) {
    return new Promise((resolve, reject) => {
      const { signal } = this.#stop;
      /** The cluster has failed during the load. @type {import('./timing.js').Timer | undefined} */
      let stalled;
      const goOn = () => {
        clearTimeout(stalled);
        stalled = undefined;
      };
      const giveUp = async () => {
        const timer = stalled;
        const isHeldBack = await feed.isHeldBack(signal);
        if (stalled !== timer) return;
        if (isHeldBack) stalled = after(shortHeartbeat, giveUp);
        else this.#stop.abort(new Unavailable('the cluster stopped answering while the mirror was loading'));
      };
      onAbort(signal, goOn);
      const feed = new Feed(core, { ...wanted, state: true, since: null, heartbeat: shortHeartbeat }, {
        change: change => {
          goOn();
          this.#batch.push(change);
        },
        complete: () => this.#apply(),
        room: () => (this.#confirmed && !this.#isHandedOver ? sleep(0).then(() => { this.#isHandedOver = true; }) : this.#listener?.room()),
        current: (_, age) => {
          goOn();
          this.#confirmed = { at: instant(), age };
          this.#isCutOff = false;
          this.#error = null;
          resolve();
        },
        waiting: () => {
          this.#isCutOff = true;
          if (!this.#confirmed) stalled ??= after(wanted.timeout, giveUp);
        },
      });
      this.#outlastRefusals(core, feed).catch(error => {
        if (!signal.aborted) this.#error = error;
        this.#stop.abort();
        reject(error);
      });
    });
  }

  /**
   * A password is revoked before its file is replaced, so that refusal stops the mirror only until then.
   * @param {Core} core @param {Feed} feed
   */
  async #outlastRefusals(core, feed) {
    for (const { signal } = this.#stop; ;) {
      try {
        return await feed.run(signal);
      } catch (error) {
        if (!(error instanceof Unauthenticated && this.#confirmed && core.hasPasswordFile)) throw error;
        this.#error = error;
        this.#isCutOff = true;
      }
      await core.passwordReplaced(signal);
    }
  }

  #apply() {
    const changes = this.#batch;
    if (changes.length === 0) return;
    this.#batch = [];
    if (this.#isShared) this.#entries = new Map(this.#entries);
    this.#isShared = false;
    for (const change of changes) {
      const { key, value, revision, modified, expires } = change;
      if (change.kind === 'deleted' || change.kind === 'expired') this.#entries.delete(key);
      else this.#entries.set(key, new Entry(key, value ?? new Uint8Array(), revision ?? 0, modified ?? 0n, expires));
      // For the program, a key of a state that was read again has been set.
      if (change.kind === 'is') change.kind = 'set';
    }
    if (this.#isHandedOver) this.#listener?.tell(changes);
  }

  /** An iterator sees one state, even if the program awaits something between its items. */
  get #snapshot() {
    this.#isShared = true;
    return this.#entries;
  }

  get isCurrent() {
    return !this.#stop.signal.aborted && !this.#isCutOff && this.age <= currentAgeMax;
  }

  get age() {
    return this.#confirmed ? elapsed(this.#confirmed.at) + this.#confirmed.age : Infinity;
  }

  get error() {
    return this.#error;
  }

  get size() {
    return this.#entries.size;
  }

  /** @param {string} key @returns {Api.Entry | undefined} */
  get(key) {
    return this.#entries.get(key);
  }

  /** @param {string} key */
  has(key) {
    return this.#entries.has(key);
  }

  /** @returns {IterableIterator<string>} */
  keys() {
    return this.#snapshot.keys();
  }

  /** @returns {IterableIterator<Api.Entry>} */
  values() {
    return this.#snapshot.values();
  }

  /** @returns {IterableIterator<[string, Api.Entry]>} */
  entries() {
    return this.#snapshot.entries();
  }

  [Symbol.iterator]() {
    return this.entries();
  }

  /** @returns {Record<string, unknown>} */
  toJSON() {
    return Object.fromEntries(this.#entries);
  }

  async close() {
    this.#listener?.close();
    this.#stop.abort();
  }

  [asyncDispose]() {
    return this.close();
  }
}
