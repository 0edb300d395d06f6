"""Clients that record what they see at the Redis port, for the checkers of tests/checkers.

An error means that nothing was applied. A closed connection leaves the outcome unknown.
"""

from __future__ import annotations

import collections
import json
import os
import random
import subprocess
import time
from dataclasses import dataclass
from typing import Optional, Sequence

import redis

from servers import SOURCE, Node
from resp import NULL_ARRAY, OK, Connection, Error

CHECKER = os.environ.get("KAHUNA_REDIS_CHECK", SOURCE / "build/dev/tests/redis_check")
ABSENT = -1


def check(kind: str, **history: object) -> list[str]:
    """Returns the violations."""
    done = subprocess.run([CHECKER], input=json.dumps({"type": kind, **history}), stdout=subprocess.PIPE, text=True)
    assert done.returncode == (1 if done.stdout else 0), f"the checker has ended with status {done.returncode}: {done.stdout}"
    return [f"{kind}: {line}" for line in done.stdout.splitlines()]


@dataclass
class Attempt:
    node: Node
    began: int
    ended: int
    outcome: str  # applied, refused or unknown
    reply: object
    command: Sequence = ()

    def record(self, **fields: object) -> dict:
        return {"began": self.began, "ended": self.ended, "outcome": self.outcome, **fields}


