"""The transport of asyncio programs.

It does not use `asyncio.wait_for`, which before Python 3.12 loses a cancellation that comes together with the result.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import os
import ssl
from typing import Any, AsyncGenerator, Callable, Coroutine

from ._transport import Event, is_readable

BUFFER_MAX = 256 * 1024
WAIT_MAX = 86_400.0


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def resolve(future: asyncio.Future[None] | None) -> None:
    if future is not None and not future.done():
        future.set_result(None)


def throw(error: BaseException) -> None:
    raise error


async def until(future: asyncio.Future[None], seconds: float) -> None:
    timer = future.get_loop().call_later(min(seconds, WAIT_MAX), resolve, future)
    try:
        await future
    finally:
        timer.cancel()


class Tenancy:
    """The connections and tasks of all clients in one event loop. They end with it."""

    _all: dict[asyncio.AbstractEventLoop, Tenancy] = {}

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.connections: set[asyncio.BaseTransport] = set()
        self.tasks: set[asyncio.Task[Any]] = set()
        self.is_over = False
        self._process = os.getpid()
        # A loop tells of its end only by closing the asynchronous generators that have begun.
        self._witness = self._end_with_loop()
        with contextlib.suppress(StopIteration):
            next(self._witness.__anext__().__await__())

    @classmethod
    def of(cls, loop: asyncio.AbstractEventLoop) -> Tenancy:
        if loop not in cls._all:
            for ended in [other for other in cls._all.copy() if other.is_closed()]:
                cls._all.pop(ended, None)
            cls._all[loop] = Tenancy(loop)
        return cls._all[loop]

    async def _end_with_loop(self) -> AsyncGenerator[None, None]:
        try:
            yield
        finally:
            self.is_over = True
            if self.is_here():
                # These were spawned while the loop cancelled all tasks.
                for task in self.tasks:
                    task.cancel()
                if self.tasks:
                    await asyncio.wait(self.tasks)
                for connection in self.connections.copy():
                    connection.abort()  # type: ignore[attr-defined]
                await asyncio.sleep(0)
            self._all.pop(self.loop, None)

    def is_here(self) -> bool:
        return running_loop() is self.loop and self._process == os.getpid()

    def call(self, callback: Callable[[], object]) -> None:
        """Calls it in the loop. A forked child must not touch the loop, whose selector it shares with its parent."""
        if self.is_here():
            callback()
        elif self._process == os.getpid():
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self.loop.call_soon_threadsafe(callback)


class Receiver(asyncio.Protocol):
    transport: asyncio.Transport

    def __init__(self, tenancy: Tenancy) -> None:
        self.tenancy = tenancy
        self.received = bytearray()
        self.is_paused = False
        self.is_over = False
        self.failure: Exception | None = None
        self.reader: asyncio.Future[None] | None = None

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        self.tenancy.connections.add(transport)

    def data_received(self, data: bytes) -> None:
        self.received += data
        if len(self.received) > BUFFER_MAX and not self.is_paused:
            self.is_paused = True
            self.transport.pause_reading()
        resolve(self.reader)

    def connection_lost(self, failure: Exception | None) -> None:
        self.is_over, self.failure = True, failure
        self.tenancy.connections.discard(self.transport)
        resolve(self.reader)

    def abort(self) -> None:
        if not self.is_over:
            self.is_over = True
            self.transport.abort()
        resolve(self.reader)


class AsyncioStream:
    def __init__(self, receiver: Receiver) -> None:
        self._at = receiver
        self._is_closed = False

    def __del__(self) -> None:
        with contextlib.suppress(Exception):  # modules may be gone when the interpreter ends
            self.close()

    def _check(self) -> None:
        if self._is_closed or not self._at.tenancy.is_here():
            raise ConnectionAbortedError("the connection was closed")

    async def write(self, data: bytes, seconds: float) -> None:
        """Does not wait until the data is sent: the answer is awaited next, and may come before that."""
        self._check()
        if self._at.is_over:
            raise ConnectionResetError("the node closed the connection")
        self._at.transport.write(data)

    async def read(self, seconds: float) -> bytes:
        self._check()
        at = self._at
        if not at.received and not at.is_over:
            at.reader = at.tenancy.loop.create_future()
            await until(at.reader, seconds)
            self._check()
        data = bytes(at.received)
        at.received.clear()
        if at.is_paused and not at.is_over:
            at.is_paused = False
            at.transport.resume_reading()
        if not data and not at.is_over:
            raise TimeoutError("no answer in time")
        if not data and at.failure:
            raise ConnectionResetError(str(at.failure))
        return data

    def is_idle(self) -> bool:
        at = self._at
        if self._is_closed or at.is_over or at.received or not at.tenancy.is_here() or at.transport.is_closing():
            return False
        # The loop may not have looked at the socket for a while.
        connected = at.transport.get_extra_info("socket")
        return connected is not None and connected.fileno() >= 0 and not is_readable(connected.fileno())

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._at.tenancy.call(self._at.abort)


class AsyncioTask:
    def __init__(self, tenancy: Tenancy, task: asyncio.Task[None]) -> None:
        self._tenancy, self._task = tenancy, task

    def is_running(self) -> bool:
        return not self._task.done() and self._tenancy.loop.is_running()

    def cancel(self) -> None:
        self._tenancy.call(self._task.cancel)


class AsyncioTransport:
    is_blocking = False

    def loop(self) -> asyncio.AbstractEventLoop | None:
        return running_loop()

    async def open(self, host: str, address: str, port: int, tls: ssl.SSLContext | None, seconds: float, stop: Event) -> AsyncioStream:
        loop = asyncio.get_running_loop()
        tenancy = Tenancy.of(loop)
        ended = Event()
        streams: list[AsyncioStream | Exception] = []

        # If the caller is gone when this ends, the stream is dropped, and so closed.
        async def connect() -> None:
            try:
                opening = loop.create_connection(lambda: Receiver(tenancy), address, port, ssl=tls, server_hostname=host if tls else None)
                streams.append(AsyncioStream((await opening)[1]))
            except Exception as failure:
                streams.append(failure)
            ended.set()

        task = self.spawn(connect, ended.set)
        if task is None:
            await connect()
        else:
            try:
                await self.wait(seconds, ended, stop)
            except BaseException:
                streams.clear()
                raise
            finally:
                task.cancel()
        if not streams:
            raise TimeoutError("no connection in time")
        if isinstance(streams[0], Exception):
            raise streams.pop()  # type: ignore[misc]
        return streams[0]

    async def wait(self, seconds: float, *events: Event) -> None:
        tenancy = Tenancy.of(asyncio.get_running_loop())
        woken = tenancy.loop.create_future()

        def wake() -> None:
            tenancy.call(lambda: resolve(woken))

        try:
            for event in events:
                event.listen(wake)
            await until(woken, seconds)
        finally:
            for event in events:
                event.ignore(wake)

    async def pass_turn(self) -> None:
        await asyncio.sleep(0)

    def spawn(self, work: Callable[[], Coroutine[Any, Any, None]], cancelled: Callable[[], None]) -> AsyncioTask | None:
        loop = running_loop()
        if loop is None or (tenancy := Tenancy.of(loop)).is_over:
            return None

        def ended(task: asyncio.Task[None]) -> None:
            tenancy.tasks.discard(task)
            if task.cancelled():
                cancelled()

        task = loop.create_task(work(), name="kahuna")
        tenancy.tasks.add(task)
        task.add_done_callback(ended)
        return AsyncioTask(tenancy, task)

    async def call_back(self, function: Callable[[], object]) -> BaseException | None:
        try:
            if not inspect.isawaitable(result := function()):
                return None
            # In a task of its own, the program's CancelledError cannot be mistaken for a cancellation of the calling task.
            task = asyncio.ensure_future(result)
        except (KeyboardInterrupt, SystemExit) as end:
            # These stop the event loop, as they do in any task. The calling task continues if the loop is run again.
            asyncio.get_running_loop().call_soon(throw, end)
            return None
        except BaseException as error:
            return error
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            task.cancel()
            raise
        try:
            return task.exception()
        except asyncio.CancelledError as cancelled:
            return cancelled

    def caller(self) -> object:
        return asyncio.current_task()

    def has_failed_unnoticed(self, caller: object, may_be_noticed: bool) -> bool:
        if not isinstance(caller, asyncio.Task) or not caller.done() or caller.cancelled():
            return False
        # asyncio has no public name for the flag by which it reports "Task exception was never retrieved".
        is_retrieved = not getattr(caller, "_log_traceback", True)
        return not (may_be_noticed and is_retrieved) and caller.exception() is not None
