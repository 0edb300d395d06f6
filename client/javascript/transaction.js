// Transactions: all changes are made, or none.

/** @import { Answer } from './answers.js' */
/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */

import { Entry, fieldOf, numberOf, toBytes, written } from './answers.js';
import { checkFunction, checkName, digitsOf, optionsOf, refuseSurplus, refuseUnknown, timeLeft, timeLeftOrNever } from './arguments.js';
import { Aborted, ConditionFailed, InvalidArgument, isPassing, mayBeApplied } from './errors.js';
import { conditionsIn, fieldsFor } from './keys.js';
import { platform } from './platform.js';
import { depthOf, runNested } from './queue.js';
import { Steps } from './steps.js';
import { Pauses, now, until } from './timing.js';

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
    return this.#steps.call(() => this.#keyed('get', key, optionsOf(options, surplus), {},
      answer => (answer.status === 'found' ? Entry.of(answer) : null)));
  }

  /** @param {string} key @param {Api.StepOptions} [options] @param {never[]} surplus @returns {Promise<boolean>} */
  exists(key, options, ...surplus) {
    return this.#steps.call(() => this.#keyed('exists', key, optionsOf(options, surplus), {}, answer => answer.status === 'exists'));
  }

  /** @param {string} key @param {Api.Value} value @param {Api.StepSetOptions} [options] @param {never[]} surplus */
  set(key, value, options, ...surplus) {
    return this.#steps.call(() => {
      const { conditions, rest: { expires, ephemeral, signal, ...others } } = conditionsIn(optionsOf(options, surplus));
      refuseUnknown(others);
      const fields = { ...conditions, ex: timeLeft(expires), ...fieldOf('value', toBytes(value)) };
      return this.#write('set', key, { ephemeral, signal }, fields, ['set']);
    });
  }

  /** @param {string} key @param {number} expires @param {Api.StepOptions & Api.Conditions} [options] @param {never[]} surplus */
  extend(key, expires, options, ...surplus) {
    return this.#steps.call(() => {
      const { conditions, rest } = conditionsIn(optionsOf(options, surplus));
      return this.#write('extend', key, rest, { ...fieldsFor('extend', conditions), ex: timeLeftOrNever(expires) }, ['extended']);
    });
  }

  /** @param {string} key @param {Api.StepOptions & Api.Conditions} [options] @param {never[]} surplus */
  delete(key, options, ...surplus) {
    return this.#steps.call(() => {
      const { conditions, rest } = conditionsIn(optionsOf(options, surplus));
      const accepted = Object.keys(conditions).length > 0 ? ['deleted'] : ['deleted', 'not found'];
      return this.#write('delete', key, rest, fieldsFor('delete', conditions), accepted);
    });
  }

  /** @param {string} key @param {number | bigint} [by] @param {Api.StepAddOptions} [options] @param {never[]} surplus */
  add(key, by = 1, options, ...surplus) {
    return this.#steps.call(() => {
      const { max = null, ephemeral, signal, ...others } = optionsOf(options, surplus);
      refuseUnknown(others);
      const fields = { value: digitsOf('the amount', by), max: max === null ? undefined : digitsOf('max', max) };
      return this.#keyed('add', key, { ephemeral, signal }, fields, answer => {
        if (answer.status === 'added') return numberOf(answer.value);
        throw new ConditionFailed(`${key} has ${answer.value}, and ${by} more is above ${max}`, 'no', answer);
      });
    });
  }

  /** @param {Api.StepListOptions} options @param {never[]} surplus @returns {Promise<Api.Entry[]>} */
  list(options, ...surplus) {
    return this.#steps.call(() => {
      const { bucket, after, limit = null, ephemeral, signal, ...others } = optionsOf(options, surplus);
      refuseUnknown(others);
      if (typeof bucket !== 'string') throw new InvalidArgument('a transaction lists one bucket; give it as { bucket }');
      const most = limit === null ? Infinity : Number(digitsOf('limit', limit));
      const operation = { op: 'get by bucket', bucket, ephemeral: ephemeral || undefined, page: true };
      const run = async () => {
        /** @type {Entry[]} */
        const entries = [];
        /** @type {Answer} */
        let from = { after: after ?? undefined };
        for (;;) {
          const left = limit === null ? undefined : most - entries.length;
          const page = await this.#steps.ask({ ...operation, ...from, limit: left });
          for (const item of page.items) entries.push(Entry.of(item));
          if (!page.more || entries.length >= most) return entries;
          from = { after: page.continue_after, after_base64: page.continue_after_base64 };
        }
      };
      return { run, signal };
    });
  }

  /** @param {Api.Held} held @param {never[]} surplus @returns {Promise<void>} */
  require(held, ...surplus) {
    return this.#steps.call(() => {
      refuseSurplus(surplus);
      if (typeof held?.name !== 'string') throw new InvalidArgument('require takes a lock that is held; give it the result of lock()');
      const operation = { op: 'require', lock: held.name, token: digitsOf('the token', held.token) };
      return { run: async () => { await this.#steps.ask(operation); } };
    });
  }

  /** @param {string} op @param {string} key @param {Api.StepOptions} options @param {object} fields @param {string[]} accepted */
  #write(op, key, options, fields, accepted) {
    return this.#keyed(op, key, options, fields, answer => {
      if (accepted.includes(answer.status)) return written(answer, accepted[0]);
      const what = answer.revision >= 0 ? `it is at revision ${answer.revision}` : 'there is no such key';
      throw new ConditionFailed(`${key}: ${answer.status}, ${what}`, 'no', answer);
    });
  }

  /**
   * @template T
   * @param {string} op @param {string} key @param {Api.StepOptions} options @param {object} fields @param {(answer: Answer) => T} resultOf
   */
  #keyed(op, key, { ephemeral, signal, ...others }, fields, resultOf) {
    refuseUnknown(others);
    const operation = { op, key: checkName(key), ephemeral: ephemeral || undefined, ...fields };
    return { run: async () => resultOf(await this.#steps.ask(operation)), signal };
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
  const here = await platform();
  const depth = depthOf(here);
  const { deadline, end } = await core.queue.take('transactions', { name: depth, timeout, signal });
  const settings = { timeout, locking, deadline, since: Date.now(), whenIdle: end };
  const pauses = new Pauses(signal);
  try {
    for (;;) {
      signal?.throwIfAborted();
      const steps = new Steps(core, settings);
      try {
        const result = await until(runNested(here, depth + 1, () => body(new Transaction(steps))), signal);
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
      }
      await pauses.take(deadline - now());
    }
  } finally {
    end();
  }
}
