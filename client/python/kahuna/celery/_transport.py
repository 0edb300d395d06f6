"""The transport for kombu, which is Celery's library for messages.

Each queue that is consumed has a thread, which takes messages and rings a socket. Callbacks run only in the thread of the application.
"""

from __future__ import annotations

import contextlib
import functools
import json
import os
import socket
import time
import uuid
from collections import deque
from typing import Any, Callable

from kombu.exceptions import OperationalError  # type: ignore[import]
from kombu.transport import virtual  # type: ignore[import]
from kombu.utils.json import dumps, loads  # type: ignore[import]

from .. import KahunaError, Lost
from ._consumer import Consumer, Window
from ._queue import Queue, Taken
from ._store import RETRY_PAUSE, TRANSIENT, Store, is_transient

# Nobody deletes the temporary queue of a program that was killed, so its keys expire.
TEMPORARY_LIFE_MS = 3_600_000


class Channel(virtual.Channel):  # type: ignore[misc]
    """Every kind of exchange delivers to stored queues. The delivery tag of a message is the key under which it was taken."""

    supports_fanout = True
    do_restore = False  # a consumer gives back its messages when it is closed

    def __init__(self, connection: Transport, **options: Any) -> None:
        super().__init__(connection, **options)
        self._transport, self._store = connection, connection.store
        self._process = os.getpid()
        self._window = Window()
        self._owners: dict[str, Consumer] = {}  # by queue
        self._unacknowledged: dict[str, Consumer] = {}  # by delivery tag
        self._unsettled: deque[Callable[[], object]] = deque()  # the acknowledgements and returns that the cluster has not confirmed
        self._temporary: dict[str, str] = {}  # the name under which each temporary queue is stored

    # --- queues and bindings

    def _new_queue(self, queue: str, auto_delete: bool = False, **_: Any) -> None:
        if auto_delete:
            self.check()
            self._temporary.setdefault(queue, queue)

    def _size(self, queue: str) -> int:
        head = self._store.retry(self._queue(queue).head)
        return head.size if head else 0

    def _purge(self, queue: str) -> int:
        self._queue(queue).recover()
        return self._queue(queue).purge()

    def queue_delete(self, queue: str, if_unused: bool = False, if_empty: bool = False, **_: Any) -> None:
        if if_empty and self._size(queue):
            return
        for exchange, routing_key, _arguments in [*self.state.queue_bindings(queue)]:
            self.queue_unbind(queue, exchange, routing_key)
        self.state.queue_bindings_delete(queue)
        if consumer := self._owners.pop(queue, None):
            for tag in [tag for tag, owner in self._unacknowledged.items() if owner is consumer]:
                self.basic_ack(tag)
            consumer.close()
        self._queue(queue).purge()
        self._temporary.pop(queue, None)

    def queue_bind(self, queue: str, exchange: str | None = None, routing_key: str = "", arguments: Any = None, **_: Any) -> None:
        """The binding of a temporary queue ends with this channel, so that the queue does not grow after its program has died."""
        exchange = exchange or "amq.direct"
        self.state.binding_declare(queue, exchange, routing_key, arguments)
        kind = self.typeof(exchange)
        if kind.type == "fanout" and queue in self._temporary and queue not in self._owners:
            # Otherwise a worker would obey the commands that were left for an earlier one of its name, such as `shutdown`.
            self._temporary[queue] = f"{queue}.{uuid.uuid4().hex}"
        stored = self._queue(queue)
        row = kind.prepare_bind(stored.name, exchange, routing_key, arguments)
        key, value = self._binding_key(queue, exchange, routing_key), json.dumps([kind.type, stored.life_ms, *row])
        if queue in self._temporary:
            self._consumer(queue).keep(key, value)
        else:
            self._store.retry(lambda: self._store.db.set(key, value))

    def queue_unbind(self, queue: str, exchange: str | None = None, routing_key: str = "", arguments: Any = None, **_: Any) -> None:
        exchange = exchange or "amq.direct"
        self.state.binding_delete(queue, exchange, routing_key)
        key = self._binding_key(queue, exchange, routing_key)
        self._store.retry(lambda: self._store.db.delete(key))

    def _binding_key(self, queue: str, exchange: str, routing_key: str) -> str:
        owner = self._consumer(queue).owner if queue in self._temporary else ""
        return self._store.name("bindings", exchange, json.dumps([queue, routing_key or "", owner]))

    def _queue(self, name: str) -> Queue:
        return Queue(self._store, self._temporary.get(name, name), TEMPORARY_LIFE_MS if name in self._temporary else 0)

    def _consumer(self, queue: str) -> Consumer:
        if queue not in self._owners:
            self._owners[queue] = Consumer(self._queue(queue), self._window)
        return self._owners[queue]

    # --- publishing

    def basic_publish(self, message: dict[str, Any], exchange: str, routing_key: str, **_: Any) -> None:
        self._inplace_augment_message(message, exchange, routing_key)
        try:
            for queue in self._route(exchange, routing_key):
                queue.put(dumps(message), self._get_message_priority(message))
        except KahunaError as error:
            if not is_transient(error):
                raise
            # After an error of the connection, kombu would publish the message again, and the task might run twice.
            raise OperationalError(f"the cluster has not confirmed the message, which may still be delivered: {error}") from error

    def _route(self, exchange: str, routing_key: str) -> list[Queue]:
        if not exchange:
            return [self._queue(routing_key)]
        bucket = self._store.name("bindings", exchange)
        # The bindings name the kind of the exchange, because Celery does not declare it for a broadcast or a retry.
        return [*{
            Queue(self._store, name, life_ms)
            for kind, life_ms, *row in self._store.retry(lambda: [entry.json() for entry in self._store.db.list(bucket=bucket)])
            for name in self.exchange_types[kind].lookup([row], exchange, routing_key, None)
        }]

    # --- consuming

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        super().basic_qos(prefetch_size, prefetch_count, apply_global)
        self._window.set_limit(prefetch_count)

    def basic_consume(self, queue: str, no_ack: bool, callback: Callable[[Any], object], consumer_tag: str, **options: Any) -> None:
        consumer, bell = self._consumer(queue), self._transport.bell()
        super().basic_consume(queue, no_ack, callback, consumer_tag, **options)

        def deliver(taken: Taken) -> None:
            if consumer.is_closed:
                self._window.add(-1)
            elif consumer_tag in self._consumers:
                callback(self._accept(consumer, taken, no_ack))
            else:
                self._settle(functools.partial(consumer.queue.give_back, taken.key))

        consumer.start(lambda taken: bell.post(functools.partial(deliver, taken)), bell.ring)

    def basic_cancel(self, consumer_tag: str) -> None:
        queue = self._tag_to_queue.get(consumer_tag)
        super().basic_cancel(consumer_tag)
        if queue in self._owners and queue not in self._active_queues:
            self._owners[queue].stop()

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Any:
        self.check()
        consumer = self._consumer(queue)
        taken = consumer.get()
        return self._accept(consumer, taken, no_ack) if taken else None

    def _accept(self, consumer: Consumer, taken: Taken, no_ack: bool) -> Any:
        fields = loads(taken.message)
        fields["properties"]["delivery_tag"] = taken.key
        fields["properties"]["delivery_info"]["redelivered"] = taken.was_returned
        message = self.Message(fields, channel=self)
        self._unacknowledged[taken.key] = consumer
        if no_ack:
            self.basic_ack(taken.key)
        return message

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        self.basic_reject(delivery_tag, requeue=False)

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if self.closed:
            raise Lost("the channel was closed, so the message has returned to its queue, and is delivered again")
        if consumer := self._unacknowledged.pop(delivery_tag, None):
            queue = consumer.queue
            self._settle(lambda: queue.give_back(delivery_tag) if requeue else queue.finish(delivery_tag))

    def _settle(self, write: Callable[[], object]) -> None:
        """Celery never repeats an acknowledgement. So one that meets an outage is kept, and check() repeats it."""
        self._unsettled.append(write)
        if len(self._unsettled) == 1:
            self._try_settling()

    def _try_settling(self) -> None:
        try:
            self._settle_all()
        except KahunaError as error:
            if not is_transient(error):
                raise
            time.sleep(RETRY_PAUSE)
            self._transport.bell().ring()

    def _settle_all(self) -> None:
        while True:
            try:
                write = self._unsettled.popleft()
            except IndexError:  # other threads may acknowledge too
                return
            try:
                write()
            except BaseException:
                self._unsettled.appendleft(write)
                raise
            self._window.add(-1)

    def check(self) -> None:
        self._try_settling()
        for queue, consumer in [*self._owners.items()]:
            try:
                consumer.check()
            except Lost:
                if queue in self._active_queues or consumer in self._unacknowledged.values():
                    raise
                # An interrupted control command has left it behind, and Celery goes on using the connection after any error.
                self._owners.pop(queue).close()

    def close(self) -> None:
        if self._process != os.getpid():
            # The messages and sessions belong to the parent, and its threads may have held mutexes at the fork.
            self._owners, self._unsettled = {}, deque()
        with contextlib.ExitStack() as ending:
            ending.callback(super().close)
            while self._owners:
                consumer = self._owners.popitem()[1]
                consumer.stop()
                ending.callback(consumer.close)
            self._store.retry(self._settle_all)


