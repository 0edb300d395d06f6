// Takes and holds locks.

/** @import { Answer } from './answers.js' */
/** @import { Core, Request } from './core.js' */
/** @import * as Api from './kahuna.js' */
/** @import { Lease, OwnSession } from './sessions.js' */
/** @import { Instant } from './timing.js' */

import { jsonOf } from './answers.js';
import { checkTime, optionsOf, pathOf, refuseUnknown, timeLeft } from './arguments.js';
import { Cleanup } from './cleanup.js';
import { Busy, InvalidArgument, Lost, isLostAtNode, isOutage, isPassing, mayBeApplied, rewordedForClaim } from './errors.js';
import { LockChecks, Standing } from './lock_checks.js';
import { lastingNumbers } from './numbers.js';
import { asyncDispose } from './platform.js';
import { leaseOf } from './sessions.js';
import { Pauses, after, clearTimeout, elapsed, ignore, instant, keepAlive, now, onAbort, settled, sleep, until } from './timing.js';

const waitMax = 50_000;
// A claim that is not answered in this time waits for its lock.
const promptAnswerMax = 250;
const withdrawalAwaitedMax = 1000;
// No copy of a request is taken to be under way for longer.
const lateWriteMax = 150_000;

/** @param {Core} core @param {string} name @param {string | bigint} token @param {Partial<Request>} how */
async function unlock(core, name, token, how) {
  const request = { method: 'DELETE', path: pathOf('locks', name), query: { token }, expected: ['unlocked', 'not held'] };
  return (await core.ask({ ...request, effect: 'write', numbers: lastingNumbers, ...how })).status === 'unlocked';
}

/** @param {Core} core @param {string} name @param {string | bigint} token @param {number} ex @param {Partial<Request>} how */
async function relock(core, name, token, ex, how) {
  const request = { method: 'PATCH', path: pathOf('locks', name), query: { token, ex }, expected: ['relocked', 'not held'] };
  return (await core.ask({ ...request, effect: 'write', numbers: lastingNumbers, lane: 'holdings', ...how })).status === 'relocked';
}

/** @typedef {{ from: Instant, ms: number }} Span */

/** A lock that is held, until it is released or lost. */
export class Held {
  #core;
  #lease;
  /** Without a session, the lock is certainly held until the first of these spans ends. @type {Span[]} */
  #spans;
  /** Extensions with an unknown outcome, which may still shorten the lock. @type {Span[]} */
  #strays = [];
  /** @type {Promise<unknown>} */
  #extending = Promise.resolve();
  #isOver = false;
  #wasLost = false;
  #releasing;
  /** @type {Standing} */
  #standing;
  #letProgramEnd = ignore;
  /** @type {AbortController | undefined} */
  #ended;
  /** @type {import('./timing.js').Timer | undefined} */
  #timer;

