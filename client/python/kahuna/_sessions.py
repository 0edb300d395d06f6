"""Sessions, and what all things have in common that a `with` block ends."""

from __future__ import annotations

from threading import RLock
from types import TracebackType
from typing import Any, Awaitable, Callable, Generator, Generic, TypeVar

from . import errors
from ._arguments import milliseconds
from ._core import Core
from ._local import Lane
from ._requests import Answer, Numbers, Reply, Request
from ._transport import FOREVER, NEVER, Event, now

T = TypeVar("T", bound="Ending")

DEFAULT_TTL = 10.0
# This share of a time limit is relied on, since the clocks of two machines may run at different speeds.
SURE_SHARE = 0.98
# A cluster that comes back gives each session a full TTL. For this long after the TTL it is still told of a session's end.
END_REPEATED_FOR = 60.0


class Ending:
    """Something that `async with` ends."""

    async def end(self) -> None:
        raise NotImplementedError

    async def __aenter__(self: T) -> T:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        try:
            await self.end()
        except errors.KahunaError:
            # The program's own error is more useful.
            if error is None:
                raise


class Pending(Generic[T]):
    """Can be awaited, or entered directly: `async with client.lock(…) as held`."""

    def __init__(self, work: Awaitable[T]) -> None:
        self._work = work
        self._entered: T | None = None

    def __await__(self) -> Generator[Any, Any, T]:
        return self._work.__await__()

    async def __aenter__(self) -> T:
        self._entered = await self._work
        return self._entered

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        if self._entered is not None:
            await self._entered.__aexit__(kind, error, trace)


class Farewell:
    """A release or deletion. If it fails or is cancelled, it goes on in the background, and the program may also repeat it."""

    def __init__(
        self, core: Core, work: Callable[[Lane], Awaitable[None]], is_needed: Callable[[], bool], then: Callable[[], None]
    ) -> None:
        self.is_done = False
        self._local, self._work, self._is_needed, self._then = core.local, work, is_needed, then
        self._is_in_background = False

    async def run(self) -> None:
        if self.is_done:
            return
        try:
            await self._try(Lane.LOCKS)
        except BaseException:
            self.run_in_background()
            raise

    def run_in_background(self) -> None:
        if not self.is_done and not self._is_in_background:
            self._is_in_background = True
            self._local.clean_up(lambda: self._try(Lane.BACKGROUND), lambda: not self.is_done and self._is_needed(), self.finish)

    async def _try(self, lane: Lane) -> None:
        await self._work(lane)
        self.finish()

    def finish(self) -> None:
        self.is_done = True
        self._then()


