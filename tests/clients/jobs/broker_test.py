"""The transport as kombu's consumers and producers see it, and the result backend without workers."""

import contextlib
import json
import os
import pickle
import re
import socket
import time
import unittest
from collections import Counter
from types import SimpleNamespace
from unittest import mock

import kombu
from kombu.exceptions import OperationalError

import kahuna
import secured_test
from scripted_proxy import LOSE_ANSWER, Proxy, Request, always, refusal
from support import PATIENCE, despite_standstills, eventually, in_child, nodes
from tasks import make_app

IS_FULL = bool(os.environ.get("KAHUNA_FULL"))


class Case(unittest.TestCase):
    def setUp(self):
        self.prefix = self.id()
        self.db = kahuna.connect(nodes.addresses, timeout=PATIENCE)
        self.addCleanup(self.db.close)

    def url(self, address=None):
        return f"{(address or nodes.addresses[0]).replace('http', 'kahuna')}/{self.prefix}"

    def connect(self, proxy=None, **options):
        options = {"timeout": PATIENCE, "session_ttl": 600, "retry_timeout": 120, "discover": False, **options}
        connection = kombu.Connection(self.url(proxy and proxy.address), transport_options=options)
        self.addCleanup(connection.close)
        return connection

    def proxy(self):
        proxy = Proxy(nodes.addresses[0])
        self.addCleanup(proxy.end)
        return proxy

    def keys(self):
        return [entry.key for entry in self.db.list(prefix=self.prefix + "/")]


def send(connection, *bodies, queue="q", **options):
    for body in bodies:
        connection.Producer().publish(body, routing_key=queue, **options)


def consume(connection, *queues, prefetch=0):
    """Returns the list to which drain_events() adds the messages."""
    messages = []
    queues = [kombu.Queue(queue) if isinstance(queue, str) else queue for queue in queues or ["q"]]
    connection.Consumer(queues, on_message=messages.append, prefetch_count=prefetch).consume()
    return messages


def receive(connection, messages):
    connection.drain_events(timeout=2 * PATIENCE)
    return messages.pop()


def size(connection, queue="q"):
    return connection.default_channel.queue_declare(queue, passive=True).message_count


def get_all(connection, queue="q"):
    return [message.payload for message in iter(lambda: connection.default_channel.basic_get(queue, no_ack=True), None)]


def anew(request):
    """Returns a copy that the cluster does not recognize as a retry."""
    head = {name: value for name, value in request.head.items() if name != "Kahuna-Request"}
    return Request(request.method, re.sub(r"timeout=\d+", "timeout=30000", request.target), head, request.body)


