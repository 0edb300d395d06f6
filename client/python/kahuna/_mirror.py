"""A live copy of the keys under a prefix."""

from __future__ import annotations

import logging
from collections import deque
from dataclasses import replace
from threading import RLock
from types import MappingProxyType, TracebackType
from typing import Callable, ItemsView, Iterator, KeysView, List, Mapping, TypeVar, ValuesView

from . import errors
from ._core import Core
from ._feed import HEARTBEAT, LATENESS_MAX, Feed
from ._requests import Answer, Parameters
from ._sessions import Ending
from ._transport import FOREVER, Stopped, now
from .answers import Change, Entry

M = TypeVar("M", bound="Copy")
OnChange = Callable[[List[Change]], object]

FILES_CHECKED_EVERY = 1.0

log = logging.getLogger("kahuna")


class Copy(Mapping[str, Entry]):
    """A read-only mapping from keys to entries that follows the cluster. Reading it sends no request.

    It changes batch by batch, so it never shows a part of a transaction. Two reads may see different batches; `snapshot()` gives one.
    """

    def __init__(self, core: Core, prefix: str, space: Parameters, on_change: OnChange | None) -> None:
        self.prefix = prefix
        self.error: Exception | None = None  # that has stopped it
        self._core, self._space, self._on_change = core, space, on_change
        self._entries: dict[str, Entry] = {}
        self._is_shared = False  # with a snapshot, so the next batch changes a copy
        self._applying: list[Change] = []
        self._complete_at = 0.0
        self._open()

    # --- reading

    def __getitem__(self, key: str) -> Entry:
        self._resume()
        with self._mutex:
            return self._entries[key]

    def __len__(self) -> int:
        self._resume()
        with self._mutex:
            return len(self._entries)

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def keys(self) -> KeysView[str]:
        return self.snapshot().keys()

    def values(self) -> ValuesView[Entry]:
        return self.snapshot().values()

    def items(self) -> ItemsView[str, Entry]:
        return self.snapshot().items()

    def snapshot(self) -> Mapping[str, Entry]:
        """The present keys, as a mapping that does not change."""
        self._resume()
        with self._mutex:
            self._is_shared = True
            return MappingProxyType(self._entries)

    @property
    def is_current(self) -> bool:
        """Whether a node has confirmed within the last few seconds that the copy is up to date."""
        self._resume()
        return not self._feed.closed.is_set and now() < self._confirmed_at + HEARTBEAT + LATENESS_MAX

    @property
    def age(self) -> float:
        """The seconds since the copy was last known to be complete."""
        self._resume()
        return now() - self._complete_at

    # --- for the client

    async def load(self: M) -> M:
        deadline = now() + self._core.options.timeout
        try:
            while self._state is not None:
                if now() >= deadline and not await self._feed.is_held_back():
                    raise errors.Unavailable(f"the keys under {self.prefix!r} were not loaded in time, since they have no leader")
                self._lines.extend(await self._feed.read(deadline))
                # A large state may take longer, as long as it keeps coming.
                if any(line["status"] == "is" for line in self._lines):
                    deadline = now() + self._core.options.timeout
                while self._lines and self._state is not None:
                    self._take(self._lines.popleft())
        except BaseException as error:
            self._feed.close()
            if isinstance(error, Stopped):
                raise errors.Unavailable(f"the client was closed before the keys under {self.prefix!r} were loaded") from None
            raise
        self._feed.has_begun = True
        self._local.spawn(self._follow)
        return self

    def _open(self) -> None:
        self._mutex = RLock()
        self._feed = Feed(self._core, [("prefix", self.prefix)], self._space, None, has_state=True, has_heartbeat=True)
        self._lines: deque[Answer] = deque()
        self._batch: list[Change] = []  # the lines after the last position
        self._state: dict[str, Change] | None = {}  # the same, while a whole state comes
        self._confirmed_at = -FOREVER
        self._local = self._core.local

    def _resume(self) -> None:
        """Follows the cluster again after a fork, or in a new event loop."""
        if not self._local.is_here:
            with self._core.local.mutex:
                if not self._local.is_here:
                    self._resume_in_child()
        self._local.resume_jobs()

    def _resume_in_child(self) -> None:
        inherited = self._feed
        inherited.disconnect()
        self._write(self._applying)  # the fork may have interrupted this
        self._open()
        self._feed.has_begun = True
        if inherited.closed.is_set:
            self._feed.close()
        else:
            self._local.spawn(self._follow)

    async def _follow(self) -> None:
        local = self._local
        try:
            # If on_change forks, it returns in the child too.
            while not self._feed.closed.is_set and local.is_here:
                if not self._lines:
                    await self._read()
                elif (changes := self._take(self._lines.popleft())) and self._on_change:
                    await self._tell(self._on_change, changes)
        except Stopped:
            pass
        except Exception as error:
            self.error = error
            self._feed.close()
            log.error("the mirror of %r has ended: %s", self.prefix, error)
        except BaseException:
            self._confirmed_at = -FOREVER  # its event loop has ended
            raise

    async def _read(self) -> None:
        """A certificate or password is revoked before its file is replaced, so that refusal stops the mirror only until then."""
        feed = self._feed
        try:
            self._lines.extend(await feed.read())
        except errors.Unauthenticated as error:
            if not feed.files:
                raise
            self.error, self._confirmed_at = error, -FOREVER
            log.error("the mirror of %r has stopped until the client's credentials are replaced: %s", self.prefix, error)
            while not feed.closed.is_set and self._core.options.version_of_files() == feed.files:
                await self._core.transport.wait(FILES_CHECKED_EVERY, feed.closed)
        else:
            self.error = None

    async def _tell(self, on_change: OnChange, changes: list[Change]) -> None:
        if (error := await self._core.transport.call_back(lambda: on_change(changes))) is not None:
            log.error("on_change of the mirror of %r has raised an exception", self.prefix, exc_info=error)

    def _take(self, line: Answer) -> list[Change]:
        """Returns the changes that the line has made visible."""
        kind = line["status"]
        if kind in ("broken", "waiting", "reset"):
            self._confirmed_at = -FOREVER
            if kind != "waiting":
                self._batch, self._state = [], {} if kind == "reset" or line["is_anew"] else None
            return []
        if kind != "current":
            change = Change.from_answer(line)
            if self._state is None:
                self._batch.append(change)
            else:
                self._state[change.key] = change
        if "position" not in line:
            return []
        changes = self._batch if self._state is None else self._differences(self._state)
        is_complete = kind == "current" or self._state is not None
        self._batch, self._state = [], None
        with self._mutex:
            self._write(changes)
        if is_complete:
            self._confirmed_at = self._feed.arrived
            complete_at = self._feed.arrived - line.get("age_ms", 0) / 1000 if kind == "current" else self._feed.opened
            self._complete_at = max(self._complete_at, complete_at)
        return changes

    def _differences(self, state: dict[str, Change]) -> list[Change]:
        present = {key: change for key, change in state.items() if change.value is not None}
        changes = [Change("deleted", key) for key in self._entries if key not in present]
        return changes + [replace(change, kind="set") for key, change in present.items() if self._entries.get(key) != entry_of(change)]

    def _write(self, changes: list[Change]) -> None:
        if changes and self._is_shared:
            self._entries, self._is_shared = dict(self._entries), False
        self._applying = changes
        for change in changes:
            if change.value is None:
                self._entries.pop(change.key, None)
            else:
                self._entries[change.key] = entry_of(change)
        self._applying = []


def entry_of(change: Change) -> Entry:
    return Entry(change.key, change.value or b"", change.revision or 0, change.modified or 0, change.expires)


class Mirror(Copy, Ending):
    """The mirror of asyncio programs."""

    async def close(self) -> None:
        """Stops following the cluster. The keys stay readable."""
        self._feed.close()

    async def end(self) -> None:
        await self.close()


class BlockingMirror(Copy):
    """The mirror of programs without asyncio. A thread follows the cluster, and calls `on_change`."""

    def close(self) -> None:
        """Stops following the cluster. The keys stay readable."""
        self._feed.close()

    def __enter__(self) -> BlockingMirror:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()
