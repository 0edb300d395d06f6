// A proxy in front of a node, which a test tells what to do with each request.

import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { setImmediate as nextTurn } from 'node:timers/promises';

// The nodes and proxies of other tests have lower ports. No port is taken twice, since tests rely on a closed one.
const [portFirst, portCount] = [30_100, 2600];
let portsTaken = process.pid * 37;

export async function listen(server) {
  for (;;) {
    const port = portFirst + (portsTaken++ % portCount);
    try {
      await once(server.listen(port, '127.0.0.1'), 'listening');
      return port;
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
    }
  }
}

/** One request, and what can be done with it. */
class Call {
  constructor(proxy, request, response, body) {
    Object.assign(this, { proxy, response, body, method: request.method, url: request.url, headers: request.headers });
    this.line = `${this.method} ${this.url} ${body.subarray(0, 2000)}`;
    this.identity = Object.fromEntries((this.headers['kahuna-request'] ?? '').split(', ').map(part => part.split('=')));
    this.isOpen = true;
    response.on('close', () => { this.isOpen = false; });
  }

  /** Sends the request to the node, and returns the beginning of its answer. */
  async send(endsWithClient = true) {
    const { method, headers } = this;
    const request = http.request(this.proxy.target + this.url, { method, headers, agent: this.proxy.agent }).end(this.body);
    request.on('error', () => this.cut());
    if (endsWithClient) this.response.on('close', () => this.response.writableFinished || request.destroy());
    const [answer] = await once(request, 'response');
    return answer.on('error', () => this.cut());
  }

  /** Sends the request to the node, and returns its whole answer, even if the client has stopped waiting. */
  async apply() {
    const answer = await this.send(false);
    const pieces = [];
    for await (const piece of answer) pieces.push(piece);
    return { status: answer.statusCode, headers: answer.headers, text: Buffer.concat(pieces).toString() };
  }

  async pass() {
    const answer = await this.send();
    answer.pipe(this.response.writeHead(answer.statusCode, answer.headers));
  }

  /** Passes on a streamed answer line by line. `change` returns the text for each line, or null to cut the connection. */
  async passLines(change) {
    const answer = await this.send();
    this.response.writeHead(answer.statusCode, answer.headers).flushHeaders();
    let begun = '';
    for await (const piece of answer.setEncoding('utf8')) {
      const lines = (begun + piece).split('\n');
      begun = lines.pop();
      for (const line of lines) {
        const text = await change(JSON.parse(line), `${line}\n`);
        // Node.js hands the earlier lines to the socket only after this turn.
        if (text === null) return nextTurn().then(() => this.response.socket?.end());
        this.response.write(text);
      }
    }
    this.response.end();
  }

  answer(status, body = `<html><body><h1>${status}</h1></body></html>`, headers = {}) {
    this.response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
  }

  /** Answers as a node does that has not applied the request. */
  refuse(status, code) {
    this.answer(status, { status: 'error', code, applied: 'no', message: `refused with ${code}` });
  }

  /** Applies the request, and replaces its answer. */
  async lose(...answer) {
    await this.apply();
    answer.length > 0 ? this.answer(...answer) : this.cut();
  }

  cut() {
    this.response.destroy();
  }
}

export class Proxy {
  calls = [];
  sockets = new Set();
  connections = 0;
  mostSockets = 0;
  agent = new http.Agent({ keepAlive: true });
  #rules = [];
  #server;

  /** With `tls`, a key and a certificate, it speaks https. */
  constructor(target, tls) {
    this.target = target;
    this.scheme = tls ? 'https' : 'http';
    this.#server = (tls ? https : http).createServer({ ...tls }, (request, response) => this.#serve(request, response));
    this.#server.keepAliveTimeout = 60_000;
    this.#server.on('connection', socket => {
      this.connections++;
      this.mostSockets = Math.max(this.mostSockets, this.sockets.add(socket).size);
      socket.on('close', () => this.sockets.delete(socket));
    });
  }

  async start() {
    this.port = await listen(this.#server);
    this.url = `${this.scheme}://127.0.0.1:${this.port}`;
    return this;
  }

  /** Cuts all connections, and refuses new ones. */
  stop() {
    this.#server.close();
    this.cutAll();
    this.agent.destroy();
  }

  cutAll() {
    for (const socket of this.sockets) socket.destroy();
  }

  /** Handles the next `times` requests whose "METHOD URL BODY" matches. The newest rule wins. Returns a function that removes it. */
  on(pattern, handle, times = Infinity) {
    const rule = { pattern, handle, times };
    this.#rules.unshift(rule);
    return () => { rule.times = 0; };
  }

  once(pattern, handle) {
    return this.on(pattern, handle, 1);
  }

  /** Cuts all connections, and each new one at its first request, until the returned function is called. */
  outage() {
    this.cutAll();
    return this.on(/^/, call => call.cut());
  }

  seen(pattern) {
    return this.calls.filter(call => pattern.test(call.line));
  }

  async #serve(request, response) {
    try {
      const pieces = [];
      for await (const piece of request) pieces.push(piece);
      const call = new Call(this, request, response, Buffer.concat(pieces));
      this.calls.push(call);
      const rule = this.#rules.find(({ pattern, times }) => times > 0 && pattern.test(call.line));
      if (rule) rule.times--;
      await (rule ? rule.handle(call) : call.pass());
    } catch {
      response.destroy();
    }
  }
}