class Bell:
    """Passes calls from other threads to the application's. Its socket is readable while a call waits."""

    def __init__(self) -> None:
        self.socket, self._button = socket.socketpair()
        self._button.setblocking(False)
        self._calls: deque[Callable[[], None]] = deque()

    def ring(self) -> None:
        with contextlib.suppress(OSError):  # it is full or closed
            self._button.send(b".")

    def post(self, call: Callable[[], None]) -> None:
        self._calls.append(call)
        self.ring()

    def wait(self, timeout: float | None) -> Callable[[], None] | None:
        """Returns the next call, if the bell rings in time and a call waits."""
        self.socket.settimeout(timeout)
        with contextlib.suppress(socket.timeout, BlockingIOError):
            self.socket.recv(4096)
        call = self._calls.popleft() if self._calls else None
        if self._calls:
            self.ring()
        return call

    def close(self) -> None:
        self._button.close()
        self.socket.close()


class Transport(virtual.Transport):  # type: ignore[misc]
    Channel = Channel
    default_port = 4871
    driver_type = driver_name = "kahuna"
    implements = virtual.Transport.implements.extend(asynchronous=True, exchange_type=frozenset(["direct", "topic", "fanout"]))
    connection_errors = (*virtual.Transport.connection_errors, *TRANSIENT, Lost)

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self._bell: Bell | None = None
        self._hub: Any = None

    @functools.cached_property
    def store(self) -> Store:
        client = self.client
        if client.ssl:
            raise ValueError("Kahuna does not use broker_use_ssl; give the path of ca.crt as ca in broker_transport_options")
        host = client.hostname or "127.0.0.1"
        url = f"//{f'[{host}]' if ':' in host else host}:{client.port or self.default_port}"
        return Store(client.alt or [url], client.userid, client.password, client.virtual_host, client.transport_options)

    def bell(self) -> Bell:
        if self._bell is None:
            self._bell = Bell()
        return self._bell

    def establish_connection(self) -> Any:
        self.store.db.exists(self.store.name("queues"))  # a wrong address or login shows here
        return super().establish_connection()

    def close_connection(self, connection: Any) -> None:
        with contextlib.ExitStack() as ending:
            ending.callback(self.store.db.close)
            ending.callback(self._close_bell)
            self._avail_channels.clear()
            for channel in [*self.channels]:
                ending.callback(channel.close)

    def _close_bell(self) -> None:
        hub, bell, self._hub, self._bell = self._hub, self._bell, None, None
        if hub and bell:
            hub.on_tick.discard(self._check)
            hub.remove(bell.socket)
        if bell:
            bell.close()

    def register_with_event_loop(self, connection: Any, hub: Any) -> None:
        self._hub = hub
        hub.add_reader(self.bell().socket, self._deliver_next, 0)
        hub.on_tick.add(self._check)

    def drain_events(self, connection: Any, timeout: float | None = None) -> None:
        deadline = None if timeout is None else time.monotonic() + timeout
        while not self._deliver_next(None if deadline is None else max(deadline - time.monotonic(), 0)):
            if deadline is not None and time.monotonic() >= deadline:
                raise socket.timeout()

    def _deliver_next(self, timeout: float | None) -> bool:
        call = self.bell().wait(timeout)
        # A program that was paused must not begin with messages that others have by now.
        self._check()
        if call:
            call()
        return call is not None

    def _check(self) -> None:
        for channel in [*self.channels]:
            channel.check()
