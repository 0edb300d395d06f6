"""Goes through the tables of size, nesting and rate in the manual, on each interface that a row names.

Just below a limit the request must succeed. Above it, the refusal must come within a second of the end of sending, and must
contain one of the row's texts in REFUSALS. Tests are named after their rows, so `-k note_of_a_lock` runs one row.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import json
import re
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Callable

import messages as m
from callers import (CALLERS, Answer, Caller, Etcd, EtcdGrpc, Http, Native, Original, OriginalGrpc, Redis, answer_of_grpc, answer_of_http,
                     succeeds)
from nodes import KIB, MIB, SOURCE, Cluster, wait_for
from timing import time_limit
from wire import Http2, ask_http, connect, fields_of, framed, http_request, to_json, to_protobuf

SECTIONS = ("Size", "Nesting", "Rate")
REFUSAL_SECONDS = 1.0
# Sixty-four of these stay just below 64 MiB together with their keys, and sixty-five exceed it.
LARGE = b"x" * (MIB - 2 * KIB)
numbers = itertools.count(1)

# The refusal for each row must contain one of these texts.
REFUSALS = {
    # Keys, locks and sessions
    "Name of a key": ["at most 4096", "etcdserver: request is too large"],
    "Prefix of a list": ["at most 4096"],
    "Value": ["at most 1048576", "longer than 1048576 bytes"],
    "Value to compare with": ["at most 1048576"],
    "Expiry": ["3155760000000"],
    "`limit` of a list": ["4294967295"],
    "Timeout of a request": ["60s"],
    "Subjects of a watch": ["at most 16"],
    "Name of a lock": ["at most 4096"],
    "Note of a lock": ["at most 1024"],
    "Holders of a lock": ["1024"],
    "Delay of a lock": ["0 to 600000"],
    "Wait for a lock in one request": ["at most 50s"],
    "TTL of a session": ["1000 to 600000", "1s to 10m"],
    "Keys and locks of a session": ["10000 keys and locks"],
    "Names of a session's keys and locks": ["a MiB of their names"],
    "Name of a user or role": ["64"],
    "Line of the shell": ["longer than 67108864 bytes"],
    # Transactions
    "Timeout of a transaction": ["600000", "1ms to 10m"],
    "Keys and buckets of a transaction": ["at most 10000 keys"],
    "Names of a transaction's keys": ["at most 1048576 bytes together"],
    "Reads of a transaction": ["at most 67108864 bytes"],
    "Writes of a transaction": ["at most 2097152 bytes"],
    "Operations in one request": ["10,000 at most"],
    # Scripts
    "Text of a script": ["65536"],
    "Parameters of a script": ["256"],
    "Keys and buckets of a script": ["256"],
    "Steps of a script": ["steps"],
    "Memory of a script": ["memory"],
    "Elements of an array in a script": ["elements"],
    "Result of a script": ["result"],
    # Results
    "List in one answer": ["64 MiB"],
    "Sorted range of etcd": ["64 MiB"],
    "History in one answer": ["64 MiB"],
    "Result of `/v1/command`": ["64 MiB"],
    "Results of one transaction request": ["64 MiB"],
    "Values of a call for many keys": ["64 MiB"],
    # The protocols of etcd and the original
    "Request of etcd": ["etcdserver: request is too large"],
    "Operations of a `Txn`": ["etcdserver: too many operations in txn request"],
    "Comparisons and operations of a `Txn` with its inner ones":
        ["etcdserver: too many operations in txn request", "more than 16,384 items"],
    "Answer to a `Txn`, `Put` or `DeleteRange`": ["other calls 4 MiB"],
    "Keys that a `Txn` or `DeleteRange` examines": ["etcdserver: request is too large", "the answer is too large"],
    "Bytes that a `Txn` examines": ["etcdserver: request is too large", "the answer is too large"],
    "Changes of one request": ["etcdserver: request is too large"],
    "Values that `ignore_value` writes again": ["etcdserver: request is too large"],
    "TTL of a lease": ["etcdserver: too large lease TTL"],
    "Watches of a stream": ["etcdserver: too many requests"],
    "Messages in the body of a stream": ["more than 8,192 messages"],
    "Items of a call for many keys": ["20,000 at most"],
    "Answer in a stream of calls": ["type 100"],
    "Name of a sequence": ["1 to 1024 bytes"],
    "Idempotency key of a sequence": ["at most 1024 bytes"],
    "Values of one reservation": ["1 to 2147483647"],
    # The Redis port
    "Arguments of a command": ["at most 20001 arguments"],
    "Bytes of a command": ["longer than 2097152 bytes"],
    "Command before the login": ["longer than 16384 bytes"],
    "Commands in `MULTI`": ["at most 10000 commands"],
    "Bytes in `MULTI`": ["2097152 bytes"],
    "Reply to `MGET`": ["64 MiB"],
    "Watched keys": ["at most 10000 keys"],
    "Names of watched keys": ["1 MiB of names"],
    "Reply to a command or `EXEC`": ["at most 2097152 bytes"],
    "Pattern": ["at most 256 bytes"],
    "Name of a channel": ["at most 1024 bytes"],
    "Message": ["at most 1048576"],
    "Hash": ["at most 1048576"],
    "Fields of a hash": ["at most 10000 fields"],
    "Text of a Lua script": ["at most 16384"],
    "Keys of a Lua script": ["at most 256 keys"],
    "Steps of a Lua script": ["more than 1000000 steps"],
    "Memory of a Lua script": ["16 MiB of memory"],
    "String in a Lua script": ["longer than a value may be"],
    "Result of a Lua script": ["more than 1048576 bytes"],
    "Elements of a Lua script's result": ["more than 100000 elements"],
    "Results of `unpack`": ["at most 8000"],
    # The http port
    "Head of a request": ["longer than 16384 bytes"],
    "Fields of a head": ["more than 100 header fields"],
    "Body of a transaction or command": ["longer than 6640984 bytes"],
    "Body of a request of etcd": ["longer than 2446680 bytes"],
    "Body of a request of the original": ["longer than 3844784 bytes"],
    "Body of a login": ["longer than 16384 bytes", "etcdserver: request is too large"],
    "Head of a gRPC call": ["RST_STREAM ENHANCE_YOUR_CALM"],
    "gRPC message": ["etcdserver: request is too large"],
    "Open calls of a connection": ["RST_STREAM REFUSED_STREAM", "GOAWAY PROTOCOL_ERROR"],
    # Nesting
    "Lists and objects in JSON": ["more than 1000 lists or objects are nested"],
    "Blocks and expressions in a script": ["256"],
    "Tables in a Lua script's result": ["more than 256 levels"],
    "`Txn` within `Txn`": ["etcdserver: too many operations in txn request"],
    "Messages within messages": ["more than 300 messages are nested", "etcdserver: too many operations in txn request"],
    # Rate
    "Requests of a user": ["has exceeded its limit of", "etcdserver: too many requests"],
    "Bytes of a user": ["has exceeded its limit of", "etcdserver: too many requests"],
    "Wrong passwords for a user": ["too many logins", "etcdserver: authentication failed"],
    "Cancelled calls of a connection": ["GOAWAY"],
}


@dataclass
class Row:
    section: str
    item: str
    limit: str
    callers: list[type]
    refusals: list[str]


def read_rows(page: str, sections: dict[str, str]) -> list[Row]:
    """`sections` maps the headings whose tables are read to the sections of this test."""
    rows, section, heading = [], None, ""
    for line in (SOURCE / page).read_text().splitlines():
        if line.startswith("## "):
            section = sections.get(line[3:])
        if not line.startswith("|"):
            heading = ""
        elif not heading:
            heading = line
        elif section and "| Limit |" in heading and not line.startswith("| ---"):
            item, limit, interfaces = (cell.strip() for cell in line.strip("|").split("|"))
            callers = []
            for name in interfaces.split(", "):
                named = [caller for caller in CALLERS if name in ("all", caller.name, *caller.name.split())]
                assert named, f"the row '{item}' names the unknown interface '{name}'"
                callers += named
            rows.append(Row(section, item, limit, callers, REFUSALS.get(item, [])))
    return rows


@dataclass
class Case:
    limit: str  # as the row must state it
    run: Callable[[Trial, Caller], None]
    is_secured: bool


CASES: dict[str, Case] = {}


def case(item: str, limit: str, is_secured: bool = False):
    return lambda run: CASES.setdefault(item, Case(limit, run, is_secured)).run


def simple_case(item: str, limit: str, value: int, ask: Callable[[Caller, int], Answer], **options: bool) -> None:
    case(item, limit)(lambda trial, caller: trial.check(lambda amount: ask(caller, amount), value, **options))


@functools.lru_cache(maxsize=None)
def cluster_for(is_secured: bool) -> Cluster:
    # A result of 64 MiB needs a budget of 2 GiB.
    cluster = Cluster(1, ["--partitions", "2"], memory=(512 if is_secured else 2048) * MIB, is_secured=is_secured, has_redis=True)
    unittest.addModuleCleanup(cluster.end)
    return cluster


def fresh(name: str = "k") -> str:
    return f"{name}{next(numbers)}"


class Trial(unittest.TestCase):
    row: Row
    caller: Caller

    def go_through(self, row: Row, kind: type) -> None:
        self.assertIn(row.item, CASES, "the row has no case")
        cluster = cluster_for(CASES[row.item].is_secured)
        self.row, self.caller = row, self.open(kind, cluster)
        CASES[row.item].run(self, self.caller)
        self.assertEqual(cluster.faults(), [])

    def open(self, kind: type, cluster: Cluster, *login: str) -> Caller:
        caller = kind(cluster, *login)
        self.addCleanup(caller.close)
        return caller

    def new_user(self) -> Caller:
        """Returns a caller of the interface under test."""
        name, cluster = fresh("user"), self.caller.cluster
        return self.open(type(self.caller), cluster, name, cluster.add_user(name))

    def refused(self, answer: Answer, further_seconds: float = 0) -> None:
        self.assertFalse(answer.is_ok, f"the request above the limit has succeeded: {answer.text}")
        # The original's messages for gRPC have no field for a reason.
        types = ["type 101"] if self.row.section == "Rate" else ["type 100", "type 3"]
        is_mute = isinstance(self.caller, OriginalGrpc) and answer.text in types
        self.assertTrue(is_mute or any(text in answer.text for text in self.row.refusals),
                        f"the refusal has none of {self.row.refusals}: {answer.text}")
        self.assertLess(answer.seconds, time_limit(REFUSAL_SECONDS + further_seconds), f"the refusal came late: {answer.text}")

    def check(self, ask: Callable[[int], Answer], limit: int, is_counted: bool = False) -> None:
        """`is_counted`: the node finds the excess only by doing the work, so the second is added to the time of the legal request."""
        legal = succeeds(ask(limit))
        self.refused(ask(limit + 1), legal.seconds if is_counted else 0)


def in_parallel(ask: Callable[[object], Answer], items) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda item: succeeds(ask(item)), items))


def padded(start: str, size: int) -> str:
    return start.ljust(size, "x")


@functools.lru_cache(maxsize=None)
def large_keys(is_etcd: bool) -> list[str]:
    """Writes 65 large keys. The prefix large/a selects the first 64 of them."""
    keys = [f"large/a{number:02}" for number in range(64)] + ["large/b"]
    writer = (EtcdGrpc if is_etcd else Http)(cluster_for(False))
    in_parallel(lambda key: writer.set(key, LARGE), keys)
    return keys


def large_prefix(caller: Caller, count: int) -> str:
    large_keys(isinstance(caller, Etcd))
    return "large/a" if count == 64 else "large/"


@functools.lru_cache(maxsize=None)
def thousand_etcd_keys() -> str:
    for first in range(0, 1000, 125):
        succeeds(EtcdGrpc(cluster_for(False)).ask(m.etcd_txn([m.etcd_put(f"small/{first + at:03}", b"v") for at in range(125)])))
    return "small/"


# Keys, locks and sessions

simple_case("Name of a key", "4,096 bytes", 4096, lambda caller, size: caller.set(padded("k", size - len(caller.key_prefix))))
simple_case("Prefix of a list", "4,096 bytes", 4096, lambda caller, size: caller.list(padded("p", size)))
simple_case("Value", "1 MiB", MIB, lambda caller, size: caller.set("value", b"x" * size))
simple_case("Expiry", "3,155,760,000,000 ms", 3_155_760_000_000, lambda caller, ms: caller.set("expiring", expires_ms=ms))
simple_case("`limit` of a list", "4,294,967,295", 2**32 - 1, lambda caller, limit: caller.list("none", limit=limit))
simple_case("Timeout of a request", "60 s", 60_000, lambda caller, ms: caller.set("k", timeout=ms))
simple_case("Name of a lock", "4,096 bytes", 4096, lambda caller, size: caller.lock(padded(fresh(), size)))
simple_case("Note of a lock", "1,024 bytes", 1024, lambda caller, size: caller.lock(fresh(), note="n" * size))
simple_case("Holders of a lock", "1,024", 1024, lambda caller, count: caller.lock(fresh(), of=count))
simple_case("Delay of a lock", "10 min", 600_000, lambda caller, ms: caller.lock(fresh(), delay=ms))
simple_case("Wait for a lock in one request", "50 s", 50_000, lambda caller, ms: caller.lock(fresh(), wait=ms))
simple_case("Subjects of a watch", "16", 16,
            lambda caller, count: caller.ask("GET", "/v1/watch?for=1ms" + "".join(f"&key=k{number}" for number in range(count))))


@case("Value to compare with", "1 MiB")
def compared_value(trial: Trial, caller: Caller) -> None:
    def ask(size: int) -> Answer:
        if isinstance(caller, Native):
            return caller.ask("set", "compared", "v", "cmp", "x" * size)
        if isinstance(caller, Http):
            return caller.transaction([{"op": "set", "key": "compared", "value": "v", "cmp": "x" * size}])
        return caller.ask(m.original_set("compared", b"v", compared=b"x" * size))

    succeeds(Http(caller.cluster).set("compared", b"x" * MIB))
    trial.check(ask, MIB)


@case("TTL of a session", "10 min")
def session_ttl(trial: Trial, caller: Caller) -> None:
    def ask(ms: int) -> Answer:
        if isinstance(caller, Native):
            return trial.open(Native, caller.cluster).ask("session", ms)
        return caller.ask("POST", "/v1/sessions", ttl=ms)

    trial.check(ask, 600_000)


def fill_session(trial: Trial, caller: Caller, count: int, name_bytes: int) -> None:
    bucket = fresh("session")
    *keys, excess = (padded(f"{bucket}/{number}-", name_bytes) for number in range(count + 1))
    if isinstance(caller, Native):
        succeeds(caller.ask("session", "10m"))
        succeeds(caller.ask_all([["set", key, "v", "session"] for key in keys]))
        return trial.refused(caller.ask("set", excess, "v", "session"))
    session = succeeds(caller.ask("POST", "/v1/sessions", ttl="10m")).fields["session"]
    in_parallel(lambda key: caller.set(key, session=session), keys)
    trial.refused(caller.set(excess, session=session))


case("Keys and locks of a session", "10,000")(lambda trial, caller: fill_session(trial, caller, 10_000, 0))
case("Names of a session's keys and locks", "1 MiB")(lambda trial, caller: fill_session(trial, caller, 256, 4096))


@case("Name of a user or role", "64 bytes", is_secured=True)
def user_name(trial: Trial, caller: Caller) -> None:
    trial.check(lambda size: caller.ask("role", "add", padded(fresh("role"), size)), 64)


@case("Line of the shell", "64 MiB")
def shell_line(trial: Trial, caller: Native) -> None:
    trial.check(lambda size: caller.lines([padded("get k #", size)]), 64 * MIB)


# Transactions

def fill_original_transaction(trial: Trial, caller: Original, legal: list[dict], excess: dict) -> None:
    def call_of(operations: list[dict]) -> m.Call:
        if operations[0]["op"] == "set":
            return m.original_set(operations[0]["key"], operations[0]["value"].encode())
        many = m.original_get_many if operations[0]["op"] == "get" else m.original_exists_many
        return many([operation["key"] for operation in operations])

    ask, per_call = caller.begin(), 500 if excess["op"] == "exists" else 1
    for at in range(0, len(legal), per_call):
        succeeds(ask(call_of(legal[at:at + per_call])))
    trial.refused(ask(call_of([excess])))
    succeeds(ask(m.original_rollback()))


def fill_transaction(trial: Trial, caller: Caller, legal: list[dict], excess: dict, per_request: int) -> None:
    """The operations of `legal` must succeed, and `excess` must be refused in the same transaction."""
    if isinstance(caller, Native):
        succeeds(caller.lines(["begin locking=optimistic timeout=5m"]))
        succeeds(caller.ask_all([list(operation.values()) for operation in legal]))
        trial.refused(caller.ask(*excess.values()))
        succeeds(caller.ask("rollback"))
        return
    if isinstance(caller, Original):
        return fill_original_transaction(trial, caller, legal, excess)
    state: dict = {"locking": "optimistic"}
    for at in range(0, len(legal), per_request):
        answer = succeeds(caller.transaction(legal[at:at + per_request], commit=False, **state))
        state = {"transaction": re.search(r'"transaction":"([^"]+)"', answer.text)[1]}
    trial.refused(caller.transaction([excess], commit=False, **state))
    caller.transaction([], rollback=True, **state)


def touch_keys(trial: Trial, caller: Caller, count: int, name_bytes: int) -> None:
    if isinstance(caller, Redis):
        return trial.check(lambda amount: caller.transaction([["EXISTS", *redis_keys(amount, name_bytes)]]), count, is_counted=True)
    *legal, excess = ({"op": "exists", "key": padded(f"absent/{number}-", name_bytes)} for number in range(count + 1))
    fill_transaction(trial, caller, legal, excess, count)


case("Keys and buckets of a transaction", "10,000")(lambda trial, caller: touch_keys(trial, caller, 10_000, 0))
case("Names of a transaction's keys", "1 MiB")(lambda trial, caller: touch_keys(trial, caller, 256, 4096))
simple_case("Operations in one request", "10,000", 10_000,
            lambda caller, count: caller.transaction([{"op": "exists", "key": "k"}] * count))


def doubled(times: int) -> str:
    return f"LET s = 'x' FOR i IN 1..{times} DO LET s = concat(s, s) END "


simple_case("Text of a script", "64 KiB", 64 * KIB, lambda caller, size: caller.script("RETURN 1".ljust(size)))
simple_case("Parameters of a script", "256", 256,
            lambda caller, count: caller.script("RETURN 1", **{f"p{number}": "v" for number in range(count)}))
simple_case("Keys and buckets of a script", "256", 256,
            lambda caller, count: caller.script(" ".join(f"GET k{number}" for number in range(count))))
simple_case("Elements of an array in a script", "100,000", 100_000, lambda caller, count: caller.script(f"RETURN count(1..{count})"))
simple_case("Result of a script", "1 MiB", MIB, lambda caller, size: caller.script(f"{doubled(20)} RETURN substring(s, 0, {size - 8})"))
simple_case("Blocks and expressions in a script", "256 levels", 256,
            lambda caller, depth: caller.script(f"RETURN {'(' * depth}1{')' * depth}"))


@case("Steps of a script", "1,000,000")
def script_steps(trial: Trial, caller: Caller) -> None:
    # Copying 1 MiB takes 17 steps for each KiB, and making it takes twice as many.
    trial.check(lambda copies: caller.script(f"{doubled(20)} FOR i IN 1..{copies} DO LET copy = concat(s, 'x') END RETURN 1"), 55)


@case("Memory of a script", "16 MiB")
def script_memory(trial: Trial, caller: Caller) -> None:
    def ask(count: int) -> Answer:
        return caller.script(doubled(20) + " ".join(f"LET copy{number} = concat(s, 'x')" for number in range(count - 1)) + " RETURN 1")

    trial.check(ask, 15)


@case("Timeout of a transaction", "10 min")
def transaction_timeout(trial: Trial, caller: Caller) -> None:
    def ask(ms: int) -> Answer:
        if isinstance(caller, Native):
            return caller.lines([f"begin timeout={ms}", "rollback"])
        return caller.transaction([{"op": "exists", "key": "k"}], timeout=ms)

    trial.check(ask, 600_000)


@case("Reads of a transaction", "64 MiB")
def transaction_reads(trial: Trial, caller: Caller) -> None:
    if isinstance(caller, Redis):
        keys = redis_keys(65, start="large")
        succeeds(caller.ask_all([["SET", key, LARGE] for key in keys]))
        return trial.check(lambda count: caller.transaction([["STRLEN", key] for key in keys[:count]]), 64, is_counted=True)
    *legal, excess = ({"op": "get", "key": key} for key in large_keys(False))
    fill_transaction(trial, caller, legal, excess, 8)


@case("Writes of a transaction", "2 MiB")
def transaction_writes(trial: Trial, caller: Caller) -> None:
    if isinstance(caller, Redis):
        keys = redis_keys(3, start="written")
        succeeds(caller.ask_all([["SET", key, LARGE] for key in keys]))
        return trial.check(lambda count: caller.transaction([["EXPIRE", key, 600 * count] for key in keys[:count]]), 2)
    legal = [{"op": "set", "key": key, "value": "x" * (MIB - len(key))} for key in ("written/a", "written/b")]
    fill_transaction(trial, caller, legal, {"op": "set", "key": "written/c", "value": "v"}, 1)


# Results

simple_case("List in one answer", "64 MiB", 64, lambda caller, count: caller.list(large_prefix(caller, count)), is_counted=True)
simple_case("Sorted range of etcd", "64 MiB", 64, is_counted=True,
            ask=lambda caller, count: caller.ask(m.etcd_range(large_prefix(caller, count), True, is_sorted=True)))
simple_case("Result of `/v1/command`", "64 MiB", 64, is_counted=True,
            ask=lambda caller, count: caller.ask("POST", "/v1/command", f"scan by prefix {large_prefix(caller, count)}".encode(),
                                                 timeout="60s"))
simple_case("Results of one transaction request", "64 MiB", 64, is_counted=True,
            ask=lambda caller, count: caller.transaction([{"op": "get", "key": large_keys(False)[0]}] * count))
simple_case("Values of a call for many keys", "64 MiB", 64, is_counted=True,
            ask=lambda caller, count: caller.ask(m.original_get_many(large_keys(False)[:count])))


@case("History in one answer", "64 MiB")
def history(trial: Trial, caller: Http) -> None:
    in_parallel(lambda _: caller.set("changed", LARGE), range(65))
    trial.check(lambda count: caller.ask("GET", "/v1/history/changed", limit=count, timeout="60s"), 64, is_counted=True)


# The protocols of etcd and of the original

simple_case("TTL of a lease", "9,000,000,000 s", 9_000_000_000, lambda caller, ttl: caller.ask(m.etcd_grant(ttl)))
# The key and the tags of the message take 7 bytes.
simple_case("Request of etcd", "1.5 MiB", 3 * MIB // 2, lambda caller, size: caller.set("k", b"x" * (size - 7)), is_counted=True)
simple_case("Operations of a `Txn`", "128", 128, lambda caller, count: caller.ask(m.etcd_txn([caller.small_call] * count)))
simple_case("Answer to a `Txn`, `Put` or `DeleteRange`", "4 MiB", 4,
            lambda caller, count: caller.ask(m.etcd_txn([m.etcd_range(key) for key in large_keys(True)[:count]])))
simple_case("Bytes that a `Txn` examines", "64 MiB", 64, is_counted=True,
            ask=lambda caller, count: caller.ask(m.etcd_txn(compare=[m.etcd_present(key) for key in large_keys(True)[:count]])))
simple_case("Values that `ignore_value` writes again", "3 MiB", 4,
            lambda caller, count: caller.ask(m.etcd_txn([m.etcd_put(key, ignore_value=True) for key in large_keys(True)[:count]])))
simple_case("Items of a call for many keys", "20,000", 20_000,
            lambda caller, count: caller.ask(m.original_get_many([f"absent/{number}" for number in range(count)])))
simple_case("Name of a sequence", "1,024 bytes", 1024, lambda caller, size: caller.ask(m.original_create_sequence(padded(fresh(), size))))
simple_case("Idempotency key of a sequence", "1,024 bytes", 1024,
            lambda caller, size: caller.ask(m.original_reserve(padded(fresh(), 1024), idempotency_key="i" * size)))
simple_case("Values of one reservation", "2,147,483,647", 2**31 - 1, lambda caller, count: caller.ask(m.original_reserve(fresh(), count)))


@case("Answer in a stream of calls", "4 MiB")
def streamed_answer(trial: Trial, caller: OriginalGrpc) -> None:
    def ask(count: int) -> Answer:
        in_parallel(lambda number: caller.set(f"streamed/{number}", LARGE), range(count))
        return caller.ask(m.original_in_stream(11, m.original_bucket("streamed")))

    trial.check(ask, 4)


@case("Keys that a `Txn` or `DeleteRange` examines", "100,000")
def examined_keys(trial: Trial, caller: Etcd) -> None:
    thousand, one = m.etcd_present(thousand_etcd_keys(), True), m.etcd_present("small/000")
    trial.check(lambda count: caller.ask(m.etcd_txn(compare=[thousand] * (count // 1000) + [one] * (count % 1000))), 100_000, True)


@case("Changes of one request", "16 MiB")
def changed_names(trial: Trial, caller: Etcd) -> None:
    def ask(count: int) -> Answer:
        prefix = fresh("doomed") + "/"
        puts = [m.etcd_put(padded(f"{prefix}{number}-", 4096)) for number in range(count)]
        in_parallel(lambda at: EtcdGrpc(caller.cluster).ask(m.etcd_txn(puts[at:at + 128])), range(0, count, 128))
        return caller.ask(m.etcd_delete(prefix))

    trial.check(ask, 16 * MIB // (2 * 4096 + 64), is_counted=True)


@case("Comparisons and operations of a `Txn` with its inner ones", "16,384")
def txn_parts(trial: Trial, caller: Etcd) -> None:
    def ask(count: int) -> Answer:
        # Each of 100 inner transactions has a list of transactions, which have up to 20 comparisons each.
        left, outer = count - 100, []
        for _ in range(100):
            inner = []
            while left and len(inner) < 8:
                comparisons = min(20, left - 1)
                inner.append(m.etcd_txn(compare=[m.etcd_present("none")] * comparisons))
                left -= 1 + comparisons
            outer.append(m.etcd_txn(inner))
        return caller.ask(m.etcd_txn(outer))

    trial.check(ask, 16_384, is_counted=True)


@case("Watches of a stream", "4,096")
def stream_watches(trial: Trial, caller: Etcd) -> None:
    watch = m.etcd_watch("quiet")

    def ask_grpc(count: int) -> Answer:
        with Http2(caller.port) as connection:
            stream = connection.begin(watch.grpc_path)
            connection.send(stream, framed(*[to_protobuf(watch.message)] * count), is_last=False)
            began, reply = time.monotonic(), connection.replies[stream]
            while len(answers := list(reply.messages())) < count and not reply.is_over:
                connection.receive()
        reason = b"".join(text for answer in answers for text in fields_of(answer).get(6, [])).decode()
        return Answer(not reason and not reply.is_over, reason or answer_of_grpc(reply).text, time.monotonic() - began)

    def ask_json(count: int) -> Answer:
        with connect(caller.port) as connection, connection.makefile("rb") as lines:
            connection.sendall(http_request("POST", watch.json_path, to_json(watch.message) * count))
            began = time.monotonic()
            answers = itertools.islice((line for line in lines if line.startswith(b"{")), count)
            refusal = next((line.decode() for line in answers if b"cancel_reason" in line or b'"error"' in line), "")
        return Answer(not refusal, refusal, time.monotonic() - began)

    trial.check(ask_grpc if caller.is_grpc else ask_json, 4096, is_counted=True)


@case("Messages in the body of a stream", "8,192")
def stream_messages(trial: Trial, caller: Etcd) -> None:
    renewal = m.etcd_keep_alive(next(numbers))
    succeeds(caller.ask(m.etcd_grant(600, renewal.message[1, "ID"])))
    trial.check(lambda count: caller.ask(renewal, to_json(renewal.message) * count), 8192)


# The Redis port

def redis_keys(count: int, name_bytes: int = 0, start: str = "absent") -> list[str]:
    return [padded(f"{start}{number}-", name_bytes - len(Redis.key_prefix)) for number in range(count)]


def lua_doubled(times: int) -> str:
    return f"local s = 'x' for i = 1,{times} do s = s..s end "


def lua_filled(count: int, value: str) -> str:
    return f"local t = {{}} for i = 1,{count} do t[i] = {value} end "


simple_case("Arguments of a command", "20,001", 20_001, lambda caller, count: caller.ask("HMGET", "absent", *["f"] * (count - 2)))
simple_case("Bytes of a command", "2 MiB", 2 * MIB,
            lambda caller, size: caller.ask("HMGET", "absent", bytes(size - len("HMGETabsent"))))
simple_case("Commands in `MULTI`", "10,000", 10_000, lambda caller, count: caller.transaction([["EXISTS", "k"]] * count), is_counted=True)
simple_case("Bytes in `MULTI`", "2 MiB", 2 * MIB,
            lambda caller, size: caller.transaction([["SET", "a", bytes(part - len("SETa"))] for part in (MIB, size - MIB)]))
simple_case("Reply to a command or `EXEC`", "2 MiB", 2,
            lambda caller, count: caller.ask_all([["SET", "a", LARGE], ["MULTI"], ["MGET", *["a"] * count], ["EXEC"]]))
simple_case("Reply to `MGET`", "64 MiB", 64, lambda caller, count: caller.ask_all([["SET", "a", LARGE], ["MGET", *["a"] * count]]),
            is_counted=True)
simple_case("Watched keys", "10,000", 10_000, lambda caller, count: caller.ask("WATCH", *redis_keys(count)))
simple_case("Names of watched keys", "1 MiB", 256, lambda caller, count: caller.ask("WATCH", *redis_keys(count, 4096)))
simple_case("Hash", "1 MiB", 0, lambda caller, is_above: caller.ask("HSET", "hash", is_above, bytes(2 * KIB) if is_above else LARGE))
simple_case("Pattern", "256 bytes", 256, lambda caller, size: caller.ask("KEYS", "none" + "?" * size))
simple_case("Name of a channel", "1,024 bytes", 1024, lambda caller, size: caller.ask("PUBLISH", "/" * size, "m"))
simple_case("Message", "1 MiB", MIB - 14, lambda caller, size: caller.ask("PUBLISH", "c", bytes(size)))
simple_case("Text of a Lua script", "16 KiB", 16 * KIB, lambda caller, size: caller.script("return 1".ljust(size)))
simple_case("Keys of a Lua script", "256", 256, lambda caller, count: caller.script("return 1", *redis_keys(count)))
simple_case("Steps of a Lua script", "1,000,000", 99, lambda caller, share: caller.script(f"for i = 1,{share * 10_000} do end"),
            is_counted=True)
simple_case("Memory of a Lua script", "16 MiB", 14, lambda caller, copies: caller.script(lua_doubled(20) + "local c = s..'x' " * copies))
simple_case("String in a Lua script", "1 MiB", 0,
            lambda caller, is_above: caller.script(f"{lua_doubled(20)} return #(s..string.sub(s, 1, {is_above * KIB}))"))
simple_case("Result of a Lua script", "1 MiB", 0,
            lambda caller, is_above: caller.script(f"{lua_doubled(20)} return {{s, string.sub(s, 1, {is_above * KIB})}}"))
simple_case("Elements of a Lua script's result", "100,000", 99, is_counted=True,
            ask=lambda caller, rows: caller.script(lua_filled(1000, "i") + f"return {{{'t,' * rows}}}"))
simple_case("Results of `unpack`", "8,000", 8000, lambda caller, count: caller.script(f"unpack({{}}, 1, {count})"))
simple_case("Tables in a Lua script's result", "256 levels", 256,
            lambda caller, depth: caller.script(f"local t = 1 for i = 1,{depth} do t = {{t}} end return t"))


@case("Fields of a hash", "10,000")
def hash_fields(trial: Trial, caller: Redis) -> None:
    succeeds(caller.ask("HSET", "wide", *(word for field in range(1, 10_000) for word in (field, "v"))))
    trial.check(lambda count: caller.ask("HSET", "wide", count, "v"), 10_000)


@case("Command before the login", "16 KiB", is_secured=True)
def command_before_login(trial: Trial, caller: Redis) -> None:
    user = fresh("user")
    words = ["HELLO", "3", "AUTH", user, caller.cluster.add_user(user), "SETNAME"]
    trial.check(lambda size: trial.open(Redis, caller.cluster).ask(*words, "n" * (size - len("".join(words)))), 16 * KIB)


# The http port

def ask_with_head(caller: Caller, head_for: Callable[[bytes], dict[str, str]]) -> Answer:
    """Sends a small request. `head_for` gets its head so far, and returns further fields."""
    small = caller.small_request if isinstance(caller, Http) else ("POST", caller.small_call.json_path, caller.encode(caller.small_call))
    head = http_request(*small).partition(b"\r\n\r\n")[0] + b"\r\n\r\n"
    return answer_of_http(ask_http(caller.port, http_request(*small, head_for(head))))


simple_case("Head of a request", "16 KiB", 16 * KIB,
            lambda caller, size: ask_with_head(caller, lambda head: {"X": "x" * (size - len(head) - len("X: \r\n"))}))
simple_case("Fields of a head", "100", 100,
            lambda caller, count: ask_with_head(caller, lambda _: {f"X-{number}": "x" for number in range(count - 2)}))
# The other fields of the call have less than 200 bytes.
simple_case("Head of a gRPC call", "32 KiB", 0,
            lambda caller, is_above: caller.ask(caller.small_call, head={"x": "x" * (32 * KIB - (0 if is_above else 200))}))
simple_case("Body of a transaction or command", "6,640,984 bytes", 6_640_984, lambda caller, size: caller.ask(
    "POST", "/v1/transaction", b'{"operations":[{"op":"exists","key":"k"}]}'.ljust(size)))
simple_case("Body of a request of etcd", "2,446,680 bytes", 2_446_680,
            lambda caller, size: caller.ask(caller.small_call, caller.encode(caller.small_call).ljust(size)))
simple_case("Body of a request of the original", "3,844,784 bytes", 3_844_784,
            lambda caller, size: caller.ask(caller.small_call, caller.encode(caller.small_call).ljust(size)))


def with_unknown_field(message: bytes, size: int) -> bytes:
    fields = (to_protobuf({(15, ""): bytes(size - len(message) - tag_bytes)}) for tag_bytes in range(2, 6))
    return message + next(field for field in fields if len(message) + len(field) == size)


@case("gRPC message", "4 MiB")
def grpc_message(trial: Trial, caller: Caller) -> None:
    call = caller.small_call
    trial.check(lambda size: caller.ask(call, with_unknown_field(caller.encode(call), size)), 4 * MIB)


@case("Body of a login", "16 KiB", is_secured=True)
def login_body(trial: Trial, caller: Caller) -> None:
    user = fresh("user")
    secret = caller.cluster.add_user(user)

    def ask(size: int) -> Answer:
        if isinstance(caller, Http):
            return caller.ask("POST", "/v1/login", json.dumps({"user": user, "password": secret}).encode().ljust(size))
        login = m.etcd_login(user, secret)
        return caller.ask(login, with_unknown_field(caller.encode(login), size) if caller.is_grpc else caller.encode(login).ljust(size))

    trial.check(ask, 16 * KIB)


@case("Open calls of a connection", "4,096")
def open_calls(trial: Trial, caller: Caller) -> None:
    def ask(count: int) -> Answer:
        with Http2(caller.port) as connection:
            for _ in range(count - 1):
                connection.begin(caller.small_call.grpc_path)
            return answer_of_grpc(connection.call(caller.small_call.grpc_path, framed(caller.encode(caller.small_call))))

    trial.check(ask, 4096, is_counted=True)


# Nesting

@case("Lists and objects in JSON", "1,000")
def json_nesting(trial: Trial, caller: Caller) -> None:
    def ask(levels: int) -> Answer:
        nested = b'{"unknown":' + b"[" * (levels - 1) + b"]" * (levels - 1) + b","
        if not isinstance(caller, Http):
            return caller.ask(caller.small_call, nested + caller.encode(caller.small_call)[1:])
        answer = caller.ask("POST", "/v1/transaction", nested + b'"operations":[]}')
        # The HTTP API takes no unknown field, but can only say so if it has read the body.
        answer.is_ok = "unknown" in answer.fields["message"]
        return answer

    trial.check(ask, 1000)
    trial.refused(ask(1_000_000))


def nested_txn(levels: int) -> m.Call:
    return functools.reduce(lambda inner, _: m.etcd_txn([inner]), range(levels), m.etcd_range("none"))


simple_case("`Txn` within `Txn`", "128", 128, lambda caller, levels: caller.ask(nested_txn(levels)))


@case("Messages within messages", "300")
def message_nesting(trial: Trial, caller: Etcd) -> None:
    # A level of transactions has two messages. No legal request is this deep, so the lower limit refuses what the node can read.
    trial.assertIn("too many operations", caller.ask(nested_txn(150)).text)
    trial.refused(caller.ask(nested_txn(151)))


# Rates

def limit_user(caller: Caller, rate: str) -> None:
    caller.cluster.run("user", "limit", caller.user, rate)


def refused_with_pause(trial: Trial, answer: Answer) -> None:
    trial.refused(answer)
    trial.assertTrue(answer.pause or isinstance(trial.caller, Original), f"the refusal asks for no pause: {answer.text}")


@case("Requests of a user", "`user limit NAME 500/s`", is_secured=True)
def user_requests(trial: Trial, _: Caller) -> None:
    caller = trial.new_user()
    limit_user(caller, "2/s")
    for _ in range(3):
        succeeds(caller.set("paced"))
        time.sleep(0.6)
    if isinstance(caller, Original):
        # The node waits for the pauses itself. Eight requests exceed the burst of one second and the one request on credit by five.
        began = time.monotonic()
        for _ in range(8):
            succeeds(caller.set("paced"))
        return trial.assertGreater(time.monotonic() - began, 2)
    answers = (caller.set("paced") for _ in range(20))
    refusal = next((answer for answer in answers if not answer.is_ok), None)
    trial.assertIsNotNone(refusal, "twenty requests in a row have succeeded")
    refused_with_pause(trial, refusal)
    time.sleep(int(refusal.pause) / (1000 if caller.is_grpc or isinstance(caller, (Native, Redis)) else 1))
    succeeds(caller.set("paced"))
    if isinstance(caller, Native):
        # Denied requests count too.
        caller.cluster.run("-e", f"revoke write on all keys from {caller.user}")
        wait_for("a denial", lambda: caller.set("paced").text.startswith("permission_denied"))
        trial.assertTrue(any(caller.set("paced").text.startswith("overloaded") for _ in range(20)))


def exempt_requests(caller: Caller) -> list[Callable[[], Answer]]:
    """Takes locks, a session or a lease. Returns the requests that renew and release them."""
    name = fresh("held")
    if isinstance(caller, Redis):
        return []
    if isinstance(caller, Etcd):
        lease = next(numbers)
        succeeds(caller.ask(m.etcd_grant(600, lease)))
        return [lambda: caller.ask(m.etcd_keep_alive(lease))]
    taken = succeeds(caller.lock(name))
    if isinstance(caller, Original):
        return [lambda: caller.ask(m.original_extend_lock(name, b"owner")), lambda: caller.ask(m.original_unlock(name, b"owner"))]
    token = taken.fields["token"]
    if isinstance(caller, Http):
        session = succeeds(caller.ask("POST", "/v1/sessions", ttl="10m")).fields["session"]
        succeeds(caller.set(name, session=session))
        begun = succeeds(caller.transaction([{"op": "set", "key": fresh(), "value": "v"}], commit=False)).fields["transaction"]
        return [lambda: caller.ask("PATCH", f"/v1/locks/{name}", token=token, ex="10m"),
                lambda: caller.ask("DELETE", f"/v1/locks/{name}", token=token),
                lambda: caller.ask("PUT", f"/v1/sessions/{session}"),
                lambda: caller.ask("DELETE", f"/v1/sessions/{session}"),
                lambda: caller.transaction([{"op": "exists", "key": "k"}], transaction=begun)]
    succeeds(caller.lines(["session 8s", f"set {name} v session"]))

    def outlives_ttl() -> Answer:
        time.sleep(9)
        return Answer(caller.cluster.ask("get", name)["status"] == "found", "the session has expired", 0)

    return [lambda: caller.ask("relock", name, token, "10m"), lambda: caller.ask("unlock", name, token), outlives_ttl]


@case("Bytes of a user", "`user limit NAME 5MiB/s`", is_secured=True)
def user_bytes(trial: Trial, admin: Caller) -> None:
    caller, other = trial.new_user(), trial.new_user()
    exempt = exempt_requests(caller)
    limit_user(caller, "1KiB/s")
    succeeds(caller.set("paced", b"x" * 500))
    # This request is served on credit, and leaves the greatest debt, which lasts for a minute.
    succeeds(caller.set("paced", b"x" * 100 * KIB))
    if isinstance(caller, Original):
        caller.head["grpc-timeout"] = "10S"
    refused_with_pause(trial, caller.set("paced"))
    succeeds(other.set("paced", b"x" * 100 * KIB))
    for ask in exempt:
        succeeds(ask())
    if isinstance(admin, Native):
        admin.ask("user", "limit", "admin", "1/s")
        succeeds(admin.ask_all([["set", "paced", "v"]] * 20))
    limit_user(caller, "off")
    wait_for("the end of the limit", lambda: caller.set("paced").is_ok, time_limit(10))


@case("Wrong passwords for a user", "10", is_secured=True)
def wrong_passwords(trial: Trial, caller: Caller) -> None:
    kinds = [Native] if isinstance(caller, Native) else [kind for kind in CALLERS if kind is not Native]

    def log_in_after(failures: int) -> Answer:
        user, password = fresh("user"), "the right password"
        with contextlib.closing(Native(caller.cluster)) as admin:
            succeeds(admin.lines([json.dumps({"command": ["user add", user, "with password"], "password": password})]))
        caller.cluster.run("-e", f"grant read on all keys to {user}")
        for number, kind in zip(range(failures), itertools.cycle(kinds)):
            trial.assertFalse(trial.open(kind, caller.cluster).log_in(user, f"wrong password {number}").is_ok)
        return caller.log_in(user, password)

    succeeds(log_in_after(9))
    # The native port delays every refusal of a login by a second.
    trial.refused(log_in_after(10), further_seconds=1 if isinstance(caller, Native) else 0)


@case("Cancelled calls of a connection", "1,000")
def cancellations(trial: Trial, caller: Caller) -> None:
    def ask(count: int) -> Answer:
        with Http2(caller.port) as connection:
            streams = [connection.begin(caller.small_call.grpc_path) for _ in range(count)]
            last = connection.begin(caller.small_call.grpc_path)
            succeeds(answer_of_grpc(connection.call(caller.small_call.grpc_path, framed(caller.encode(caller.small_call)))))
            connection.cancel(*streams)
            connection.send(last, framed(caller.encode(caller.small_call)))
            answer = answer_of_grpc(connection.finish(last))
        return Answer(False, f"GOAWAY {connection.goaway[1]}", answer.seconds) if connection.goaway else answer

    succeeds(ask(1000))
    # The allowance grows while the node works.
    trial.refused(ask(1200))


class Page(unittest.TestCase):
    def test_rows_and_cases_agree(self) -> None:
        self.assertCountEqual([row.item for row in ROWS], CASES)
        self.assertCountEqual(REFUSALS, CASES)
        for row in ROWS:
            self.assertRegex(row.limit, rf"(?<![\d,.]){re.escape(CASES[row.item].limit)}(?![\d,]\d)", row.item)
            self.assertTrue(row.refusals, row.item)


def add_tests() -> None:
    def test_of(row: Row, kind: type) -> Callable[[Trial], None]:
        return lambda trial: trial.go_through(row, kind)

    for section in SECTIONS:
        tests = {re.sub(r"\W+", "_", f"test {row.item} by {kind.name}").lower(): test_of(row, kind)
                 for row in ROWS if row.section == section for kind in row.callers}
        globals()[section] = type(section, (Trial,), tests)


ROWS = [*read_rows("docs/reference/limits.md", {section: section for section in SECTIONS}),
        *read_rows("docs/migrate/original_kahuna.md", {"Limits": "Size"})]
add_tests()

if __name__ == "__main__":
    sys.setrecursionlimit(10_000)
    unittest.main()
