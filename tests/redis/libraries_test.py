"""Runs the libraries of web frameworks against three nodes. scripts/redis-clients installs them, and starts this program.

A site has three pages: /login/NAME, /logout, and /visit, which counts the visits in the session, and answers "NAME COUNT" or "nobody".
"""

from __future__ import annotations

import contextlib
import os
import socket
import subprocess
import sys
import threading
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from servers import PATIENCE_SECONDS, end_with_parent, leader_of, start_cluster, wait_for
from cluster import free_ports
from resp import OK, Connection

PROGRAMS = Path(__file__).resolve().parent / "libraries"
USERS = 20


class WithCluster(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster(3))
        self.leader = leader_of(self.cluster)
        self.follower = next(node for node in self.cluster.nodes if node is not self.leader)
        self.port = free_ports(1)[0]

    def start(self, interpreter: str, name: str, *arguments: str) -> subprocess.Popen:
        environment = {**os.environ, "REDIS_URL": f"redis://127.0.0.1:{self.follower.redis_port}/1", "PORT": str(self.port)}
        with open(self.cluster.folder / "output", "wb") as output:
            process = self.enterContext(subprocess.Popen([interpreter, PROGRAMS / name, *arguments], cwd=self.cluster.folder,
                                                         env=environment, stdout=output, stderr=output, preexec_fn=end_with_parent))
        self.addCleanup(process.kill)
        return process

    def output(self) -> str:
        return (self.cluster.folder / "output").read_text()


class Libraries(WithCluster):
    def passes(self, *command: str) -> None:
        self.assertEqual(self.start(*command).wait(PATIENCE_SECONDS), 0, self.output())

    def test_npm(self) -> None:
        self.passes("node", "npm_libraries.cjs")

    def test_python(self) -> None:
        self.passes(sys.executable, "python_libraries.py")

    def test_ruby(self) -> None:
        self.passes("ruby", "ruby_libraries.rb")

    def test_laravel_with_phpredis(self) -> None:
        self.passes("php", "laravel.php", "phpredis")

    def test_laravel_with_predis(self) -> None:
        self.passes("php", "laravel.php", "predis")


class Imitations(WithCluster):
    """The commands of libraries that neither Debian 12 nor npm has. The scripts are not theirs, but make the same calls."""

    def setUp(self) -> None:
        super().setUp()
        self.client = self.enterContext(Connection(self.follower.redis_port))
        self.in_an_hour = int(time.time() + 3600) * 1000

    def test_own_backend_of_django(self) -> None:
        self.assertEqual(self.client.ask_all([["MULTI"], ["MSET", ":1:a", 1, ":1:b", 2], ["EXPIRE", ":1:a", 300], ["EXEC"]])[-1], [OK, 1])
        self.assertEqual(self.client.ask_all([["SET", ":1:a", 5, "EX", 300, "NX"], ["PERSIST", ":1:a"], ["INCRBY", ":1:b", 3], ["FLUSHDB"],
                                              ["EXISTS", ":1:a", ":1:b"]]), [None, 1, 5, OK, 0])

    def test_spring_session(self) -> None:
        old, new, fields = "spring:session:sessions:1", "spring:session:sessions:2", [b"sessionAttr:user", b"\xac\xed\0\x05t\0\x03ann"]
        self.assertEqual(self.client.ask_all([["HMSET", old, *fields], ["PEXPIREAT", old, self.in_an_hour], ["RENAME", old, new],
                                              ["EXISTS", old], ["HGETALL", new]]), [OK, 1, OK, 0, fields])
        self.assertGreater(self.client.ask("TTL", new), 3000)
        self.assertEqual(self.client.ask_all([["DEL", new], ["HGETALL", new]]), [1, []])

    def test_scs_and_redsync(self) -> None:
        self.assertEqual(self.client.ask_all([["MULTI"], ["SET", "s", "v"], ["PEXPIREAT", "s", self.in_an_hour], ["EXEC"]])[-1], [OK, 1])
        self.assertEqual(self.client.ask_all([["SET", "mutex", owner, "NX", "PX", 60_000] for owner in "ab"]), [OK, None])
        extend = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2]) or 0"
        self.assertEqual(self.client.ask_all([["EVAL", extend, 1, "mutex", owner, 60_000] for owner in "ab"]), [1, 0])

    def test_redis_rate(self) -> None:
        allow = """redis.replicate_commands()
                   local clock = redis.call('TIME')
                   local now = clock[1] + clock[2] / 1e6
                   local busy_until = math.max(tonumber(redis.call('GET', KEYS[1]) or 0), now) + ARGV[1] / ARGV[2]
                   if busy_until - now > ARGV[1] + 1 then return {0, tostring(busy_until - now)} end
                   redis.call('SET', KEYS[1], busy_until, 'EX', math.ceil(busy_until - now))
                   return {1, tostring(busy_until - now)}"""
        replies = self.client.ask_all([["EVAL", allow, 1, "rate:ann", 3600, 2]] * 3)
        self.assertEqual([(is_allowed, round(float(seconds), -2)) for is_allowed, seconds in replies], [(1, 1800), (1, 3600), (0, 5400)])


class Sites(WithCluster):
    def keeps_its_users(self, *command: str) -> None:
        site, is_over, visits = self.start(*command), threading.Event(), [0] * USERS
        browsers = [urllib.request.build_opener(urllib.request.HTTPCookieProcessor()) for _ in visits]

        def is_listening() -> bool:
            self.assertIsNone(site.poll(), self.output())
            with socket.socket() as trial:
                return trial.connect_ex(("127.0.0.1", self.port)) == 0

        def page(user: int, path: str) -> str:
            with browsers[user].open(f"http://127.0.0.1:{self.port}/{path}", timeout=PATIENCE_SECONDS) as answer:
                return answer.read().decode()

        def browse(user: int) -> None:
            while not is_over.wait(0.02):
                self.assertEqual(page(user, "visit"), f"user{user} {visits[user] + 1}")
                visits[user] += 1

        def wait_for_visits() -> None:
            goal = max(visits) + 10
            wait_for("all users to go on", lambda: min(visits) >= goal or any(user.done() for user in browsing))

        wait_for("the site", is_listening)
        for user in range(USERS):
            self.assertEqual(page(user, f"login/user{user}"), "welcome")
        with ThreadPoolExecutor(USERS) as pool, contextlib.ExitStack() as stack:
            stack.callback(is_over.set)
            browsing = [pool.submit(browse, user) for user in range(USERS)]
            wait_for_visits()
            self.assertIs(leader_of(self.cluster), self.leader)
            self.leader.end()
            wait_for_visits()
        for user in browsing:
            user.result()
        self.assertEqual([page(0, "logout"), page(0, "visit")], ["goodbye", "nobody"])

    def test_django_while_the_leader_is_killed(self) -> None:
        self.keeps_its_users(sys.executable, "django_site.py")

    def test_express_while_the_leader_is_killed(self) -> None:
        self.keeps_its_users("node", "express_site.cjs")


if __name__ == "__main__":
    unittest.main()
