"""Compares Kahuna's Redis port with Valkey or Redis, which has two replicas and syncs each write: `scripts/compare --only redis`."""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from typing import Sequence

from clusters import HTTP_CLIENTS, Kahuna, Result, must, peer_load, require_free_ports, run
from other_stores import Valkey
from turns import Contender, Results, rate_cell, ratio_cell, table, take_turns


class KahunaRedis(Kahuna):
    ports = {"n1": 23883, "n2": 23884, "n3": 23885}

    def arguments_of(self, node: str) -> Sequence[object]:
        require_free_ports([self.ports[node]])
        return [*self.arguments, "--redis", f"127.0.0.1:{self.ports[node]}"]


def compare(build: str, keys: int, rounds: int, seconds: int, stack: ExitStack) -> tuple[str, dict[str, Results]]:
    def load(endpoints: str, told: str, connections: int = HTTP_CLIENTS) -> Result:
        return peer_load(f"{build}/respload", endpoints, f"{told} --keys {keys}", HTTP_CLIENTS, connections, seconds)

    valkey, kahuna = stack.enter_context(Valkey(build)), stack.enter_context(KahunaRedis(build))
    nodes = [f"127.0.0.1:{port}" for port in kahuna.ports.values()]
    for cluster, endpoint in ((valkey, valkey.endpoints), (kahuna, nodes[0])):
        must(run([f"{build}/respload", "--op", "load", "--total", keys, "--clients", 256, "--conns", 4, "--endpoints", endpoint]))
        cluster.suspend()
    found, rows = {}, []
    for name, told in (("SET", "--op put"), ("GET", "--op get")):
        found[name] = results = take_turns(name, {
            "valkey": Contender(valkey, partial(valkey.load, f"{told} --keys {keys}", HTTP_CLIENTS, HTTP_CLIENTS, seconds)),
            "kahuna": Contender(kahuna, partial(load, nodes[0], told)),
            "all nodes": Contender(kahuna, partial(load, ",".join(nodes), told)),
            "pipeline": Contender(kahuna, partial(load, nodes[0], told, 1)),
        }, rounds)
        mine, theirs = results["kahuna"], results["valkey"]
        rows.append([name, rate_cell(mine), rate_cell(theirs), ratio_cell(mine, theirs), ratio_cell(results["all nodes"], theirs),
                     ratio_cell(results["pipeline"], mine)])
    return table(["64 clients", "Kahuna /s (p50, p99 ms)", "peer /s (p50, p99 ms)", "times the peer", "the same at all nodes",
                  "one connection, of 64"], rows), found
