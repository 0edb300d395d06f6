// The addresses of a cluster: those that the program gave, and those that were learned from the nodes.
//
// A learned address may lead to another cluster from here. It is verified before its first use, and again after each failure.

import { InvalidArgument } from './errors.js';
import { now } from './timing.js';

const failedAddressesMax = 64;
// A node gets this long for an answer before the next one is tried.
export const patienceMin = 1000;

/**
 * @typedef {object} Node
 * @property {string} url Without a slash at its end.
 * @property {boolean} isLearned
 * @property {Addresses} addresses
 * @property {{ ms: number, countedUntil: number }} [silence] How long cancelled tries have waited since its last answer.
 * @property {Promise<boolean>} [verified] Whether a learned address belongs to the cluster.
 */

/** @param {string} text */
function urlOf(text) {
  const url = new URL(text.includes('://') ? text.trim() : `http://${text.trim()}`);
  if (url.protocol !== 'http:' && url.protocol !== 'https:')
    throw new InvalidArgument(`the address ${text} has an unknown scheme; write http://HOST:PORT or https://HOST:PORT`);
  return url.origin + url.pathname.replace(/\/+$/, '');
}

/** Whether no other machine can read the requests. @param {string} url */
export const isPrivate = url => url.startsWith('https:') || /^(localhost|127(\.\d+){3}|\[::1\])$/.test(new URL(url).hostname);

/** @template T @param {Iterable<T>} items */
const shuffled = items => [...items].map(item => ({ item, at: Math.random() })).sort((a, b) => a.at - b.at).map(({ item }) => item);

/** A host name may have several IP addresses, each with another node behind it. They take turns as the endpoints do. */
export class Addresses {
  /** The one that has failed last is the last. @type {string[]} */
  #failed = [];

  /** Changes when the order does. A connection that was opened under another value may lead to the address that has failed. */
  get turn() {
    return this.#failed.at(-1) ?? '';
  }

  /** Returns the result of a lookup in the order in which it is to be tried. @template {{ address: string }} T @param {T[]} found */
  sorted(found) {
    return [...found].sort((a, b) => this.#failed.indexOf(a.address) - this.#failed.indexOf(b.address));
  }

  /** @param {string} address */
  passOver(address) {
    this.#failed = [...this.#failed.filter(other => other !== address), address].slice(-failedAddressesMax);
  }
}

export class Nodes {
  /** The identity of the cluster, as the given addresses report it. @type {string | null} */
  cluster = null;
  /** @type {Node[]} */
  #all;
  #needsPrivacy = false;

  /** @param {string | Iterable<string>} endpoints */
  constructor(endpoints) {
    const given = typeof endpoints === 'string' ? endpoints.split(',') : Array.from(endpoints ?? []);
    if (given.length === 0 || given.some(text => typeof text !== 'string'))
      throw new InvalidArgument('no endpoint; give one as http://HOST:PORT');
    this.#all = shuffled(given).map(text => ({ url: urlOf(text), isLearned: false, addresses: new Addresses() }));
  }

  /** Must precede the sending of a password or a token. Addresses that could leak it are refused, or no longer learned. */
  requirePrivacy() {
    const exposed = this.#all.find(node => !node.isLearned && !isPrivate(node.url));
    if (exposed) throw new InvalidArgument(`the secret would travel to ${exposed.url} in clear text; write https://, and give ca`);
    this.#needsPrivacy = true;
    this.#all = this.#all.filter(node => isPrivate(node.url));
  }

  /** The node for the next request. */
  get first() {
    return this.#all[0];
  }

  /** Lets the next requests go to another node. @param {Node} node */
  passOver(node) {
    node.verified = undefined;
    this.endSilence(node);
    if (this.first === node) this.#all.push(...this.#all.splice(0, 1));
  }

  /** Notes that the node has answered, or was passed over. @param {Node} node */
  endSilence(node) {
    node.silence = { ms: 0, countedUntil: now() };
  }

  /**
   * Notes that a caller has cancelled a try whose answer was due since that time. Callers may always cancel before a try fails. So
   * their waits add up until the node answers, and those that overlap count once.
   * @param {Node} node @param {number} since @param {() => void} [passOverAddress]
   */
  givenUp(node, since, passOverAddress) {
    const { ms = 0, countedUntil = since } = node.silence ?? {};
    node.silence = { ms: ms + Math.max(now() - Math.max(since, countedUntil), 0), countedUntil: now() };
    if (node.silence.ms < patienceMin) return;
    passOverAddress?.();
    this.passOver(node);
  }

  /**
   * Passes over a learned address that does not answer. The other learned ones may be just as unreachable from here, so a given
   * one comes next.
   * @param {Node} node
   */
  passOverUnreachable(node) {
    const wasFirst = this.first === node;
    this.passOver(node);
    if (wasFirst) this.#all.unshift(...this.#all.splice(this.#all.findIndex(other => !other.isLearned), 1));
  }

  /** Forgets a learned address. @param {Node} node */
  drop(node) {
    this.#all = this.#all.filter(other => other !== node);
  }

  /** Whether a node that reports this identity belongs to the cluster. An identity may grow by a suffix. @param {unknown} cluster */
  isOurs(cluster) {
    return this.cluster !== null && typeof cluster === 'string' && cluster.startsWith(this.cluster);
  }

  /**
   * Takes the identity that a node has reported. Returns false if the learned addresses were forgotten because of it.
   * @param {Node} node @param {unknown} cluster
   */
  identify(node, cluster) {
    if (node.isLearned || typeof cluster !== 'string' || cluster === '') return true;
    const isSame = this.cluster === null || this.isOurs(cluster);
    if (!isSame) this.#all = this.#all.filter(other => !other.isLearned);
    this.cluster = cluster;
    return isSame;
  }

  /** Replaces the learned addresses. @param {Node} from @param {{ url?: string }[]} items */
  learn(from, items) {
    // Passwords must not be sent without TLS.
    const scheme = `${new URL(from.url).protocol}//`;
    const isSafe = (/** @type {string} */ url) => !this.#needsPrivacy || isPrivate(url);
    const found = new Set(items.flatMap(({ url }) => (url?.startsWith(scheme) && isSafe(url) ? [urlOf(url)] : [])));
    this.#all = this.#all.filter(node => found.delete(node.url) || !node.isLearned);
    this.#all.push(...shuffled(found).map(url => ({ url, isLearned: true, addresses: new Addresses() })));
  }
}
