// Who has caused the load of the last minute, and the slowest requests.

import { fieldOf, readable } from './bytes.js';
import { load, loaded } from './load.js';
import { nameOf, size, span, table } from './parts.js';
import { read, tell } from './server.js';

const command = ['top', 'limit', '10'];

/** @param {number} ms @returns {string} */
const time = ms => `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;

/** @param {string} title @param {string} field @param {object[]} rows @param {string} empty @returns {object[]} */
const heaviest = (title, field, rows, empty) => [
  m('h2', title),
  m('.sheet', table([field, 'requests/s', 'bytes/s', 'requests', 'bytes', 'refused'], rows.map(row => m('tr', [
    m('td.name', [nameOf(readable(fieldOf(row, field)) || '-'), m('span.faint', ` ${row.interface ?? row.space ?? ''}`)]),
    m('td', row.requests_per_second),
    m('td', size(row.bytes_per_second)),
    m('td', row.requests),
    m('td', size(row.bytes)),
    m('td', { class: row.refused > 0 ? 'warn' : '' }, row.refused),
  ])), empty)),
];

/** @param {object} slow @returns {object} */
const slowRow = slow => m('tr', [
  m('td', time(slow.took_ms)),
  m('td.name', nameOf(`${slow.operation} ${readable(fieldOf(slow, 'subject'))}`)),
  m('td', [[slow.user, slow.address].filter(Boolean).join(' at '), m('span.faint', ` ${slow.interface}`)]),
  m('td', slow.node),
  m('td', `${span(slow.age_ms)} ago`),
  m('td', slow.phases.map(({ phase, took_ms: ms }) => `${phase} ${time(ms)}`).join(', ')),
]);

/** @param {object} top @returns {object[]} */
const tables = top => [
  top.missing.length > 0 ? m('p.warn', `The load of ${top.missing.join(', ')} is missing.`) : null,
  heaviest('Users', 'user', top.users, 'No user has sent a request. An open cluster has no users.'),
  heaviest('Addresses', 'address', top.addresses, 'No request has come.'),
  heaviest('Buckets', 'bucket', top.buckets, 'No request has named a key.'),
  m('h2', 'Slowest requests'),
  m('.sheet', table(['took', 'request', 'caller', 'node', 'when', 'spent in'], top.slowest.map(slowRow), 'No request was answered.')),
];

export const Top = {
  oninit({ state: own }) {
    tell(command);
    own.top = load(() => read(command));
  },

  view: ({ state: own }) => [
    m('h1', 'Top'),
    m('p.faint', 'Rates cover the last few seconds, and totals the last minute.'),
    loaded(own.top, tables, { isPolled: true }),
  ],
};
