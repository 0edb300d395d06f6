"""The parts of a client that are valid in only one process (`Local`), or in only one event loop (`Home`)."""

from __future__ import annotations

import os
from contextvars import ContextVar
from enum import Enum
from threading import RLock
from typing import Any, Awaitable, Callable, Hashable, Protocol
from weakref import WeakSet, WeakValueDictionary

from . import errors
from ._http import Connection, Endpoint
from ._lookups import Lookups
from ._requests import Numbers
from ._transport import FOREVER, NEVER, Event, Gate, Loop, Pauses, Task, Transport, now

IDLE_CONNECTIONS_MAX = 128  # for each node
IDLE_MAX = 30.0  # nodes close a connection after 60 s, and a request must not cross that

# The number of transactions whose bodies make the present call. Each depth has its own queues, so none waits for an outer one.
depth: ContextVar[int] = ContextVar("kahuna_depth", default=0)


class Lane(Enum):
    """Each kind of request has its own queue, so that none starves behind another kind."""

    # The values have the most requests at once, and whether the program has asked for them just now.
    CALLS = ("calls", 64, True)
    STEPS = ("steps of open transactions", 256, True)
    LOCKS = ("releases, extensions and sessions", 32, True)
    CLAIMS = ("claims that do not wait", 32, True)
    WAITS = ("claims that wait", None, True)
    WATCHES = ("watches", None, False)
    RENEWALS = ("renewals", 32, False)
    CHECKS = ("checks of held locks", 32, False)
    ORPHANS = ("first steps that are repeated for a rollback, and may wait for locks", 64, False)
    BACKGROUND = ("retries in the background", 32, False)

    def __init__(self, _: str, size: int | None, is_call: bool) -> None:
        self.size = size
        self.is_call = is_call


class Closable(Protocol):
    def close(self) -> object: ...


class Home:
    """A client's connections and queues."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._mutex = RLock()
        self._gates: dict[Hashable, Gate] = {}
        self._lines: WeakValueDictionary[Hashable, Gate] = WeakValueDictionary()
        self._idle: dict[tuple[Endpoint, str], list[Connection]] = {}  # by the node and its IP address
        self.guarded: set[Gate] = set()  # see `_transaction.take_turn`
        self._unanswered: set[object] = set()
        self._silent_since: float | None = None  # requests have been waiting since then, and no node has answered any
        self.last_failure = ""  # of a try since then
        self.explanation = ""  # the last one that a node has given since then

    def gate(self, name: Hashable, size: int = 1) -> Gate:
        return self._gates.get(name) or self._gates.setdefault(name, Gate(self._transport, size))

    def line(self, name: Hashable, size: int) -> Gate:
        """A gate that exists only while it is used."""
        with self._mutex:
            return self._lines.setdefault(name, Gate(self._transport, size))

    async def take_turn(
        self, gate: Gate, seconds: float, called: float, stop: Event = NEVER, queued: Callable[[], None] | None = None
    ) -> float:
        """Enters the gate, and returns the call's deadline. Time in the queue counts only while the cluster is silent."""
        if gate.try_enter():
            left = called + seconds - now()
            try:
                # Thousands of calls that were made together with this one may keep the event loop busy for seconds.
                await self._transport.pass_turn()
            except BaseException:
                gate.leave()
                raise
            return now() + left

        def deadline() -> float:
            return max(called, self._silent_since or now()) + seconds

        # The requests ahead may still be answered at their own deadlines.
        if await gate.enter(lambda: deadline() + seconds / 10, stop, queued):
            if (due := deadline()) - now() >= seconds / 10:
                return due
            gate.leave()
        cause = f"; the calls before it have failed with: {self.last_failure}" if self.last_failure else ""
        raise errors.Unavailable(f"no node has answered while the call waited for its turn; it was not sent{cause}")

    def asking(self, request: object) -> None:
        self._unanswered.add(request)
        self._silent_since = self._silent_since or now()

    def asked(self, request: object, is_answered: bool) -> None:
        self._unanswered.discard(request)
        if is_answered:
            self._silent_since = now() if self._unanswered else None
            self.last_failure = self.explanation = ""

    def idle_connection(self, node: Endpoint, address: str, tls: object) -> Connection | None:
        while True:
            try:
                connection = self._idle[node, address].pop()
            except LookupError:
                return None
            if connection.tls is tls and now() - connection.used_at < IDLE_MAX and connection.is_idle():
                return connection
            connection.close()

    def keep(self, node: Endpoint, connection: Connection) -> None:
        if (node, connection.address) not in self._idle:
            self.close_connections(IDLE_MAX)  # their addresses may never be used again
        idle = self._idle.setdefault((node, connection.address), [])
        connection.used_at = now()
        if len(idle) < IDLE_CONNECTIONS_MAX:
            idle.append(connection)
        else:
            connection.close()

    def close_connections(self, idle_for: float = -FOREVER) -> None:
        for idle in list(self._idle.values()):
            try:
                while now() - idle[0].used_at > idle_for:
                    idle.pop(0).close()
            except IndexError:
                pass


