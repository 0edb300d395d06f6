"""A program in each language that competes for one lock, keeps a mirror and counts, by the drivers of the conformance suite."""

from __future__ import annotations

import asyncio
import json
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

from recipes import PATIENCE_SECONDS, SOURCE, bash
from sites import SHARED_NAME

CONFORMANCE = SOURCE / "tests/clients/conformance"
sys.path += [str(CONFORMANCE), str(CONFORMANCE.parent)]

from driver_process import Driver  # noqa: E402

LOCK, COUNTER = "services/lock", "services/counters/all"
# The C++ library says `aborted` for a lock that is busy.
PASSING_CODES = ("unavailable", "timeout", "lost", "busy", "aborted")


def clock() -> int:
    return time.monotonic_ns() // 1000


class Program:
    def __init__(self, number: int, name: str, all_programs: Programs) -> None:
        self.number, self.name, self.all = number, name, all_programs
        self.counted = self.mirrored = self.held_at = 0
        self.driver = Driver(clock, lambda line: None)

    async def start(self, command: list[str], login: dict[str, str]) -> None:
        await self.driver.launch(command, f"{self.name}.log")
        self.all.tasks.append(asyncio.create_task(self.driver.listen()))
        address = f"{SHARED_NAME}:4870" if self.driver.abilities["protocol"] == "native" else f"https://{SHARED_NAME}:4871"
        self.client = await self.driver.start("connect", addresses=[address], timeout_ms=30_000, **login).end()
        assert not self.client.error, self.client.error
        self.counting = asyncio.create_task(self._count())
        self.all.tasks += [self.counting, asyncio.create_task(self._hold()), asyncio.create_task(self._mirror())]

    async def call(self, op: str, **arguments):
        done = await self.driver.start(op, client=self.client.id, **arguments).end()
        assert not done.error or done.error["code"] in PASSING_CODES, f"{self.name}: {done}: {done.error}"
        return done

    async def _count(self) -> None:
        while not self.all.is_over:
            done = await self.call("add", key=COUNTER)
            if not done.is_not_applied:
                self.all.history.append({"type": "add", "key": COUNTER, "number": done.result, "began": done.began, "ended": done.ended})
            self.counted = done.result or self.counted
            await asyncio.sleep(0.02)

    async def _hold(self) -> None:
        """Keeps the lock for as long as it is sure of it, unless the programs are to take turns."""
        while True:
            claim = await self.call("lock", name=LOCK, value=self.name, wait_ms=60_000)
            if claim.error:
                continue
            hold = {"type": "hold", "lock": LOCK, "client": self.number, "call": claim.id, "token": int(claim.result), "from": claim.ended}
            while (asked := await self.call("is_sure", held=claim.id)).result:
                if "until" not in hold:
                    self.all.history.append(hold)
                hold["until"] = self.held_at = asked.began
                await asyncio.sleep(0.05)
                if self.all.take_turns:
                    break
            await self.call("unlock", held=claim.id)

    async def _mirror(self) -> None:
        op = "mirror" if self.driver.abilities["has_mirror"] else "watch"
        call = self.driver.start(op, client=self.client.id, prefix="services/counters/", state=True, current=False, ready=False)
        while event := await call.next():
            for entry in event.data["entries"] if event.name == "state" else [event.data or {}]:
                value = int(entry.get("value", self.mirrored))
                assert value >= self.mirrored, f"the mirror of {self.name} went back from {self.mirrored} to {value}"
                self.mirrored = value
        raise AssertionError(f"the mirror of {self.name} has ended: {call.error}")


class Programs:
    def __init__(self) -> None:
        self.history: list[dict] = []
        self.tasks: list[asyncio.Task] = []
        self.is_over = self.take_turns = False
        self._built = Path(sys.argv[1]).parent / "tests"
        self._all: list[Program] = []

    async def start(self, login: dict[str, str]) -> None:
        commands = {"cpp": [self._built / "conformance_driver"],
                    "python": [sys.executable, "-B", CONFORMANCE / "drivers/blocking.py", SOURCE / "client/python"],
                    "javascript": ["node", CONFORMANCE / "drivers/javascript.mjs", SOURCE / "client/javascript/kahuna.js"]}
        for number, (name, command) in enumerate(commands.items(), 1):
            self._all.append(Program(number, name, self))
            await self._all[-1].start([os.fspath(word) for word in command], login)

    async def _each(self, what: str, is_so: Callable[[Program], bool]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while late := [program.name for program in self._all if not is_so(program)]:
            for task in filter(asyncio.Task.done, self.tasks):
                task.result()
            assert time.monotonic() < deadline, f"{late} did not {what}"
            await asyncio.sleep(0.1)

    async def go_on(self) -> None:
        """Waits until each program has counted, seen that in its mirror, and held the lock."""
        began, number = clock(), max(program.counted for program in self._all) + len(self._all)
        self.take_turns = True
        await self._each("count", lambda program: program.counted > number)
        await self._each("update the mirror", lambda program: program.mirrored > number)
        await self._each("get the lock", lambda program: program.held_at > began)
        self.take_turns = False

    async def judge(self) -> None:
        self.is_over = True
        await asyncio.gather(*(program.counting for program in self._all))
        last = int((await self._all[0].call("get", key=COUNTER)).result["value"])
        await self._each("mirror the last sum", lambda program: program.mirrored == last)
        records = [*self.history, {"type": "counter", "key": COUNTER, "last": last}]
        Path("history").write_text("".join(json.dumps(record) + "\n" for record in records))
        bash(f"{self._built}/conformance_check history")
        unknown = sum(record.get("number", 0) is None for record in records)
        print(f"the programs have counted to {last}, with {unknown} unknown outcomes")
        for task in self.tasks:
            task.cancel()
        for program in self._all:
            await program.driver.kill()
