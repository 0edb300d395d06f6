// One attempt of a transaction: queues its calls, sends their steps, and ends it.
//
// Each step needs the `transaction` string from the answer before it, so only one is under way at a time.

/** @import { Answer } from './answers.js' */
/** @import { Core, Request } from './core.js' */

import { json } from './core.js';
import { Aborted, InvalidArgument, mayBeApplied, withApplied } from './errors.js';
import { lastingNumbers } from './numbers.js';
import { after, clearTimeout, ignore, now, onAbort, settled, sleep, until } from './timing.js';

// A body that makes no call for this long waits for something else, perhaps for a transaction that is still queued.
const idleAfter = 250;
const rollbackAwaitedMax = 1000;

/**
 * @typedef {object} Settings
 * @property {number} timeout
 * @property {string | undefined} locking
 * @property {number} deadline Of all attempts.
 * @property {number} since The Unix time of the first attempt, by which the older transaction wins a conflict.
 * @property {() => void} whenIdle
 */

/** @typedef {{ isAwaited: boolean, isHandled: boolean }} Use */

/**
 * The promise of a call, which notes whether the program looks at its failure.
 * @template T @extends {Promise<T>}
 */
class Call extends Promise {
  /** @type {Use} */
  #use = { isAwaited: false, isHandled: false };
  /** @type {(error: unknown, use: Use) => void} */
  #failed = ignore;

  static get [Symbol.species]() {
    return Promise;
  }

