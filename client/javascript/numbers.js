// Numbers requests, so that the cluster recognizes retries: the header field Kahuna-Request.

/** @import { Instant } from './timing.js' */

import { instant, now } from './timing.js';

// A partition keeps 4,096 answers above the floor of a client number.
const aboveFloorMax = 2048;
const ageMax = 2 ** 32 - 1;
const triesMax = 1_000_000;

/** The identity of one request, in all its tries. */
export class Identity {
  isUsed = false;
  #tries = 0;
  #client;
  #number;
  #open;
  #from;

  /** @param {{ id?: string }} client @param {number} number @param {Set<number>} open @param {Instant} from */
  constructor(client, number, open, from) {
    this.#client = client;
    this.#number = number;
    this.#open = open.add(number);
    this.#from = from;
  }

  /** Returns the field's value for the next try. */
  nextTry() {
    this.#client.id ??= crypto.getRandomValues(new Uint8Array(8)).toHex();
    this.isUsed = true;
    this.#tries = Math.min(this.#tries + 1, triesMax);
    const [lowest = this.#number] = this.#open;
    const age = Math.min(Math.floor(now() - this.#from.at), ageMax);
    return `client=${this.#client.id}, number=${this.#number}, floor=${Math.min(lowest, this.#number)}, age=${age}, `
      + `try=${this.#tries}, since=${this.#from.wall}`;
  }

  /** Makes the next try count as a retry, even if it is the first. */
  countAsRetry() {
    this.#tries = Math.max(this.#tries, 1);
  }

  end() {
    this.#open.delete(this.#number);
  }
}

/** A series of rising numbers. If a slow request holds its floor back, it continues under another client number. */
export class Numbers {
  /** @type {{ id?: string, first: number }} */
  #client = { first: 1 };
  #last = 0;
  /** @type {Set<number>} */
  #open = new Set();

  /** @param {Instant} from When the request was first made. */
  begin(from = instant()) {
    const number = ++this.#last;
    const [floor = number] = this.#open;
    if (number - Math.max(floor, this.#client.first) >= aboveFloorMax) this.#client = { first: number };
    return new Identity(this.#client, number, this.#open, from);
  }
}

// All clients of a program share these series, because each client number takes memory in the cluster.
export const writeNumbers = new Numbers();
/** For requests that may stay open for long. */
export const lastingNumbers = new Numbers();
