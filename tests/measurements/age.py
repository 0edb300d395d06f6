"""Measures whether a cluster slows down or grows as it ages. This is the part `age` of scripts/scale.

Three nodes with the smallest memory budget run the workload `age` of kahuna-bench, in ten equal parts. The cluster is then
restarted, and runs one more round. Once the sessions have expired, the first list after a restart is compared with that of the
young cluster. By default, five million expired keys then lie around its twelve keys. The run is made with the history
kept, and with the history limited.

The time of flushes and compactions counts toward the writes.
The load generator does the same work in each tenth. If its own CPU time changes, so has the speed of the machine, and the
ratios are corrected by that change. A missed goal is printed, but is no failure.
"""

from __future__ import annotations

import argparse
import math
import re
import statistics
import subprocess
import sys
import time
from pathlib import Path

from clusters import Kahuna, directory_mb, must, report_of
from tables import heading, row

BUDGET_MIB, WRITES_A_ROUND, CLIENTS = 256, 40_000, 64
# The goals for the CPU time of each kind of operation in the last tenth, compared with the second tenth.
GOALS = {"set": 1.2, "get present": 1.2, "get absent": 1.2, "list": 1.3, "enqueue": 1.3, "dequeue": 1.3}
KINDS = tuple(GOALS)
# Each further level of RocksDB rewrites the data again, which makes writes about half as expensive again. More is a step back.
RATIO_MAX = 2
# The time of the first list after a restart, compared with the young cluster's. Each is the median of so many restarts.
FIRST_LIST_RATIO_MAX, RESTARTS = 3, 5
# The sessions of the workload last 30 seconds, and the nodes get another 20 to put them aside.
EXPIRED_AFTER_S = 50
LASTING_KEYS = 12
HISTORIES = {"kept": (), "limited": ("--history-max-revisions", "2", "--history-max-age", "10s")}
# A new leader removes no history for so long. Without a wait, the second tenth would remove none, and a later one that of several.
FIRST_REMOVAL_AFTER_S = 180


def peak_mib(cluster: Kahuna) -> int:
    statuses = "".join(Path(f"/proc/{process.pid}/status").read_text() for process in cluster.processes)
    return max(int(kib) for kib in re.findall(r"VmHWM:\s*(\d+)", statuses)) >> 10


def run_rounds(cluster: Kahuna, label: object, first: int, count: int, faults: list[str]) -> list[float]:
    """Prints a row, and returns the CPU time of all nodes for one operation of each kind, and then the generator's for a write."""
    command = cluster.command("kahuna-bench", "--workload", "age", "--first-round", first, "--rounds", count, "--concurrency", CLIENTS,
                              "--format", "json", "--pids", cluster.pids())
    report = report_of(subprocess.run(command, capture_output=True, text=True))
    found = {one["op"]: one for one in report["operations"]}
    costs = [1e6 * found[kind].get("nodes_cpu_s", 0) / max(found[kind]["count"], 1) for kind in KINDS]
    costs.append(1e6 * report["client_cpu_cores"] * report["duration_s"] / (count * WRITES_A_ROUND))
    peak = peak_mib(cluster)
    row(label, *(f"{cost:.0f}" for cost in costs), peak, f"{directory_mb(cluster.directory) / cluster.nodes:,.0f}")
    faults += [f"{kind} has failed in the row {label}: {found[kind]['errors']}" for kind in KINDS if found[kind]["errors"]]
    faults += [f"a node had {peak} MiB in the row {label}"] if peak > BUDGET_MIB else []
    return costs


def first_list_ms(cluster: Kahuna) -> float:
    """Restarts the cluster, and lists all sessions."""
    cluster.restart()
    # The first command waits for the leaders and the connections, and passes no session.
    done = cluster.ask("kahuna-cli", "--format", "json", "-e", "scan by prefix compare/", "-e", "scan by prefix sessions/")
    must(done)
    answer = report_of(done)
    if len(answer["items"]) != LASTING_KEYS:
        sys.exit(f"FAILED: the list of sessions has {len(answer['items'])} keys instead of {LASTING_KEYS}")
    return float(answer["elapsed_ms"])


def age_cluster(options: argparse.Namespace, history: str) -> list[str]:
    faults: list[str] = []
    rounds = math.ceil(options.writes / 10 / WRITES_A_ROUND)
    heading(f"tenth (history {history})", *(f"{kind}, µs" for kind in KINDS), "generator, µs", "peak MiB", "disk MB a node")
    with Kahuna(options.build, arguments=("--memory", f"{BUDGET_MIB}MiB", *HISTORIES[history])) as cluster:
        for number in range(LASTING_KEYS):
            must(cluster.ask("kahuna-cli", "-e", f"set sessions/lasting-{number}/key v"))
        young_ms = statistics.median(first_list_ms(cluster) for _ in range(RESTARTS))
        time.sleep(FIRST_REMOVAL_AFTER_S if HISTORIES[history] else 0)
        tenths = [run_rounds(cluster, tenth + 1, tenth * rounds, rounds, faults) for tenth in range(10)]
        cluster.restart()
        run_rounds(cluster, "after a restart", 10 * rounds, 1, faults)
        time.sleep(EXPIRED_AFTER_S)
        old_ms = statistics.median(first_list_ms(cluster) for _ in range(RESTARTS))
    ratios = [last / second for last, second in zip(tenths[-1], tenths[1])]
    row("last / second", *(f"{ratio:.2f}" for ratio in ratios), "", "")
    corrected = {kind: ratio / ratios[-1] for kind, ratio in zip(KINDS, ratios)}
    row("corrected", *(f"{ratio:.2f}" for ratio in corrected.values()), "", "", "")
    row("goal", *(f"{goal}, " + ("met" if corrected[kind] <= goal else f"missed by {corrected[kind] / goal - 1:.0%}")
                  for kind, goal in GOALS.items()), "", "", "")
    # The removal of history counts toward whatever runs meanwhile, and varies more than the reads cost.
    judged = ("set", "enqueue", "dequeue") if HISTORIES[history] else KINDS
    faults += [f"{kind} has become {corrected[kind]:.2f} times as expensive" for kind in judged if corrected[kind] > RATIO_MAX]
    print(f"\nThe first list after a restart took {young_ms:.1f} ms in the young cluster, and {old_ms:.1f} ms in the old one.")
    if old_ms > FIRST_LIST_RATIO_MAX * young_ms:
        faults.append(f"the first list after a restart has become {old_ms / young_ms:.1f} times as slow")
    return [f"with the history {history}, {fault}" for fault in faults]


def age(options: argparse.Namespace) -> None:
    if faults := [fault for history in options.history or HISTORIES for fault in age_cluster(options, history)]:
        sys.exit("\n".join(f"FAILED: {fault}" for fault in faults))
