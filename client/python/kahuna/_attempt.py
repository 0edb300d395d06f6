"""One run of a transaction's body: the queue of its calls, their requests, and the commit or rollback."""

from __future__ import annotations

from collections import deque
from threading import RLock
from typing import Any, Awaitable, Callable, Coroutine, Generator, TypeVar

from . import errors
from ._core import TRANSIENT, Core
from ._local import Lane
from ._requests import Answer, Effect, Identity, Request
from ._transport import Event, Gate, Stopped, now

T = TypeVar("T")


def transaction_request(body: Answer) -> Request:
    return Request("POST", "/v1/transaction", ("open",), effect=Effect.REPEATABLE).with_json(body)


class Call(Coroutine[Any, Any, T]):
    """A call that has its place in the queue, whether or not it is awaited. To asyncio it is a coroutine."""

    def __init__(self, attempt: Attempt) -> None:
        self.work: Callable[[], Awaitable[T]] | None = None  # None: it is done
        self.result: T
        self.error: BaseException | None = None
        self.raised_in: tuple[object, bool] | None = None  # the task, and whether the body was still running
        self._attempt = attempt
        self._steps: Generator[Any, Any, T] | None = None

    def __await__(self) -> Generator[Any, Any, T]:
        if self._steps is None:
            self._steps = self._attempt.wait_for(self).__await__()
        return self._steps

    def send(self, value: Any) -> Any:
        return self.__await__().send(value)

    def throw(self, kind: Any, value: Any = None, trace: Any = None) -> Any:
        if self._steps is not None:
            return self._steps.throw(kind if value is None else value)
        self.close()
        raise kind if value is None else value

    def close(self) -> None:
        if self._steps is not None:
            self._steps.close()
        else:
            self._attempt.cancel()


