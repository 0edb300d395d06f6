// Writes of one key, the requests of whole transactions, and lists of many keys.

/** @import { Answer } from './answers.js' */
/** @import { Query } from './arguments.js' */
/** @import { Core, Request } from './core.js' */
/** @import * as Api from './kahuna.js' */

import { bytesIn, fieldOf, toBytes } from './answers.js';
import { checkExact, digitsOf, encoded, optionsOf, pathOf, refuseUnknown } from './arguments.js';
import { json, nodeTimeout } from './core.js';
import { Aborted, InvalidArgument, ScriptError, errorOf, isPassing, withApplied } from './errors.js';
import { writeNumbers } from './numbers.js';
import { Pauses, now, onAbort } from './timing.js';

// The head of a request has at most 16 KiB, and proxies often allow 8 KiB.
const comparedInQueryMax = 2048;

/** @typedef {{ nx?: true, xx?: true, cmprev?: string, cmp?: string, cmp_base64?: string }} Conditions As fields of an operation. */

/**
 * Separates the conditions of a write from its other options. Throws for a condition without a value, as that of an absent key:
 * ignoring it could overwrite another program's value.
 * @template {Api.Conditions} T @param {T} options
 */
export function conditionsIn(options) {
  for (const name of /** @type {const} */ (['ifRevision', 'ifValue']))
    if (name in options && (options[name] ?? null) === null) {
      const remedy = `for a key that must not exist use ifAbsent, for no condition leave ${name} out`;
      throw new InvalidArgument(`${name} is ${options[name]}; ${remedy}`);
    }
  const { ifAbsent, ifPresent, ifRevision, ifValue, ...rest } = options;
  /** @type {Conditions} */
  const conditions = {};
  if (ifAbsent) conditions.nx = true;
  if (ifPresent) conditions.xx = true;
  if (ifRevision !== undefined) conditions.cmprev = digitsOf('ifRevision', ifRevision);
  const isNumber = typeof ifValue === 'number' || typeof ifValue === 'bigint';
  if (ifValue !== undefined)
    Object.assign(conditions, fieldOf('cmp', toBytes(isNumber ? String(checkExact('ifValue', ifValue)) : ifValue)));
  return { conditions, rest };
}

/**
 * Returns the fields for an operation of a transaction. Only `set` has `xx`: the others need an existing key anyway.
 * @param {string} op @param {Conditions} conditions
 */
export const fieldsFor = (op, conditions) => (op === 'set' ? conditions : { ...conditions, xx: undefined });

/** Returns the fields of an `add`. @param {number | bigint | null} min @param {number | bigint | null} max */
export const boundsOf = (min = null, max = null) => ({
  min: min === null ? undefined : digitsOf('min', min),
  max: max === null ? undefined : digitsOf('max', max),
});

const methods = { set: 'PUT', extend: 'PATCH', add: 'PATCH', delete: 'DELETE' };
const statuses = {
  set: ['set', 'not set'],
  extend: ['extended', 'not extended', 'not found'],
  add: ['added', 'not added'],
  delete: ['deleted', 'not deleted', 'not found'],
};

/**
 * @typedef {object} Write
 * @property {keyof typeof methods} op
 * @property {string} key
 * @property {Uint8Array<ArrayBuffer>} [value]
 * @property {Conditions} [conditions]
 * @property {{ ex?: number, add?: string, min?: string, max?: string, session?: string, ephemeral?: boolean, etcd?: boolean }} query
 * @property {number} [timeout]
 * @property {AbortSignal} [signal]
 */

/**
 * Makes a write that is applied once, even if it is sent repeatedly.
 * @param {Core} core @param {Write} write @param {Partial<Request>} [how] @returns {Promise<Answer>}
 */
export async function writeKey(core, { op, key, value, conditions = {}, query, timeout = core.timeout, signal }, how) {
  const path = pathOf('keys', key);
  // A new leader does not remember requests for ephemeral keys, so those with an unknown outcome are not retried.
  const request = { effect: /** @type {'once' | 'write'} */ (query.ephemeral ? 'once' : 'write'), numbers: writeNumbers, signal, ...how };
  const { nx, xx, cmprev, cmp } = conditions;
  const fitsQuery = cmp === undefined
    ? !conditions.cmp_base64
    : !cmp.includes('\0') && encoded('ifValue', cmp).length <= comparedInQueryMax;
  if (fitsQuery || query.session || query.etcd) {
    /** @type {Record<string, string>} */
    const headers = {};
    if (nx) headers['If-None-Match'] = '*';
    if (cmprev !== undefined || xx) headers['If-Match'] = cmprev === undefined ? '*' : `"${cmprev}"`;
    const whole = { ...query, cmp: cmp ?? bytesIn(conditions, 'cmp') };
    return core.ask({ ...request, method: methods[op], path, query: whole, headers, body: value, expected: statuses[op], timeout });
  }
  const operation = {
    op, key, ...(value && fieldOf('value', value)), ...fieldsFor(op, conditions), ex: query.ex, ephemeral: query.ephemeral || undefined,
  };
  const { results: [result], modified } = await sendOperations(core, [operation], request, timeout);
  return result.status.startsWith('not ') ? result : { ...result, modified };
}

