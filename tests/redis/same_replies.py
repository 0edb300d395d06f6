"""Sends the same seeded commands to Kahuna and to a real server, and compares the replies and the final contents.

Of an error, only the first word has to agree. Remaining times, the order of unordered replies, and what a server tells about
itself may vary.
"""

from __future__ import annotations

import argparse
import collections
import contextlib
import functools
import multiprocessing
import sys
import time
from pathlib import Path
from typing import Sequence

from servers import RealServer, debians_server, start_cluster
from cluster import TEST_NODES
from commands import Command, Generator, Round, command
from resp import OK, QUEUED, Connection, Error, Typed
from same_messages import compare_messages

COMMANDS_OF_A_SEED = 1000
ROUNDS_ON_CHANNELS = 50
# Seeds of different lanes use different databases, so they can run at the same time.
LANES = 8


class Mismatch(Exception):
    pass


def pairs_of(items: list) -> list:
    assert len(items) % 2 == 0, items
    return list(zip(items[::2], items[1::2]))


def essence(reply, name: str = ""):
    """The part of a reply that has to agree."""
    if isinstance(reply, Error):
        return Error(reply.prefix)
    if isinstance(reply, Typed):
        return Typed(reply.kind, essence(reply.content, name))
    if not isinstance(reply, list):
        return b"redis_version:" in reply if name == "INFO" else reply
    if name == "HELLO":
        return {field: type(value) if field in (b"server", b"version", b"id", b"modules") else value for field, value in pairs_of(reply)}
    if name == "TIME":
        return [part.isdigit() for part in reply]
    if name in ("KEYS", "HKEYS", "HVALS", "HGETALL"):
        return sorted(pairs_of(reply) if name == "HGETALL" else reply)
    if name == "HSCAN":
        return [reply[0], sorted(pairs_of(reply[1]))]
    return [essence(item) for item in reply]


def shown(thing: object) -> str:
    text = repr(thing)
    return text if len(text) < 700 else f"{text[:500]} … {text[-200:]}"


