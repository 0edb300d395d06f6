"""What the two Python drivers share: the forms of the line protocol (../README.md)."""

from __future__ import annotations

import json
import sys
import threading
from typing import Any, Callable

Json = dict[str, Any]
CONDITIONS = ("if_absent", "if_present", "if_value", "if_revision")

# Also held from reading a mirror until its state is written, so that states are written in their order.
output = threading.RLock()


class Raised(Exception):
    """The body of a transaction fails on purpose."""


class Escape(BaseException):
    """A callback fails with something that `except Exception` does not catch."""


def misbehave(call: Json, value: str) -> None:
    tell(call, "called", value)
    if value == "throw":
        raise ValueError("the callback failed on purpose")
    if value == "escape":
        raise Escape


def say(line: Json) -> None:
    with output:
        sys.stdout.write(json.dumps(line) + "\n")
        sys.stdout.flush()


def tell(call: Json, event: str, data: Any = None) -> None:
    say({"id": call["id"], "event": event, "data": data})


def tell_state(call: Json, mirror: Any) -> None:
    with output:
        tell(call, "state", {"is_current": mirror.is_current, "entries": [entry_of(entry) for entry in mirror.values()]})


def error_of(error: BaseException) -> Json:
    return {"code": getattr(error, "code", type(error).__name__), "applied": getattr(error, "applied", "unknown"), "message": str(error)}


def entry_of(entry: Any) -> Json | None:
    if entry is None:
        return None
    return {"key": entry.key, "value": entry.text, "revision": entry.revision, "modified": str(entry.modified or 0)}


def change_of(change: Any) -> Json:
    return {**(entry_of(change) or {}), "kind": change.kind}


def written_of(written: Any) -> Json:
    return {"done": written.done, "revision": written.revision, "modified": str(written.modified or 0)}


def leader_of(leader: Any) -> Json | None:
    return None if leader is None else {"value": leader.value, "token": str(leader.token)}


def results_of(steps: list[Json], results: list[Any]) -> list[Any]:
    forms: dict[str, Callable[[Any], Any]] = {"get": entry_of, "add": int, "list": lambda entries: [*map(entry_of, entries)]}
    return [forms[step["op"]](result) if step["op"] in forms else None for step, result in zip(steps, results)]


def step_in(transaction: Any, step: Json, held: dict[int, Any]) -> Any:
    """The module `kahuna.op` may stand in for the transaction."""
    if step["op"] == "get":
        return transaction.get(step["key"])
    if step["op"] == "set":
        return transaction.set(step["key"], step["value"], **picked(step, *CONDITIONS))
    if step["op"] == "add":
        return transaction.add(step["key"], step["by"], minimum=step["min"])
    if step["op"] == "list":
        return transaction.list(bucket=step["bucket"])
    return transaction.require(held[step["held"]])


def picked(call: Json, *names: str) -> Json:
    return {name: call[name] for name in names if name in call}


def seconds_in(call: Json, *names: str) -> Json:
    return {name: call[f"{name}_ms"] / 1000 for name in names if f"{name}_ms" in call}
