"""The most expensive legal requests of each interface, and the data that they work on. All requests are built once."""

from __future__ import annotations

import contextlib
import json
import random
import time
from dataclasses import dataclass
from typing import Callable

import messages as m
from nodes import KIB, MIB, wait_for
from wire import Http2, Reply, ask_http, connect, framed, http_request, to_json, to_protobuf

# JSON writes each of these bytes as six, and a store can hardly compress them.
CONTROLS = bytes([*range(1, 8), *range(14, 32)])
LARGE = bytes(random.Random(1).choices(CONTROLS, k=MIB - 2 * KIB))
# The first 16 keys make a result that fits into a budget of 512 MiB, and all of them make one just below the limit of 64 MiB.
LARGE_KEYS = [f"large/{'a' if number < 16 else 'b'}{number:02}" for number in range(64)]
REVISIONS = 16
SMALL_KEYS = [f"small/{number:05}" for number in range(10_000)]
# How long a caller leaves its answers unread, or keeps its watches open.
HOLD_SECONDS = 3


@dataclass
class Kind:
    name: str
    ask: Callable[[int], str]  # takes an http port, and returns the outcome
    etcd_bytes: int = 0  # that the request adds to the history of etcd's keys


def original_outcome(reply: Reply) -> str:
    return next((outcome for number, outcome in ((101, "must retry"), (100, "invalid"), (99, "failed"))
                 if b'"type":%d' % number in reply.body), "ok")


def by_http(method: str, path: str, body: bytes = b"", head: dict[str, str] | None = None) -> Callable[[int], str]:
    request = http_request(method, path, body, head)

    def ask(port: int) -> str:
        reply = ask_http(port, request, is_kept=False)
        return original_outcome(reply) if reply.status == 200 else f"status {reply.status}"

    return ask


def by_json(call: m.Call) -> Callable[[int], str]:
    return by_http("POST", call.json_path, to_json(call.message))


def by_grpc(call: m.Call) -> Callable[[int], str]:
    body = framed(to_protobuf(call.message))

    def ask(port: int) -> str:
        with Http2(port, is_kept=False) as connection:
            reply = connection.call(call.grpc_path, body)
        if reply.status != 0:
            return reply.reset or f"code {reply.status}"
        # The original's answers begin with their type, or with an item that begins with its type.
        is_refused = call.grpc_path.startswith("/KeyValuer") and any(bytes([tag, 101]) in reply.body[5:12] for tag in (8, 16))
        return "must retry" if is_refused else "ok"

    return ask


def by_both(name: str, call: m.Call, etcd_bytes: int = 0) -> list[Kind]:
    return [Kind(f"{name} (JSON)", by_json(call), etcd_bytes), Kind(f"{name} (gRPC)", by_grpc(call), etcd_bytes)]


def transaction(operations: list[dict], **fields: object) -> Callable[[int], str]:
    return by_http("POST", "/v1/transaction", json.dumps({"operations": operations, **fields}).encode())


def unread_http(request: bytes) -> Callable[[int], str]:
    def ask(port: int) -> str:
        with connect(port) as connection:
            connection.sendall(request)
            time.sleep(HOLD_SECONDS)
        return "left"

    return ask


def unread_grpc(call: m.Call, calls: int, messages: int = 1, is_last: bool = True, missing_bytes: int = 0) -> Callable[[int], str]:
    body = framed(*[to_protobuf(call.message)] * messages)
    body = body[:len(body) - missing_bytes]

    def ask(port: int) -> str:
        with Http2(port, window=0) as connection:
            for _ in range(calls):
                connection.send(connection.begin(call.grpc_path), body, is_last)
            time.sleep(HOLD_SECONDS)
        return "left"

    return ask


def watching(call: m.Call, watches: int) -> Callable[[int], str]:
    body = framed(*[to_protobuf(call.message)] * watches)

    def ask(port: int) -> str:
        with Http2(port, is_kept=False) as connection, contextlib.suppress(TimeoutError):
            stream = connection.begin(call.grpc_path)
            connection.send(stream, body, is_last=False)
            until, reply = time.monotonic() + HOLD_SECONDS, connection.replies[stream]
            while not reply.is_over and (left := until - time.monotonic()) > 0:
                connection.socket.settimeout(left)
                connection.receive()
            if reply.is_over:
                return reply.reset or f"code {reply.status}"
        return "ok"

    return ask


def fill(port: int) -> None:
    def write(ask: Callable[[int], str]) -> None:
        wait_for("a write of the data", lambda: ask(port) == "ok")

    for key in [*LARGE_KEYS, *["changed"] * REVISIONS]:
        write(by_http("PUT", f"/v1/keys/{key}", LARGE))
    for key in [*LARGE_KEYS, "hot/a", "hot/b", "hot/c"]:
        write(by_grpc(m.etcd_put(key, LARGE)))
    for at in range(0, len(SMALL_KEYS), 500):
        write(transaction([{"op": "set", "key": key, "value": key} for key in SMALL_KEYS[at:at + 500]], timeout="1m"))
    for at in range(0, len(SMALL_KEYS), 125):
        write(by_grpc(m.etcd_txn([m.etcd_put(key, key.encode()) for key in SMALL_KEYS[at:at + 125]])))


