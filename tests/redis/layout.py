"""The plan for spread leaders, as core/replica/leaders/layout.cpp makes it. No node reports it, and it changes only with a format level."""

from __future__ import annotations

import collections
import os


def planned_leaders(replicas: list[tuple[int, ...]]) -> list[int]:
    """Gets the numbers of the nodes that hold each partition, and returns the number of each leader."""
    # A bundle is the partitions with the same replicas.
    sizes = collections.Counter(replicas)
    bundles = sorted(sizes, key=lambda nodes: (-sizes[nodes], nodes))
    matched: dict[int, tuple[int, ...]] = {}
    shares: dict[int, collections.Counter] = collections.defaultdict(collections.Counter)  # of each bundle, by node

    def led(node: int) -> int:
        return sum(shares[node].values())

    def match(bundle: tuple[int, ...], tried: set[int]) -> bool:
        for node in bundle:
            if node not in tried:
                tried.add(node)
                if node not in matched or match(matched[node], tried):
                    matched[node] = bundle
                    return True
        return False

    def relieve(first: int) -> bool:
        paths = {first: []}
        for node in (frontier := [first]):
            if led(node) + 2 <= led(first):
                for giver, bundle, taker in paths[node]:
                    shares[giver][bundle] -= 1
                    shares[taker][bundle] += 1
                return True
            for bundle, taker in ((bundle, taker) for bundle in bundles if shares[node][bundle] for taker in bundle):
                if taker not in paths:
                    paths[taker] = [*paths[node], (node, bundle, taker)]
                    frontier.append(taker)
        return False

    unmatched = [bundle for bundle in bundles if not match(bundle, set())]
    for node, bundle in matched.items():
        shares[node][bundle] = sizes[bundle]
    for bundle in unmatched:
        shares[min(bundle, key=led)][bundle] = sizes[bundle]
    while any(map(relieve, sorted(shares))):
        pass
    leaders = {bundle: [node for node in bundle for _ in range(shares[node][bundle])] for bundle in bundles}
    return [leaders[bundle].pop(0) for bundle in replicas]


def is_as_planned(view: dict) -> bool:
    """Whether an answer of /v1/cluster has the planned leaders and logs. Leaders may be even, and still on their way."""
    names = {member["number"]: member["id"] for member in view["members"]}
    replicas = [tuple(sorted(partition["replica_numbers"])) for partition in view["partitions"]]
    logs = list(zip(planned_leaders(replicas), replicas))
    may_share = os.environ.get("KAHUNA_LOGS", "shared") == "shared"
    return all(partition["leader"] == names[log[0]] and (partition.get("log") == "shared") == (may_share and log in logs[:number])
               for number, (partition, log) in enumerate(zip(view["partitions"], logs)))
