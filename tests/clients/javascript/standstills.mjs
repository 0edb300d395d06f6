// For steps that need one of the client's time limits to suffice, which no limit does while a busy machine holds a process up.

const triesMax = 8;
const [tick, standstillMin] = [50, 200];

/**
 * Runs `attempt`, and repeats it only if it has failed while this process stood still, or the node at the address `node`.
 * @template T @param {() => Promise<T>} attempt @param {string} [node] @returns {Promise<T>}
 */
export async function despiteStandstills(attempt, node) {
  for (let tries = 1; ; tries++) {
    let [lookedAt, longest] = [performance.now(), 0];
    const look = () => {
      const now = performance.now();
      [lookedAt, longest] = [now, Math.max(longest, now - lookedAt)];
    };
    let isAsking = false;
    const timer = setInterval(async () => {
      if (isAsking) return;
      isAsking = true;
      if (node) await fetch(`${node}/ready`).then(answer => answer.text()).catch(() => {});
      isAsking = false;
      look();
    }, tick);
    try {
      return await attempt();
    } catch (error) {
      look();
      if (longest < standstillMin || tries === triesMax) throw error;
      console.log(`repeated after a standstill of ${Math.round(longest)} ms: ${JSON.stringify(String(error))}`);
    } finally {
      clearInterval(timer);
    }
  }
}

/**
 * Returns a client that has learned the other addresses. Its first call waits only a second for them, so a slower one proves nothing.
 * @template {{ get(key: string): Promise<unknown>, close(): Promise<void> }} Client
 * @param {() => Client} connect @param {string} key @returns {Promise<Client>}
 */
export async function afterDiscovery(connect, key) {
  for (;;) {
    const [db, began] = [connect(), performance.now()];
    await db.get(key);
    if (performance.now() - began < 990) return db;
    await db.close();
  }
}