def kinds() -> list[Kind]:
    """The results of 64 MiB that are built in one piece exceed a budget of 512 MiB, so the node works on them and then refuses."""

    def gets(keys: list[str]) -> list[dict]:
        return [{"op": "get", "key": key} for key in keys]

    as_json = {"Accept": "application/json"}
    rewritten = [m.etcd_put(key, prev_kv=True, ignore_value=True) for key in ("hot/a", "hot/b", "hot/c")]
    written = [{"op": "set", "key": f"written/{name}", "value": "x" * (MIB - KIB)} for name in "ab"]
    nested = b'{"key":"aw==","unknown":[' + b",".join([b"[" * 998 + b"]" * 998] * 1000) + b"]}"
    return [
        Kind("HTTP set of 1 MiB", by_http("PUT", "/v1/keys/changed", LARGE)),
        Kind("HTTP ephemeral set of 1 MiB", by_http("PUT", "/v1/keys/changed?ephemeral", LARGE)),
        Kind("HTTP get of 1 MiB as JSON", by_http("GET", "/v1/keys/changed", head=as_json)),
        Kind("HTTP list of 2 MiB", by_http("GET", "/v1/keys?prefix=large/&limit=2")),
        Kind("HTTP list of 10 MiB", by_http("GET", "/v1/keys?prefix=large/&limit=10")),
        Kind("HTTP list of 64 MiB in lines", by_http("GET", "/v1/keys?prefix=large/", head={"Accept": "application/x-ndjson"})),
        Kind("HTTP list of 10,000 keys", by_http("GET", "/v1/keys?bucket=small")),
        Kind("HTTP search of all names", by_http("GET", "/v1/keys?names&contains=nowhere")),
        Kind("HTTP history of 4 MiB", by_http("GET", "/v1/history/changed?limit=4")),
        Kind("HTTP command scan", by_http("POST", "/v1/command", b"scan by prefix large/ limit 4")),
        Kind("HTTP command buckets", by_http("POST", "/v1/command", b"buckets")),
        Kind("HTTP transaction writing 2 MiB", transaction(written)),
        Kind("HTTP transaction reading 4 MiB", transaction(gets(LARGE_KEYS[:4]))),
        Kind("HTTP transaction of 10,000 keys", transaction(gets(SMALL_KEYS))),
        Kind("HTTP transaction left open", transaction([{"op": "exists", "key": key} for key in LARGE_KEYS[:8]], commit=False)),
        Kind("HTTP watch of 16 subjects", by_http("GET", f"/v1/watch?state&previous&for={HOLD_SECONDS}s" + "&key=changed" * 16)),
        Kind("HTTP list, unread", unread_http(http_request("GET", "/v1/keys?prefix=large/&limit=2"))),
        Kind("HTTP body, unfinished", unread_http(http_request("POST", "/v1/transaction", bytes(2 * MIB))[:-1])),
        *by_both("etcd Put with prev_kv", m.etcd_put("hot/a", LARGE, prev_kv=True), MIB),
        *by_both("etcd Txn with ignore_value", m.etcd_txn(rewritten), 3 * MIB),
        *by_both("etcd Txn examining 64 MiB", m.etcd_txn(compare=[m.etcd_present("large/", True)])),
        *by_both("etcd Txn counting 100,000 keys", m.etcd_txn([m.etcd_range("small/", True, count_only=True)] * 10)),
        *by_both("etcd Range of 16 MiB", m.etcd_range("large/a", True)),
        *by_both("etcd Range of 64 MiB", m.etcd_range("large/", True)),
        *by_both("etcd Range sorted by value", m.etcd_range("large/a", True, limit=1, is_sorted=True)),
        *by_both("etcd Range of 10,000 keys, sorted", m.etcd_range("small/", True, is_sorted=True)),
        Kind("etcd Range in 2 MB of nested JSON", by_http("POST", "/v3/kv/range", nested)),
        Kind("etcd 4,096 watches", watching(m.etcd_watch("hot/", prev_kv=True), 4096)),
        Kind("etcd 64 watches of the history", watching(m.etcd_watch("large/", start_revision=1), 64)),
        Kind("etcd 256 watches, unread", unread_grpc(m.etcd_watch("hot/", start_revision=1, prev_kv=True), 4, 64, is_last=False)),
        Kind("etcd 200 Ranges, unread", unread_grpc(m.etcd_range(LARGE_KEYS[0]), 200)),
        Kind("etcd 8 messages, unfinished", unread_grpc(m.etcd_put("never", LARGE), 8, is_last=False, missing_bytes=1)),
        *by_both("original set with compare", m.original_set("changed", LARGE, compared=LARGE)),
        *by_both("original set of 10,000 keys", m.original_set_many([f"many/{key}" for key in SMALL_KEYS], b"v")),
        *by_both("original get of 10,000 keys", m.original_get_many(SMALL_KEYS)),
        *by_both("original get of 64 MiB", m.original_get_many(LARGE_KEYS)),
        *by_both("original scan of 16 MiB", m.original_scan("large/a")),
        *by_both("original bucket of 64 MiB", m.original_bucket("large")),
        Kind("original 200 gets, unread", unread_grpc(m.original_get(LARGE_KEYS[0]), 200)),
    ]