  /** @template R @param {Promise<R>} promise @param {(error: unknown, use: Use) => void} failed @returns {Promise<R>} */
  static of(promise, failed) {
    /** @type {Call<R>} */
    const call = new Call((resolve, reject) => promise.then(resolve, reject));
    call.#failed = failed;
    Promise.prototype.then.call(call, undefined, error => failed(error, call.#use));
    return call;
  }

  /** @type {Promise<T>['then']} */
  then(onResult, onError) {
    const next = super.then(onResult, onError);
    if (!onError) return this.#passOn(next);
    this.#use.isAwaited = true;
    return next;
  }

  /** @type {Promise<T>['catch']} */
  catch(onError) {
    this.#use.isHandled = true;
    return super.catch(onError);
  }

  /** @type {Promise<T>['finally']} */
  finally(then) {
    return this.#passOn(super.finally(then));
  }

  /** A failure goes on to the next promise of the chain. @template R @param {Promise<R>} next */
  #passOn(next) {
    this.#use.isHandled = true;
    return Call.of(next, this.#failed);
  }
}

export class Steps {
  #core;
  #settings;
  /** The newest `transaction` string. @type {string | undefined} */
  #state;
  /** Resolves when the steps of all calls so far have ended. @type {Promise<unknown>} */
  #tail = Promise.resolve();
  #pending = 0;
  /** Aborts with the error that has ended the transaction. */
  #stop = new AbortController();
  /** @type {{ error: unknown, use: Use, isLate: boolean }[]} */
  #failures = [];
  /** @type {'running' | 'finishing' | 'committing' | 'rolled back'} */
  #phase = 'running';
  #mayBeCommitted = false;
  /** @type {import('./timing.js').Timer} */
  #idle;

  /** @param {Core} core @param {Settings} settings */
  constructor(core, settings) {
    this.#core = core;
    this.#settings = settings;
    this.#idle = after(idleAfter, settings.whenIdle);
  }

  /** The ms for the next request. A node's report that the transaction has expired comes shortly after the deadline. */
  get #left() {
    return Math.max(this.#settings.deadline - now(), 0) + this.#core.timeout / 10;
  }

  /**
   * Queues a call behind the earlier ones.
   * @template T @param {() => { run: () => Promise<T>, signal?: AbortSignal }} prepare @returns {Promise<T>}
   */
  call(prepare) {
    this.#pending++;
    clearTimeout(this.#idle);
    const call = Call.of(this.#queue(prepare), (error, use) => {
      if (this.#phase === 'running' || this.#phase === 'finishing') this.#failures.push({ error, use, isLate: this.#phase !== 'running' });
      // The transaction cannot report this failure any more, so it becomes an unhandled rejection.
      else if (this.#phase === 'committing' && !use.isAwaited && !use.isHandled) throw error;
    });
    const done = () => {
      if (--this.#pending === 0 && this.#phase === 'running') this.#idle = after(idleAfter, this.#settings.whenIdle);
    };
    Promise.prototype.then.call(call, done, done);
    return call;
  }

  /** @template T @param {() => { run: () => Promise<T>, signal?: AbortSignal }} prepare @returns {Promise<T>} */
  async #queue(prepare) {
    if (this.#phase === 'committing' || this.#phase === 'rolled back')
      throw new InvalidArgument('the transaction has ended; make all its calls inside its function, and await them');
    const { run, signal } = prepare();
    const forget = onAbort(signal, () => this.#stop.abort(signal?.reason));
    const work = this.#tail.then(run).finally(forget);
    this.#tail = work.catch(ignore);
    return until(work, this.#stop.signal);
  }

  /** Sends one operation, and returns its result. Only the call whose turn it is may use it. @param {object} operation */
  async ask(operation) {
    this.#stop.signal.throwIfAborted();
    const { timeout, locking, since } = this.#settings;
    const isFirst = this.#state === undefined;
    const identity = isFirst ? lastingNumbers.begin({ at: now(), wall: since }) : undefined;
    const opening = isFirst ? { timeout: `${Math.ceil(timeout)}ms`, locking } : { transaction: this.#state };
    try {
      const answer = await this.#send({ operations: [operation], commit: false, ...opening }, {
        expected: ['open'],
        identity,
        // The refusal may be the step's answer, which each retry would get again. It is always safe to run the body again instead.
        notRetried: ['unavailable', 'overloaded'],
        timeout: this.#left,
        // The first step is never cancelled, because the rollback needs its answer.
        signal: isFirst ? undefined : this.#stop.signal,
      });
      this.#state = answer.transaction;
      return /** @type {Answer} */ (answer.results[0]);
    } catch (error) {
      if (!(error instanceof InvalidArgument)) this.#stop.abort(error);
      throw error;
    } finally {
      identity?.end();
    }
  }

  /** Waits for the calls that the body has left behind, and throws if the transaction must not be committed. */
  async finish() {
    this.#phase = 'finishing';
    clearTimeout(this.#idle);
    while (this.#pending > 0) {
      await until(this.#tail, this.#stop.signal);
      // The continuations of these calls may make further ones.
      await sleep(0);
    }
    this.#stop.signal.throwIfAborted();
    // After the body has returned, an `await` is in a function that nobody waits for. Only `catch` counts then.
    const unseen = this.#failures.find(({ use, isLate }) => !use.isHandled && (isLate || !use.isAwaited));
    if (unseen) throw unseen.error;
    this.#phase = 'committing';
  }

  async commit() {
    if (this.#state === undefined) return;
    try {
      const request = { expected: ['committed'], numbers: lastingNumbers, notRetried: ['overloaded'] };
      const timeout = Math.min(this.#left, this.#core.timeout);
      await this.#send({ transaction: this.#state, operations: [] }, { ...request, effect: 'write', timeout });
    } catch (error) {
      // A node answers "aborted" only after it has looked for the commit of an earlier try.
      if (error instanceof Aborted) throw withApplied(error, 'no');
      this.#mayBeCommitted = mayBeApplied(error);
      throw error;
    }
  }

  /**
   * Fails the calls that are left, and rolls back. Resolves within a second, and goes on in the background if that is too short.
   * If the rollback fails, the transaction ends at its timeout.
   * @param {unknown} error
   */
  async rollBack(error) {
    this.#phase = 'rolled back';
    clearTimeout(this.#idle);
    this.#stop.abort(error);
    if (this.#mayBeCommitted) return;
    const rolledBack = this.#tail.then(async () => {
      if (this.#state !== undefined) await this.#send({ transaction: this.#state, rollback: true }, { isBackground: true });
    });
    const { timeout } = this.#core;
    const ms = Math.min(timeout / 4, rollbackAwaitedMax, this.#settings.deadline + timeout / 10 - now());
    await settled(rolledBack, ms);
  }

  /** @param {object} body @param {Partial<Request>} request */
  #send(body, request) {
    const { timeout } = this.#core;
    return this.#core.ask({
      method: 'POST', path: '/v1/transaction', headers: json, body: JSON.stringify(body),
      lane: null, patienceMax: timeout, ...request,
    });
  }
}
