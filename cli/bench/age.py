"""Measures whether a cluster slows down or grows as it ages. This is the part `age` of scripts/scale.

Three nodes with the smallest memory budget run the workload `age` of kahuna-bench, in ten equal parts. The cluster is then
restarted, and runs one more round. The run is made with the history kept, and with the history limited.

The time of flushes and compactions counts toward the writes.
The load generator does the same work in each tenth. If its own CPU time changes, so has the speed of the machine.
"""

from __future__ import annotations

import argparse
import math
import re
import subprocess
import sys
from pathlib import Path

from clusters import Kahuna, directory_mb, report_of
from tables import heading, row

BUDGET_MIB, WRITES_A_ROUND, CLIENTS = 256, 40_000, 64
# The CPU time of each kind of operation in the last tenth, compared with the second tenth.
RATIO_MAX = 1.3
KINDS = ("set", "get present", "get absent", "list", "enqueue", "dequeue")
HISTORIES = {"kept": (), "limited": ("--history-max-revisions", "2", "--history-max-age", "1m")}


def peak_mib(cluster: Kahuna) -> int:
    statuses = "".join(Path(f"/proc/{process.pid}/status").read_text() for process in cluster.processes)
    return max(int(kib) for kib in re.findall(r"VmHWM:\s*(\d+)", statuses)) >> 10


def run_rounds(cluster: Kahuna, label: object, first: int, count: int, faults: list[str]) -> list[float]:
    """Prints a row, and returns the CPU time of all nodes for one operation of each kind, and then the generator's for a write."""
    command = cluster.command("kahuna-bench", "--workload", "age", "--first-round", first, "--rounds", count, "--concurrency", CLIENTS,
                              "--format", "json", "--pids", ",".join(str(process.pid) for process in cluster.processes))
    report = report_of(subprocess.run(command, capture_output=True, text=True))
    found = {one["op"]: one for one in report["operations"]}
    costs = [1e6 * found[kind].get("nodes_cpu_s", 0) / max(found[kind]["count"], 1) for kind in KINDS]
    costs.append(1e6 * report["client_cpu_cores"] * report["duration_s"] / (count * WRITES_A_ROUND))
    peak = peak_mib(cluster)
    row(label, *(f"{cost:.0f}" for cost in costs), peak, f"{directory_mb(cluster.directory) / cluster.nodes:,.0f}")
    faults += [f"{kind} has failed in the row {label}: {found[kind]['errors']}" for kind in KINDS if found[kind]["errors"]]
    faults += [f"a node had {peak} MiB in the row {label}"] if peak > BUDGET_MIB else []
    return costs


def age_cluster(options: argparse.Namespace, history: str) -> list[str]:
    faults: list[str] = []
    rounds = math.ceil(options.writes / 10 / WRITES_A_ROUND)
    heading(f"tenth (history {history})", *(f"{kind}, µs" for kind in KINDS), "generator, µs", "peak MiB", "disk MB a node")
    with Kahuna(options.build, arguments=("--memory", f"{BUDGET_MIB}MiB", *HISTORIES[history])) as cluster:
        tenths = [run_rounds(cluster, tenth + 1, tenth * rounds, rounds, faults) for tenth in range(10)]
        cluster.restart()
        run_rounds(cluster, "after a restart", 10 * rounds, 1, faults)
    ratios = [last / second for last, second in zip(tenths[-1], tenths[1])]
    row("last / second", *(f"{ratio:.2f}" for ratio in ratios), "", "")
    faults += [f"{kind} has become {ratio:.2f} times as expensive" for kind, ratio in zip(KINDS, ratios) if ratio > RATIO_MAX]
    return [f"with the history {history}, {fault}" for fault in faults]


def age(options: argparse.Namespace) -> None:
    if faults := [fault for history in options.history or HISTORIES for fault in age_cluster(options, history)]:
        sys.exit("\n".join(f"FAILED: {fault}" for fault in faults))