class Queues(Case):
    def test_messages_come_by_priority_and_then_in_order_and_returned_ones_first(self):
        connection = self.connect()
        for body, priority in ("e", 9), ("c", 5), ("a", 0), ("d", 5), ("b", 0):
            send(connection, body, priority=priority)
        self.assertEqual(size(connection), 5)
        first = connection.default_channel.basic_get("q")
        self.assertEqual((first.payload, first.delivery_info["redelivered"], size(connection)), ("a", False, 4))
        first.requeue()
        again = connection.default_channel.basic_get("q")
        self.assertEqual((again.payload, again.delivery_info["redelivered"]), ("a", True))
        again.reject()
        self.assertEqual(get_all(connection), ["b", "c", "d", "e"])
        connection.close()
        self.assertEqual(self.keys(), [])

    def test_a_message_from_a_slow_clock_is_not_left_behind(self):
        connection = self.connect()
        send(connection, "a", "b")
        self.assertEqual(connection.default_channel.basic_get("q", no_ack=True).payload, "a")
        with mock.patch("time.time_ns", lambda: 1), mock.patch("kahuna.celery._queue._last_time", 0):
            send(connection, "early")
        self.assertEqual(get_all(connection), ["early", "b"])

    def test_a_purge_counts_and_spares_taken_messages_and_other_queues(self):
        connection = self.connect()
        send(connection, *range(40))
        send(connection, "low", priority=3)
        send(connection, "other", queue="q/x")
        taken = connection.default_channel.basic_get("q")
        self.assertEqual((connection.default_channel.queue_purge("q"), size(connection)), (40, 0))
        taken.requeue()
        self.assertEqual((get_all(connection), get_all(connection, "q/x")), ([0], ["other"]))

    def test_queues_share_the_prefetch_and_closing_returns_what_is_not_acknowledged(self):
        producer, connection = self.connect(), self.connect()
        send(producer, 1, 2, 3, queue="a")
        send(producer, 4, 5, 6, queue="b")
        messages = consume(connection, "a", "b", prefetch=2)
        first, _ = receive(connection, messages), receive(connection, messages)
        self.assertRaises(socket.timeout, connection.drain_events, timeout=0.2)
        self.assertEqual(size(producer, "a") + size(producer, "b"), 4)
        first.ack()
        receive(connection, messages)
        connection.close()
        self.assertEqual(sorted([first.payload, *get_all(producer, "a"), *get_all(producer, "b")]), [1, 2, 3, 4, 5, 6])

    def test_large_messages_pass_and_too_large_ones_are_refused(self):
        connection = self.connect()
        bodies = [letter * 750 * 1024 for letter in "abc"]
        send(connection, *bodies)
        self.assertRaises(kahuna.InvalidArgument, send, connection, "x" * 2 ** 20, retry=True)
        messages = consume(connection)
        self.assertTrue([receive(connection, messages).payload for _ in bodies] == bodies)

    def test_exchanges_route_and_temporary_bindings_end_with_their_channel(self):
        producer, connection = self.connect(), self.connect()
        topic, fanout = kombu.Exchange("t", "topic"), kombu.Exchange("f", "fanout")
        for name, exchange, key in ("orders", topic, "order.*"), ("all", topic, "#"), ("copy", fanout, ""):
            kombu.Queue(name, exchange, key)(connection).declare()
        messages = consume(connection, kombu.Queue("temporary", fanout, auto_delete=True))
        for exchange, key in (topic, "order.new"), (topic, "user.new"), (fanout, "any"):
            send(producer, key, queue=key, exchange=exchange, declare=[exchange])
        self.assertEqual(receive(connection, messages).payload, "any")
        connection.close()
        send(producer, "later", exchange=fanout)
        got = [get_all(producer, name) for name in ("orders", "all", "copy")]
        self.assertEqual(got, [["order.new"], ["order.new", "user.new"], ["any", "later"]])
        head_and_message = self.db.list(prefix=f"{self.prefix}/queues/temporary")
        self.assertEqual([bool(entry.expires) for entry in head_and_message], [True, True])

    def test_a_producer_need_not_declare_the_exchange(self):
        connection = self.connect()
        kombu.Queue("q", kombu.Exchange("t", "topic"), "order.*")(connection).declare()
        kombu.Queue("q", kombu.Exchange("f", "fanout"))(connection).declare()
        for exchange, key in ("t", "order.new"), ("t", "user.new"), ("f", "any"):
            send(self.connect(), key, queue=key, exchange=exchange)
        self.assertEqual(get_all(connection), ["order.new", "any"])

    def test_a_worker_gets_no_commands_for_an_earlier_one_of_its_name(self):
        with make_app(self.url()) as app:
            earlier, later, mailbox = self.connect(), self.connect(), app.control.mailbox.get_queue("w@here")
            consume(earlier, mailbox)
            app.control.shutdown()
            earlier.close()
            messages = consume(later, mailbox)
            app.control.enable_events()
            self.assertEqual(receive(later, messages).payload["method"], "enable_events")

    def test_a_purge_includes_the_messages_of_a_dead_consumer(self):
        connection = self.connect()
        send(connection, "poison")
        connection.default_channel.basic_get("q")
        self.db.delete(next(key for key in self.keys() if key.endswith("-alive")))
        self.assertEqual((self.connect().default_channel.queue_purge("q"), self.keys()), (1, []))

    def test_a_forked_child_leaves_the_messages_of_its_parent_alone(self):
        connection = self.connect()
        send(connection, "parent")
        taken = connection.default_channel.basic_get("q")
        in_child(lambda: (send(connection, "child"), connection.close()))
        self.assertEqual(get_all(connection), ["child"])
        taken.requeue()
        self.assertEqual(get_all(connection), ["parent"])


