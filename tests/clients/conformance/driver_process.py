"""The runner's side of the line protocol (README.md)."""

from __future__ import annotations

import asyncio
import json
from collections import deque
from dataclasses import dataclass
from typing import Any, Callable

from cluster import end_with_parent
from http_messages import Json
from nodes import PATIENCE, Violation


@dataclass
class Event:
    name: str
    data: Any
    at: int


class Call:
    """One call of a client. It was under way at most from `began` to `ended`."""

    def __init__(self, request: Json, began: int, send: Callable[[Json], None]) -> None:
        self.id: int = request["id"]
        self.request = request
        self.began = began
        self.ended = 0
        self.result: Any = None
        self.error: Json | None = None
        self.is_cancelled = False
        self.is_cancel_taken = False
        self._send = send
        self._events: deque[Event] = deque()
        self._news = asyncio.Event()
        self._end = asyncio.Event()

    def __str__(self) -> str:
        return json.dumps(self.request)

    @property
    def is_over(self) -> bool:
        return self._end.is_set()

    @property
    def is_not_applied(self) -> bool:
        return self.error is not None and self.error["applied"] == "no"

    def tell(self, **order: Any) -> None:
        if not self.is_over:
            self._send({"to": self.id, **order})

    def cancel(self) -> None:
        if not self.is_cancelled:
            self.is_cancelled = True
            self.tell(cancel=True)

    async def end(self) -> Call:
        await self._end.wait()
        return self

    async def peek(self) -> Event | None:
        """Waits for the next event, and leaves it there. None: the call has ended."""
        while not self._events and not self.is_over:
            self._news.clear()
            await self._news.wait()
        return self._events[0] if self._events else None

    async def next(self) -> Event | None:
        return self._events.popleft() if await self.peek() else None

    def take(self, line: Json, at: int) -> None:
        if line.get("event") == "cancelling":
            self.is_cancel_taken = True
        elif "event" in line:
            self._events.append(Event(line["event"], line.get("data"), at))
        else:
            self.ended, self.result, self.error = at, line.get("result"), line.get("error")
            self._end.set()
        self._news.set()


class Driver:
    def __init__(self, clock: Callable[[], int], log: Callable[[str], None]) -> None:
        self._clock = clock
        self._log = log
        self._last_id = 0
        self._process: asyncio.subprocess.Process | None = None
        self.open_calls: dict[int, Call] = {}
        self.abilities: Json = {}

    async def launch(self, command: list[str], errors_path: str) -> None:
        pipe = asyncio.subprocess.PIPE
        with open(errors_path, "wb") as errors:
            self._process = await asyncio.create_subprocess_exec(
                *command, stdin=pipe, stdout=pipe, stderr=errors, limit=1 << 24, preexec_fn=end_with_parent
            )
        assert self._process.stdout
        first = await self._process.stdout.readline()
        if not first:
            raise Violation(f"the driver ended at its start, with status {await self._process.wait()}")
        self.abilities = json.loads(first)

    async def listen(self) -> None:
        """Passes the driver's lines to their calls. Raises if the driver ends before it is told to."""
        assert self._process and self._process.stdin and self._process.stdout
        async for text in self._process.stdout:
            self._log(f"< {text.decode().rstrip()}")
            line = json.loads(text)
            call = self.open_calls.get(line["id"]) if "event" in line else self.open_calls.pop(line["id"])
            if call:
                call.take(line, self._clock())
        if not self._process.stdin.is_closing() or self.open_calls:
            raise Violation(f"the driver ended by itself, with status {await self._process.wait()}")

    def start(self, op: str, **arguments: Any) -> Call:
        self._last_id += 1
        call = Call({"id": self._last_id, "op": op, **arguments}, self._clock(), self._send)
        self.open_calls[call.id] = call
        self._send(call.request)
        return call

    async def finish(self) -> None:
        """With all clients closed, nothing may keep the program alive."""
        assert self._process and self._process.stdin
        self._process.stdin.close()
        try:
            status = await asyncio.wait_for(self._process.wait(), PATIENCE)
        except asyncio.TimeoutError:
            raise Violation(f"the driver still runs {PATIENCE:.0f} s after its clients were closed") from None
        if status != 0:
            raise Violation(f"the driver ended with status {status}")

    async def kill(self) -> None:
        if self._process and self._process.returncode is None:
            self._process.kill()
            await self._process.wait()

    def _send(self, line: Json) -> None:
        assert self._process and self._process.stdin
        text = json.dumps(line)
        self._log(f"> {text}")
        self._process.stdin.write(text.encode() + b"\n")
