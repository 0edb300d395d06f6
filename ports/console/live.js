// Shows changes below a prefix as they happen, and says when it cannot.

import { bytesOf } from './bytes.js';
import { isPassing } from './client/errors.js';
import { HistoryCollected } from './client/kahuna.js';
import { contact } from './contact.js';
import { bound, linkToKey, moment, preview, problem, submits, table, timeOf } from './parts.js';
import { db, explain, tell } from './server.js';
import { choice, commandIn, inSpace } from './spaces.js';

const shownMax = 500;
const againAfterMs = 1000;

export const Live = {
  oninit({ state: own, attrs }) {
    Object.assign(own, { space: attrs.space, typed: attrs.prefix ?? '', filter: '', isPaused: false, rows: 0 });
    this.begin(own);
    // A hidden page closes its connection: browsers allow few for each server.
    own.seen = () => (document.hidden ? this.end(own) : this.follow(own));
    document.addEventListener('visibilitychange', own.seen);
  },

  onremove({ state: own }) {
    this.end(own);
    document.removeEventListener('visibilitychange', own.seen);
  },

  end(own) {
    own.stop?.abort();
    clearTimeout(own.timer);
  },

  begin(own) {
    Object.assign(own, {
      prefix: own.typed,
      changes: [],
      missed: 0, // while paused
      since: undefined, // the commit timestamp up to which all changes are known
      told: new Set(), // the changes after `since`, which a new watch reports again
      currentAt: null, // when the node last confirmed that no change is missing
      isCurrent: false,
      isWaiting: false,
      gap: '',
      error: '',
    });
    tell([commandIn(own.space, 'watch by prefix'), bytesOf(own.prefix)]);
    this.follow(own);
  },

  /** @param {object} own @param {object} change */
  take(own, change) {
    const id = `${change.modified} ${change.key}`;
    if (change.kind === 'waiting') {
      Object.assign(own, { isCurrent: false, isWaiting: true });
    } else if (change.kind === 'current') {
      Object.assign(own, { since: change.modified, told: new Set(), currentAt: new Date(), isCurrent: true, isWaiting: false, error: '' });
    } else if (!own.told.has(id)) {
      own.told.add(id);
      if (own.isPaused) own.missed++;
      else own.changes = [{ row: ++own.rows, change }, ...own.changes].slice(0, shownMax);
    }
  },

  /** @param {object} own @returns {Promise<void>} */
  async follow(own) {
    this.end(own);
    own.stop = new AbortController();
    own.isCurrent = false;
    const { prefix, space, since, stop: { signal } } = own;
    try {
      for await (const change of db().watch({ prefix, since, current: true, waiting: true, signal, ...inSpace(space) })) {
        if (signal.aborted) return;
        this.take(own, change);
        m.redraw();
      }
    } catch (error) {
      if (signal.aborted) return;
      const isGap = error instanceof HistoryCollected && since !== undefined;
      if (isGap) Object.assign(own, { since: undefined, gap: 'Some changes are missing, because the cluster no longer keeps them.' });
      else Object.assign(own, { isCurrent: false, isWaiting: isPassing(error), error: isPassing(error) ? '' : explain(error) });
      if (!own.error) own.timer = setTimeout(() => this.follow(own), againAfterMs);
      m.redraw();
    }
  },

  view({ state: own }) {
    const shown = own.changes.filter(({ change }) => change.key.includes(own.filter) || change.text?.includes(own.filter));
    const isCutOff = own.isWaiting || Boolean(contact.silence);
    const empty = isCutOff || own.error ? 'No change has been received.' : !own.isCurrent ? 'Connecting …'
      : own.changes.length > 0 || own.missed > 0 ? 'No change to show.' : 'Nothing has changed yet.';
    return [
      m('.row.between', [m('h1', 'Live'), choice(own.space, space => { own.space = space; this.begin(own); })]),
      m('form.row', submits(() => this.begin(own)), [
        m('label', ['Keys that begin with ', m('input', { placeholder: 'all', ...bound(own, 'typed') })]),
        m('button', 'Watch'),
        m('input.wide', { type: 'search', placeholder: 'show only changes with …', 'aria-label': 'filter', ...bound(own, 'filter') }),
        m('button', { type: 'button', onclick: () => { own.isPaused = !own.isPaused; own.missed = 0; } },
          own.isPaused ? `Continue (${own.missed} left out)` : 'Pause'),
      ]),
      problem(own.error),
      problem(own.isWaiting && !contact.silence && (own.currentAt
        ? ['The watch has been cut off since ', moment(own.currentAt), '. Later changes are shown when the cluster answers again.']
        : 'The watch cannot begin, because the cluster does not answer. This page keeps trying.')),
      own.gap && m('p.warn', own.gap),
      m('.sheet', { class: isCutOff || own.error ? 'stale' : '' }, table(['when', 'what', 'key', 'value'], shown.map(({ row, change }) =>
        m('tr', { key: row }, [
          m('td', moment(timeOf(change.modified))),
          m('td', change.kind),
          m('td.name', linkToKey(change.key, own.space)),
          m('td.cut.mono', preview(change.value)),
        ])), empty)),
    ];
  },
};
