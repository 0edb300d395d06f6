"""Compares Kahuna's Redis port with Valkey or Redis, which has two replicas and syncs each write: `scripts/compare --only redis`."""

from __future__ import annotations

import itertools
from contextlib import ExitStack
from functools import partial
from typing import Sequence

from clusters import HTTP_CLIENTS, KEYS, Kahuna, Result, peer_load, require_free_ports
from other_stores import Valkey
from turns import Contender, Results, rate_cell, ratio_cell, table, take_turns, warmed

# The option of kahunaload for the keys that the Redis port serves.
REDIS_KEYS = "--prefix redis0:"


class KahunaRedis(Kahuna):
    ports = {"n1": 23883, "n2": 23884, "n3": 23885}

    def arguments_of(self, node: str) -> Sequence[object]:
        require_free_ports([self.ports[node]])
        return [*self.arguments, "--redis", f"127.0.0.1:{self.ports[node]}"]

    def redis_load(self, told: str, clients: int, connections: int, seconds: int, at_all_nodes: bool = False) -> Result:
        """Asks the leader, as Valkey's load asks its primary."""
        ports = self.ports.values() if at_all_nodes else [self.ports[f"n{self.leader()}"]]
        endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
        return peer_load(f"{self.build}/respload", endpoints, f"{told} --pids {self.pids()}", clients, connections, seconds)


def compare(build: str, rounds: int, seconds: int, stack: ExitStack) -> tuple[str, dict[str, Results]]:
    def load(told: str, connections: int = HTTP_CLIENTS, at_all_nodes: bool = False) -> Contender:
        return warmed(kahuna, partial(kahuna.redis_load, told, HTTP_CLIENTS, connections, seconds, at_all_nodes), REDIS_KEYS)

    valkey, kahuna = stack.enter_context(Valkey(build)), stack.enter_context(KahunaRedis(build))
    valkey.fill(KEYS)
    valkey.suspend()
    kahuna.pass_over("load", KEYS, REDIS_KEYS)
    kahuna.suspend()
    found, rows = {}, []
    for name, told in (("SET", "--op put"), ("GET", "--op get")):
        found[name] = results = take_turns(name, {
            "valkey": Contender(valkey, partial(valkey.load, told, HTTP_CLIENTS, HTTP_CLIENTS, seconds)),
            "kahuna": load(told),
            "all nodes": load(told, at_all_nodes=True),
            "pipeline": load(told, connections=1),
        }, rounds)
        mine, theirs = results["kahuna"], results["valkey"]
        rows.append([name, rate_cell(mine), rate_cell(theirs), ratio_cell(mine, theirs), ratio_cell(results["all nodes"], theirs),
                     ratio_cell(results["pipeline"], mine)])
    return table(["64 clients", "Kahuna /s (p50, p99 ms)", "peer /s (p50, p99 ms)", "times the peer", "the same at all nodes",
                  "one connection, of 64"], rows), found


def compare_messages(build: str, rounds: int, seconds: int, stack: ExitStack) -> tuple[str, dict[str, Results]]:
    """The publishers use the leader, and the subscribers all nodes. Valkey neither stores a message nor waits for its replicas."""
    def load(ports: Sequence[int], subscribers: int, connections: int) -> Result:
        endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
        return peer_load(f"{build}/channelload", endpoints, f"--subscribers {subscribers}", HTTP_CLIENTS, connections, seconds)

    def load_kahuna(subscribers: int, connections: int) -> Result:
        leader = kahuna.ports[f"n{kahuna.leader()}"]
        return load(sorted(kahuna.ports.values(), key=lambda port: port != leader), subscribers, connections)

    valkey, kahuna = stack.enter_context(Valkey(build)), stack.enter_context(KahunaRedis(build))
    valkey.suspend()
    kahuna.suspend()
    found, rows = {}, []
    for subscribers, connections in itertools.product((1, 100, 5000), (HTTP_CLIENTS, 1)):
        name = f"{subscribers:,}, {connections}"
        found[name] = results = take_turns(name, {
            "valkey": Contender(valkey, partial(load, valkey.ports, subscribers, connections)),
            "kahuna": Contender(kahuna, partial(load_kahuna, subscribers, connections)),
        }, rounds)
        rows.append([name, rate_cell(results["kahuna"]), rate_cell(results["valkey"]), ratio_cell(results["kahuna"], results["valkey"])])
    return table(["subscribers, connections of 64 publishers", "Kahuna's deliveries /s (p50, p99 ms)", "peer's", "times the peer"],
                 rows), found