class Losses(Case):
    def test_each_step_is_applied_once_although_its_answers_are_lost_beyond_the_timeout(self):
        def lose_first_request(request):
            if request.target.startswith("/v1/script") or (request.method == "DELETE" and "taken-" in request.target):
                parameters = json.loads(request.body)["parameters"] if request.body else {"message": request.target.partition("?")[0]}
                step = parameters.get("message") or parameters.get("old0") or ("take", parameters["taken0"])
                return LOSE_ANSWER if lost.setdefault(step, request).identity["number"] == request.identity["number"] else None

        proxy, lost = self.proxy(), {}
        proxy.rule = lose_first_request
        connection = self.connect(proxy, timeout=1).ensure_connection()
        send(connection, "once")
        self.assertEqual(size(connection), 1)
        messages = consume(connection)
        receive(connection, messages).requeue()
        receive(connection, messages).ack()
        self.assertRaises(socket.timeout, connection.drain_events, timeout=0.1)
        # The first writes arrive again, long after they were given up.
        for request in [*lost.values()]:
            proxy.replay(anew(request))
        connection.close()
        self.assertEqual((len(lost), messages, get_all(self.connect())), (5, [], []))

    def test_kombu_does_not_publish_again_after_an_unknown_outcome(self):
        proxy = self.proxy()
        connection = self.connect(proxy, timeout=1, retry_timeout=0).ensure_connection()
        proxy.rule = lambda request: LOSE_ANSWER if request.method == "POST" else None
        self.assertRaisesRegex(OperationalError, "may still be", send, connection, "x", retry=True, retry_policy={"max_retries": 1})
        self.assertLessEqual(len({request.body for request in proxy.requests if request.method == "POST"}), 1)

    def test_a_consumer_that_was_cut_off_loses_its_messages_and_is_told(self):
        proxy, other = self.proxy(), self.connect(session_ttl=6)
        send(other, "held")
        connection = self.connect(proxy, session_ttl=6)
        held = receive(connection, consume(connection, prefetch=1))
        proxy.end()
        again = receive(other, consume(other))
        self.assertEqual((again.payload, again.delivery_info["redelivered"]), ("held", True))
        proxy.heal()
        held.requeue()
        self.assertRaises(kahuna.Lost, connection.drain_events, timeout=PATIENCE)
        connection.close()
        again.ack()
        other.close()
        self.assertEqual(self.keys(), [])

    def test_a_consumer_keeps_its_messages_while_the_disks_are_full(self):
        proxy, producer = self.proxy(), self.connect()
        connection = self.connect(proxy)
        send(producer, "running")
        messages = consume(connection)
        running = receive(connection, messages)
        proxy.rule = always(lambda request: request.target.startswith("/v1/script"), refusal(507, "read_only"))
        with self.assertLogs("kahuna", "WARNING") as log:
            send(producer, "next")
            self.assertRaises(socket.timeout, connection.drain_events, timeout=1)
            eventually(lambda: log.output)
        running.ack()
        proxy.heal()
        receive(connection, messages).ack()
        connection.close()
        self.assertEqual(self.keys(), [])

    def test_control_commands_work_again_after_one_was_cut_off(self):
        proxy = self.proxy()
        with make_app(self.url(proxy.address), discover=False, timeout=2, retry_timeout=0, session_ttl=3) as app:
            proxy.rule = lambda request: proxy.end() if request.target.startswith("/v1/watch") else None
            self.assertRaises((kahuna.KahunaError, OperationalError), app.control.ping, timeout=1)
            eventually(lambda: not self.keys())
            proxy.heal()
            self.assertEqual(despite_standstills(lambda: app.control.ping(timeout=0.1)), [])


