"""Finds out whether locks are still held. Any program can release a lock by its token, and no renewal reports that."""

from __future__ import annotations

import contextlib
import os
from collections import deque
from typing import Callable
from weakref import WeakSet

from . import errors
from ._core import Core
from ._local import Lane
from ._requests import Answer, Parameters, Request
from ._sessions import DEFAULT_TTL, Session
from ._transport import Event, Stopped, now
from .answers import text_in

# So many locks whose names begin alike are looked up in one list.
LISTED_MIN = 8
# The list also has the locks of other programs, so it is cut at this many locks for each one that is looked up.
LISTED_FOR_EACH_MAX = 4
AT_ONCE_MAX = 16


class Standing:
    """What the cluster has last said about a held lock. Only its `Held` refers to it, so a lock that was dropped is not checked."""

    def __init__(self, name: str, token: int, is_wanted: Callable[[], bool], gone: Callable[[], None]) -> None:
        self.name, self.is_wanted, self.gone = name, is_wanted, gone
        self.confirmed_at = now()
        self._token = str(token)

    def confirm(self, lock: Answer, sent: float) -> bool:
        """False: the token is not among the holders."""
        is_held = any(holder["token"] == self._token for holder in lock.get("holders", ()))
        if is_held:
            self.confirmed_at = max(self.confirmed_at, sent)
        return is_held


class LockChecks:
    """Checks locks three times per TTL, in the background. A lock that is released before the next round costs no request."""

    # Watches would report a release sooner. But they take a connection for every 16 locks, and a rate limit holds them back, whereas
    # a node never refuses to name the holders of a lock.

    def __init__(self, core: Core, ttl: float, stop: Event) -> None:
        self._core, self._local, self._period, self._stop = core, core.local, ttl / 3, stop
        self._all: WeakSet[Standing] = WeakSet()
        self._may_list = True

    @staticmethod
    def include(core: Core, lock: Standing, session: Session | None) -> None:
        """Each session has its own checks, which end with it. Locks with an expiry share theirs, which end when the client is closed."""
        local = core.local
        with local.mutex:
            ttl, stop = (session.ttl, session.over) if session else (DEFAULT_TTL, local.closing)
            running = local.lock_checks.get(stop)
            checks = local.lock_checks[stop] = running or LockChecks(core, ttl, stop)
            checks._all.add(lock)
        if not running:
            local.spawn(checks._check_always)

    async def _check_always(self) -> None:
        due = min((lock.confirmed_at for lock in self._wanted()), default=now()) + self._period
        while True:
            while not self._stop.is_set and (left := due - now()) > 0:
                await self._core.transport.wait(left, self._stop)
            began = now()
            is_complete = await self._check_all()
            with self._local.mutex:
                if not self._wanted():
                    del self._local.lock_checks[self._stop]
                    return
            due = began + self._period if is_complete else now() + min(self._period / 3, 1.0)

    def _wanted(self) -> list[Standing]:
        with self._local.mutex:
            self._all = WeakSet(lock for lock in self._all if not self._stop.is_set and lock.is_wanted())
            return list(self._all)

    async def _check_all(self) -> bool:
        """False: some lock was not answered for."""
        began, locks = now(), self._wanted()
        groups: dict[str, list[Standing]] = {}
        for lock in locks:
            groups.setdefault(lock.name[: lock.name.find("/") + 1], []).append(lock)
        await self._side_by_side([group for group in groups.values() if self._may_list and len(group) >= LISTED_MIN])
        # A list may be refused or cut short, so only the answer about a lock itself counts as its loss.
        await self._side_by_side([[lock] for lock in locks if lock.confirmed_at < began])
        return all(lock.confirmed_at >= began or not lock.is_wanted() for lock in locks)

    async def _side_by_side(self, groups: list[list[Standing]]) -> None:
        left = deque(groups)

        async def work() -> None:
            while not self._stop.is_set:
                try:
                    group = left.popleft()
                except IndexError:
                    return
                with contextlib.suppress(errors.KahunaError, Stopped):
                    await (self._look_up(group) if len(group) > 1 else self._ask_holders(group[0]))

        helpers = {self._local.spawn(work) for _ in range(min(len(groups), AT_ONCE_MAX) - 1)}
        await work()
        await self._local.wait_for_all(helpers, now() + self._period, self._stop)

    async def _look_up(self, locks: list[Standing]) -> None:
        seconds = self._period / 2
        query: Parameters = {"prefix": os.path.commonprefix([lock.name for lock in locks]), "limit": LISTED_FOR_EACH_MAX * len(locks)}
        request = Request("GET", "/v1/locks", ("found",), query)
        request.is_over_if_overloaded = True
        try:
            reply = await self._core.ask(request, seconds, Lane.CHECKS, stop=self._stop)
        except errors.PermissionDenied:
            self._may_list = False  # repeated denials would alarm an operator
            raise
        found = {text_in(item, "name"): item for item in reply.answer["items"]}
        for lock in locks:
            lock.confirm(found.get(lock.name, {}), reply.sent)

    async def _ask_holders(self, lock: Standing) -> None:
        request = Request.about("GET", "locks", lock.name, ("held", "free"), {})
        reply = await self._core.ask(request, self._period, Lane.CHECKS, stop=self._stop)
        if not lock.confirm(reply.answer, reply.sent):
            lock.gone()
