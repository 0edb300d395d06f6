"""The driver of the asyncio client (../README.md). Each call is a task. Argument: the client's folder."""

from __future__ import annotations

import asyncio
import functools
import importlib
import json
import sys
from typing import Any, Callable

import python_lines as lines
from python_lines import Json, say, tell

sys.path.insert(0, sys.argv[1])
kahuna = importlib.import_module("kahuna")
aio = importlib.import_module("kahuna.aio")

CANCELS = ["get", "set", "delete", "add", "transaction", "run_and_commit", "script", "lock", "campaign", "unlock"]

clients: dict[int, Any] = {}
held: dict[int, Any] = {}
inboxes: dict[int, asyncio.Queue[Json]] = {}


async def transact(db: Any, call: Json) -> str:
    async def body(transaction: Any) -> None:
        tell(call, "attempt")
        while (order := await inboxes[call["id"]].get())["then"] != "raise":
            calls = [lines.step_in(transaction, step, held) for step in order["steps"]]
            if order["then"] == "return":
                return
            try:
                tell(call, "results", lines.results_of(order["steps"], await asyncio.gather(*calls)))
            except kahuna.KahunaError as error:
                if order["then"] != "catch":
                    raise
                tell(call, "caught", lines.error_of(error))
        raise lines.Raised

    try:
        await db.transaction(body, locking=call["locking"], **lines.seconds_in(call, "timeout"))
    except lines.Raised:
        return "raised"
    return "committed"


async def follow(call: Json, stream: Any, event: str, form: Callable[[Any], Any]) -> None:
    try:
        if call["op"] == "watch":
            if call["ready"]:
                await stream.ready()
            tell(call, "begun")
        async for one in stream:
            tell(call, event, form(one))
    finally:
        await stream.aclose()


async def mirror(db: Any, call: Json) -> None:
    copy = None
    async with db.mirror(call["prefix"], on_change=lambda _: copy is None or lines.tell_state(call, copy)) as copy:
        tell(call, "begun")
        while True:
            lines.tell_state(call, copy)
            await inboxes[call["id"]].get()


async def listen(db: Any, call: Json) -> None:
    async def on_change(changes: list[Any]) -> None:
        for change in changes:
            lines.misbehave(call, change.text)
            if change.text == "cancel":
                worker = asyncio.create_task(asyncio.Event().wait())
                worker.cancel()
                await worker
            if change.text == "block":
                await inboxes[call["id"]].get()

    async with db.mirror(call["prefix"], on_change=on_change):
        tell(call, "begun")
        await asyncio.Event().wait()


async def perform(call: Json) -> Any:
    op = call["op"]
    if op == "connect":
        login = lines.picked(call, "user", "password", "password_file", "ca")
        clients[call["id"]] = aio.connect(call["addresses"], **login, **lines.seconds_in(call, "timeout"))
        return None
    db = clients[call["client"]]
    if op == "close":
        return await db.close()
    if op == "get":
        return lines.entry_of(await db.get(call["key"]))
    if op == "set":
        return lines.written_of(await db.set(call["key"], call["value"], **lines.picked(call, *lines.CONDITIONS)))
    if op == "delete":
        return lines.written_of(await db.delete(call["key"]))
    if op == "add":
        return await db.add(call["key"])
    if op == "list":
        return [lines.entry_of(entry) async for entry in db.list(**lines.picked(call, "bucket", "prefix"))]
    if op == "history":
        return len(await db.history(call["key"]))
    if op == "keep":
        async with db.keep(call["key"], call["value"]):
            return None
    if op == "locks":
        return len(await db.locks())
    if op == "sessions":
        return len(await db.sessions())
    if op == "command":
        return await db.command(call["text"])
    if op == "transaction":
        return await transact(db, call)
    if op == "run_and_commit":
        operations = [lines.step_in(kahuna.op, step, held) for step in call["steps"]]
        return lines.results_of(call["steps"], await db.run_and_commit(operations))
    if op == "script":
        return await db.script(call["text"], call["parameters"])
    if op == "watch":
        return await follow(call, db.watch(**lines.picked(call, "bucket", "prefix", "state", "current")), "change", lines.change_of)
    if op == "mirror":
        return await mirror(db, call)
    if op == "listen":
        return await listen(db, call)
    if op == "lock":
        options = {**lines.picked(call, "shared"), **lines.seconds_in(call, "wait", "expires")}
        held[call["id"]] = await db.lock(call["name"], note=call["value"], **options)
        return str(held[call["id"]].token)
    if op == "campaign":
        held[call["id"]] = await db.election(call["name"], call["value"]).campaign(**lines.seconds_in(call, "wait"))
        return str(held[call["id"]].token)
    if op == "is_sure":
        return held[call["held"]].is_sure
    if op == "await_loss":
        return await held[call["held"]].wait_until_lost()
    if op == "unlock":
        return await held[call["held"]].release()
    if op == "leader":
        return lines.leader_of(await db.election(call["name"]).leader())
    if op == "observe":
        return await follow(call, db.election(call["name"]).observe(), "leader", lines.leader_of)
    raise ValueError(f"the driver has no operation {op}")


def answer(call: Json, task: asyncio.Task[Any]) -> None:
    if task.cancelled():
        say({"id": call["id"], "error": {"code": "cancelled", "applied": "unknown", "message": "the task was cancelled"}})
    elif (error := task.exception()) is not None:
        say({"id": call["id"], "error": lines.error_of(error)})
    else:
        say({"id": call["id"], "result": task.result()})


async def main() -> None:
    reader = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    tasks: dict[int, asyncio.Task[Any]] = {}
    say({"protocol": "http", "cancels": CANCELS, "has_mirror": True, "retries_after_close": True})
    async for text in reader:
        line = json.loads(text)
        if "cancel" in line:
            if tasks[line["to"]].cancel():
                tell({"id": line["to"]}, "cancelling")
        elif "to" in line:
            inboxes[line["to"]].put_nowait(line)
        else:
            inboxes[line["id"]] = asyncio.Queue()
            tasks[line["id"]] = asyncio.create_task(perform(line))
            tasks[line["id"]].add_done_callback(functools.partial(answer, line))
            # The call is made before the next line can cancel it.
            await asyncio.sleep(0)


asyncio.run(main())
