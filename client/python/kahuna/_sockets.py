"""The transport of programs without asyncio: blocking sockets, and threads for work in the background."""

from __future__ import annotations

import contextlib
import inspect
import os
import socket
import ssl
import threading
import weakref
from typing import Any, Awaitable, Callable, Coroutine, TypeVar

from ._transport import Event, is_readable, now

T = TypeVar("T")

# On Windows a signal does not interrupt the wait for a mutex, so Ctrl-C is noticed only between waits.
WAIT_MAX = 1.0 if os.name == "nt" else 86_400.0


def run(work: Awaitable[T]) -> T:
    steps = work.__await__()
    try:
        next(steps)
    except StopIteration as end:
        result: T = end.value
        return result
    raise RuntimeError("a coroutine of another library was awaited in a program without asyncio; use kahuna.aio")


class SocketStream:
    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected
        self._process = os.getpid()
        self._is_in_use = False
        self._is_closed = False
        # Unlike __del__, this comes before the socket's warning that it was not closed.
        weakref.finalize(self, connected.close).atexit = False

    async def write(self, data: bytes, seconds: float) -> None:
        self._use(seconds, self._socket.sendall, data)

    async def read(self, seconds: float) -> bytes:
        data: bytes = self._use(seconds, self._socket.recv, 64 * 1024)
        return data

    def _use(self, seconds: float, call: Callable[[Any], Any], argument: Any) -> Any:
        self._is_in_use = True
        try:
            if self._is_closed or self._process != os.getpid():
                raise ConnectionAbortedError("the connection was closed")
            self._socket.settimeout(min(max(seconds, 0.001), 86_400.0))
            return call(argument)
        except socket.timeout as late:
            raise TimeoutError("no answer in time") from late
        finally:
            self._is_in_use = False
            if self._is_closed:
                self._socket.close()

    def is_idle(self) -> bool:
        descriptor = self._socket.fileno()
        if self._is_closed or descriptor < 0 or self._process != os.getpid():
            return False
        return not is_readable(descriptor)

    def close(self) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        # A forked child closes only its copy of the descriptor.
        if self._process == os.getpid():
            # This wakes a thread that reads, and ends the connection even if a child has a copy. It leaves that thread's TLS state alone.
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)
            if self._is_in_use:
                return
        self._socket.close()


class Thread(threading.Thread):
    def is_running(self) -> bool:
        return True

    def cancel(self) -> None:
        pass


class SocketTransport:
    is_blocking = True

    def loop(self) -> None:
        return None

    async def open(self, host: str, address: str, port: int, tls: ssl.SSLContext | None, seconds: float, stop: Event) -> SocketStream:
        deadline = now() + seconds
        connected = socket.create_connection((address, port), max(seconds, 0.001))
        try:
            connected.settimeout(max(deadline - now(), 0.001))
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return SocketStream(tls.wrap_socket(connected, server_hostname=host) if tls else connected)
        except BaseException:
            connected.close()
            raise

    async def wait(self, seconds: float, *events: Event) -> None:
        asleep = threading.Lock()
        asleep.acquire()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # it was woken before
                asleep.release()

        try:
            for event in events:
                event.listen(wake)
            asleep.acquire(timeout=min(max(seconds, 0.0), WAIT_MAX))
        finally:
            for event in events:
                event.ignore(wake)

    async def pass_turn(self) -> None:
        pass

    def spawn(self, work: Callable[[], Coroutine[Any, Any, None]], cancelled: Callable[[], None]) -> Thread | None:
        thread = Thread(target=lambda: run(work()), name="kahuna", daemon=True)
        try:
            thread.start()
        except RuntimeError:  # the interpreter is ending, or the system has no more threads
            return None
        return thread

    async def call_back(self, function: Callable[[], object]) -> BaseException | None:
        try:
            if inspect.isawaitable(result := function()):
                run(result)
        except BaseException as error:  # even SystemExit would end only this thread
            return error
        return None

    def caller(self) -> None:
        return None

    def has_failed_unnoticed(self, caller: object, may_be_noticed: bool) -> bool:
        return False
