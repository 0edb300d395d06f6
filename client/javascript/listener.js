// Calls a mirror's onChange for one batch after the other, so that an older change never takes effect last.

/** @import { Change } from './answers.js' */

import { bytesMax, bytesOf, changesMax } from './watch.js';

export class Listener {
  #onChange;
  /** The batches that wait for an earlier call. @type {Change[][]} */
  #batches = [];
  #changes = 0;
  #bytes = 0;
  /** Resolves when the present call has ended. @type {Promise<void> | undefined} */
  #calling;

  /** @param {(changes: Change[]) => unknown} onChange */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  /** Calls the function at once, unless it is still running. @param {Change[]} changes */
  tell(changes) {
    this.#batches.push(changes);
    this.#count(changes, 1);
    this.#goOn();
  }

  /** Returns a promise if so much is waiting that the mirror must pause. @returns {Promise<void> | undefined} */
  room() {
    return this.#changes >= changesMax || this.#bytes >= bytesMax ? this.#calling?.then(() => this.room()) : undefined;
  }

  /** Discards the batches that wait. */
  close() {
    for (const changes of this.#batches.splice(0)) this.#count(changes, -1);
  }

  #goOn() {
    for (let changes; !this.#calling && (changes = this.#batches.shift());) {
      this.#count(changes, -1);
      try {
        const result = /** @type {PromiseLike<unknown> | undefined} */ (this.#onChange(changes));
        if (typeof result?.then !== 'function') continue;
        this.#calling = Promise.resolve(result).catch(report).then(() => {
          this.#calling = undefined;
          this.#goOn();
        });
      } catch (error) {
        report(error);
      }
    }
  }

  /** @param {Change[]} changes @param {1 | -1} sign */
  #count(changes, sign) {
    this.#changes += sign * changes.length;
    for (const change of changes) this.#bytes += sign * bytesOf(change);
  }
}

/** @param {unknown} error */
function report(error) {
  console.error('kahuna: the onChange function of a mirror has thrown an error:', error);
}
