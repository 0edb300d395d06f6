// The number of keys with a prefix. Counting reads all of them, so it is done only for what is on the screen, one prefix at a time.

import { read } from './server.js';
import { commandIn } from './spaces.js';

let queue = Promise.resolve();
// After a count has failed, as in a very large cluster, the next ones wait until the user asks for one.
let isAutomatic = true;

/** `prefix` (bytes) and `space` name the keys. A new list needs new components. */
export const KeyCount = {
  oncreate({ state: own, attrs, dom }) {
    own.observer = new IntersectionObserver(entries => {
      own.isVisible = entries.at(-1).isIntersecting;
      if (own.isVisible) queue = queue.then(() => own.isVisible && own.number === undefined && this.count(own, attrs));
    });
    own.observer.observe(dom);
  },

  onremove({ state: own }) {
    own.isVisible = false;
    own.observer.disconnect();
  },

  /** @param {object} own @param {{prefix: Uint8Array, space?: string}} attrs @returns {Promise<void>} */
  async count(own, { prefix, space }) {
    try {
      own.number = isAutomatic ? (await read([commandIn(space, 'count'), prefix])).count : null;
    } catch (error) {
      Object.assign(own, { number: null, error: error.message });
      isAutomatic = false;
    }
    m.redraw();
  },

  view({ state: own, attrs }) {
    const { number, error } = own;
    const onclick = () => {
      isAutomatic = true;
      own.number = undefined;
      this.count(own, attrs);
    };
    return m('span.faint', number === undefined ? '…'
      : number === null ? m('button.link', { onclick, title: error }, error ? 'not counted; try again' : 'count')
        : `${number.toLocaleString('en')} ${number === 1 ? 'key' : 'keys'}`);
  },
};
