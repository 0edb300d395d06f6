// One class for each error code, all derived from KahunaError.

/** @import { Applied, Holder } from './kahuna.js' */
/** @import { Answer } from './answers.js' */

/** `applied` says whether a write may have taken effect: "no" or "unknown". `answer` is the server's object. */
export class KahunaError extends Error {
  static code = 'internal';

  /** @param {string} [message] @param {Applied} applied @param {Answer} answer */
  constructor(message, applied = 'no', answer = {}) {
    super(message);
    this.name = new.target.name;
    this.applied = applied;
    this.answer = answer;
  }

  /** @returns {string} */
  get code() {
    return this.answer.code ?? /** @type {typeof KahunaError} */ (this.constructor).code;
  }
}

export class InvalidArgument extends KahunaError { static code = 'invalid_argument'; }
export class Unauthenticated extends KahunaError { static code = 'unauthenticated'; }
export class PermissionDenied extends KahunaError { static code = 'permission_denied'; }
/** The transaction lost a conflict with another one: run it again from the beginning. */
export class Aborted extends KahunaError { static code = 'aborted'; }
/** A condition of a write in a transaction does not hold: `answer` has the key's present revision. */
export class ConditionFailed extends KahunaError {
  static code = 'condition_failed';

  /** @returns {number | null} */
  get index() {
    return this.answer.refused ?? null;
  }
}
/** The lock or session has ended, or may have: stop what it protects. */
export class Lost extends KahunaError { static code = 'lost'; }
/** The changes since that moment are no longer kept: read the state first. */
export class HistoryCollected extends KahunaError { static code = 'history_collected'; }
export class Overloaded extends KahunaError { static code = 'overloaded'; }
export class Unavailable extends KahunaError { static code = 'unavailable'; }
export class RequestTimeout extends KahunaError { static code = 'timeout'; }
/** The nodes' disks are nearly full. Deletions are still accepted. */
export class ReadOnly extends KahunaError { static code = 'read_only'; }
export class DataCorrupted extends KahunaError { static code = 'data_corrupted'; }
/** The lock is held: `holders` lists by which sessions. */
export class Busy extends KahunaError {
  static code = 'busy';

  /** @returns {Holder[]} */
  get holders() {
    return this.answer.holders ?? [];
  }
}

/** A script has ended without a change. */
export class ScriptError extends KahunaError {
  /** @returns {number} */
  get line() {
    return this.answer.line ?? 0;
  }

  /** @returns {number} */
  get column() {
    return this.answer.column ?? 0;
  }

  get reason() {
    return this.message.replace(/^line \d+, column \d+: /, '');
  }
}
export class InvalidScript extends ScriptError { static code = 'invalid_argument'; }
export class ScriptFailed extends ScriptError { static code = 'invalid_argument'; }
export class ScriptThrown extends ScriptError { static code = 'thrown'; }
export class RolledBack extends KahunaError {
  static code = 'rolled_back';

  /** @returns {import('./kahuna.js').ScriptValue} */
  get result() {
    return this.answer.result ?? null;
  }
}
export class ResultOmitted extends KahunaError { static code = 'result_omitted'; }

const mayHaveBeenApplied = '; the write may have been applied: read before you repeat it';
const mayHaveBeenGranted = '; the lock may have been granted, in which case the client releases it in the background';
const kindsOfScript = new Map([['invalid', InvalidScript], ['failed', ScriptFailed]]);
const kinds = [InvalidArgument, Unauthenticated, PermissionDenied, Aborted, Lost, HistoryCollected, Overloaded, Unavailable,
  RequestTimeout, ReadOnly, DataCorrupted];

/**
 * Converts a node's answer with an error code to an exception.
 * @param {Answer} answer @param {number} status @returns {KahunaError}
 */
export function errorOf(answer, status) {
  const Kind = kindsOfScript.get(answer.script) ?? kinds.find(kind => kind.code === answer.code) ?? KahunaError;
  return new Kind(answer.message ?? `the server answered with status ${status}`, answer.applied, answer);
}

/**
 * Returns the error for a request without an answer. Only a timeout leaves open whether a write was applied.
 * @param {string} message @param {Applied} applied @returns {KahunaError}
 */
export function unanswered(message, applied) {
  if (applied === 'no') return new Unavailable(message);
  return new RequestTimeout(message + mayHaveBeenApplied, applied);
}

/**
 * Its `applied` is "unknown", so that a program that handles all errors alike does not repeat the transaction.
 * @param {string} what @param {Answer} answer
 */
export function resultOmitted(what, answer) {
  const message = `the ${what} was committed, but its result was lost; do not repeat it, and read the keys that you need`;
  return new ResultOmitted(message, 'unknown', answer);
}

/** @type {WeakSet<KahunaError>} */
const refusals = new WeakSet();

/**
 * Returns the error for a redirect or a refusal by something else than a node, which a retry would get too.
 * @param {string} message
 */
export function refusedOnTheWay(message) {
  const error = new Unavailable(message);
  refusals.add(error);
  return error;
}

/** Whether the cluster could not be reached, or could not serve. @param {unknown} error */
export const isOutage = error => error instanceof Unavailable || error instanceof Overloaded || error instanceof RequestTimeout;

/** Whether a later request may succeed without a change to the program or its configuration. @param {unknown} error */
export const isPassing = error => isOutage(error) && !refusals.has(error);

/** Whether a node has answered "lost". The reason of a signal may also be a `Lost`. @param {unknown} error */
export const isLostAtNode = error => error instanceof Lost && error.answer.code === Lost.code;

/** Whether a write that failed with this error may have been applied. @param {unknown} error */
export const mayBeApplied = error => !(error instanceof KahunaError) || error.applied !== 'no';

/**
 * Returns the error of a call's last try, with the outcome of all its tries.
 * @param {KahunaError} error @param {Applied} applied @returns {KahunaError}
 */
export function withApplied(error, applied) {
  if (applied === 'no' && error instanceof RequestTimeout) return unanswered(error.message.replace(mayHaveBeenApplied, ''), applied);
  if (error.applied === applied) return error;
  if (applied === 'unknown' && isPassing(error)) return unanswered(error.message, applied);
  const copy = new (/** @type {typeof KahunaError} */ (error.constructor))(error.message, applied, error.answer);
  if (refusals.has(error)) refusals.add(copy);
  return copy;
}

/** Returns the error as that of a call of lock(), after which a program has nothing to read. @param {unknown} error */
export function rewordedForClaim(error) {
  if (!(error instanceof RequestTimeout)) return error;
  return new RequestTimeout(error.message.replace(mayHaveBeenApplied, mayHaveBeenGranted), error.applied, error.answer);
}

/** Returns the error as that of a call whose earlier writes were applied. @param {KahunaError} error @param {string} message */
export function partlyApplied(error, message) {
  const { answer, constructor } = error;
  const text = message.replace(mayHaveBeenApplied, '');
  if (isOutage(error)) return new RequestTimeout(text, 'unknown');
  return new (/** @type {typeof KahunaError} */ (constructor))(text, 'unknown', answer);
}
