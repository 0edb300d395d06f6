// Bounds how much a client does at once. Each kind of work has a lane of its own, so that none starves behind another.

import { Unavailable } from './errors.js';
import { isInBrowser, platform } from './platform.js';
import { after, clearTimeout, ignore, now, onAbort } from './timing.js';

// A browser opens six connections to a host, and its own queue would count against the timeouts.
const widths = {
  calls: isInBrowser ? 4 : 64,
  transactions: isInBrowser ? 2 : 32,
  claims: 64, // until they turn out to wait
  lock: 16, // claims that wait for one lock
  holdings: 32, // requests that begin or end locks, sessions and kept keys
  renewals: 32,
  checks: 32, // of held locks
  watches: 64, // until their answers begin
  background: 8,
};
const depthMax = 4;
const sweepPeriod = 50;

/** @typedef {keyof typeof widths} LaneKind */
/** @typedef {{ enter: () => void, expire: () => void }} Waiter */

let bodiesRunning = 0;

class Lane {
  taken = 0;
  /** @type {Set<Waiter>} */
  waiters = new Set();
  // An iterator of a Set also visits what is added later.
  order = this.waiters.values();
}

export class Queue {
  /** The last reason that a node has given since the cluster served a request. */
  explanation = '';
  /** @type {Map<string, Lane>} */
  #lanes = new Map();
  #answeredAt = -Infinity;
  /** @type {{ since: number, why: string } | null} */
  #outage = null;
  #sweptAt = -Infinity;

  /** Returns the error for a call whose time is over while it waits for other requests. @param {string} what */
  tooLate(what) {
    return new Unavailable(this.#outage ? `${what}: ${this.#outage.why}` : what);
  }

  /** Notes that the cluster has served a request. */
  answered() {
    this.#answeredAt = now();
    this.#outage = null;
    this.explanation = '';
  }

  /**
   * Notes that a try has failed, and fails the waiting calls for whose whole timeout no request was served.
   * @param {number} triedAt @param {string} why
   */
  failed(triedAt, why) {
    this.#outage = { since: this.#outage?.since ?? Math.max(triedAt, this.#answeredAt), why };
    if (now() - this.#sweptAt < sweepPeriod) return;
    this.#sweptAt = now();
    for (const lane of this.#lanes.values()) for (const waiter of lane.waiters) waiter.expire();
  }

  /**
   * Waits for a turn. The timeout counts from the turn, except for the time in which the cluster has served nothing.
   * After `most` ms the caller goes on without a turn. `end` may be called more than once.
   *
   * @param {LaneKind} kind
   * @param {{ name?: string | number, timeout?: number, most?: number, signal?: AbortSignal }} options
   * @returns {Promise<{ deadline: number, end: () => void }>}
   */
  take(kind, { name = 0, timeout = Infinity, most = Infinity, signal }) {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const id = `${kind} ${name}`;
      const lane = this.#lanes.get(id) ?? new Lane();
      this.#lanes.set(id, lane);
      const calledAt = now();
      const deadline = () => Math.max(calledAt, this.#outage?.since ?? now()) + timeout;
      let hasTurn = false;
      const end = () => {
        if (!hasTurn) return;
        hasTurn = false;
        lane.taken--;
        while (lane.taken < widths[kind] && lane.waiters.size > 0) lane.order.next().value?.enter();
        if (lane.taken === 0) this.#lanes.delete(id);
      };
      const begin = () => {
        hasTurn = true;
        lane.taken++;
        resolve({ deadline: deadline(), end });
      };
      if (lane.taken < widths[kind]) return begin();

      const leave = () => {
        forget();
        clearTimeout(timer);
        return lane.waiters.delete(waiter);
      };
      /** @type {Waiter} */
      const waiter = {
        // A write that is sent with hardly any time left would only get an unknown outcome.
        expire: () => {
          if (!this.#outage || !(deadline() - now() < timeout / 10)) return;
          leave();
          reject(new Unavailable(`the call was not sent, because no node has served the calls before it: ${this.#outage.why}`));
        },
        enter: () => {
          waiter.expire();
          if (leave()) begin();
        },
      };
      lane.waiters.add(waiter);
      const forget = onAbort(signal, () => leave() && reject(signal?.reason));
      const timer = most === Infinity ? undefined : after(most, () => leave() && resolve({ deadline: deadline(), end: ignore }));
    });
  }
}

/**
 * Returns the number of transactions whose bodies enclose the running code. Each depth has lanes of its own, because the calls
 * in the outer lanes may be waiting for these very transactions.
 */
export function presentDepth() {
  const body = platform.bodies?.getStore();
  return body?.isRunning ? body.depth : 0;
}

/**
 * Runs the body of a transaction at a depth.
 * @template T
 * @param {number} depth @param {() => T | Promise<T>} run @returns {Promise<T>}
 */
export async function runNested(depth, run) {
  const { bodies } = platform;
  if (!bodies) return run();
  const body = { depth: Math.min(depth, depthMax), isRunning: true };
  bodiesRunning++;
  try {
    return await bodies.run(body, run);
  } finally {
    body.isRunning = false;
    // While the storage is enabled, it slows every promise of the program.
    if (--bodiesRunning === 0) bodies.disable();
  }
}
