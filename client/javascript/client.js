// The methods of a client. kahuna.d.ts documents them.

/** @import * as Api from './kahuna.js' */

import { Change, Entry, lockState, numberOf, sessionState, toBytes, written } from './answers.js';
import {
  checkExact, checkFunction, digitsOf, optionsOf, pathOf, refuseSurplus, refuseUnknown, timeLeft, timeLeftOrNever,
} from './arguments.js';
import { Core, json } from './core.js';
import { Election } from './election.js';
import { InvalidArgument, isLostAtNode, mayBeApplied } from './errors.js';
import { KeptKeys } from './kept.js';
import { boundsOf, conditionsIn, listKeys, writeKey } from './keys.js';
import { takeLock } from './locks.js';
import { deleteByPrefix, getMany } from './many_keys.js';
import { Mirror } from './mirror.js';
import { runAndCommit, runScript } from './one_request.js';
import { asyncDispose } from './platform.js';
import { Lease, OwnSession, Session, leaseOf, usualTtl } from './sessions.js';
import { ignore, instant } from './timing.js';
import { runTransaction } from './transaction.js';
import { startWatch } from './watch.js';

export class Client {
  #core;
  #own;
  #kept;

  /** @param {Core} core */
  constructor(core) {
    this.#core = core;
    this.#own = new OwnSession(core);
    this.#kept = new KeptKeys(core, this.#own);
  }

  close() {
    return this.#core.close();
  }

  [asyncDispose]() {
    return this.close();
  }

  // --- one key

