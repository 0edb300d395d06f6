"""The leader's CPU time for a request, by interface and by thread: what `scripts/scale cores` runs.

The thread with the most time limits a node that has a core for each thread, so its ceiling can be derived on a small machine.
"""

from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import time
from pathlib import Path

from clusters import WARMUP_S, must, report_of, run
from redis_protocol import KahunaRedis
from tables import heading, row
from turns import spread

KEYS = 10_000
ROUNDS = 3
# The value of --partition-threads on such a machine, and the number of clients, each with its own connection.
MACHINES = {"2 cores": (0, 64), "16 cores": (8, 256)}


class AllPorts(KahunaRedis):
    http = True

    def foreign_loads(self, node: int) -> dict[str, list[str]]:
        return {
            "HTTP": [f"{self.build}/httpload", "--speak", "kahuna", "--endpoints", self.http_address(node)],
            "gRPC": [f"{self.build}/etcdload", "--endpoints", self.http_address(node)],
            "Redis": [f"{self.build}/respload", "--endpoints", f"127.0.0.1:{self.ports[f'n{node}']}"],
        }


def thread_times(pid: int) -> dict[tuple[str, str], float]:
    """Returns microseconds, by the name and the number of the thread."""
    return {((task / "comm").read_text().strip(), task.name): int((task / "schedstat").read_text().split()[0]) / 1000
            for task in Path(f"/proc/{pid}/task").iterdir()}


def cost(cluster: AllPorts, interface: str, operation: str, clients: int, seconds: int) -> list[float]:
    """Returns the times of the whole node, the network thread, all partition threads, and the busiest thread with clients' sockets."""
    leader = cluster.leader()
    pid = cluster.processes[leader - 1].pid
    if interface == "native":
        command = cluster.load_command(f"--workload {operation} --key-space {KEYS} --fill no", clients, clients, seconds)
    else:
        told = f"--op {'put' if operation == 'set' else 'get'} --keys {KEYS} --clients {clients} --warmup {WARMUP_S} --duration {seconds}"
        command = cluster.foreign_loads(leader)[interface] + told.split()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as load:
        time.sleep(WARMUP_S)
        began, before = time.monotonic(), thread_times(pid)
        time.sleep(seconds - 0.1)
        elapsed, after = time.monotonic() - began, thread_times(pid)
        output = load.communicate()
    done = subprocess.CompletedProcess(command, load.returncode, *output)
    found = cluster.result_of(done, clients) if interface == "native" else report_of(done)
    if found.get("errors") or found.get("errs") or cluster.leader() != leader:
        sys.exit(f"the {interface} load has met errors, or the leader has changed; repeat the command on a quiet machine")
    requests = elapsed * (found.get("per_second") or found["ops_s"])

    def times(*names: str) -> list[float]:
        return [(after[thread] - before.get(thread, 0)) / requests for thread in after if thread[0].startswith(names)]

    # CAF gives the workers of its scheduler this name.
    return [sum(times("")), max(times("network")), sum(times("caf.multiplexer")), max(times("http", "connections"))]


def cores(options: argparse.Namespace) -> None:
    heading("threads of", "operation", "interface", "whole node, µs", "network thread", "partition threads together",
            "busiest connection or http thread", "whole node over native (lowest … highest)")
    for machine, (threads, clients) in MACHINES.items():
        with AllPorts(options.build, arguments=("--partition-threads", threads)) as cluster:
            cluster.fill(KEYS)
            foreign = cluster.foreign_loads(1)
            for command in foreign.values():
                must(run([*command, "--op", "load", "--total", KEYS, "--clients", 64]))
            for operation in ("get", "set"):
                rounds = [{interface: cost(cluster, interface, operation, clients, options.seconds) for interface in ("native", *foreign)}
                          for _ in range(ROUNDS)]
                for interface in rounds[0]:
                    medians = map(statistics.median, zip(*(one[interface] for one in rounds)))
                    ratios = [one[interface][0] / one["native"][0] for one in rounds]
                    row(machine, operation, interface, *(f"{value:.1f}" for value in medians),
                        f"{statistics.median(ratios):.2f} ({spread(ratios)})")
