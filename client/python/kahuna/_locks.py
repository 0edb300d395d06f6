"""Locks: claims that wait for them, and locks that are held."""

from __future__ import annotations

from . import errors
from ._arguments import Expiry, check_name, check_seconds, seconds_of, time_left
from ._core import TRANSIENT, Core
from ._local import Lane
from ._lock_checks import LockChecks, Standing
from ._own_session import OwnSession
from ._requests import Effect, Identity, Parameters, Reply, Request
from ._sessions import DEFAULT_TTL, SURE_SHARE, Ending, Farewell, Session
from ._transport import FOREVER, NEVER, Event, Gate, Pauses, Stopped, left_until, now

WAIT_MAX = 50.0  # of one request
# Each claim that waits at a node takes a connection. Further claims for the same lock wait in the client, and those for others poll.
WAITING_FOR_ONE_MAX = 16
WAITING_MAX = 256
# Timers stop while a machine sleeps, so a wait for a loss looks at the clock this often.
LOOK_PERIOD = 0.25


class Held(Ending):
    """A lock that is held, until it is released or lost."""

    def __init__(self, core: Core, name: str, token: int, session: Session | None, user: object) -> None:
        self.name = name
        self.token = token  # greater than the tokens of all earlier holders, so other systems can refuse writes of former holders
        self._core, self._local, self._session, self._user = core, core.local, session, user
        self._sure_until = 0.0  # these two are for a lock that expires
        self._held_until = 0.0
        self._turn = Gate(core.transport)  # of extensions, the last of which counts
        self._is_released = False
        self._releases = 0  # that may have been applied
        self._was_lost = False
        self._over = Event()  # it was released, or the cluster has said that it is not held
        self._standing = Standing(name, token, self._is_worth_checking, self._note_gone)
        self._farewell = Farewell(core, self._unlock, self._may_be_held, self._leave_session)

    @property
    def is_sure(self) -> bool:
        """Whether the lock has not run out. A release by another program is noticed within the TTL."""
        self._local.resume_jobs()
        return self._sure_for() > 0

    def check(self) -> None:
        """Raises `Lost` unless the lock is certainly held."""
        if not self.is_sure:
            raise errors.Lost(f"the lock {self.name} may be lost; stop what it protects")

    async def wait_until_lost(self, timeout: float | None = None) -> bool:
        """Waits until `is_sure` is false. Returns False if `timeout` seconds have passed first."""
        deadline = FOREVER if timeout is None else now() + check_seconds(timeout)
        self._local.resume_jobs()
        while (sure_for := self._sure_for()) > 0:
            if (left := deadline - now()) <= 0:
                return False
            await self._core.transport.wait(min(sure_for, left, LOOK_PERIOD), self._over)
        return True

    async def extend(self, expires: Expiry) -> None:
        """Makes a lock taken with `expires` expire after this many seconds."""
        await self._extend(seconds_of(expires), now() + self._core.options.timeout)

    async def _extend(self, expires: float, deadline: float) -> None:
        left = time_left(expires, "release() ends the lock")
        if self._is_released or not self._local.is_here:
            raise errors.Lost(f"the lock {self.name} was released, or is held by the parent process")
        if not await self._turn.enter(lambda: deadline):
            raise errors.Unavailable(f"an earlier extension of the lock {self.name} has not ended in time, so this one was not sent")
        try:
            sent = now()
            # The new time may be the shorter one, and may be in force even if no answer comes.
            self._sure_until = min(self._sure_until, sent + expires * SURE_SHARE)
            self._held_until = max(self._held_until, sent + expires)
            reply = await self._core.write(self._request("PATCH", "relocked", {"ex": left}), left_until(deadline), Lane.LOCKS)
            if reply.status != "relocked":
                self._is_released = True
                self._over.set()
                self._farewell.finish()
                raise errors.Lost(f"the lock {self.name} had expired, or was released by another program")
            self.hold_for(expires, sent)
            self.begin_checks()
        finally:
            self._turn.leave()

    async def end(self) -> None:
        """Releases it. Raises `Lost` if it was no longer held. After any other error the release goes on in the background."""
        if not self._local.is_here or self._farewell.is_done:
            return
        self._is_released = True
        self._over.set()
        await self._farewell.run()
        if self._was_lost:
            raise errors.Lost(f"the lock {self.name} was lost before it was released")

    async def release(self) -> None:
        await self.end()

    # --- for the client

    def hold_for(self, expires: float, sent: float) -> None:
        self._sure_until, self._held_until = sent + expires * SURE_SHARE, now() + expires

    def begin_checks(self) -> None:
        """The cluster has just confirmed the lock."""
        self._standing.confirmed_at = now()
        LockChecks.include(self._core, self._standing, self._session)

    def _sure_for(self) -> float:
        if self._over.is_set or not self._local.is_here:
            return 0.0
        if self._session:
            return min(self._session.sure_for, self._standing.confirmed_at + self._session.ttl - now())
        return self._sure_until - now()

    def _is_worth_checking(self) -> bool:
        # A session that is in doubt may still be renewed.
        return not self._over.is_set and (self._session is not None or now() < self._sure_until)

    def _note_gone(self) -> None:
        self._over.set()
        self._leave_session()

    async def _unlock(self, lane: Lane) -> None:
        self._releases += 1
        try:
            reply = await self._core.write(self._request("DELETE", "unlocked", {}), lane=lane)
        except errors.KahunaError as error:
            self._releases -= error.applied == "no"
            raise
        self._was_lost = reply.status != "unlocked" and self._releases == 1

    def _request(self, method: str, done: str, query: Parameters) -> Request:
        return Request.about(method, "locks", self.name, (done, "not held"), {**query, "token": self.token})

    def _may_be_held(self) -> bool:
        return not self._session.is_over if self._session else now() < self._held_until + self._core.options.timeout

    def _leave_session(self) -> None:
        if self._session:
            self._session.unuse(self._user)


