// Reads one key, and changes its value without changing anything else.

import { bytesOf, fieldOf, isSame } from './bytes.js';
import { ask, change, db, read } from './server.js';
import { commandIn, inSpace } from './spaces.js';

/** @typedef {{name: string, space?: string}} Place */
/** @typedef {{value: Uint8Array, revision: number, modified?: string, expires: number | null, hasSession: boolean}} Entry */

// How far the cluster's clock is ahead of the browser's.
let skewMs = 0;

/** @param {number | null | undefined} expires By the cluster's clock. @returns {number | null} By the browser's clock. */
export const byOwnClock = expires => (expires ? expires - skewMs : null);

/** @param {Place} place @returns {Promise<Entry | null>} The key, with its expiry by the browser's clock. */
export async function readKey({ name, space }) {
  const answer = await ask('v1/keys/', { query: { name, ...inSpace(space) } });
  if (answer.status !== 'found') return null;
  if (answer.expires) {
    const ttl = await read([commandIn(space, 'ttl'), bytesOf(name)]);
    if (ttl.expires) skewMs = ttl.expires - ttl.remaining_ms - Date.now();
  }
  const { revision, modified, expires, session = false } = answer;
  return { value: fieldOf(answer, 'value'), revision, modified, expires: byOwnClock(expires), hasSession: session };
}

/** @param {Entry | null} entry @param {Uint8Array | null} value null stands for an absent key. @returns {boolean} */
const holds = (entry, value) => (entry && value ? isSame(entry.value, value) : !entry && !value);

/** @param {Place} place @param {Uint8Array | null} value @param {Entry | null} before @param {number | null} expires */
function send({ name, space }, value, before, expires) {
  const [condition, words] = before ? [{ ifRevision: before.revision }, ['cmprev', before.revision]] : [{ ifAbsent: true }, ['nx']];
  const options = { ...condition, ...inSpace(space) };
  if (value === null) return change([commandIn(space, 'delete'), bytesOf(name), ...words], () => db().delete(name, options));
  const left = expires === null ? null : Math.max(1, Math.round(expires - Date.now()));
  return change([commandIn(space, 'set'), bytesOf(name), value, ...words, ...(left ? ['ex', `${left}ms`] : [])],
    () => db().set(name, value, { ...options, ...(left && { expires: left }) }));
}

/**
 * Sets or deletes a key if it is still as the user has seen it. The key keeps its expiry.
 * @param {Place} place @param {Uint8Array | null} value null deletes the key. @param {Entry | null} seen
 * @param {number | null} [expiresIfNew] The expiry of a key that is absent.
 * @returns {Promise<{status: 'written' | 'equal' | 'conflict', before?: Entry | null, now: Entry | null}>} "equal" means that
 *   the key was changed to this value meanwhile, for example by an earlier try whose outcome was unknown.
 */
export async function writeKey(place, value, seen, expiresIfNew = null) {
  const readAgain = why => readKey(place).catch(error => { throw Object.assign(error, { message: `${why}\n${error.message}` }); });
  // An extension leaves the revision, so the expiry that the user has seen may be out of date.
  const before = await readAgain('This change was not sent, because the key could not be read first.');
  if (before?.revision !== seen?.revision || !holds(before, seen?.value ?? null))
    return { status: holds(before, value) ? 'equal' : 'conflict', now: before };
  const expires = before ? before.expires : expiresIfNew;
  const { done, revision } = await send(place, value, before, expires);
  if (!done) return { status: 'conflict', now: await readAgain('Nothing was written, because the key was changed meanwhile.') };
  return { status: 'written', before, now: value && { value, revision, expires, hasSession: false } };
}
