"""The client for programs without asyncio: the same coroutines, which never suspend since their sockets block."""

from __future__ import annotations

import inspect
from types import TracebackType
from typing import Any, Callable, Iterable, Iterator, TypeVar

from ._arguments import NOT_GIVEN, Expiry, Moment, NotGiven, Value
from ._blocking_parts import BlockingElection, BlockingHeld, BlockingKept, BlockingSession, BlockingWatch, Transaction, iterate, unwrap
from ._client import AsyncClient, Changes, Locks, Names, Sessions, Words
from ._credentials import Path
from ._many_keys import MaybeEntries
from ._mirror import BlockingMirror, OnChange
from ._nodes import make_options
from ._one_request import Operations, Results, ScriptParameters
from ._requests import Answer
from ._sessions import DEFAULT_TTL
from ._sockets import SocketTransport, run
from ._transaction import AsyncTransaction
from .answers import Change, Entry, Written

T = TypeVar("T")


class Client:
    """Reads and writes keys, follows changes, holds locks. Any number of threads may share one."""

    def __init__(self, work: AsyncClient) -> None:
        self._work = work

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def close(self) -> None:
        """Ends all watches, mirrors, waiting calls of lock(), sessions and connections. The client can be used again afterwards."""
        run(self._work.close())

    # --- keys

    def get(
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
        return run(self._work.get(key, revision=revision, as_of=as_of, ephemeral=ephemeral, etcd=etcd, timeout=timeout))

    def exists(
        self, key: str, *, as_of: Moment | None = None, ephemeral: bool = False, etcd: bool = False, timeout: float | None = None
    ) -> bool:
        return run(self._work.exists(key, as_of=as_of, ephemeral=ephemeral, etcd=etcd, timeout=timeout))

    def set(
        self,
        key: str,
        value: Value,
        *,
        expires: Expiry | None = None,
        session: BlockingSession | None = None,
        if_absent: bool = False,
        if_present: bool = False,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
        etcd: bool = False,
        timeout: float | None = None,
    ) -> Written:
        """A key set with a `session` is deleted when the session ends."""
        return run(
            self._work.set(
                key,
                value,
                expires=expires,
                session=unwrap(session),
                if_absent=if_absent,
                if_present=if_present,
                if_revision=if_revision,
                if_value=if_value,
                ephemeral=ephemeral,
                etcd=etcd,
                timeout=timeout,
            )
        )

    def extend(
        self, key: str, expires: Expiry, *, if_revision: int | NotGiven = NOT_GIVEN, ephemeral: bool = False, timeout: float | None = None
    ) -> Written:
        """Makes the key expire after this many seconds; 0: never."""
        return run(self._work.extend(key, expires, if_revision=if_revision, ephemeral=ephemeral, timeout=timeout))

    def delete(
        self,
        key: str,
        *,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
        etcd: bool = False,
        timeout: float | None = None,
    ) -> Written:
        return run(self._work.delete(key, if_revision=if_revision, if_value=if_value, ephemeral=ephemeral, etcd=etcd, timeout=timeout))

    def add(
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
        return run(self._work.add(key, by, minimum=minimum, maximum=maximum, ephemeral=ephemeral, timeout=timeout))

    # --- many keys

    def get_many(self, keys: Iterable[str], *, ephemeral: bool = False, timeout: float | None = None) -> MaybeEntries:
        """Reads the keys at one moment. Returns their entries in the same order, with None for each key that is absent."""
        return run(self._work.get_many(keys, ephemeral=ephemeral, timeout=timeout))

    def delete_by_prefix(self, prefix: str, *, ephemeral: bool = False, timeout: float | None = None) -> int:
        """Deletes the keys that begin with `prefix`, some at a time, and returns their number. Keys that are set meanwhile may remain."""
        return run(self._work.delete_by_prefix(prefix, ephemeral=ephemeral, timeout=timeout))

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
    ) -> Iterator[Entry]:
        """Yields the keys between `after` and `before`, by name, with `reverse` the last first. Holds only a few at a time in memory."""
        return iterate(
            self._work.list(
                prefix=prefix,
                bucket=bucket,
                contains=contains,
                after=after,
                before=before,
                reverse=reverse,
                limit=limit,
                as_of=as_of,
                ephemeral=ephemeral,
                etcd=etcd,
                timeout=timeout,
            )
        )

    def history(
        self, key: str, *, limit: int = 20, before: int | None = None, etcd: bool = False, timeout: float | None = None
    ) -> Changes:
        """The last changes of a key, latest first."""
        return run(self._work.history(key, limit=limit, before=before, etcd=etcd, timeout=timeout))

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
    ) -> BlockingWatch[Change]:
        """Returns once the watch has begun. From then on it reports each change once, without a gap.

        `state` begins with what exists. `current` also reports when everything up to now was reported, and `waiting` when the watch is
        cut off. Deletions whose history is no longer kept are found by comparing states.
        """
        return BlockingWatch(
            self._work.watch(
                key=key,
                bucket=bucket,
                prefix=prefix,
                lock=lock,
                state=state,
                since=since,
                previous=previous,
                latest=latest,
                current=current,
                waiting=waiting,
                ephemeral=ephemeral,
                etcd=etcd,
            )
        )

    def mirror(self, prefix: str, *, ephemeral: bool = False, etcd: bool = False, on_change: OnChange | None = None) -> BlockingMirror:
        """Loads the keys under `prefix`, and keeps them up to date. `on_change` gets the changes of each later batch, in a thread."""
        if inspect.iscoroutinefunction(on_change):
            raise TypeError("on_change is a coroutine function; use kahuna.aio, or leave out async")
        return run(self._work._mirror(BlockingMirror, prefix, ephemeral, etcd, on_change))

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
        session: BlockingSession | None = None,
    ) -> BlockingHeld:
        """Takes a lock. Waits for it without limit, or up to `wait` seconds, then raises `Busy`.

        The lock is held while the client's session lives. With `expires` it is held for that time, even if this program ends.
        """
        work = self._work.lock(name, wait=wait, note=note, shared=shared, of=of, delay=delay, expires=expires, session=unwrap(session))
        return BlockingHeld(run(work))

    def election(self, name: str, value: str = "") -> BlockingElection:
        """An election of one leader among the programs that campaign. Observers see the leader's `value`."""
        return BlockingElection(self._work.election(name, value))

    def elect(self, name: str, value: str = "", wait: float | None = None) -> BlockingHeld:
        """The short form of `election(name, value).campaign(wait)`."""
        return self.election(name, value).campaign(wait)

    def session(self, ttl: float = DEFAULT_TTL) -> BlockingSession:
        """Opens another session. When it ends, or was not renewed for `ttl` s, its locks are released and its keys deleted."""
        return BlockingSession(run(self._work.session(ttl)))

    def locks(self, prefix: str = "", *, after: str | None = None, limit: int | None = None) -> Locks:
        """The locks that are held or claimed, in the order of their names."""
        return run(self._work.locks(prefix, after=after, limit=limit))

    def sessions(self, prefix: str = "") -> Sessions:
        """The open sessions of all clients, oldest first. With `prefix`, only those with keys or locks under it."""
        return run(self._work.sessions(prefix))

    def keep(self, key: str, value: Value) -> BlockingKept:
        """Sets a key that exists as long as this program runs."""
        return BlockingKept(run(self._work.keep(key, value)))

    # --- everything else

    def transaction(self, body: Callable[[Transaction], T], *, timeout: float | None = None, locking: str | None = None) -> T:
        """Runs `body` in a transaction and commits it. After a lost conflict, runs it again from the beginning.

        `locking`: "pessimistic" or "optimistic".
        """

        async def step(work: AsyncTransaction) -> T:
            result = body(Transaction(work))
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("the transaction's body is a coroutine function; use kahuna.aio, or leave out async")
            return result

        return run(self._work.transaction(step, timeout=timeout, locking=locking))

    def run_and_commit(self, operations: Operations, *, timeout: float | None = None) -> Results:
        """Runs operations of `kahuna.op` as one transaction, in one request, and returns their results.

        If the condition of a write does not hold, nothing is written, and the call raises `ConditionFailed`.
        """
        return run(self._work.run_and_commit(operations, timeout=timeout))

    def script(self, text: str, parameters: ScriptParameters | None = None, *, timeout: float | None = None) -> Any:
        """Runs a script as one transaction, and returns its result. Raises a `ScriptError` or `RolledBack` if it does not commit."""
        return run(self._work.script(text, parameters, timeout=timeout))

    def command(self, command: str | Words, *, password: str | None = None, timeout: float | None = None) -> Answer:
        """Runs a command of kahuna-cli, given as a line or as words. Sends it only once, since it may change something."""
        return run(self._work.command(command, password=password, timeout=timeout))

    def status(self) -> Answer:
        """The state of the cluster, as the commands `status` and `cluster` report it."""
        return run(self._work.status())


def connect(
    endpoints: str | Iterable[str] = "http://127.0.0.1:4871",
    *,
    user: str | None = None,
    password: str | None = None,
    password_file: Path | None = None,
    ca: Path | None = None,
    cert: Path | tuple[Path, Path] | None = None,
    timeout: float = 5.0,
    discover: bool = True,
) -> Client:
    """Returns a client of the cluster of these nodes. Sends nothing before the first request.

    `endpoints`: http or https addresses, separated by commas or as a list; the client uses any that answers.
    `user`, and `password` or `password_file`: for secured clusters. `ca`: the cluster's ca.crt. `cert`: the files of a user's certificate
    and key, in place of a password. Files are read again when they change. `timeout`: in seconds, for each request with all its
    repetitions. `discover`: also learns the addresses of the other nodes, in case these fail.
    """
    return Client(AsyncClient(SocketTransport(), make_options(endpoints, user, password, password_file, ca, cert, timeout, discover)))
