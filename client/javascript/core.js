// Sends requests to the cluster: chooses the node, logs in, and retries.

/** @import { Answer } from './answers.js' */
/** @import { Limits, Received } from './exchange.js' */
/** @import { ConnectOptions } from './kahuna.js' */
/** @import { Node } from './nodes.js' */
/** @import { Identity, Numbers } from './numbers.js' */
/** @import { LaneKind } from './queue.js' */
/** @import { Transport } from './transport.js' */

import { checkTime, optionsOf, queryOf, refuseUnknown } from './arguments.js';
import { CredentialFile, adviceOn } from './credentials.js';
import {
  InvalidArgument, KahunaError, Overloaded, RequestTimeout, Unauthenticated, Unavailable, errorOf, isPassing, withApplied,
} from './errors.js';
import { Broken, Lines, exchange, foreignError, isNodeError, isNodeResult, objectIn } from './exchange.js';
import { Nodes, patienceMin } from './nodes.js';
import { isInBrowser, isInNode, platform } from './platform.js';
import { Queue, presentDepth } from './queue.js';
import { Pauses, afterBurst, ignore, now, settled, sleep, until } from './timing.js';
import { fetchTransport } from './transport.js';

const loginRenewedAfter = 6 * 3600_000;
const nodesKnownFor = 60_000;
const nodesAskedAgainAfter = 5000;
const askingNodesMax = 1000;
// A node delays its answer to a user beyond its limit.
const refusalMax = 250;
const filesCheckedEvery = 1000;
// A node gets this share of the time of a try. The rest is for its explanation to arrive.
const nodeShare = 0.9;
export const json = { 'Content-Type': 'application/json' };

/**
 * @typedef {object} Request
 * @property {string} [method]
 * @property {string} path It may have a query already.
 * @property {import('./arguments.js').Query | (() => import('./arguments.js').Query)} [query] A function is called for each try.
 * @property {Record<string, string>} [headers]
 * @property {string | Uint8Array<ArrayBuffer>} [body]
 * @property {string[]} [expected] The statuses of a node's answer, except for errors.
 * @property {'value' | 'lines'} [form] What a successful answer consists of, if it is not an object.
 * @property {'write' | 'once'} [effect] The request changes something. With "once", an unknown outcome ends it.
 * @property {Numbers} [numbers] The series from which the request gets its identity, when it has its turn.
 * @property {number} [since] The Unix time at which its transaction began, if that was before this request.
 * @property {Identity} [identity] An identity that lasts longer than this request.
 * @property {string[]} [notRetried] Codes of errors that end the request, unless a try has had an unknown outcome.
 * @property {LaneKind | null} [lane] With null, the caller bounds the number of such requests.
 * @property {number} [timeout]
 * @property {number} [patienceMax] The ms after which any node must have answered a try.
 * @property {number} [waits] The ms for which a node may wait before it answers.
 * @property {boolean} [isBackground] The program does not wait for the request, which does not keep it alive.
 * @property {AbortSignal} [signal]
 */

/** @typedef {Received & { answer: Answer, node: Node, deadline: number }} Result */
/** @typedef {{ token: string, at: number, cluster?: string | null }} Login */

/** Returns the ms after which a node is to give up, so that a client that waits for `ms` still learns why. @param {number} ms */
export const nodeTimeout = ms => Math.min(Math.max(1, Math.ceil(ms * nodeShare)), 60_000);

export class Core {
  queue = new Queue();
  #nodes;
  #fetch;
  /** @type {Transport | undefined} */
  #transport;
  #user;
  /** @type {string | CredentialFile | undefined} */
  #password;
  /** The password of the last try to log in. @type {string | undefined} */
  #passwordTried;
  #ca;
  /** @type {Login | null} */
  #login = null;
  /** @type {Promise<Login> | null} */
  #loggingIn = null;
  #learnAt = 0;
  #isDiscovering;
  /** Resolves when all watches so far have begun. @type {Promise<unknown> | null} */
  #watchesBegun = null;
  /** @type {Set<() => unknown>} */
  #holdings = new Set();

