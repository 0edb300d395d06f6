"""Compares Kahuna's sets and gets with Valkey's, by each interface and in each state of the cache: `scripts/compare --only valkey`.

One cluster of Kahuna serves all loads. Valkey has no buckets, and all its keys are in memory, so its load is the same in all rows.
"""

from __future__ import annotations

import argparse
import os
import statistics
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Callable, Sequence

from clusters import HTTP_CLIENTS, KEYS, Result, must
from other_stores import Valkey
from redis_protocol import REDIS_KEYS, KahunaRedis
from turns import Contender, Results, median, rate_cell, ratio_cell, table, take_turns, warmed

ONE_BUCKET = "--one-bucket 1"
# For each operation: its name in tests/measurements/peers, and a moderate rate.
OPERATIONS = {"set": ("put", 1000), "get": ("get", 2000)}
ROWS = ("bare load", "library", "Redis port", "one bucket")


class Measured(KahunaRedis):
    def table_files(self, pattern: str = "*") -> set[Path]:
        """`pattern` chooses between the folders `log` and `data`."""
        return {*Path(self.directory).glob(f"n*/{pattern}/*.sst")}

    def noting_compactions(self, load: Callable[[], Result]) -> Result:
        """Only a compaction deletes table files."""
        before = self.table_files("data")
        return {**load(), "compacted": bool(before - self.table_files("data"))}

    def cold_load(self, seconds: int) -> Result:
        """Empties the nodes' caches by a restart, and drops their table files from the page cache."""
        self.restart()
        self.leader()
        for path in self.table_files():
            try:
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            except FileNotFoundError:
                continue
        return self.bare_load("--op get --warmup 0", HTTP_CLIENTS, HTTP_CLIENTS, seconds)


def at_full_speed(kahuna: Measured, valkey: Valkey, name: str, seconds: int) -> dict[str, Contender]:
    told, size = f"--op {OPERATIONS[name][0]}", (HTTP_CLIENTS, HTTP_CLIENTS, seconds)

    def mine(load: Callable[[], Result], keys: str = "") -> Contender:
        return warmed(kahuna, partial(kahuna.noting_compactions, load), keys)

    # Valkey is in the middle, so that its turn is close to all others.
    return {
        "one bucket": mine(partial(kahuna.bare_load, f"{told} {ONE_BUCKET}", *size), ONE_BUCKET),
        "Redis port": mine(partial(kahuna.redis_load, told, *size), REDIS_KEYS),
        "valkey": Contender(valkey, partial(valkey.load, told, *size)),
        "bare load": mine(partial(kahuna.bare_load, told, *size)),
        "library": mine(partial(kahuna.load, f"--workload {name} --fill no", *size)),
    }


def rate_row(name: str, mine: Sequence[Result], theirs: Sequence[Result]) -> list[str]:
    """The mean also counts the few turns that a compaction has slowed, which the median ignores."""
    means = [statistics.mean(result["per_second"] for result in results) for results in (mine, theirs)]
    compacted = sum(result.get("compacted", 0) for result in mine)
    return [name, rate_cell(mine), rate_cell(theirs), ratio_cell(mine, theirs), f"{means[0] / means[1]:.2f}" if means[1] else "",
            f"{compacted:.0f} of {len(mine)}"]


def cost_row(name: str, mine: Sequence[Result], theirs: Sequence[Result]) -> list[str]:
    return [name, rate_cell(mine), rate_cell(theirs), ratio_cell(mine, theirs, "p99"), f"{median(mine, 'cpu_us'):.0f}",
            f"{median(theirs, 'cpu_us'):.0f}", ratio_cell(mine, theirs, "cpu_us")]


def compare(options: argparse.Namespace, stack: ExitStack) -> tuple[str, dict[str, Results]]:
    valkey = stack.enter_context(Valkey(options.build))
    valkey.fill(KEYS)
    valkey.age(options.age)
    valkey.suspend()
    kahuna = stack.enter_context(Measured(options.build))
    for keys in (ONE_BUCKET, REDIS_KEYS, ""):
        kahuna.pass_over("load", KEYS, keys)
    # The two further sets of keys have aged the store too.
    kahuna.age(max(options.age - 2 * KEYS, 0))
    kahuna.suspend()
    found: dict[str, Results] = {}

    def measure(name: str, contenders: dict[str, Contender]) -> Results:
        found[name] = take_turns(name, contenders, options.rounds)
        return found[name]

    def between_turns(action: Callable[[], None]) -> None:
        kahuna.resume()
        action()
        kahuna.suspend()

    def peer(told: str) -> Contender:
        return Contender(valkey, partial(valkey.load, told, HTTP_CLIENTS, HTTP_CLIENTS, options.seconds))

    rates, costs = [], []
    for name, seconds in (("set", options.set_seconds), ("get", options.seconds)):
        results = measure(name, at_full_speed(kahuna, valkey, name, seconds))
        rates += [rate_row(f"{name}, {row}", results[row], results["valkey"]) for row in ROWS if row in results]
        between_turns(kahuna.wait_until_quiet)
    for name, (op, rate) in reversed(OPERATIONS.items()):
        name, told = f"{name} at {rate:,} /s", f"--op {op} --rate {rate}"
        load = partial(kahuna.bare_load, told, HTTP_CLIENTS, HTTP_CLIENTS, options.seconds)
        results = measure(name, {"bare load": warmed(kahuna, load), "valkey": peer(told)})
        costs.append(cost_row(name, results["bare load"], results["valkey"]))
    # Otherwise a restart would read the newest writes from the log into memory.
    between_turns(lambda: must(kahuna.ask("kahuna-cli", "cluster", "compact")))
    cold = Contender(kahuna, partial(kahuna.cold_load, options.seconds))
    results = measure("get, cold cache", {"cold cache": cold, "valkey": peer("--op get")})
    rates.append(rate_row("get, cold cache", results["cold cache"], results["valkey"]))
    both = [f"{HTTP_CLIENTS} clients", "Kahuna /s (p50, p99 ms)", "Valkey /s (p50, p99 ms)"]
    return "\n\n".join([
        table([*both, "times Valkey", "the same of the means", "turns in which a compaction ended"], rates),
        table([*both, "p99 of Valkey's", "Kahuna's CPU µs", "Valkey's CPU µs", "CPU time, times Valkey's"], costs),
    ]), found