class Client:
    """It stays with one node, connects again when it has to, and repeats nothing."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.failures: list[Attempt] = []
        self._connection: Optional[Connection] = None

    def ask_all(self, commands: Sequence[Sequence]) -> list[Attempt]:
        began, attempts = time.monotonic_ns(), []

        def note(outcome: str, reply: object) -> None:
            attempts.append(Attempt(self.node, began, time.monotonic_ns(), outcome, reply, commands[len(attempts)]))

        try:
            self._connection = self._connection or Connection(self.node.redis_port)
            self._connection.send(commands)
            for _ in commands:
                reply = self._connection.read()
                note("refused" if isinstance(reply, Error) else "applied", reply)
        except ConnectionError as broken:
            while len(attempts) < len(commands):
                note("unknown" if self._connection else "refused", repr(broken))
            self.close()
            time.sleep(0.2)
        self.failures += [attempt for attempt in attempts if attempt.outcome != "applied"]
        return attempts

    def ask(self, *words: object) -> Attempt:
        return self.ask_all([words])[0]

    def surely(self, *words: object):
        attempt = self.ask(*words)
        assert attempt.outcome == "applied", f"{words}: {attempt.reply}"
        return attempt.reply

    def close(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None


# Each workload has one client at each node. `step` returns whether it has changed something, and `violations` is called at the end.

class Registers:
    """Each client writes rising numbers to its own key, and reads those of all.

    After a failed write it goes on with a new key. So a late write overtakes none, and a refused one cannot be hidden by the next.
    """

    def __init__(self) -> None:
        self._keys: dict[Node, str] = {}
        self._writes: dict[str, list] = collections.defaultdict(list)
        self._reads: dict[str, list] = collections.defaultdict(list)

    def _read(self, client: Client, key: str, name: str = "GET") -> bool:
        read = client.ask(name, key)
        if read.outcome == "applied":
            value = read.reply if name == "GET" else read.reply[0]
            self._reads[key].append(read.record(value=ABSENT if value is None else int(value)))
        return read.outcome == "applied"

    def step(self, client: Client, dice: random.Random) -> bool:
        key = self._keys.setdefault(client.node, f"register:{dice.getrandbits(64)}")
        value = len(self._writes[key])
        write = client.ask(*dice.choice([["SET", key, value], ["SET", key, value], ["SETEX", key, 86_400, value], ["MSET", key, value]]))
        self._writes[key].append(write.record(value=value))
        if write.outcome != "applied":
            del self._keys[client.node]
            return False
        for other in list(self._keys.values()):
            self._read(client, other, dice.choice(["GET", "MGET"]))
        return True

    def violations(self, client: Client) -> list[str]:
        assert all(self._read(client, key) for key in self._writes), client.failures
        return [wrong for key, writes in self._writes.items() for wrong in check("register", writes=writes, reads=self._reads[key])]


class Counters:
    """All clients count in one string, and each also in a hash of its own, where the unknown outcomes of others excuse nothing."""

    def __init__(self) -> None:
        self._additions: dict[tuple, list[Attempt]] = collections.defaultdict(list)  # by the command that reads the counter

    def step(self, client: Client, dice: random.Random) -> bool:
        own = f"counter:{client.node.name}"
        ways = [(("GET", "counter"), ["INCR", "counter"]),
                (("GET", "counter"), ["EVAL", "return redis.call('incrby', KEYS[1], 1)", 1, "counter"]),
                (("HGET", own, "n"), ["HINCRBY", own, "n", 1])]
        chosen = dice.choices(ways, k=dice.choice([1, 1, 4]))
        attempts = client.ask_all([addition for _, addition in chosen])
        for (read, _), attempt in zip(chosen, attempts):
            self._additions[read].append(attempt)
        return attempts[-1].outcome == "applied"

    def violations(self, client: Client) -> list[str]:
        return [wrong for read, additions in self._additions.items() for wrong in check_counter(additions, client.surely(*read))]


def check_counter(additions: list[Attempt], last: Optional[bytes]) -> list[str]:
    return check("counter", answered=[one.record(value=one.reply) for one in additions if one.outcome == "applied"],
                 unknown=sum(one.outcome == "unknown" for one in additions), last=int(last or 0))


class Bank:
    """Transfers by a script, or by WATCH and MULTI."""

    OPENED = {f"account:{number}": 100 for number in range(8)}
    TRANSFER = """if tonumber(redis.call('get', KEYS[1])) < tonumber(ARGV[1]) then return false end
                  redis.call('decrby', KEYS[1], ARGV[1])
                  return redis.call('incrby', KEYS[2], ARGV[1])"""

    def __init__(self, client: Client) -> None:
        self._transfers: list[dict] = []
        self._seen: list[dict] = []
        client.surely("MSET", *(word for account in self.OPENED.items() for word in account))

    def _balances(self, values: list) -> dict:
        return {account: int(value) for account, value in zip(self.OPENED, values) if value is not None}

    def step(self, client: Client, dice: random.Random) -> bool:
        if (audit := client.ask("MGET", *self.OPENED)).outcome == "applied":
            self._seen.append(self._balances(audit.reply))
        (payer, payee), amount = dice.sample(list(self.OPENED), 2), dice.randint(1, 40)
        if dice.random() < 0.5:
            transfer = client.ask("EVAL", self.TRANSFER, 2, payer, payee, amount)
        else:
            _, watch, read = client.ask_all([["UNWATCH"], ["WATCH", payer, payee], ["MGET", payer, payee]])
            if watch.reply != OK or read.outcome != "applied" or int(read.reply[0]) < amount:
                return False
            transfer = client.ask_all([["MULTI"], ["SET", payer, int(read.reply[0]) - amount],
                                       ["SET", payee, int(read.reply[1]) + amount], ["EXEC"]])[-1]
        outcome = "refused" if transfer.reply in (None, NULL_ARRAY) else transfer.outcome
        self._transfers.append({"from": payer, "to": payee, "amount": amount, "outcome": outcome})
        return outcome == "applied"

    def violations(self, client: Client) -> list[str]:
        closed = self._balances(client.surely("MGET", *self.OPENED))
        return check("bank", opened=self.OPENED, seen=self._seen, transfers=self._transfers, closed=closed)


def library_at(node: Node) -> redis.Redis:
    return redis.Redis("127.0.0.1", node.redis_port)


class Locks:
    """redis-py's lock. A client surely holds it from the reply until it begins to release it, or until it may have expired."""

    SECONDS = 1

    def __init__(self, nodes: list[Node]) -> None:
        self._locks = {node: library_at(node).lock("lock", timeout=self.SECONDS) for node in nodes}
        self._holds: list[tuple[int, int, str]] = []

    def step(self, client: Client, dice: random.Random) -> bool:
        lock, began = self._locks[client.node], time.monotonic_ns()
        # The nodes count in whole milliseconds.
        expiry = began + self.SECONDS * 10**9 - 2 * 10**6
        try:
            if not lock.acquire(blocking=False):
                return False
            taken = time.monotonic_ns()
            time.sleep(dice.uniform(0, 0.03))
            if taken < expiry:
                self._holds.append((taken, min(time.monotonic_ns(), expiry), client.node.name))
            lock.release()
        except redis.exceptions.LockNotOwnedError:
            assert time.monotonic_ns() > expiry, f"the client at {client.node.name} has lost the lock before its expiry"
        except redis.RedisError as failure:
            client.failures.append(Attempt(client.node, began, time.monotonic_ns(), "unknown", repr(failure)))
            time.sleep(0.2)
            return False
        return True

    def violations(self, _: Client) -> list[str]:
        holds = sorted(self._holds)
        return [f"lock: the holds {one} and {other} overlap" for one, other in zip(holds, holds[1:]) if other[0] < one[1]]