/**
 * Runs the operations as a transaction in one request.
 * @param {Core} core @param {object[]} operations @param {Partial<Request>} request @param {number} timeout
 */
export async function sendOperations(core, operations, request, timeout) {
  const body = JSON.stringify({ operations, timeout: nodeTimeout(timeout) });
  const expected = ['committed', 'not committed'];
  return (await untilNotAborted(core, { ...request, path: '/v1/transaction', body, expected }, timeout)).answer;
}

/**
 * Sends a whole transaction. Each attempt has a number of its own, under which the cluster keeps its answer.
 * @param {Core} core @param {Request} request @param {number} timeout
 */
export async function untilNotAborted(core, request, timeout) {
  const pauses = new Pauses(request.signal);
  const deadline = now() + timeout;
  // Older transactions win conflicts. All attempts have the age of the first, so none starves.
  const whole = { numbers: writeNumbers, ...request, method: 'POST', headers: json, since: Date.now() };
  for (let left = timeout; ; left = deadline - now()) {
    try {
      return await core.send({ ...whole, timeout: left });
    } catch (error) {
      if (request.signal?.aborted) throw error;
      // A node gives these answers only if no try has committed the transaction.
      if (error instanceof ScriptError) throw withApplied(error, 'no');
      if (!(error instanceof Aborted)) throw error;
      await pauses.take(deadline - now());
      if (deadline - now() < timeout / 10) throw withApplied(error, 'no');
    }
  }
}

/**
 * Yields the keys in the order of their names. If the answer is cut off, it continues from the last key, at the same moment.
 * @template T
 * @param {Core} core @param {Api.ListOptions | undefined} options @param {unknown[]} surplus
 * @param {(line: Answer) => T} convert @param {boolean} [names] Leaves out the values.
 * @returns {AsyncGenerator<T, void>}
 */
export async function* listKeys(core, options, surplus, convert, names) {
  const { prefix, bucket, contains, after, before, reverse, limit, asOf, ephemeral, etcd, timeout = core.timeout, signal, ...others } =
    optionsOf(options, surplus);
  refuseUnknown(others);
  if ((prefix ?? bucket ?? contains) === undefined)
    throw new InvalidArgument("nothing to list; give prefix or bucket, or prefix: '' for all keys");
  const headers = { Accept: 'application/x-ndjson' };
  const pauses = new Pauses(signal);
  /** @type {Answer | undefined} */
  let last;
  /** The moment at which the node reads the list, if it has named one. @type {string | null} */
  let moment = null;
  let count = 0;
  /** @type {number | undefined} When the list is given up, unless another key arrives. */
  let deadline;
  for (;;) {
    /** @type {Query} */
    const query = {
      prefix, bucket, contains, after, before, reverse: Boolean(reverse), names, ephemeral, etcd, as_of: moment ?? checkExact('asOf', asOf),
      ...(last && { [reverse ? 'before' : 'after']: last.key ?? bytesIn(last, 'key') }),
      limit: limit && count > 0 ? limit - count : limit,
    };
    const left = deadline ? deadline - now() : timeout;
    const { header, lines } = await core.stream({ path: '/v1/keys', query, headers, timeout: left, signal });
    const forget = onAbort(signal, () => lines.close());
    if (!ephemeral) moment = header('kahuna-as-of') ?? moment;
    /** @type {Answer | undefined} */
    let end;
    try {
      while (!end)
        for (const line of await lines.read(timeout)) {
          signal?.throwIfAborted();
          if (line.status !== undefined) {
            end = line;
            break;
          }
          last = line;
          count++;
          deadline = undefined;
          pauses.reset();
          yield convert(line);
        }
      if (end.status === 'found') return await lines.finish();
      throw errorOf(end, 500);
    } catch (error) {
      signal?.throwIfAborted();
      // An error that the reader has thrown into the generator is not a failure of the list.
      if (!isPassing(error) || !(end || lines.isClosed)) throw error;
      if (limit && count >= limit) return;
      // "now" and "5m" would name another moment in the next request.
      if (count > 0 && !moment && asOf && !ephemeral && !/^\d+(-|$)/.test(String(asOf))) throw error;
      deadline ??= now() + timeout;
      await pauses.take(deadline - now());
      if (now() >= deadline) throw error;
    } finally {
      forget();
      lines.close();
    }
  }
}
