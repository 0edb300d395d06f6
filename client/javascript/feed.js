// Follows changes without gaps or repetitions, through any node that answers.

/** @import { Answer } from './answers.js' */
/** @import { Core } from './core.js' */
/** @import { Lines } from './exchange.js' */

import { Change } from './answers.js';
import { RequestTimeout, Unauthenticated, Unavailable, errorOf, isOutage, isPassing } from './errors.js';
import { Throttle } from './throttle.js';
import { Pauses, now, onAbort, until } from './timing.js';

export const shortHeartbeat = 2000;
const usualHeartbeat = 10_000;
const lateBeginning = 'the watch has not begun in time, since its keys have no leader or the node does not answer';
// If a heartbeat is later than this, the feed has lost its node.
const latenessMax = 3000;
// A node may be cut off although the user is beyond its limit, and a feed with a position loses little by trying another.
const heldBackMax = 300_000;

/** Identifies a key of a watched thing. A key has no NUL. @param {Answer} line */
const placeOf = line => `${line.of ?? 0} ${line.key ?? `\0${line.key_base64}`}`;

/** Remembers what was reported, so that a change is reported once, and of a new state only the differences. */
class Reported {
  /** Where the next connection continues. @type {string | null} */
  position;
  /** Whether a part of a state has come after the position. */
  isInState = false;
  /** The commit timestamp of each existing key, if a state may have to be compared. @type {Map<string, string> | null} */
  #known;
  /** The keys of the states that are being read, by watched thing. @type {Map<number, Set<string>>} */
  #states = new Map();
  /** The changes of this connection after its last position. @type {Map<string, Answer>} */
  #recent = new Map();
  /** Changes that an earlier connection has reported, and that this one will send again. @type {Map<string, Answer>} */
  #expected = new Map();
  /**
   * Lines of locks have no timestamp. While they may be repetitions, only the newest one is kept, and compared at the position.
   * @type {Map<number, { holders: string, isRecent: boolean, isDoubtful: boolean, newest?: Change }>}
   */
  #locks = new Map();

  /** @param {string | null} position @param {boolean} mayGetState */
  constructor(position, mayGetState) {
    this.position = position;
    this.#known = mayGetState ? new Map() : null;
  }

  /** Whether everything that was reported lies before the position. */
  get isComplete() {
    return this.#expected.size === 0;
  }

