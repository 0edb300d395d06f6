// The state of the cluster, which all views share.

import { contact } from './contact.js';
import { Load } from './load.js';
import { pageLink } from './manual.js';
import { ask, isLoggedIn, read, state } from './server.js';

export const health = {
  load: new Load(),
  caller: new Load(), // the answer to whoami
  wantsActivity: false, // whether the charts are shown

  async look() {
    const known = this.caller.readAt !== null && !this.load.error && !isLoggedIn();
    const rights = () => JSON.stringify(this.caller.data?.rights);
    const before = rights();
    const readStatus = () => ask('v1/status', { query: { activity: this.wantsActivity } });
    await Promise.all([this.load.run(readStatus), known || this.caller.run(() => read(['whoami']))]);
    if (before !== undefined && before !== rights()) ++state.rightsChanges;
  },

  /** @returns {string} The title of the page, which shows in its tab whether the cluster needs a look. */
  title() {
    const word = contact.silence || this.load.isPassing ? 'no answer' : this.load.error ? undefined : this.load.data?.health;
    return word === undefined || word === 'healthy' ? 'Kahuna' : `${word} · Kahuna`;
  },
};

/** @returns {boolean} Whether the node serves requests that name no user. */
export const isOpen = () => health.caller.data?.user === null;

/** @returns {object | false} */
export const openWarning = () => isOpen() && m('.sheet.warning', { role: 'note' }, [
  m('strong', 'Everybody may do everything.'),
  ' This cluster is open: it serves requests without a login, and users and rights do not limit them. Nodes that are started with ',
  m('code', '--certs'), ' require a login. ', pageLink('operate/security.md#securing-an-open-cluster'),
]);
