// The command language of kahuna-cli.

import { allowChanges, bound, focus, submits } from './parts.js';
import { explain, print, state, tell } from './server.js';

const linesMax = 200;
const said = []; // {line, answer, isError, hint}; kept while other views are shown
const typed = []; // earlier commands, for the arrow keys

export const Shell = {
  oninit({ state: own }) {
    Object.assign(own, { line: '', back: 0, isRunning: false });
    tell(null);
  },

  async enter(own) {
    const line = own.line.trim();
    if (!line) return;
    typed.push(line);
    Object.assign(own, { line: '', back: 0, isRunning: true });
    const entry = { line, answer: '…', isError: false };
    said.push(entry);
    if (said.length > linesMax) said.shift();
    try {
      const isReadOnly = !state.mayChange;
      const { text, isError, isDenied } = await print(line);
      const hint = isDenied && isReadOnly && 'Commands that change something need "Allow changes".';
      Object.assign(entry, { answer: text, isError, hint });
    } catch (error) {
      Object.assign(entry, { answer: explain(error), isError: true });
    }
    own.isRunning = false;
    m.redraw();
  },

  keydown(own, event) {
    if (event.key !== 'ArrowUp' && event.key !== 'ArrowDown') return;
    event.preventDefault();
    own.back = Math.min(typed.length, Math.max(0, own.back + (event.key === 'ArrowUp' ? 1 : -1)));
    own.line = own.back ? typed.at(-own.back) : '';
  },

  view({ state: own }) {
    const example = line => [m('button.link.mono', { onclick: () => { own.line = line; } }, line), ' '];
    const exchange = ({ line, answer, isError, hint }) => m('div', [
      m('div.mono', [m('span.faint', 'kahuna> '), line]),
      m('pre', { class: isError ? 'bad' : '' }, answer),
      hint && m('div.faint', hint),
    ]);
    // Other parts of the page are redrawn regularly, which must not move what the user has scrolled to.
    const onupdate = ({ dom }) => {
      if (own.last !== said.at(-1) || own.lastAnswer !== said.at(-1)?.answer) dom.scrollTop = dom.scrollHeight;
      Object.assign(own, { last: said.at(-1), lastAnswer: said.at(-1)?.answer });
    };
    return [
      m('.row.between', [m('h1', 'Shell'), allowChanges()]),
      m('.sheet', [
        m('.answers', { oncreate: onupdate, onupdate, 'aria-live': 'polite' },
          said.length === 0 ? m('p.faint', ['Try ', ['help', 'keys', 'get app/limit'].map(example)]) : said.map(exchange)),
        m('form.row', submits(() => this.enter(own)), [
          m('input.wide.mono', {
            placeholder: 'get app/limit', 'aria-label': 'command', autocomplete: 'off', autocapitalize: 'off', spellcheck: false,
            ...bound(own, 'line'), onkeydown: event => this.keydown(own, event), oncreate: focus,
          }),
          m('button.main', { disabled: own.isRunning }, 'Run'),
        ]),
      ]),
    ];
  },
};
