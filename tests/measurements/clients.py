"""Loads a cluster through the HTTP API and all clients: what scripts/clients runs.

  soak    all interfaces at once, with transactions and with a new client for each request. Fails if a request is refused, or
          if the nodes' memory grows by more than a tenth in the last third of the time.
  turns   transactions a second of JavaScript and of asyncio, in turns.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from clusters import Kahuna, resident_mb

HERE = Path(__file__).resolve().parent
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(HERE.parents[1] / "client/python")}
GROWTH_MAX = 1.1


class Loads:
    """Starts programs that print one object with `done` and `errors` when their time is over."""

    def __init__(self, options: argparse.Namespace, cluster: Any) -> None:
        self._options = options
        self._cluster = cluster
        self._urls = ",".join(f"http://{cluster.http_address(number)}" for number in (1, 2, 3))

    def start(self, interface: str, work: str, seconds: float) -> subprocess.Popen[str]:
        if (interface, work) == ("cpp", "transactions"):
            command = [f"{self._options.build}/bin/kahuna-bench", "-c", self._cluster.endpoints, "--workload", "transfer"]
            command += ["--concurrency", "4", "--key-space", "1000", "--warmup", "0", "--duration", f"{seconds:.0f}", "--format", "json"]
        elif interface == "javascript":
            command = [self._options.node, str(HERE / "client_load.mjs"), work, self._urls, str(seconds)]
        else:
            where = f"{self._options.build}/bin/kahuna-cli -c {self._cluster.endpoints}" if interface == "cpp" else self._urls
            command = [sys.executable, str(HERE / "client_load.py"), interface, work, where, str(seconds)]
        return subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT)


def result_of(load: subprocess.Popen[str]) -> tuple[int, dict[str, int]]:
    result = json.loads(load.communicate()[0])
    if "done" in result:
        return result["done"], result["errors"]
    (transfers,) = result["operations"]  # of kahuna-bench
    return transfers["count"], transfers["errors"]


def soak(options: argparse.Namespace, cluster: Any) -> bool:
    loads = Loads(options, cluster)
    interfaces = ("http", "python", "asyncio", "javascript", "cpp")
    running = {(one, work): loads.start(one, work, options.seconds) for one in interfaces for work in ("transactions", "new-clients")}
    memory = []
    for step in range(1, 31):
        time.sleep(options.seconds / 30)
        memory.append([resident_mb(node.pid) for node in cluster.processes])
        print(f"after {step * options.seconds / 30:.0f} s the nodes have {', '.join(f'{mb:.0f}' for mb in memory[-1])} MB", flush=True)
    is_good = True
    for (interface, work), load in running.items():
        done, errors = result_of(load)
        print(f"{interface}, {work}: {done:,} done, {done / options.seconds:,.0f} a second, errors: {errors or 'none'}")
        is_good = is_good and done > 0 and not errors
    # Memtables fill and are written out, so single samples differ.
    totals = [sum(sample, 0.0) for sample in memory]
    growth = statistics.mean(totals[25:]) / statistics.mean(totals[15:20])
    print(f"the memory of the last sixth of the time is {growth:.2f} times that of the fourth sixth")
    return is_good and growth <= GROWTH_MAX


def turns(options: argparse.Namespace, cluster: Any) -> bool:
    loads = Loads(options, cluster)
    ratios = []
    for _ in range(options.rounds):
        results = [result_of(loads.start(interface, "transactions", options.seconds)) for interface in ("javascript", "asyncio")]
        if any(errors for _, errors in results):
            sys.exit(f"transactions have failed: {results}")
        javascript, asynchronous = (done / options.seconds for done, _ in results)
        print(f"JavaScript {javascript:,.0f} a second, asyncio {asynchronous:,.0f}", flush=True)
        ratios.append(javascript / asynchronous)
    print(f"JavaScript makes {statistics.median(ratios):.2f} times the transactions of asyncio ({min(ratios):.2f} to {max(ratios):.2f})")
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("soak", "turns"))
    parser.add_argument("--seconds", type=float, help="of the soak (600), or of each turn (3)")
    parser.add_argument("--rounds", type=int, default=7, help="of turns (7)")
    parser.add_argument("--build", default="build/release", help="the build directory (build/release)")
    parser.add_argument("--node", default="node", help="the program that runs JavaScript (node)")
    options = parser.parse_args()
    options.seconds = options.seconds or (600 if options.what == "soak" else 3)
    cluster = Kahuna(options.build)
    cluster.http = True
    with cluster:
        time.sleep(8)  # the leaders gather, and the partitions join one log
        return 0 if (soak if options.what == "soak" else turns)(options, cluster) else 1


if __name__ == "__main__":
    sys.exit(main())
