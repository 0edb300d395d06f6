"""The session that a client opens by itself, and the keys that it keeps in it."""

from __future__ import annotations

import contextlib
import sys

from . import errors
from ._arguments import Condition
from ._core import Core
from ._local import Lane
from ._requests import Request
from ._sessions import DEFAULT_TTL, Ending, Farewell, Session, open_session
from ._transport import NEVER, Event, Gate, left_until, now
from .answers import Entry


class OwnSession:
    """Opens at its first use, and is replaced after a loss. A forked child has its own."""

    def __init__(self, core: Core) -> None:
        self.core = core
        self.local = core.local
        self.kept: set[Kept] = set()
        self._session: Session | None = None
        self._last_lost: Session | None = None

    async def use(self, user: object, deadline: float, stop: Event = NEVER) -> Session:
        """Returns a session that certainly lives. It is renewed until `user` calls its unuse()."""
        if (known := self._session) and known.is_sure and known.use(user):
            return known
        home = self.local.home()
        gate = home.gate("own session")
        seconds = min(left_until(deadline), self.core.options.timeout)
        deadline = now() + seconds
        # A call with hardly any time left would not learn why it fails.
        if not await gate.enter(lambda: deadline - seconds / 10, stop):
            cause = f": {home.last_failure}" if home.last_failure else ""
            raise errors.Unavailable(f"the client's session was not ready in time{cause}")
        try:
            while True:
                known = self._session
                if known is None or known.is_over:
                    opened = await open_session(self.core, DEFAULT_TTL, self._keep_again, left_until(deadline), stop)
                    with self.local.mutex:
                        # Another event loop may have been faster. A session without a use need not be ended.
                        if self._session is known:
                            self._session = opened
                elif not known.is_sure:
                    # Only the cluster knows whether it lives. To give it up would end locks that may still be held.
                    with contextlib.suppress(errors.Lost):
                        await known.renew(min(left_until(deadline), DEFAULT_TTL / 2), stop)
                elif known.use(user):
                    gate.admit(sys.maxsize)  # the others have nothing left to wait for
                    return known
        finally:
            gate.leave()

    async def keep(self, key: str, value: bytes) -> Kept:
        kept = Kept(self, key, value)
        self.kept.add(kept)
        try:
            await kept.restore(Lane.CALLS)
        except BaseException:
            kept.abandon()
            raise
        if kept not in self.kept:
            raise errors.Lost(f"the client was closed while it set the key {key}")
        return kept

    def forget_kept(self) -> None:
        """The end of the session deletes them."""
        self.kept = set()

    def _keep_again(self, lost: Session) -> None:
        if self._session is lost:
            self._session = None

        async def restore_all() -> None:
            failure = None
            for kept in self.kept.copy():
                try:
                    await kept.restore(Lane.BACKGROUND)
                except errors.KahunaError as error:
                    failure = error
            if failure:
                raise failure

        if self.kept:
            # The loss of the successor starts this anew.
            self._last_lost = lost
            self.local.clean_up(restore_all, lambda: bool(self.kept) and self._last_lost is lost, lambda: None)


class Kept(Ending):
    """A key that exists as long as this program runs. It is set again after its session was lost."""

    def __init__(self, own: OwnSession, key: str, value: bytes) -> None:
        self.key = key
        self.value = value
        self._own, self._core = own, own.core
        self._turn = Gate(own.core.transport)  # the deletion must not overtake a set
        self._session: Session | None = None  # in which it was, or may have been, set
        self._revision: int | None = None  # None: the outcome of the set is unknown
        self._stored = value  # at that revision
        self._farewell = Farewell(own.core, self._delete, self._may_exist, self._leave_session)

    async def set(self) -> None:
        """Sets the key again, to `value`."""
        if not self._own.local.is_here or self not in self._own.kept:
            raise errors.Lost(f"the key {self.key} is no longer kept; call keep() again")
        await self.restore(Lane.CALLS, is_forced=True)

    async def end(self) -> None:
        """Deletes the key, unless it was set by other means since."""
        if self._own.local.is_here:
            self._own.kept.discard(self)
            await self._farewell.run()

    # --- for the client

    def abandon(self) -> None:
        self._own.kept.discard(self)
        if self._may_exist():
            self._farewell.run_in_background()

    async def restore(self, lane: Lane, is_forced: bool = False) -> None:
        await self._core.transport.pass_turn()  # the time that a burst of calls takes does not count, as in `Home.take_turn`
        deadline = now() + self._core.options.timeout
        if not await self._turn.enter(lambda: deadline):
            raise errors.Unavailable(f"an earlier write of the key {self.key} has not ended in time, so this one was not sent")
        try:
            if self in self._own.kept and (is_forced or self._revision is None or not self._is_in_session()):
                try:
                    await self._set(lane, deadline)
                except errors.Lost:
                    await self._set(lane, deadline)
        finally:
            self._turn.leave()

    async def _set(self, lane: Lane, deadline: float) -> None:
        session = await self._own.use(self, deadline)
        is_first, before, value = session is not self._session, self._revision, self.value
        self._session, self._revision = session, None
        if self not in self._own.kept:
            # It was ended meanwhile, or the client was closed.
            self._revision = before
            return self._leave_session() if is_first else None
        request = self._request("PUT", ("set",))
        request.query["session"], request.body = session.id, value
        try:
            reply = await session.carry(lambda: self._core.write(request, left_until(deadline), lane))
        except errors.KahunaError as error:
            if error.applied == "no":
                self._revision = before
                if is_first:
                    self._leave_session()
            raise
        self._revision, self._stored = reply.answer["revision"], value

    async def _delete(self, lane: Lane) -> None:
        deadline = now() + self._core.options.timeout
        if not await self._turn.enter(lambda: deadline):
            raise errors.Unavailable(f"the key {self.key} is being set again; it is deleted afterwards")
        try:
            # A lost session may still have the key, for up to a TTL.
            if self._session is None or self._session.is_ended:
                return
            revision, value = self._revision, self._stored
            if revision is None:
                request = self._request("GET", ("found", "not found"))
                request.head["Accept"] = "application/json"
                found = (await self._core.ask(request, left_until(deadline), lane)).answer
                if not found.get("session") or Entry.of(found).value != self.value:
                    return
                revision, value = found["revision"], self.value
            # The value is compared too, since a key that was forgotten begins at revision 0 again.
            condition = Condition(if_revision=revision, if_value=value)
            condition = condition if condition.fits_in_query else Condition(if_revision=revision)
            deletion = condition.put(self._request("DELETE", ("deleted", "not deleted", "not found")))
            await self._core.write(deletion, left_until(deadline), lane)
        finally:
            self._turn.leave()

    def _request(self, method: str, expects: tuple[str, ...]) -> Request:
        return Request.about(method, "keys", self.key, expects, {})

    def _is_in_session(self) -> bool:
        return self._session is not None and not self._session.is_over

    def _may_exist(self) -> bool:
        return self._turn.inside > 0 or self._is_in_session()

    def _leave_session(self) -> None:
        session, self._session = self._session, None
        if session:
            session.unuse(self)
