// Sessions, which are renewed automatically.
//
// A session has a part in each partition where it has a key or a lock, and each part expires by itself. A request that attaches
// something renews only its own part.

/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */
/** @import { Instant } from './timing.js' */

import { optionsOf, refuseUnknown } from './arguments.js';
import { Cleanup } from './cleanup.js';
import { json } from './core.js';
import { InvalidArgument, Lost, isLostAtNode } from './errors.js';
import { Numbers } from './numbers.js';
import { asyncDispose } from './platform.js';
import { elapsed, ignore, instant, keepAlive, now, onAbort, sleep, until } from './timing.js';

export const usualTtl = 10_000;
const searchDelayMax = 2000;

/** The client's side of a session. */
export class Lease {
  /** Claims are numbered within their session. */
  numbers = new Numbers();
  #core;
  #isOwn;
  /** When each part was last renewed, at the earliest. @type {Map<string, Instant>} */
  #parts = new Map();
  #over = new AbortController();
  #ending;
  #endedAt = 0;
  #forget;
  #uses = 0;
  #isStarted = false;
  #wasUsedLately = false;
  #isRetired = false;
  /** @type {'no' | 'due' | 'under way'} */
  #search = 'no';
  #keepsAlive = false;

  /** @param {Core} core @param {string} id @param {number} ttl @param {boolean} isOwn It ends by itself when nothing uses it. */
  constructor(core, id, ttl, isOwn) {
    this.#core = core;
    this.id = id;
    this.ttl = ttl;
    this.#isOwn = isOwn;
    this.#forget = core.hold(() => this.end());
    this.#ending = new Cleanup({
      attempt: async how => {
        if (this.#isStarted) await core.ask({ ...how, method: 'DELETE', path: this.#path, expected: ['ended'] });
      },
      // After an outage, a new leader gives the session its whole TTL again.
      isNeeded: () => now() < this.#endedAt + 2 * ttl,
      whenOver: this.#forget,
    });
  }

  /** @param {Core} core @param {number} ttl @param {boolean} isOwn @param {AbortSignal} [signal] */
  static async open(core, ttl, isOwn, signal) {
    const answer = await core.ask({ method: 'POST', path: '/v1/sessions', query: { ttl }, expected: ['open'], lane: 'holdings', signal });
    return new Lease(core, answer.session, answer.ttl_ms, isOwn);
  }

  get #path() {
    return `/v1/sessions/${this.id}`;
  }

  /** Aborts when the session was lost or ended. */
  get over() {
    return this.#over.signal;
  }

  /** Whether new keys and locks may be attached. */
  get isUsable() {
    return !this.over.aborted && !this.#isRetired;
  }

  /** The ms for which all parts certainly live. */
  get left() {
    if (this.over.aborted) return 0;
    let left = this.ttl;
    for (const renewed of this.#parts.values()) left = Math.min(left, this.ttl - elapsed(renewed));
    return left;
  }

  /** Notes that something is attached, or is about to be. Returns the function that ends this use. */
  use() {
    this.over.throwIfAborted();
    if (!this.#isStarted) this.#renewAlways().catch(ignore);
    this.#isStarted = this.#wasUsedLately = true;
    this.#uses++;
    let isUsed = true;
    return () => {
      if (isUsed) this.#uses--;
      isUsed = false;
    };
  }

  /** Keeps the program alive until the session is over. */
  keepAlive() {
    if (!this.#keepsAlive) onAbort(this.over, keepAlive());
    this.#keepsAlive = true;
  }

  /** Notes the part of an answer, whose request was made at `from`. @param {string | undefined} part @param {Instant} from */
  attach(part, from) {
    if (part && from.at >= (this.#parts.get(part)?.at ?? -Infinity)) this.#parts.set(part, from);
  }

  /**
   * Notes the part that records a refused claim. The refusal need not have renewed it, and a new one has the usual TTL.
   * @param {string | undefined} part @param {Instant} from
   */
  adopt(part, from) {
    if (!part || this.#parts.has(part)) return;
    this.#parts.set(part, from);
    if (this.ttl > usualTtl) this.renew(true).catch(ignore);
  }

  /**
   * Notes that a write with an unknown outcome may have opened a part. If that part expired, its partition would refuse the session.
   * So the client soon asks all partitions for their parts.
   */
  expectPart() {
    const isSearching = this.#search !== 'no';
    this.#search = 'due';
    if (!isSearching) this.#searchParts().catch(ignore);
  }

  /**
   * Notes that a partition has refused the session as lost. That may concern a part in which nothing is attached, so the client's
   * own session is renewed for as long as it holds something, but is not used for anything new.
   */
  refused() {
    this.#isRetired = true;
    if (this.#isOwn) this.renew(true).catch(ignore);
    else this.#lose();
  }

  /** @param {boolean} isBackground @param {AbortSignal} [signal] */
  async renew(isBackground, signal = this.over) {
    const parts = [...this.#parts.keys()];
    if (parts.length === 0) return;
    try {
      await this.#put(JSON.stringify({ parts }), isBackground, signal);
    } catch (error) {
      // Other errors do not mean that the session has ended.
      if (isLostAtNode(error)) this.#lose();
      throw error;
    }
  }

  /** @param {AbortSignal} [signal] */
  end(signal) {
    this.#stop();
    return this.#ending.run(signal);
  }

  #stop() {
    this.#endedAt = now();
    this.#over.abort(new Lost('the session has ended; open a new one'));
  }

  // The other parts are left to expire, since the program may be in the middle of what their locks protect.
  #lose() {
    if (!this.over.aborted) this.#forget();
    this.#over.abort(new Lost('the session was lost, and its locks and keys with it; open a new one'));
  }

  /** @param {string | undefined} body @param {boolean} isBackground @param {AbortSignal} signal */
  async #put(body, isBackground, signal) {
    const from = instant();
    const answer = await this.#core.ask({
      method: 'PUT', path: this.#path, headers: json, body, expected: ['open'], timeout: this.ttl / 3, lane: 'renewals',
      isBackground, signal,
    });
    for (const part of answer.parts) this.attach(part, from);
  }

  async #renewAlways() {
    for (let pause = this.ttl / 3; ;) {
      await sleep(pause, this.over, true);
      if (this.#isOwn && this.#uses === 0 && (this.#isRetired || !this.#wasUsedLately)) break;
      this.#wasUsedLately = this.#uses > 0;
      const began = now();
      pause = await this.renew(true).then(() => began + this.ttl / 3 - now(), () => Math.min(this.ttl / 10, 1000));
    }
    this.#stop();
    this.#ending.runInBackground();
  }

  async #searchParts() {
    while (this.#search === 'due') {
      await sleep(Math.min(this.ttl / 3, searchDelayMax), this.over, true);
      this.#search = 'under way';
      // "Lost" means here that there is no part at all.
      await this.#put(undefined, true, this.over).catch(error => { if (!(error instanceof Lost)) this.#search = 'due'; });
    }
    this.#search = 'no';
  }
}

/** A client's own session. It opens at its first use, and is replaced after a loss. */
export class OwnSession {
  #core;
  /** @type {Lease | undefined} */
  #lease;
  /** @type {Promise<void> | null} */
  #opening = null;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
  }

  /** @param {AbortSignal} signal @param {number} deadline */
  async current(signal, deadline) {
    const error = () => this.#core.queue.tooLate("the client's session was not ready in time");
    while (!this.#lease?.isUsable) {
      signal.throwIfAborted();
      this.#opening ??= this.#open().finally(() => { this.#opening = null; });
      await until(this.#opening, signal, { ms: deadline - now(), error });
    }
    return this.#lease;
  }

  async #open() {
    const stop = new AbortController();
    const forget = this.#core.hold(() => stop.abort(new Lost('the client was closed while it opened its session')));
    this.#lease = await Lease.open(this.#core, usualTtl, true, stop.signal).finally(forget);
  }
}

/** @type {WeakMap<Api.Session, Lease>} */
const leases = new WeakMap();

/** @param {Api.Session} session */
export function leaseOf(session) {
  const lease = leases.get(session);
  if (!lease) throw new InvalidArgument('session is not a session; give it the result of session()');
  return lease;
}

/** A session that the program has opened. When it ends, its locks are released and its keys deleted. */
export class Session {
  /** @param {Lease} lease */
  constructor(lease) {
    this.id = lease.id;
    this.ttl = lease.ttl;
    leases.set(this, lease);
  }

  /** @returns {boolean} */
  get isSure() {
    return leaseOf(this).left > 0;
  }

  check() {
    if (!this.isSure) throw new Lost('the session has ended or was not renewed in time, so its locks and keys may be gone; open a new one');
  }

  /** @param {Api.Cancellable} [options] @returns {Promise<void>} */
  async end(options) {
    const { signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    await leaseOf(this).end(signal);
  }

  [asyncDispose]() {
    return this.end();
  }
}
