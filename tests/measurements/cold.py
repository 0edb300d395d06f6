"""Measures a cluster whose data is not in memory. This is the part `cold` of scripts/scale.

The nodes load tests/support/preload/slow_reads.cpp, which delays each read of a table file, and hides the page cache.

The first cluster has the smallest memory budget, and several times as much data. In each round, small sets of a few cached keys run
alone and without the delay, and then with it and beside random gets of all the data. No leader may change meanwhile. With --against, a
cluster of the other build takes turns with it.

The second measurement takes a new cluster for each round. Its keys fit into the cache, and are also in table files. The leader serves
gets, and is drained. The same gets then go to the new leader for one second, without a warm-up.

A rate depends on the machine, so only the comparison with another build can show a step back. A missed goal is printed, but is no failure.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Iterator, Sequence

from clusters import KEYS, Kahuna, KahunaBefore, Result, must
from tables import heading, row
from turns import Contender, median, rate_cell, ratio_cell, ratios, spread, take_turns

LIBRARY = "tests/system/libkahuna_slow_reads.so"
BUDGET_MIB, VALUE_BYTES, CLIENTS, DELAY_US = 256, 8 << 10, 64, 1000
# So few keys are written so often that the large values cannot push them out of the cache.
SMALL_KEYS, SMALL_SETS_A_SECOND, SMALL_CLIENTS = 16, 500, 16
P99_RATIO_GOAL, NEW_LEADER_SHARE_GOAL = 2, 0.7
# The gets as a multiple of those of the other build. The goal applies to release 0.3.0.
GETS_RATIO_GOAL, GETS_RATIO_MIN = 2, 0.93


class SlowDisks(Kahuna):
    def start(self) -> None:
        library = os.path.abspath(f"{self.peers}/{LIBRARY}")
        if not os.path.exists(library):
            sys.exit(f"there is no library {library}; build the target kahuna_slow_reads")
        self.switch = Path(self.directory, "read-delay")
        self.switch.touch()
        self.set_delay(0)
        self.environment = {"LD_PRELOAD": library, "SLOW_READS": str(self.switch)}
        super().start()

    def set_delay(self, microseconds: int) -> None:
        with self.switch.open("r+") as file:
            file.write(f"{microseconds:<9}")

    @contextlib.contextmanager
    def slow(self) -> Iterator[None]:
        if not all(os.path.basename(LIBRARY) in Path(f"/proc/{process.pid}/maps").read_text() for process in self.processes):
            sys.exit(f"a node has not loaded {LIBRARY}; the end of the cluster's output:\n{self.last_output()}")
        self.set_delay(DELAY_US)
        try:
            yield
        finally:
            self.set_delay(0)


class SlowDisksBefore(SlowDisks):
    first_port = KahunaBefore.first_port


def print_goal(what: str, values: Sequence[float], goal: float, is_upper_bound: bool = False) -> None:
    found = statistics.median(values)
    is_met = found <= goal if is_upper_bound else found >= goal
    row(what, f"{found:.2f} ({spread(values)})", f"at {'most' if is_upper_bound else 'least'} {goal}",
        "met" if is_met else f"missed by {abs(found / goal - 1):.0%}")


def faults_if_any(what: str, count: float) -> list[str]:
    row(what, f"{count:.0f}", "0", "missed" if count else "met")
    return [f"there were {count:.0f} {what}"] if count else []


def fill(cluster: SlowDisks, keys: int) -> None:
    began = time.monotonic()
    cluster.pass_over("load", keys, f"--keys {keys} --vsize {VALUE_BYTES}")
    print(f"wrote {keys:,} keys in {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
    cluster.wait_until_quiet()
    print(f"the nodes are quiet after {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)


def slow_round(cluster: SlowDisks, keys: int, seconds: int) -> Result:
    """Returns the result of the gets, with what has happened beside them."""
    small = f"--op put --first-key {keys} --keys {SMALL_KEYS} --rate {SMALL_SETS_A_SECOND}"
    cluster.leader()
    before = cluster.leaderships()
    alone = cluster.bare_load(small, SMALL_CLIENTS, SMALL_CLIENTS, seconds)
    with cluster.slow(), ThreadPoolExecutor(1) as pool:
        # The gets last longer, so that they accompany all measured sets.
        reading = pool.submit(cluster.bare_load, f"--op get --keys {keys} --vsize {VALUE_BYTES}", CLIENTS, CLIENTS, seconds + 1)
        beside = cluster.bare_load(small, SMALL_CLIENTS, SMALL_CLIENTS, seconds)
        gets = reading.result()
    return {**gets, "errors": gets["errors"] + alone["errors"] + beside["errors"], "usual p99": alone["p99"], "small p99": beside["p99"],
            "changes": sum(old != new for old, new in zip(before, cluster.leaderships()))}


def more_data_than_memory(options: argparse.Namespace) -> list[str]:
    keys = (options.data_mib << 20) // VALUE_BYTES
    builds = [("kahuna", SlowDisks, options.build), *([("before", SlowDisksBefore, options.against)] if options.against else [])]
    with contextlib.ExitStack() as stack:
        contenders = {}
        for name, kind, build in builds:
            cluster = kind(build, arguments=("--memory", f"{BUDGET_MIB}MiB"))
            cluster.peers = options.build
            fill(stack.enter_context(cluster), keys)
            cluster.suspend()
            contenders[name] = Contender(cluster, partial(slow_round, cluster, keys, options.seconds))
        results = take_turns("cold gets", contenders, options.rounds)
    mine = results["kahuna"]
    heading(f"{options.data_mib:,} MiB of data, {BUDGET_MIB} MiB of memory, {DELAY_US} µs for a read", "measured", "goal", "verdict")
    for name, found in results.items():
        row(f"{name}: random gets of {CLIENTS} clients /s (p50, p99 ms)", rate_cell(found), "", "")
        row(f"{name}: p99 of small sets, alone and beside the gets",
            " and ".join(f"{median(found, which):.1f} ms" for which in ("usual p99", "small p99")), "", "")
    faults = []
    if options.against:
        print_goal("gets, times those of the build before", gains := ratios(mine, results["before"]), GETS_RATIO_GOAL)
        if statistics.median(gains) < GETS_RATIO_MIN:
            faults.append(f"the gets have only {ratio_cell(mine, results['before'])} of the rate of the build before")
    print_goal("p99 of the small sets, times its usual value", [one["small p99"] / one["usual p99"] for one in mine], P99_RATIO_GOAL, True)
    return [*faults, *faults_if_any("partitions with a new leader or term", sum(one["changes"] for one in mine)),
            *faults_if_any("failed requests", sum(one["errors"] for one in mine))]


def new_leader(options: argparse.Namespace) -> list[str]:
    gets = f"--op get --keys {KEYS}"
    former, new = [], []
    for _ in range(options.rounds):
        with SlowDisks(options.build) as cluster:
            cluster.pass_over("load", KEYS)
            must(cluster.ask("kahuna-cli", "cluster", "compact"))
            cluster.pass_over("sweep", KEYS)
            with cluster.slow():
                former.append(cluster.bare_load(gets, CLIENTS, CLIENTS, 1))
                must(cluster.ask("kahuna-cli", "cluster", "drain", f"n{cluster.leader()}"))
                new.append(cluster.bare_load(f"{gets} --warmup 0", CLIENTS, CLIENTS, 1))
    heading(f"gets of {KEYS:,} keys, {DELAY_US} µs for a read", "measured", "goal", "verdict")
    row("the former leader /s (p50, p99 ms)", rate_cell(former), "", "")
    row("the new leader in its first second /s (p50, p99 ms)", rate_cell(new), "", "")
    print_goal("the new leader's share of the former rate", ratios(new, former), NEW_LEADER_SHARE_GOAL)
    return faults_if_any("failed gets", sum(one["errors"] for one in (*former, *new)))


def cold(options: argparse.Namespace) -> None:
    if faults := more_data_than_memory(options) + new_leader(options):
        sys.exit("\n".join(f"FAILED: {fault}" for fault in faults))
