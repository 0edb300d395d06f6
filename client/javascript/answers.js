// The client's results, and how bytes and numbers are written in JSON.

/** @import * as Api from './kahuna.js' */

/** @typedef {Record<string, any>} Answer An object that a node has sent. */

// Without `ignoreBOM`, a decoder removes a byte-order mark.
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lenientUtf8 = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();
// A value of up to so many bytes is sent as text, however long its escapes are.
const escapedMax = 4096;

/** Returns a copy, because the program may change its buffer while the call is queued. @param {Api.Value} value */
export function toBytes(value) {
  if (typeof value === 'string') return encoder.encode(value);
  if (value instanceof ArrayBuffer) return new Uint8Array(value).slice();
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  throw new TypeError(`a value is a string or bytes, not ${typeof value}; convert it with String() or JSON.stringify()`);
}

/** @param {string} name @param {Uint8Array} bytes */
const base64FieldOf = (name, bytes) => ({ [`${name}_base64`]: bytes.toBase64() });

/** Returns a field `name`, or `name_base64` if the bytes are not UTF-8. @param {string} name @param {Uint8Array} bytes */
function textFieldOf(name, bytes) {
  try {
    return { [name]: utf8.decode(bytes) };
  } catch {
    return base64FieldOf(name, bytes);
  }
}

/**
 * Returns a field of a request. Escapes can make a text six times as long, which would exceed a node's limit for bodies.
 * @param {string} name @param {Uint8Array} bytes
 */
export function fieldOf(name, bytes) {
  const field = textFieldOf(name, bytes);
  const isTooLong = bytes.length > escapedMax && name in field && encoder.encode(JSON.stringify(field)).length > bytes.length * 4 / 3;
  return isTooLong ? base64FieldOf(name, bytes) : field;
}

/** @param {Answer} object @param {string} name */
export function bytesIn(object, name) {
  const encoded = object[`${name}_base64`];
  if (encoded !== undefined) return Uint8Array.fromBase64(encoded);
  return object[name] === undefined ? null : encoder.encode(object[name]);
}

/** @param {Answer} object @param {string} name @returns {string} */
export const textIn = (object, name) => object[name] ?? lenientUtf8.decode(bytesIn(object, name) ?? new Uint8Array());

/** @param {Answer} object @param {string} name */
const bigintIn = (object, name) => (object[name] === undefined ? null : BigInt(object[name]));

/** Returns a number if it is exact, else a BigInt. @param {string} text */
export function numberOf(text) {
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : BigInt(text);
}

/** Returns the fields as the HTTP API writes them: BigInts as strings, and bytes as text or in base64. @param {object} result */
export function jsonOf(result) {
  /** @type {Record<string, unknown>} */
  const object = {};
  for (const [name, value] of Object.entries(result))
    if (value instanceof Uint8Array) Object.assign(object, textFieldOf(name, value));
    else object[name] = typeof value === 'bigint' ? String(value) : value;
  return object;
}

/**
 * Gives a plain object a `toJSON` that is not among its keys.
 * @template {object} T @param {T} result
 */
const withJson = result => Object.defineProperty(result, 'toJSON', { value: () => jsonOf(result) });

/** A key with its value. `modified` is the commit timestamp, a BigInt; `expires` is Unix time in ms. */
export class Entry {
  /** @param {string} key @param {Uint8Array} value @param {number} revision @param {bigint} modified @param {number | null} expires */
  constructor(key, value, revision, modified, expires = null) {
    this.key = key;
    this.value = value;
    this.revision = revision;
    this.modified = modified;
    this.expires = expires;
  }

  get text() {
    return lenientUtf8.decode(this.value);
  }

  /** @returns {unknown} */
  json() {
    return JSON.parse(this.text.replace(/^\uFEFF/, ''));
  }

  toJSON() {
    return jsonOf(this);
  }

  /** @param {Answer} answer */
  static of(answer) {
    return new Entry(textIn(answer, 'key'), bytesIn(answer, 'value') ?? new Uint8Array(), answer.revision ?? 0,
      bigintIn(answer, 'modified') ?? 0n, answer.expires || null);
  }
}

/**
 * The outcome of a write. `done` is false if a condition did not hold, or the key did not exist.
 * @param {Answer} answer @param {string} word @returns {Api.Written}
 */
export const written = (answer, word) => withJson({
  done: answer.status === word,
  revision: answer.revision ?? null,
  modified: bigintIn(answer, 'modified'),
});

/** One change reported by a watch or a history. `value` is null if the key no longer exists. */
export class Change {
  /** @param {Pick<Api.Change, 'kind'> & Partial<Api.Change>} fields */
  constructor({ kind, key = '', value = null, revision = null, modified = null, expires = null, previous = null, holders = [], of = 0 }) {
    this.kind = kind;
    this.key = key;
    this.value = value;
    this.revision = revision;
    this.modified = modified;
    this.expires = expires;
    this.previous = previous;
    this.holders = holders;
    this.of = of;
  }

  get text() {
    return this.value === null ? null : lenientUtf8.decode(this.value);
  }

  toJSON() {
    return jsonOf(this);
  }

  /** @param {Answer} answer */
  static from(answer) {
    const isLock = answer.name !== undefined || answer.name_base64 !== undefined;
    return new Change({
      kind: answer.status,
      key: textIn(answer, isLock ? 'name' : 'key'),
      value: bytesIn(answer, 'value'),
      revision: answer.revision,
      modified: bigintIn(answer, 'modified'),
      expires: answer.expires || null,
      previous: answer.previous ? Entry.of({ key: answer.key, key_base64: answer.key_base64, ...answer.previous }) : null,
      holders: answer.holders,
      of: answer.of,
    });
  }
}

/** A lock that is held or claimed. @param {Answer} answer @returns {Api.LockState} */
export const lockState = answer => ({
  name: textIn(answer, 'name'), holders: answer.holders, claims: answer.claims, waiting: answer.waiting, freeFrom: answer.free_from ?? null,
});

/** An open session of any client. @param {Answer} answer @returns {Api.SessionState} */
export const sessionState = answer => ({
  id: answer.id,
  since: answer.since,
  ttl: answer.ttl_ms,
  silent: answer.silent_ms,
  keys: answer.keys.map((/** @type {Answer} */ key) => textIn(key, 'key')),
  locks: answer.locks.map((/** @type {Answer} */ lock) => textIn(lock, 'name')),
});

/** The leader of an election, by the holders of its lock. @param {Answer[]} holders @returns {Api.Leader | null} */
export const leaderAmong = ([holder] = []) => (holder ? withJson({ value: textIn(holder, 'note'), token: BigInt(holder.token) }) : null);
