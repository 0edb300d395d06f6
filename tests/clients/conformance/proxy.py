"""What the proxies of both protocols share: a port for each node, and the seeded choice of faults."""

from __future__ import annotations

import asyncio
import random
from typing import Any, Awaitable, Callable, Coroutine, Mapping

from http_messages import BROKEN

# Outages: the ports are closed, or all requests are lost, or all answers.
OUTAGES = ("closed", "requests", "answers")


class EndingReader(asyncio.StreamReader):
    """Cancels the task that serves a client when the client leaves, whatever the task is waiting for."""

    task: asyncio.Future[None] | None = None

    def feed_eof(self) -> None:
        super().feed_eof()
        if self.task:
            self.task.cancel()

    def set_exception(self, error: BaseException | type[BaseException]) -> None:
        self.feed_eof()


class Proxy:
    def __init__(self, ports: list[int], node_ports: list[int], dice: random.Random, log: Callable[[str], None]) -> None:
        self.ports = ports
        self.node_ports = node_ports
        self.dice = dice
        self.log = log
        self.rate = dice.choice((0.03, 0.06, 0.12))
        self.faults = 0
        self.node_in_use = 0
        self.outage: str | None = None
        self.error_codes = {"unavailable", "timeout", "overloaded"}  # that its faults so far explain
        self.defects: list[BaseException] = []
        self._servers: list[asyncio.AbstractServer] = []
        self._serving: set[asyncio.Future[None]] = set()
        self._late: set[asyncio.Future[None]] = set()

    @property
    def addresses(self) -> list[str]:
        raise NotImplementedError

    async def serve(self, node: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serves one connection of a client, which is closed afterwards."""
        raise NotImplementedError

    async def open(self) -> None:
        def protocol_for(node: int) -> Callable[[], asyncio.Protocol]:
            def accept(reader: Any, writer: asyncio.StreamWriter) -> None:
                reader.task = self._start(self.serve(node, reader, writer), self._serving)
                reader.task.add_done_callback(lambda _: writer.close())

            return lambda: asyncio.StreamReaderProtocol(EndingReader(), accept)

        loop = asyncio.get_running_loop()
        for node, port in enumerate(self.ports):
            self._servers.append(await loop.create_server(protocol_for(node), "127.0.0.1", port))

    def close(self) -> None:
        while self._servers:
            self._servers.pop().close()
        self._cut_all()

    async def fail_for(self, outage: str, seconds: float) -> None:
        self.log(f"outage: {outage}")
        self.outage = outage
        self.close() if outage == "closed" else self._cut_all()
        await asyncio.sleep(seconds)
        self.outage = None
        if outage == "closed":
            await self.open()
        self.log("outage is over")

    async def calm_down(self) -> None:
        """Ends the faults. Returns when all late requests were delivered."""
        self.rate = 0
        while self._late:
            await asyncio.wait(self._late)

    def draw(self, weights: Mapping[str, float], factor: float = 1) -> str | None:
        """The fault for one message, or None."""
        if self.dice.random() >= self.rate * factor:
            return None
        self.faults += 1
        return self.dice.choices(list(weights), list(weights.values()))[0]

    async def delay(self) -> None:
        await asyncio.sleep(self.dice.choice((0.02, 0.1, 0.3)) * self.dice.random())

    def later(self, deliver: Callable[[], Awaitable[object]], seconds_max: float = 1.2) -> None:
        """Delivers a request after a pause, even if its client has left."""

        async def pause_and_deliver(seconds: float) -> None:
            await asyncio.sleep(seconds)
            await deliver()

        self._start(pause_and_deliver(seconds_max * self.dice.random() ** 2), self._late)

    def cut(self, data: bytes) -> bytes:
        """A beginning of the data. Half of the cuts are near its end."""
        return data[: self.dice.randrange(self.dice.choice((0, max(0, len(data) - 40))), len(data))]

    def hide_nodes(self, data: bytes) -> bytes:
        """Replaces the nodes' addresses by the proxy's, so that clients learn only these. All ports have five digits."""
        for own, port in zip(self.ports, self.node_ports):
            data = data.replace(b"127.0.0.1:%d" % port, b"127.0.0.1:%d" % own)
        return data

    def _cut_all(self) -> None:
        for task in self._serving:
            task.cancel()

    def _start(self, work: Coroutine[Any, Any, None], group: set[asyncio.Future[None]]) -> asyncio.Future[None]:
        def forget(task: asyncio.Future[None]) -> None:
            group.discard(task)
            error = None if task.cancelled() else task.exception()
            if error and not isinstance(error, BROKEN):
                self.defects.append(error)

        task = asyncio.ensure_future(work)
        group.add(task)
        task.add_done_callback(forget)
        return task
