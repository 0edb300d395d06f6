"""Errors name their cause, and neither a resolver nor the program's own functions stop the client."""

import asyncio
import json
import socket
import sys
import time
from unittest import mock

import kahuna
from scripted_proxy import Answer, first
from support import PATIENCE, Case, despite_standstills, until

NO_LEADER = Answer(503, json.dumps({"status": "error", "code": "unavailable", "applied": "no", "message": "it has no leader"}).encode())
PAGE = Answer(502)


def anything(request):
    return True


class Causes(Case):
    def test_the_reason_of_a_node_outlasts_later_failures(self):
        def attempt():
            self.proxy.rule = first(anything, NO_LEADER, *[PAGE] * 100)
            self.assertRaisesRegex(kahuna.Unavailable, "^it has no leader; then ", self.proxied(timeout=2).get, self.key())

        despite_standstills(attempt)

    def test_a_node_gives_up_before_the_client_does(self):
        self.proxied(timeout=60).get(self.key())
        self.assertLess(int(self.proxy.requests[0].target.partition("timeout=")[2]), 30_000)

    def test_a_mirror_that_does_not_begin_says_that_a_node_has_waited(self):
        def attempt():
            self.proxy.rule = first(anything, Answer(200, b'{"status":"waiting"}\n'), *[PAGE] * 100)
            self.assertRaisesRegex(kahuna.Unavailable, "have no leader", self.proxied(timeout=2).mirror, self.key())

        despite_standstills(attempt)

    def test_the_last_try_of_a_lock_gets_only_the_time_that_is_left(self):
        async def fail(claim, wait, seconds, *_):
            skipped.append(seconds)
            raise kahuna.Unavailable("it has no leader")

        skipped = []
        with mock.patch("kahuna._locks.Claim.ask", fail), mock.patch("kahuna._locks.now", lambda: sum(skipped)):
            self.assertRaises(kahuna.Unavailable, self.proxied(timeout=5).lock, self.key(), wait=1, expires=1)
        self.assertEqual(skipped, [3, 3])


class Names(Case):
    def test_a_lookup_that_outlasts_a_try_is_made_once(self):
        def slow(host, *arguments, real=socket.getaddrinfo, **options):
            if host == "slow.test":
                lookups.append(host)
                time.sleep(2.5)
            return real("127.0.0.1" if host == "slow.test" else host, *arguments, **options)

        lookups = []
        self.proxy.rule = lambda request: request.head.update({"Host": "127.0.0.1"})
        with mock.patch("socket.getaddrinfo", slow):
            self.assertIsNone(self.connect(self.proxy.address.replace("127.0.0.1", "slow.test"), discover=False).get(self.key()))
        self.assertEqual(lookups, ["slow.test"])


class Callbacks(Case):
    def test_an_exit_in_on_change_stops_the_loop_and_not_the_mirror(self):
        async def later(changes):
            at_once(changes)

        def at_once(changes):
            told.append(changes[0].text)
            if changes[0].text == "exit":
                sys.exit(3)

        async def follow(on_change):
            return await db.mirror(self.key(on_change.__name__), on_change=on_change)

        for on_change in at_once, later:
            told, loop, db = [], asyncio.new_event_loop(), self.aio()
            self.addCleanup(loop.close)
            loop.run_until_complete(follow(on_change))
            self.db.set(self.key(on_change.__name__), "exit")
            timer = loop.call_later(PATIENCE, loop.stop)
            self.assertRaises(SystemExit, loop.run_forever)
            timer.cancel()
            self.db.set(self.key(on_change.__name__), "next")
            with mock.patch("kahuna._mirror.log"):
                loop.run_until_complete(until(lambda: told == ["exit", "next"]))
            loop.run_until_complete(db.close())
            loop.run_until_complete(loop.shutdown_asyncgens())