class Attempt:
    """The task or thread that waits for a call carries out all calls up to it, and the commit carries out the rest."""

    def __init__(self, core: Core, options: Answer, timeout: float, deadline: float, since: int) -> None:
        self.was_cancelled = False
        self._core, self._local, self._options, self._timeout, self._since = core, core.local, options, timeout, since
        self._deadline = deadline  # of all attempts
        self._expires_at = now() + timeout  # at the cluster
        self._mutex = RLock()
        self._turn = Gate(core.transport)
        self._queue: deque[Call[Any]] = deque()
        self._failed: list[Call[Any]] = []
        self._has_body = True  # it is still running
        self._is_ended = False  # no more calls are taken
        self._poison: errors.KahunaError | None = None  # why nothing may be committed
        self._stop = Event()
        self._state: str | None = None  # the string for the next request
        self._first: tuple[Request, Identity] | None = None  # while it may have begun a transaction whose string is not known

    @property
    def _seconds(self) -> float:
        """The time for the next request. A node's report that the transaction has expired comes shortly after the deadline."""
        return max(self._deadline - now(), 0.0) + self._core.options.timeout / 10

    # --- calls

    def call(self, prepare: Callable[[], Callable[[], Awaitable[T]]]) -> Call[T]:
        """`prepare` checks the arguments at once, and returns the work for the call's turn."""
        call: Call[T] = Call(self)
        self._check_process()
        try:
            call.work = prepare()
        except Exception as wrong:
            call.error = wrong
        with self._mutex:
            if self._is_ended:
                raise errors.InvalidArgument("the transaction has ended; make its calls before its body returns")
            (self._failed if call.error else self._queue).append(call)
        return call

    async def wait_for(self, call: Call[T]) -> T:
        if call.work is not None:
            try:
                await self._turn.enter()
                try:
                    while call.work is not None:
                        await self._carry_out()
                finally:
                    self._turn.leave()
            except BaseException:
                self.cancel()
                raise
        if call.error:
            call.raised_in = self._core.transport.caller(), self._has_body
            raise call.error
        return call.result

    def cancel(self) -> None:
        """The program cannot know what a cancelled call has done, so nothing is committed."""
        if self._poison is None and not self._is_ended:
            self.was_cancelled = True
            self._poison = errors.Aborted("a call of the transaction was cancelled, so nothing was committed")
            self._stop.set()

    async def _carry_out(self) -> None:
        call = self._queue[0]
        try:
            if self._poison:
                raise self._poison
            assert call.work
            call.result = await call.work()
        except BaseException as error:
            if not isinstance(error, Exception):
                self.cancel()
            call.error = error if isinstance(error, Exception) and not isinstance(error, Stopped) else self._poison
            self._failed.append(call)
            if not isinstance(error, Exception):
                raise
        finally:
            call.work = None
            self._queue.popleft()

    async def step(self, one: Answer) -> Answer:
        """Returns the result of the operation."""
        begin = self._options if self._state is None else {"transaction": self._state}
        request = transaction_request({"operations": [one], "commit": False, **begin})
        # The step may wait for a lock as long as the transaction lasts.
        request.patience_max = self._core.options.timeout
        identity = None
        if self._state is None:
            identity = Identity(self._local.lasting, self._since)
            self._first = request, identity
        try:
            reply = await self._core.ask(request, self._seconds, Lane.STEPS, identity, self._stop)
        except errors.KahunaError as error:
            if isinstance(error, (errors.InvalidArgument, errors.DataCorrupted)) and error.applied == "no":
                self._forget_first()
                raise
            self._poison = self._poison or errors.with_applied(error, "no")
            if isinstance(error, errors.Aborted):
                self._forget_first()
            raise self._poison from self._poison.__cause__
        self._state = reply.answer["transaction"]
        self._forget_first()
        result: Answer = reply.answer["results"][0]
        return result

    # --- the end

    async def commit(self) -> None:
        self._check_process()
        self._has_body = False
        await self._core.transport.pass_turn()  # tasks that the body has created make their first calls
        # A task that gets a result may make another call, so the queue counts as empty only after all tasks have had their turns.
        while not self._is_ended:
            await self._turn.enter()
            try:
                with self._mutex:
                    self._is_ended = not self._queue and not self._turn.has_queue
                while self._queue:
                    await self._carry_out()
            finally:
                self._turn.leave()
        if self._poison:
            raise self._poison
        for call in self._failed:
            if call.error and (call.raised_in is None or self._core.transport.has_failed_unnoticed(*call.raised_in)):
                raise call.error
        if self._state is None:
            return
        request = transaction_request({"transaction": self._state, "operations": []})
        request.expects, request.is_over_if_overloaded = ("committed",), True
        identity = Identity(self._local.lasting, self._since)
        try:
            await self._core.ask(request, min(self._seconds, self._core.options.timeout), Lane.STEPS, identity)
        except errors.Aborted:
            self._state = None
            raise
        finally:
            identity.end()

    async def roll_back(self, cause: BaseException) -> None:
        """Frees the transaction's locks before its deadline does. If it has been committed, this changes nothing."""
        if not self._local.is_here:
            return
        with self._mutex:
            self._is_ended = True
            self._poison = self._poison or errors.InvalidArgument("the transaction has ended without this call, since its body has raised")
        self._stop.set()
        if self._state is None and not self._turn.inside and not (self._first and self._first[1].was_sent):
            return
        until = max(now(), self._expires_at) + min(self._timeout, 2.0)
        cleanup = self._local.clean_up(self._ask_rollback, lambda: now() < until, self._forget_first)
        if not isinstance(cause, TRANSIENT):
            await self._local.linger(cleanup, cause, self._deadline + self._core.options.timeout / 10)

    async def _ask_rollback(self) -> None:
        await self._turn.enter()  # a step that was stopped has ended
        self._turn.leave()
        try:
            if self._state is None and self._first and self._first[1].was_sent:
                # A repetition of the first step names the transaction that it may have begun.
                reply = await self._core.ask(self._first[0], None, Lane.ORPHANS, self._first[1])
                self._state = reply.answer["transaction"]
            if self._state is not None:
                request = transaction_request({"transaction": self._state, "rollback": True})
                request.expects, request.effect = ("rolled back",), Effect.NONE
                await self._core.ask(request, None, Lane.BACKGROUND)
        except errors.KahunaError as error:
            if isinstance(error, TRANSIENT):
                raise

    def _forget_first(self) -> None:
        first, self._first = self._first, None
        if first:
            first[1].end()

    def _check_process(self) -> None:
        if not self._local.is_here:
            raise errors.InvalidArgument("the transaction belongs to the parent process; begin a new one after the fork")
