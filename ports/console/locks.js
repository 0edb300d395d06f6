// The locks that are held or claimed.

import { bytesOf } from './bytes.js';
import { withPrefix } from './command_line.js';
import { load, loaded } from './load.js';
import { allowChanges, bound, moment, nameOf, span, submits, table, timeLeft } from './parts.js';
import { Question } from './question.js';
import { db, run, state, tell } from './server.js';

const shownMax = 1000;

const noteOf = ({ note }) => (note ? nameOf(note) : m('span.faint', 'no note'));

const kindOf = ({ shared, of }) => (shared ? ' (shared)' : of ? ` (one of ${of})` : '');

export const Locks = {
  oninit({ state: own, attrs }) {
    Object.assign(own, { question: new Question(() => own.locks.run()), prefix: attrs.prefix ?? attrs.name ?? '' });
    this.read(own);
  },

  read(own) {
    const { prefix } = own;
    tell(withPrefix('locks', prefix));
    Object.assign(own, { shown: prefix, locks: load(() => db().locks({ prefix, limit: shownMax })) });
  },

  release(own, lock, holder) {
    const text = `${holder.note || 'The holder'} will lose ${lock.name} and may not notice at once, `
      + 'so two programs may use what it protects.';
    own.question.ask(text, async () => {
      const { status } = await run(['unlock', bytesOf(lock.name), holder.token]);
      if (status !== 'unlocked') throw new Error('Nothing was released, because this holder does not have the lock any more.');
    }, { typed: lock.name, button: 'Release' });
  },

  row(own, lock) {
    const until = lock.freeFrom && `closed for ${span(lock.freeFrom - Date.now())}`;
    return m('tr', { key: lock.name }, [
      m('td.name.mono', nameOf(lock.name)),
      m('td.name', lock.holders.length === 0 ? m('span.faint', until || 'free') : lock.holders.map(holder => m('div', [
        noteOf(holder), kindOf(holder), ' since ', moment(new Date(holder.since)),
        holder.expires ? `, ends ${timeLeft(holder.expires)}` : '', ', token ', m('span.mono', String(holder.token)),
        state.mayChange && [' ', m('button.danger', { onclick: () => this.release(own, lock, holder) }, 'Release')],
      ]))),
      m('td', [
        lock.claims.map(claim => m('div', [noteOf(claim), kindOf(claim), ` for ${span(Date.now() - claim.since)}`])),
        lock.waiting > lock.claims.length && m('div.faint', `and ${lock.waiting - lock.claims.length} more`),
      ]),
    ]);
  },

  view({ state: own }) {
    const empty = `No lock${own.shown ? ` that begins with ${own.shown}` : ''} is held.`;
    return [
      m('.row.between', [m('h1', 'Locks'), allowChanges()]),
      m('form.row', submits(() => this.read(own)), [
        m('input.wide', { placeholder: 'all', 'aria-label': 'beginning of their names', ...bound(own, 'prefix') }),
        m('button.main', 'Show'),
      ]),
      own.question.view(),
      loaded(own.locks, locks => [
        m('.sheet', table(['lock', 'held by', 'waiting'], locks.map(lock => this.row(own, lock)), empty)),
        locks.length === shownMax && m('p.faint', `The first ${shownMax}. Enter the beginning of a name to see others.`),
      ], { isPolled: true }),
    ];
  },
};
