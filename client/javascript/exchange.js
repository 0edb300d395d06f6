// One try of a request: sends it within a time limit, and tells a node's answer from anything else.

/** @import { Answer } from './answers.js' */
/** @import { Exchange, Outgoing, Reply, Transport } from './transport.js' */

import { Unavailable, refusedOnTheWay } from './errors.js';
import { after, clearTimeout, ignore, onAbort, settled } from './timing.js';

// A node closes a connection that is not read for 10 s.
const unreadMax = 15_000;
const finishingMax = 100;
const decoder = new TextDecoder();

/**
 * @typedef {object} Limits
 * @property {number} patience The ms after which the try is given up.
 * @property {number} [patienceIfSent] A longer time, for a request that cannot be sent again.
 * @property {boolean} [isStream] A successful answer is read later, and for longer than the time limit.
 * @property {boolean} [isBackground] The request does not keep the program alive.
 * @property {AbortSignal} [signal]
 */

/** @typedef {{ reply: Reply, bytes: Uint8Array, abort: () => void, passOver: () => void }} Received */

/** A try has got no answer. */
export class Broken extends Error {
  /** @param {string} message @param {boolean} isSent @param {Exchange} [sending] */
  constructor(message, isSent, sending) {
    super(message);
    this.isSent = isSent;
    this.address = sending?.address;
    this.passOver = sending?.passOver;
  }
}

/** @param {any} error @returns {string} */
const reasonOf = error => (error?.cause ?? error?.errors?.[0] ? reasonOf(error.cause ?? error.errors[0]) : error?.message ?? String(error));

/**
 * Throws `Broken`, also when the signal aborts.
 * @param {Transport} transport @param {Outgoing} outgoing @param {Limits} limits @returns {Promise<Received>}
 */
export function exchange(transport, outgoing, { patience, patienceIfSent = patience, isStream, isBackground, signal }) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const sending = transport.send(outgoing);
    const passOver = sending.passOver ?? ignore;
    let isOver = false;
    /** @param {unknown} why */
    const fail = why => {
      if (!isOver && !signal?.aborted) passOver();
      end();
      sending.abort();
      reject(new Broken(reasonOf(why), sending.isSent, sending));
    };
    const giveUp = () => fail(sending.isLookingUp ? 'the name servers do not answer' : 'no answer in time');
    let timer = after(patience, () => {
      if (sending.isSent && patienceIfSent > patience) timer = after(patienceIfSent - patience, giveUp, isBackground);
      else giveUp();
    }, isBackground);
    let forget = ignore;
    const end = () => {
      isOver = true;
      clearTimeout(timer);
      forget();
    };
    forget = onAbort(signal, () => fail('the call was cancelled'));
    sending.reply.then(async reply => {
      const bytes = isStream && reply.status === 200 ? new Uint8Array() : await reply.bytes();
      end();
      if (reply.status >= 500 || reply.status === 429) passOver();
      resolve({ reply, bytes, abort: sending.abort, passOver });
    }).catch(fail);
  });
}

/** Parses a JSON object; anything else becomes an empty one. @param {Uint8Array | string} text @returns {Answer} */
export function objectIn(text) {
  try {
    const parsed = JSON.parse(typeof text === 'string' ? text : decoder.decode(text));
    return typeof parsed === 'object' && parsed !== null ? parsed : {};
  } catch {
    return {};
  }
}

/** @param {Answer} answer */
export const isNodeError = answer => answer.status === 'error' && typeof answer.code === 'string' && typeof answer.applied === 'string';

/**
 * Whether this is a node's answer other than an error.
 * @param {number} status @param {Answer} answer @param {string[]} [expected] The words that its `status` may have.
 */
export const isNodeResult = (status, answer, expected) => [200, 404, 412, 423].includes(status)
  && (expected?.includes(answer.status) ?? (typeof answer.status === 'string' && answer.status !== 'error'));

/** Returns the error for an answer that is not a node's own. @param {string} url @param {number} status */
export function foreignError(url, status) {
  const what = `${url} answered with status ${status}, and the answer did not come from a node`;
  if (status < 300 || status >= 500 || status === 408 || status === 429)
    return new Unavailable(`${what}; check the proxy, or give the http port of a node, 4871 unless set`);
  return refusedOnTheWay(`${what}; check the address and the settings of the proxy`);
}

/** The lines of a streamed answer. */
export class Lines {
  #reply;
  #abort;
  #passOver;
  #decoder = new TextDecoder();
  #begun = '';
  /** @type {import('./timing.js').Timer} */
  #timer;
  /** @type {(error: Error) => void} */
  #failRead = ignore;
  isClosed = false;

  /** @param {Received} received @param {() => void} passOver Lets the next requests go to another node. */
  constructor({ reply, abort }, passOver) {
    this.#reply = reply;
    this.#abort = abort;
    this.#passOver = passOver;
    this.#timer = after(unreadMax, () => this.close(), true);
  }

  /**
   * Returns the lines that have arrived, which may be none. The reader knows the last line, so the end of the body is a failure
   * like any other: it throws `Unavailable`.
   * @param {number} silenceMax @returns {Promise<Answer[]>}
   */
  async read(silenceMax, isBackground = false) {
    clearTimeout(this.#timer);
    try {
      if (this.isClosed) throw new Error('it was not read for too long');
      /** @type {PromiseWithResolvers<Uint8Array | undefined>} */
      const { promise, resolve, reject } = Promise.withResolvers();
      this.#failRead = reject;
      this.#timer = after(silenceMax, () => reject(new Error('the node stopped answering')), isBackground);
      this.#reply.read().then(resolve, reject);
      const piece = await promise.finally(() => clearTimeout(this.#timer));
      if (!piece) throw new Error('its last line is missing');
      const texts = this.#decoder.decode(piece, { stream: true }).split('\n');
      texts[0] = this.#begun + texts[0];
      this.#begun = texts.pop() ?? '';
      const lines = texts.filter(text => text !== '').map(objectIn);
      const isOurs = (/** @type {Answer} */ line) => (line.status === 'error' ? isNodeError(line) : line.status ?? line.modified);
      if (!lines.every(isOurs)) throw new Error('it did not come from a node');
      this.#timer = after(unreadMax, () => this.close(), true);
      return lines;
    } catch (error) {
      if (!this.isClosed) this.leaveNode();
      throw new Unavailable(`the answer was cut off: ${reasonOf(error)}`);
    }
  }

  /** Reads the end of the body after the last line, so that the connection can be used again. */
  async finish() {
    await settled(this.#reply.read(), finishingMax);
  }

  /** Closes the connection, and lets the next one go to another node. */
  leaveNode() {
    this.#passOver();
    this.close();
  }

  close() {
    if (this.isClosed) return;
    this.isClosed = true;
    clearTimeout(this.#timer);
    this.#failRead(new Error('it was closed'));
    this.#abort();
  }
}
