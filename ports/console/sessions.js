// The open sessions, with the keys and locks that end with them.

import { withPrefix } from './command_line.js';
import { load, loaded } from './load.js';
import { bound, linkToKey, moment, nameOf, span, submits, table } from './parts.js';
import { db, tell } from './server.js';

const heads = ['session', 'since', 'last heard', 'keys', 'locks'];

/** @param {object} session @returns {object} */
const row = session => m('tr', { key: session.id }, [
  m('td.mono', session.id),
  m('td', moment(new Date(session.since))),
  m('td', { class: session.silent > session.ttl / 2 ? 'warn' : '' }, `${span(session.silent)} ago, ends after ${span(session.ttl)}`),
  m('td.name', session.keys.map(key => m('div', linkToKey(key)))),
  m('td.name', session.locks.map(lock => m('div.mono', nameOf(lock)))),
]);

export const Sessions = {
  oninit({ state: own, attrs }) {
    own.prefix = attrs.prefix ?? '';
    this.read(own);
  },

  read(own) {
    const { prefix } = own;
    tell(withPrefix('sessions', prefix));
    own.empty = prefix ? `No session has a key or a lock that begins with ${prefix}.` : 'No session is open.';
    own.sessions = load(() => db().sessions({ prefix }));
  },

  view({ state: own }) {
    return [
      m('h1', 'Sessions'),
      m('form.row', submits(() => this.read(own)), [
        m('input.wide', { placeholder: 'all', 'aria-label': 'beginning of the names of their keys and locks', ...bound(own, 'prefix') }),
        m('button.main', 'Show'),
      ]),
      loaded(own.sessions, sessions => m('.sheet', table(heads, sessions.map(row), own.empty)), { isPolled: true }),
    ];
  },
};
