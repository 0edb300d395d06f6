// The interface of kahuna/testing. All times are in ms.

import type { Client, ConnectOptions } from './kahuna.js';

export interface NodeOptions {
  /** Default: `kahuna-node` in the folder KAHUNA_BIN, or else on the PATH. */
  program?: string;
  /** Further options of the node, such as `['--partitions', '1']`. */
  options?: readonly string[];
  /** For the start. Default: 30,000. */
  timeout?: number;
}

/** The argument of a test of `node:test`. */
export interface TestContext {
  after(hook: () => unknown): void;
}

/** An empty cluster of one node on free ports. It ends at the latest with this process. */
export interface TemporaryNode {
  /** The address for `kahuna-cli` and C++ programs. */
  readonly endpoint: string;
  /** The address of the HTTP API. */
  readonly url: string;
  /** The URL of the Redis port, if the options include `['--redis', '127.0.0.1:0']`. */
  readonly redis: string | undefined;
  /** Returns a new client, which `stop` closes. */
  connect(options?: ConnectOptions): Client;
  /** Returns what the node has logged so far. */
  log(): string;
  /** Closes the clients and ends the node. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** A temporary node could not be started. */
export class NodeFailed extends Error {}

/** Starts a node, and resolves once it is ready. With a test, the node is stopped after that test and its `after` hooks. */
export function temporaryNode(test: TestContext, options?: NodeOptions): Promise<TemporaryNode>;
export function temporaryNode(options?: NodeOptions): Promise<TemporaryNode>;
