// Finds out whether locks are still held. Any program can release a lock by its token, and no renewal reports that.
//
// Watches would report a release sooner. But they take a connection for every 16 locks, and a rate limit holds them back, whereas a
// node never refuses to name the holders of a lock.

/** @import { Answer } from './answers.js' */
/** @import { Core, Request } from './core.js' */
/** @import { Lease } from './sessions.js' */
/** @import { Instant } from './timing.js' */

import { pathOf } from './arguments.js';
import { PermissionDenied } from './errors.js';
import { usualTtl } from './sessions.js';
import { ignore, instant, now, onAbort, sleep } from './timing.js';

// So many locks whose names begin alike are looked up in one list.
const listedMin = 8;
// The list also has the locks of other programs, so it is cut at this many locks for each one that is looked up.
const listedForEachMax = 4;
const atOnceMax = 16;

/** What the cluster has last said about a held lock. Only its `Held` refers to it, so a lock that was dropped is not checked. */
export class Standing {
  confirmedAt = instant();
  reference = new WeakRef(this);
  #token;

  /** @param {string} name @param {string} token @param {() => boolean} isWanted @param {() => void} gone */
  constructor(name, token, isWanted, gone) {
    this.name = name;
    this.#token = token;
    this.isWanted = isWanted;
    this.gone = gone;
  }

  /** Returns false if the token is not among the holders. @param {Answer | undefined} lock @param {Instant} askedAt */
  confirm(lock, askedAt) {
    const isHeld = lock?.holders?.some((/** @type {Answer} */ holder) => holder.token === this.#token) ?? false;
    if (isHeld && askedAt.at > this.confirmedAt.at) this.confirmedAt = askedAt;
    return isHeld;
  }
}

/** @param {string[]} names */
function commonPrefixOf([first, ...others]) {
  const letters = [...first];
  for (const name of others) while (!name.startsWith(letters.join(''))) letters.pop();
  return letters.join('');
}

/** @type {WeakMap<Core | Lease, LockChecks>} */
const running = new WeakMap();

/** Checks locks three times per TTL, in the background. A lock that is released before the next round costs no request. */
export class LockChecks {
  #core;
  #period;
  /** @type {Set<WeakRef<Standing>>} */
  #all = new Set();
  #mayList = true;
  #stop = new AbortController();

  /**
   * Each session has its own checks, which end with it. Locks with an expiry share theirs, which end when the client is closed.
   * @param {Core} core @param {Standing} lock @param {Lease | undefined} lease
   */
  static include(core, lock, lease) {
    (running.get(lease ?? core) ?? new LockChecks(core, lease)).#all.add(lock.reference);
  }

  /** @param {Core} core @param {Lease | undefined} lease */
  constructor(core, lease) {
    this.#core = core;
    this.#period = (lease?.ttl ?? usualTtl) / 3;
    running.set(lease ?? core, this);
    const stop = () => this.#stop.abort();
    const forget = lease ? onAbort(lease.over, stop) : core.hold(stop);
    onAbort(this.#stop.signal, () => {
      running.delete(lease ?? core);
      forget();
    });
    this.#checkAlways().catch(ignore);
  }

  async #checkAlways() {
    for (let pause = this.#period; ;) {
      await sleep(pause, this.#stop.signal, true);
      const began = now();
      pause = await this.#checkAll() ? began + this.#period - now() : Math.min(this.#period / 3, 1000);
      if (this.#wanted().length === 0) return this.#stop.abort();
    }
  }

  #wanted() {
    const locks = [...this.#all].flatMap(reference => reference.deref() ?? []).filter(lock => lock.isWanted());
    this.#all = new Set(locks.map(lock => lock.reference));
    return locks;
  }

  /** Returns false if some lock was not answered for. */
  async #checkAll() {
    const began = now();
    const locks = this.#wanted();
    /** @type {Map<string, Standing[]>} */
    const groups = new Map();
    for (const lock of locks) {
      const folder = lock.name.slice(0, lock.name.indexOf('/') + 1);
      if (!groups.get(folder)?.push(lock)) groups.set(folder, [lock]);
    }
    const listed = [...groups.values()].filter(group => this.#mayList && group.length >= listedMin);
    await this.#sideBySide(listed, group => this.#lookUp(group).catch(error => {
      // Repeated denials would alarm an operator.
      if (error instanceof PermissionDenied) this.#mayList = false;
    }));
    // A list may be refused or cut short, so only the answer about a lock itself counts as its loss.
    await this.#sideBySide(locks.filter(lock => lock.confirmedAt.at < began), lock => this.#askHolders(lock));
    return locks.every(lock => lock.confirmedAt.at >= began || !lock.isWanted());
  }

  /** @template T @param {T[]} all @param {(one: T) => Promise<void>} check */
  async #sideBySide(all, check) {
    const left = all.values();
    await Promise.all(all.slice(0, atOnceMax).map(async () => {
      for (const one of left) await check(one).catch(ignore);
    }));
  }

  /** @param {Standing[]} locks */
  async #lookUp(locks) {
    const askedAt = instant();
    const query = { prefix: commonPrefixOf(locks.map(lock => lock.name)), limit: listedForEachMax * locks.length };
    const { items } = await this.#ask({ path: '/v1/locks', expected: ['found'], notRetried: ['overloaded'] }, this.#period / 2, query);
    const found = new Map(items.map((/** @type {Answer} */ item) => [item.name, item]));
    for (const lock of locks) lock.confirm(found.get(lock.name), askedAt);
  }

  /** @param {Standing} lock */
  async #askHolders(lock) {
    const askedAt = instant();
    const answer = await this.#ask({ path: pathOf('locks', lock.name), expected: ['held', 'free'] }, this.#period);
    if (!lock.confirm(answer, askedAt)) lock.gone();
  }

  /** @param {Request} request @param {number} timeout @param {Request['query']} [query] */
  #ask(request, timeout, query) {
    const how = { timeout, isBackground: true, signal: this.#stop.signal };
    return this.#core.ask({ ...request, ...how, query, lane: 'checks' });
  }
}
