"""Watches: each change is reported once, from the call on."""

from __future__ import annotations

import contextlib
from collections import deque
from dataclasses import replace
from types import TracebackType
from typing import Any, AsyncIterator, Callable, Generic, Iterable, Mapping, Tuple, TypeVar

from . import errors
from ._core import Core
from ._feed import Feed, Things
from ._local import Local
from ._requests import Answer, Parameters
from ._transport import FOREVER, Event, Stopped, now
from .answers import Change

T = TypeVar("T")
Place = Tuple[int, str]  # which of the watched things, and the key

# A watch with a larger state counts as begun once so much of it has come.
STATE_READ_AHEAD_MAX = 256
# A connection is kept for this long after a read was cancelled, since the program may only have limited its wait.
CANCELLED_KEPT_FOR = 0.5


class Report:
    """Turns the lines of a feed into changes. It leaves out repetitions, and reports only the differences of a new state."""

    def __init__(self, things: int, has_state: bool, may_reset: bool, tells_current: bool, tells_waiting: bool) -> None:
        self._things, self._has_state, self._may_reset = things, has_state, may_reset
        self._tells_current, self._tells_waiting = tells_current, tells_waiting
        self._is_waiting = False
        self._known: dict[Place, int | None] = {}  # the commit timestamp of each existing key, if a new state may have to be compared
        self._told: dict[Place, Change] = {}  # the last change of each key that may come again, without its values
        self._anew: dict[int, set[str]] = {}  # the keys of the states that are being read again
        self._holders: dict[int, tuple[Mapping[str, Any], ...]] = {}  # of each lock
        self._unconfirmed: set[int] = set()  # the locks that were reported after the last position
        self._may_repeat: set[int] = set()  # the locks whose next line may say the same again

    def take(self, line: Answer) -> list[Change]:
        kind, of = line["status"], line.get("of", 0)
        if kind == "broken":
            self._may_repeat |= self._unconfirmed
            for each in range(self._things if line["is_anew"] else 0):
                self._reset(each)
        if kind in ("broken", "waiting"):
            was_waiting, self._is_waiting = self._is_waiting, True
            return [Change("waiting", "")] if self._tells_waiting and not was_waiting else []
        if kind == "reset":
            self._reset(of)
            return []
        changes = [] if kind == "current" else self._change(Change.from_answer(line))
        if "position" in line:
            changes += self._position(of, int(line.get("modified", 0)))
            if kind == "current":
                self._is_waiting, self._may_repeat = False, set()
                if self._tells_current:
                    changes.append(Change("current", "", modified=int(line["modified"])))
        return changes

    def _change(self, change: Change) -> list[Change]:
        of, place, modified = change.of, (change.of, change.key), change.modified or 0
        if change.kind in ("held", "free"):
            is_old = of in self._may_repeat and self._holders.get(of) == change.holders
            self._holders[of] = change.holders
            self._unconfirmed.add(of)
            self._may_repeat.discard(of)
            return [] if is_old else [change]
        if of in self._anew:
            self._anew[of].add(change.key)
        if change.kind == "is":
            if self._known.get(place, -1) == change.modified:
                return []
        else:
            told = self._told.get(place)
            if told and (modified < (told.modified or 0) or (change.modified, change.kind) == (told.modified, told.kind)):
                return []
            self._told[place] = Change(change.kind, "", modified=change.modified)
        if change.kind in ("deleted", "expired"):
            self._known.pop(place, None)
        elif self._may_reset:
            self._known[place] = change.modified
        # Programs that did not ask for the state do not expect "is".
        return [replace(change, kind="set") if change.kind == "is" and not self._has_state else change]

    def _reset(self, of: int) -> None:
        self._anew[of] = set()
        self._may_repeat.add(of)
        # The new state may come from another clock.
        self._told = {place: told for place, told in self._told.items() if place[0] != of}

    def _position(self, of: int, upto: int) -> list[Change]:
        """Returns the deletions between two states."""
        self._unconfirmed.clear()
        # After a reconnection batches may end elsewhere, so a change that was reported may still lie after this position.
        self._told = {place: told for place, told in self._told.items() if place[0] != of or (told.modified or 0) > upto}
        if not self._anew:
            return []
        gone = [place for place in self._known if place[0] in self._anew and place[1] not in self._anew[place[0]]]
        self._anew.clear()
        for place in gone:
            del self._known[place]
        return [Change("deleted", key, of=thing) for thing, key in gone]


