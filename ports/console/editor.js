// The text area for a value. There is one draft at a time, which survives a new login of its user. Nobody else inherits it.

import { bytesOf, readable, textOf } from './bytes.js';
import { differences } from './differences.js';
import { editable, withLineEnds } from './line_ends.js';
import { bound, focus, submits } from './parts.js';
import { state } from './server.js';

/** @typedef {import('./one_key.js').Entry} Entry */

export const editor = {
  /** @type {{original: string, text: string, base: Entry | null} | null} `base` is the key that saving replaces. */
  draft: null,

  /** @param {Entry | null} entry A key whose value is UTF-8. */
  open(entry) {
    const original = entry ? textOf(entry.value) : '';
    this.draft = { original, text: editable(original), base: entry };
  },

  /** @returns {boolean} */
  isChanged() {
    return this.draft !== null && this.draft.text !== editable(this.draft.original);
  },

  /** @returns {boolean} Whether the draft was discarded. Asks first if anything was typed. */
  leave() {
    if (this.isChanged() && !confirm('Your changes to this value are not saved. Discard them?')) return false;
    this.draft = null;
    return true;
  },

  /** @returns {Uint8Array} */
  value() {
    return bytesOf(withLineEnds(this.draft.original, this.draft.text));
  },

  /** @param {{name: string, isBusy: boolean, save: () => void, cancel: () => void}} options @returns {object} */
  view({ name, isBusy, save, cancel }) {
    const { draft } = this;
    const before = draft.base ? editable(readable(draft.base.value)) : '';
    const hidden = [draft.original.includes('\r') && 'line ends', draft.original.startsWith('\ufeff') && 'byte-order mark'].filter(Boolean);
    return m('form', submits(save), [
      m('textarea', { ...bound(draft, 'text'), readonly: isBusy, spellcheck: false, 'aria-label': `value of ${name}`, oncreate: focus }),
      hidden.length > 0 && m('p.faint', `The value keeps its ${hidden.join(' and its ')}.`),
      m('h2', 'What changes'),
      differences(before, draft.text),
      m('.row', [
        m('button.main', { disabled: isBusy || !state.mayChange || (draft.base !== null && draft.text === before) }, 'Save'),
        m('button', { type: 'button', disabled: isBusy, onclick: cancel }, 'Cancel'),
        !state.mayChange && m('span.faint', 'To save, check "Allow changes".'),
      ]),
    ]);
  },
};

addEventListener('beforeunload', event => editor.isChanged() && !state.isOfFormerUser && event.preventDefault());
