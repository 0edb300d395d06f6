"""The client, written once: `aio` offers it for asyncio, `_blocking` for other programs."""

from __future__ import annotations

import functools
from typing import Any, AsyncIterator, Awaitable, Callable, Iterable, List, Sequence, TypeVar, Union

from . import errors
from ._arguments import (
    NOT_GIVEN,
    Condition,
    Expiry,
    Moment,
    NotGiven,
    Value,
    bounds_of,
    check_name,
    check_texts,
    flag,
    milliseconds,
    moment,
    only_given,
    operation,
    time_left,
    time_left_or_never,
    to_bytes,
)
from ._core import Core
from ._election import Election
from ._lists import list_keys
from ._locks import Claimant, Held
from ._many_keys import MaybeEntries, delete_by_prefix, get_many
from ._mirror import M, Mirror, OnChange
from ._nodes import Options
from ._one_request import Operations, Results, ScriptParameters, run_and_commit, run_script, write_in_transaction
from ._own_session import Kept, OwnSession
from ._requests import Answer, Effect, Parameters, Request
from ._sessions import DEFAULT_TTL, Pending, Session, open_session
from ._transaction import AsyncTransaction, run_transaction
from ._transport import Event, Transport, now
from ._watch import Watch, start_watch
from .answers import Change, Entry, LockState, SessionState, Written

T = TypeVar("T")
Names = Union[str, Sequence[str], None]
Changes = List[Change]
Locks = List[LockState]
Sessions = List[SessionState]
Words = List[str]

FOUND = ("found", "not found")
CLEANUPS_AWAITED_FOR = 1.0


