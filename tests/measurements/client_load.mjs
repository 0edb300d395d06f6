// One load of tests/measurements/clients.py: transactions|new-clients ADDRESSES SECONDS. It does what client_load.py does with asyncio.

import { connect } from '../../client/javascript/kahuna.js';

const [work, addresses, seconds] = process.argv.slice(2);
const callers = 8;
const db = connect(addresses);

/** @param {number} end */
const below = end => Math.floor(Math.random() * end);

/** @param {import('../../client/javascript/kahuna.js').Transaction} t */
async function transfer(t) {
  const first = below(1000);
  const accounts = [first, (first + 1 + below(999)) % 1000].sort((a, b) => a - b);
  for (const [place, number] of accounts.entries()) {
    const key = `accounts-javascript/${number}`;
    await t.set(key, String(Number((await t.get(key))?.text ?? 0) + (place === 0 ? 1 : -1)));
  }
}

async function setByNewClient() {
  const fresh = connect(addresses);
  try {
    await fresh.set(`new-clients/${below(1000)}`, '1');
  } finally {
    await fresh.close();
  }
}

const end = performance.now() + 1000 * Number(seconds);
let done = 0;
/** @type {Record<string, number>} */
const errors = {};
await Promise.all(Array.from({ length: callers }, async () => {
  while (performance.now() < end) {
    try {
      await (work === 'transactions' ? db.transaction(transfer) : setByNewClient());
      done++;
    } catch (error) {
      const text = String(error).slice(0, 120);
      errors[text] = (errors[text] ?? 0) + 1;
    }
  }
}));
await db.close();
console.log(JSON.stringify({ done, errors }));
