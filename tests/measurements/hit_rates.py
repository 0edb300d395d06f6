"""Compares the hit rates of a cache in Kahuna and in Valkey, which have the same memory: `scripts/compare --hit-rate`.

Both get the same seeded trace, and a program that sets what it has missed. No result depends on the machine's speed.
"""

from __future__ import annotations

import itertools
import random
import socket
import time
from typing import Sequence

from clusters import require_free_ports
from other_stores import VALKEY, Valkey, ask
from redis_protocol import KahunaRedis
from tables import heading, row

MEMORY = 16 << 20
BATCH = 50  # operations in a pipeline
SHARES = {"get": 85, "set": 8, "delete": 4, "expire": 3}
ZIPF_EXPONENT = 0.9
MEDIAN_VALUE_BYTES = (10_000, 1_000, 100)


class ValkeyCache(Valkey):
    def start(self) -> None:
        require_free_ports(self.ports[:1])
        self.spawn(1, [VALKEY, "--bind", "127.0.0.1", "--port", self.ports[0], "--dir", self.directory, "--save", "", "--databases", 101,
                       "--maxmemory", MEMORY, "--maxmemory-policy", "allkeys-lru"])

    def is_serving(self) -> bool:
        return ask(self.ports[0], b"PING\r\nQUIT\r\n").startswith(b"+PONG")


class Cache:
    """A connection to database 100."""

    def __init__(self, connection: socket.socket) -> None:
        self.connection, self.replies = connection, connection.makefile("rb")
        self.run([("SELECT", 100)])

    def run(self, commands: Sequence[Sequence[object]]) -> list[bool]:
        """Tells for each command whether its reply was other than null."""
        encoded = [[word if isinstance(word, bytes) else str(word).encode() for word in command] for command in commands]
        self.connection.sendall(b"".join(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)
                                         for words in encoded))
        return [self.read() for _ in commands]

    def read(self) -> bool:
        line = self.replies.readline()
        if line[:1] in (b"", b"-"):
            raise SystemExit(f"a command of the trace has failed: {line!r}; repeat the comparison")
        if line[:1] == b"$" and line != b"$-1\r\n":
            self.replies.read(int(line[1:]) + 2)
        return line != b"$-1\r\n"


def hit_rate(port: int, median_bytes: int) -> float:
    """The values have log-normal sizes, and would take five times the memory. The first half of the trace fills the cache."""
    dice = random.Random(1)
    sizes = [int(median_bytes * dice.lognormvariate(0, 1)) for _ in range(3 * MEMORY // median_bytes)]
    weights = list(itertools.accumulate(rank ** -ZIPF_EXPONENT for rank in range(1, len(sizes) + 1)))

    def command(kind: str, key: int) -> Sequence[object]:
        name = f"page:{key:012}"
        if kind == "set":
            return "SET", name, bytes(sizes[key]), "EX", 86400
        return {"get": ("GET", name), "delete": ("DEL", name), "expire": ("PEXPIRE", name, 1)}[kind]

    batches, gets, hits = 3 * len(sizes) // BATCH, 0, 0
    with socket.create_connection(("127.0.0.1", port), 60) as connection:
        cache = Cache(connection)
        for number in range(batches):
            kinds = dice.choices([*SHARES], [*SHARES.values()], k=BATCH)
            batch = list(zip(kinds, dice.choices(range(len(sizes)), cum_weights=weights, k=BATCH)))
            read = [key for kind, key in batch if kind == "get"]
            missed = [key for key, is_hit in zip(read, cache.run([command("get", key) for key in read])) if not is_hit]
            cache.run([command("set", key) for key in missed] + [command(kind, key) for kind, key in batch if kind != "get"])
            time.sleep(0.003)  # for the expiries
            if 2 * number >= batches:
                gets, hits = gets + len(read), hits + len(read) - len(missed)
    return hits / gets


def compare(build: str, medians: Sequence[int] = MEDIAN_VALUE_BYTES) -> None:
    heading("median value, bytes", "Kahuna's hit rate", f"that of {Valkey.version()}", "ratio")
    for median_bytes in medians:
        with KahunaRedis(build, 1, ["--ephemeral-max-bytes", MEMORY]) as kahuna:
            mine = hit_rate(kahuna.ports["n1"], median_bytes)
        with ValkeyCache(build) as valkey:
            theirs = hit_rate(valkey.ports[0], median_bytes)
        row(f"{median_bytes:,}", f"{mine:.3f}", f"{theirs:.3f}", f"{mine / theirs:.2f}")
