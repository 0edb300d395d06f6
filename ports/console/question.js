// The confirmation before a change.

import { bound, focus, problem, submits } from './parts.js';
import { explain, state } from './server.js';

/** Asks before an action. With `typed`, the user must enter that text first. Unchecking "Allow changes" cancels the question. */
export class Question {
  #asked = null;
  #count = 0;
  #settled;

  /** @param {() => void} [settled] Is called after each action, even if it failed, because its outcome may be unknown. */
  constructor(settled = () => {}) {
    this.#settled = settled;
  }

  ask(text, action, { typed = null, button = 'Do it' } = {}) {
    const opener = document.activeElement;
    this.#asked = { key: ++this.#count, text, action, typed, button, opener, written: '', error: '', isRunning: false };
  }

  /** @param {object} asked */
  #close(asked) {
    if (this.#asked !== asked) return;
    this.#asked = null;
    asked.opener?.focus();
  }

  /** @param {object} asked @returns {Promise<void>} */
  async #run(asked) {
    Object.assign(asked, { isRunning: true, error: '' });
    try {
      await asked.action();
      this.#close(asked);
    } catch (error) {
      Object.assign(asked, { isRunning: false, error: explain(error) });
    }
    this.#settled();
    m.redraw();
  }

  view() {
    // The outcome of an action that has begun must still be shown.
    if (!state.mayChange && !this.#asked?.isRunning && !this.#asked?.error) this.#asked = null;
    const asked = this.#asked;
    if (!asked) return null;
    const isConfirmed = asked.typed === null || asked.written === String(asked.typed);
    return [m('form.sheet', {
      key: asked.key, role: 'alertdialog', 'aria-label': asked.text,
      ...submits(() => this.#run(asked)),
      onkeydown: event => { if (event.key === 'Escape' && !asked.isRunning) this.#close(asked); },
    }, [
      m('p', asked.text),
      asked.typed !== null && m('p', m('label', ['To continue, type ', m('strong', asked.typed), ': ',
        m('input', { ...bound(asked, 'written'), oncreate: focus })])),
      problem(asked.error),
      m('.row', [
        m('button.main', { disabled: asked.isRunning || !isConfirmed || !state.mayChange }, asked.button),
        m('button', {
          type: 'button', disabled: asked.isRunning, onclick: () => this.#close(asked), oncreate: asked.typed === null ? focus : undefined,
        }, asked.error ? 'Close' : 'Cancel'),
      ]),
    ])];
  }
}