  /** Prepares for the next connection. @param {number} things */
  reconnect(things) {
    for (const [id, line] of this.#recent) this.#expected.set(id, line);
    this.#recent.clear();
    for (const lock of this.#locks.values()) Object.assign(lock, { isDoubtful: lock.isDoubtful || lock.isRecent, newest: undefined });
    if (!this.isInState) return;
    this.position = null;
    for (let of = 0; of < things; of++) this.reset(of);
  }

  /** Notes that the state of a watched thing follows. @param {number} of */
  reset(of) {
    this.isInState = true;
    this.#states.set(of, new Set());
    for (const lines of [this.#recent, this.#expected]) for (const [id, line] of lines) if ((line.of ?? 0) === of) lines.delete(id);
    const lock = this.#locks.get(of);
    if (lock) lock.isDoubtful = true;
  }

  /** Returns the change of a line, unless it was reported. @param {Answer} line */
  take(line) {
    const change = Change.from(line);
    if (change.kind === 'held' || change.kind === 'free') return this.#takeLock(change);
    const place = placeOf(line);
    this.#states.get(change.of)?.add(place);
    if (change.kind === 'is') {
      this.isInState = true;
      if (this.#known?.get(place) === line.modified) return undefined;
    } else {
      const id = `${line.modified} ${change.kind} ${place}`;
      this.#recent.set(id, { of: line.of, modified: line.modified });
      if (this.#expected.delete(id)) return undefined;
    }
    if (change.kind === 'deleted' || change.kind === 'expired') this.#known?.delete(place);
    else this.#known?.set(place, line.modified);
    return change;
  }

  /** @param {Change} change */
  #takeLock(change) {
    const lock = this.#locks.get(change.of);
    if (lock?.isDoubtful) lock.newest = change;
    else this.#locks.set(change.of, { holders: JSON.stringify(change.holders), isRecent: true, isDoubtful: false });
    return lock?.isDoubtful ? undefined : change;
  }

  /** Takes the position of a line. Returns the changes that only the comparison with a new state shows. @param {Answer} line */
  advance(line) {
    this.position = line.position;
    this.isInState = false;
    this.#recent.clear();
    // The new connection may have other batches than the old one, so its first positions may lie before what was reported.
    for (const [id, { of = 0, modified }] of this.#expected)
      if (of === (line.of ?? 0) && line.modified && BigInt(modified) <= BigInt(line.modified)) this.#expected.delete(id);
    const found = this.#states.size > 0 ? this.#takeDeletions() : [];
    for (const [of, lock] of this.#locks) {
      lock.isRecent = false;
      if (!lock.newest) continue;
      const holders = JSON.stringify(lock.newest.holders);
      if (holders !== lock.holders) found.push(lock.newest);
      this.#locks.set(of, { holders, isRecent: false, isDoubtful: false });
    }
    return found;
  }

  #takeDeletions() {
    const deletions = [];
    for (const place of this.#known?.keys() ?? []) {
      const blank = place.indexOf(' ');
      const [of, key] = [Number(place.slice(0, blank)), place.slice(blank + 1)];
      if (this.#states.get(of)?.has(place) !== false) continue;
      this.#known?.delete(place);
      deletions.push(Change.from({ status: 'deleted', of, ...(key.startsWith('\0') ? { key_base64: key.slice(1) } : { key }) }));
    }
    this.#states.clear();
    return deletions;
  }
}

/**
 * @typedef {object} Reader
 * @property {(change: Change) => void} change
 * @property {() => void} [complete] The changes so far lead to a state that the keys have had.
 * @property {(modified: bigint, age: number) => void} current All changes until `age` ms ago were reported.
 * @property {() => void} waiting The feed is cut off.
 * @property {() => void} [begun] Each change from now on will be reported. It is called more than once.
 * @property {() => Promise<void> | undefined} [room] Returns a promise if the feed must pause.
 */

/**
 * @typedef {object} Wanted
 * @property {[string, string][]} things
 * @property {{ previous?: boolean, latest?: boolean, ephemeral?: boolean, etcd?: boolean, limit?: number, for?: number | string }} query
 * @property {boolean} state
 * @property {string | null} since
 * @property {number} timeout For the beginning.
 * @property {number} [heartbeat]
 */

/** It never keeps the program alive: its reader does that while the program waits. */
export class Feed {
  #core;
  #wanted;
  #reader;
  #reported;
  #throttle;
  #advancedAt = now();
  /** Until it has begun, the time at which the feed fails. @type {number | undefined} */
  #deadline;
  #hasBegun = false;
  /** Whether a node has said that it waits for the keys' partitions. */
  #hasWaited = false;
  #changes = 0;
  #startedAt = now();
  /** @type {Lines | undefined} */
  #lines;
  /** How many `waiting` lines in a row make the feed try another node. */
  #patience = 2;

  /** @param {Core} core @param {Wanted} wanted @param {Reader} reader */
  constructor(core, wanted, reader) {
    this.#core = core;
    this.#wanted = wanted;
    this.#reader = reader;
    this.#throttle = new Throttle(core, wanted.things[0][1]);
    // A new leader sends the state of ephemeral keys, whether it was asked for or not.
    this.#reported = new Reported(wanted.since, wanted.state || Boolean(wanted.query.ephemeral));
  }

  /** Closes the connection. The next one is opened when the reader has room. */
  disconnect() {
    this.#lines?.close();
    this.#lines = undefined;
  }

  /** Whether a rate limit explains why the feed does not advance. @param {AbortSignal} signal */
  async isHeldBack(signal) {
    return (this.#reported.position === null || now() - this.#advancedAt < heldBackMax) && this.#throttle.isExcuse(signal);
  }

  get #silenceMax() {
    return (this.#wanted.heartbeat ?? usualHeartbeat) + latenessMax;
  }

  /** The ms until a feed that has not begun fails. */
  get #left() {
    return Math.max(this.#deadline ?? 0, this.#throttle.excusedUntil) - now();
  }

  /**
   * Resolves when the watch has reached its limit. Once it has begun, it throws only errors that need a decision.
   * @param {AbortSignal} signal
   */
  async run(signal) {
    const pauses = new Pauses(signal, true);
    onAbort(signal, () => this.disconnect());
    for (;;) {
      const connectedAt = now();
      const changes = this.#changes;
      /** @type {Lines | undefined} */
      let lines;
      try {
        lines = this.#lines = await this.#connect(signal);
        signal.throwIfAborted();
        return await this.#read(lines, signal);
      } catch (error) {
        signal.throwIfAborted();
        // A token may expire during the watch. The next request logs in again, or fails.
        const mayPass = (this.#hasBegun ? isOutage(error) : isPassing(error)) || (lines && error instanceof Unauthenticated);
        if (!mayPass) throw error;
        const wasDisconnected = lines !== this.#lines;
        if (this.#hasBegun && !wasDisconnected) this.#reader.waiting();
        const isStuck = !lines || (!this.#hasBegun && this.#left <= 0);
        if (isStuck && !await this.isHeldBack(signal) && !this.#hasBegun) throw signal.reason ?? this.#explained(error);
      } finally {
        lines?.close();
        this.#lines = undefined;
      }
      if (this.#changes > changes || now() - connectedAt > 1000) pauses.reset();
      await pauses.take();
      await until(this.#reader.room?.() ?? Promise.resolve(), signal);
      this.#reported.reconnect(this.#wanted.things.length);
    }
  }

  /** Adds what a node has said to the error of a later try that has reached none. @param {unknown} error */
  #explained(error) {
    if (!this.#hasWaited || !(error instanceof Unavailable) || error.answer.code || error.message === lateBeginning) return error;
    return new Unavailable(`the watch has not begun in time, since its keys have no leader; then ${error.message}`);
  }

  /** @param {AbortSignal} signal */
  async #connect(signal) {
    const { things, query, state, heartbeat, timeout } = this.#wanted;
    const { position, isInState } = this.#reported;
    const all = {
      ...query, heartbeat, from: position, state: state || isInState,
      limit: query.limit && this.#changes > 0 ? Math.max(1, query.limit - this.#changes) : query.limit,
      for: typeof query.for === 'number' && query.for > 0 ? Math.max(1, Math.ceil(this.#startedAt + query.for - now())) : query.for,
    };
    const left = this.#hasBegun || this.#deadline === undefined ? timeout : this.#left;
    // The answer to a limited user begins only with the first heartbeat.
    const limits = this.#throttle.isLimited ? { timeout: 2 * this.#silenceMax, patienceMax: this.#silenceMax } : { timeout: left };
    const { lines, deadline } = await this.#core.stream({
      path: '/v1/watch', query: [...things, ...Object.entries(all)], ...limits, lane: 'watches', isBackground: true, signal,
    });
    this.#deadline ??= this.#throttle.isLimited ? now() + timeout : deadline;
    return lines;
  }

  /** @param {Lines} lines @param {AbortSignal} signal */
  async #read(lines, signal) {
    let waits = 0;
    for (;;) {
      const room = this.#reader.room?.();
      if (room) await until(room, signal);
      for (const line of await (this.#hasBegun ? lines.read(this.#silenceMax, true) : this.#readFirst(lines, signal))) {
        signal.throwIfAborted();
        if (line.status === 'error') throw errorOf(line, 500);
        if (line.status === 'finished') return;
        const isWaiting = line.status === 'waiting';
        // A watch that continues from a moment misses nothing while it waits.
        this.#hasBegun ||= !isWaiting || this.#wanted.since !== null;
        if (this.#wanted.since !== null) this.#reader.begun?.();
        if (!isWaiting) {
          waits = 0;
          this.#patience = 2;
          this.#advancedAt = now();
          this.#throttle.advanced();
          this.#take(line);
          continue;
        }
        this.#hasWaited = true;
        if (this.#hasBegun) this.#reader.waiting();
        // A new connection would have to read again what this one has been charged for.
        if (++waits <= this.#patience || await this.isHeldBack(signal)) continue;
        // The node may be cut off from the others. If it is only slow to catch up, the next one gets more time.
        this.#patience *= 2;
        lines.leaveNode();
        throw new RequestTimeout('the node cannot confirm that the watch is up to date');
      }
    }
  }

  /** Reads the next lines of a feed that has not begun, until its deadline. @param {Lines} lines @param {AbortSignal} signal */
  async #readFirst(lines, signal) {
    const reading = lines.read(this.#silenceMax, true);
    const late = new Unavailable(lateBeginning);
    do {
      try {
        return await until(reading, signal, { ms: this.#left, error: () => late, isBackground: true });
      } catch (error) {
        if (error !== late) throw error;
      }
    } while (await this.isHeldBack(signal));
    lines.leaveNode();
    throw late;
  }

  /** @param {Answer} line */
  #take(line) {
    const { state, things } = this.#wanted;
    const isChange = line.status !== 'reset' && line.status !== 'current';
    if (line.status === 'reset') this.#reported.reset(line.of ?? 0);
    const change = isChange ? this.#reported.take(line) : undefined;
    if (change) {
      if (change.kind !== 'is' && (!state || this.#reported.position !== null)) this.#changes++;
      // Programs that did not ask for the state do not expect "is".
      if (change.kind === 'is' && !state) change.kind = 'set';
      this.#reader.change(change);
    }
    if (line.position) {
      for (const found of this.#reported.advance(line)) this.#reader.change(found);
      if (this.#reported.isComplete) this.#reader.complete?.();
      if (line.status === 'current') this.#reader.current(BigInt(line.modified), line.age_ms ?? 0);
    }
    if (line.position || (isChange && line.status !== 'is' && things.length === 1)) this.#reader.begun?.();
  }
}
