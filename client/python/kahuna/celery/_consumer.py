"""Takes the messages of a queue for a channel.

Consumers that have room wait in line for the queue's lock, as in the manual's recipe for a job queue. Only the holder watches the queue.
It takes its share of the messages, and goes to the end of the line. The lock only saves requests: a transaction decides who gets a message.
"""

from __future__ import annotations

import contextlib
import math
import threading
import time
import uuid
from typing import Callable

from .. import Change, Held, KahunaError, Lost, Watch
from ._queue import BATCH_MAX, Head, Queue, Taken
from ._store import is_transient


class Window:
    """Counts a channel's messages that are taken and not acknowledged. All queues of the channel share it."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._limit = 0  # none
        self._used = 0

    def set_limit(self, limit: int) -> None:
        with self._changed:
            self._limit = limit
            self._changed.notify_all()

    def wait_for_room(self, stop: threading.Event) -> bool:
        """Returns False once `stop` is set. Whoever sets it calls add(0)."""
        with self._changed:
            self._changed.wait_for(lambda: stop.is_set() or self._room() > 0)
        return not stop.is_set()

    def reserve(self, wanted: int) -> int:
        with self._changed:
            count = min(wanted, self._room())
            self._used += count
            return count

    def add(self, count: int) -> None:
        with self._changed:
            self._used += count
            self._changed.notify_all()

    def _room(self) -> int:
        return max(self._limit - self._used, 0) if self._limit else BATCH_MAX


class Consumer:
    """Owns the messages that it has taken, for as long as its session lives."""

    def __init__(self, queue: Queue, window: Window) -> None:
        self.queue = queue
        self.owner = uuid.uuid4().hex
        self.is_closed = False
        self._store, self._db, self._window = queue.store, queue.store.db, window
        self._stop = threading.Event()  # of the present thread
        self._watch: Watch[Change] | None = None
        self._failure: Exception | None = None
        self._recover_at = 0.0
        self._consumers = 1  # of the queue, at the last count
        self._session = self._store.retry(lambda: self._db.session(self._store.session_ttl))
        try:
            self.keep(queue.alive_key(self.owner), "")
        except BaseException:
            self._session.end()
            raise

    def keep(self, key: str, value: str) -> None:
        """Sets a key that ends with this consumer."""
        self._store.retry(lambda: self._db.set(key, value, session=self._session))

    def start(self, deliver: Callable[[Taken], None], wake: Callable[[], None]) -> None:
        """Begins to take messages in a thread. That thread calls `wake` after a failure, which check() then raises."""
        self.stop()
        self._stop = stop = threading.Event()

        def run() -> None:
            try:
                while self._window.wait_for_room(stop):
                    self._store.retry(lambda: self._take_turn(deliver, stop), lambda: not stop.is_set())
            except Exception as error:
                if not stop.is_set():
                    self._failure = error
                    wake()

        threading.Thread(target=run, name=f"kahuna queue {self.queue.name}", daemon=True).start()

    def stop(self) -> None:
        """The thread may still deliver one batch. If it waits in line, it ends when it has its turn, or with the session."""
        self._stop.set()
        self._window.add(0)
        if watch := self._watch:
            watch.close()

    def get(self) -> Taken | None:
        """Takes one message without waiting in line, whatever room the window has."""
        self._store.retry(self._recover_if_due)
        while head := self._store.retry(self.queue.head):
            for taken in self._take(head, 1, None):
                self._window.add(1)
                return taken
        return None

    def check(self) -> None:
        """Raises `Lost` if other consumers may have this one's messages. An outage alone does not end a session."""
        if self._failure:
            raise self._failure
        try:
            if not self._session.is_sure and not self._db.exists(self.queue.alive_key(self.owner)):
                raise self.queue.loss()
        except KahunaError as error:
            if not is_transient(error):
                raise

    def close(self) -> None:
        """Gives back all messages. If that fails, another consumer does it."""
        self.is_closed = True
        self.stop()
        try:
            # From then on no take succeeds, not even one that is under way.
            self._db.delete(self.queue.alive_key(self.owner))
        finally:
            self._session.end()
        self.queue.release(self.owner)

    def _take_turn(self, deliver: Callable[[Taken], None], stop: threading.Event) -> None:
        turn = self._db.lock(self.queue.key("line"), session=self._session)
        try:
            if head := self._wait_for_messages(turn, stop):
                # Without shares, one worker would prefetch a burst of tasks while the others stay idle.
                count = self._window.reserve(math.ceil(head.size / self._consumers))
                batch: list[Taken] = []
                try:
                    batch = self._take(head, count, lambda: not self.is_closed) if count else []
                finally:
                    self._window.add(len(batch) - count)
                for taken in batch:
                    deliver(taken)
        finally:
            with contextlib.suppress(Lost):  # if the session has ended, the next turn says so
                turn.release()

    def _wait_for_messages(self, turn: Held, stop: threading.Event) -> Head | None:
        if stop.is_set():
            return None
        self._recover_if_due()
        if head := self.queue.head():
            return head
        # With `current` and `waiting`, the watch also reports its heartbeats.
        with self._db.watch(key=self.queue.key("head"), state=True, current=True, waiting=True) as watch:
            self._watch = watch
            while not stop.is_set() and turn.is_sure and (change := next(watch, None)):
                if change.value:
                    return Head.of(change.value)
                self._recover_if_due()
        return None

    def _take(self, head: Head, count: int, is_wanted: Callable[[], bool] | None) -> list[Taken]:
        batch = self._store.retry(lambda: self.queue.peek(head, count), is_wanted)
        # A try without an answer may have taken the batch, so the same batch is asked for until the outcome is known.
        take_id = uuid.uuid4().hex[:8]
        return self._store.retry(lambda: self.queue.take(self.owner, take_id, head, batch), is_wanted)

    def _recover_if_due(self) -> None:
        if time.monotonic() >= self._recover_at:
            self._consumers = max(self.queue.recover(), 1)
            self._recover_at = time.monotonic() + self._store.session_ttl / 3
