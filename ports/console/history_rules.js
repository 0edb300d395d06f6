// The rules of history, and what the cluster stores under each.

import { fieldOf, readable } from './bytes.js';
import { moment, nameOf, size, span, table } from './parts.js';

/** @param {object} row @returns {string} */
const prefixOf = row => readable(fieldOf(row, 'prefix'));

/** @param {object} rule @returns {boolean} Whether a new cluster has this rule. */
const isDefault = rule => /^redis(\d|1[0-5]):$/.test(rule.prefix ?? '')
  && rule.max_age_ms === 3_600_000 && rule.max_revisions === 0 && rule.backups && rule.or_less;

/** @param {object} rule @returns {string} */
function termsOf({ max_age_ms: ageMs, max_revisions: revisions, backups, or_less: orLess }) {
  const age = ageMs === undefined ? 'as the nodes\' options say' : ageMs !== 0 ? `for ${span(ageMs)}${orLess ? ' or less' : ''}`
    : orLess ?? !revisions ? 'as long as the disks allow' : 'for ever';
  return `${age}${revisions ? `, at most ${revisions} of a key` : ''}${backups ? '' : ', not in backups'}`;
}

/** @param {object} rule @param {object} usage @returns {object} */
const ruleRow = (rule, usage) => m('tr', [
  m('td.name', prefixOf(rule) ? nameOf(prefixOf(rule)) : 'keys without a rule'),
  m('td', termsOf(rule)),
  m('td', size(usage.live_bytes ?? 0)),
  m('td', size(usage.history_bytes ?? 0)),
  m('td', [
    usage.since ? moment(new Date(usage.since)) : 'the beginning',
    usage.given_up && m('div.warn', ['Short disks took history at ', moment(new Date(usage.given_up)), '.']),
  ]),
]);

/**
 * The default rules of the Redis databases are left out while they govern no data.
 * @param {object} status @returns {object[]}
 */
export function historyView(status) {
  const usages = new Map((status.history_usage ?? []).map(usage => [prefixOf(usage), usage]));
  const others = {
    prefix: '', max_age_ms: status.history_max_age_ms, max_revisions: status.history_max_revisions, backups: true, or_less: status.history_or_less,
  };
  const rows = (status.history_rules ?? []).flatMap(rule => {
    const usage = usages.get(prefixOf(rule)) ?? {};
    return isDefault(rule) && !(usage.live_bytes || usage.history_bytes || usage.given_up) ? [] : [ruleRow(rule, usage)];
  });
  return [
    m('h2', 'History'),
    m('.sheet', table(['prefix', 'revisions are kept', 'live', 'history', 'complete since'],
      [...rows, ruleRow(others, { ...usages.get(''), since: status.history_since })])),
  ];
}
