"""Transactions: all changes are made, or none."""

from __future__ import annotations

import contextlib
from typing import Any, Awaitable, Callable, Coroutine, List, TypeVar

from . import errors, op
from ._arguments import NOT_GIVEN, Expiry, NotGiven, Value, check_texts, milliseconds, operation, put_bytes
from ._attempt import Attempt
from ._core import TRANSIENT, Core
from ._local import Home, Lane, depth
from ._locks import Held
from ._requests import Answer, unix_ms
from ._transport import Gate, Pauses, now
from .answers import Entry, Written, text_in

T = TypeVar("T")
Entries = List[Entry]

# More would only wait for each other's locks, and pass their deadlines.
OPEN_MAX = 32
STALL = 0.25


class AsyncTransaction:
    """Reads see the state at one moment, and the transaction's own writes. Other programs see nothing before the commit.

    Calls are carried out in the order in which they are made, and the commit waits for all of them.

    A write whose condition does not hold raises `ConditionFailed`, which ends the transaction without changes, unless its body
    catches that.
    """

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    def get(self, key: str, *, ephemeral: bool = False) -> Coroutine[Any, Any, Entry | None]:
        return self._call(lambda: op.get(key, ephemeral=ephemeral))

    def exists(self, key: str, *, ephemeral: bool = False) -> Coroutine[Any, Any, bool]:
        return self._call(lambda: op.exists(key, ephemeral=ephemeral))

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
    ) -> Coroutine[Any, Any, Written]:
        return self._call(
            lambda: op.set(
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

    def extend(self, key: str, expires: Expiry, *, ephemeral: bool = False) -> Coroutine[Any, Any, Written]:
        return self._call(lambda: op.extend(key, expires, ephemeral=ephemeral))

    def delete(
        self,
        key: str,
        *,
        if_revision: int | NotGiven = NOT_GIVEN,
        if_value: Value | NotGiven = NOT_GIVEN,
        ephemeral: bool = False,
    ) -> Coroutine[Any, Any, Written]:
        """False if the key does not exist, unless a condition was given."""
        return self._call(lambda: op.delete(key, if_revision=if_revision, if_value=if_value, ephemeral=ephemeral))

    def add(
        self, key: str, by: int = 1, *, minimum: int | NotGiven = NOT_GIVEN, maximum: int | NotGiven = NOT_GIVEN, ephemeral: bool = False
    ) -> Coroutine[Any, Any, int]:
        return self._call(lambda: op.add(key, by, minimum=minimum, maximum=maximum, ephemeral=ephemeral))

    def list(
        self,
        *,
        bucket: str,
        after: str | None = None,
        before: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        ephemeral: bool = False,
    ) -> Coroutine[Any, Any, Entries]:
        """The keys of a bucket between `after` and `before`, by name, with `reverse` the last first."""

        def prepare() -> Callable[[], Awaitable[Entries]]:
            check_texts(after=after, before=before)
            if limit is not None and (not isinstance(limit, int) or limit < 1):
                raise errors.InvalidArgument(f"limit is a whole number above 0, not {limit!r}; leave it out for all keys")
            first = operation("get by bucket", bucket, ephemeral, {"page": True, **({"reverse": True} if reverse else {})}, name="bucket")
            return lambda: self._pages(first, {"after": after, "before": before}, limit)

        return self._attempt.call(prepare)

    def require(self, held: Held) -> Coroutine[Any, Any, None]:
        """Lets the transaction commit only if the lock is still held."""
        return self._call(lambda: op.require(held))

    def _call(self, make: Callable[[], op.Operation[T]]) -> Coroutine[Any, Any, T]:
        def prepare() -> Callable[[], Awaitable[T]]:
            one = make()

            async def work() -> T:
                answer = await self._attempt.step(one._fields)
                if why := one._refusal(answer):
                    raise errors.ConditionFailed(why, answer=answer)
                return one._result(answer)

            return work

        return self._attempt.call(prepare)

    async def _pages(self, first: Answer, bounds: dict[str, str | None], limit: int | None) -> Entries:
        entries: Entries = []
        while True:
            one = dict(first) if limit is None else {**first, "limit": limit - len(entries)}
            for name, key in bounds.items():
                if key:
                    put_bytes(one, name, key.encode(errors="surrogateescape"))
            page = await self._attempt.step(one)
            entries += map(Entry.of, page["items"])
            if not page.get("more") or len(entries) == limit:
                return entries
            bounds["before" if "reverse" in first else "after"] = text_in(page, "continue_after")


async def run_transaction(core: Core, body: Callable[[AsyncTransaction], Awaitable[T]], timeout: float, locking: str | None) -> T:
    if not callable(body):
        raise TypeError(f"a transaction's body is a function that takes the transaction, not {type(body).__name__}")
    check_texts(locking=locking)
    options: Answer = {"timeout": f"{milliseconds(timeout)}ms", **({"locking": locking} if locking else {})}
    local, outer = core.local, depth.get()
    home = local.home()
    gate = home.gate(("transactions", outer), OPEN_MAX)
    deadline = await take_turn(core, home, gate, timeout)
    # Older transactions win conflicts. All attempts have the age of the first, so none starves.
    since = unix_ms()
    pauses = Pauses(core.transport)
    inner = depth.set(outer + 1)
    try:
        while True:
            attempt = Attempt(core, options, timeout, deadline, since)
            try:
                result = await body(AsyncTransaction(attempt))
                await attempt.commit()
                return result
            except BaseException as error:
                await attempt.roll_back(error)
                if isinstance(error, errors.Aborted) and locking == "optimistic":
                    options = {**options, "locking": "pessimistic"}  # without locks it might lose every time
                # The error may also be that of another call in the body, which must not be repeated if it may have been applied.
                is_retryable = isinstance(error, (errors.Aborted, *TRANSIENT)) and error.applied == "no"
                if not is_retryable or attempt.was_cancelled or not local.is_here or now() >= deadline:
                    raise
                await pauses.take(deadline - now())
                if now() >= deadline:
                    raise
    finally:
        with contextlib.suppress(ValueError):  # the garbage collector ends this coroutine, in another context
            depth.reset(inner)
        if local.is_here:
            gate.leave()


async def take_turn(core: Core, home: Home, gate: Gate, timeout: float) -> float:
    """Returns the deadline of the transaction."""
    steps = home.gate((Lane.STEPS, 0), Lane.STEPS.size or 0)

    # The open transactions may be waiting for something other than the cluster, even for one in the queue. Then more are let in.
    async def guard() -> None:
        while True:
            departures = gate.departures
            await core.transport.wait(STALL)
            with core.local.mutex:
                if not gate.has_queue:
                    return home.guarded.discard(gate)
            if gate.departures == departures and steps.inside < OPEN_MAX / 2:
                gate.admit(2 * OPEN_MAX)

    def queued() -> None:
        with core.local.mutex:
            if gate not in home.guarded:
                home.guarded.add(gate)
                core.local.spawn(guard)

    return await home.take_turn(gate, timeout, now(), queued=queued)
