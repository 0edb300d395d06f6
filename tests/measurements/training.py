"""Runs the loads from which the compiler learns which code is hot (docs/internals/profiling.md, "The optimized build").

  training.py BUILD
  training.py --check-ports
"""

from __future__ import annotations

import contextlib
import os
import sys
from functools import partial
from typing import Callable, Iterator

import figures
from clusters import Kahuna, KahunaHttp, KahunaSecured, Result, etcd_fill, exit_on_signals, peer_load, require_free_ports

KEYS = 20_000
PORTS = 9  # of three nodes with HTTP
# The options of etcdload, beside those that are measured: watches, leases, and values of the sizes that Kubernetes writes.
MORE_OF_ETCD = ["--op told --watchers 4", "--op mutex", "--op leaseput", "--op xfer", "--op cas --vsize 1000"]


def train(name: str, load: Callable[[int], Result]) -> None:
    """`load` takes the seconds to run. It gets more time if the machine has stalled."""
    for seconds in (1, 5, 20):
        result = load(seconds)
        completed = result["per_second"] * seconds
        if completed > result["errors"]:
            return
    sys.exit(f"the load '{name}' has completed {completed:.0f} requests in {seconds} s, and {result['errors']:.0f} have failed")


@contextlib.contextmanager
def recording(cluster: Kahuna) -> Iterator[Kahuna]:
    """A node writes its counters only if it stops in order."""
    with cluster:
        try:
            yield cluster
        finally:
            cluster.stop()
            if any(statuses := [process.returncode for process in cluster.processes]):
                sys.exit(f"the nodes have ended with the statuses {statuses}; the end of their output:\n{cluster.last_output()}")


def use_library(cluster: Kahuna, chosen: list[figures.Figure]) -> None:
    for figure in chosen:
        told = figure.kahuna if "--key-space" in figure.kahuna else f"{figure.kahuna} --key-space {KEYS}"
        train(figure.name, partial(cluster.load, told, figure.clients, figure.connections))


def use_http_port(cluster: Kahuna) -> None:
    def load(program: str, told: str) -> None:
        train(told, partial(peer_load, f"{cluster.build}/{program}", cluster.http_endpoints, f"{told} --keys {KEYS}", 16, 8))

    etcd_fill(cluster.build, cluster.http_endpoints, KEYS)
    for told in [*figures.ETCD.values(), *MORE_OF_ETCD]:
        load("etcdload", told)
    for op in (f"load --total {KEYS} --maxdur 600", "put", "get"):
        load("httpload", f"--speak kahuna --op {op}")


def main() -> None:
    exit_on_signals()
    require_free_ports(range(Kahuna.first_port, Kahuna.first_port + PORTS), "free it, or use scripts/package --quick")
    if (build := sys.argv[1]) == "--check-ports":
        return
    # The builder's own settings, such as certificates, are meant for another cluster.
    for name in [name for name in os.environ if name.startswith("KAHUNA_")]:
        del os.environ[name]
    with recording(KahunaHttp(build)) as plain:
        use_library(plain, [figure for figure in figures.ALL.values() if figure.clients == 64 or figure.name.startswith(("told", "eset"))])
        use_http_port(plain)
    with recording(KahunaSecured(build, arguments=("--memory", "512MiB", "--logs", "own"))) as secured:
        use_library(secured, figures.USUAL)


if __name__ == "__main__":
    main()
