"""Runs the same load on two clusters in turns of a few milliseconds (docs/internals/profiling.md, "Comparing two builds")."""

from __future__ import annotations

import contextlib
import itertools
import os
import signal
import subprocess
import sys
import time
from typing import Any, Iterator, Mapping, Sequence

from clusters import Kahuna, Result
from figures import Figure
from turns import Results

# This is less than a heartbeat interval, so that no node takes another one for dead.
TURN_S = 0.035
LATENESS_MAX_S = 120


@contextlib.contextmanager
def punctual() -> Iterator[None]:
    """Without the right to this priority, the turns are less even."""
    policy, priority = os.sched_getscheduler(0), os.sched_getparam(0)
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    try:
        yield
    finally:
        os.sched_setscheduler(0, policy, priority)


def send(processes: Sequence[subprocess.Popen[Any]], number: int) -> None:
    for process in processes:
        process.send_signal(number)


def one_round(clusters: Sequence[Kahuna], figure: Figure, seconds: int) -> list[Result]:
    """Each load runs for half of the time, so its rate is doubled."""
    with contextlib.ExitStack() as stack:
        loads = []
        groups: list[list[subprocess.Popen[Any]]] = []
        for cluster in clusters:
            command = cluster.load_command(f"{figure.kahuna} --fill no", figure.clients, figure.connections, 2 * seconds)
            load = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
            stack.callback(load.kill)
            stack.callback(send, cluster.processes, signal.SIGCONT)
            loads.append(load)
            groups.append([*cluster.processes, load])
        deadline = time.monotonic() + 2 * seconds + LATENESS_MAX_S
        with punctual():
            for running, waiting in itertools.cycle([groups, groups[::-1]]):
                if all(load.poll() is not None for load in loads):
                    break
                if time.monotonic() > deadline:
                    sys.exit(f"{figure.name}: a load has not ended; measure it without --interleave")
                send(waiting, signal.SIGSTOP)
                send(running, signal.SIGCONT)
                time.sleep(TURN_S)
        results = [cluster.result_of(subprocess.CompletedProcess(load.args, load.returncode, *load.communicate()), figure.clients)
                   for cluster, load in zip(clusters, loads)]
    return [{**result, "per_second": 2 * result["per_second"]} for result in results]


def interleave(name: str, clusters: Mapping[str, Kahuna], figure: Figure, seconds: int, rounds: int) -> Results:
    """The two clusters are suspended before and afterwards."""
    results: Results = {system: [] for system in clusters}
    order = [*clusters]
    with contextlib.ExitStack() as stack:
        for cluster in clusters.values():
            cluster.resume()
            stack.callback(cluster.suspend)
            cluster.load(figure.kahuna, figure.clients, figure.connections, 1)  # writes the keys that the workload needs
        for _ in range(rounds):
            for system, result in zip(order, one_round([clusters[system] for system in order], figure, seconds)):
                results[system].append(result)
                errors = f"  {result['errors']} errors" if result["errors"] else ""
                print(f"{system:12} {name:26} {result['per_second']:10.0f} /s{errors}", file=sys.stderr, flush=True)
            order.reverse()
    return results
