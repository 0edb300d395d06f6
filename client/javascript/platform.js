// What differs between node and browsers. Modules of node are not imported, so that browsers and their bundlers can load this file.

/** @import { AsyncLocalStorage } from 'node:async_hooks' */
/** @import { Transport } from './transport.js' */

import { NodeTransport } from './node_transport.js';

/**
 * @typedef {object} Platform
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

/** @returns {Platform} */
function nodePlatform() {
  const { readFileSync, statSync } = process.getBuiltinModule('node:fs');
  const { AsyncLocalStorage } = process.getBuiltinModule('node:async_hooks');
  const transport = () =>
    new NodeTransport(process.getBuiltinModule('node:http'), process.getBuiltinModule('node:https'), process.getBuiltinModule('node:dns'));
  // Bun and Deno only imitate node:http, and have a fast fetch.
  const isImitated = 'bun' in process.versions || 'deno' in process.versions;
  return { transport: isImitated ? undefined : transport, files: { readFileSync, statSync }, bodies: new AsyncLocalStorage() };
}

/** @type {Platform} */
export const platform = isInNode && !isInBrowser ? nodePlatform() : {};
