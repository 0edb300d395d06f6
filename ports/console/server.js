// Requests to the cluster, the login, and the command of kahuna-cli that does the same as the last action.

import { hexOf, isPrintable } from './bytes.js';
import { errorOf } from './client/errors.js';
import { PermissionDenied, Unauthenticated, Unavailable, connect } from './client/kahuna.js';
import { isPrivate } from './client/nodes.js';
import { argumentsOf, wordsOf } from './command_line.js';

/** @typedef {import('./command_line.js').Command} Command */
/** @typedef {Record<string, string | number | boolean | Uint8Array | undefined>} Query */
/** @typedef {{query?: Query, body?: string, type?: string, accept?: string, timeout?: number, changes?: boolean}} Request */

// A proxy may serve several clusters under different paths, so each path has its own token.
const home = new URL('.', location.href);
const tokenName = `kahuna-token:${home.pathname}`;
const userName = `kahuna-user:${home.pathname}`;
const noticeName = `kahuna-notice:${home.pathname}`;

// The node's own timeout of 5 s comes first, because its error says more.
const timeoutMs = 7000;
// Linux limits one argument of a program to 128 KiB, and a character takes up to 3 bytes.
const lineMax = 40_000;

// `kahuna-cli console` prints an address with a key after the #.
const key = new URLSearchParams(location.hash.slice(1)).get('key');
if (key) {
  localStorage.setItem(tokenName, key);
  localStorage.setItem(userName, `#${key}`);
  history.replaceState(null, '', location.pathname);
}

// Everything that the page holds was read or typed by this user.
const pageUser = localStorage.getItem(userName);

const notice = sessionStorage.getItem(noticeName) ?? '';
sessionStorage.removeItem(noticeName);

export const state = {
  needsLogin: false,
  whyLogin: '',
  line: '', // the arguments of kahuna-cli, quoted for a POSIX shell
  mayChange: false,
  rightsChanges: 0, // how often the user's rights have changed since the page was loaded
  isOfFormerUser: false, // the page is being loaded again, and nothing may delay that
};

/** A request got no answer, or one that is not a node's own, such as a proxy's error page. */
export class NoAnswer extends Unavailable {}

const token = () => (isPrivate(home.href) && localStorage.getItem(tokenName)) || undefined;
let opened = null; // {token, client}

export function db() {
  if (!opened || opened.token !== token()) opened = { token: token(), client: connect(home.href, { token: token() }) };
  return opened.client;
}

export const isLoggedIn = () => token() !== undefined;

/** Must precede the sending of a password. */
function requirePrivacy() {
  if (!isPrivate(home.href))
    throw new PermissionDenied('The password would travel in clear text. Open this page over https, or run "kahuna-cli console".');
}

export async function login(user, password) {
  requirePrivacy();
  localStorage.removeItem(tokenName);
  const answer = await ask('v1/login', { type: 'application/json', body: JSON.stringify({ user, password }) });
  localStorage.setItem(userName, user);
  localStorage.setItem(tokenName, answer.token);
  if (user === pageUser) state.needsLogin = false;
  else forgetUser();
}

/** Ends the token at all nodes. The browser forgets it even if no node answers, and the next page then says so. */
export async function logout() {
  const isOwnKey = pageUser?.startsWith('#');
  try {
    if (!isOwnKey) await ask('v1/logout', { body: '' });
  } catch (error) {
    if (!(error instanceof Unauthenticated))
      sessionStorage.setItem(noticeName, `This browser has forgotten the login, but its token may stay valid for 12 hours: ${error.message}`);
  }
  localStorage.removeItem(tokenName);
  localStorage.setItem(userName, '');
  forgetUser();
}

/** Loads the page again, so that the next user sees nothing that this one has read or typed. */
function forgetUser() {
  state.isOfFormerUser = true;
  location.reload();
}

// All tabs share the login. A page that the browser brings back from its history has missed their changes.
for (const event of ['storage', 'pageshow']) addEventListener(event, () => localStorage.getItem(userName) === pageUser || forgetUser());

/** @param {Error} error @returns {string} The error in words. Shows the login form if the error asks for a login. */
export function explain(error) {
  if (error instanceof Unauthenticated && !state.needsLogin)
    Object.assign(state, { needsLogin: true, whyLogin: isLoggedIn() ? error.message : notice });
  return error.message;
}