class Claim:
    """A numbered request for a lock, with its repetitions.

    Any copy of it may be granted, however late it arrives. That ends only when it is granted and released, or when a repetition that does
    not wait is refused. Until then its number stays open, since a partition does not say who holds a claim below the floor.
    """

    def __init__(self, core: Core, name: str, query: Parameters, expires: float | None, began: float) -> None:
        self.session: Session | None = None
        self.identity = Identity(core.local.lasting)
        self.is_open = False  # a copy may be granted, or was
        self.not_granted_before = now()
        self._core, self._name, self._query, self._expires, self._began = core, name, query, expires, began

    def join(self, session: Session) -> None:
        self.session, self.identity = session, Identity(session.claims)

    async def ask(self, wait: float, seconds: float | None, lane: Lane, stop: Event = NEVER) -> Reply:
        identity, session = self.identity, self.session
        identity.began = self._began  # its age is its place in line
        life: Parameters = {"session": session.id} if session else {"ex": time_left(self._expires)}
        request = Request.about("PUT", "locks", self._name, ("locked", "busy"), {**life, **self._query})
        request.effect = Effect.REPEATABLE
        if wait > 0:
            request.waits_until = now() + wait
        else:
            identity.tries = max(identity.tries, 1)  # only a repetition is refused for good
        was_open, asked = self.is_open, now()
        try:
            reply = await self._core.ask(request, seconds, lane, identity, stop)
        except BaseException as error:
            is_refused = isinstance(error, errors.KahunaError) and not isinstance(error, TRANSIENT) and error.applied == "no"
            self.is_open = was_open or (identity.was_sent and not is_refused)
            if session and self.is_open and not is_refused:
                session.doubt()
            raise
        self.is_open = wait > 0 or reply.status == "locked"
        if reply.status == "busy":
            self.not_granted_before = asked
        if session:
            session.attach(reply.answer, reply.sent, has_renewed=reply.status == "locked")
            # The part that remembers a refusal is opened with the default TTL.
            if not self.is_open and ("part" not in reply.answer or session.ttl > DEFAULT_TTL):
                session.doubt()
        return reply

    def held(self, reply: Reply) -> Held:
        return Held(self._core, self._name, int(reply.answer["token"]), self.session, self)

    def withdraw(self) -> Event | None:
        """Returns the event of the withdrawal's end, if one is needed."""
        session, until = self.session, now() + (self._expires or 0.0) + WAIT_MAX
        if not self.is_open or (session and session.is_over):
            self._end()
            return None

        async def take_back() -> None:
            try:
                reply = await self.ask(0.0, None, Lane.BACKGROUND)
            except (errors.Lost, errors.InvalidArgument):
                return
            if reply.status == "locked":
                release = Request.about("DELETE", "locks", self._name, ("unlocked", "not held"), {"token": reply.answer["token"]})
                await self._core.write(release, lane=Lane.BACKGROUND)

        return self._core.local.clean_up(take_back, lambda: not session.is_over if session else now() < until, self._end)

    def _end(self) -> None:
        self.identity.end()
        if self.session:
            self.session.unuse(self)


