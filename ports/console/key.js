// One key: its value and its history. Saving never overwrites changes that the user has not seen.

import { bytesOf, readable, textOf } from './bytes.js';
import { differences } from './differences.js';
import { editor } from './editor.js';
import { Load, loaded } from './load.js';
import { byOwnClock, readKey, writeKey } from './one_key.js';
import { allowChanges, focus, foldersOf, link, moment, nameOf, preview, problem, table, timeLeft, timeOf } from './parts.js';
import { Question } from './question.js';
import { partsOf } from './redis.js';
import { db, explain, state, tell } from './server.js';
import { commandIn, inSpace, ownerIn } from './spaces.js';
import { Undo } from './undo.js';
import { Value, inLines, shownMax } from './value.js';

/** @typedef {import('./one_key.js').Entry} Entry */

/** @param {string | undefined} space @returns {string} Only the program that opened a session can attach a key to it. */
const detaching = space => `This key belongs to a ${ownerIn(space)} of another program, and is deleted when that ends. `
  + `A value that is written here detaches it, so that the key stays after its program has ended. This cannot be undone.`;

const KeyPage = {
  oninit({ state: own, attrs }) {
    Object.assign(own, {
      place: { name: attrs.name, space: attrs.space },
      entry: new Load(),
      history: new Load(),
      question: new Question(() => this.refresh(own)),
      compared: null, // the commit timestamp of a change in the history
      conflict: null, // {base, theirs}
      outcome: null, // of the last change: {key, text, undo}
      outcomes: 0,
      error: '',
      isBusy: false,
      isUndoing: false,
    });
    tell([commandIn(attrs.space, 'get'), bytesOf(attrs.name)]);
    this.refresh(own);
  },

  refresh(own) {
    const { name, space } = own.place;
    // Ephemeral keys have no history.
    if (space !== 'ephemeral') own.history.run(() => db().history(name, inSpace(space)));
    own.entry.run(() => readKey(own.place));
  },

  /** @param {object} own @param {string} text @param {object | null} [undo] What writeKey() returned for the change. */
  report(own, text, undo = null) {
    Object.assign(own, { outcome: { key: ++own.outcomes, text, undo }, error: '' });
  },

  /** @param {object} own @param {object} written What writeKey() returned. Throws if there was a conflict. */
  finish(own, written) {
    if (written.status === 'conflict') throw new Error('Nothing was changed, because the key was changed meanwhile. Look at it again.');
    own.entry.data = written.now;
    if (written.status === 'equal') this.report(own, written.now ? 'The key has this value already.' : 'The key is gone already.');
    else this.report(own, 'Done.', written.before?.hasSession ? null : written);
  },

  async save(own) {
    const { draft } = editor;
    const written = await writeKey(own.place, editor.value(), draft.base);
    own.conflict = written.status === 'conflict' ? { base: draft.base, theirs: written.now } : null;
    if (own.conflict) return;
    if (editor.draft === draft) editor.draft = null;
    this.finish(own, written);
  },

  async undo(own) {
    const { before, now } = own.outcome.undo;
    if (!now && before.expires !== null && before.expires <= Date.now())
      return this.report(own, 'Nothing was undone, because the key would have expired by now.');
    const written = await writeKey(own.place, before?.value ?? null, now, before?.expires);
    if (written.status === 'conflict') return this.report(own, 'The key was changed again meanwhile, so nothing was undone.');
    own.entry.data = written.now;
    this.report(own, 'The change was undone.');
  },

  async attempt(own, work) {
    Object.assign(own, { isBusy: true, error: '' });
    await work().catch(error => { own.error = explain(error); });
    own.isBusy = false;
    this.refresh(own);
    m.redraw();
  },

  /** @param {object} own @param {Entry} entry */
  askToDelete(own, entry) {
    const { name, space } = own.place;
    const text = `${name} will be deleted.${entry.hasSession ? ` It belongs to a ${ownerIn(space)}, so this cannot be undone.` : ''}`;
    own.question.ask(text, async () => this.finish(own, await writeKey(own.place, null, entry)), { button: 'Delete' });
  },

  /** @param {object} own @param {object} change From the history. */
  askToRestore(own, change) {
    const entry = own.entry.data;
    const expiresThen = byOwnClock(change.expires);
    const expires = entry ? entry.expires : expiresThen > Date.now() ? expiresThen : null;
    const text = `${own.place.name} will get the value of revision ${change.revision} again. `
      + (entry?.hasSession ? detaching(own.place.space) : `It will ${expires ? `expire ${timeLeft(expires)}` : 'never expire'}.`);
    own.question.ask(text, async () => this.finish(own, await writeKey(own.place, change.value, entry, expires)), { button: 'Restore' });
  },

  editorView(own) {
    const { name, space } = own.place;
    const hasSession = Boolean(editor.draft.base?.hasSession);
    const saveDraft = async () => editor.draft && this.save(own);
    const save = () => (hasSession ? own.question.ask(detaching(space), saveDraft, { button: 'Detach and save' })
      : this.attempt(own, saveDraft));
    const cancel = () => {
      editor.draft = null;
      Object.assign(own, { conflict: null, error: '', wantsFocus: true });
    };
    return [
      hasSession && m('p.warn', `Saving detaches this key from its ${ownerIn(space)}.`),
      editor.view({ name, isBusy: own.isBusy, save, cancel }),
    ];
  },

  conflictView(own) {
    const { base, theirs } = own.conflict;
    const column = (title, text) => m('div', [m('h2', title), m('pre.difference', text)]);
    const textIn = entry => (entry ? readable(entry.value) : '(absent)');
    const keep = () => {
      editor.draft.base = theirs;
      own.conflict = null;
      document.querySelector('textarea').focus();
    };
    return m('.sheet.error', { role: 'alert' }, [
      m('p', 'Nothing was written: the key was changed while you edited it.'),
      m('.three', [column('When you began', textIn(base)), column('Now', textIn(theirs)), column('Yours', editor.draft.text)]),
      m('.row', [
        m('button', { onclick: keep, oncreate: focus }, 'Keep editing your text'),
        m('button', { onclick: () => { editor.draft = null; Object.assign(own, { conflict: null, wantsFocus: true }); } }, 'Drop yours'),
      ]),
    ]);
  },

  outcomeView(own) {
    const { key, text, undo } = own.outcome;
    const button = { disabled: !state.mayChange || own.isBusy, onclick: () => this.attempt(own, () => this.undo(own)), oncreate: focus };
    return [m('.sheet.row', { key, role: 'status', tabindex: -1, oncreate: undo ? undefined : focus }, [
      m('span', text),
      undo && m('button', button, 'Undo'),
    ])];
  },

  /** @param {object} own @param {Entry | null} entry @returns {object} */
  entryView(own, entry) {
    const { name, space } = own.place;
    const oncreate = ({ dom }) => {
      if (own.wantsFocus) dom.focus();
      own.wantsFocus = false;
    };
    const edit = text => m('button.main', { onclick: () => { editor.open(entry); own.outcome = null; }, oncreate }, text);
    const isEditable = () => entry.value.length <= shownMax && textOf(entry.value) !== null;
    const owner = space === 'etcd' ? 'a lease' : link(`/sessions?prefix=${encodeURIComponent(name)}`, 'a session');
    return m('.sheet', [
      m('p.faint', !entry ? 'This key does not exist.' : [
        `revision ${entry.revision}`,
        entry.modified && [', set ', moment(timeOf(entry.modified))],
        (entry.expires || !entry.hasSession) && `, expires ${timeLeft(entry.expires)}`,
        entry.hasSession && [', ends with ', owner],
      ]),
      editor.draft ? this.editorView(own) : !entry ? state.mayChange && edit('Create it') : m(Value, { name, value: entry.value }, [
        state.mayChange && isEditable() && edit('Edit'),
        state.mayChange && m('button.danger', { onclick: () => this.askToDelete(own, entry) }, 'Delete'),
      ]),
    ]);
  },

  /** @param {object} own @param {object[]} changes @returns {object} */
  historyView(own, changes) {
    const compared = changes.find(change => change.modified === own.compared);
    return m('.sheet', [
      table(['when', 'what', 'revision', 'value', ''], changes.map(change => m('tr', { key: String(change.modified) }, [
        m('td', moment(timeOf(change.modified))),
        m('td', change.kind),
        m('td', change.revision ?? ''),
        m('td.cut.mono', preview(change.value)),
        m('td', m('.row', change.value !== null && own.entry.readAt && [
          m('button', { onclick: () => { own.compared = change === compared ? null : change.modified; } }, 'Compare'),
          state.mayChange && m('button', { onclick: () => this.askToRestore(own, change) }, 'Restore'),
        ])),
      ]))),
      compared && [
        m('p', `From revision ${compared.revision} to the present value:`),
        differences(inLines(compared.value), own.entry.data ? inLines(own.entry.data.value) : ''),
      ],
    ]);
  },

  view({ state: own }) {
    const { name, space } = own.place;
    const hasHistory = space !== 'ephemeral';
    return [
      m('.row.between', [m('h1', [foldersOf(name, space), nameOf(partsOf(name).at(-1))]), allowChanges()]),
      problem(own.error),
      own.question.view(),
      own.outcome && this.outcomeView(own),
      own.conflict && editor.draft && this.conflictView(own),
      loaded(own.entry, entry => this.entryView(own, entry)),
      m('.row.between', [
        m('h2', 'History'),
        state.mayChange && hasHistory && m('button', { onclick: () => { own.isUndoing = !own.isUndoing; } }, 'Bring back …'),
      ]),
      own.isUndoing && m(Undo, {
        space, ranges: { [name]: ['undo', name] }, settled: () => this.refresh(own), close: () => { own.isUndoing = false; },
      }),
      hasHistory ? loaded(own.history, changes => this.historyView(own, changes)) : m('p.faint', 'Ephemeral keys have no history.'),
    ];
  },
};

/** Each key has a page of its own, so that a question or an answer about one key never appears with another. */
export const Key = {
  view: ({ attrs: { name = '', space } }) => [m(KeyPage, { key: `${space} ${name}`, name, space })],
};
