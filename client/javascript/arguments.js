// Checks the arguments of calls, and writes them as paths and queries.

import { InvalidArgument } from './errors.js';

/** @typedef {string | number | bigint | boolean | Uint8Array | null | undefined} Parameter */
/** @typedef {Record<string, Parameter> | [string, Parameter][]} Query Values that are null, undefined or false are left out. */

const timeLeftMax = 1e12;
// If one of these options lost its value, the call would reach more keys, pass a bound, or keep a key for ever.
const optionsWithValue = ['prefix', 'bucket', 'contains', 'min', 'max', 'expires', 'session'];

/** @param {unknown} value */
export const kindOf = value => (value === null ? 'null' : typeof value === 'object' ? value.constructor?.name ?? 'object' : typeof value);

/** @param {unknown} value */
export const isPlainObject = value => Object.prototype.toString.call(value) === '[object Object]';

/**
 * Returns the options of a call, after checking those that all calls have.
 * @template {object} T @param {T | undefined} options @param {unknown[]} [surplus] The arguments after the options.
 * @returns {T}
 */
export function optionsOf(options, surplus = []) {
  refuseSurplus(surplus);
  if (options === undefined) return /** @type {T} */ ({});
  if (!isPlainObject(options))
    throw new InvalidArgument(`the options are of type ${kindOf(options)}; give an object with named options, as in { name: value }`);
  for (const name of optionsWithValue) {
    const value = name in options ? Reflect.get(options, name) : '';
    if (value === undefined || value === null) throw new InvalidArgument(`${name} is ${value}; give a value, or leave ${name} out`);
  }
  if ('timeout' in options && options.timeout !== undefined) checkTime('timeout', options.timeout);
  const signal = 'signal' in options ? /** @type {AbortSignal | undefined} */ (options.signal) : undefined;
  if (signal && typeof signal.throwIfAborted !== 'function')
    throw new InvalidArgument(`signal is of type ${kindOf(signal)}; give the signal of an AbortController`);
  return options;
}

/** @param {unknown[]} surplus */
export function refuseSurplus(surplus) {
  if (surplus.some(argument => argument !== undefined))
    throw new InvalidArgument('the call has too many arguments; give all its options in one object');
}

/**
 * Throws for options that the caller has not taken: ignoring a misspelled condition could overwrite another program's value.
 * The type makes the compiler report an option of kahuna.d.ts that is not taken.
 * @template {object} T @param {T & Record<keyof T, never>} others
 */
export function refuseUnknown(others) {
  const [name] = Object.keys(others);
  if (name === undefined) return;
  const inOneWord = name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  throw new InvalidArgument(`there is no option ${name}${inOneWord === name ? '' : `; write ${inOneWord}`}`);
}

/** @param {string} name @param {unknown} ms */
export function checkTime(name, ms) {
  if (typeof ms !== 'number' || Number.isNaN(ms)) throw new InvalidArgument(`${name} is ${String(ms)}; give a number of ms`);
  return ms;
}

/** @param {string} name @param {unknown} body */
export function checkFunction(name, body) {
  if (typeof body !== 'function') throw new InvalidArgument(`${name} is of type ${kindOf(body)}; give a function`);
}

/**
 * Throws for a Number that may have been rounded, but whose text would be that of an exact whole number. A round one such as
 * 1e18 is meant as it is written.
 * @template T @param {string} name @param {T} value
 */
export function checkExact(name, value) {
  if (typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d{15}0*[1-9]\d*$/.test(String(value)))
    throw new InvalidArgument(`${name} is ${value}, which is too large for a Number to be exact; give it as a BigInt`);
  return value;
}

/** Returns the digits of a whole number. @param {string} name @param {unknown} number */
export function digitsOf(name, number) {
  if (typeof number === 'object' || !/^[-+]?\d+$/.test(String(number)))
    throw new InvalidArgument(`${name} is ${typeof number === 'object' ? `of type ${kindOf(number)}` : number}; give a whole number`);
  return String(checkExact(name, number));
}

/** Checks the time until something expires. @param {number | null | undefined} expires */
export function timeLeft(expires, otherwise = 'leave it out for a key that never expires') {
  if (expires === undefined || expires === null) return undefined;
  if (!(expires > 0)) throw new InvalidArgument(`expires is the time left in ms, above 0; ${otherwise}`);
  if (expires > timeLeftMax)
    throw new InvalidArgument('expires is the time left in ms, but this looks like a Unix time; subtract Date.now()');
  return Math.max(1, Math.round(expires));
}

/** @param {number} expires */
export const timeLeftOrNever = expires => (expires === 0 ? 0 : timeLeft(expires ?? NaN, '0 for a key that never expires'));

/** @param {unknown} name */
export function checkName(name) {
  if (typeof name !== 'string' || name === '') throw new InvalidArgument('the name is empty or not a string; it has 1 to 4,096 bytes');
  return checkText('the name', name);
}

/** @param {string} what @param {string} text */
export function checkText(what, text) {
  if (!text.isWellFormed()) throw new InvalidArgument(`${what} has half of a surrogate pair; give well-formed Unicode`);
  return text;
}

/**
 * Returns the path of a key or a lock. HTTP clients and proxies rewrite segments that are empty, "." or "..", so such names go
 * into the query.
 * @param {string} of @param {string} name
 */
export function pathOf(of, name) {
  const encoded = encodeURIComponent(checkName(name));
  return /^\/|\/\/|(^|\/)\.\.?(\/|$)/.test(name) ? `/v1/${of}/?name=${encoded}` : `/v1/${of}/${encoded.replaceAll('%2F', '/')}`;
}

/** @param {string} name @param {NonNullable<Parameter>} value */
export function encoded(name, value) {
  if (value instanceof Uint8Array) return value.toHex().replace(/../g, '%$&');
  if (typeof value === 'object' || typeof value === 'function')
    throw new InvalidArgument(`${name} is of type ${kindOf(value)}; give a string or a number`);
  return encodeURIComponent(checkText(name, String(value)));
}

/** Returns the path with the query. @param {string} path @param {Query} [query] */
export function queryOf(path, query = []) {
  let target = path;
  for (const [name, value] of Array.isArray(query) ? query : Object.entries(query))
    if (value !== undefined && value !== null && value !== false)
      target += `${target.includes('?') ? '&' : '?'}${name}=${encoded(name, value)}`;
  return target;
}
