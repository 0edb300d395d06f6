// What `status` says: its verdict, its warnings with their remedies, and how much may fail or be stored.

import { pageLink } from './manual.js';
import { percentUsed, zonesThatAnswer } from './members.js';
import { moment, size } from './parts.js';
import { warningsOf } from './remedies.js';

/** @param {number} count @param {string} thing @returns {string} */
const counted = (count, thing) => `${count} ${thing}${count === 1 ? '' : 's'}`;

/** @param {string} title @param {string} figure @param {string} detail @param {string} [look] @returns {object} */
const tile = (title, figure, detail, look = '') =>
  m('.sheet.tile', { role: 'group', 'aria-label': title }, [m('.faint', title), m('.figure', { class: look }, figure), m('.faint', detail)]);

/** @param {object} status @returns {string} */
function zonesText({ zones, nodes_without_zone: without, replication_factor: factor }) {
  if (!zones) return `replication factor ${factor}`;
  if (without) return 'not every node has a zone';
  const vital = Object.keys(zones).filter(zone => !zones[zone].may_fail);
  if (vital.length === 0) return 'or of any one zone';
  return vital.length === Object.keys(zones).length ? 'and of no zone' : `but not of zone ${vital.join(', ')}`;
}

/** @param {object} status @returns {string} */
function answeringZonesText(status) {
  if (!status.zones) return 'without zones';
  const [answering, all] = [zonesThatAnswer(status).size, Object.keys(status.zones).length];
  return `in ${answering < all ? `${answering} of ` : ''}${counted(all, 'zone')}`;
}

/** @param {object[]} members @returns {object} */
function diskTile(members) {
  const [fullest] = members.filter(member => member.disk_bytes).sort((a, b) => percentUsed(b) - percentUsed(a));
  if (!fullest) return tile('Fullest disk', '?', 'no node has reported');
  return tile('Fullest disk', `${percentUsed(fullest)}%`, `${size(fullest.disk_free_bytes)} free on ${fullest.id}`);
}

/** @param {object} status @returns {object} */
function tilesView(status) {
  const { members, partitions } = status.cluster;
  const answering = new Set(members.filter(member => member.alive).map(member => member.number));
  const lacking = partitions.filter(({ replica_numbers: numbers }) => !numbers.every(number => answering.has(number))).length;
  const { partitions_without_leader: leaderless, nodes_that_may_fail: mayFail } = status;
  const stored = field => size((status.history_usage ?? []).reduce((sum, usage) => sum + (usage[field] ?? 0), 0));
  return m('.tiles', [
    tile('Nodes that answer', `${status.nodes_alive} of ${status.nodes}`, answeringZonesText(status), lacking > 0 ? 'warn' : ''),
    tile('Survives the loss of', mayFail === 0 ? 'no node' : counted(mayFail, 'node'), zonesText(status), mayFail === 0 ? 'warn' : ''),
    tile('Partitions with a leader', `${status.partitions - leaderless} of ${status.partitions}`,
      lacking === 0 ? 'all replicas answer' : `${lacking} with missing replicas`,
      leaderless > 0 && status.health === 'impaired' ? 'bad' : ''),
    diskTile(members),
    tile('Live data', stored('live_bytes'), `and ${stored('history_bytes')} of history`),
  ]);
}

/** @param {import('./remedies.js').Warning} warning @returns {object} */
const warningView = ({ texts, effects, remedy, page }) => m('li', { key: remedy }, [
  texts.map(text => m('.warn', text)), remedy, ' ', pageLink(page),
  effects.length > 0 ? m('details.faint', [m('summary', counted(effects.length, 'effect')), effects.map(text => m('div', text))]) : null,
]);

/**
 * @param {object} status @param {Date | null} staleSince When the status was read, if it is out of date.
 * @param {boolean} isOpen Whether this node serves requests that name no user. @returns {object[]}
 */
export function summaryView(status, staleSince, isOpen) {
  if (staleSince)
    return [m('.sheet', m('.verdict', ['The present state is unknown. At ', moment(staleSince), ` the cluster was ${status.health}.`]))];
  const look = { healthy: 'good', degraded: 'warn', impaired: 'bad' }[status.health];
  const warnings = warningsOf(status, isOpen).map(warningView);
  const progress = status.lines.filter(({ name }) => name === 'progress').map(({ text }) => m('li', text));
  return [
    m('.sheet', [
      m('.verdict', { class: look }, status.verdict.replace('see above', 'see below')),
      progress.length > 0 ? m('ul.progress', { 'aria-label': 'progress' }, progress) : null,
      warnings.length > 0 ? m('ul.warnings', { 'aria-label': 'warnings' }, warnings) : null,
    ]),
    tilesView(status),
  ];
}

/** @param {object} status @returns {object[]} The lines of `status`, without those that have a view of their own. */
export function linesView({ lines }) {
  const shown = lines.filter(({ name }) => !['nodes', 'partitions', 'history', 'progress', 'trouble'].includes(name));
  return [m('h2', 'Status'), m('dl.sheet.lines', shown.map(({ name, text, warns }) => [m('dt', name), m(warns ? 'dd.warn' : 'dd', text)]))];
}
