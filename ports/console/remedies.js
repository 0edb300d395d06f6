// What to do about each warning of `status`, and where the manual explains it. Pure.

/** @typedef {{name: string, text: string, warns: boolean, kind?: string}} Line A line of `status`. */
/** @typedef {{texts: string[], effects: string[], remedy: string, page: string}} Warning `page` is a path below docs/, with an anchor. */

/**
 * The remedy and the page for each kind of warning, from the most urgent kind to the least. A line without a kind has that of
 * its name.
 * @type {Map<string, [string, string]>}
 */
export const remedies = new Map([
  ['nodes', ['Start each node that is down with its data directory, or replace it.', 'operate/failures.md#a-node-is-down']],
  ['partitions', ['Check that the nodes reach each other, and read their logs.', 'operate/troubleshooting.md#requests-fail-with-unavailable']],
  ['damage', ['Keep the other nodes running, and check this disk. Remove any obstacle that the message names.',
    'operate/failures.md#data-is-damaged']],
  ['data directory', ['Let the node copy its data from the others.', 'operate/failures.md#a-node-has-lost-its-data']],
  ['disk', ['Enlarge the disk, or delete keys and history.', 'operate/failures.md#a-disk-fills-up']],
  ['pace of the disk', ['Check the disk, and give the node a faster one, or one of its own.', 'operate/failures.md#a-disk-hangs-or-is-slow']],
  ['difference', ['Compare the replicas again, and replace the data of the node that differs.', 'operate/failures.md#comparing-the-replicas']],
  ['move', ['Finish the move, or cancel it.', 'operate/standby.md#a-planned-move']],
  ['restore', ['Let the restore finish.', 'operate/backup.md#restoring-a-whole-cluster']],
  ['mode', ['Open the cluster when it is to accept writes again.', 'operate/troubleshooting.md#writes-fail-with-read_only']],
  ['drain', ['Restart the node.', 'operate/running.md#restarting-without-downtime']],
  ['readiness', ['Start the nodes that it waits for, and check the network between them. Stop no other node meanwhile.',
    'operate/troubleshooting.md#a-node-does-not-become-ready']],
  ['lag', ['Wait until the node has caught up, and stop no other node meanwhile.', 'operate/monitoring.md#following-a-change']],
  ['users and rights', ['Check that this node reaches the others on the native port.',
    'operate/troubleshooting.md#a-node-does-not-become-ready']],
  ['blocked keys', ['Check that the nodes of that partition reach each other.', 'operate/troubleshooting.md#requests-fail-with-unavailable']],
  ['clock', ['Run a time service, such as NTP, on every machine.', 'operate/failures.md#a-clock-is-wrong']],
  ['certificates', ['Put valid certificates into the node\'s folder. It needs no restart.', 'operate/security.md#renewing-certificates']],
  ['no zone', ['Restart these nodes with --zone, one at a time.', 'operate/zones.md#checking-the-zones']],
  ['zones', ['Add nodes in other zones.', 'operate/zones.md#checking-the-zones']],
  ['zone', ['Correct the option, or confirm the new zone.', 'operate/zones.md#changing-a-nodes-zone']],
  ['leader zone', ['Check the nodes of that zone, or choose another zone.', 'operate/membership.md#where-the-leaders-are']],
  ['history', ['Enlarge the disks, or keep less history.', 'operate/history.md#when-disks-are-short']],
  ['unlimited history', ['Give the Redis databases a rule of history.', 'operate/history.md#limiting-the-history']],
  ['backups', ['Schedule backups closer together than the history reaches.', 'operate/backup.md#scheduling-backups']],
  ['program', ['Drain and restart the nodes, one at a time.', 'operate/upgrades.md#upgrading-the-nodes']],
  ['options', ['Restart the nodes that differ, one at a time.', 'operate/running.md#restarting-without-downtime']],
  ['trouble', ['Read the log of this node.', 'operate/troubleshooting.md#messages-in-the-log']],
  ['standby', ['Keep restoring backups into it. It serves clients after "cluster promote".', 'operate/standby.md#watching-a-standby']],
  ['also plain', ['Once all clients use TLS, restart each node without --also-plain.', 'operate/security.md#securing-an-open-cluster']],
  ['open', ['Start the nodes with --certs, so that they require a login.', 'operate/security.md#securing-an-open-cluster']],
]);

/** Nodes that are down take this remedy instead of their usual one if partitions have lost their leaders. */
export const outage = ['Partitions without a leader serve no reads or writes. Start the nodes that are down. ' +
  'If they are lost for good, rescue the data of the others.',
  'operate/troubleshooting.md#requests-fail-with-unavailable'];

/** For each kind that can be the effect of another, its possible causes. The first cause that is present explains it. */
const causesOf = {
  'partitions': ['nodes'],
  'readiness': ['nodes', 'partitions', 'damage', 'pace of the disk', 'drain'],
  'users and rights': ['nodes', 'partitions'],
  'blocked keys': ['nodes', 'partitions'],
  'zones': ['nodes', 'partitions', 'damage', 'pace of the disk', 'readiness', 'lag'],
  'leader zone': ['nodes', 'drain'],
  'history': ['disk'],
};

/** @param {object} status @param {boolean} isOpen @returns {{kind: string, text: string}[]} */
function findings({ lines, verdict, mode, moving_to: movingTo, moved_to: movedTo }, isOpen) {
  const found = lines.filter(line => line.warns).map(({ name, text, kind = name }) =>
    ({ kind: remedies.has(kind) ? kind : 'trouble', text: ['trouble', 'access'].includes(name) ? text : `${name}: ${text}` }));
  if (movingTo || movedTo || mode?.startsWith('closed')) found.push({ kind: 'move', text: verdict });
  if (isOpen && !found.some(({ kind }) => ['open', 'also plain'].includes(kind)))
    found.push({ kind: 'open', text: 'open: any program that reaches a node may read and change everything' });
  return found;
}

/**
 * Returns one warning for each cause, the most urgent one first. Lines that a cause explains are its effects.
 * @param {{lines: Line[], verdict: string}} status The answer of /v1/status.
 * @param {boolean} [isOpen] Whether this node serves requests that name no user. @returns {Warning[]}
 */
export function warningsOf(status, isOpen = false) {
  const found = findings(status, isOpen);
  const isPresent = wanted => found.some(({ kind }) => kind === wanted);
  const rootOf = kind => {
    const cause = causesOf[kind]?.find(isPresent);
    return cause ? rootOf(cause) : kind;
  };
  const textsOf = isWanted => found.filter(({ kind }) => isWanted(kind)).map(({ text }) => text);
  return [...remedies].filter(([kind]) => isPresent(kind) && rootOf(kind) === kind).map(([root, usual]) => {
    const [remedy, page] = root === 'nodes' && isPresent('partitions') ? outage : usual;
    return { texts: textsOf(kind => kind === root), effects: textsOf(kind => kind !== root && rootOf(kind) === root), remedy, page };
  });
}
