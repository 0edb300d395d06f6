"""Counts the network round trips of one client's request. This is the part `trips` of scripts/scale.

A set is the yardstick. It takes two round trips: one from the client to the leader, and one from the leader to a follower. Syncs and CPU
time blur the count, so a longer delay gives a more exact one.
"""

from __future__ import annotations

import argparse
import statistics
import sys

from clusters import KahunaHttp, Result, require_programs, wait_until_settled
from network import DelayedNetwork
from tables import heading, row
from turns import median, ratio_cell, ratios, spread

# With this number, each partition has its own leader, and the two accounts are in different partitions.
PARTITIONS = 2
OVER_TWO_LOGS = "transfer in one request, over two logs"
REQUESTS = {
    "set": "--workload set",
    "transfer in one request, within one bucket": "--workload transfer-once --accounts bucket",
    OVER_TWO_LOGS: "--workload transfer-once",
}


def time_request(cluster: KahunaHttp, request: str, options: argparse.Namespace) -> Result:
    # The pause keeps a transfer from waiting for the locks of the one before it.
    rate = max(1, int(1 / (24 * options.delay + 0.03)))
    before = cluster.partitions()
    result = cluster.load(f"{REQUESTS[request]} --key-space 2 --rate {rate}", 1, 1, options.seconds)
    after = cluster.partitions()
    if result["errors"] or not result["p50"] or [p["term"] for p in before] != [p["term"] for p in after]:
        sys.exit(f"{request}: requests have failed, or a leader has changed; repeat the command on a quiet machine")
    writers = {new["leader"] for old, new in zip(before, after)
               if new["commit_index"] - old["commit_index"] >= result["per_second"] * options.seconds / 2}
    if request == OVER_TWO_LOGS and len(writers) < 2:
        sys.exit("the two accounts have the same leader, so a transfer over two logs cannot be measured")
    return result


def trips(options: argparse.Namespace) -> None:
    require_programs(options.build, "bin/kahuna-node", "bin/kahuna-cli", "bin/kahuna-bench")
    network = DelayedNetwork(options.delay)
    with KahunaHttp(options.build, arguments=("--partitions", PARTITIONS, "--election-timeout", "3s"), network=network) as cluster:
        cluster.spread_leaders()
        wait_until_settled([cluster])
        results: dict[str, list[Result]] = {request: [] for request in REQUESTS}
        for request in [*REQUESTS] * options.rounds:
            results[request].append(time_request(cluster, request, options))
    heading("request", "p50, ms", "over an idle round trip", "over a set", "round trips between nodes, if a set takes one")
    for request, found in results.items():
        between_nodes = [2 * ratio - 1 for ratio in ratios(found, results["set"], "p50")]
        row(request, f"{median(found, 'p50'):.2f}", f"{median(found, 'p50') / 1000 / network.round_trip_s:.2f}",
            ratio_cell(found, results["set"], "p50"), f"{statistics.median(between_nodes):.2f} ({spread(between_nodes)})")
    print(f"\nMeasured {network.describe()}. Only the last column leaves out the client's own round trip.")
