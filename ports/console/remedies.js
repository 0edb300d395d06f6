// What to do about each warning of `status`, and where the manual explains it. Pure.

/** @typedef {{name: string, text: string, warns: boolean}} Line A line of `status`. */
/** @typedef {{texts: string[], remedy: string, page: string}} Warning `page` is a path below docs/, with an anchor. */

/**
 * Each row has the name of a line, a part of its text, the remedy and the page. The first row that fits is taken. Troubles come
 * as sentences, also from older releases, so they are recognized by their words.
 * @type {[string, string, string, string][]}
 */
export const remedies = [
  ['partitions', '', 'Bring back the nodes that are down. If they are lost for good, rescue the data of the others.',
    'operate/troubleshooting.md#requests-fail-with-unavailable'],
  ['nodes', '', 'Start each node that is down with its data directory, or replace it.', 'operate/failures.md#a-node-is-down'],
  ['zones', 'no zone, so start', 'Restart these nodes with --zone, one at a time.', 'operate/zones.md#checking-the-zones'],
  ['zones', '', 'Bring back the nodes that are down, or add nodes in other zones.', 'operate/zones.md#checking-the-zones'],
  ['access', 'also plain', 'Once all clients use TLS, restart each node without --also-plain.',
    'operate/security.md#securing-an-open-cluster'],
  ['access', '', 'Give the nodes certificates, so that they require a login.', 'operate/security.md#securing-an-open-cluster'],
  ['history', '', 'Enlarge the disks, or keep less history.', 'operate/history.md#when-disks-are-short'],
  ['standby', '', 'Keep restoring backups into it. It serves clients after "cluster promote".', 'operate/standby.md#watching-a-standby'],
  ['mode', 'if the restore was interrupted', 'Let the restore finish.', 'operate/backup.md#restoring-a-whole-cluster'],
  ['mode', '', 'Open the cluster when it is to accept writes again.', 'operate/troubleshooting.md#writes-fail-with-read_only'],
  ['backups', '', 'Schedule backups closer together than the history reaches.', 'operate/backup.md#scheduling-backups'],
  ['verdict', 'clients are refused, because', 'Finish the move, or cancel it.', 'operate/standby.md#a-planned-move'],
  ['trouble', 'replace its data', 'Remove the obstacle that this message names.', 'operate/failures.md#data-is-damaged'],
  ['trouble', 'replaces its data', 'Keep the other nodes running, and check this disk.', 'operate/failures.md#data-is-damaged'],
  ['trouble', 'not ready: ', 'Start the nodes that it waits for, and check the network between them.',
    'operate/troubleshooting.md#a-node-does-not-become-ready'],
  ['trouble', 'cut off from the leader of ', 'Repair the network between these nodes before you stop any other node.',
    'operate/proxy.md#a-node-that-cannot-serve'],
  ['trouble', 'the disk is full', 'Enlarge the disk, or delete keys and history.', 'operate/failures.md#a-disk-fills-up'],
  ['trouble', 'the disk is nearly full', 'Enlarge the disk, or delete keys and history.', 'operate/failures.md#a-disk-fills-up'],
  ['trouble', 'the disk hangs', 'Repair the disk, or replace the node.', 'operate/failures.md#a-disk-hangs-or-is-slow'],
  ['trouble', 'the disk is slow', 'Give the node a disk of its own, or a faster one.', 'operate/failures.md#a-disk-hangs-or-is-slow'],
  ['trouble', 'was deleted while the node runs', 'Let the node copy its data from the others.',
    'operate/failures.md#a-node-has-lost-its-data'],
  ['trouble', 'its data differs', 'Compare the replicas again, and replace the data of the node that differs.',
    'operate/failures.md#comparing-the-replicas'],
  ['trouble', 'the clock of this machine', 'Run a time service, such as NTP, on every machine.', 'operate/failures.md#a-clock-is-wrong'],
  ['trouble', 'certificates are not accepted', 'Correct the files before the node restarts.', 'operate/security.md#renewing-certificates'],
  ['trouble', 'renew it with', 'Put the renewed files into the node\'s folder. It needs no restart.',
    'operate/security.md#renewing-certificates'],
  ['trouble', 'reported its users and rights', 'See that this node reaches the others on the native port.',
    'operate/troubleshooting.md#a-node-does-not-become-ready'],
  ['trouble', 'history is kept forever', 'Give the Redis databases a rule of history.', 'operate/history.md#limiting-the-history'],
  ['trouble', 'a transaction has blocked keys', 'Bring back the nodes that are down.',
    'operate/troubleshooting.md#requests-fail-with-unavailable'],
  ['trouble', 'drained: ', 'Restart the node.', 'operate/running.md#restarting-without-downtime'],
  ['trouble', 'restart for ', 'Drain and restart the nodes, one at a time.', 'operate/upgrades.md#upgrading-the-nodes'],
  ['trouble', 'its program was replaced', 'Drain and restart the nodes, one at a time.', 'operate/upgrades.md#upgrading-the-nodes'],
  ['trouble', 'leader-zone ', 'Check the nodes of that zone, or choose another zone.', 'operate/membership.md#where-the-leaders-are'],
  ['trouble', '', 'Read the log of this node.', 'operate/troubleshooting.md#messages-in-the-log'],
];

/**
 * Lines with the same remedy form one warning, and the most urgent one comes first.
 * @param {{lines?: Line[], verdict: string}} status The answer of /v1/status. @returns {Warning[]}
 */
export function warningsOf({ lines = [], verdict }) {
  const texts = new Map(remedies.map(row => [row, []]));
  for (const { name, text } of [...lines.filter(line => line.warns), { name: 'verdict', text: verdict }]) {
    const row = remedies.find(([line, part]) => line === name && text.includes(part));
    if (row || name !== 'verdict') texts.get(row ?? remedies.at(-1)).push(['trouble', 'verdict'].includes(name) ? text : `${name}: ${text}`);
  }
  return remedies.filter(row => texts.get(row).length > 0).map(row => ({ texts: texts.get(row), remedy: row[2], page: row[3] }));
}
