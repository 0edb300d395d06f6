// What differs between node and browsers. Modules of node are loaded at the first request, so that browsers can import this file.

/** @import { AsyncLocalStorage } from 'node:async_hooks' */
/** @import { Transport } from './transport.js' */

import { NodeTransport } from './node_transport.js';

/**
 * @typedef {object} Platform
 * @property {(bytes: Uint8Array<ArrayBuffer>) => void} fillRandomly
 * @property {() => Transport} [transport] Without it, requests are sent by fetch.
 * @property {Pick<typeof import('node:fs'), 'readFileSync' | 'statSync'>} [files]
 * @property {AsyncLocalStorage<{ depth: number, isRunning: boolean }>} [bodies] Identifies the transaction whose body makes a call.
 */

export const isInBrowser = typeof window !== 'undefined' || 'importScripts' in globalThis;
export const isInNode = Boolean(globalThis.process?.versions?.node);

// Where the symbol is missing, compilers look for this one.
/** @type {typeof Symbol.asyncDispose} */
export const asyncDispose = Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose');

/** @param {string} name @param {string} message */
export function warn(name, message) {
  if (isInNode && !isInBrowser) process.emitWarning(message, name);
  else console.warn(`kahuna: ${name}: ${message}`);
}

/** The name is computed, so that bundlers for browsers do not look for the module. @param {string} name */
const nodeModule = name => import(/* webpackIgnore: true */ /* @vite-ignore */ ['node', name].join(':'));

/** @returns {Promise<Platform>} */
async function load() {
  if (!isInNode || isInBrowser) return { fillRandomly: bytes => crypto.getRandomValues(bytes) };
  const names = ['http', 'https', 'dns', 'crypto', 'async_hooks', 'fs'];
  const [http, https, dns, { randomFillSync }, hooks, fs] = await Promise.all(names.map(nodeModule));
  // Bun and Deno only imitate node:http, and have a fast fetch.
  const isImitated = 'bun' in process.versions || 'deno' in process.versions;
  return {
    fillRandomly: randomFillSync,
    transport: isImitated ? undefined : () => new NodeTransport(http, https, dns.default),
    files: { readFileSync: fs.readFileSync, statSync: fs.statSync },
    bodies: new hooks.AsyncLocalStorage(),
  };
}

/** @type {Promise<Platform> | undefined} */
let loading;

export const platform = () => (loading ??= load());
