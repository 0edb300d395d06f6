// The members of the cluster by zone, with their disks and their memory.

import { bound, size, span, submits, table } from './parts.js';
import { run, state } from './server.js';

/** @param {object[]} members @returns {object[]} In the order of their zones. Those without a zone come last. */
export const byZone = members => [...members].sort((a, b) => Number(!a.zone) - Number(!b.zone) || (a.zone ?? '').localeCompare(b.zone ?? ''));

/** @param {object} member @param {object[]} members @returns {string} A member that leaves and its successor may have one name. */
export const shownName = (member, members) =>
  (members.some(other => other !== member && other.id === member.id) ? `${member.id}#${member.number}` : member.id);

/** @param {object} member A member that has reported its disk. @returns {number} */
export const percentUsed = member => Math.round(100 * (1 - member.disk_free_bytes / member.disk_bytes));

/** @param {object} status @returns {Set<string>} */
export const zonesThatAnswer = ({ cluster }) => new Set(cluster.members.filter(({ alive, zone }) => alive && zone).map(({ zone }) => zone));

/** @param {object} member @param {boolean} isStale @returns {object} */
function stateOf({ alive, state: stage }, isStale) {
  if (isStale) return m('span', 'unknown');
  if (alive) return stage === 'active' ? m('span.good', 'alive') : m('span.warn', stage);
  return stage === 'joining' ? m('span.warn', 'awaited') : m('span.bad.whole', stage === 'leaving' ? 'no answer, leaving' : 'no answer');
}

/** @param {object} member @returns {any} */
const progressOf = ({ progress }) =>
  progress && [' ', m('span.faint.whole', `${progress.replicas_up_to_date} of ${progress.replicas_wanted} up to date`)];

/** @param {object} member @returns {any} */
const diskOf = member => member.disk_bytes && [
  m('meter', { max: 100, value: percentUsed(member), high: 85, optimum: 0, 'aria-hidden': 'true' }),
  m('span.whole', `${percentUsed(member)}%`), ' ', m('span.faint.whole', `${size(member.disk_free_bytes)} free`),
];

/** @param {object} member @returns {any} */
const memoryOf = ({ memory_bytes: bytes, memory_budget_bytes: budget }) =>
  bytes && [m('span.whole', size(bytes)), budget && [' ', m('span.faint.whole', `of ${size(budget)}`)]];

/** @param {object} member @param {object[]} members @param {object} question @param {boolean} isStale @returns {object} */
function memberRow(member, members, question, isStale) {
  const remove = () => question.ask(`${member.id} will leave the cluster: its data moves to other nodes, and it cannot join again.`,
    () => run(['cluster remove', member.id], { timeout: 60_000 }), { typed: member.id, button: 'Remove' });
  return m('tr', { key: member.number }, [
    m('td.whole', m('strong', shownName(member, members))),
    m('td', [stateOf(member, isStale), isStale ? null : progressOf(member)]),
    m('td.long', diskOf(member)),
    m('td.long', memoryOf(member)),
    m('td.whole', member.uptime_ms === undefined ? null : span(member.uptime_ms)),
    m('td', member.version),
    m('td', member.leads),
    m('td', member.holds),
    m('td.mono.long', member.address),
    m('td', state.mayChange ? m('button.danger', { onclick: remove }, 'Remove') : null),
  ]);
}

/** @param {string | undefined} zone @param {object} status @param {boolean} isStale @returns {object} */
function zoneRow(zone, status, isStale) {
  const known = zone && !isStale && Object.hasOwn(status.zones, zone) && status.zones[zone];
  const isDown = known && !zonesThatAnswer(status).has(zone);
  const [look, text] = isDown ? ['span.bad', 'is down']
    : known?.may_fail ? ['span.faint', '– the cluster survives its loss'] : ['span.warn', 'must not fail'];
  return m('tr.zone', { key: `zone ${zone ?? ''}` }, m('td', { colspan: 10 }, [
    m('strong', zone ? `Zone ${zone}` : 'Without a zone'), ' ',
    known ? m(look, text) : null,
  ]));
}

/** @param {object} status @param {{question: object, name: string, address: string}} own @param {boolean} isStale @returns {object[]} */
export function membersView(status, own, isStale) {
  const members = byZone(status.cluster.members);
  const rows = members.flatMap((member, place) => [
    ...status.zones && (place === 0 || members[place - 1].zone !== member.zone) ? [zoneRow(member.zone, status, isStale)] : [],
    memberRow(member, members, own.question, isStale),
  ]);
  const add = () => {
    const command = ['cluster add', `${own.name}=${own.address}`];
    own.question.ask(`Add ${own.name} at ${own.address} to the cluster. Start that node afterwards.`,
      () => run(command, { timeout: 60_000 }), { button: 'Add' });
  };
  return [
    m('h2', 'Nodes'),
    m('.sheet.members', [
      table(['node', 'state', 'disk', 'memory', 'uptime', 'version', 'leads', 'holds', 'address', ''], rows),
      state.mayChange && m('form.row', submits(add), [
        m('input', { placeholder: 'n4', required: true, 'aria-label': 'name of a new node', ...bound(own, 'name') }),
        m('input.wide', { placeholder: '10.0.0.4:4870', required: true, 'aria-label': 'its address', ...bound(own, 'address') }),
        m('button', 'Add a node'),
      ]),
    ]),
  ];
}
