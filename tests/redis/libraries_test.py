"""Runs the libraries of web frameworks against three nodes. scripts/redis-clients installs them, and starts this program.

A site has three pages: /login/NAME, /logout, and /visit, which counts the visits in the session, and answers "NAME COUNT" or "nobody".
"""

from __future__ import annotations

import contextlib
import csv
import os
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from servers import PATIENCE_SECONDS, SOURCE, Cluster, Node, end_with_parent, leader_of, start_cluster, wait_for
from cluster import free_ports, open_log
from links import Links
from nodes import wait_for_program
from resp import OK, Connection
from timing import ASSERTS_TIMES, time_limit
from wire import connect

PROGRAMS = Path(__file__).resolve().parent / "libraries"
USERS = 20


def is_listening(port: int) -> bool:
    with socket.socket() as trial:
        return trial.connect_ex(("127.0.0.1", port)) == 0


class WithCluster(unittest.TestCase):
    relay = None

    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster(3, relay=self.relay))
        self.leader = leader_of(self.cluster)
        self.follower = next(node for node in self.cluster.nodes if node is not self.leader)
        self.port, self.redis_port = free_ports(1)[0], self.follower.redis_port

    def start(self, interpreter: str, name: str, *arguments: str) -> subprocess.Popen:
        environment = {**os.environ, "REDIS_URL": f"redis://127.0.0.1:{self.redis_port}/1", "PORT": str(self.port),
                       "NODE_PATH": str(SOURCE / "build/redis-clients/node_modules")}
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


class Broadcasts(WithCluster):
    def broadcasts(self, *command: str) -> None:
        urls = [f"redis://127.0.0.1:{node.redis_port}" for node in (self.leader, self.follower)]
        self.assertEqual(self.start(*command, *urls).wait(PATIENCE_SECONDS), 0, self.output())

    def test_socket_io_and_django_channels_reach_a_server_at_another_node(self) -> None:
        self.broadcasts("node", "socket_io.cjs")
        self.broadcasts(sys.executable, "django_channels.py")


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


class WithSite(WithCluster):
    def open_site(self, *command: str) -> None:
        """Starts the site, and logs all users in."""
        site = self.start(*command)
        self.browsers = [urllib.request.build_opener(urllib.request.HTTPCookieProcessor()) for _ in range(USERS)]
        wait_for("the site", lambda: self.assertIsNone(site.poll(), self.output()) or is_listening(self.port))
        for user in range(USERS):
            self.assertEqual(self.page(user, f"login/user{user}"), "welcome")

    def page(self, user: int, path: str) -> str:
        with self.browsers[user].open(f"http://127.0.0.1:{self.port}/{path}", timeout=PATIENCE_SECONDS) as answer:
            return answer.read().decode()


class Sites(WithSite):
    def keeps_its_users(self, *command: str) -> None:
        is_over, visits = threading.Event(), [0] * USERS

        def browse(user: int) -> None:
            while not is_over.wait(0.02):
                self.assertEqual(self.page(user, "visit"), f"user{user} {visits[user] + 1}")
                visits[user] += 1

        def wait_for_visits() -> None:
            goal = max(visits) + 10
            wait_for("all users to go on", lambda: min(visits) >= goal or any(user.done() for user in browsing))

        self.open_site(*command)
        with ThreadPoolExecutor(USERS) as pool, contextlib.ExitStack() as stack:
            stack.callback(is_over.set)
            browsing = [pool.submit(browse, user) for user in range(USERS)]
            wait_for_visits()
            self.assertIs(leader_of(self.cluster), self.leader)
            self.leader.end()
            wait_for_visits()
        for user in browsing:
            user.result()
        self.assertEqual([self.page(0, "logout"), self.page(0, "visit")], ["goodbye", "nobody"])

    def test_django_while_the_leader_is_killed(self) -> None:
        self.keeps_its_users(sys.executable, "django_site.py")

    def test_express_while_the_leader_is_killed(self) -> None:
        self.keeps_its_users("node", "express_site.cjs")


def start_balancer(test: unittest.TestCase, cluster: Cluster, nodes: list[Node], **variables: str) -> int:
    """Runs config/haproxy.cfg with the addresses of these nodes, and returns its port once every node has passed some checks."""
    port, config = free_ports(1)[0], (SOURCE / "config/haproxy.cfg").read_text()
    for number, node in enumerate(nodes, 1):
        config = config.replace(f"n{number}:6379 port 4871", f"127.0.0.1:{node.redis_port} port {node.http_port}")
    # The nodes of a shared machine may answer a check late.
    config += "" if ASSERTS_TIMES else "  timeout check 2s\n"
    (cluster.folder / "haproxy.cfg").write_text(f"global\n  stats socket {cluster.folder}/haproxy.socket\n{config}")
    environment = {"PATH": f"/usr/sbin:{SOURCE}/build/haproxy/usr/sbin", "BIND": f"127.0.0.1:{port}", **variables}
    with open_log(log := cluster.folder / "haproxy.log") as output:
        balancer = test.enterContext(subprocess.Popen(["haproxy", "-f", cluster.folder / "haproxy.cfg"], stdout=output, stderr=output,
                                                      preexec_fn=end_with_parent, env=environment))
    test.addCleanup(balancer.kill)
    wait_for_program("the balancer", lambda: are_all_up(cluster), balancer, log)
    return port


