// Clocks, timers and cancellation.

/** @typedef {ReturnType<typeof setTimeout>} Timer */
/** @typedef {{ at: number, wall: number }} Instant A time by the monotonic clock and by the wall clock. */

// An application's tests may mock the global timers, but the client's timeouts and renewals concern a real node.
const { setTimeout, setInterval, clearInterval } = globalThis;
export const { clearTimeout } = globalThis;

// A timer with a longer delay would fire at once.
const delayMax = 2 ** 31 - 1;
const pauseFirst = 10;
const pauseLast = 1000;

export const ignore = () => {};

/** A call awaits this before its timeout begins, so that the time in which the program makes a burst of calls does not count. */
export const afterBurst = Promise.resolve();

/** The monotonic clock, in ms. */
export const now = () => performance.now();

/** @returns {Instant} */
export const instant = () => ({ at: now(), wall: Date.now() });

/** The ms since an instant. It asks both clocks, since the monotonic one may stop while a machine sleeps. @param {Instant} from */
export const elapsed = from => Math.max(now() - from.at, Date.now() - from.wall);

/**
 * Starts a timer. One in the background does not keep the program alive.
 * @param {number} ms @param {() => void} then @returns {Timer}
 */
export function after(ms, then, isBackground = false) {
  const timer = setTimeout(then, Math.min(Math.max(0, Math.ceil(ms)), delayMax));
  if (isBackground) timer.unref?.();
  return timer;
}

/** Keeps the program alive until the returned function is called. The client's connections never do that by themselves. */
export function keepAlive() {
  const timer = setInterval(ignore, delayMax);
  return () => clearInterval(timer);
}

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const listenersOf = new WeakMap();

/** @param {Event} event */
function tellListeners(event) {
  for (const listener of listenersOf.get(/** @type {AbortSignal} */ (event.target)) ?? []) listener();
}

/**
 * Calls `then` once the signal has aborted, and returns a function that cancels this. All calls that share a signal share one
 * listener, because node warns about more than ten.
 * @param {AbortSignal | undefined} signal @param {() => void} then @returns {() => void}
 */
export function onAbort(signal, then) {
  if (!signal) return ignore;
  if (signal.aborted) {
    then();
    return ignore;
  }
  const listeners = listenersOf.get(signal) ?? new Set();
  listenersOf.set(signal, listeners);
  if (listeners.size === 0) signal.addEventListener('abort', tellListeners);
  const listener = () => then();
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener('abort', tellListeners);
  };
}

/**
 * Waits for a promise, but throws when the signal aborts, or when the time limit has passed. The promise's work goes on.
 * @template T
 * @param {Promise<T>} promise
 * @param {AbortSignal | undefined} signal
 * @param {{ ms: number, error: () => Error, isBackground?: boolean }} [limit]
 * @returns {Promise<T>}
 */
export function until(promise, signal, limit) {
  if (!signal && !limit) return promise;
  /** @type {PromiseWithResolvers<T>} */
  const { promise: first, resolve, reject } = Promise.withResolvers();
  const timer = limit && after(limit.ms, () => reject(limit.error()), limit.isBackground);
  const forget = onAbort(signal, () => reject(signal?.reason));
  promise.then(resolve, reject);
  return first.finally(() => {
    clearTimeout(timer);
    forget();
  });
}

/**
 * Waits until a promise has settled, but no longer than `ms`. It ignores the outcome.
 * @param {Promise<unknown>} promise @param {number} ms
 */
export async function settled(promise, ms, isBackground = false) {
  await until(promise, undefined, { ms, isBackground, error: () => new Error('too late') }).catch(ignore);
}

/** @param {number} ms @param {AbortSignal} [signal] @returns {Promise<void>} */
export function sleep(ms, signal, isBackground = false) {
  /** @type {PromiseWithResolvers<void>} */
  const { promise: over, resolve } = Promise.withResolvers();
  const timer = after(ms, resolve, isBackground);
  return until(over, signal).finally(() => clearTimeout(timer));
}

/** Returns the ms for which a node's refusal asks the client to pause, or 0. @param {string} message */
export const pauseIn = message => Number(/retry after (\d+) ms/.exec(message)?.[1] ?? 0);

/** Growing pauses of up to a second, random so that clients do not retry all at once. */
export class Pauses {
  #next = pauseFirst;
  #signal;
  #isBackground;

  /** @param {AbortSignal} [signal] */
  constructor(signal, isBackground = false) {
    this.#signal = signal;
    this.#isBackground = isBackground;
  }

  reset() {
    this.#next = pauseFirst;
  }

  /** A node's `message` may ask for a longer pause. */
  async take(most = Infinity, message = '') {
    const asked = pauseIn(message);
    await sleep(Math.min(Math.max(this.#next * (0.5 + Math.random() / 2), asked), most), this.#signal, this.#isBackground);
    this.#next = Math.min(this.#next * 2, pauseLast);
  }
}