class Comparison:
    """One seed, with two connections to each side."""

    def __init__(self, real: Sequence[Connection], ours: Sequence[Connection]) -> None:
        self._real, self._ours = real, ours
        self._queued: list[list[Command]] = [[], []]
        self._slowest_ms = 0.0
        self.trace: list[tuple] = []

    def _judge(self, asked: Command, expected, got) -> None:
        if asked.judged_as in ("TTL", "PTTL") and isinstance(expected, int) and isinstance(got, int) and expected > 0:
            # The two sides have set the expiry within one round, and have read it within another.
            is_same = abs(expected - got) <= (2 * self._slowest_ms + 10) / (1 if asked.judged_as == "PTTL" else 1000) + 1
        elif asked.judged_as == "HSCAN" and isinstance(expected, list) and isinstance(got, list) and expected[0] != b"0":
            # Redis has returned one page of a large hash, whereas Kahuna returns all fields (differences.py).
            is_same = got[0] == b"0" and set(pairs_of(expected[1])) <= set(pairs_of(got[1]))
        else:
            is_same = expected == got or essence(expected, asked.judged_as) == essence(got, asked.judged_as)
        if not is_same:
            raise Mismatch(f"{shown(asked.words)}\n  expected {shown(expected)}\n  got      {shown(got)}")

    def play(self, one: Round) -> list:
        sides, queued = (self._real[one.connection], self._ours[one.connection]), self._queued[one.connection]
        began = time.monotonic()
        if one.commands and one.commands[0].judged_as == "whole SCAN":
            replies = [[side.scan(*one.commands[0].words)] for side in sides]
        else:
            replies = [side.ask_all([asked.words for asked in one.commands]) for side in sides]
        self._slowest_ms = max(self._slowest_ms, 1000 * (time.monotonic() - began))
        for asked, expected, got in zip(one.commands, *replies):
            self.trace.append((one.connection, asked.words, expected))
            if asked.judged_as == "EXEC" and isinstance(expected, list) and isinstance(got, list) and len(expected) == len(got):
                assert len(queued) == len(expected)
                for inner in zip(queued, expected, got):
                    self._judge(*inner)
            else:
                self._judge(asked, expected, got)
            if expected == QUEUED:
                queued.append(asked)
            elif asked.judged_as == "MULTI" and expected == OK:
                queued.clear()
        return replies[0]

    def run(self, seed: int) -> int:
        """Returns the number of random commands."""
        databases = [first + seed % LANES for first in (0, LANES, 100, 100 + LANES)]
        self.play(Round(0, [asked for database in databases for asked in (command("SELECT", database), command("FLUSHDB"))]))
        used = [databases[(seed // LANES + seed + offset) % 4] for offset in (0, 0, 1)]
        is_for_valkey = any(b"valkey" in side[0].ask("HELLO") for side in (self._real, self._ours))
        newer = [name for name in ("DELIFEQ", "DELEX") if "unknown command" not in self._real[0].ask(name).text]
        count, rounds = 0, Generator(seed, used, int(time.time()), is_for_valkey, newer).rounds()
        while count < COMMANDS_OF_A_SEED:
            count += sum(len(self.play(one)) for one in next(rounds))
        for database in databases:
            keys = self.play(Round(0, [command("SELECT", database), command("KEYS", "*")]))[1]
            self.play(Round(0, [command(name, key) for key in keys for name in ("GET", "HGETALL", "PTTL")]))
        return count


def run_lane(options: argparse.Namespace, ports: list[int], lane: int) -> collections.Counter:
    counts: collections.Counter = collections.Counter()
    with RealServer(options.server) as real, contextlib.nullcontext() if ports else RealServer(options.instead) as other:
        for seed in range(options.first, options.first + options.seeds):
            if seed % LANES != lane:
                continue
            theirs = [real.connect() for _ in range(2)]
            ours = [Connection(ports[(seed + number) % len(ports)]) if ports else other.connect() for number in range(2)]
            comparison = Comparison(theirs, ours)
            try:
                counts["commands"] += comparison.run(seed)
            except (Mismatch, OSError) as wrong:
                counts["failed"] += 1
                before = "".join(f"    {number}: {shown(words)} -> {shown(reply)}\n"
                                 for number, words, reply in comparison.trace[-options.trace - 1:-1])
                print(f"{before}seed {seed}: {wrong}", flush=True)
            for connection in theirs + ours:
                connection.close()
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=8, help=f"how many, each with {COMMANDS_OF_A_SEED} commands (8)")
    parser.add_argument("--first", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--nodes", type=int, default=TEST_NODES or 1, help="the size of the cluster (1, or KAHUNA_TEST_NODES)")
    parser.add_argument("--server", type=Path, default=debians_server(), help="the real server's program (Debian's)")
    parser.add_argument("--instead", type=Path, help="a second real server's program, which takes the place of Kahuna")
    parser.add_argument("--trace", type=int, default=10, help="how many commands are shown before a mismatch (10)")
    options = parser.parse_args()
    if not options.server:
        parser.error("there is no real server; run scripts/test long, which unpacks one, or give --server")
    with multiprocessing.Pool(LANES) as pool, contextlib.ExitStack() as stack:
        # Ephemeral keys end with an election, which a busy machine must not cause.
        nodes = [] if options.instead else stack.enter_context(start_cluster(options.nodes, are_elections_slow=True)).nodes
        lanes = pool.map(functools.partial(run_lane, options, [node.redis_port for node in nodes]), range(LANES))
        # All databases share the channels, so these seeds run one after the other.
        with RealServer(options.server) as real:
            for seed in range(options.first, options.first + options.seeds) if nodes else []:
                with contextlib.ExitStack() as opened:
                    theirs = [opened.enter_context(real.connect()) for _ in range(3)]
                    ours = [opened.enter_context(Connection(nodes[seed % len(nodes)].redis_port)) for _ in range(3)]
                    compare_messages(seed, theirs, ours, ROUNDS_ON_CHANNELS)
        faults = [fault for node in nodes if (fault := node.fault())]
    counts = sum(lanes, collections.Counter())
    print(*faults, f"{counts['commands']} commands got the same replies; {counts['failed']} of {options.seeds} seeds failed", sep="\n")
    return 1 if faults or counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