  /** @param {Core} core @param {string} name @param {string} token @param {Lease | undefined} lease @param {Span} span */
  constructor(core, name, token, lease, span) {
    this.#core = core;
    this.name = name;
    this.token = BigInt(token);
    this.#lease = lease;
    this.#spans = [span];
    const leave = lease?.use() ?? ignore;
    if (lease) {
      const stop = keepAlive();
      const forget = onAbort(lease.over, () => {
        stop();
        this.#look();
      });
      this.#letProgramEnd = () => {
        stop();
        forget();
      };
    }
    this.#releasing = new Cleanup({
      attempt: async how => {
        const isUnlocked = await unlock(core, name, token, how);
        this.#wasLost = !isUnlocked && !this.#releasing.hasFailed;
      },
      isNeeded: () => (lease
        ? !lease.over.aborted
        : [...this.#spans, ...this.#strays].some(({ from, ms }) => elapsed(from) < ms + core.timeout)),
      whenOver: leave,
    });
    // A session that is in doubt may still be renewed.
    this.#standing = new Standing(name, token, () => (lease ? !this.#isOver : this.isSure), () => {
      if (!this.#isOver) this.#noteGone();
      leave();
    });
    LockChecks.include(core, this.#standing, lease);
  }

  #noteGone() {
    this.#isOver = true;
    this.#letProgramEnd();
    this.#look();
  }

  get #left() {
    if (this.#isOver) return 0;
    if (this.#lease) return Math.min(this.#lease.left, this.#lease.ttl - elapsed(this.#standing.confirmedAt));
    return Math.min(...this.#spans.map(({ from, ms }) => ms - elapsed(from)));
  }

  /** Whether the lock has not run out. A release by another program is noticed within the TTL. */
  get isSure() {
    return this.#left > 0;
  }

  check() {
    if (!this.isSure) throw new Lost(`the lock ${this.name} may be lost; stop what it protects`);
  }

  /** Aborts when the lock may be lost. */
  get signal() {
    this.#ended ??= new AbortController();
    if (!this.#isOver || this.#timer === undefined) this.#look();
    return this.#ended.signal;
  }

  #look() {
    clearTimeout(this.#timer);
    if (!this.#ended || this.#ended.signal.aborted) return;
    // The wall clock may jump, so the timer is short.
    if (this.isSure) this.#timer = after(Math.min(this.#left, 250), () => this.#look(), true);
    else this.#ended.abort(new Lost(`the lock ${this.name} may be lost`));
  }

  /** @param {number} expires @param {Api.Cancellable} [options] */
  async extend(expires, options) {
    const { signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    const ms = /** @type {number} */ (timeLeft(expires ?? NaN, 'release() ends the lock'));
    const deadline = now() + this.#core.timeout;
    // The last of several extensions decides, so they are sent one after the other.
    const extended = this.#extending.then(() => this.#extend(ms, deadline, signal));
    this.#extending = extended.catch(ignore);
    await until(extended, signal);
  }

  /** @param {number} ms @param {number} deadline @param {AbortSignal} [signal] */
  async #extend(ms, deadline, signal) {
    signal?.throwIfAborted();
    const span = { from: instant(), ms };
    const before = this.#spans;
    this.#strays = this.#strays.filter(({ from }) => now() - from.at < lateWriteMax);
    // An extension may also shorten the lock, before its answer arrives.
    this.#spans = [...before, span];
    if (!this.#isOver) this.#look();
    let isHeld;
    try {
      isHeld = await relock(this.#core, this.name, this.token, ms, { timeout: deadline - now(), signal });
    } catch (error) {
      if (mayBeApplied(error)) this.#strays.push(span);
      else this.#spans = before;
      throw error;
    }
    if (!isHeld) {
      this.#releasing.skip();
      this.#noteGone();
      throw new Lost(`the lock ${this.name} had expired, or was released by another program`);
    }
    this.#spans = [span, ...this.#strays.map(stray => ({ from: span.from, ms: stray.ms }))];
    LockChecks.include(this.#core, this.#standing, this.#lease);
  }

  /** @param {Api.Cancellable} [options] */
  async release(options) {
    const { signal, ...others } = optionsOf(options);
    refuseUnknown(others);
    this.#isOver = true;
    clearTimeout(this.#timer);
    this.#letProgramEnd();
    await this.#releasing.run(signal);
    if (!this.#wasLost) return;
    this.#wasLost = false;
    throw new Lost(`the lock ${this.name} was lost before it was released`);
  }

  toJSON() {
    return jsonOf(this);
  }

  [asyncDispose]() {
    return this.release();
  }
}

/** A request for a lock. It keeps its identity, and with it its place in line, while it is sent again and again. */
class Claim {
  /** Whether the cluster may still grant it, or has granted it. */
  #isOpen = false;
  /** Whether the last request did not wait. After its refusal the cluster grants no late copy of the claim. */
  isLast = false;
  #core;
  #name;
  #query;
  #identity;
  #leave;
  #madeAt = instant();
  #askedAt = this.#madeAt;

  /**
   * @param {Core} core @param {string} name @param {Lease | undefined} lease @param {Instant} calledAt
   * @param {{ ex?: number, note?: string, shared?: boolean, of?: number, delay?: number }} query
   */
  constructor(core, name, lease, calledAt, query) {
    this.#core = core;
    this.#name = name;
    this.lease = lease;
    this.#query = query;
    this.#leave = lease?.use() ?? ignore;
    this.#identity = (lease?.numbers ?? lastingNumbers).begin(calledAt);
  }

  /** @param {number} wait @param {number} timeout @param {Partial<Request>} how */
  async ask(wait, timeout, how) {
    // Each request of the claim renews its part of the session.
    const waits = Math.max(0, Math.min(Math.ceil(wait), waitMax, (this.lease?.ttl ?? Infinity) / 2));
    const end = now() + waits;
    this.isLast = waits === 0;
    // The cluster records only the refusal of a retry. Without the record, a copy made by a proxy could take the lock for the session.
    if (this.isLast && this.lease) this.#identity.countAsRetry();
    const query = () => ({ ...this.#query, session: this.lease?.id, wait: this.isLast ? 0 : Math.max(1, Math.ceil(end - now())) });
    this.#askedAt = instant();
    try {
      const answer = await this.#core.ask({
        ...how, method: 'PUT', path: pathOf('locks', this.#name), query, expected: ['locked', 'busy'], effect: 'write',
        identity: this.#identity, timeout: waits + timeout, waits,
      });
      this.#isOpen = answer.status === 'locked' || !this.isLast;
      if (answer.status === 'locked') this.lease?.attach(answer.part, this.#askedAt);
      else this.lease?.adopt(answer.part, this.#askedAt);
      return answer;
    } catch (error) {
      this.#isOpen ||= this.#identity.isUsed && mayBeApplied(error);
      throw error;
    }
  }

  /**
   * Returns the granted lock. The time of the grant is unknown, so after a long wait the lock is renewed first.
   * @param {Answer} answer @param {number} timeout @param {AbortSignal} signal
   */
  async hold({ token }, timeout, signal) {
    const { lease } = this;
    const span = { from: this.#madeAt, ms: this.#query.ex ?? 0 };
    if (lease && lease.left < 0.4 * lease.ttl) {
      lease.over.throwIfAborted();
      const error = () => this.#core.queue.tooLate(`the session of the lock ${this.#name} was not renewed in time`);
      await until(lease.renew(false, signal), undefined, { ms: timeout, error });
    } else if (!lease && elapsed(span.from) > Math.max(span.ms / 10, 100)) {
      const from = instant();
      if (await relock(this.#core, this.#name, token, span.ms, { timeout, signal })) span.from = from;
      // A lock for a very short time could expire before each of its renewals.
      else if (span.ms >= 1000) throw new Lost(`the lock ${this.#name} expired before its grant arrived; take it again`);
    }
    signal.throwIfAborted();
    const held = new Held(this.#core, this.#name, token, lease, span);
    this.#end();
    return held;
  }

  /**
   * Makes sure that the claim is not granted without this program's knowledge. It goes on in the background after a second, or at
   * the call's deadline.
   * @param {number} deadline
   */
  async withdraw(deadline) {
    if (!this.#isOpen) return this.#end();
    const neededUntil = now() + waitMax + (this.#query.ex ?? 0);
    const withdrawal = new Cleanup({
      attempt: async how => {
        const timeout = how.isBackground ? this.#core.timeout : withdrawalAwaitedMax;
        try {
          const answer = await this.ask(0, timeout, how);
          if (answer.status === 'locked') await unlock(this.#core, this.#name, answer.token, { ...how, timeout });
        } catch (error) {
          if (!(error instanceof Lost || error instanceof InvalidArgument)) throw error;
        }
      },
      isNeeded: () => (this.lease ? !this.lease.over.aborted : now() < neededUntil),
      whenOver: () => this.#end(),
    });
    await settled(withdrawal.run(), Math.min(withdrawalAwaitedMax, deadline - now()));
  }

  #end() {
    this.#identity.end();
    this.#leave();
  }
}

/**
 * Takes a lock, unless its wait is over, the signal aborts, or the client is closed.
 * @param {Core} core @param {OwnSession} own @param {string} name @param {Api.LockOptions} options
 */
export async function takeLock(core, own, name, options) {
  const { wait = Infinity, expires, session, note, shared, of, delay, timeout = core.timeout, signal, ...others } = options;
  refuseUnknown(others);
  pathOf('locks', name);
  const query = { ex: timeLeft(expires, 'leave it out for a lock that ends with this program'), note, shared, of, delay };
  const given = session && query.ex === undefined ? leaseOf(session) : undefined;
  const calledAt = instant();
  const deadline = calledAt.at + checkTime('wait', wait ?? 0);
  /** The deadline of the whole call, which follows that of its wait. */
  let end = Infinity;
  const timeoutNow = () => Math.min(timeout, end - now());
  const stop = new AbortController();
  /** @type {Claim | undefined} */
  let claim;

  /** Waits until there is room for one more connection. Returns the function that gives the room back. */
  async function enter() {
    if (!(wait > 0)) return ignore;
    const line = await core.queue.take('lock', { name, most: deadline - now(), signal: stop.signal });
    try {
      const turn = await core.queue.take('claims', { most: deadline - now(), signal: stop.signal });
      const timer = after(promptAnswerMax, turn.end);
      return () => {
        clearTimeout(timer);
        turn.end();
        line.end();
      };
    } catch (error) {
      line.end();
      throw error;
    }
  }

  async function claimUntilGranted() {
    const pauses = new Pauses(stop.signal);
    let wasAnswered = false;
    let wasLostLate = false;
    for (;;) {
      try {
        claim ??= new Claim(core, name, query.ex ? undefined : given ?? await own.current(stop.signal, end), calledAt, query);
        claim.lease?.over.throwIfAborted();
        const askedAt = now();
        const left = deadline - askedAt;
        const lane = left > 0 ? null : wait > 0 ? 'holdings' : 'calls';
        const answer = await claim.ask(left, timeoutNow(), { lane, signal: stop.signal });
        wasAnswered = true;
        if (answer.status === 'locked') return await claim.hold(answer, timeoutNow(), stop.signal);
        if (claim.isLast) throw new Busy(`the lock ${name} is held by another`, 'no', answer);
        pauses.reset();
        // An answer long before the end of the wait means that the cluster has given the claim up, as it would each retry.
        if (left > 2 * promptAnswerMax && now() - askedAt < promptAnswerMax) {
          await claim.withdraw(end);
          claim = undefined;
          await sleep(promptAnswerMax, stop.signal);
        }
      } catch (error) {
        stop.signal.throwIfAborted();
        if (error instanceof Lost) {
          if (isLostAtNode(error)) claim?.lease?.refused();
          if (given || wasLostLate) throw error;
          wasLostLate = now() >= deadline;
          await claim?.withdraw(end);
          claim = undefined;
        } else if (!(wasAnswered ? isOutage(error) : isPassing(error)) || now() >= deadline) {
          throw error;
        }
        await pauses.take(deadline - now());
      }
    }
  }

  async function take() {
    const leave = await enter();
    // The time that the program takes to make a burst of calls does not count.
    end = Math.max(deadline, now()) + timeout;
    try {
      return await claimUntilGranted();
    } catch (error) {
      await claim?.withdraw(end);
      throw error === stop.signal.reason ? error : rewordedForClaim(error);
    } finally {
      leave();
    }
  }

  const forgetSignal = onAbort(signal, () => stop.abort(signal?.reason));
  const taking = take();
  const forget = core.hold(() => {
    stop.abort(new Lost(`the client was closed while it waited for the lock ${name}`));
    return taking.catch(ignore);
  });
  return taking.finally(() => {
    forgetSignal();
    forget();
  });
}
