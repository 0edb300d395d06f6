"""What the client for programs without asyncio returns: wrappers that run the coroutines of the asyncio classes."""

from __future__ import annotations

from types import TracebackType
from typing import Any, AsyncIterator, Iterator, TypeVar

from ._arguments import NOT_GIVEN, Expiry, NotGiven, Value
from ._election import Election
from ._locks import Held
from ._own_session import Kept
from ._sessions import Session
from ._sockets import run
from ._transaction import AsyncTransaction, Entries
from ._watch import Watch
from .answers import Entry, Leader, Written

T = TypeVar("T")


def iterate(items: AsyncIterator[T]) -> Iterator[T]:
    try:
        while True:
            try:
                item = run(items.__anext__())
            except StopAsyncIteration:
                return
            yield item
    finally:
        run(items.aclose())  # type: ignore[attr-defined]


def unwrap(wrapper: Any) -> Any:
    """Leaves anything else as it is, for the asyncio class to refuse."""
    return wrapper._work if isinstance(wrapper, Lasting) else wrapper


class BlockingWatch(Iterator[T]):
    """An iterator that ends when it, or its client, is closed. If it is dropped, its connection is closed."""

    def __init__(self, work: Watch[T]) -> None:
        self._work = work
        run(work.wait_until_begun())

    def __next__(self) -> T:
        try:
            return run(self._work.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    def ready(self) -> None:
        """Raises the error of the watch's start, if there was one."""
        run(self._work.ready())

    def close(self) -> None:
        """Ends the watch, and a loop that waits for it in another thread."""
        self._work.close()

    def __enter__(self) -> BlockingWatch[T]:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()


class Lasting:
    """Ends with its `with` block."""

    def __init__(self, work: Any) -> None:
        self._work = work

    def end(self) -> None:
        run(self._work.end())

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        run(self._work.__aexit__(kind, error, trace))


class BlockingSession(Lasting):
    """Renewed by a thread. When it ends, its locks are released and its keys deleted."""

    _work: Session

    def __enter__(self) -> BlockingSession:
        return self

    @property
    def id(self) -> str:
        return self._work.id

    @property
    def is_sure(self) -> bool:
        """Whether the session certainly lives."""
        return self._work.is_sure

    def check(self) -> None:
        """Raises `Lost` unless the session certainly lives."""
        self._work.check()


class BlockingHeld(Lasting):
    """A lock that is held, until it is released or lost."""

    _work: Held

    def __enter__(self) -> BlockingHeld:
        return self

    @property
    def name(self) -> str:
        return self._work.name

    @property
    def token(self) -> int:
        """Greater than the tokens of all earlier holders, so other systems can refuse writes of former holders."""
        return self._work.token

    @property
    def is_sure(self) -> bool:
        """Whether the lock has not run out. A release by another program is noticed within the TTL."""
        return self._work.is_sure

    def check(self) -> None:
        """Raises `Lost` unless the lock is certainly held."""
        self._work.check()

    def wait_until_lost(self, timeout: float | None = None) -> bool:
        """Waits until `is_sure` is false. Returns False if `timeout` seconds have passed first."""
        return run(self._work.wait_until_lost(timeout))

    def extend(self, expires: Expiry) -> None:
        """Makes a lock taken with `expires` expire after this many seconds."""
        run(self._work.extend(expires))

    def release(self) -> None:
        """Raises `Lost` if it was no longer held. After any other error the release goes on in the background."""
        run(self._work.end())


class BlockingKept(Lasting):
    """A key that exists as long as this program runs. It is set again after its session was lost."""

    _work: Kept

    def __enter__(self) -> BlockingKept:
        return self

    @property
    def key(self) -> str:
        return self._work.key


class BlockingElection:
    """An election of one leader among the programs that campaign."""

    def __init__(self, work: Election) -> None:
        self._work = work
        self.name, self.value = work.name, work.value

    def campaign(self, wait: float | None = None) -> BlockingHeld:
        """Waits until this program leads, or up to `wait` seconds, then raises `Busy`. Releasing the lock resigns."""
        return BlockingHeld(run(self._work.campaign(wait)))

    def leader(self) -> Leader | None:
        return run(self._work.leader())

    def observe(self) -> BlockingWatch[Leader | None]:
        """Yields the present leader, or None, and then each change. A slow program may miss short terms."""
        return BlockingWatch(self._work.observe())


class Transaction:
    """Reads see the state at one moment, and the transaction's own writes. Other programs see nothing before the commit.

    Threads may share it. Their calls are carried out one after the other, and the commit waits for those under way.

    A write whose condition does not hold raises `ConditionFailed`, which ends the transaction without changes, unless its body
    catches that.
    """

    def __init__(self, work: AsyncTransaction) -> None:
        self._work = work

    def get(self, key: str, *, ephemeral: bool = False) -> Entry | None:
        return run(self._work.get(key, ephemeral=ephemeral))

    def exists(self, key: str, *, ephemeral: bool = False) -> bool:
        return run(self._work.exists(key, ephemeral=ephemeral))

    def set(
        self,
        key: str,
        value: Value,
        *,
        expires: Expiry | None = None,
        if_absent: bool = False,
        if_present: bool = False,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
    ) -> Written:
        return run(
            self._work.set(
                key,
                value,
                expires=expires,
                if_absent=if_absent,
                if_present=if_present,
                if_revision=if_revision,
                if_value=if_value,
                ephemeral=ephemeral,
            )
        )

    def extend(self, key: str, expires: Expiry, *, ephemeral: bool = False) -> Written:
        return run(self._work.extend(key, expires, ephemeral=ephemeral))

    def delete(
        self,
        key: str,
        *,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
    ) -> Written:
        return run(self._work.delete(key, if_revision=if_revision, if_value=if_value, ephemeral=ephemeral))

    def add(
        self, key: str, by: int = 1, *, minimum: int | NotGiven = NOT_GIVEN, maximum: int | NotGiven = NOT_GIVEN, ephemeral: bool = False
    ) -> int:
        return run(self._work.add(key, by, minimum=minimum, maximum=maximum, ephemeral=ephemeral))

    def list(
        self,
        *,
        bucket: str,
        after: str | None = None,
        before: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        ephemeral: bool = False,
    ) -> Entries:
        """The keys of a bucket between `after` and `before`, by name, with `reverse` the last first."""
        return run(self._work.list(bucket=bucket, after=after, before=before, reverse=reverse, limit=limit, ephemeral=ephemeral))

    def require(self, held: BlockingHeld) -> None:
        """Lets the transaction commit only if the lock is still held."""
        run(self._work.require(unwrap(held)))