class Session(Ending):
    """Renewed automatically. When it ends, its locks are released and its keys deleted."""

    # A session has a part in each partition where it is used, and lives only while all do. A part lives for a TTL after the sending of the
    # last request that it has answered. A part that expires unnoticed would make the session unusable in its partition, so after a use
    # whose answer names no part, renewals ask all partitions for a while.

    def __init__(self, core: Core, identifier: str, ttl: float, lost: Callable[[Session], None] | None = None) -> None:
        """With `lost` it is a client's own session, which is given up when nothing uses it."""
        self.id = identifier
        self.ttl = ttl
        self.claims = Numbers(is_one_series=True)
        self.over = Event()  # it was ended, lost or given up
        self._core, self._local, self._lost = core, core.local, lost
        self._mutex = RLock()
        self._heard: dict[str, float] = {}  # by part
        self._sure_until = FOREVER
        self._doubted_at: float | None = None
        self._search_at = FOREVER
        self._users: set[object] = set()
        self._is_used = False
        self._is_renewed = False
        self._news = Event()
        self._ended_at = FOREVER
        self._farewell = Farewell(core, self._delete, lambda: now() < self._ended_at + ttl + END_REPEATED_FOR, lambda: None)
        with self._local.mutex:
            self._local.sessions.add(self)

    @property
    def is_sure(self) -> bool:
        """Whether the session certainly lives."""
        self._local.resume_jobs()
        return self.sure_for > 0

    def check(self) -> None:
        """Raises `Lost` unless the session certainly lives."""
        if not self.is_sure:
            raise errors.Lost("the session has ended or was not renewed in time, so its locks and keys may be gone; open a new one")

    async def end(self) -> None:
        """Releases its locks and deletes its keys."""
        if not self._local.is_here:
            return
        if self.is_over and not self.is_ended:
            return self.end_in_background()  # it was lost, and what is left of it expires in any case
        if self._begin_end():
            await self._farewell.run()

    # --- for the client

    @property
    def is_over(self) -> bool:
        return self.over.is_set or not self._local.is_here

    @property
    def sure_for(self) -> float:
        """The seconds for which it certainly lives."""
        return 0.0 if self.is_over else self._sure_until - now()

    @property
    def is_ended(self) -> bool:
        return self._ended_at != FOREVER

    def end_in_background(self) -> None:
        if self._begin_end():
            self._farewell.run_in_background()

    def lose(self) -> None:
        with self._mutex:
            self.over.set()
        self._tell_owner()

    def use(self, user: object) -> bool:
        """Announces a request that may attach something. False: the session is over."""
        if not self._local.is_here:
            return False
        with self._mutex:
            if self.over.is_set:
                return False
            self._users.add(user)
            self._is_used = True
            return True

    def unuse(self, user: object) -> None:
        self._users.discard(user)

    async def carry(self, write: Callable[[], Awaitable[Reply]]) -> Reply:
        """Makes a write that attaches a key."""
        if not self.use(write):
            raise errors.Lost("the session has ended, or belongs to the parent process; open a new one")
        # A repetition gets the first answer without renewing anything, so the time counts from now.
        sent = now()
        try:
            reply = await write()
        except BaseException as error:
            if isinstance(error, errors.Lost):
                self.lose()
            elif not isinstance(error, errors.KahunaError) or error.applied == "unknown":
                self.doubt()
            raise
        finally:
            self.unuse(write)
        self.attach(reply.answer, sent)
        return reply

    def attach(self, answer: Answer, sent: float, has_renewed: bool = True) -> None:
        """Takes note of the part that an answer names. Its request has renewed at most that part."""
        if "part" in answer and (has_renewed or answer["part"] not in self._heard):
            self._hear([str(answer["part"])], sent)
            self._renew_in_time(is_urgent=now() - sent > self.ttl / 10)

    def doubt(self) -> None:
        """A request may have opened a part that is not known, perhaps with the default TTL."""
        with self._mutex:
            self._doubted_at = now()
            self._search_at = min(self._search_at, now() + min(self.ttl, DEFAULT_TTL) / 3)
        self._renew_in_time(is_urgent=self.ttl > DEFAULT_TTL)

    async def renew(self, seconds: float, stop: Event = NEVER) -> None:
        """Raises `Lost` if the session has ended."""
        with self._mutex:
            parts = sorted(self._heard)
        try:
            if parts:
                await self._ask_renewal(parts, seconds, stop)
        except errors.Lost:
            self.lose()
            raise

    # --- renewals

    def _hear(self, parts: list[str], sent: float) -> None:
        with self._mutex:
            for part in parts:
                self._heard[part] = max(self._heard.get(part, sent), sent)
            self._sure_until = min(self._heard.values(), default=FOREVER) + self.ttl * SURE_SHARE

    def _renew_in_time(self, is_urgent: bool) -> None:
        with self._mutex:
            was_renewed, self._is_renewed = self._is_renewed, True
        if not was_renewed:
            self._local.spawn(self._renew_always)
        elif is_urgent:
            self._news.set()

    async def _ask_renewal(self, parts: list[str], seconds: float, stop: Event) -> None:
        request = Request("PUT", f"/v1/sessions/{self.id}", ("open",))
        reply = await self._core.ask(request.with_json({"parts": parts}), seconds, Lane.RENEWALS, stop=stop)
        self._hear([str(part) for part in reply.answer.get("parts", ())], reply.sent)

    async def _search(self) -> None:
        sent = now()
        try:
            await self._ask_renewal([], self.ttl / 3, NEVER)
        except errors.Lost:
            pass  # no partition has a part; if one had, the renewal of the known parts says so
        with self._mutex:
            # A late copy of the request may still open a part.
            if self._doubted_at is not None and sent < self._doubted_at + DEFAULT_TTL:
                self._search_at = sent + min(self.ttl, DEFAULT_TTL) / 3
            else:
                self._doubted_at, self._search_at = None, FOREVER

    def _renewal_due(self) -> float:
        return self._sure_until - self.ttl * (SURE_SHARE - 1 / 3)

    async def _renew_always(self) -> None:
        not_before = 0.0
        while not self.over.is_set:
            news = self._news = Event()
            if (left := max(min(self._renewal_due(), self._search_at), not_before) - now()) > 0:
                await self._core.transport.wait(min(left, self.ttl / 3), news, self.over)
            with self._mutex:
                if self._lost and not self._users:
                    self.over.set()
            if self.over.is_set or now() < not_before:
                continue
            try:
                if now() >= self._renewal_due():
                    await self.renew(self.ttl / 3)
                if now() >= self._search_at:
                    await self._search()
            except errors.KahunaError:
                # Other errors than Lost do not mean that the session has ended.
                not_before = now() + min(self.ttl, DEFAULT_TTL) / 10
                if self._lost and not self._heard and now() >= self._search_at + self.ttl:
                    self.lose()  # it holds nothing that is known, and what is not known expires with it
        self._tell_owner()

    def _tell_owner(self) -> None:
        with self._mutex:
            lost, self._lost = self._lost, None
        if lost:
            lost(self)

    # --- the end

    def _begin_end(self) -> bool:
        """Whether the cluster has to be told."""
        with self._mutex:
            self._ended_at = min(self._ended_at, now())
            self.over.set()
            return self._is_used

    async def _delete(self, lane: Lane) -> None:
        await self._core.ask(Request("DELETE", f"/v1/sessions/{self.id}", ("ended",)), lane=lane)


async def open_session(
    core: Core, ttl: float, lost: Callable[[Session], None] | None = None, timeout: float | None = None, stop: Event = NEVER
) -> Session:
    reply = await core.ask(Request("POST", "/v1/sessions", ("open",), {"ttl": milliseconds(ttl)}), timeout, Lane.LOCKS, stop=stop)
    return Session(core, str(reply.answer["session"]), milliseconds(ttl) / 1000, lost)
