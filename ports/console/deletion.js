// Deletes the keys below a prefix. Only the keys that the user has confirmed go, and those that came later stay.

import { bytesOf, fieldOf } from './bytes.js';
import { ask, momentOf, runInParts } from './server.js';
import { commandIn, inSpace } from './spaces.js';

const listedAtOnce = 2000;
const deletedAtOnce = 500;

export class Deletion {
  /** @type {Uint8Array[]} */
  names = [];
  /** @type {number | null} How many keys were deleted, once that has begun. */
  count = null;
  /** @type {string | null} The moment before the first deletion. Ephemeral keys have none. */
  before = null;
  #prefix;
  #space;

  /** @param {string} prefix @param {string | undefined} space */
  constructor(prefix, space) {
    this.#prefix = prefix;
    this.#space = space;
  }

  /** @returns {Promise<void>} */
  async findKeys() {
    for (let more = true; more;) {
      const query = { prefix: this.#prefix, names: true, limit: listedAtOnce, after: this.names.at(-1), ...inSpace(this.#space) };
      const page = await ask('v1/keys', { query });
      this.names.push(...page.items.map(item => fieldOf(item, 'key')));
      ({ more } = page);
    }
  }

  /** After an error, it continues with the keys that are left. @returns {Promise<void>} */
  async run() {
    this.before ??= await momentOf({ prefix: this.#prefix, ...inSpace(this.#space) });
    await runInParts([commandIn(this.#space, 'delete by prefix'), bytesOf(this.#prefix), 'yes'], async send => {
      for (this.count ??= 0; this.names.length > 0; this.names.splice(0, deletedAtOnce)) {
        const answer = await send([commandIn(this.#space, 'delete'), ...this.names.slice(0, deletedAtOnce)]);
        this.count += answer.count ?? Number(answer.status === 'deleted');
      }
    });
  }
}
