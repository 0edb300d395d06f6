// Eight customers book seats at the same time. A transaction takes a seat and its payment together, or neither.
//
//   node seat_booking.mjs [ADDRESS [SECONDS]]

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { KahunaError, connect } from 'kahuna';

const [address = 'http://127.0.0.1:4871', seconds = '1'] = process.argv.slice(2);
const theatre = `examples/javascript/theatres/${randomUUID()}`;
const seatsPerShow = 20;
const expires = 1000 * Number(seconds) + 600_000; // so that the example leaves nothing behind
// The timeout is long enough for the election of a new leader.
const db = connect(address, { timeout: 30_000 });

/**
 * Returns the key of the order's seat, or null if the show is sold out.
 * @param {import('kahuna').Transaction} t @param {number} show @param {string} order
 */
async function book(t, show, order) {
  // The payment shows whether an earlier commit of this order has succeeded.
  const paid = await t.get(`${theatre}/payments/${order}`);
  if (paid) return paid.text;
  const bucket = `${theatre}/shows/${show}`;
  const sold = new Set((await t.list({ bucket })).map(entry => entry.key));
  const seat = Array.from({ length: seatsPerShow }, (_, number) => `${bucket}/${number + 1}`).find(key => !sold.has(key));
  if (!seat) return null;
  await Promise.all([t.set(seat, order, { expires }), t.set(`${theatre}/payments/${order}`, seat, { expires })]);
  return seat;
}

/** The seat that each order was promised. @type {Map<string, string>} */
const tickets = new Map();

/** @param {string} order @param {number} show @returns {Promise<number>} The show for which the order has got a seat. */
async function buy(order, show) {
  for (;;) {
    try {
      const seat = await db.transaction(t => book(t, show, order));
      if (seat) {
        tickets.set(order, seat);
        return show;
      }
      show++;
    } catch (error) {
      // After an unknown outcome the same order is made again, and finds its payment if there is one.
      if (!(error instanceof KahunaError && error.applied === 'unknown')) throw error;
    }
  }
}

await buy('first', 1);
console.log(`Eight customers book seats at ${theatre}.`);
const end = Date.now() + 1000 * Number(seconds);
await Promise.all(Array.from({ length: 8 }, async (_, customer) => {
  for (let number = 1, show = 1; Date.now() < end; number++) show = await buy(`${customer}-${number}`, show);
}));

const seats = new Map();
for await (const entry of db.list({ prefix: `${theatre}/shows/` })) seats.set(entry.text, entry.key);
const payments = new Map();
for await (const entry of db.list({ bucket: `${theatre}/payments` })) payments.set(entry.key.split('/').at(-1), entry.text);
assert.deepEqual(seats, tickets, 'a seat was sold twice, or not to the customer who has its ticket');
assert.deepEqual(payments, tickets, 'seats and payments do not agree');
console.log(`Each of ${tickets.size} seats was sold and paid once.`);
await db.close();
