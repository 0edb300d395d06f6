// A reverse proxy that serves a node under any path of one segment, and fails on request.

import { once } from 'node:events';
import { createServer, request } from 'node:http';

const errorPage = '<html><body><h1>502 Bad Gateway</h1></body></html>';

/**
 * `proxy.fault` is asked about each request of the API. "502" passes the request on and replaces its answer, "refuse" answers
 * the same without passing it on, and "hang" never answers. Another object is sent as the answer: {status, type, body}.
 */
export async function startProxy(address) {
  const proxy = { fault: () => null, requests: [], removesMark: false };
  const server = createServer(async (asked, answer) => {
    const chunks = [];
    for await (const chunk of asked) chunks.push(chunk);
    const body = Buffer.concat(chunks);
    const [, folder, path] = asked.url.match(/^(\/(?!v1\/)[^/?]+)(\/.*)/) ?? [];
    const seen = { method: asked.method, folder, path: path ?? asked.url, body: String(body), login: asked.headers.authorization };
    proxy.requests.push(seen);
    if (!folder) return answer.writeHead(404).end();
    const fault = path.startsWith('/v1/') ? proxy.fault(seen) : null;
    const fail = ({ status = 502, type = 'text/html', body: page = errorPage }) =>
      answer.writeHead(status, { 'Content-Type': type }).end(page);
    if (fault === 'hang') return undefined;
    if (fault === 'refuse') return fail({});
    const passed = request(address, { path, method: asked.method, headers: asked.headers, agent: false }, reply => {
      if (fault) return reply.resume().on('end', () => fail(fault === '502' ? {} : fault));
      if (proxy.removesMark) delete reply.headers['kahuna-cluster'];
      answer.writeHead(reply.statusCode, reply.headers).flushHeaders();
      return reply.on('error', () => answer.destroy()).pipe(answer);
    });
    answer.on('close', () => passed.destroy());
    return passed.on('error', () => answer.destroy()).end(body);
  });
  // The nodes of tests have ports below 30000, and outgoing connections those from 32768 on.
  for (let port = 30_000; !server.listening; port++)
    await once(server.listen(port, '127.0.0.1'), 'listening').catch(error => { if (error.code !== 'EADDRINUSE') throw error; });
  server.unref();
  return Object.assign(proxy, { address: `http://127.0.0.1:${server.address().port}` });
}
