"""Drains, stops and renewed certificates lose no answer. With KAHUNA_FULL, the cluster goes through ten rolling restarts."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import re
import ssl
import subprocess
import threading
import time
import unittest
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Callable, Iterator

from servers import PATIENCE_SECONDS, Node, end_with_parent, leader_of, start_cluster, wait_for
from libraries_test import is_listening, start_balancer
from messages import etcd_put, etcd_range, original_in_stream, original_set
from resp import OK, QUEUED, Connection, Error
from timing import time_limit
from wire import Http2, ask_http, connect, fields_of, framed, http_request, read_http, to_protobuf

ROUNDS = 10 if "KAHUNA_FULL" in os.environ else 1
PAUSE_SECONDS = 0.02


def probe(node: Node, path: str = "/ready") -> int:
    with contextlib.suppress(OSError):
        return ask_http(node.http_port, http_request("GET", path)).status
    return 0


def commit(client: Connection) -> list[object]:
    """Sends the commands one by one, so that the connection rests between them."""
    return [client.ask("MULTI"), client.ask("SET", "stock", 8), client.ask("EXEC")]


class Drain(unittest.TestCase):
    def test_redis_connections_end_between_transactions_and_before_readiness(self) -> None:
        cluster = self.enterContext(start_cluster(3, are_elections_slow=True))
        leader = leader_of(cluster)
        node = next(one for one in cluster.nodes if one is not leader)
        idle, watching = (self.enterContext(Connection(node.redis_port)) for _ in range(2))
        self.assertEqual([idle.ask("SET", "stock", 9), watching.ask("WATCH", "stock")], [OK, OK])
        with ThreadPoolExecutor() as pool:
            drained = pool.submit(cluster.run, "cluster", "drain", node.name, "wait", "1m")
            self.assertEqual(idle.read_until_closed(), [])
            self.assertEqual(probe(node), 200)
            self.assertFalse(is_listening(node.redis_port))
            self.assertEqual(commit(watching), [OK, QUEUED, [OK]])
            self.assertEqual(watching.read_until_closed(), [])
            drained.result()
        wait_for("the node to be unready", lambda: probe(node, "/ready?haproxy") == 503)
        self.assertEqual(ask_http(node.http_port, http_request("PUT", "/v1/keys/k", b"v")).status, 200)

        for one in cluster.nodes:
            one.end()
        node.start()
        wait_for("the node to answer", lambda: probe(node) == 503)
        self.assertEqual(probe(node, "/ready?haproxy"), 404)


class SlowReaders(unittest.TestCase):
    """Each client reads only after its connection has been dismissed."""

    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster(3, are_elections_slow=True))
        leader = leader_of(self.cluster)
        self.node = next(one for one in self.cluster.nodes if one is not leader)
        self.client, self.idle = (self.enterContext(Connection(self.node.redis_port)) for _ in range(2))
        self.value = b"v" * 400_000
        self.assertEqual(self.idle.ask("SET", "large", self.value), OK)

    def drain(self) -> None:
        self.cluster.run("cluster", "drain", self.node.name, "wait", "1m")
        self.assertEqual(self.idle.read_until_closed(), [])
        time.sleep(0.5)

    def test_commands_that_wait_behind_unread_replies_are_answered(self) -> None:
        self.client.send([["GET", "large"]] * 40)
        time.sleep(1)
        self.client.send([["INCR", "count"]] * 3)
        self.drain()
        self.assertEqual(self.client.read_until_closed()[40:], [1, 2, 3])

    def test_a_late_command_destroys_no_reply(self) -> None:
        self.client.send([["GET", "large"], ["INCR", "count"]])
        wait_for("the write", lambda: self.idle.ask("GET", "count") == b"1")
        self.drain()
        time.sleep(1.5)  # A node waits a second for its client to close the connection.
        with contextlib.suppress(ConnectionError):
            self.client.send([["PING"]])
        self.assertEqual(self.client.read_until_closed()[1:2], [1])

    def flood_subscriber(self) -> None:
        self.assertEqual(self.client.ask("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
        for _ in range(20):
            self.assertEqual(self.idle.ask("PUBLISH", "news", self.value), 1)

    def test_a_subscriber_gets_whole_messages(self) -> None:
        self.flood_subscriber()
        self.drain()
        with self.assertRaisesRegex(ConnectionError, "closed the connection$"):
            while True:
                self.assertTrue(self.client.read() == [b"message", b"news", self.value])

    def test_a_subscriber_that_never_reads_holds_up_no_stop(self) -> None:
        self.flood_subscriber()
        self.node.process.terminate()
        self.assertEqual(self.node.process.wait(time_limit(5)), 0)


class Renewal(unittest.TestCase):
    def test_a_transaction_ends_before_its_connection(self) -> None:
        cluster = self.enterContext(start_cluster(is_secured=True))
        certificates = cluster.folder / "certs/admin"
        context = ssl.create_default_context(cafile=certificates / "ca.crt")
        context.load_cert_chain(certificates / "tls.crt", certificates / "tls.key")
        idle, watching, forgotten = (
            self.enterContext(Connection(context.wrap_socket(connect(cluster.nodes[0].redis_port), server_hostname="127.0.0.1")))
            for _ in range(3))
        self.assertEqual([idle.ask("SET", "stock", 9), watching.ask("WATCH", "stock"), forgotten.ask("MULTI")], [OK] * 3)
        cluster.make_certificate("node", "n1")
        self.assertEqual(idle.read_until_closed(), [])
        self.assertEqual(commit(watching), [OK, QUEUED, [OK]])
        # A transaction that never ends does not keep its client from being authenticated again.
        self.assertEqual([watching.read_until_closed(), forgotten.read_until_closed()], [[], []])


class RollingRestarts(unittest.TestCase):
    """Redis clients use config/haproxy.cfg. The callers of the other ports stay with one node each, and repeat no request."""

    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster(3, are_elections_slow=True))
        self.port = start_balancer(self, self.cluster, self.cluster.nodes)
        self.is_over = threading.Event()
        self.answered: dict[str, int] = {}  # writes, by the name of their load
        self.keys: set[str] = set()  # whose writes were answered

    def steps(self, pause: float = PAUSE_SECONDS) -> Iterator[int]:
        return itertools.takewhile(lambda _: not self.is_over.wait(pause), itertools.count())

    def count(self, name: str, reply: object) -> None:
        self.answered[name] += isinstance(reply, int)

    def increment(self, name: str) -> None:
        with Connection(self.port) as client:
            for _ in self.steps(PAUSE_SECONDS / 4):
                self.count(name, client.ask("INCR", name))

    def increment_once(self, name: str) -> None:
        with Connection(self.port) as client:
            self.count(name, client.ask("INCR", name))

    def increment_in_pipelines(self, name: str) -> None:
        """The next commands are always on their way."""
        with Connection(self.port) as client:
            with contextlib.suppress(ConnectionError):
                client.send([["INCR", name]] * 5)
                for _ in self.steps():
                    client.send([["INCR", name]] * 5)
                    for _ in range(5):
                        self.count(name, client.read())
                client.send([["QUIT"]])
            for reply in client.read_until_closed():
                self.count(name, reply)

    def increment_under_watch(self, name: str) -> None:
        with Connection(self.port) as client:
            for _ in self.steps():
                began = time.monotonic()
                if isinstance(client.ask("WATCH", name), Error):
                    return
                try:
                    self.is_over.wait(PAUSE_SECONDS)
                    replies = client.ask_all([["MULTI"], ["INCR", name], ["EXEC"]])[-1]
                except ConnectionError:
                    # On a busy machine, the transaction may outlast the two seconds that a stop leaves it.
                    self.assertGreater(time.monotonic() - began, 1.5, "a connection has ended under WATCH")
                    return
                self.count(name, replies[0] if isinstance(replies, list) else None)

    def new_key(self, name: str) -> str:
        return f"{name}/{next(self.numbers)}"

    def note(self, name: str, key: str) -> None:
        self.keys.add(key)
        self.answered[name] += 1

    def put_by_http(self, name: str, node: Node) -> None:
        with connect(node.http_port) as connection:
            for _ in self.steps(3 * PAUSE_SECONDS):
                connection.sendall(http_request("PUT", f"/v1/keys/{(key := self.new_key(name))}", b"v"))
                if read_http(connection).status == 200:
                    self.note(name, key)

    def put_by_etcd(self, name: str, node: Node) -> None:
        with Http2(node.http_port) as grpc:
            for _ in self.steps(3 * PAUSE_SECONDS):
                put = etcd_put(key := self.new_key(name))
                if grpc.call(put.grpc_path, framed(to_protobuf(put.message))).status == 0:
                    self.note(name, key)
                if grpc.goaway or grpc.is_closed:
                    return

    def set_in_stream(self, name: str, node: Node) -> None:
        """An item is always under way, so that the end of the stream meets one."""
        keys: list[str] = []
        with Http2(node.http_port) as grpc:
            stream = grpc.begin(original_in_stream(3, original_set("", b"")).grpc_path)
            reply = grpc.replies[stream]
            while not reply.is_over:
                if not self.is_over.is_set() and grpc.goaway is None:
                    keys.append(self.new_key(name))
                    item = {**original_in_stream(3, original_set(keys[-1], b"v")).message, (2, "requestId"): len(keys)}
                    grpc.send(stream, framed(to_protobuf(item)), is_last=False)
                elif grpc.goaway is None:
                    return
                while not reply.is_over and not any(reply.messages()):
                    grpc.receive()
                for message in reply.messages():
                    self.note(name, keys[fields_of(message)[2][0] - 1])
                    del reply.body[:5 + len(message)]
                if node is not self.restarting:
                    self.is_over.wait(3 * PAUSE_SECONDS)

    def keep_up(self, load: Callable[..., None], name: str, *arguments: Node) -> None:
        for _ in self.steps():
            with contextlib.suppress(ConnectionError):
                load(name, *arguments)

    def wait_for_answers(self, running: list[Future[None]]) -> None:
        before = dict(self.answered)

        def have_gone_on() -> bool:
            for work in running:
                if work.done():
                    work.result()
            return all(self.answered[name] > count for name, count in before.items())

        wait_for("all loads to go on", have_gone_on)

    def restart(self, node: Node) -> None:
        self.cluster.run("cluster", "drain", node.name, "wait", "1m")
        self.restarting: Node | None = node
        node.process.terminate()
        self.assertEqual(node.process.wait(PATIENCE_SECONDS), 0)
        self.restarting = None
        node.start()

    def test_no_write_is_applied_without_its_answer_and_no_watch_ends(self) -> None:
        self.numbers, self.restarting = itertools.count(), None
        counters = {f"counter{number}": load for number, load in enumerate(
            [self.increment, self.increment_in_pipelines, self.increment_under_watch] * 3 + [self.increment_once])}
        writers = {f"written/{load.__name__}-{node.name}": (load, node)
                   for load in (self.put_by_http, self.put_by_etcd, self.set_in_stream) for node in self.cluster.nodes}
        self.answered = dict.fromkeys([*counters, *writers], 0)
        changes = self.cluster.folder / "changes"
        watch = self.enterContext(subprocess.Popen(
            [*self.cluster.command("kahuna-cli"), "--format", "json", "--timeout", "60s", "-e", "watch by prefix written/ state"],
            stdin=subprocess.DEVNULL, stdout=self.enterContext(changes.open("w")), preexec_fn=end_with_parent))
        self.addCleanup(watch.kill)

        with ThreadPoolExecutor(len(self.answered)) as pool, contextlib.ExitStack() as stack:
            stack.callback(self.is_over.set)
            running = [pool.submit(self.keep_up, load, name) for name, load in counters.items()]
            running += [pool.submit(self.keep_up, load, name, node) for name, (load, node) in writers.items()]
            self.wait_for_answers(running)
            for _ in range(ROUNDS):
                for node in self.cluster.nodes:
                    self.restart(node)
                self.wait_for_answers(running)
        for work in running:
            work.result()
        print(f"{sum(self.answered.values())} answered writes in {ROUNDS} rolling restarts")

        with Connection(self.cluster.nodes[0].redis_port) as client:
            self.assertEqual({name: int(client.ask("GET", name)) for name in counters}, {name: self.answered[name] for name in counters})
        self.assertEqual(self.applied_keys(), self.keys)

        def watched_keys() -> list[str]:
            self.assertIsNone(watch.poll(), "the watch has ended")
            return sorted(change["key"] for change in map(json.loads, changes.read_text().split("\n")[:-1]) if "key" in change)

        expected = sorted(key for key in self.keys if "etcd" not in key)
        wait_for("the watch to report all writes", lambda: len(watched_keys()) >= len(expected))
        self.assertEqual(watched_keys(), expected)

    def applied_keys(self) -> set[str]:
        listed = self.cluster.run("--format", "json", "-e", "scan by prefix written/")
        everything = etcd_range("written/", True)
        with Http2(self.cluster.nodes[0].http_port) as grpc:
            (found,) = grpc.call(everything.grpc_path, framed(to_protobuf(everything.message))).messages()
        return {*re.findall(r'"key":"([^"]*)"', listed), *(fields_of(pair)[1][0].decode() for pair in fields_of(found)[2])}


if __name__ == "__main__":
    unittest.main()