/** @type {(word: string) => string} Quotes a word for a POSIX shell. zsh expands a word that begins with "=". */
export const quoted = word => (/^[\w./:@%+,-][\w./:@%+=,-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** @param {Command | string | null} command Is shown as a line for a shell. A string is a line of the command language. */
export function tell(command) {
  const words = command === null ? [] : typeof command === 'string' ? ['-e', command] : argumentsOf(command);
  const line = words.map(quoted).join(' ');
  state.line = line.length <= lineMax && isPrintable(line) ? line : '';
}

/** @param {string} path @param {Request} request @returns {Promise<{response: Response, text: string}>} */
async function exchange(path, { query = {}, body, type, accept = 'application/json', timeout = timeoutMs, changes = false }) {
  const encoded = value => (value instanceof Uint8Array ? hexOf(value, '%') : encodeURIComponent(value));
  const pairs = Object.entries(query).filter(([, value]) => value).map(([name, value]) => `${name}=${encoded(value)}`);
  const headers = { Accept: accept, ...(type && { 'Content-Type': type }), ...(isLoggedIn() && { Authorization: `Bearer ${token()}` }) };
  const signal = AbortSignal.timeout(timeout);
  try {
    const response = await fetch(new URL(pairs.length ? `${path}?${pairs.join('&')}` : path, home),
      { method: body === undefined ? 'GET' : 'POST', headers, body, signal, cache: 'no-store', redirect: 'manual' });
    return { response, text: await response.text() };
  } catch {
    // A browser does not say whether the request was sent.
    const why = signal.aborted ? `The node did not answer within ${timeout / 1000} s.` : 'The connection to the node failed.';
    throw new NoAnswer(why, changes ? 'unknown' : 'no');
  }
}

// Whether the header field Kahuna-Cluster of a node's answers arrives here. A proxy may remove it.
let areAnswersMarked = false;

/** @param {Response} response @param {string} text @param {boolean} [changes] @returns {any} The node's object. Throws its errors. */
function objectIn(response, text, changes) {
  let answer = null;
  try {
    answer = JSON.parse(text);
  } catch {
    // The answer is not a node's own.
  }
  const isError = answer?.status === 'error' && typeof answer.code === 'string' && typeof answer.applied === 'string';
  // A node also answers "not found" with 404.
  const isResult = response.ok ? typeof (answer?.status ?? answer?.token) === 'string' && answer.status !== 'error'
    : response.status === 404 && answer?.status === 'not found';
  if (!isError && !isResult) {
    const what = response.type === 'opaqueredirect' ? 'A redirect' : `An answer with status ${response.status}`;
    throw new NoAnswer(`${what} came that is not from a node, but probably from a proxy.`, changes ? 'unknown' : 'no');
  }
  areAnswersMarked = response.headers.has('Kahuna-Cluster');
  if (isError) throw errorOf(answer, response.status);
  return answer;
}

/** @param {string} path @param {Request} [request] Is sent once. @returns {Promise<any>} The object that the node answers with. */
export async function ask(path, request = {}) {
  const { response, text } = await exchange(path, request);
  return objectIn(response, text, request.changes);
}

/** @param {Query} query Selects keys. @returns {Promise<string | null>} The present moment, if those keys have a history. */
export async function momentOf(query) {
  const { response, text } = await exchange('v1/keys', { query: { ...query, names: true, limit: 1 } });
  objectIn(response, text);
  return response.headers.get('Kahuna-As-Of');
}

/**
 * Makes a change, if changes are allowed. Every request that could change something is sent from here.
 * @template T @param {Command | string | null} command The equivalent command. @param {() => Promise<T>} send @returns {Promise<T>}
 */
export async function change(command, send) {
  if (!state.mayChange) throw new PermissionDenied('Changes are not allowed. Check "Allow changes" first.');
  tell(command);
  try {
    return await send();
  } catch (error) {
    if (error.applied !== 'no')
      error.message = `The outcome is unknown: the change may have been made. Check that before you repeat it.\n${error.message}`;
    throw error;
  }
}

/**
 * @param {Command | string} command @param {boolean} changes If false, the node refuses commands that could change something.
 * @param {{timeout?: number, password?: string}} [options] @returns {Request}
 */
function requestFor(command, changes, { timeout, password } = {}) {
  if (password) requirePrivacy();
  const isLine = typeof command === 'string';
  return {
    query: { read_only: !changes, timeout },
    type: isLine ? 'text/plain' : 'application/json',
    body: isLine ? command : JSON.stringify({ command: wordsOf(command), password }),
    timeout: timeoutMs + (timeout ?? 0),
    changes,
  };
}

/** @param {Command} command A command that only reads. @param {{timeout?: number}} [options] @returns {Promise<any>} */
export const read = (command, options) => ask('v1/command', requestFor(command, false, options));

/** Runs a command that changes something. */
export const run = (command, options) => change(command, () => ask('v1/command', requestFor(command, true, options)));

/**
 * Makes one change by several commands.
 * @param {Command} command The equivalent command. @param {(send: (part: Command) => Promise<any>) => Promise<void>} work
 */
export const runInParts = (command, work) => change(command, () => work(part => ask('v1/command', requestFor(part, true))));

/** Returns the output of kahuna-cli. @param {Command | string} line */
export function print(line) {
  const request = { ...requestFor(line, state.mayChange), accept: 'text/plain', timeout: 10 * 60_000 };
  const send = async () => {
    const { response, text } = await exchange('v1/command', request);
    const isOutput = response.headers.get('Content-Type') === 'text/plain; charset=utf-8'
      && (response.headers.has('Kahuna-Cluster') || (response.ok ? !areAnswersMarked : /^error: \w+: /.test(text)));
    // Errors that come before the command is read, such as that of a login, are objects.
    if (!isOutput) objectIn(response, text, request.changes);
    return { text, isError: !response.ok, isDenied: response.status === 403 };
  };
  return request.changes ? change(null, send) : send();
}