class Watch(AsyncIterator[T], Generic[T]):
    """An iterator that ends when it, or its client, is closed. If it is dropped, its connection is closed."""

    def __init__(self, core: Core, feed: Feed, report: Report, has_state: bool, convert: Callable[[list[Change]], Iterable[T]]) -> None:
        self._core, self._feed, self._report, self._has_state, self._convert = core, feed, report, has_state, convert
        self._items: deque[T] = deque()
        self._failure: errors.KahunaError | None = None  # of the start
        self._begun = Event()
        self._starter: Local | None = None  # these two name the process, since a forked child lacks its parent's tasks and threads
        self._reader: Local | None = None
        self._reads = 0
        if not core.transport.is_blocking:
            self._start()

    def __del__(self) -> None:
        with contextlib.suppress(Exception):  # modules may be gone when the interpreter ends
            self._feed.close()

    async def ready(self) -> None:
        """Waits until the watch has begun: every change that is acknowledged afterwards is reported. Raises the error of its start."""
        await self.wait_until_begun()
        if self._failure:
            raise self._failure

    async def aclose(self) -> None:
        self.close()

    def close(self) -> None:
        """Ends the watch, and a loop that waits for it."""
        self._feed.close()
        self._begun.set()

    async def __aenter__(self) -> Watch[T]:
        await self.wait_until_begun()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    async def __anext__(self) -> T:
        local = self._core.local
        if self._reader is local:
            raise RuntimeError("the watch is already being read; give each task or thread its own")
        self._reader, self._reads = local, self._reads + 1
        try:
            if not self._feed.closed.is_set:
                await self.ready()
            while not self._items and not self._feed.closed.is_set:
                self._take(await self._feed.read())
        except Stopped:
            pass
        except Exception:
            self.close()
            raise
        except BaseException:
            self._disconnect_unless_read(local)
            raise
        finally:
            self._reader = None
        if self._feed.closed.is_set:
            raise StopAsyncIteration
        return self._items.popleft()

    # --- for the client

    async def wait_until_begun(self) -> None:
        if self._begun.is_set:
            return
        if self._core.transport.is_blocking:
            return await self._begin()
        self._start()
        self._core.local.resume_jobs()
        await self._core.local.wait_for_all({self._begun}, FOREVER)

    def _start(self) -> None:
        if self._starter is not (local := self._core.local):
            self._starter = local
            local.starting.add(self._begun)
            local.spawn(self._begin)

    async def _begin(self) -> None:
        feed, deadline, lines = self._feed, now() + self._core.options.timeout, 0
        try:
            # With a position there is no gap, whenever the node catches up.
            while not lines or (feed.position is None and lines < (STATE_READ_AHEAD_MAX if self._has_state else 1)):
                if now() >= deadline:
                    if lines:
                        break
                    if not await feed.is_held_back():
                        raise errors.Unavailable("the watch has not begun in time, since its keys have no leader or no node answers")
                taken = await feed.read(deadline)
                self._take(taken)
                kinds = [line["status"] for line in taken if line["status"] != "broken"]
                lines += len(kinds) if feed.position is not None else sum(kind not in ("waiting", "current") for kind in kinds)
                feed.has_begun = lines > 0
        except errors.KahunaError as error:
            self._failure = error
            feed.disconnect()
        except Stopped:
            pass
        feed.has_begun = True
        self._core.local.starting.discard(self._begun)
        self._begun.set()

    def _take(self, lines: list[Answer]) -> None:
        self._items.extend(self._convert([change for line in lines for change in self._report.take(line)]))

    def _disconnect_unless_read(self, local: Local) -> None:
        """The traceback of a cancelled task may keep the watch from being dropped."""
        reads = self._reads

        async def look() -> None:
            await self._core.transport.wait(CANCELLED_KEPT_FOR, self._feed.closed)
            if self._reads == reads:
                self._feed.disconnect()

        local.spawn(look)


def start_watch(
    core: Core,
    things: Things,
    options: Parameters,
    convert: Callable[[list[Change]], Iterable[T]],
    *,
    state: bool,
    since: str | int | None = None,
    current: bool = False,
    waiting: bool = False,
) -> Watch[T]:
    feed = Feed(core, things, options, None if since in (None, "now") else str(since), state, has_heartbeat=waiting)
    report = Report(len(things), state, state or bool(options.get("ephemeral")), current, waiting)
    return Watch(core, feed, report, state, convert)
