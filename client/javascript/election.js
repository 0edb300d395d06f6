// One leader among many programs: a lock whose note is the leader's value, as in the C++ library (client/election.hpp).

/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */

import { leaderAmong } from './answers.js';
import { checkName, optionsOf, pathOf, refuseUnknown } from './arguments.js';
import { InvalidArgument } from './errors.js';
import { startWatch } from './watch.js';

export class Election {
  #core;
  #client;

  /** @param {Core} core @param {Api.Client} client @param {string} name @param {string} value */
  constructor(core, client, name, value) {
    if (typeof value !== 'string') throw new InvalidArgument('the value of an election is not a string; give one, such as an address');
    this.#core = core;
    this.#client = client;
    this.name = checkName(name);
    this.value = value;
  }

  /** @param {Api.CampaignOptions | Api.LockBody<unknown>} [options] @param {any[]} rest @returns {Promise<any>} */
  async campaign(options, ...rest) {
    if (typeof options === 'function') return this.campaign({}, options, ...rest);
    const { wait, signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    return this.#client.lock(this.name, { wait, signal, note: this.value || undefined }, .../** @type {[any]} */ (rest));
  }

  /** @param {Api.RequestOptions} [options] */
  async leader(options) {
    const { timeout = this.#core.timeout, signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    const request = { path: pathOf('locks', this.name), expected: ['held', 'free'] };
    return leaderAmong((await this.#core.ask({ ...request, timeout, signal })).holders);
  }

  /** @param {Api.Cancellable} [options] @returns {Api.Watch<Api.Leader | null>} */
  observe(options) {
    const { signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    /** @type {bigint | null | undefined} */
    let last;
    return startWatch(this.#core, { lock: this.name, state: true, signal }, change => {
      const leader = leaderAmong(change.holders);
      const isNews = (leader?.token ?? null) !== last;
      last = leader?.token ?? null;
      return isNews ? leader : undefined;
    });
  }
}