class AsyncClient:
    """Reads and writes keys, follows changes, holds locks. Any number of tasks may share one."""

    def __init__(self, transport: Transport, options: Options) -> None:
        self._core = Core(transport, options)
        self._own_session = OwnSession(self._core)

    async def close(self) -> None:
        """Ends all watches, mirrors, waiting calls of lock(), sessions and connections. The client can be used again afterwards."""
        local = self._core.local
        self._own().forget_kept()
        with local.mutex:
            closing, local.closing = local.closing, Event()
            feeds, sessions = [*local.feeds], [*local.sessions]
            local.sessions.clear()
        closing.set()
        for feed in feeds:
            feed.close()
        try:
            for session in sessions:
                if not session.is_over:
                    await session.end()
            # The program may end next.
            local.resume_jobs()
            await local.wait_for_all(local.cleanups, now() + min(CLEANUPS_AWAITED_FOR, self._core.options.timeout))
            await self._core.transport.pass_turn()  # tasks notice that they are to end
        finally:
            for session in sessions:
                if not session.is_over:
                    session.end_in_background()
            local.is_closed = True
            local.close_connections()

    # --- keys

    async def get(
        self,
        key: str,
        *,
        revision: int | None = None,
        as_of: Moment | None = None,
        ephemeral: bool = False,
        etcd: bool = False,
        timeout: float | None = None,
    ) -> Entry | None:
        """`etcd`, here and in other methods: the key is one of etcd clients."""
        query: Parameters = {"at": revision, "as_of": moment(as_of)}
        reply = await self._core.ask(self._about("GET", key, FOUND, query, ephemeral, etcd), timeout)
        if reply.answer:
            return Entry.of(reply.answer) if reply.status == "found" else None
        head = reply.response.head
        expires = int(head["kahuna-expires"]) / 1000 if head.get("kahuna-expires") else None
        return Entry(key, bytes(reply.response.body), int(head["etag"].strip('W/"')), int(head["kahuna-modified"]), expires)

    async def exists(
        self, key: str, *, as_of: Moment | None = None, ephemeral: bool = False, etcd: bool = False, timeout: float | None = None
    ) -> bool:
        reply = await self._core.ask(self._about("HEAD", key, FOUND, {"as_of": moment(as_of)}, ephemeral, etcd), timeout)
        return reply.status == "found"

    async def set(
        self,
        key: str,
        value: Value,
        *,
        expires: Expiry | None = None,
        session: Session | None = None,
        if_absent: bool = False,
        if_present: bool = False,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
        etcd: bool = False,
        timeout: float | None = None,
    ) -> Written:
        """A key set with a `session` is deleted when the session ends."""
        check_session(session)
        condition = Condition(if_absent, if_present, if_revision, if_value)
        if not condition.fits_in_query and not session and not etcd:
            one = operation("set", key, ephemeral, condition.fields_of_set(value, expires))
            answer = await write_in_transaction(self._core, one, timeout)
            return Written.of(answer, answer["status"] == "set")
        query: Parameters = {"ex": time_left(expires), "session": session.id if session else None}
        request = condition.put(self._about("PUT", key, ("set", "not set"), query, ephemeral, etcd))
        request.body = to_bytes(value)
        write = functools.partial(self._core.write, request, timeout, is_ephemeral=ephemeral)
        reply = await (session.carry(write) if session else write())
        return Written.of(reply.answer, reply.status == "set")

    async def extend(
        self, key: str, expires: Expiry, *, if_revision: int | NotGiven = NOT_GIVEN, ephemeral: bool = False, timeout: float | None = None
    ) -> Written:
        """Makes the key expire after this many seconds; 0: never."""
        query: Parameters = {"ex": time_left_or_never(expires)}
        request = self._about("PATCH", key, ("extended", "not extended", "not found"), query, ephemeral, False)
        reply = await self._core.write(Condition(if_revision=if_revision).put(request), timeout, is_ephemeral=ephemeral)
        return Written.of(reply.answer, reply.status == "extended")

    async def delete(
        self,
        key: str,
        *,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
        etcd: bool = False,
        timeout: float | None = None,
    ) -> Written:
        condition = Condition(if_revision=if_revision, if_value=if_value)
        if condition.fits_in_query or etcd:
            request = self._about("DELETE", key, ("deleted", "not deleted", "not found"), {}, ephemeral, etcd)
            answer = (await self._core.write(condition.put(request), timeout, is_ephemeral=ephemeral)).answer
        else:
            answer = await write_in_transaction(self._core, operation("delete", key, ephemeral, condition.fields()), timeout)
        return Written.of(answer, answer["status"] == "deleted")

    async def add(
        self,
        key: str,
        by: int = 1,
        *,
        minimum: int | NotGiven = NOT_GIVEN,
        maximum: int | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
        timeout: float | None = None,
    ) -> int | None:
        """The sum, or None if it would be below `minimum` or above `maximum`. An absent key counts as 0."""
        query: Parameters = {"add": by, **bounds_of(minimum, maximum)}
        request = self._about("PATCH", key, ("added", "not added"), query, ephemeral, False)
        reply = await self._core.write(request, timeout, is_ephemeral=ephemeral)
        return int(reply.answer["value"]) if reply.status == "added" else None

    # --- many keys

    async def get_many(self, keys: Iterable[str], *, ephemeral: bool = False, timeout: float | None = None) -> MaybeEntries:
        """Reads the keys at one moment. Returns their entries in the same order, with None for each key that is absent."""
        return await get_many(self._core, keys, ephemeral, timeout)

    async def delete_by_prefix(self, prefix: str, *, ephemeral: bool = False, timeout: float | None = None) -> int:
        """Deletes the keys that begin with `prefix`, some at a time, and returns their number. Keys that are set meanwhile may remain."""
        return await delete_by_prefix(self._core, prefix, ephemeral, timeout)

    def list(
        self,
        *,
        prefix: str | NotGiven = NOT_GIVEN,
        bucket: str | NotGiven = NOT_GIVEN,
        contains: str | NotGiven = NOT_GIVEN,
        after: str | None = None,
        before: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        as_of: Moment | None = None,
        ephemeral: bool = False,
        etcd: bool = False,
        timeout: float | None = None,
    ) -> AsyncIterator[Entry]:
        """Yields the keys between `after` and `before`, by name, with `reverse` the last first. Holds only a few at a time in memory."""
        selectors = only_given(prefix=prefix, bucket=bucket, contains=contains)
        check_texts(**selectors, after=after, before=before)
        if not selectors:
            raise ValueError('nothing to list; give prefix= or bucket=, or prefix="" for all keys')
        query: Parameters = {**selectors, "after": after, "before": before}
        query.update(reverse=flag(reverse), limit=limit, as_of=moment(as_of))
        return list_keys(self._core, {**query, **self._common(ephemeral, etcd)}, self._core.seconds(timeout))

    async def history(
        self, key: str, *, limit: int = 20, before: int | None = None, etcd: bool = False, timeout: float | None = None
    ) -> Changes:
        """The last changes of a key, latest first."""
        query: Parameters = {"limit": limit, "before": before, **self._common(False, etcd)}
        request = Request.about("GET", "history", check_name(key), FOUND, query)
        return [Change.from_answer(item) for item in (await self._core.ask(request, timeout)).answer.get("items", ())]

    # --- changes

    def watch(
        self,
        *,
        key: Names = None,
        bucket: Names = None,
        prefix: Names = None,
        lock: Names = None,
        state: bool = False,
        since: Moment | None = None,
        previous: bool = False,
        latest: bool = False,
        current: bool = False,
        waiting: bool = False,
        ephemeral: bool = False,
        etcd: bool = False,
    ) -> Watch[Change]:
        """Reports each change once, without a gap, from this call on. Later calls of this client wait until it has begun.

        `state` begins with what exists. `current` also reports when everything up to now was reported, and `waiting` when the watch is
        cut off. Deletions whose history is no longer kept are found by comparing states.
        """
        given = {"key": key, "bucket": bucket, "prefix": prefix, "lock": lock}
        things = [(kind, name) for kind, names in given.items() for name in names_in(kind, names)]
        if not things:
            raise errors.InvalidArgument("nothing to watch; give key=, bucket=, prefix= or lock=")
        options: Parameters = {"previous": flag(previous), "latest": flag(latest), "ephemeral": flag(ephemeral), "etcd": flag(etcd)}
        after = moment(since)
        return start_watch(self._core, things, options, lambda changes: changes, state=state, since=after, current=current, waiting=waiting)

    def mirror(self, prefix: str, *, ephemeral: bool = False, etcd: bool = False, on_change: OnChange | None = None) -> Pending[Mirror]:
        """Loads the keys under `prefix`, and keeps them up to date. `on_change` gets the changes of each later batch."""
        return Pending(self._mirror(Mirror, prefix, ephemeral, etcd, on_change))

    async def _mirror(self, kind: type[M], prefix: str, ephemeral: bool, etcd: bool, on_change: OnChange | None) -> M:
        if not isinstance(prefix, str):
            raise TypeError(f'prefix is a str, not {type(prefix).__name__}; give "" for all keys')
        if on_change is not None and not callable(on_change):
            raise TypeError(f"on_change is a function that takes a list of changes, not {type(on_change).__name__}")
        return await kind(self._core, prefix, {"ephemeral": flag(ephemeral), "etcd": flag(etcd)}, on_change).load()

    # --- locks and sessions

    def lock(
        self,
        name: str,
        *,
        wait: float | None = None,
        note: str | None = None,
        shared: bool = False,
        of: int | None = None,
        delay: float | None = None,
        expires: Expiry | None = None,
        session: Session | None = None,
    ) -> Pending[Held]:
        """Takes a lock. Waits for it without limit, or up to `wait` seconds, then raises `Busy`.

        The lock is held while the client's session lives. With `expires` it is held for that time, even if this program ends.
        """

        async def take() -> Held:
            check_texts(note=note)
            check_session(session)
            query: Parameters = {"note": note, "shared": flag(shared), "of": of, "delay": None if delay is None else milliseconds(delay)}
            return await Claimant(self._own(), name, wait, query, expires, session).take()

        return Pending(take())

    def election(self, name: str, value: str = "") -> Election:
        """An election of one leader among the programs that campaign. Observers see the leader's `value`."""
        return Election(self._core, self.lock, name, value)

    def elect(self, name: str, value: str = "", wait: float | None = None) -> Pending[Held]:
        """The short form of `election(name, value).campaign(wait)`."""
        return self.election(name, value).campaign(wait)

    def session(self, ttl: float = DEFAULT_TTL) -> Pending[Session]:
        """Opens another session. When it ends, or was not renewed for `ttl` s, its locks are released and its keys deleted."""
        return Pending(open_session(self._core, ttl))

    async def locks(self, prefix: str = "", *, after: str | None = None, limit: int | None = None) -> Locks:
        """The locks that are held or claimed, in the order of their names."""
        check_texts(**only_given(prefix=prefix), after=after)
        reply = await self._core.ask(Request("GET", "/v1/locks", FOUND, {"prefix": prefix, "after": after, "limit": limit}))
        return [LockState.of(item) for item in reply.answer["items"]]

    async def sessions(self, prefix: str = "") -> Sessions:
        """The open sessions of all clients, oldest first. With `prefix`, only those with keys or locks under it."""
        check_texts(**only_given(prefix=prefix))
        reply = await self._core.ask(Request("GET", "/v1/sessions", FOUND, {"prefix": prefix}))
        return [SessionState.of(item) for item in reply.answer["items"]]

    def keep(self, key: str, value: Value) -> Pending[Kept]:
        """Sets a key that exists as long as this program runs."""

        async def work() -> Kept:
            return await self._own().keep(check_name(key), to_bytes(value))

        return Pending(work())

    # --- everything else

    async def transaction(
        self, body: Callable[[AsyncTransaction], Awaitable[T]], *, timeout: float | None = None, locking: str | None = None
    ) -> T:
        """Runs `body` in a transaction and commits it. After a lost conflict, runs it again from the beginning.

        `locking`: "pessimistic" or "optimistic".
        """
        return await run_transaction(self._core, body, self._core.seconds(timeout), locking)

    async def run_and_commit(self, operations: Operations, *, timeout: float | None = None) -> Results:
        """Runs operations of `kahuna.op` as one transaction, in one request, and returns their results.

        If the condition of a write does not hold, nothing is written, and the call raises `ConditionFailed`.
        """
        return await run_and_commit(self._core, operations, timeout)

    async def script(self, text: str, parameters: ScriptParameters | None = None, *, timeout: float | None = None) -> Any:
        """Runs a script as one transaction, and returns its result. Raises a `ScriptError` or `RolledBack` if it does not commit."""
        return await run_script(self._core, text, parameters, timeout)

    async def command(self, command: str | Words, *, password: str | None = None, timeout: float | None = None) -> Answer:
        """Runs a command of kahuna-cli, given as a line or as words. Sends it only once, since it may change something."""
        request = Request("POST", "/v1/command", (), effect=Effect.ONCE)
        if password:
            self._core.nodes.require_privacy()
        if not isinstance(command, str):
            request.with_json({"command": command, **({"password": password} if password else {})})
        elif password:
            raise errors.InvalidArgument('a password goes with a command that is given as words; write the command as a list')
        else:
            request.body = command.encode()
        return (await self._core.ask(request, timeout)).answer

    async def status(self) -> Answer:
        """The state of the cluster, as the commands `status` and `cluster` report it."""
        return (await self._core.ask(Request("GET", "/v1/status", FOUND))).answer

    # --- parts

    def _own(self) -> OwnSession:
        local = self._core.local
        with local.mutex:
            if self._own_session.local is not local:
                self._own_session = OwnSession(self._core)
            return self._own_session

    def _common(self, ephemeral: bool, etcd: bool) -> Parameters:
        return {"ephemeral": flag(ephemeral), "etcd": flag(etcd)}

    def _about(self, method: str, key: str, expects: Sequence[str], query: Parameters, ephemeral: bool, etcd: bool) -> Request:
        return Request.about(method, "keys", check_name(key), expects, {**query, **self._common(ephemeral, etcd)})


def check_session(session: Session | None) -> None:
    if session is not None and not isinstance(session, Session):
        raise TypeError(f"session is what session() of this kind of client has returned, not {type(session).__name__}")


def names_in(kind: str, names: Names) -> Words:
    found = [] if names is None else [*names] if isinstance(names, Iterable) and not isinstance(names, (str, bytes)) else [names]
    if not all(isinstance(name, str) for name in found):
        raise TypeError(f"{kind} is a str or a list of them, not {names!r}; convert it")
    return [str(name) for name in found]
