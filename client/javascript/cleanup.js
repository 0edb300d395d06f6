// Ends something that the cluster holds for this program, however long that takes.

import { Pauses, ignore, until } from './timing.js';

/** If a try fails, its error is thrown, and further tries follow in the background. The program may also ask for one again. */
export class Cleanup {
  #attempt;
  #isNeeded;
  #whenOver;
  #isDone = false;
  #hasFailed = false;
  /** @type {Promise<void> | null} */
  #running = null;

  /**
   * @param {object} parts
   * @param {(how: { lane: 'holdings' | 'background', isBackground: boolean }) => Promise<void>} parts.attempt Must be safe to repeat.
   * @param {() => boolean} parts.isNeeded False once the cluster ends the thing by itself.
   * @param {() => void} parts.whenOver Called after the success, or when no more tries follow. It may be called again.
   */
  constructor({ attempt, isNeeded, whenOver }) {
    this.#attempt = attempt;
    this.#isNeeded = isNeeded;
    this.#whenOver = whenOver;
  }

  /** Whether a try has failed. It may have taken effect all the same. */
  get hasFailed() {
    return this.#hasFailed;
  }

  /** The signal ends only the caller's wait. @param {AbortSignal} [signal] */
  async run(signal) {
    if (this.#isDone) return;
    this.#running ??= this.#try(false).finally(() => { this.#running = null; });
    await until(this.#running, signal);
  }

  /** Notes that nothing is left to end. */
  skip() {
    this.#isDone = true;
    this.#whenOver();
  }

  runInBackground() {
    this.#try(true).catch(ignore);
  }

  /** @param {boolean} isBackground */
  async #try(isBackground) {
    try {
      await this.#attempt({ lane: isBackground ? 'background' : 'holdings', isBackground });
    } catch (error) {
      if (!this.#hasFailed) this.#goOn();
      this.#hasFailed = true;
      throw error;
    }
    this.skip();
  }

  async #goOn() {
    const pauses = new Pauses(undefined, true);
    for (;;) {
      await pauses.take();
      if (this.#isDone || !this.#isNeeded()) return this.#whenOver();
      await this.#try(true).catch(ignore);
    }
  }
}