class Job:
    """Work in the background. If its event loop ends first, it is called anew in the next one that uses the client."""

    def __init__(self, work: Callable[[], Awaitable[None]]) -> None:
        self.work = work
        self.task: Task | None = None
        self.done = Event()


class Local:
    """A forked child gets a new one, and never touches its parent's: the mutexes there may be held by threads that it lacks."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport
        self.mutex = RLock()
        self.lookups = Lookups(transport)
        self.writes = Numbers()
        self.lasting = Numbers()  # for requests that may stay open for long, and must not hold back the floor of `writes`
        self.closing = Event()  # is set and replaced by close()
        self.is_closed = False  # until the next call
        self.feeds: WeakSet[Closable] = WeakSet()
        self.sessions: WeakSet[Any] = WeakSet()
        self.lock_checks: dict[Event, Any] = {}  # by the event that ends them
        self.starting: set[Event] = set()  # of the watches that have not begun
        self.cleanups: set[Event] = set()  # of the releases and rollbacks in the background
        self._process = os.getpid()
        self._homes: dict[Loop | None, Home] = {}
        self._jobs: set[Job] = set()
        self._last_loop: Loop | None = None
        self._has_idle_jobs = False

    @property
    def is_here(self) -> bool:
        return self._process == os.getpid()

    def home(self) -> Home:
        loop = self.transport.loop()
        if loop not in self._homes:
            with self.mutex:
                self._homes = {other: home for other, home in self._homes.items() if other is None or not other.is_closed()}
                self._homes.setdefault(loop, Home(self.transport))
        return self._homes[loop]

    def close_connections(self) -> None:
        for home in list(self._homes.values()):
            home.close_connections()

    def spawn(self, work: Callable[[], Awaitable[None]]) -> Event:
        """Returns the event of its end."""
        job = Job(work)
        with self.mutex:
            self._jobs.add(job)
            self._start(job)
        return job.done

    def resume_jobs(self) -> None:
        loop = self.transport.loop()
        if (loop is self._last_loop and not self._has_idle_jobs) or not self.is_here:
            return
        with self.mutex:
            self._last_loop, self._has_idle_jobs = loop, False
            for job in list(self._jobs):
                if job.task is None or not job.task.is_running():
                    self._start(job)

    def _start(self, job: Job) -> None:
        async def work() -> None:
            await job.work()
            with self.mutex:
                self._jobs.discard(job)
            job.done.set()

        def cancelled() -> None:
            self._has_idle_jobs = True

        task = self.transport.spawn(work, cancelled)
        if task is None:
            return cancelled()
        if job.task is not None:
            job.task.cancel()
        job.task = task

    def clean_up(self, work: Callable[[], Awaitable[object]], is_needed: Callable[[], bool], then: Callable[[], None]) -> Event:
        """Repeats `work` in the background until it succeeds or is no longer needed. Returns the event of its end."""
        done = Event()

        async def insist() -> None:
            pauses = Pauses(self.transport)
            while is_needed():
                try:
                    await work()
                    break
                except errors.KahunaError:
                    await pauses.take()
            then()
            self.cleanups.discard(done)
            done.set()

        self.cleanups.add(done)
        self.spawn(insist)
        return done

    async def wait_for_all(self, events: set[Event], deadline: float, stop: Event = NEVER) -> bool:
        for event in events.copy():
            while not event.is_set and not stop.is_set and (left := deadline - now()) > 0:
                await self.transport.wait(left, event, stop)
            if not event.is_set:
                return False
        return True

    async def linger(self, cleanup: Event, cause: BaseException, deadline: float) -> None:
        """Gives a cleanup a moment, since the program may end as soon as it has seen the error. A cancelled call waits less."""
        if not isinstance(cause, GeneratorExit):
            await self.wait_for_all({cleanup}, min(now() + (1.0 if isinstance(cause, Exception) else 0.2), deadline))
