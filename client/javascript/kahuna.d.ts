// The client's public interface. All times are in ms. declarations_check.ts compares it with the sources.

declare global {
  // With this, the file also compiles without the lib esnext.disposable.
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

/** Bytes, or a string that is stored as UTF-8. */
export type Value = string | ArrayBuffer | ArrayBufferView;
/** A commit timestamp, a Unix time, or a moment as the shell writes it, such as `now` or `5m`. */
export type Moment = string | number | bigint;
/** Whether a write that has failed may have taken effect. */
export type Applied = 'no' | 'unknown';

export interface ConnectOptions {
  user?: string;
  password?: string;
  /** A file whose first line is the password. It is read at each login. Not in browsers. */
  passwordFile?: string | URL;
  /** The cluster's `ca.crt`. It is read again when it changes. Only in Node.js, and not with `fetch`. */
  ca?: string | URL;
  /** From `POST /v1/login`, in place of a password. */
  token?: string;
  /** For each call with all its retries. Default: 5000. */
  timeout?: number;
  /** Also learns the addresses of the other nodes, in case these fail. Default: true, except in browsers. */
  discover?: boolean;
  /** Sends the requests in place of node:http, or of a browser's own `fetch`. */
  fetch?: typeof fetch;
}

export interface Cancellable {
  /** When it aborts, the call throws its reason. A write that was cancelled may have been applied. */
  signal?: AbortSignal;
}

export interface RequestOptions extends Cancellable {
  /** In place of the client's timeout. */
  timeout?: number;
}

interface Ephemeral {
  /** The key is an ephemeral one. */
  ephemeral?: boolean;
}

interface InAnySpace extends Ephemeral {
  /** The key is one of etcd clients. */
  etcd?: boolean;
}

export interface Conditions {
  ifAbsent?: boolean;
  ifPresent?: boolean;
  ifRevision?: number;
  ifValue?: Value;
}

export interface ExistsOptions extends RequestOptions, InAnySpace {
  asOf?: Moment;
}

export interface GetOptions extends ExistsOptions {
  revision?: number;
}

export interface DeleteOptions extends RequestOptions, InAnySpace, Conditions {}

export interface SetOptions extends DeleteOptions {
  /** The time until the key expires. */
  expires?: number;
  /** The key is deleted when this session ends. */
  session?: Session;
}

export interface ExtendOptions extends RequestOptions, Ephemeral, Omit<Conditions, 'ifAbsent'> {}

interface Bounds {
  /** Adds only if the sum is not below this. */
  min?: number | bigint;
  /** Adds only if the sum is not above this. */
  max?: number | bigint;
}

export interface AddOptions extends RequestOptions, Ephemeral, Bounds {}

export interface ManyKeysOptions extends RequestOptions, Ephemeral {}

interface Range {
  /** Only keys greater than this, in either direction. */
  after?: string;
  /** Only keys less than this, in either direction. */
  before?: string;
  /** Begins with the greatest key. */
  reverse?: boolean;
  limit?: number;
}

export interface ListOptions extends ExistsOptions, Range {
  prefix?: string;
  bucket?: string;
  contains?: string;
}

export interface HistoryOptions extends RequestOptions {
  limit?: number;
  before?: number;
  etcd?: boolean;
}

export interface WatchOptions extends RequestOptions, InAnySpace {
  key?: string | string[];
  bucket?: string | string[];
  prefix?: string | string[];
  lock?: string | string[];
  /** Begins with what exists. */
  state?: boolean;
  /** Begins with the changes after this moment. */
  since?: Moment;
  /** Each change has the entry that it has replaced. */
  previous?: boolean;
  /** May leave out changes that were overwritten. */
  latest?: boolean;
  /** Also yields a change of kind `current` when everything up to now was reported. */
  current?: boolean;
  /** Also yields a change of kind `waiting` when the watch is cut off from the cluster. */
  waiting?: boolean;
  /** Ends the watch after this number of changes. */
  limit?: number;
  /** Ends the watch after this time. */
  for?: number;
}

export interface MirrorOptions extends RequestOptions, InAnySpace {
  /**
   * Is called after each batch of changes that follows the load. If it returns a promise, the next call waits for that. An error that
   * it throws is written to the console.
   */
  onChange?: (changes: Change[]) => unknown;
}

export interface CampaignOptions extends Cancellable {
  /** The longest wait, after which the call throws `Busy`. Default: no limit. */
  wait?: number;
}

export interface LockOptions extends CampaignOptions, RequestOptions {
  note?: string;
  shared?: boolean;
  /** The number of programs that may hold the lock at once. */
  of?: number;
  /** After its loss, the lock stays closed for this time. */
  delay?: number;
  /** The lock is held for this time, even if the program ends. Otherwise it is held while its session lives. */
  expires?: number;
  /** In place of the client's own session. */
  session?: Session;
}

/** Runs while a lock is held. */
export type LockBody<T> = (held: Held) => T | Promise<T>;

export interface SessionOptions extends Cancellable {
  /** Default: 10,000. */
  ttl?: number;
}

export interface SessionsOptions extends RequestOptions {
  prefix?: string;
}

export interface LocksOptions extends SessionsOptions {
  after?: string;
  limit?: number;
}

export interface CommandOptions extends RequestOptions {
  /** The new password, for a command that sets one. */
  password?: string;
}

export interface TransactionOptions extends Cancellable {
  /** An attempt is aborted after this time, and no further attempt begins after it. Default: the client's timeout. */
  timeout?: number;
  locking?: 'pessimistic' | 'optimistic';
}

/** Cancelling a call of a transaction ends the transaction. */
export interface StepOptions extends Cancellable, Ephemeral {}

export interface StepSetOptions extends StepOptions, Conditions {
  expires?: number;
}

export interface StepAddOptions extends StepOptions, Bounds {}

export interface StepListOptions extends StepOptions, Range {
  bucket: string;
}

export interface OperationOptions extends Ephemeral {}
export interface OperationSetOptions extends Omit<StepSetOptions, 'signal'> {}
export interface OperationAddOptions extends Omit<StepAddOptions, 'signal'> {}

/** An operation for `runAndCommit`, whose result is a `T`. It can be used any number of times. */
export interface Operation<T> {
  /** Only the client calls this. */
  readonly resultOf: (answer: Record<string, unknown>) => T;
}

/** Makes operations for `runAndCommit`. They give the same results as the methods of a transaction. */
export const op: {
  get(key: string, options?: OperationOptions): Operation<Entry | null>;
  exists(key: string, options?: OperationOptions): Operation<boolean>;
  set(key: string, value: Value, options?: OperationSetOptions): Operation<Written>;
  extend(key: string, expires: number, options?: OperationOptions & Conditions): Operation<Written>;
  delete(key: string, options?: OperationOptions & Conditions): Operation<Written>;
  add(key: string, by?: number | bigint, options?: OperationAddOptions): Operation<number | bigint>;
  /** Lets the transaction commit only if the lock is still held. */
  require(held: Held): Operation<void>;
};

/** The script gets each value as a string. A whole number of 2^53 or more must be a BigInt. */
export type ScriptParameters = Record<string, Value | number | bigint | boolean>;
/** An integer is a BigInt only if a number would round it. A string of the script is bytes only if it is not UTF-8. */
export type ScriptValue = null | boolean | number | bigint | string | Uint8Array | ScriptValue[];

export class Entry {
  readonly key: string;
  readonly value: Uint8Array;
  readonly text: string;
  readonly revision: number;
  /** The commit timestamp: greater than those of all earlier changes. */
  readonly modified: bigint;
  /** Unix time in ms. */
  readonly expires: number | null;
  json(): unknown;
  /** Writes BigInts as strings, and the value as text, or as `value_base64` if it is not UTF-8. */
  toJSON(): Record<string, unknown>;
}

export interface Written {
  /** False if a condition did not hold, or the key did not exist. */
  readonly done: boolean;
  readonly revision: number | null;
  readonly modified: bigint | null;
}

export interface Holder {
  token: string;
  note?: string;
  shared?: boolean;
  expires?: number;
}

export interface LockState {
  readonly name: string;
  readonly holders: (Holder & { since: number; session: string })[];
  /** The first in line. */
  readonly claims: { note?: string; shared?: boolean; of?: number; since: number; session: string }[];
  /** The number of claims. */
  readonly waiting: number;
  /** Unix time in ms until which a lost holder's delay keeps it closed. */
  readonly freeFrom: number | null;
}

export interface SessionState {
  /** Names the session in lists, but gives no access to it. */
  readonly id: string;
  readonly since: number;
  readonly ttl: number;
  /** Milliseconds since it was last renewed. */
  readonly silent: number;
  readonly keys: string[];
  readonly locks: string[];
}

export class Change {
  readonly kind: 'is' | 'set' | 'extended' | 'deleted' | 'expired' | 'held' | 'free' | 'current' | 'waiting';
  /** For a watched lock, its name. */
  readonly key: string;
  /** Null if the key no longer exists. */
  readonly value: Uint8Array | null;
  readonly text: string | null;
  readonly revision: number | null;
  readonly modified: bigint | null;
  readonly expires: number | null;
  readonly previous: Entry | null;
  readonly holders: Holder[];
  /** Which of several watched things has changed, from 0. */
  readonly of: number;
  toJSON(): Record<string, unknown>;
}

/** Begins when it is created. Later calls of the same client wait until it has begun. */
export interface Watch<T = Change> extends AsyncGenerator<T, void> {
  /** Resolves once each later change will be reported. Throws if the watch could not begin. */
  ready(): Promise<void>;
  /** Ends the watch. A loop over it ends normally. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** A live local copy of the keys under a prefix. It never shows a part of a transaction. */
export class Mirror {
  /** Whether the copy follows the cluster. Otherwise it keeps its last state. */
  readonly isCurrent: boolean;
  /** How long ago the copy was last known to be complete. */
  readonly age: number;
  /** The error that has stopped the mirror, such as `PermissionDenied`. */
  readonly error: Error | null;
  readonly size: number;
  get(key: string): Entry | undefined;
  has(key: string): boolean;
  keys(): IterableIterator<string>;
  values(): IterableIterator<Entry>;
  entries(): IterableIterator<[string, Entry]>;
  [Symbol.iterator](): IterableIterator<[string, Entry]>;
  toJSON(): Record<string, unknown>;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export class Session {
  readonly id: string;
  readonly ttl: number;
  /** Whether the session certainly lives. */
  readonly isSure: boolean;
  /** Throws `Lost` unless the session certainly lives. */
  check(): void;
  /** Releases its locks and deletes its keys. */
  end(options?: Cancellable): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export class Held {
  readonly name: string;
  /** Greater than the tokens of all earlier holders, so other systems can refuse writes of former holders. */
  readonly token: bigint;
  /** Whether the lock has not run out. A release by another program is noticed within the TTL. */
  readonly isSure: boolean;
  /** Aborts when the lock may be lost. */
  readonly signal: AbortSignal;
  /** Throws `Lost` unless the lock is certainly held. */
  check(): void;
  /** Makes a lock that was taken with `expires` expire after this time. */
  extend(expires: number, options?: Cancellable): Promise<void>;
  /** Throws `Lost` if the lock was no longer held. After another error, the release goes on in the background. */
  release(options?: Cancellable): Promise<void>;
  toJSON(): Record<string, unknown>;
  [Symbol.asyncDispose](): Promise<void>;
}

export class Kept {
  readonly key: string;
  readonly value: Uint8Array;
  /** Deletes the key, unless another program has set it since. */
  end(options?: Cancellable): Promise<void>;
  toJSON(): Record<string, unknown>;
  [Symbol.asyncDispose](): Promise<void>;
}

export interface Leader {
  readonly value: string;
  /** The token of the leader's lock. */
  readonly token: bigint;
}

export class Election {
  readonly name: string;
  /** What observers see while this program leads. */
  readonly value: string;
  /** Waits until this program leads. It leads while the lock is sure, and resigns by releasing it. */
  campaign(options?: CampaignOptions): Promise<Held>;
  campaign<T>(body: LockBody<T>): Promise<T>;
  campaign<T>(options: CampaignOptions, body: LockBody<T>): Promise<T>;
  leader(options?: RequestOptions): Promise<Leader | null>;
  /** Yields the present leader or null, and then each change. It may skip a short term. */
  observe(options?: Cancellable): Watch<Leader | null>;
}

/**
 * Its calls run one after the other, in the order in which they were made. A write whose condition does not hold throws
 * `ConditionFailed`, which ends the transaction without changes unless it is caught there.
 */
export class Transaction {
  get(key: string, options?: StepOptions): Promise<Entry | null>;
  exists(key: string, options?: StepOptions): Promise<boolean>;
  set(key: string, value: Value, options?: StepSetOptions): Promise<Written>;
  extend(key: string, expires: number, options?: StepOptions & Conditions): Promise<Written>;
  /** Is not `done` if the key does not exist, unless a condition was given. */
  delete(key: string, options?: StepOptions & Conditions): Promise<Written>;
  add(key: string, by?: number | bigint, options?: StepAddOptions): Promise<number | bigint>;
  /** Returns the keys of a bucket, with the transaction's own writes. */
  list(options: StepListOptions): Promise<Entry[]>;
  /** Lets the transaction commit only if the lock is still held. */
  require(held: Held): Promise<void>;
}

export class Client {
  get(key: string, options?: GetOptions): Promise<Entry | null>;
  exists(key: string, options?: ExistsOptions): Promise<boolean>;
  set(key: string, value: Value, options?: SetOptions): Promise<Written>;
  /** Makes the key expire after this time, or with 0 never. */
  extend(key: string, expires: number, options?: ExtendOptions): Promise<Written>;
  delete(key: string, options?: DeleteOptions): Promise<Written>;
  /** Returns the sum, or null if it would be below `min` or above `max`. An absent key counts as 0. */
  add(key: string, by?: number | bigint, options?: AddOptions): Promise<number | bigint | null>;
  /** Returns the last changes of a key, latest first. */
  history(key: string, options?: HistoryOptions): Promise<Change[]>;
  /** Reads the keys at one moment. Returns their entries in the same order, with null for each key that is absent. */
  getMany(keys: Iterable<string>, options?: ManyKeysOptions): Promise<(Entry | null)[]>;
  /** Deletes the keys that begin with `prefix`, some at a time, and returns their number. Keys that are set meanwhile may remain. */
  deleteByPrefix(prefix: string, options?: ManyKeysOptions): Promise<number>;
  /** Yields the keys in the order of their names. It holds only a few at a time in memory. */
  list(options: ListOptions): AsyncGenerator<Entry, void>;
  /** Yields each change once and without gaps, also if its node fails. */
  watch(options: WatchOptions): Watch<Change>;
  /** Resolves once the copy is loaded. The signal and the timeout apply only until then. */
  mirror(prefix: string, options?: MirrorOptions): Promise<Mirror>;
  /** Runs `body` in a transaction and commits it. Runs it again if it is certain that nothing was committed, as after a conflict. */
  transaction<T>(body: (transaction: Transaction) => T | Promise<T>, options?: TransactionOptions): Promise<T>;
  /**
   * Runs the operations as one transaction, in one request, and returns their results. If the condition of a write does not hold,
   * nothing is written, and the call throws `ConditionFailed`.
   */
  runAndCommit<T extends readonly Operation<unknown>[]>(operations: readonly [...T], options?: RequestOptions):
    Promise<{ -readonly [Index in keyof T]: T[Index] extends Operation<infer Result> ? Result : never }>;
  /** Runs a script as one transaction, and returns its result. Throws a `ScriptError` or `RolledBack` if it does not commit. */
  script<T extends ScriptValue = ScriptValue>(text: string, parameters?: ScriptParameters, options?: RequestOptions): Promise<T>;
  /** Takes a lock. With a function, it releases the lock after that function, and returns its result. */
  lock(name: string, options?: LockOptions): Promise<Held>;
  lock<T>(name: string, body: LockBody<T>): Promise<T>;
  lock<T>(name: string, options: LockOptions, body: LockBody<T>): Promise<T>;
  election(name: string, value?: string): Election;
  /** The short form of `election(name, value).campaign()`. */
  elect(name: string, value?: string, options?: CampaignOptions): Promise<Held>;
  elect<T>(name: string, value: string, body: LockBody<T>): Promise<T>;
  elect<T>(name: string, value: string, options: CampaignOptions, body: LockBody<T>): Promise<T>;
  /** Opens another session. When it ends, or was not renewed for `ttl`, its locks are released and its keys deleted. */
  session(options?: SessionOptions): Promise<Session>;
  /** Sets a key that exists as long as this program runs. */
  keep(key: string, value: Value, options?: Cancellable): Promise<Kept>;
  /** Returns the locks that are held or claimed, in the order of their names. */
  locks(options?: LocksOptions): Promise<LockState[]>;
  /** Returns the open sessions of all clients, oldest first. With `prefix`, only those with keys or locks under it. */
  sessions(options?: SessionsOptions): Promise<SessionState[]>;
  /** Runs a command of kahuna-cli, given as a line or as words. It is sent only once, since it may change something. */
  command(command: string | string[], options?: CommandOptions): Promise<Record<string, unknown>>;
  /** Returns the state of the cluster, as the commands `status` and `cluster` report it. */
  status(options?: RequestOptions): Promise<Record<string, unknown>>;
  /** Ends the client's watches, mirrors, waits for locks, sessions and idle connections. Later calls still work. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Returns a client of the cluster of these nodes. It sends nothing before its first call.
 * `endpoints` are http or https addresses, separated by commas or as an array. In a browser the default is the page's origin.
 */
export function connect(endpoints?: string | string[], options?: ConnectOptions): Client;

export class KahunaError extends Error {
  constructor(message?: string, applied?: Applied, answer?: Record<string, unknown>);
  readonly code: string;
  /** Whether a write may have taken effect. Compare it with `'unknown'`. */
  readonly applied: Applied;
  readonly answer: Record<string, unknown>;
}
export class InvalidArgument extends KahunaError {}
export class Unauthenticated extends KahunaError {}
export class PermissionDenied extends KahunaError {}
export class Aborted extends KahunaError {}
/** A condition of a write in a transaction does not hold: `answer` has the key's present revision. */
export class ConditionFailed extends KahunaError {
  /** Of the operation that `runAndCommit` has refused. */
  readonly index: number | null;
}
export class Lost extends KahunaError {}
export class HistoryCollected extends KahunaError {}
export class Overloaded extends KahunaError {}
export class Unavailable extends KahunaError {}
export class RequestTimeout extends KahunaError {}
export class ReadOnly extends KahunaError {}
export class DataCorrupted extends KahunaError {}
export class Busy extends KahunaError {
  readonly holders: Holder[];
}
/** A script has ended without a change. The place counts from 1, and the column counts bytes. */
export class ScriptError extends KahunaError {
  readonly line: number;
  readonly column: number;
  /** The message without the place. For `ScriptThrown` it is what the script has thrown. */
  readonly reason: string;
}
/** The script was not run: its text is wrong, or a parameter is missing. */
export class InvalidScript extends ScriptError {}
/** The script has met an error, such as a division by zero, or has exceeded a limit. */
export class ScriptFailed extends ScriptError {}
/** The script has run THROW. */
export class ScriptThrown extends ScriptError {}
/** The script has run ROLLBACK, or has left BEGIN without COMMIT. */
export class RolledBack extends KahunaError {
  readonly result: ScriptValue;
}
/** The transaction was committed, but its first answer was lost, and was too long to be kept for the retry. Do not repeat it. */
export class ResultOmitted extends KahunaError {}

/** Converts a node's answer with an error code to an exception. */
export function errorOf(answer: Record<string, unknown>, status: number): KahunaError;
/** Returns the error for a request without an answer. */
export function unanswered(message: string, applied: Applied): KahunaError;
/** Whether a later request may succeed without a change to the program or its configuration. */
export function isPassing(error: unknown): boolean;
