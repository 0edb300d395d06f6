// Runs a script of several lines, with a field for each of its parameters.

import { bytesOf } from './bytes.js';
import { allowChanges, bound, focus, submits } from './parts.js';
import { parametersIn, placeIn } from './script_text.js';
import { explain, print, state, tell } from './server.js';

const example = 'STRICT\nLET visits = GET @key\nIF NOT FOUND THEN\n  RETURN 0\nEND\nRETURN visits * 2';

/** @type {{text: string, values: Map<string, string>}} Is kept while other views are shown. */
const draft = { text: '', values: new Map() };

/** @returns {import('./command_line.js').Command} */
const commandOfDraft = () =>
  ['eval', bytesOf(draft.text), ...parametersIn(draft.text).map(name => bytesOf(`${name}=${draft.values.get(name) ?? ''}`))];

/** @param {HTMLTextAreaElement} area @param {import('./script_text.js').Place} place */
function select(area, { offset }) {
  area.focus();
  area.setSelectionRange(offset, offset + area.value.slice(offset).match(/^(?:@?\w+|.)?/u)[0].length);
}

export const Script = {
  oninit({ state: own }) {
    Object.assign(own, { outcome: null, isRunning: false });
    tell(null);
  },

  async run(own) {
    if (own.isRunning || !draft.text.trim()) return;
    const [script, command, isReadOnly] = [draft.text, commandOfDraft(), !state.mayChange];
    Object.assign(own, { outcome: null, isRunning: true });
    try {
      const { text, isError, isDenied } = await print(command);
      const hint = isDenied && isReadOnly && 'A script that can write needs "Allow changes".';
      own.outcome = { text, tone: isError ? 'bad' : text.startsWith('committed') && !text.includes('\n-- line ') ? '' : 'warn', hint, place: placeIn(script, text) };
      if (own.outcome.place) select(own.area, own.outcome.place);
    } catch (error) {
      own.outcome = { text: explain(error), tone: 'bad' };
    }
    if (own.area.isConnected) tell(command);
    own.isRunning = false;
    m.redraw();
  },

  view({ state: own }) {
    const field = name => m('label', { key: name }, [
      m('span.mono', `@${name} `),
      m('input.mono', {
        autocomplete: 'off', autocapitalize: 'off', spellcheck: false,
        value: draft.values.get(name) ?? '', oninput: event => draft.values.set(name, event.target.value),
      }),
    ]);
    const outcome = ({ text, tone, hint, place }) => m('.sheet', [
      m('pre', { class: tone }, text),
      place && m('pre.place', [m('span.faint', `${place.line} | `), place.before, m('mark', place.after || ' ')]),
      hint && m('div.faint', hint),
    ]);
    const onkeydown = event => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) this.run(own);
    };
    return [
      m('.row.between', [m('h1', 'Script'), allowChanges()]),
      m('form.sheet', submits(() => this.run(own)), [
        m('textarea', {
          placeholder: example, 'aria-label': 'script', autocapitalize: 'off', spellcheck: false, readonly: own.isRunning,
          ...bound(draft, 'text'), onkeydown, oncreate: created => { own.area = created.dom; focus(created); },
        }),
        m('.row', parametersIn(draft.text).map(field)),
        m('.row', [m('button.main', { disabled: own.isRunning }, 'Run'), m('span.faint', 'Ctrl-Enter runs the script too.')]),
      ]),
      m('div', { 'aria-live': 'polite' }, own.outcome && outcome(own.outcome)),
    ];
  },
};
