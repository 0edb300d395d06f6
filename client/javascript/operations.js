// The operations of a transaction, for its methods and for runAndCommit(). Each checks and copies its arguments at once.

/** @import { Answer } from './answers.js' */
/** @import * as Api from './kahuna.js' */

import { Entry, fieldOf, numberOf, toBytes, written } from './answers.js';
import { checkName, digitsOf, optionsOf, refuseSurplus, refuseUnknown, timeLeft, timeLeftOrNever } from './arguments.js';
import { InvalidArgument } from './errors.js';
import { boundsOf, conditionsIn, fieldsFor } from './keys.js';

/** @template T */
export class Operation {
  /**
   * @param {string} op @param {string} key @param {Api.OperationOptions} options @param {object} fields
   * @param {(answer: Answer) => T} resultOf @param {(answer: Answer) => string | null} refusalOf Says why the write was not done.
   */
  constructor(op, key, { ephemeral, ...others }, fields, resultOf, refusalOf = () => null) {
    refuseUnknown(others);
    this.fields = { op, [op === 'require' ? 'lock' : 'key']: checkName(key), ephemeral: ephemeral || undefined, ...fields };
    this.resultOf = resultOf;
    this.refusalOf = refusalOf;
  }
}

/** @param {string} op @param {string} key @param {Api.OperationOptions} options @param {object} fields @param {string[]} accepted */
function write(op, key, options, fields, accepted) {
  return new Operation(op, key, options, fields, answer => written(answer, accepted[0]), answer => {
    if (accepted.includes(answer.status)) return null;
    return `${key}: ${answer.status}, ${answer.revision >= 0 ? `it is at revision ${answer.revision}` : 'there is no such key'}`;
  });
}

export const op = Object.freeze({
  /** @param {string} key @param {Api.OperationOptions} [options] @param {never[]} surplus @returns {Operation<Api.Entry | null>} */
  get(key, options, ...surplus) {
    return new Operation('get', key, optionsOf(options, surplus), {}, answer => (answer.status === 'found' ? Entry.of(answer) : null));
  },

  /** @param {string} key @param {Api.OperationOptions} [options] @param {never[]} surplus */
  exists(key, options, ...surplus) {
    return new Operation('exists', key, optionsOf(options, surplus), {}, answer => answer.status === 'exists');
  },

  /** @param {string} key @param {Api.Value} value @param {Api.OperationSetOptions} [options] @param {never[]} surplus */
  set(key, value, options, ...surplus) {
    const { conditions, rest: { expires, ...others } } = conditionsIn(optionsOf(options, surplus));
    return write('set', key, others, { ...conditions, ex: timeLeft(expires), ...fieldOf('value', toBytes(value)) }, ['set']);
  },

  /** @param {string} key @param {number} expires @param {Api.OperationOptions & Api.Conditions} [options] @param {never[]} surplus */
  extend(key, expires, options, ...surplus) {
    const { conditions, rest } = conditionsIn(optionsOf(options, surplus));
    return write('extend', key, rest, { ...fieldsFor('extend', conditions), ex: timeLeftOrNever(expires) }, ['extended']);
  },

  /** @param {string} key @param {Api.OperationOptions & Api.Conditions} [options] @param {never[]} surplus */
  delete(key, options, ...surplus) {
    const { conditions, rest } = conditionsIn(optionsOf(options, surplus));
    const accepted = Object.keys(conditions).length > 0 ? ['deleted'] : ['deleted', 'not found'];
    return write('delete', key, rest, fieldsFor('delete', conditions), accepted);
  },

  /** @param {string} key @param {number | bigint} [by] @param {Api.OperationAddOptions} [options] @param {never[]} surplus */
  add(key, by = 1, options, ...surplus) {
    const { min, max, ...others } = optionsOf(options, surplus);
    const fields = { value: digitsOf('the amount', by), ...boundsOf(min, max) };
    return new Operation('add', key, others, fields, answer => numberOf(answer.value), answer => {
      if (answer.status === 'added') return null;
      const sum = BigInt(answer.value) + BigInt(fields.value);
      let passed = 'beyond 64 bits';
      if (fields.min && sum < BigInt(fields.min)) passed = `below ${min}`;
      else if (fields.max && sum > BigInt(fields.max)) passed = `above ${max}`;
      return `${key} has ${answer.value}, and ${by} more is ${passed}`;
    });
  },

  /** @param {Api.Held} held @param {never[]} surplus @returns {Operation<void>} */
  require(held, ...surplus) {
    refuseSurplus(surplus);
    if (typeof held?.name !== 'string') throw new InvalidArgument('require takes a lock that is held; give it the result of lock()');
    return new Operation('require', held.name, {}, { token: digitsOf('the token', held.token) }, () => {});
  },
});
