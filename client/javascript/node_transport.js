// Sends requests by node:http, which takes a fraction of the processor time of node's fetch, and reveals whether a request was sent.
//
// All clients of a program share the idle connections, so a new client does not need a new connection.

/** @import * as Http from 'node:http' */
/** @import * as Https from 'node:https' */
/** @import { Exchange, Outgoing, Reply, Transport } from './transport.js' */

import { after, ignore, now } from './timing.js';

// Servers and proxies close idle connections after five seconds at the earliest.
const idleMax = 4000;
// A closed client leaves its connections open for this time, in case the program creates the next one.
const lingering = 100;

/** @type {Record<string, Http.Agent> | undefined} */
let agents;
/** @type {WeakMap<object, { user: NodeTransport, at: number }>} */
const lastUses = new WeakMap();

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

  /** @param {typeof Http} http @param {typeof Https} https */
  constructor(http, https) {
    const options = { keepAlive: true, timeout: idleMax };
    this.#modules = { http, https };
    this.#agents = agents ??= { http: new http.Agent(options), https: new https.Agent(options) };
  }

  /** @param {Outgoing} outgoing @returns {Exchange} */
  send({ method, url, headers, body, ca }) {
    const scheme = url.startsWith('https:') ? 'https' : 'http';
    // An agent reuses a connection only for the same `ca`.
    const options = { method, headers: { 'Cache-Control': 'no-cache', ...headers }, agent: this.#agents[scheme], ...(ca && { ca }) };
    /** @type {Http.ClientRequest | undefined} */
    let latest;
    let isAborted = false;
    let isSent = false;
    /** @returns {Promise<Reply>} */
    const start = () => new Promise((resolve, reject) => {
      const request = (latest = this.#modules[scheme].request(url, options));
      request.on('socket', socket => this.#whenOpen(request, socket, () => {
        if (socket.destroyed || request.destroyed) return;
        isSent = true;
        request.end(body);
      }));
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