class Costs(Case):
    def requests_for_a_message(self, consumers):
        """The sessions are so long that the count does not depend on the machine's speed."""
        proxy, queue, count, served = self.proxy(), f"q{consumers}", 32, Counter()
        producer = self.connect(proxy)
        waiting = {connection: consume(connection, queue, prefetch=4) for connection in [self.connect(proxy) for _ in range(consumers)]}
        watches = lambda: len(proxy.seen(lambda request: request.target.startswith("/v1/watch")))  # noqa: E731

        def serve():
            for connection, messages in waiting.items():
                with contextlib.suppress(socket.timeout):
                    connection.drain_events(timeout=0)
                    messages.pop().ack()
                    served[connection] += 1
                    return True

        eventually(lambda: watches() and sum(1 + lock.waiting for lock in self.db.locks(f"{self.prefix}/queues/{queue}/")) == consumers)
        before = len(proxy.requests)
        for number in range(count):
            begun = watches()
            send(producer, number, queue=queue)
            eventually(serve)
            eventually(lambda: watches() > begun)
        self.assertEqual(len(served), consumers)
        return (len(proxy.requests) - before) / count

    def test_idle_consumers_wait_in_line(self):
        alone, many = self.requests_for_a_message(1), self.requests_for_a_message(16)
        print(f"a message takes {alone:.1f} requests with one consumer, and {many:.1f} with 16")
        self.assertLessEqual(many, 1.5 * alone)

    def test_a_burst_is_shared(self):
        producer, first, second = self.connect(), self.connect(), self.connect()
        send(producer, 0, 0)
        for connection in first, second:
            connection.default_channel.basic_get("q", no_ack=True)
        send(producer, *range(8))
        proxy = self.proxy()
        third = self.connect(proxy)
        receive(third, consume(third, prefetch=8))
        taken = json.loads(proxy.seen(lambda request: b"@taken0" in request.body)[0].body)["parameters"]
        self.assertEqual(len([name for name in taken if name.startswith("taken")]), 3)

    def test_many_messages_return_in_few_requests_and_in_order(self):
        proxy, producer = self.proxy(), self.connect()
        bodies = [*range(70), *(letter * 750 * 1024 for letter in "abc")]
        send(producer, *bodies[40:], priority=1)
        send(producer, *bodies[:40])
        connection = self.connect(proxy)
        messages = consume(connection)
        for _ in bodies:
            receive(connection, messages)
        connection.close()
        self.assertEqual(size(producer), len(bodies))
        self.assertTrue(get_all(producer) == bodies)
        self.assertEqual(len(proxy.seen(lambda request: request.target.startswith("/v1/script") and b"@alive" not in request.body)), 5)

    if IS_FULL:
        def test_a_long_backlog_and_its_deleted_keys_cost_no_more(self):
            def seconds_of_nodes():
                return sum(time.clock_gettime((~process.pid << 3) | 2) for process in nodes._processes)  # their clocks of CPU time

            def cost_of_taking(count):
                before = seconds_of_nodes()
                for _ in range(count):
                    connection.default_channel.basic_get("q", no_ack=True)
                return (seconds_of_nodes() - before) / count

            connection = self.connect()
            send(connection, *range(500))
            short = cost_of_taking(300)
            send(connection, *range(4800))
            long = cost_of_taking(300)
            connection.default_channel.queue_purge("q")
            send(connection, *range(500))
            later = cost_of_taking(300)
            print(f"taking costs the nodes {short * 1000:.1f} ms of 500, {long * 1000:.1f} ms of 5,000, and then {later * 1000:.1f} ms")
            self.assertLess(max(long, later), 1.5 * short)


