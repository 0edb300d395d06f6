// The keys of the Redis port: their folders, and the stored form of a hash (docs/internals/redis.md).

import { bytesOf, escaped, isSame } from './bytes.js';

const databasePrefix = /^redis(?:\d|1[0-5]|10\d|11[0-5]):/;
const hashMarker = Uint8Array.of(0xff, ...bytesOf('KAHUNA'), 0x01);
const colon = 0x3a;

/**
 * Splits a key or a prefix after each folder. The last part is the rest of the name, and may be empty.
 * @param {string} name @returns {string[]}
 */
export function partsOf(name) {
  const folders = name.match(databasePrefix.test(name) ? /[^/:]*[/:]/g : /[^/]*\//g) ?? [];
  return [...folders, name.slice(folders.join('').length)];
}

/** @param {Uint8Array} value @returns {[Uint8Array, Uint8Array][] | null} The names and values of a hash; null for any other value. */
export function fieldsOf(value) {
  if (!isSame(value.subarray(0, hashMarker.length), hashMarker)) return null;
  const texts = [];
  for (let at = hashMarker.length; at < value.length;) {
    const start = value.indexOf(colon, at) + 1;
    const digits = String.fromCharCode(...value.subarray(at, Math.min(start, at + 10)));
    if (!/^(?:0|[1-9]\d*):$/.test(digits)) return null;
    at = start + parseInt(digits, 10);
    if (at > value.length) return null;
    texts.push(value.subarray(start, at));
  }
  return texts.length % 2 === 0 ? texts.flatMap((text, i) => (i % 2 === 0 ? [[text, texts[i + 1]]] : [])) : null;
}

/** @param {[Uint8Array, Uint8Array]} field @returns {string} The field in one line, as the shell shows it. */
export const fieldText = ([name, value]) => `"${escaped(name)}": "${escaped(value)}"`;
