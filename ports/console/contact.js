// Whether the node that served this page still answers, and where the other nodes are.

import { moment } from './parts.js';
import { NoAnswer, ask, state } from './server.js';

const timeoutMs = 3000;

/** @param {() => Promise<void>} work Runs every 2 s while the page is visible, and never twice at once. */
export function repeat(work) {
  let timer = null;
  const again = async () => {
    clearTimeout(timer);
    timer = null;
    if (!state.needsLogin) await work();
    timer = setTimeout(again, document.hidden ? 30_000 : 2000);
  };
  again();
  document.addEventListener('visibilitychange', () => document.hidden || timer === null || again());
}

export const contact = {
  heardAt: new Date(),
  silence: '', // why the last probe got no answer
  silentAt: null, // when a probe last got no answer
  nodes: [], // {node, url}

  /** Asks for what a node answers without the help of others, so that a slow cluster does not look like a lost node. */
  async probe() {
    this.silence = await ask('v1/nodes', { timeout: timeoutMs }).then(({ items }) => {
      this.nodes = items;
      return '';
    }, error => (error instanceof NoAnswer ? error.message : ''));
    this[this.silence ? 'silentAt' : 'heardAt'] = new Date();
    m.redraw();
  },
};

/** @param {string | undefined} ownNode The name of this page's node. @returns {object | null} The notice above every view. */
export function silenceNotice(ownNode) {
  if (!contact.silence) return null;
  const others = contact.nodes.filter(({ node, url }) => /^https?:\/\//.test(url) && node !== ownNode && url !== location.origin);
  return m('.sheet.error.silence', { role: 'alert' }, [
    m('p', [m('strong', ['No answer since ', moment(contact.heardAt), '.']), ` ${contact.silence}`]),
    m('p', 'What is shown in grey may be out of date. This page keeps trying.'),
    others.length > 0 && m('p', ['Open the console of another node:',
      others.map(({ node, url }) => [' ', m('a', { href: `${url}/${location.hash}`, title: url }, node)])]),
  ]);
}
