"""The workloads that scripts/compare measures."""

from __future__ import annotations

from typing import Iterator, NamedTuple, Sequence


class Figure(NamedTuple):
    name: str
    etcd: str | None  # the options of etcdload; None: etcd has nothing like it
    kahuna: str  # the options of kahuna-bench
    clients: int
    connections: int
    baseline: str | None = None  # the name of another figure, whose load takes turns with this one

    @property
    def is_set(self) -> bool:
        """These are also measured on the floor, and with one partition, since etcd and the floor have one log each."""
        return self.name.startswith("set")

    @property
    def has_bare_load(self) -> bool:
        """These are measured both by kahunaload, which takes the options of etcdload, and through the library."""
        return self.name.startswith(("set", "get"))

    @property
    def is_for_all_stores(self) -> bool:
        """These are also measured on ZooKeeper and Valkey, whose loads take the options of etcdload."""
        return self.has_bare_load and self.clients == self.connections


def _all() -> Iterator[Figure]:
    for name, etcd in (("set", "--op put"), ("get", "--op get")):
        for clients in (1, 16, 64, 256):
            yield Figure(f"{name} {clients}", etcd, f"--workload {name}", clients, clients)
        for clients in (64, 256):
            yield Figure(f"{name} {clients} over 16", etcd, f"--workload {name}", clients, 16)
    for clients in (64, 256):
        yield Figure(f"mixed 50/50 {clients}", "--op mix --wfrac 0.5", "--workload mixed --read-pct 50", clients, clients)
        yield Figure(f"mixed 95/5 {clients}", "--op mix --wfrac 0.05", "--workload mixed --read-pct 95", clients, clients)
    yield Figure("cas 64", "--op cas", "--workload cas", 64, 64)
    yield Figure("bucket 64", "--op range", "--workload bucket", 64, 64)
    for clients in (1, 64, 256):
        yield Figure(f"rmw {clients}", "--op cas", "--workload rmw", clients, clients)
        yield Figure(f"rmw optimistic {clients}", "--op cas", "--workload rmw --locking optimistic", clients, clients)
        yield Figure(f"transfer {clients}", "--op xfer", "--workload transfer", clients, clients)
        yield Figure(f"transfer optimistic {clients}", "--op xfer", "--workload transfer --locking optimistic", clients, clients)
    yield Figure("rmw hot 64", "--op cas --keys 10", "--workload rmw --key-space 10", 64, 64)
    yield Figure("transfer hot 64", "--op xfer --keys 10", "--workload transfer --key-space 10", 64, 64)
    # etcd cannot add to a value, so its transfer always reads in one request and commits in another.
    yield Figure("transfer once 64", "--op xfer", "--workload transfer-once", 64, 64)
    yield Figure("transfer once hot 64", "--op xfer --keys 10", "--workload transfer-once --key-space 10", 64, 64, "set 64")
    for clients in (1, 64):
        yield Figure(f"lock {clients}", "--op mutex", "--workload lock", clients, clients)
    yield Figure("told 1", "--op told", "--workload told", 1, 1)
    yield Figure("told 1000", "--op told --watchers 1000", "--workload told --watchers 1000", 1, 1)
    yield Figure("add 64", None, "--workload add", 64, 64)
    yield Figure("add one key 64", None, "--workload add --key-space 1", 64, 64)
    yield Figure("limiter one key 64", None, "--workload limiter --key-space 1", 64, 64, "add one key 64")
    yield Figure("eset 256", None, "--workload eset", 256, 256)
    large = "--workload set --value-size 8192 --key-space 20000"
    yield Figure("large 64", "--op put --vsize 8192 --keys 20000", large, 64, 64)
    # These come last, since their keys and sessions expire later, which would be charged to other figures.
    yield Figure("expiring 64", "--op leaseown", "--workload set --expires 600000", 64, 64)
    yield Figure("sessions 10000", None, "--workload sessions", 10_000, 1)


ALL = {figure.name: figure for figure in _all()}

USUAL = [ALL[name] for name in (
    "set 1", "set 64", "set 64 over 16", "get 1", "get 64", "get 64 over 16", "transfer 64", "transfer hot 64", "transfer once 64",
    "transfer once hot 64", "limiter one key 64",
)]

# Over HTTP: the operation of httpload, and the options of kahuna-bench, which uses the C++ client.
HTTP = {"http set 64": ("put", "--workload set"), "http get 64": ("get", "--workload get")}

# Over etcd's protocol, with the same load for both systems: the options of etcdload.
ETCD = {"etcd put": "--op put", "etcd range": "--op get", "etcd txn": "--op cas", "etcd prefix": "--op range"}


def beginning_with(prefixes: Sequence[str]) -> list[Figure]:
    return [figure for figure in ALL.values() if figure.name.startswith(tuple(prefixes))]
