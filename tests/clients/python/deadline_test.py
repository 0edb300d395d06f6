"""One deadline covers a whole call, and a node that answers nothing is left."""

import asyncio
import contextlib
import re
import socket
import time
from unittest import mock
from urllib.parse import urlsplit

import kahuna
import kahuna.aio
from scripted_proxy import HOLD, Answer, Proxy, always, first, refusal
from support import PATIENCE, Case, despite_standstills, eventually, in_loop, in_thread, nodes

TIMEOUT = Answer(504, b'{"status":"error","code":"timeout","applied":"unknown","message":"it is late"}')


def anything(request):
    return True


def time_left_at(request):
    """A try gets half of the seconds that its call has left, and the node nine tenths of these."""
    return (int(re.search(r"timeout=(\d+)", request.target)[1]) - 1) / 450


async def is_answered(call, seconds):
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(call, seconds)
        return True
    return False


class Deadlines(Case):
    def test_the_opening_of_the_session_counts(self):
        self.proxy.rule = lambda request: time.sleep(2) if request.method == "POST" else None
        for call in lambda db: db.lock(self.key(), wait=0), lambda db: db.keep(self.key(), "1"):
            self.proxy.requests.clear()
            with call(self.proxied(timeout=30)):
                self.assertLessEqual(time_left_at(self.proxy.seen(lambda request: request.method == "PUT")[0]), 28)

    def test_the_attempts_of_a_transaction_share_its_time(self):
        def body(t):
            t.add(self.key())
            time.sleep(2)

        self.proxy.rule = first(lambda request: request.is_commit, refusal(429, "overloaded"))
        self.proxied(timeout=30).transaction(body, timeout=20)
        self.assertLessEqual(time_left_at(self.proxy.seen(lambda request: request.is_step)[-1]), 20 + 3 - 2)
        self.assertLessEqual(time_left_at(self.proxy.seen(lambda request: request.is_commit)[-1]), 20 + 3 - 4)

    def test_a_transaction_that_was_not_committed_has_no_timeout(self):
        self.proxy.rule = always(anything, TIMEOUT)
        self.assertRaises(kahuna.Unavailable, self.proxied(timeout=2).transaction, lambda t: t.add(self.key()))

    def test_a_failed_lock_asks_for_no_read(self):
        def attempt():
            self.assertRaisesRegex(kahuna.RequestTimeout, "releases it in the background$", db.lock, self.key(), wait=0, expires=1)

        db, self.proxy.rule = self.proxied(timeout=1), always(anything, HOLD)
        despite_standstills(attempt)


class SilentNodes(Case):
    def two_nodes(self, db_of):
        """Returns a client of two proxies, which `self.proxies` lists."""
        self.proxies = [self.proxy, Proxy(nodes.addresses[1])]
        self.addCleanup(self.proxies[1].end)
        return db_of([proxy.address for proxy in self.proxies], timeout=10 * PATIENCE, discover=False)

    def used(self):
        return [proxy for proxy in self.proxies if proxy.requests]

    @contextlib.contextmanager
    def frozen_behind_a_name(self, *further):
        def look_up(host, *arguments, real=socket.getaddrinfo, **options):
            hosts = ["127.0.0.2", *further] if host == "localhost" else [host]
            return [found for one in hosts for found in real(one, *arguments, **options)]

        with socket.create_server(("127.0.0.2", urlsplit(self.proxy.address).port)), mock.patch("socket.getaddrinfo", look_up):
            yield self.proxy.address.replace("127.0.0.1", "localhost")

    async def assert_moves_on(self, db):
        for _ in range(40):
            if await is_answered(db.get(self.key()), 0.4):
                return
        self.fail("the client has stayed at the frozen node")

    @in_loop
    async def test_cancelled_calls_leave_a_frozen_node(self):
        async with self.two_nodes(kahuna.aio.connect) as db:
            await db.get(self.key())
            self.used()[0].rule = always(anything, HOLD)
            await self.assert_moves_on(db)

    @in_loop
    async def test_cancelled_calls_leave_a_frozen_address_of_a_name(self):
        with self.frozen_behind_a_name("127.0.0.1") as address:
            await self.assert_moves_on(kahuna.aio.connect(address, timeout=10 * PATIENCE, discover=False))

    def test_quick_cancellations_do_not_leave_a_node_that_answers(self):
        async def cancel():
            async with self.two_nodes(kahuna.aio.connect) as db:
                for _ in range(15):
                    await db.get(self.key())
                    self.used()[0].rule = always(lambda request: "/slow" in request.target, HOLD)
                    await asyncio.gather(*(is_answered(db.get(self.key("slow")), 0.1) for _ in range(15)))
            self.assertEqual(len(self.used()), 1)

        def attempt():
            self.proxy.requests.clear()
            asyncio.run(cancel())

        despite_standstills(attempt)

    def test_an_error_names_the_address_that_has_failed(self):
        def attempt():
            self.assertRaisesRegex(kahuna.Unavailable, r"^localhost:\d+ \(127\.0\.0\.2\): no ", self.connect(address, timeout=1).get, "k")

        with self.frozen_behind_a_name() as address:
            despite_standstills(attempt)

    def test_a_watch_leaves_soon_after_a_missed_heartbeat(self):
        def attempt():
            self.proxy.heal()
            with self.proxied().watch(key=self.key()) as changes:
                self.proxy.requests.clear()
                self.proxy.is_silent = True
                in_thread(lambda: list(changes))
                eventually(lambda: self.proxy.requests, 20)

        despite_standstills(attempt)
