"""The driver of the blocking Python client (../README.md). Each call runs on a thread of its own. Argument: the client's folder."""

from __future__ import annotations

import importlib
import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from queue import SimpleQueue
from typing import Any, Callable

import python_lines as lines
from python_lines import Json, say, tell

sys.path.insert(0, sys.argv[1])
kahuna = importlib.import_module("kahuna")

clients: dict[int, Any] = {}
held: dict[int, Any] = {}
inboxes: dict[int, SimpleQueue[Json]] = {}


def transact(db: Any, call: Json) -> str:
    def run(transaction: Any, steps: list[Json]) -> list[Any]:
        with ThreadPoolExecutor(len(steps) or 1) as threads:
            calls = [threads.submit(lines.step_in, transaction, step, held) for step in steps]
            return lines.results_of(steps, [one.result() for one in calls])

    def body(transaction: Any) -> None:
        tell(call, "attempt")
        while (order := inboxes[call["id"]].get())["then"] != "raise":
            try:
                results = run(transaction, order["steps"])
            except kahuna.KahunaError as error:
                if order["then"] != "catch":
                    raise
                tell(call, "caught", lines.error_of(error))
                continue
            # A blocking call cannot be left unawaited.
            if order["then"] == "return":
                return
            tell(call, "results", results)
        raise lines.Raised

    try:
        db.transaction(body, locking=call["locking"], **lines.seconds_in(call, "timeout"))
    except lines.Raised:
        return "raised"
    return "committed"


def follow(call: Json, stream: Any, event: str, form: Callable[[Any], Any]) -> None:
    """Reports what the stream yields, until another thread closes it."""

    def close_when_told() -> None:
        inboxes[call["id"]].get()
        stream.close()

    threading.Thread(target=close_when_told).start()
    try:
        for one in stream:
            tell(call, event, form(one))
    finally:
        inboxes[call["id"]].put({})


def mirror(db: Any, call: Json) -> None:
    copy = None
    with db.mirror(call["prefix"], on_change=lambda _: copy is None or lines.tell_state(call, copy)) as copy:
        tell(call, "begun")
        lines.tell_state(call, copy)
        while "read" in inboxes[call["id"]].get():
            lines.tell_state(call, copy)


def listen(db: Any, call: Json) -> None:
    resumed = threading.Semaphore(0)

    def on_change(changes: list[Any]) -> None:
        for change in changes:
            lines.misbehave(call, change.text)
            if change.text == "cancel":
                sys.exit(1)
            if change.text == "block":
                resumed.acquire()

    with db.mirror(call["prefix"], on_change=on_change):
        tell(call, "begun")
        while "resume" in inboxes[call["id"]].get():
            resumed.release()


def perform(call: Json) -> Any:
    op = call["op"]
    if op == "connect":
        login = lines.picked(call, "user", "password", "password_file", "ca")
        clients[call["id"]] = kahuna.connect(call["addresses"], **login, **lines.seconds_in(call, "timeout"))
        return None
    db = clients[call["client"]]
    if op == "close":
        return db.close()
    if op == "get":
        return lines.entry_of(db.get(call["key"]))
    if op == "set":
        return lines.written_of(db.set(call["key"], call["value"], **lines.picked(call, *lines.CONDITIONS)))
    if op == "delete":
        return lines.written_of(db.delete(call["key"]))
    if op == "add":
        return db.add(call["key"])
    if op == "list":
        return [lines.entry_of(entry) for entry in db.list(**lines.picked(call, "bucket", "prefix"))]
    if op == "history":
        return len(db.history(call["key"]))
    if op == "keep":
        with db.keep(call["key"], call["value"]):
            return None
    if op == "locks":
        return len(db.locks())
    if op == "sessions":
        return len(db.sessions())
    if op == "command":
        return db.command(call["text"])
    if op == "transaction":
        return transact(db, call)
    if op == "run_and_commit":
        operations = [lines.step_in(kahuna.op, step, held) for step in call["steps"]]
        return lines.results_of(call["steps"], db.run_and_commit(operations))
    if op == "script":
        return db.script(call["text"], call["parameters"])
    if op == "watch":
        changes = db.watch(**lines.picked(call, "bucket", "prefix", "state", "current"))
        if call["ready"]:
            changes.ready()
        tell(call, "begun")
        return follow(call, changes, "change", lines.change_of)
    if op == "mirror":
        return mirror(db, call)
    if op == "listen":
        return listen(db, call)
    if op == "lock":
        options = {**lines.picked(call, "shared"), **lines.seconds_in(call, "wait", "expires")}
        held[call["id"]] = db.lock(call["name"], note=call["value"], **options)
        return str(held[call["id"]].token)
    if op == "campaign":
        held[call["id"]] = db.election(call["name"], call["value"]).campaign(**lines.seconds_in(call, "wait"))
        return str(held[call["id"]].token)
    if op == "is_sure":
        return held[call["held"]].is_sure
    if op == "await_loss":
        return held[call["held"]].wait_until_lost()
    if op == "unlock":
        return held[call["held"]].release()
    if op == "leader":
        return lines.leader_of(db.election(call["name"]).leader())
    if op == "observe":
        return follow(call, db.election(call["name"]).observe(), "leader", lines.leader_of)
    raise ValueError(f"the driver has no operation {op}")


def answer(call: Json) -> None:
    try:
        say({"id": call["id"], "result": perform(call)})
    except Exception as error:
        say({"id": call["id"], "error": lines.error_of(error)})


say({"protocol": "http", "cancels": [], "has_mirror": True, "retries_after_close": True})
for line in map(json.loads, sys.stdin):
    if "to" in line:
        inboxes[line["to"]].put(line)
    else:
        inboxes[line["id"]] = SimpleQueue()
        threading.Thread(target=answer, args=(line,)).start()
