// Sends requests by node:http, which takes a fraction of the processor time of node's fetch, and reveals whether a request was sent.
//
// All clients of a program share the idle connections, so a new client does not need a new connection.

/** @import * as Dns from 'node:dns' */
/** @import * as Http from 'node:http' */
/** @import * as Https from 'node:https' */
/** @import { Exchange, Outgoing, Reply, Transport } from './transport.js' */

import { after, ignore, now } from './timing.js';

// Servers and proxies close idle connections after five seconds at the earliest.
const idleMax = 4000;
// A closed client leaves its connections open for this time, in case the program creates the next one.
const lingering = 100;
// A slow lookup may end between two tries, so its answer is kept for a multiple of the time that it took.
const lookupKeptFactor = 10;
const lookupKeptMax = 10_000;

/** @type {Record<string, Http.Agent> | undefined} */
let agents;
/** @type {WeakMap<object, { user: NodeTransport, at: number }>} */
const lastUses = new WeakMap();
/** @type {Map<string, { found: Promise<Dns.LookupAddress[]>, keptUntil: number }>} */
const lookups = new Map();

/**
 * Requests share the lookup of a name, because nothing can cancel it, and it occupies one of node's few threads.
 * @param {typeof Dns} dns @param {string} host @param {Dns.LookupOptions} options
 */
function lookUp(dns, host, options) {
  const began = now();
  for (const [name, { keptUntil }] of lookups) if (keptUntil <= began) lookups.delete(name);
  const known = lookups.get(host);
  if (known) return known.found;
  /** @type {Promise<Dns.LookupAddress[]>} */
  const found = new Promise((resolve, reject) => {
    dns.lookup(host, { ...options, all: true }, (error, all) => (error ? reject(error) : resolve(all)));
  });
  const lookup = { found, keptUntil: Infinity };
  lookups.set(host, lookup);
  const keep = (/** @type {number} */ ms) => { lookup.keptUntil = now() + ms; };
  found.then(() => keep(Math.min(lookupKeptFactor * (now() - began), lookupKeptMax)), () => keep(0));
  return found;
}

/** Lets an agent reuse a connection only for requests with the same option `turn`. @param {any} agent @returns {Http.Agent} */
function byTurn(agent) {
  const nameOf = agent.getName.bind(agent);
  agent.getName = (/** @type {{ turn?: string }} */ options) => `${nameOf(options)}:${options.turn}`;
  return agent;
}

/** @param {Http.IncomingMessage} response @returns {Reply} */
function replyOf(response) {
  /** @type {AsyncIterator<Uint8Array> | undefined} */
  let pieces;
  response.on('error', ignore);
  return {
    status: response.statusCode ?? 0,
    header: name => response.headers[name]?.toString() ?? null,
    read: async () => (await (pieces ??= response[Symbol.asyncIterator]()).next()).value,
    bytes: () => new Promise((resolve, reject) => {
      /** @type {Uint8Array[]} */
      const all = [];
      const cut = () => response.readableEnded || reject(new Error('the answer was cut off'));
      if (response.destroyed) cut();
      response.on('data', piece => all.push(piece)).on('close', cut);
      response.on('end', () => resolve(new Uint8Array(all.length === 1 ? all[0] : Buffer.concat(all))));
    }),
  };
}

/** @implements {Transport} */
export class NodeTransport {
  keepsAlive = false;
  #modules;
  #agents;
  #dns;

  /** @param {typeof Http} http @param {typeof Https} https @param {typeof Dns} dns */
  constructor(http, https, dns) {
    const options = { keepAlive: true, timeout: idleMax };
    this.#modules = { http, https };
    this.#agents = agents ??= { http: byTurn(new http.Agent(options)), https: byTurn(new https.Agent(options)) };
    this.#dns = dns;
  }

  /** @param {Outgoing} outgoing @returns {Exchange} */
  send({ method, url, headers, body, addresses, ca }) {
    const scheme = url.startsWith('https:') ? 'https' : 'http';
    let isLookingUp = false;
    /** The IP address that the request has gone to, or is about to. @type {string | undefined} */
    let address;
    /** @type {(host: string, how: Dns.LookupOptions, then: (error: Error | null, ...found: any[]) => void) => void} */
    const lookup = (host, how, then) => {
      isLookingUp = true;
      lookUp(this.#dns, host, how).finally(() => { isLookingUp = false; }).then(found => {
        const sorted = addresses.sorted(found);
        address = sorted[0].address;
        return how.all ? [sorted] : [address, sorted[0].family];
      }).then(answer => then(null, ...answer), then);
    };
    // An agent reuses a connection only for the same `ca`.
    const connecting = { agent: this.#agents[scheme], lookup, turn: addresses.turn, ...(ca && { ca }) };
    const options = { method, headers: { 'Cache-Control': 'no-cache', ...headers }, ...connecting };
    /** @type {Http.ClientRequest | undefined} */
    let latest;
    let isAborted = false;
    let isSent = false;
    /** @returns {Promise<Reply>} */
    const start = () => new Promise((resolve, reject) => {
      const request = (latest = this.#modules[scheme].request(url, options));
      request.on('socket', socket => {
        // Node goes on to the next address by itself if one does not accept the connection.
        const noteAddress = () => { if (socket.remoteAddress !== request.host) address = socket.remoteAddress; };
        if (request.reusedSocket) noteAddress();
        else socket.once('connect', noteAddress);
        this.#whenOpen(request, socket, () => {
          if (socket.destroyed || request.destroyed) return;
          isSent = true;
          request.end(body);
        });
      });
      request.on('response', response => {
        const { socket } = response;
        response.on('end', () => lastUses.set(socket, { user: this, at: now() }));
        resolve(replyOf(response));
      });
      request.on('error', error => {
        const wasIdle = request === latest && request.reusedSocket && !isSent && !isAborted;
        wasIdle ? resolve(start()) : reject(error);
      });
    });
    return {
      reply: start(),
      get isSent() {
        return isSent;
      },
      get isLookingUp() {
        return isLookingUp;
      },
      get address() {
        return address;
      },
      passOver() {
        if (address) addresses.passOver(address);
      },
      abort() {
        isAborted = true;
        latest?.destroy();
      },
    };
  }

  /**
   * Calls `then` when the connection is established, as far as this machine can know.
   * @param {Http.ClientRequest} request @param {import('node:net').Socket} socket @param {() => void} then
   */
  #whenOpen(request, socket, then) {
    socket.unref();
    if (!request.reusedSocket) socket.once('encrypted' in socket ? 'secureConnect' : 'connect', then);
    else if (now() - (lastUses.get(socket)?.at ?? 0) < 1) then();
    // The server may have closed the connection while the program was busy. Node polls its sockets between these two callbacks.
    else setImmediate(() => setImmediate(then));
  }

  close() {
    after(lingering, () => {
      const idle = Object.values(this.#agents).flatMap(agent => Object.values(agent.freeSockets).flat());
      for (const socket of idle) if (socket && lastUses.get(socket)?.user === this) socket.destroy();
    }, true);
  }
}
