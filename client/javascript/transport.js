// Sends one request, and reads its answer. This file has the interface and its implementation by fetch.

/**
 * @typedef {object} Outgoing
 * @property {string} method
 * @property {string} url
 * @property {Record<string, string>} headers
 * @property {string | Uint8Array<ArrayBuffer>} [body]
 * @property {import('./nodes.js').Addresses} addresses The order of the host's IP addresses, which fetch cannot follow.
 * @property {string} [ca] The certificates of the trusted authorities. Only node:https takes them.
 */

/**
 * @typedef {object} Reply
 * @property {number} status
 * @property {(name: string) => string | null} header Takes the name in lower case.
 * @property {() => Promise<Uint8Array>} bytes Reads the whole body.
 * @property {() => Promise<Uint8Array | undefined>} read Reads the next piece of the body, if there is one.
 */

/**
 * @typedef {object} Exchange
 * @property {Promise<Reply>} reply
 * @property {boolean} isSent False only if the server has certainly received nothing.
 * @property {boolean} [isLookingUp] Whether it waits for the addresses of the host.
 * @property {string} [address] The IP address that the host's name has led to.
 * @property {() => void} [passOver] Lets the next requests prefer the other IP addresses of the host.
 * @property {() => void} abort Closes the connection, unless the answer was read.
 */

/**
 * @typedef {object} Transport
 * @property {(request: Outgoing) => Exchange} send
 * @property {() => void} close Closes the idle connections.
 * @property {boolean} keepsAlive Whether an open request keeps the program alive.
 */

const codesBeforeSending = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT|UNABLE_TO_\w+|\w*CERT\w*)$/;

/** Whether fetch failed to establish a connection. Browsers do not reveal that. @param {any} error @returns {boolean} */
function isUnconnected(error) {
  if (error?.errors?.length > 0) return error.errors.every(isUnconnected);
  return error?.syscall === 'connect' || codesBeforeSending.test(error?.code) || (Boolean(error?.cause) && isUnconnected(error.cause));
}

/** @param {Response} response @returns {Reply} */
function replyOf(response) {
  /** @type {ReadableStreamDefaultReader<Uint8Array> | undefined} */
  let reader;
  return {
    // A browser hides the status of a redirect.
    status: response.type === 'opaqueredirect' ? 302 : response.status,
    header: name => response.headers.get(name),
    bytes: async () => new Uint8Array(await response.arrayBuffer()),
    read: async () => (await (reader ??= response.body?.getReader())?.read())?.value,
  };
}

/** @param {typeof fetch | undefined} given @param {boolean} keepsAlive @returns {Transport} */
export const fetchTransport = (given, keepsAlive) => ({
  keepsAlive,
  close() {},
  send({ method, url, headers, body }) {
    const stop = new AbortController();
    const ask = async () => (given ?? fetch)(url, { method, headers, body, signal: stop.signal, cache: 'no-store', redirect: 'manual' });
    /** @type {Exchange} */
    const exchange = {
      isSent: true,
      abort: () => stop.abort(),
      reply: ask().then(replyOf, error => {
        exchange.isSent = !isUnconnected(error);
        throw error;
      }),
    };
    return exchange;
  },
});
