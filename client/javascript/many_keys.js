// Reads many keys by their names, and deletes those of a prefix.

/** @import { Answer } from './answers.js' */
/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */

import { kindOf, refuseUnknown } from './arguments.js';
import { InvalidArgument, KahunaError, ResultOmitted, partlyApplied } from './errors.js';
import { listKeys, sendOperations } from './keys.js';
import { runAndCommit } from './one_request.js';
import { op } from './operations.js';

// The names of a transaction have at most 1 MiB.
const deletedAtOnceMax = 200;

/** @param {Core} core @param {Iterable<string>} keys @param {Api.ManyKeysOptions} options @returns {Promise<(Api.Entry | null)[]>} */
export async function getMany(core, keys, { ephemeral, timeout, signal, ...others }) {
  refuseUnknown(others);
  if (typeof keys === 'string' || typeof keys?.[Symbol.iterator] !== 'function')
    throw new InvalidArgument(`the keys are of type ${kindOf(keys)}; give an array of names, or call get for one key`);
  const reads = Array.from(keys, key => op.get(key, { ephemeral }));
  for (;;) {
    try {
      return /** @type {(Api.Entry | null)[]} */ (await runAndCommit(core, reads, { timeout, signal }, true));
    } catch (error) {
      // Only the answer to a retry lacks its results.
      if (!(error instanceof ResultOmitted)) throw error;
    }
  }
}

/** @param {Core} core @param {string} prefix @param {Api.ManyKeysOptions} options */
export async function deleteByPrefix(core, prefix, { ephemeral, timeout = core.timeout, signal, ...others }) {
  refuseUnknown(others);
  if (typeof prefix !== 'string' || prefix === '') {
    const what = prefix === '' ? 'empty, which would delete every key' : `of type ${kindOf(prefix)}`;
    throw new InvalidArgument(`the prefix is ${what}; give the text with which the keys begin`);
  }
  let deleted = 0;
  /** @type {object[]} */
  const deletions = [];
  const send = async () => {
    const { results = [] } = await sendOperations(core, deletions, { effect: ephemeral ? 'once' : 'write', signal }, timeout);
    // Without the results, the keys count that existed when they were listed.
    deleted += deletions.splice(0).length - results.filter((/** @type {Answer} */ result) => result.status !== 'deleted').length;
  };
  try {
    for await (const { key, key_base64 } of listKeys(core, { prefix, ephemeral, timeout, signal }, [], line => line, true))
      if (deletions.push({ op: 'delete', key, key_base64, ephemeral: ephemeral || undefined }) === deletedAtOnceMax) await send();
    if (deletions.length > 0) await send();
    return deleted;
  } catch (error) {
    if (deleted === 0 || !(error instanceof KahunaError)) throw error;
    throw partlyApplied(error, `${deleted} keys were deleted, then: ${error.message}; repeat the call to delete the rest`);
  }
}