def are_all_up(cluster: Cluster) -> bool:
    """Whether the balancer uses every node, and would give up none before its third failed check."""
    with socket.socket(socket.AF_UNIX) as stats:
        if stats.connect_ex(f"{cluster.folder}/haproxy.socket") != 0:
            return False
        stats.sendall(b"show stat -1 4 -1\n")  # the servers of all proxies
        with stats.makefile() as table:
            return [server["status"] for server in csv.DictReader(table)] == ["UP"] * 6


def tcp_sockets() -> list[str]:
    return Path("/proc/net/tcp").read_text().splitlines()


class BehindBalancer(WithSite):
    """The users take turns, so the site has one connection, and thus one node that it uses."""

    def setUp(self) -> None:
        self.links = self.enterContext(contextlib.closing(Links()))
        self.relay = self.links.relay
        super().setUp()
        # The first connection goes to the first node.
        self.redis_port = start_balancer(self, self.cluster, sorted(self.cluster.nodes, key=lambda node: node is not self.follower))
        self.visits = [0] * USERS

    def connection(self) -> tuple[Node, str]:
        """Returns the node that the site uses, and the address from which the balancer is connected to it."""
        nodes = {f"0100007F:{node.redis_port:04X}": node for node in self.cluster.nodes}
        (only,) = {(nodes[row[2]], row[1]) for row in map(str.split, tcp_sockets()) if row[2] in nodes and row[3] == "01"}
        return only

    def serve_all(self) -> float:
        """Has every user served once, and returns how long that took."""
        began = time.monotonic()
        for user in range(USERS):
            # A visit whose page has failed may have been counted.
            for attempts in range(1, 10 * PATIENCE_SECONDS):
                with contextlib.suppress(urllib.error.HTTPError):
                    name, _, count = self.page(user, "visit").partition(" ")
                    break
                time.sleep(0.1)
            else:
                self.fail(self.output())
            self.assertEqual(name, f"user{user}")
            self.assertIn(int(count) - self.visits[user], range(1, attempts + 1))
            self.visits[user] = int(count)
        return time.monotonic() - began

    def heal(self, node: Node) -> None:
        node.start() if node.process.poll() is not None else node.process.send_signal(signal.SIGCONT)
        wait_for("all nodes to be ready", lambda: all(node.is_ready() for node in self.cluster.nodes))
        wait_for("the balancer to take the node back", lambda: are_all_up(self.cluster))
        self.serve_all()

    def keeps_its_users(self, *command: str) -> None:
        self.open_site(*command)
        before = self.connection()
        self.assertIs(before[0], self.follower)
        self.leader.end()
        self.serve_all()
        self.heal(self.leader)
        # On a shared machine, an election may outlast three checks.
        if ASSERTS_TIMES:
            self.assertEqual(self.connection(), before, "an election has ended the connection to another node")

        def cut_off(node: Node) -> None:
            self.links.cut([link for other in self.cluster.nodes if other is not node for link in ((node, other), (other, node))])

        for name, fault in (("killed", Node.end), ("frozen", Node.pause), ("cut off", cut_off)):
            used, _ = self.connection()
            fault(used)
            seconds = self.serve_all()
            print(f"{name}: all users were served after {seconds:.1f} s")
            self.assertLess(seconds, time_limit(5), name)
            if fault is not cut_off:
                self.heal(used)
        self.assertEqual([self.page(0, "logout"), self.page(0, "visit")], ["goodbye", "nobody"])

    def test_django(self) -> None:
        self.keeps_its_users(sys.executable, "django_site.py")

    def test_express(self) -> None:
        self.keeps_its_users("node", "express_site.cjs")


class SecuredBalancer(unittest.TestCase):
    def test_checks_and_clients_use_tls(self) -> None:
        cluster = self.enterContext(start_cluster(is_secured=True))
        authority = str(cluster.folder / "certs/admin/ca.crt")
        port = start_balancer(self, cluster, cluster.nodes[:1] * 3, CA_FILE=authority)
        with Connection(ssl.create_default_context(cafile=authority).wrap_socket(connect(port), server_hostname="127.0.0.1")) as client:
            self.assertEqual(client.ask_all([["AUTH", "shop", cluster.add_user("shop")], ["INCR", "k"]]), [OK, 1])


if __name__ == "__main__":
    unittest.main()
