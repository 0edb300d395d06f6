"""Measures a cluster whose data is not in memory. This is the part `cold` of scripts/scale.

The nodes load tests/support/preload/slow_reads.cpp, which delays each read of a table file, and hides the page cache.

The first cluster has the smallest memory budget, and several times as much data. In each round, small sets of a few cached keys run
alone and without the delay, and then with it and beside random gets of all the data. No leader may change meanwhile.

The second measurement takes a new cluster for each round. Its keys fit into the cache, and are also in table files. The leader serves
gets, and is drained. The same gets then go to the new leader for one second, without a warm-up.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterator, Sequence

from clusters import KEYS, Kahuna, Result, must
from tables import heading, row
from turns import median, rate_cell, ratio_cell, ratios

LIBRARY = "tests/system/libkahuna_slow_reads.so"
BUDGET_MIB, VALUE_BYTES, CLIENTS, DELAY_US = 256, 8 << 10, 64, 1000
# So few keys are written so often that the large values cannot push them out of the cache.
SMALL_KEYS, SMALL_SETS_A_SECOND, SMALL_CLIENTS = 16, 500, 16
GETS_MIN, P99_RATIO_MAX, NEW_LEADER_SHARE_MIN = 10_000, 2, 0.7


class SlowDisks(Kahuna):
    def start(self) -> None:
        library = os.path.abspath(f"{self.build}/{LIBRARY}")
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


def judged(what: str, measured: str, goal: str, is_met: bool) -> list[str]:
    row(what, measured, goal, "met" if is_met else "missed")
    return [] if is_met else [f"{what}: {measured}; the goal is {goal}"]


def judged_errors(what: str, results: Sequence[Result]) -> list[str]:
    errors = sum(result["errors"] for result in results)
    return judged(what, f"{errors:.0f}", "0", not errors)


def more_data_than_memory(options: argparse.Namespace) -> list[str]:
    keys = (options.data_mib << 20) // VALUE_BYTES
    large = f"--keys {keys} --vsize {VALUE_BYTES}"
    small = f"--op put --first-key {keys} --keys {SMALL_KEYS} --rate {SMALL_SETS_A_SECOND}"
    alone, beside, gets = [], [], []
    with SlowDisks(options.build, arguments=("--memory", f"{BUDGET_MIB}MiB")) as cluster:
        began = time.monotonic()
        cluster.pass_over("load", keys, large)
        print(f"wrote {keys:,} keys in {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
        cluster.wait_until_quiet()
        print(f"the nodes are quiet after {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
        cluster.leader()
        before = cluster.leaderships()
        for _ in range(options.rounds):
            alone.append(cluster.bare_load(small, SMALL_CLIENTS, SMALL_CLIENTS, options.seconds))
            with cluster.slow(), ThreadPoolExecutor(1) as pool:
                # The gets last longer, so that they accompany all measured sets.
                reading = pool.submit(cluster.bare_load, f"--op get {large}", CLIENTS, CLIENTS, options.seconds + 1)
                beside.append(cluster.bare_load(small, SMALL_CLIENTS, SMALL_CLIENTS, options.seconds))
                gets.append(reading.result())
        changes = sum(old != new for old, new in zip(before, cluster.leaderships()))
    heading(f"{options.data_mib:,} MiB of data, {BUDGET_MIB} MiB of memory, {DELAY_US} µs for a read", "measured", "goal", "verdict")
    row("small sets alone /s (p50, p99 ms)", rate_cell(alone), "", "")
    row("small sets beside the gets /s (p50, p99 ms)", rate_cell(beside), "", "")
    return [
        *judged(f"random gets of {CLIENTS} clients /s (p50, p99 ms)", rate_cell(gets), f"at least {GETS_MIN:,}", median(gets) >= GETS_MIN),
        *judged("p99 of the small sets, times its usual value", ratio_cell(beside, alone, "p99"), f"at most {P99_RATIO_MAX}",
                statistics.median(ratios(beside, alone, "p99")) <= P99_RATIO_MAX),
        *judged("partitions with a new leader or term", str(changes), "0", not changes),
        *judged_errors("failed requests", [*alone, *beside, *gets]),
    ]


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
    return [
        *judged("the new leader's share of the former rate", ratio_cell(new, former), f"at least {NEW_LEADER_SHARE_MIN}",
                statistics.median(ratios(new, former)) >= NEW_LEADER_SHARE_MIN),
        *judged_errors("failed gets", [*former, *new]),
    ]


def cold(options: argparse.Namespace) -> None:
    if faults := more_data_than_memory(options) + new_leader(options):
        sys.exit("\n".join(f"FAILED: {fault}" for fault in faults))