class Results(Case):
    def test_results_expire_and_a_late_state_does_not_replace_one(self):
        proxy = self.proxy()
        app = make_app(self.url(proxy.address), discover=False)
        app.backend.mark_as_started("t")
        late = proxy.seen(lambda request: request.method == "PUT")[0]
        app.backend.mark_as_done("t", 7)
        proxy.replay(anew(late))
        self.assertEqual(app.AsyncResult("t").get(timeout=PATIENCE), 7)
        self.assertAlmostEqual(self.db.get(self.keys()[0]).expires, time.time() + 86400, delta=600)
        self.assertEqual(pickle.loads(pickle.dumps(app.backend)).get_result("t"), 7)
        app.AsyncResult("t").forget()
        self.assertEqual(self.keys(), [])
        self.assertRaisesRegex(Exception, "has not ended within", app.AsyncResult("t").get, timeout=0.1)

    def test_the_state_retry_does_not_replace_the_result_of_a_quick_next_try(self):
        def succeed_after_first_read(request):
            if len(proxy.requests) == 2:
                make_app(self.url()).backend.mark_as_done("t", 7)

        proxy = self.proxy()
        proxy.rule = succeed_after_first_read
        app = make_app(self.url(proxy.address), discover=False, timeout=PATIENCE)
        app.backend.mark_as_retry("t", ValueError())
        self.assertEqual(app.AsyncResult("t").state, "SUCCESS")

    def begin_chord(self, address=None, **settings):
        app = make_app(self.url(address), discover=False)
        self.addCleanup(app.close)
        app.conf.update(settings)
        app.backend.apply_chord(("g", [app.AsyncResult("a"), app.AsyncResult("b")]), None)
        app.backend.set_chord_size("g", 2)
        return app

    def end_part(self, app, part):
        """Returns the number of times that the body has been sent."""
        app.backend.store_result(part, 1, "SUCCESS")
        body = dict(app.signature("total", task_id="body"))
        app.backend.on_chord_part_return(SimpleNamespace(id=part, group="g", chord=body), "SUCCESS", 1)
        return size(self.connect(), "celery")

    def test_a_part_of_a_chord_that_runs_again_counts_once(self):
        app = self.begin_chord()
        self.assertEqual([self.end_part(app, part) for part in "aabab"], [0, 0, 1, 1, 1])
        self.assertEqual(app.AsyncResult("body").state, "PENDING")

    def test_reading_the_results_of_a_chord_may_take_long(self):
        proxy = self.proxy()
        app = self.begin_chord(proxy.address, result_chord_join_timeout=0.05)
        self.end_part(app, "a")
        proxy.rule = lambda request: time.sleep(0.1)
        self.assertEqual(self.end_part(app, "b"), 1)

    def test_a_chord_that_has_expired_fails(self):
        app = self.begin_chord(result_expires=0.1)
        eventually(lambda: not self.keys())
        app.backend.expires = 600
        with self.assertLogs("kahuna"):
            self.assertEqual([self.end_part(app, part) for part in "ab"], [0, 0])
        self.assertIn("raise result_expires", str(app.AsyncResult("body").result))


class Secured(unittest.TestCase):
    setUpClass = classmethod(secured_test.Secured.setUpClass.__func__)

    def test_a_user_with_rights_on_one_prefix(self):
        def app_of(password, prefix):
            url = self.address.replace("https://", f"kahuna://shop:{password}@") + prefix
            return make_app(f"{url};{url}", ca=self.login["ca"], timeout=PATIENCE)

        secret = self.login["password"]
        with app_of(secret, "/shop/jobs") as app, app.connection() as connection:
            messages = consume(connection, "celery")
            result = app.send_task("add", (1, 2))
            message = receive(connection, messages)
            app.backend.mark_as_done(message.headers["id"], 3)
            message.ack()
            self.assertEqual(result.get(timeout=PATIENCE), 3)
            self.assertEqual(app.control.ping(timeout=0.1), [])
            self.assertNotIn(secret, connection.as_uri() + app.backend.as_uri())
        self.assertRaises(kahuna.PermissionDenied, app_of(secret, "/other").connection().connect)
        self.assertRaises(kahuna.Unauthenticated, app_of("wrong", "/shop").connection().connect)
