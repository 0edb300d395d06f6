// The state of the cluster, and changes by operators.

import { contact } from './contact.js';
import { health, openWarning } from './health.js';
import { historyView } from './history_rules.js';
import { loaded } from './load.js';
import { allowChanges, bound, moment, span, submits, table } from './parts.js';
import { Question } from './question.js';
import { run, state, tell } from './server.js';

const colourOf = (members, name) => {
  const place = members.findIndex(member => member.id === name);
  return place < 0 ? 'nobody' : `node${place % 7}`;
};

function chart(isStale) {
  const rates = health.rates;
  if (rates.length < 2) return m('p.faint', 'Rates are measured only while this page is open.');
  const most = Math.max(...rates.map(rate => rate.writes));
  const end = rates.at(-1).at;
  const shownMs = Math.max(60_000, end - rates[0].at);
  const line = rates.map(({ at, writes }, i) =>
    `${i ? 'L' : 'M'}${(600 * (1 - (end - at) / shownMs)).toFixed(1)} ${(58 - (56 * writes) / Math.max(1, most)).toFixed(1)}`);
  return [
    m('svg.chart', { viewBox: '0 0 600 60', preserveAspectRatio: 'none', role: 'img', 'aria-label': 'writes a second' },
      m('path', { d: line.join(' ') })),
    m('p.faint', `${Math.round(rates.at(-1).writes)} writes per second ${isStale ? 'then' : 'now'}, `
      + `${Math.round(most)} at most in ${isStale ? 'the preceding' : 'the last'} ${span(shownMs)}`),
  ];
}

function partitionView(partition, members, question) {
  const lag = Object.entries(partition.lag ?? {}).filter(([, entries]) => entries === null || entries > 0);
  const behind = lag.map(([node, entries]) => `${node} by ${entries ?? 'an unknown number of'} entries`);
  // A partition in a shared log is shown with that log's term, as in the shell.
  const term = partition.term % 2 ** 40 % (['shared', 'returning'].includes(partition.log) ? 1e6 : Infinity);
  const candidates = members.filter(member => member.alive && member.id !== partition.leader);
  return m('.sheet', [
    m('p', [m('strong', `Partition ${partition.id}`),
      `, led by ${partition.leader ?? 'no node'} in term ${term}, on ${partition.replicas.join(', ')}`]),
    m('p', lag.length === 0 ? 'All replicas are up to date.' : `Behind: ${behind.join(', ')}.`),
    state.mayChange && m('.row', ['Transfer leadership to', candidates.map(member => m('button', {
      onclick: () => question.ask(`Partition ${partition.id} will lose its ephemeral keys when ${member.id} leads it.`,
        () => run(['cluster transfer-leader', partition.id, member.id], { timeout: 30_000 }), { button: 'Hand over' }),
    }, member.id))]),
  ]);
}

/** @param {object} status @returns {object | false} */
function zonesView({ zones, nodes_without_zone: without }) {
  if (!zones) return false;
  if (without) return m('p.warn', `These nodes have no zone: ${without.join(', ')}. Start each node with --zone.`);
  const vital = Object.keys(zones).filter(zone => !zones[zone].may_fail);
  return vital.length === 0 ? m('p', 'Any one zone may fail.') : m('p.warn', `These zones must not fail: ${vital.join(', ')}.`);
}

/** @param {object} status @param {boolean} isStale @returns {object} */
function verdictView(status, isStale) {
  const look = { healthy: 'good', degraded: 'warn', impaired: 'bad' }[status.health];
  const { last_backup: backup } = status;
  return m('.sheet', [
    isStale ? m('.verdict', ['The present state is unknown. At ', moment(health.load.readAt), ` the cluster was ${status.health}.`])
      : m(`.verdict.${look}`, status.verdict),
    (status.troubles ?? []).map(trouble => m('p.warn', typeof trouble === 'string' ? trouble : JSON.stringify(trouble))),
    !isStale && zonesView(status),
    chart(isStale),
    backup && m('p.faint', ['The last backup was made ', moment(new Date(backup)), `, ${span(Date.now() - backup)} ago.`]),
  ]);
}

/** @param {object} member @param {object[]} members @param {Question} question @param {boolean} isStale @returns {object} */
function memberRow(member, members, question, isStale) {
  const remove = () => question.ask(`${member.id} will leave the cluster: its data moves to other nodes, and it cannot join again.`,
    () => run(['cluster remove', member.id], { timeout: 60_000 }), { typed: member.id, button: 'Remove' });
  return m('tr', { key: member.id }, [
    m('td.whole', [m(`span.dot.${colourOf(members, member.id)}`), member.id]),
    m('td', [
      isStale ? m('span', 'unknown') : member.alive ? m('span.good', member.state === 'active' ? 'alive' : member.state) : m('span.bad.whole', 'no answer'),
      (member.troubles ?? []).map(trouble => m('div.warn', trouble)),
    ]),
    m('td.mono', member.address),
    members.some(one => one.zone) && m('td', member.zone ?? ''),
    m('td', member.leads ?? ''),
    m('td', member.holds ?? ''),
    m('td', member.version ?? ''),
    m('td', state.mayChange && m('button.danger', { onclick: remove }, 'Remove')),
  ]);
}

export const Cluster = {
  oninit({ state: own }) {
    Object.assign(own, { question: new Question(), name: '', address: '' });
    tell(['cluster']);
  },

  /** @param {object} own @param {object} status @returns {object[]} */
  statusView(own, status) {
    const { members, partitions } = status.cluster;
    const shown = partitions.find(partition => partition.id === own.partition);
    const isStale = Boolean(contact.silence || health.load.error);
    const add = () => {
      const command = ['cluster add', `${own.name}=${own.address}`];
      own.question.ask(`Add ${own.name} at ${own.address} to the cluster. Start that node afterwards.`,
        () => run(command, { timeout: 60_000 }), { button: 'Add' });
    };
    return [
      verdictView(status, isStale),
      own.question.view(),
      m('h2', 'Nodes'),
      m('.sheet', [
        table(['node', 'state', 'address', ...members.some(member => member.zone) ? ['zone'] : [], 'leads', 'holds', 'version', ''],
          members.map(member => memberRow(member, members, own.question, isStale))),
        state.mayChange && m('form.row', submits(add), [
          m('input', { placeholder: 'n4', required: true, 'aria-label': 'name of a new node', ...bound(own, 'name') }),
          m('input.wide', { placeholder: '10.0.0.4:4870', required: true, 'aria-label': 'its address', ...bound(own, 'address') }),
          m('button', 'Add a node'),
        ]),
      ]),
      m('h2', 'Partitions, coloured by their leader'),
      m('.sheet', m('.squares', partitions.map(partition => m('button', {
        key: partition.id,
        class: colourOf(members, partition.leader),
        'aria-pressed': String(partition.id === own.partition),
        title: `partition ${partition.id}, led by ${partition.leader ?? 'no node'}`,
        onclick: () => { own.partition = partition.id === own.partition ? undefined : partition.id; },
      }, partition.id)))),
      shown && partitionView(shown, members, own.question),
      historyView(status),
    ];
  },

  view({ state: own }) {
    return [
      m('.row.between', [m('h1', 'Cluster'), allowChanges()]),
      openWarning(),
      loaded(health.load, status => this.statusView(own, status)),
    ];
  },
};
