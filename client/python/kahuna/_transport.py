"""What the client needs of its surroundings: connections, waiting, and work in the background.

The client is written once, as coroutines over a `Transport`. The asyncio transport suspends them. The blocking one never does,
so that running such a coroutine is one call (`_sockets.run`).
"""

from __future__ import annotations

import random
import re
import selectors
import ssl
import time
from collections import OrderedDict
from threading import RLock
from typing import Any, Callable, Coroutine, Protocol

PAUSE_FIRST, PAUSE_LAST = 0.01, 1.0
FOREVER = float("inf")

_BOOT_TIME = getattr(time, "CLOCK_BOOTTIME", None)
# Windows has only select(), which elsewhere fails for descriptors above 1,023.
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


def now() -> float:
    """A monotonic clock that runs while the machine sleeps, as the time limits on other machines do."""
    return time.monotonic() if _BOOT_TIME is None else time.clock_gettime(_BOOT_TIME)


def left_until(deadline: float) -> float:
    """The timeout for a request that is a part of a call with this deadline."""
    return max(deadline - now(), 0.001)


def is_readable(descriptor: int) -> bool:
    with _Selector() as selector:
        selector.register(descriptor, selectors.EVENT_READ)
        return bool(selector.select(0))


class Event:
    """Happens once. Any thread may set it, and since it has no mutex, a fork cannot leave it locked."""

    def __init__(self) -> None:
        self.is_set = False
        self._callbacks: set[Callable[[], None]] = set()

    def set(self) -> None:
        self.is_set = True
        for callback in self._callbacks.copy():
            callback()

    def listen(self, callback: Callable[[], None]) -> None:
        """Calls `callback`, at least once, if the event is set before ignore()."""
        self._callbacks.add(callback)
        if self.is_set:
            callback()

    def ignore(self, callback: Callable[[], None]) -> None:
        self._callbacks.discard(callback)


NEVER = Event()


class Stopped(Exception):
    """The event that stops a request was set."""


class Stream(Protocol):
    """A connection, which is closed when it is dropped.

    Reading and writing raise an OSError when it breaks, when `seconds` are over, and in any process or event loop but its own.
    """

    async def write(self, data: bytes, seconds: float) -> None: ...

    async def read(self, seconds: float) -> bytes: ...  # b"": the other end has closed it

    def is_idle(self) -> bool: ...  # open, and with nothing to read

    def close(self) -> None: ...  # from any thread; ends a read that waits


class Task(Protocol):
    def is_running(self) -> bool: ...

    def cancel(self) -> None: ...  # for a task whose event loop has stopped


class Loop(Protocol):
    def is_closed(self) -> bool: ...


class Transport(Protocol):
    is_blocking: bool

    def loop(self) -> Loop | None: ...  # the caller's event loop

    # Connects to an IP address of `host`, for which the certificate must be valid.
    async def open(self, host: str, address: str, port: int, tls: ssl.SSLContext | None, seconds: float, stop: Event) -> Stream: ...

    async def wait(self, seconds: float, *events: Event) -> None: ...  # until one of them is set; may return early

    async def pass_turn(self) -> None: ...  # lets the other tasks run that are ready

    def spawn(self, work: Callable[[], Coroutine[Any, Any, None]], cancelled: Callable[[], None]) -> Task | None: ...  # None: not now

    # Calls a function of the program, awaits its result if that is awaitable, and returns what it has raised.
    async def call_back(self, function: Callable[[], object]) -> BaseException | None: ...

    def caller(self) -> object: ...  # the calling task

    def has_failed_unnoticed(self, caller: object, may_be_noticed: bool) -> bool: ...  # nobody has taken its exception


def pause_in(message: str) -> float:
    """The seconds for which a node's refusal asks the client to pause, or 0."""
    named = re.search(r"retry after (\d+) ms", message)
    return int(named[1]) / 1000 if named else 0.0


class Pauses:
    """Growing pauses of up to a second, random so that clients do not retry all at once."""

    def __init__(self, transport: Transport, stop: Event = NEVER) -> None:
        self._transport = transport
        self._stop = stop
        self.reset()

    def reset(self) -> None:
        self._next = PAUSE_FIRST
        self._asked = 0.0

    def ask_for(self, message: str) -> None:
        """Makes the next pause as long as the node's message asks for."""
        self._asked = pause_in(message)

    def last_at_least(self, seconds: float) -> None:
        self._next = max(self._next, seconds)

    async def take(self, most: float = PAUSE_LAST) -> None:
        pause, self._asked = max(self._next * random.uniform(0.5, 1.0), self._asked), 0.0
        await self._transport.wait(min(pause, max(0.0, most)), self._stop)
        self._next = min(self._next * 2, PAUSE_LAST)


class Gate:
    """Lets `size` callers in at a time, in the order of their arrival."""

    def __init__(self, transport: Transport, size: int = 1) -> None:
        self.size = size
        self.inside = 0
        self.departures = 0
        self._transport = transport
        self._queue: OrderedDict[Event, None] = OrderedDict()
        # The garbage collector may end a coroutine, and so call leave(), while its thread holds the mutex.
        self._mutex = RLock()

    @property
    def has_queue(self) -> bool:
        return bool(self._queue)

    def try_enter(self) -> bool:
        with self._mutex:
            if self.inside >= self.size:
                return False
            self.inside += 1
            return True

    async def enter(
        self, deadline: Callable[[], float] = lambda: FOREVER, stop: Event = NEVER, queued: Callable[[], None] | None = None
    ) -> bool:
        """False: the deadline, which may move, has passed. Raises `Stopped`."""
        turn = Event()
        try:
            with self._mutex:
                if self.try_enter():
                    return True
                self._queue[turn] = None
            if queued:
                queued()
            while not turn.is_set and (left := deadline() - now()) > 0:
                await self._transport.wait(left, turn, stop)
                if stop.is_set:
                    raise Stopped
        except BaseException:
            if self._is_admitted(turn):
                self.leave()
            raise
        return self._is_admitted(turn)

    def leave(self) -> None:
        with self._mutex:
            self.inside -= 1
            self.departures += 1
            self.admit(self.size - self.inside)

    def admit(self, count: int) -> None:
        """Lets in that many of the waiting callers, even if the gate is full."""
        with self._mutex:
            for _ in range(min(count, len(self._queue))):
                self.inside += 1
                self._queue.popitem(last=False)[0].set()

    def _is_admitted(self, turn: Event) -> bool:
        """Leaves the queue."""
        with self._mutex:
            self._queue.pop(turn, None)
            return turn.is_set
