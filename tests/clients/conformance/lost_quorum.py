"""The calls that events.py makes after a lost quorum: each kind of call of a client, and each path of the HTTP API."""

from __future__ import annotations

import asyncio
import json
import time
from typing import Any

from nodes import Nodes, Violation
from stage import Subject, require
from timing import time_limit

CAUSE = "no leader"
CLIENT_TIMEOUT = 10.0
# It is longer than a node's default, so a path that ignores it answers too early. A busy machine cannot cause that.
PATH_TIMEOUT = 7.0

STEPS = [{"op": "set", "key": "k", "value": "1"}]
CALLS: list[tuple[str, dict[str, Any]]] = [
    ("get", {"key": "k"}),
    ("set", {"key": "k", "value": "1"}),
    ("delete", {"key": "k"}),
    ("add", {"key": "k"}),
    ("list", {"prefix": "p"}),
    ("list", {"bucket": "b"}),
    ("keep", {"key": "kept", "value": "1"}),
    # Its requests get another tenth of the client's timeout.
    ("transaction", {"locking": "pessimistic", "timeout_ms": int(CLIENT_TIMEOUT * 900)}),
    ("run_and_commit", {"steps": STEPS}),
    ("script", {"text": "SET k '1'", "parameters": {}}),
    # Some clients let the calls that follow a watch wait until it has begun.
    ("watch", {"prefix": "p", "state": True, "current": False, "ready": True, "begin_ms": int(CLIENT_TIMEOUT * 1000)}),
    ("lock", {"name": "timed", "value": "", "wait_ms": 0, "expires_ms": 1000}),
    ("lock", {"name": "l", "value": "", "wait_ms": 0}),
    ("campaign", {"name": "e", "value": "", "wait_ms": 0}),
    ("leader", {"name": "e"}),
    ("locks", {}),
    ("sessions", {}),
]
CALLS_BY_HTTP: list[tuple[str, dict[str, Any]]] = [("mirror", {"prefix": "p"}), ("history", {"key": "k"}), ("command", {"text": "count p"})]

SESSION = "5f2c9a0be1d7c344-30000"
COMMANDS = "get k", "set k 1", "count p", "history k", "locks", "sessions", "lock l ex 10s", "delete by prefix p yes", "eval 'GET k'"
# The queries and bodies for each path that needs a quorum.
REQUESTS = {
    "GET /v1/keys/{key}": [("", ""), ("as_of=now", "")],
    "HEAD /v1/keys/{key}": [("", "")],
    "PUT /v1/keys/{key}": [("", "1"), (f"session={SESSION}", "1")],
    "PATCH /v1/keys/{key}": [("add=1", ""), ("ex=1m", "")],
    "DELETE /v1/keys/{key}": [("", "")],
    "GET /v1/keys": [("prefix=p", ""), ("prefix=p&as_of=now", ""), ("bucket=b", "")],
    "GET /v1/history/{key}": [("", "")],
    "GET /v1/watch": [("key=k", ""), ("prefix=p&state", ""), ("bucket=b&from=1m&heartbeat=1s", "")],
    "POST /v1/transaction": [("", json.dumps({"operations": STEPS, "commit": is_whole})) for is_whole in (True, False)],
    "POST /v1/script": [("", json.dumps({"script": text})) for text in ("GET k", "SCAN BY PREFIX p")],
    "GET /v1/locks": [("", "")],
    "GET /v1/locks/{name}": [("", "")],
    "PUT /v1/locks/{name}": [("ex=1m", ""), (f"session={SESSION}", "")],
    "PATCH /v1/locks/{name}": [("token=1&ex=1m", "")],
    "DELETE /v1/locks/{name}": [("token=1", "")],
    "GET /v1/sessions": [("", "")],
    "PUT /v1/sessions/{session}": [("", "")],
    "DELETE /v1/sessions/{session}": [("", "")],
    "POST /v1/command": [("", text) for text in COMMANDS],
}
# A node answers these without a quorum.
LOCAL_PATHS = {"POST /v1/sessions", "POST /v1/login", "POST /v1/logout", "GET /health", "GET /ready", "GET /metrics"}
LOCAL_PATHS |= {f"GET /v1/{name}" for name in ("status", "nodes", "cluster", "openapi.json")}


async def check_calls(subject: Subject, client: int) -> None:
    """Makes all calls at once. Each must end within its timeout, and name the cause."""

    async def find_fault(op: str, arguments: dict[str, Any]) -> str:
        call = subject.driver.start(op, client=client, **arguments)

        async def follow() -> None:
            while event := await call.next():
                if event.name == "attempt":
                    call.tell(steps=STEPS, then="report")

        try:
            await asyncio.wait_for(follow(), time_limit(CLIENT_TIMEOUT + 1))
        except asyncio.TimeoutError:
            return f"{subject.name}: {op} {arguments} has not ended in time"
        return "" if call.error and CAUSE in call.error["message"] else f"{subject.name}: {op} {arguments} has ended with {call.error}"

    report(await asyncio.gather(*(find_fault(*call) for call in CALLS + ([] if subject.is_native else CALLS_BY_HTTP))))


async def check_paths(nodes: Nodes, node: int) -> None:
    """Sends all requests at once. Each must be answered at its `timeout`, with the cause."""

    async def find_fault(route: str, query: str, body: str) -> str:
        method, path = route.format(key="k", name="l", session=SESSION).split()
        target, began = f"{path}?timeout={PATH_TIMEOUT:.0f}s{query and '&'}{query}", time.monotonic()
        try:
            answer = await asyncio.wait_for(nodes.send(node, method, target, body), time_limit(PATH_TIMEOUT + 1))
        except asyncio.TimeoutError:
            return f"{method} {target} {body} was not answered in time"
        seconds = time.monotonic() - began
        is_explained = answer and (answer.status == 503 if method == "HEAD" else CAUSE.encode() in answer.body)
        if is_explained and seconds > PATH_TIMEOUT - 1:
            return ""
        return f"{method} {target} {body} was answered after {seconds:.1f} s with {answer and answer.body[-300:]!r}"

    description = await nodes.send(node, "GET", "/v1/openapi.json")
    if description is None:
        raise Violation("the node has not described its paths")
    routes = {f"{method.upper()} {path}" for path, methods in description.json()["paths"].items() for method in methods}
    require(routes == REQUESTS.keys() | LOCAL_PATHS, f"add or remove requests for {routes ^ (REQUESTS.keys() | LOCAL_PATHS)}")
    report(await asyncio.gather(*(find_fault(route, *one) for route, requests in REQUESTS.items() for one in requests)))


def report(faults: list[str]) -> None:
    require(not any(faults), "\n  ".join(filter(None, faults)))
