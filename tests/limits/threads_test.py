"""Checks a node with the threads of a machine with 16 cores: they share the work, and the node's limits and state stay one."""

from __future__ import annotations

import hashlib
import json
import os
import socket
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from unittest import mock

import messages as m
from callers import CALLERS, Http, Native, OriginalRest, Redis, succeeds
from nodes import MIB, PATIENCE_SECONDS, Cluster, Node, program, wait_for
from timing import ASSERTS_TIMES
from wire import connect, http_request, read_http

sys.path.append(str(Path(__file__).resolve().parents[1] / "clients"))
from sockets import files_of  # noqa: E402

THREADS = 8


def wakeups(node: Node, name: str) -> list[int]:
    """How often each thread of this name has run."""
    return [int((task / "schedstat").read_text().split()[2]) for task in sorted(Path(f"/proc/{node.process.pid}/task").iterdir())
            if (task / "comm").read_text().strip() == name]


def sockets_between(node: Node, peer: Node) -> int:
    """The kernel's table has the sockets of other tests too, and repeats rows if it changes while it is read."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    dialed = {f"socket:[{row[9]}]" for row in rows if row[2] == f"0100007F:{peer.port:04X}" and row[3] == "01"}
    return len(dialed & files_of(node.process.pid))


def is_sanitized() -> bool:
    asking = {"ASAN_OPTIONS": "help=1", "TSAN_OPTIONS": "help=1"}
    return b"Sanitizer" in subprocess.run([program("kahuna-node"), "--version"], env=asking, capture_output=True).stderr


class Threads(unittest.TestCase):
    """Connections that follow each other get different threads."""

    def start(self, count: int = 1, threads: int = THREADS, **further: object) -> Cluster:
        # The memory is for ThreadSanitizer.
        cluster = Cluster(count, ["--partitions", "2", "--partition-threads", str(threads), "--election-timeout", "1s"],
                          memory=4096 * MIB, **further)
        self.addCleanup(cluster.end)
        return cluster

    def test_the_http_port_has_no_socket_to_its_node(self) -> None:
        for threads in (0, THREADS):
            cluster = self.start(threads=threads, is_secured=True)
            succeeds(Http(cluster, "ann", cluster.add_user("ann")).set("k"))
            self.assertEqual(sockets_between(cluster.nodes[0], cluster.nodes[0]), 0)

    def test_each_connection_thread_serves_clients_with_tls(self) -> None:
        cluster = self.start(is_secured=True)
        before, operations = wakeups(cluster.nodes[0], "connections"), 0
        # A run lasts for a time, so a busy machine needs several.
        while operations < 100 * THREADS:
            done = subprocess.run([*cluster.command("kahuna-bench"), "--workload", "mixed", "--key-space", "1000", "--duration", "1",
                                   "--concurrency", str(THREADS), "--connections", str(THREADS), "--format", "json"],
                                  check=True, capture_output=True)
            operations += sum(kind["count"] for kind in json.loads(done.stdout)["operations"])
        self.assertEqual([now - then > 20 for now, then in zip(wakeups(cluster.nodes[0], "connections"), before)], [True] * THREADS)

    def test_each_http_thread_gets_a_connection(self) -> None:
        node = self.start().nodes[0]
        with ExitStack() as stack:
            for _ in range(2 * THREADS):
                connection = stack.enter_context(connect(node.http_port))
                connection.sendall(http_request("PUT", "/v1/keys/k", b"v"))
                self.assertEqual(read_http(connection).status, 200)
        self.assertEqual(node.metric('kahuna_connections{role="client"}'), THREADS)

    def test_wrong_passwords_count_for_the_node(self) -> None:
        cluster = self.start(is_secured=True)
        for user, failures in (("ann", 9), ("bob", 10)):
            password = "the right password"
            subprocess.run([*cluster.command("kahuna-cli"), "user", "add", user, "with", "password"], input=password + "\n", text=True,
                           stdout=subprocess.DEVNULL, check=True)
            for number in range(failures):
                self.assertFalse(Http(cluster).log_in(user, f"wrong password {number}").is_ok)
            self.assertEqual(Http(cluster).log_in(user, password).is_ok, failures < 10)

    def test_a_revoked_right_ends_on_all_threads(self) -> None:
        cluster = self.start(is_secured=True)
        ann = Http(cluster, "ann", cluster.add_user("ann"))
        for _ in range(2 * THREADS):
            succeeds(ann.set("k"))
        cluster.run("-e", "revoke write on all keys from ann")
        for _ in range(2 * THREADS):
            self.assertIn("permission_denied", ann.set("k").text)

    def test_transactions_of_the_original_continue_on_other_threads(self) -> None:
        cluster = self.start()

        def transact(key: str) -> None:
            ask = OriginalRest(cluster).begin()
            succeeds(ask(m.original_set(key, b"v")))
            for _ in range(THREADS):
                self.assertIn('"value":"dg=="', succeeds(ask(m.original_get(key))).text)
            succeeds(ask(m.original_rollback()))

        with ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(transact, (f"k{number}" for number in range(32))))

    def test_a_script_that_one_connection_has_run_is_known_to_all(self) -> None:
        cluster = self.start(has_redis=True)
        for command in [("EVAL", "return 7"), *[("EVALSHA", hashlib.sha1(b"return 7").hexdigest())] * THREADS]:
            with closing(Redis(cluster)) as caller:
                succeeds(caller.ask(*command, "0"))

    def test_threads_and_logins_stay_within_few_open_files(self) -> None:
        cluster = self.start(2, is_secured=True, open_files=256)
        self.assertEqual(len(wakeups(cluster.nodes[0], "http")), 2)
        head = Http(cluster, "ann", cluster.add_user("ann")).head
        cluster.run("cluster", "transfer-leader", "0", "n2")
        # Each address is a login of its own.
        for number in range(1, 250):
            source = (f"127.0.1.{number}", 0)
            with socket.create_connection(("127.0.0.1", cluster.nodes[0].http_port), PATIENCE_SECONDS, source) as connection:
                connection.sendall(http_request("PUT", f"/v1/keys/k{number}?timeout=60s", b"v", head))
                self.assertEqual(read_http(connection).status, 200)
        self.assertIn(sockets_between(*cluster.nodes), range(1, 256 // 32 + 2))

    def test_a_node_stops_while_all_interfaces_are_busy(self) -> None:
        # Every stop must be orderly. On a busy machine one may exceed the usual limit of four seconds, but not each.
        tries = 1 if ASSERTS_TIMES or is_sanitized() else 3
        self.assertTrue(any(self.stop_a_busy_node() < 4 for _ in range(tries)), "the stop took too long")

    def stop_a_busy_node(self) -> float:
        """Returns how many seconds that took."""
        # A stop that is only slow then ends in order, and one that hangs does not.
        with mock.patch.dict(os.environ, KAHUNA_TEST_STOP_SECONDS="20"):
            cluster = self.start(has_redis=True)
        node, has_ended = cluster.nodes[0], threading.Event()

        def keep_busy(kind) -> None:
            while not has_ended.is_set():
                with suppress(Exception), closing(kind(cluster)) as caller:
                    caller.set("k")
                    if hasattr(caller, "begin"):
                        caller.begin()(m.original_get("other"))

        load = [*cluster.command("kahuna-bench"), "--workload", "set", "--rate", "100", "--connections", str(THREADS), "--duration", "60"]
        with ThreadPoolExecutor(2 * len(CALLERS)) as pool, subprocess.Popen(load, stderr=subprocess.DEVNULL) as native:
            try:
                pool.map(keep_busy, [kind for kind in CALLERS if kind is not Native] * 2)
                wait_for("some load", lambda: node.metric("kahuna_operations_total") > 500)
                began = time.monotonic()
                node.process.terminate()
                self.assertEqual(node.process.wait(PATIENCE_SECONDS), 0)
                seconds = time.monotonic() - began
            finally:
                has_ended.set()
                native.kill()
        self.assertNotIn("the stop took too long", node.log.read_text())
        return seconds


if __name__ == "__main__":
    unittest.main()
