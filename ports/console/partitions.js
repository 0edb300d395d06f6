// A grid of nodes and partitions: where each replica is, which one leads, and how far the others lag.

import { byZone, shownName } from './members.js';
import { run, state } from './server.js';

// The nodes are asked at slightly different moments, so a smaller lag is usual under load.
const notableLag = 100;

/** @param {number} entries @returns {string} At most three characters. */
const shortLag = entries => (entries < 1000 ? String(entries) : entries < 1e5 ? `${Math.floor(entries / 1000)}k` : '≫');

/** @param {object} partition @param {object} member @returns {[string, string, string]} The class, the text and the description. */
function replicaOf(partition, member) {
  if (!partition.replica_numbers.includes(member.number)) return ['none', '', 'no replica'];
  if (!member.alive) return ['lost', '×', 'no answer'];
  if (partition.leader === member.id) return ['leader', 'L', 'leader'];
  if (partition.being_copied_to?.includes(member.number)) return ['copied', '+', 'being copied'];
  const lag = partition.lag[member.id] ?? null;
  if (lag === null) return ['behind', '?', partition.leader === null ? 'no leader' : 'lag unknown'];
  if (lag === 0) return ['follower', '', 'up to date'];
  return [lag < notableLag ? 'follower' : 'behind', shortLag(lag), `${lag} ${lag === 1 ? 'entry' : 'entries'} behind`];
}

/** @param {object} partition @param {object} member @returns {object} */
function replicaCell(partition, member) {
  const [look, text, about] = replicaOf(partition, member);
  const title = `partition ${partition.id} on ${member.id}: ${about}`;
  return m('.replica', { role: 'cell', class: look, title, 'aria-label': title }, text);
}

/** @param {object} partition @param {object} member @returns {string} */
const handOverText = (partition, member) =>
  `${member.id} will lead partition ${partition.id} and all partitions in the same log. If one node leads all partitions, `
  + `${member.id} will also take over the others that it holds. Ephemeral keys normally move along, but are lost beyond 4 MiB in a log.`;

/** @param {object} partition @param {object[]} members @param {object} question @returns {object} */
function partitionView(partition, members, question) {
  const lag = Object.entries(partition.lag).filter(([, entries]) => entries === null || entries > 0);
  const behind = lag.map(([node, entries]) => `${node} by ${entries ?? 'an unknown number of'} entries`);
  // A partition in a shared log is shown with that log's term, as in the shell.
  const term = partition.term % 2 ** 40 % (['shared', 'returning'].includes(partition.log) ? 1e6 : Infinity);
  const candidates = members.filter(member => member.alive && member.id !== partition.leader && partition.replicas.includes(member.id));
  return m('.sheet', [
    m('p', [m('strong', `Partition ${partition.id}`),
      `, led by ${partition.leader ?? 'no node'} in term ${term}, on ${partition.replicas.join(', ')}`]),
    m('p', lag.length === 0 ? 'All replicas are up to date.' : `Behind: ${behind.join(', ')}.`),
    state.mayChange && m('.row', ['Transfer leadership to', candidates.map(member => m('button', {
      onclick: () => question.ask(handOverText(partition, member),
        () => run(['cluster transfer-leader', partition.id, member.id], { timeout: 30_000 }), { button: 'Hand over' }),
    }, member.id))]),
  ]);
}

const legend = [['leader', 'L', 'leader'], ['follower', '', 'up to date'], ['follower', '2', 'usual lag under load'],
  ['copied', '+', 'being copied'], ['behind', '250', 'entries behind'], ['behind', '?', 'lag unknown'], ['lost', '×', 'no answer']];

/** @param {{members: object[], partitions: object[]}} cluster @param {{partition?: number, question: object}} own @returns {object[]} */
export function partitionsView({ members, partitions }, own) {
  const shown = partitions.find(partition => partition.id === own.partition);
  const heading = ({ id, leader }) => m('span', { role: 'columnheader' }, m('button', {
    class: leader === null ? 'leaderless' : 'led',
    'aria-pressed': String(id === own.partition),
    title: `partition ${id}, led by ${leader ?? 'no node'}`,
    onclick: () => { own.partition = id === own.partition ? undefined : id; },
  }, id));
  const nodeRow = member => m('div', { role: 'row', key: member.number }, [
    m('span', { role: 'rowheader' }, [shownName(member, members), ' ', m('span.faint', member.zone)]),
    partitions.map(partition => replicaCell(partition, member)),
  ]);
  return [
    m('h2', 'Partitions'),
    m('.sheet', [
      m('.scroll', m('.replicas', { role: 'table', 'aria-label': 'replicas' }, [
        m('div', { role: 'row' }, [m('span', { role: 'columnheader', 'aria-label': 'node' }), partitions.map(heading)]),
        byZone(members).map(nodeRow),
      ])),
      m('.row.legend', legend.map(([look, text, about]) => m('span.whole', [m('span.replica', { class: look }, text), ` ${about}`]))),
    ]),
    shown && partitionView(shown, members, own.question),
  ];
}