  /** @param {string} key @param {Api.GetOptions} [options] @param {never[]} surplus @returns {Promise<Api.Entry | null>} */
  async get(key, options, ...surplus) {
    const { revision, asOf, ephemeral, etcd, timeout, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    const { reply: { status, header }, bytes } = await this.#read('GET', key, { asOf, ephemeral, etcd, timeout, signal }, revision);
    if (status !== 200) return null;
    const expires = header('kahuna-expires');
    return new Entry(key, bytes, Number(header('etag')?.replace(/^W\/|"/g, '')), BigInt(header('kahuna-modified') ?? 0),
      expires ? Number(expires) : null);
  }

  /** @param {string} key @param {Api.ExistsOptions} [options] @param {never[]} surplus */
  async exists(key, options, ...surplus) {
    return (await this.#read('HEAD', key, optionsOf(options, surplus))).reply.status === 200;
  }

  /** @param {string} method @param {string} key @param {Api.ExistsOptions} options @param {number} [at] */
  #read(method, key, { asOf, ephemeral, etcd, timeout = this.#core.timeout, signal, ...others }, at) {
    refuseUnknown(others);
    const query = { at, as_of: checkExact('asOf', asOf), etcd, ephemeral };
    return this.#core.send({ method, path: pathOf('keys', key), query, form: 'value', expected: ['not found'], timeout, signal });
  }

  /** @param {string} key @param {Api.Value} value @param {Api.SetOptions} [options] @param {never[]} surplus */
  async set(key, value, options, ...surplus) {
    const { conditions, rest } = conditionsIn(optionsOf(options, surplus));
    const { expires, session, ephemeral, etcd, timeout, signal, ...others } = rest;
    refuseUnknown(others);
    const lease = session ? leaseOf(session) : undefined;
    const query = { ex: timeLeft(expires), session: lease?.id, ephemeral, etcd };
    const write = { key, value: toBytes(value), conditions, query, timeout, signal };
    const from = instant();
    lease?.use();
    try {
      const answer = await writeKey(this.#core, { op: 'set', ...write });
      lease?.attach(answer.part, from);
      if (answer.part) lease?.keepAlive();
      return written(answer, 'set');
    } catch (error) {
      if (isLostAtNode(error)) lease?.refused();
      else if (mayBeApplied(error)) lease?.expectPart();
      throw error;
    }
  }

  /** @param {string} key @param {number} expires @param {Api.ExtendOptions} [options] @param {never[]} surplus */
  async extend(key, expires, options, ...surplus) {
    const { conditions, rest: { ephemeral, timeout, signal, ...others } } = conditionsIn(optionsOf(options, surplus));
    refuseUnknown(others);
    const query = { ex: timeLeftOrNever(expires), ephemeral };
    return written(await writeKey(this.#core, { op: 'extend', key, conditions, query, timeout, signal }), 'extended');
  }

  /** @param {string} key @param {Api.DeleteOptions} [options] @param {never[]} surplus */
  async delete(key, options, ...surplus) {
    const { conditions, rest: { ephemeral, etcd, timeout, signal, ...others } } = conditionsIn(optionsOf(options, surplus));
    refuseUnknown(others);
    return written(await writeKey(this.#core, { op: 'delete', key, conditions, query: { ephemeral, etcd }, timeout, signal }), 'deleted');
  }

  /** @param {string} key @param {number | bigint} [by] @param {Api.AddOptions} [options] @param {never[]} surplus */
  async add(key, by = 1, options, ...surplus) {
    const { min, max, ephemeral, timeout, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    const query = { add: digitsOf('the amount', by), ...boundsOf(min, max), ephemeral };
    const answer = await writeKey(this.#core, { op: 'add', key, query, timeout, signal });
    return answer.status === 'added' ? numberOf(answer.value) : null;
  }

  /** @param {string} key @param {Api.HistoryOptions} [options] @param {never[]} surplus @returns {Promise<Api.Change[]>} */
  async history(key, options, ...surplus) {
    const { limit, before, etcd, timeout, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    return (await this.#ask(pathOf('history', key), { limit, before, etcd }, { timeout, signal })).items.map(Change.from);
  }

  // --- many keys

  /** @param {Iterable<string>} keys @param {Api.ManyKeysOptions} [options] @param {never[]} surplus */
  async getMany(keys, options, ...surplus) {
    return getMany(this.#core, keys, optionsOf(options, surplus));
  }

  /** @param {string} prefix @param {Api.ManyKeysOptions} [options] @param {never[]} surplus */
  async deleteByPrefix(prefix, options, ...surplus) {
    return deleteByPrefix(this.#core, prefix, optionsOf(options, surplus));
  }

  /** @param {Api.ListOptions} [options] @param {never[]} surplus @returns {AsyncGenerator<Api.Entry, void>} */
  list(options, ...surplus) {
    return listKeys(this.#core, options, surplus, Entry.of);
  }

  /** @param {Api.WatchOptions} options @param {never[]} surplus @returns {Api.Watch<Api.Change>} */
  watch(options, ...surplus) {
    return startWatch(this.#core, optionsOf(options, surplus), change => change);
  }

  /** @param {string} prefix @param {Api.MirrorOptions} [options] @param {never[]} surplus @returns {Promise<Api.Mirror>} */
  async mirror(prefix, options, ...surplus) {
    return Mirror.load(this.#core, prefix, optionsOf(options, surplus));
  }

  /**
   * @template T
   * @param {(transaction: Api.Transaction) => T | Promise<T>} body @param {Api.TransactionOptions} [options] @param {never[]} surplus
   */
  async transaction(body, options, ...surplus) {
    return runTransaction(this.#core, body, optionsOf(options, surplus));
  }

  /**
   * @param {readonly Api.Operation<unknown>[]} operations @param {Api.RequestOptions} [options] @param {never[]} surplus
   * @returns {Promise<any>}
   */
  async runAndCommit(operations, options, ...surplus) {
    return runAndCommit(this.#core, operations, optionsOf(options, surplus));
  }

  /** @param {string} text @param {Api.ScriptParameters} [parameters] @param {Api.RequestOptions} [options] @param {never[]} surplus */
  async script(text, parameters, options, ...surplus) {
    return runScript(this.#core, text, parameters, optionsOf(options, surplus));
  }

  // --- locks and sessions

  /**
   * @param {string} name @param {Api.LockOptions | Api.LockBody<unknown>} [options] @param {Api.LockBody<unknown>} [body]
   * @param {never[]} surplus @returns {Promise<any>}
   */
  async lock(name, options, body, ...surplus) {
    if (typeof options === 'function') {
      refuseSurplus([body, ...surplus]);
      return this.lock(name, {}, options);
    }
    if (body) checkFunction('the body of the lock', body);
    const held = await takeLock(this.#core, this.#own, name, optionsOf(options, surplus));
    if (!body) return held;
    let result;
    try {
      result = await body(held);
    } catch (error) {
      await held.release().catch(ignore);
      throw error;
    }
    await held.release();
    return result;
  }

  /** @param {string} name @param {string} [value] @param {never[]} surplus @returns {Api.Election} */
  election(name, value = '', ...surplus) {
    refuseSurplus(surplus);
    return new Election(this.#core, this, name, value);
  }

  /** @param {string} name @param {string} [value] @param {any[]} rest @returns {Promise<any>} */
  async elect(name, value = '', ...rest) {
    return new Election(this.#core, this, name, value).campaign(...rest);
  }

  /** @param {Api.SessionOptions} [options] @param {never[]} surplus @returns {Promise<Api.Session>} */
  async session(options, ...surplus) {
    const { ttl = usualTtl, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    return new Session(await Lease.open(this.#core, ttl, false, signal));
  }

  /**
   * @param {string} key @param {Api.Value} value @param {Api.Cancellable} [options] @param {never[]} surplus
   * @returns {Promise<Api.Kept>}
   */
  async keep(key, value, options, ...surplus) {
    return this.#kept.keep(key, value, optionsOf(options, surplus));
  }

  /** @param {Api.LocksOptions} [options] @param {never[]} surplus @returns {Promise<Api.LockState[]>} */
  async locks(options, ...surplus) {
    const { prefix, after, limit, timeout, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    return (await this.#ask('/v1/locks', { prefix, after, limit }, { timeout, signal })).items.map(lockState);
  }

  /** @param {Api.SessionsOptions} [options] @param {never[]} surplus @returns {Promise<Api.SessionState[]>} */
  async sessions(options, ...surplus) {
    const { prefix, timeout, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    return (await this.#ask('/v1/sessions', { prefix }, { timeout, signal })).items.map(sessionState);
  }

  // --- everything else

  /**
   * @param {string | string[]} command @param {Api.CommandOptions} [options] @param {never[]} surplus
   * @returns {Promise<Record<string, unknown>>}
   */
  async command(command, options, ...surplus) {
    const { password, timeout, signal, ...others } = optionsOf(options, surplus);
    refuseUnknown(others);
    const isLine = typeof command === 'string';
    if (!isLine && !Array.isArray(command)) throw new InvalidArgument('the command is neither a string nor an array of words');
    if (isLine && password)
      throw new InvalidArgument('a password cannot go with a line; give the command as an array of words');
    if (password) this.#core.requirePrivacy();
    const headers = isLine ? { 'Content-Type': 'text/plain' } : json;
    const body = isLine ? command : JSON.stringify({ command, password }, (_, word) => (typeof word === 'bigint' ? String(word) : word));
    return this.#core.ask({ method: 'POST', path: '/v1/command', headers, body, timeout, signal, effect: 'once' });
  }

  /** @param {Api.RequestOptions} [options] @param {never[]} surplus @returns {Promise<Record<string, unknown>>} */
  async status(options, ...surplus) {
    return this.#ask('/v1/status', {}, optionsOf(options, surplus));
  }

  /** @param {string} path @param {Record<string, import('./arguments.js').Parameter>} query @param {Api.RequestOptions} options */
  #ask(path, query, { timeout = this.#core.timeout, signal, ...others }) {
    refuseUnknown(others);
    return this.#core.ask({ path, query, expected: ['found', 'not found'], timeout, signal });
  }
}

/** @param {string | string[]} [endpoints] @param {Api.ConnectOptions} [options] @param {never[]} surplus @returns {Api.Client} */
export function connect(endpoints = globalThis.location?.origin ?? 'http://127.0.0.1:4871', options, ...surplus) {
  return new Client(new Core(endpoints, optionsOf(options, surplus)));
}
