// Transactions: all changes are made, or none.

/** @import { Answer } from './answers.js' */
/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */
/** @import { Operation } from './operations.js' */

import { Entry } from './answers.js';
import { checkFunction, digitsOf, optionsOf, refuseUnknown } from './arguments.js';
import { Aborted, ConditionFailed, InvalidArgument, isPassing, mayBeApplied } from './errors.js';
import { op } from './operations.js';
import { presentDepth, runNested } from './queue.js';
import { Steps } from './steps.js';
import { Pauses, afterBurst, now, until } from './timing.js';

/**
 * Reads see the state at one moment, and the transaction's own writes. Other programs see nothing before the commit.
 *
 * Each method checks and copies its arguments at once, and returns the work that is done in its turn.
 */
export class Transaction {
  #steps;

  /** @param {Steps} steps */
  constructor(steps) {
    this.#steps = steps;
  }

  /** @param {string} key @param {Api.StepOptions} [options] @param {never[]} surplus @returns {Promise<Api.Entry | null>} */
  get(key, options, ...surplus) {
    return this.#call(options, surplus, others => op.get(key, others));
  }

  /** @param {string} key @param {Api.StepOptions} [options] @param {never[]} surplus @returns {Promise<boolean>} */
  exists(key, options, ...surplus) {
    return this.#call(options, surplus, others => op.exists(key, others));
  }

  /** @param {string} key @param {Api.Value} value @param {Api.StepSetOptions} [options] @param {never[]} surplus */
  set(key, value, options, ...surplus) {
    return this.#call(options, surplus, others => op.set(key, value, others));
  }

  /** @param {string} key @param {number} expires @param {Api.StepOptions & Api.Conditions} [options] @param {never[]} surplus */
  extend(key, expires, options, ...surplus) {
    return this.#call(options, surplus, others => op.extend(key, expires, others));
  }

  /** @param {string} key @param {Api.StepOptions & Api.Conditions} [options] @param {never[]} surplus */
  delete(key, options, ...surplus) {
    return this.#call(options, surplus, others => op.delete(key, others));
  }

  /** @param {string} key @param {number | bigint} [by] @param {Api.StepAddOptions} [options] @param {never[]} surplus */
  add(key, by = 1, options, ...surplus) {
    return this.#call(options, surplus, others => op.add(key, by, others));
  }

  /** @param {Api.StepListOptions} options @param {never[]} surplus @returns {Promise<Api.Entry[]>} */
  list(options, ...surplus) {
    return this.#steps.call(() => {
      const { bucket, after, before, reverse, limit = null, ephemeral, signal, ...others } = optionsOf(options, surplus);
      refuseUnknown(others);
      if (typeof bucket !== 'string') throw new InvalidArgument('a transaction lists one bucket; give it as { bucket }');
      const most = limit === null ? Infinity : Number(digitsOf('limit', limit));
      const operation = { op: 'get by bucket', bucket, ephemeral: ephemeral || undefined, reverse: reverse || undefined, page: true };
      const next = reverse ? 'before' : 'after';
      const run = async () => {
        /** @type {Entry[]} */
        const entries = [];
        /** @type {Answer} */
        let bounds = { after: after ?? undefined, before: before ?? undefined };
        for (;;) {
          const left = limit === null ? undefined : most - entries.length;
          const page = await this.#steps.ask({ ...operation, ...bounds, limit: left });
          for (const item of page.items) entries.push(Entry.of(item));
          if (!page.more || entries.length >= most) return entries;
          bounds = { ...bounds, [next]: page.continue_after, [`${next}_base64`]: page.continue_after_base64 };
        }
      };
      return { run, signal };
    });
  }

  /** @param {Api.Held} held @param {never[]} surplus @returns {Promise<void>} */
  require(held, ...surplus) {
    return this.#call(undefined, surplus, () => op.require(held));
  }

  /**
   * @template T @template {Api.Cancellable} O
   * @param {O | undefined} options @param {unknown[]} surplus @param {(others: Omit<O, 'signal'>) => Operation<T>} make
   */
  #call(options, surplus, make) {
    return this.#steps.call(() => {
      const { signal, ...others } = optionsOf(options, surplus);
      const { fields, resultOf, refusalOf } = make(others);
      const run = async () => {
        const answer = await this.#steps.ask(fields);
        const why = refusalOf(answer);
        if (why) throw new ConditionFailed(why, 'no', answer);
        return resultOf(answer);
      };
      return { run, signal };
    });
  }
}

/**
 * Runs the body and commits. Runs it again only if it is certain that nothing was committed.
 * @template T
 * @param {Core} core @param {(transaction: Api.Transaction) => T | Promise<T>} body @param {Api.TransactionOptions} options
 * @returns {Promise<T>}
 */
export async function runTransaction(core, body, { timeout = core.timeout, locking, signal, ...others }) {
  refuseUnknown(others);
  checkFunction('the body of the transaction', body);
  await afterBurst;
  const depth = presentDepth();
  const { deadline, end } = await core.queue.take('transactions', { name: depth, timeout, signal });
  const settings = { timeout, locking, deadline, since: Date.now(), whenIdle: end };
  const pauses = new Pauses(signal);
  try {
    for (;;) {
      signal?.throwIfAborted();
      const steps = new Steps(core, settings);
      try {
        const result = await until(runNested(depth + 1, () => body(new Transaction(steps))), signal);
        await until(steps.finish(), signal);
        // From here on the signal is ignored, so that the program learns the outcome.
        await steps.commit();
        return result;
      } catch (error) {
        const rolledBack = steps.rollBack(error);
        if (!signal?.aborted) await rolledBack;
        // The error may also come from a write that the body has made outside the transaction.
        const mayRunAgain = (error instanceof Aborted || isPassing(error)) && !mayBeApplied(error);
        if (!mayRunAgain || now() >= deadline) throw error;
        // Without locks it might lose every time.
        if (error instanceof Aborted && locking === 'optimistic') settings.locking = 'pessimistic';
        await pauses.take(deadline - now());
        if (now() >= deadline) throw error;
      }
    }
  } finally {
    end();
  }
}