  /** @param {string | string[]} endpoints @param {ConnectOptions} [options] */
  constructor(endpoints, options) {
    // A page may send requests only to its own node.
    const { user, password, passwordFile, ca, token, timeout = 5000, discover = !isInBrowser, fetch, ...others } = optionsOf(options);
    refuseUnknown(others);
    if (fetch && typeof fetch !== 'function') throw new InvalidArgument('fetch is not a function; leave it out, or give one like fetch()');
    if (passwordFile && password) throw new InvalidArgument('both password and passwordFile are given; leave one out');
    if (passwordFile && !user) throw new InvalidArgument('passwordFile is given without a user; add the option user');
    this.#nodes = new Nodes(endpoints);
    this.#fetch = fetch;
    this.#isDiscovering = discover;
    this.#user = user;
    if (user) this.#password = passwordFile ? CredentialFile.ofPassword(passwordFile) : password;
    this.#ca = ca ? CredentialFile.ofAuthority(ca) : undefined;
    if (token) this.#login = { token, at: now() };
    if (token || this.#password) this.requirePrivacy();
    /** Only users have rate limits. A given `fetch` may present a certificate. */
    this.mayHaveUser = Boolean(user || token || fetch);
    this.timeout = checkTime('timeout', timeout);
  }

  /** Throws if a password or a token would leave this machine in clear text. */
  requirePrivacy() {
    this.#nodes.requirePrivacy();
  }

  // --- what the client holds

  /**
   * Registers something that close() must end. Returns a function that removes it.
   * @param {() => unknown} end @returns {() => void}
   */
  hold(end) {
    this.#holdings.add(end);
    return () => this.#holdings.delete(end);
  }

  async close() {
    const ends = await Promise.allSettled([...this.#holdings].map(async end => end()));
    this.#transport?.close();
    for (const end of ends) if (end.status === 'rejected') throw end.reason;
  }

  /** Whether an open request keeps the program alive, even one in the background. */
  get keepsAlive() {
    return this.#transport?.keepsAlive ?? false;
  }

  /** Lets later calls wait for a watch. @param {Promise<void>} begun It never rejects. */
  waitForWatch(begun) {
    const all = Promise.all([this.#watchesBegun, begun]).then(() => {
      if (this.#watchesBegun === all) this.#watchesBegun = null;
    });
    this.#watchesBegun = all;
  }

  // --- requests

  /** Returns a node's answer, or throws its error. Statuses such as "not found" are answers. @param {Request} request */
  async ask(request) {
    return (await this.send(request)).answer;
  }

  /** Returns the beginning of an answer that consists of lines. @param {Request} request */
  async stream(request) {
    const result = await this.send({ ...request, form: 'lines', expected: [] });
    const passOver = () => {
      result.passOver();
      this.#nodes.passOver(result.node);
    };
    return { header: result.reply.header, lines: new Lines(result, passOver), deadline: result.deadline };
  }

  /** Queues a request, and retries it until an answer is final or its time is over. @param {Request} request */
  async send(request) {
    const { lane = 'calls', isBackground, signal } = request;
    let { timeout = this.timeout } = request;
    const watchesBegun = isBackground ? null : this.#watchesBegun;
    await afterBurst;
    this.#transport ??= (this.#fetch ? undefined : platform.transport?.()) ?? fetchTransport(this.#fetch, isInNode);
    if (watchesBegun) {
      const late = 'the call was not sent, because an earlier watch has not begun in time';
      const error = () => new Unavailable(this.queue.explanation ? `${late}: ${this.queue.explanation}` : late);
      const calledAt = now();
      await until(watchesBegun, signal, { ms: timeout, error });
      // As in a queue, a call with hardly any time left is not sent, since it would not learn why it fails.
      if (calledAt + timeout - now() < timeout / 10) throw error();
      timeout -= now() - calledAt;
    }
    const turn = lane && await this.queue.take(lane, { name: lane === 'calls' ? presentDepth() : 0, timeout, signal });
    const numbered = request.numbers?.begin(request.since ? { at: now(), wall: request.since } : undefined);
    try {
      return await this.#retry(request, numbered ?? request.identity, turn?.deadline ?? now() + timeout);
    } finally {
      numbered?.end();
      turn?.end();
    }
  }

  /** @param {Request} request @param {Identity | undefined} identity @param {number} deadline */
  async #retry(request, identity, deadline) {
    const { effect, timeout = this.timeout, patienceMax = Infinity, waits = 0, isBackground, signal } = request;
    const pauses = new Pauses(signal, isBackground);
    const calledAt = now();
    let { method = 'GET' } = request;
    let isUnknown = false;
    /** The cluster that may have applied the request. @type {string | null} */
    let cluster = null;
    /** @type {KahunaError | undefined} */
    let why;
    /** The last reason that a node has given. It tells more than a later try that has reached none. */
    let explanation = '';
    // A try with less time would only replace the last error by one that tells less.
    let needed = 0;
    for (let left = deadline - calledAt; left > needed && !signal?.aborted; left = deadline - now()) {
      const node = this.#nodes.first;
      if (!isUnknown) cluster = this.#nodes.cluster;
      const triedAt = now();
      // A node that hangs must leave time for the next one. Even a single address may lead to several nodes.
      const waitLeft = Math.max(0, calledAt + waits - triedAt);
      const share = waits > 0 ? waitLeft + this.timeout / 2 : Math.max(left / 2, patienceMin);
      const patience = Math.min(left, patienceMax, share);
      let isSent = false;
      let login = null;
      let isOtherCluster = false;
      try {
        if (node.isLearned && !await this.#within(node.verified ??= this.#verify(node), patience, request)) continue;
        // The login gives up first, because its error names the cause.
        const logIn = () => this.#within(this.#logIn(node, patience * nodeShare), patience, request);
        login = this.#validLogin ?? (this.#password ? await logIn() : null);
        const headers = { ...request.headers, ...this.#headersFor(node, login) };
        if (identity) headers['Kahuna-Request'] = identity.nextTry();
        // A promoted standby may have the write's effect, but does not remember its request.
        if (effect && isUnknown && waits === 0 && cluster) headers['Kahuna-Cluster'] = cluster;
        const sentAt = now();
        const nodeMs = nodeTimeout((effect === 'once' ? deadline : triedAt + patience - waitLeft) - sentAt);
        const target = queryOf(request.path, typeof request.query === 'function' ? request.query() : request.query);
        const url = node.url + queryOf(target, { timeout: nodeMs });
        // A retry may name the former cluster, and a node of the present one rightly refuses it.
        const isSuspect = node.isLearned && String(this.#nodes.cluster).startsWith(headers['Kahuna-Cluster'] ?? '');
        isSent = true;
        const received = await this.#exchange({ method, url, headers, body: request.body, addresses: node.addresses }, {
          patience: triedAt + patience - now(),
          patienceIfSent: effect === 'once' ? deadline - now() : undefined,
          isStream: request.form === 'lines',
          isBackground,
          signal,
        });
        this.#nodes.endSilence(node);
        const { status, header } = received.reply;
        const isValue = request.form === 'value' && status === 200 && header('etag') !== null && header('kahuna-modified') !== null;
        const isBare = method === 'HEAD' || isValue || (request.form === 'lines' && status === 200);
        // Other answers to HEAD do not prove their origin, or do not give their reason.
        if (method === 'HEAD' && !(header('kahuna-cluster') && (isValue || status === 404))) {
          method = 'GET';
          continue;
        }
        const answer = isBare ? {} : objectIn(received.bytes);
        if (isBare || isNodeResult(status, answer, request.expected)) {
          // A node without a majority also begins a watch.
          if (request.lane !== 'watches') this.queue.answered();
          const learning = this.#learn(node, header('kahuna-cluster'), isBackground);
          if (learning) await settled(learning, deadline - now(), isBackground);
          return { ...received, answer, node, deadline };
        }
        isOtherCluster = login?.cluster !== header('kahuna-cluster');
        const isOwn = isNodeError(answer);
        why = isOwn ? errorOf(answer, status) : foreignError(node.url, status);
        // A node that has run out of time does not know what has become of a request without an effect, such as a step.
        isUnknown ||= !isOwn || why.applied !== 'no' || (!effect && now() - sentAt >= nodeMs);
        if (isOwn ? isSuspect && status === 421 : node.isLearned && !isPassing(why)) {
          this.#nodes.drop(node);
          why = new Unavailable(why.message);
        } else if (isOwn && status === 421 && isUnknown) {
          this.#nodes.identify(node, header('kahuna-cluster'));
          why = new Unavailable(`${node.url} now leads to another cluster`);
          break;
        }
      } catch (error) {
        if (error instanceof Broken) isUnknown ||= isSent && error.isSent;
        if (signal?.aborted) {
          this.#nodes.givenUp(node, triedAt + waitLeft, error instanceof Broken ? error.passOver : undefined);
          break;
        }
        if (!(error instanceof Broken || error instanceof KahunaError)) throw error;
        const place = error instanceof Broken && error.address ? `${node.url} (${error.address})` : node.url;
        why = error instanceof Broken ? new Unavailable(`${place}: ${error.message}`) : withApplied(error, 'no');
      }
      // The token may have expired. A younger one than this call was refused for another reason, unless the cluster has moved.
      if (why instanceof Unauthenticated && this.#password && login && (login.at < calledAt || isOtherCluster)) {
        if (this.#login === login) this.#login = null;
        why = new Unavailable('the token was refused, and no time was left to log in again; retry');
        continue;
      }
      if (why instanceof Unavailable || isPassing(why)) this.#nodes.passOver(node);
      if (!isPassing(why)) break;
      if (why.answer.code) explanation = this.queue.explanation = why.message;
      else if (explanation) why = new Unavailable(`${explanation}; then ${why.message}`);
      if (why instanceof Overloaded) this.queue.answered();
      else this.queue.failed(triedAt, why.message);
      if (isUnknown ? effect === 'once' : request.notRetried?.includes(why.answer.code)) break;
      needed = why instanceof Overloaded ? refusalMax : why instanceof RequestTimeout ? timeout / 10 : Math.min(timeout / 20, 250);
      await pauses.take(deadline - now(), why.answer.message).catch(ignore);
    }
    const applied = effect && isUnknown ? 'unknown' : 'no';
    // The signal of a lock aborts with an error of this client, which must not deny the write.
    if (signal?.aborted) throw signal.reason instanceof KahunaError ? withApplied(signal.reason, applied) : signal.reason;
    why ??= new Unavailable('no node answered in time');
    // A refusal by a node also shows that the cluster serves.
    if (why.answer.code && !isPassing(why)) this.queue.answered();
    throw withApplied(why, applied);
  }

  /** @param {import('./transport.js').Outgoing} outgoing @param {Limits} limits */
  async #exchange(outgoing, limits) {
    const transport = /** @type {Transport} */ (this.#transport);
    if (!this.#ca) return exchange(transport, outgoing, limits);
    if (this.#fetch || !platform.transport) throw new InvalidArgument('ca has no effect on fetch; set NODE_EXTRA_CA_CERTS instead');
    if (!outgoing.url.startsWith('https:')) throw new InvalidArgument('ca is given, but an address begins with http://; write https://');
    return exchange(transport, { ...outgoing, ca: this.#ca.read() }, limits);
  }

  /**
   * Waits for work that several requests share.
   * @template T @param {Promise<T>} shared @param {number} ms @param {Request} request
   */
  #within(shared, ms, { signal, isBackground }) {
    return until(shared, signal, { ms, isBackground, error: () => new Broken('no answer in time', false) });
  }

  /** @param {Node} node @param {Login | null} login */
  #headersFor(node, login) {
    /** @type {Record<string, string>} */
    const headers = {};
    if (login) headers.Authorization = `Bearer ${login.token}`;
    if (node.isLearned && this.#nodes.cluster) headers['Kahuna-Cluster'] = this.#nodes.cluster;
    return headers;
  }

  // --- logging in

  get #validLogin() {
    return this.#login && (!this.#password || now() - this.#login.at < loginRenewedAfter) ? this.#login : null;
  }

  get hasPasswordFile() {
    return this.#password instanceof CredentialFile;
  }

  /** Resolves when the file has another password than the one that was tried last. @param {AbortSignal} signal */
  async passwordReplaced(signal) {
    const refused = this.#passwordTried;
    while (this.#presentPassword() === refused) await sleep(filesCheckedEvery, signal, true);
  }

  #presentPassword() {
    return this.#password instanceof CredentialFile ? this.#password.read() : this.#password;
  }

  /** @param {Node} node @param {number} patience @returns {Promise<Login>} */
  #logIn(node, patience) {
    const ask = async () => {
      const password = (this.#passwordTried = this.#presentPassword());
      const body = JSON.stringify({ user: this.#user, password });
      const headers = { ...json, ...this.#headersFor(node, null) };
      const outgoing = { method: 'POST', url: `${node.url}/v1/login`, headers, body, addresses: node.addresses };
      const { reply, bytes } = await this.#exchange(outgoing, { patience, isBackground: true });
      const answer = objectIn(bytes);
      if (reply.status === 200 && typeof answer.token === 'string')
        return (this.#login = { token: answer.token, at: now(), cluster: reply.header('kahuna-cluster') });
      if (node.isLearned && reply.status === 421) throw new Broken('it belongs to another cluster', false);
      const fault = this.#password instanceof CredentialFile && this.#password.fault;
      if (answer.code === Unauthenticated.code) answer.message += fault ? `; ${fault}` : adviceOn(String(password));
      throw isNodeError(answer) ? errorOf(answer, reply.status) : foreignError(node.url, reply.status);
    };
    return (this.#loggingIn ??= ask().finally(() => { this.#loggingIn = null; }));
  }

  // --- the other nodes

  /** @param {Node} node @param {Record<string, string>} headers */
  async #askNodes(node, headers, isBackground = true) {
    const outgoing = { method: 'GET', url: `${node.url}/v1/nodes`, headers, addresses: node.addresses };
    const { reply, bytes } = await this.#exchange(outgoing, { patience: askingNodesMax, isBackground });
    const answer = objectIn(bytes);
    return { cluster: answer.cluster ?? reply.header('kahuna-cluster'), items: answer.items };
  }

  /** Asks a learned address for its cluster, without credentials. @param {Node} node */
  async #verify(node) {
    try {
      if (this.#nodes.isOurs((await this.#askNodes(node, {})).cluster)) return true;
    } catch (error) {
      this.#nodes.passOverUnreachable(node);
      throw error;
    }
    this.#nodes.drop(node);
    return false;
  }

  /**
   * Asks from time to time for the addresses of the other nodes, in case the known ones fail. Returns a promise the first time,
   * since the client may not know another address until then.
   * @param {Node} node @param {string | null} cluster @param {boolean} [isBackground]
   */
  #learn(node, cluster, isBackground) {
    if (!this.#nodes.identify(node, cluster)) this.#learnAt = Math.min(this.#learnAt, now() + nodesAskedAgainAfter);
    if (!this.#isDiscovering || now() < this.#learnAt) return undefined;
    const isFirst = this.#learnAt === 0;
    this.#learnAt = now() + nodesAskedAgainAfter;
    const learning = this.#askNodes(node, this.#headersFor(node, this.#login), Boolean(isBackground) || !isFirst).then(found => {
      this.#nodes.identify(node, found.cluster);
      if (Array.isArray(found.items) && this.#nodes.isOurs(found.cluster)) this.#nodes.learn(node, found.items);
      if (found.items) this.#learnAt = now() + nodesKnownFor;
    }).catch(ignore);
    return isFirst ? learning : undefined;
  }
}
