// Tells a watch that a rate limit holds back from one that is cut off. A node sends the same lines for both.

/** @import { Core } from './core.js' */

import { Overloaded, isOutage } from './errors.js';
import { now, pauseIn } from './timing.js';

const askingMax = 2000;
// A node pauses for up to a second before it repeats a refused request of a watch.
const resumedWithin = 2000;

/** Asks all partitions for an empty list of locks. A user beyond its limit is refused at once, and is told for how long. */
export class Throttle {
  /** By the last answer. */
  isLimited = false;
  /** The watch need not advance before this time. */
  excusedUntil = 0;
  #core;
  #name;
  /** By the last answer, and the watch has not advanced since. */
  #isServed = false;
  #askedAgainAt = 0;
  /** @type {Promise<void> | null} */
  #asking = null;

  /** @param {Core} core @param {string} name */
  constructor(core, name) {
    this.#core = core;
    this.#name = name;
  }

  advanced() {
    this.isLimited = this.#isServed = false;
  }

  /** Whether the watch deserves more time. It never rejects. @param {AbortSignal} signal */
  async isExcuse(signal) {
    if (this.#core.mayHaveUser && now() >= Math.max(this.excusedUntil, this.#askedAgainAt))
      await (this.#asking ??= this.#ask(signal).finally(() => {
        this.#asking = null;
        this.#askedAgainAt = now() + resumedWithin / 2;
      }));
    return now() < this.excusedUntil;
  }

  /** @param {AbortSignal} signal */
  async #ask(signal) {
    const query = { prefix: `${this.#name}\u{10ffff}`, limit: 1 };
    const request = { path: '/v1/locks', query, expected: ['found'], notRetried: ['overloaded'], timeout: askingMax };
    const error = await this.#core.ask({ ...request, lane: 'watches', isBackground: true, signal }).then(() => null, why => why);
    const pause = error instanceof Overloaded ? pauseIn(error.message) : 0;
    this.isLimited = pause > 0;
    // A node checks the limit before the rights. The user's pause may have ended just now, which is an excuse only once.
    if (!this.isLimited && (isOutage(error) || this.#isServed)) return;
    this.#isServed = !this.isLimited;
    this.excusedUntil = now() + pause + resumedWithin;
  }
}
