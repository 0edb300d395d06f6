// Data that a view reads from the cluster, and how it is shown while it is missing or out of date.

import { PermissionDenied, isPassing } from './client/errors.js';
import { contact } from './contact.js';
import { moment, problem } from './parts.js';
import { explain, state } from './server.js';

const againAfterMs = 2000;

/** A request whose outcome is shown: `data`, or `error` in words. After an error other than a denial, the earlier data stays. */
export class Load {
  data = null;
  readAt = null; // when `data` came
  error = '';
  isPassing = false; // whether the error may end by itself
  isLoading = false;
  rightsChanges = 0; // as in `state`, when the last request began
  #work = null;
  #newest = 0;

  /** @param {() => Promise<any>} [work] By default the last one. @returns {Promise<void>} */
  run(work = this.#work) {
    this.#work = work;
    return this.runOnce(work);
  }

  /** @param {() => Promise<any>} work Is not the one that run() repeats. @returns {Promise<void>} */
  async runOnce(work) {
    const number = ++this.#newest;
    Object.assign(this, { isLoading: true, rightsChanges: state.rightsChanges });
    const outcome = await work().then(data => ({ data, readAt: new Date(), error: '', isPassing: false }),
      error => ({
        error: explain(error), isPassing: isPassing(error), ...(error instanceof PermissionDenied && { data: null, readAt: null }),
      }));
    if (number === this.#newest) Object.assign(this, outcome, { isLoading: false });
    // After the caller has processed the answer.
    setTimeout(m.redraw);
  }
}

/** @param {() => Promise<any>} work @returns {Load} A new load that has begun. */
export function load(work) {
  const begun = new Load();
  begun.run(work);
  return begun;
}

/** @param {Load} source @returns {boolean} Whether the node was silent after the data was read. */
const isFromBeforeSilence = ({ readAt }) => readAt !== null && contact.silentAt > readAt;

const Loaded = {
  oninit({ state: own }) {
    own.timer = setInterval(() => {
      const { source, isPolled } = own.attrs;
      const isDue = isPolled || source.rightsChanges !== state.rightsChanges
        || (source.error ? source.isPassing : isFromBeforeSilence(source));
      if (isDue && !source.isLoading && !document.hidden) source.run();
    }, againAfterMs);
  },

  onremove({ state: own }) {
    clearInterval(own.timer);
  },

  view({ state: own, attrs }) {
    own.attrs = attrs;
    const { data, readAt, error, isPassing: isRetried } = attrs.source;
    // The notice above the view says the same.
    const isExplained = isRetried && contact.silence;
    return m('div', [
      problem(error && !isExplained && [error, readAt && m('p', ['What is shown in grey was read at ', moment(readAt), '.'])]),
      readAt ? m('div', { class: error || isFromBeforeSilence(attrs.source) ? 'stale' : '' }, attrs.draw(data))
        : m('p.faint', error || contact.silence ? 'This could not be read.' : 'Reading …'),
    ]);
  },
};

/**
 * Shows the data of a load, in grey if it could not be read again. Reads it again after an outage, and after a
 * change of the user's rights.
 * @param {Load} source @param {(data: any) => any} draw Is not called before there is data.
 * @param {{isPolled?: boolean}} [options] With `isPolled` the data is read again every 2 s. @returns {object}
 */
export const loaded = (source, draw, { isPolled = false } = {}) => m(Loaded, { source, draw, isPolled });
