// The state of the cluster, which all views share.

import { contact } from './contact.js';
import { Load } from './load.js';
import { ask, read } from './server.js';

const historyMs = 10 * 60_000;

export const health = {
  load: new Load(),
  caller: new Load(), // the answer to whoami
  rates: [], // {at, writes} per second
  seen: null,

  async look() {
    const known = this.caller.readAt !== null && !this.load.error;
    await Promise.all([this.load.run(() => ask('v1/status')), known || this.caller.run(() => read(['whoami']))]);
    if (this.load.error || !this.load.data) return;
    // Each write is an entry of its partition's log.
    const entries = this.load.data.cluster.partitions.reduce((sum, partition) => sum + (partition.commit_index ?? 0), 0);
    const at = Date.now();
    if (this.seen && at > this.seen.at && entries >= this.seen.entries)
      this.rates.push({ at, writes: ((entries - this.seen.entries) * 1000) / (at - this.seen.at) });
    this.seen = { at, entries };
    while (this.rates.length && this.rates[0].at < at - historyMs) this.rates.shift();
  },

  /** @returns {string} The title of the page, which shows in its tab whether the cluster needs a look. */
  title() {
    const word = contact.silence || this.load.isPassing ? 'no answer' : this.load.error ? undefined : this.load.data?.health;
    return word === undefined || word === 'healthy' ? 'Kahuna' : `${word} · Kahuna`;
  },
};

/** @returns {object | false} A warning if the node serves requests that name no user. */
export const openWarning = () => health.caller.data?.user === null && m('.sheet.warning', { role: 'note' }, [
  m('strong', 'Everybody may do everything.'),
  ' This cluster is open: it serves requests without a login, and users and rights do not limit them. Nodes that are started with ',
  m('code', '--certs'), ' require a login.',
]);