class Claimant:
    """One call of lock(). It makes a new claim whenever the last one is over without the lock."""

    def __init__(
        self, own: OwnSession, name: str, wait: float | None, query: Parameters, expires: Expiry | None, session: Session | None
    ) -> None:
        time_left(expires, "leave it out for a lock that ends with this program")
        if expires is not None and session is not None:
            raise errors.InvalidArgument("a lock ends after a time or with a session; give expires or session, not both")
        self._own, self._core, self._local, self._stop = own, own.core, own.local, own.local.closing
        self._name, self._query, self._given = check_name(name), query, session
        self._expires = None if expires is None else seconds_of(expires)
        self._began = now()
        self._deadline = FOREVER if wait is None else self._began + check_seconds(wait)  # of the wait
        self._end = self._deadline + own.core.options.timeout  # of the whole call
        self._home = own.local.home()
        self._pauses = Pauses(own.core.transport, self._stop)
        self._claim: Claim | None = None

    async def take(self) -> Held:
        line = self._home.line((self._name, id(self._given), self._query["shared"]), WAITING_FOR_ONE_MAX)
        is_in_line = False
        try:
            # At its deadline a call goes on without a place, to a last try that does not wait.
            is_in_line = await line.enter(lambda: self._deadline, self._stop)
            await self._core.transport.pass_turn()  # the time that a burst of calls takes does not count, as in `Home.take_turn`
            self._end = max(self._deadline, now()) + self._core.options.timeout
            return await self._insist()
        except BaseException as error:
            withdrawal = self._claim.withdraw() if self._claim and self._local.is_here else None
            if withdrawal and not isinstance(error, TRANSIENT):
                await self._local.linger(withdrawal, error, self._end)
            if isinstance(error, errors.KahunaError):
                errors.reword_for_claim(error)
            if isinstance(error, Stopped):
                raise errors.Lost(f"the client was closed while it waited for the lock {self._name}") from None
            raise
        finally:
            if is_in_line:
                line.leave()

    @property
    def _seconds(self) -> float:
        """The timeout of the next request."""
        return min(self._core.options.timeout, max(self._end - now(), 0.001))

    async def _insist(self) -> Held:
        last_try = max(self._deadline, self._began + self._core.options.timeout * 0.9)
        while True:
            try:
                if held := await self._try():
                    return held
            except errors.Lost:
                session = self._claim.session if self._claim else None
                if session:
                    session.lose()
                if self._stop.is_set:
                    raise Stopped from None
                if self._given:
                    raise
                self._drop_claim()
                await self._pauses.take(self._end - now())
            except TRANSIENT as error:
                if now() >= last_try:
                    raise errors.with_applied(error, self._claim.identity.applied if self._claim else "no")
                await self._pauses.take(last_try - now())

    async def _try(self) -> Held | None:
        claim = await self._present_claim()
        wait = min(self._deadline - now(), claim.session.ttl / 2 if claim.session else WAIT_MAX, WAIT_MAX)
        connections = self._home.gate(Lane.WAITS, WAITING_MAX)
        asked = now()
        if wait > 0 and connections.try_enter():
            try:
                reply = await claim.ask(wait, wait + min(self._core.options.timeout, 2.0), Lane.WAITS, self._stop)
            finally:
                connections.leave()
        else:
            reply = await claim.ask(0.0, self._seconds, Lane.CLAIMS, self._stop)
        if reply.status == "locked":
            return await self._confirm(claim, reply)
        if wait <= 0:
            raise errors.Busy(f"the lock {self._name} is held by another", "no", reply.answer)
        if not claim.is_open or now() - asked < wait / 2:
            # An early answer means that the partition counts the claim as finished.
            self._drop_claim()
            self._pauses.last_at_least(0.1)
            await self._pauses.take(self._deadline - now())
        return None

    async def _present_claim(self) -> Claim:
        if self._stop.is_set:
            raise Stopped
        if self._claim is None:
            claim = Claim(self._core, self._name, self._query, self._expires, self._began)
            if self._given:
                if not self._given.use(claim):
                    self._given.check()
                claim.join(self._given)
            elif self._expires is None:
                claim.join(await self._own.use(claim, self._end, self._stop))
            self._claim = claim
        if self._claim.session and self._claim.session.is_over:
            self._claim.session.check()
        return self._claim

    async def _confirm(self, claim: Claim, reply: Reply) -> Held | None:
        """The answer may have taken long, and the lock is returned only if it is still sure."""
        held = claim.held(reply)
        if self._expires is not None:
            held.hold_for(self._expires, claim.not_granted_before)
            # A very short time may be over whatever the client does.
            if now() - claim.not_granted_before > self._expires / 10 and self._expires >= 1.0:
                await held._extend(self._expires, now() + self._seconds)
        elif claim.session and not claim.session.is_sure:
            await claim.session.renew(min(self._seconds, claim.session.ttl / 2), self._stop)
            if not claim.session.is_sure:
                return None  # the next try finds out why
        if self._stop.is_set:
            raise Stopped
        claim.identity.end()
        held.begin_checks()
        return held

    def _drop_claim(self) -> None:
        claim, self._claim = self._claim, None
        if claim:
            claim.withdraw()
