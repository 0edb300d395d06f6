"""The Redis port under kills, pauses and cut links. It needs redis-py.

KAHUNA_REDIS_ROUNDS says how often each fault occurs. From the second round on, pauses and cuts may outlast the node's retries.
With KAHUNA_FULL, OneCutLink cuts every link in turn.
"""

from __future__ import annotations

import collections
import contextlib
import itertools
import json
import os
import random
import signal
import subprocess
import threading
import time
import unittest
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Iterator

from servers import Node, end_with_parent, is_late, leader_of, start_cluster, wait_for
from callers import EtcdGrpc, Http, OriginalGrpc
from cluster import use_test_hooks_or_skip
from links import Links
from messages import etcd_watch
from resp import OK, PONG, Connection
from timing import ASSERTS_TIMES, time_limit
from wire import Http2, connect, framed, http_request, to_json, to_protobuf
from workloads import Attempt, Bank, Client, Counters, Locks, Registers, check, check_counter, library_at

ROUNDS = int(os.environ.get("KAHUNA_REDIS_ROUNDS", 1))


class WithLinks(unittest.TestCase):
    planted_bug = ""
    options: list[str] = []

    def setUp(self) -> None:
        if self.planted_bug:
            use_test_hooks_or_skip(self)
        self.links = self.enterContext(contextlib.closing(Links()))
        self.cluster = self.enterContext(start_cluster(3, self.options, relay=self.links.relay, planted_bug=self.planted_bug))

    def client_at(self, node: Node) -> Client:
        return self.enterContext(contextlib.closing(Client(node)))

    def others_than(self, node: Node) -> list[Node]:
        return [other for other in self.cluster.nodes if other is not node]

    @contextlib.contextmanager
    def cut(self, directions: list[tuple[Node, Node]]) -> Iterator[None]:
        self.links.cut(directions)
        try:
            yield
        finally:
            self.links.cut([])

    def lose_answers(self) -> tuple[list[Attempt], list[str]]:
        """Has a follower pass on two writes, and hear nothing more. Returns what its clients saw, and what the checkers say."""
        for trial in range(5):
            leader, counter, register = leader_of(self.cluster), f"counter{trial}", f"register{trial}"
            deaf = self.others_than(leader)[0]
            adder, writer, reader = (self.client_at(node) for node in (deaf, deaf, leader))
            wait_for("the follower", lambda: all(client.ask("SET", "warm", 1).outcome == "applied" for client in (adder, writer)))
            with self.cut([(other, deaf) for other in self.others_than(deaf)]), ThreadPoolExecutor() as pool:
                under_way = [pool.submit(adder.ask, "INCR", counter), pool.submit(writer.ask, "SET", register, 1)]
                addition, write = (one.result() for one in under_way)
            read = reader.ask("MGET", counter, register)
            # On a busy machine the follower may notice the silence first, and pass nothing on.
            if read.outcome == "applied" and None not in read.reply:
                return [addition, write], check_counter([addition], read.reply[0]) + check(
                    "register", writes=[write.record(value=1)], reads=[read.record(value=int(read.reply[1]))])
        self.fail("the writes never reached the leader")


# With these options, a node keeps its clients for longer than it retries their commands.
PATIENT = ["--election-timeout", "2s"]


class Unknown(WithLinks):
    options = PATIENT

    def test_a_lost_answer_closes_the_connection(self) -> None:
        attempts, violations = self.lose_answers()
        self.assertEqual(violations, [])
        self.assertEqual([attempt.outcome for attempt in attempts], ["unknown"] * 2)


class Planted(WithLinks):
    planted_bug = "redis.error_for_unknown_outcome"
    options = PATIENT

    def test_an_error_for_a_lost_answer_is_caught(self) -> None:
        self.assertRegex("\n".join(self.lose_answers()[1]), "counter: 1 numbers are in no answer.*\nregister: .*whose write was refused")


class Stranded(WithLinks):
    def test_a_node_that_is_cut_off_sends_its_clients_away_until_it_is_ready(self) -> None:
        node, *others = self.cluster.nodes
        idle, elsewhere = (self.enterContext(Connection(one.redis_port)) for one in (node, others[0]))
        self.assertEqual([idle.ask("SET", "k", "v"), elsewhere.ask("GET", "k")], [OK, b"v"])
        watch, grpc = etcd_watch("k"), self.enterContext(Http2(node.http_port))
        watching = grpc.begin(watch.grpc_path)
        grpc.send(watching, framed(to_protobuf(watch.message)), is_last=False)
        kept_alive, streaming = (self.enterContext(connect(node.http_port)) for _ in range(2))
        kept_alive.sendall(b"GET /v1/keys/none HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
        streaming.sendall(http_request("POST", watch.json_path, to_json(watch.message)))
        self.assertEqual([one.recv(12) for one in (kept_alive, streaming)], [b"HTTP/1.1 404", b"HTTP/1.1 200"])

        with self.cut([link for other in others for link in ((node, other), (other, node))]):
            began = time.monotonic()
            self.assertEqual(idle.read_until_closed(), [])
            self.assertEqual(grpc.finish(watching).status, 14)
            self.assertIsNotNone(grpc.goaway)
            for connection in (kept_alive, streaming):
                while connection.recv(4096):
                    pass
            self.assertLess(time.monotonic() - began, time_limit(20))
            with Connection(node.redis_port) as new:
                self.assertRaises(ConnectionError, new.ask, "PING")
            self.assertGreater(node.metric("kahuna_raft_term"), 0)
            self.assertEqual(elsewhere.ask("GET", "k"), b"v")
        node.wait_until_ready()
        self.assertEqual(self.client_at(node).ask("GET", "k").reply, b"v")


def misses(node: Node) -> set[str]:
    return {member["id"] for member in json.loads(node.page("/v1/cluster"))["members"] if not member["alive"]}


class OneCutLink(WithLinks):
    """tests/unit/core/routing/cut_links_test.cpp applies the rule to every link, with every leader."""

    options = ["--election-timeout", "1s"]

    def is_served_by_redis(self, node: Node) -> bool:
        with contextlib.suppress(ConnectionError), Connection(node.redis_port) as client:
            return client.ask("MSET", *(word for number in range(32) for word in (f"key{number}", node.name))) == OK
        return False

    def check_ports(self, node: Node) -> None:
        node.wait_until_ready()
        wait_for(f"the Redis port of {node.name}", lambda: self.is_served_by_redis(node))
        for kind in (Http, EtcdGrpc, OriginalGrpc):
            caller = kind(self.cluster)
            caller.port = node.http_port
            # A list asks every partition.
            wait_for(f"{kind.name} at {node.name}", lambda: caller.set("watched").is_ok and caller.list("none").is_ok)

    def serves_despite(self, directions: list[tuple[Node, Node]]) -> None:
        nodes, (first, second) = self.cluster.nodes, directions[0]
        wait_for("all links", lambda: not any(map(misses, nodes)))
        with contextlib.ExitStack() as stack:
            idle = [stack.enter_context(Connection(node.redis_port)) for node in nodes]
            watch, watching = etcd_watch("watched"), [stack.enter_context(Http2(node.http_port)) for node in nodes]
            for grpc in watching:
                grpc.send(grpc.begin(watch.grpc_path), framed(to_protobuf(watch.message)), is_last=False)
                while not any(grpc.replies[1].messages()):
                    self.assertFalse(grpc.replies[1].is_over)
                    grpc.receive()
            stack.enter_context(self.cut(directions))
            wait_for("the cut to be noticed", lambda: second.name in misses(first) and first.name in misses(second))
            time.sleep(4)  # longer than a stranded node keeps its clients
            self.assertEqual([client.ask("PING") for client in idle], [PONG] * len(nodes))
            for node in nodes:
                self.check_ports(node)
            if len(nodes) == 3:
                wait_for("the trouble", lambda: leader_of(self.cluster) not in (first, second) or any(
                    "cut off from the leader of" in node.page("/v1/cluster") for node in nodes))
            for grpc in watching:
                while b"watched" not in grpc.replies[1].body:
                    self.assertEqual((grpc.replies[1].is_over, grpc.goaway), (False, None))
                    grpc.receive()

    def test_every_port_of_every_node_serves(self) -> None:
        leader = leader_of(self.cluster)
        pairs = itertools.combinations(self.cluster.nodes, 2) if "KAHUNA_FULL" in os.environ else [(leader, self.others_than(leader)[0])]
        for first, second in pairs:
            for directions in ([(first, second), (second, first)], [(first, second)], [(second, first)]):
                print("cut:", [(sender.name, receiver.name) for sender, receiver in directions], flush=True)
                self.serves_despite(directions)
        self.assertEqual(self.cluster.faults(), [])


class DrainWithCutLink(WithLinks):
    options = ["--election-timeout", "1s"]

    def test_the_leader_is_not_drained_while_its_followers_do_not_reach_each_other(self) -> None:
        leader = leader_of(self.cluster)
        first, second = self.others_than(leader)
        with self.cut([(first, second), (second, first)]):
            wait_for("the cut to be noticed", lambda: second.name in misses(first))
            time.sleep(3)  # Nodes repeat their reports every second.
            drain = subprocess.run([*self.cluster.command("kahuna-cli"), "cluster", "drain", leader.name],
                                   capture_output=True, text=True, preexec_fn=end_with_parent)
            self.assertIn("would have no majority", drain.stdout + drain.stderr)
        self.cluster.run("cluster", "drain", leader.name, "wait", "1m")


class Faults(WithLinks):
    @contextlib.contextmanager
    def killed(self, node: Node) -> Iterator[None]:
        node.end()
        yield
        node.start()

    @contextlib.contextmanager
    def paused(self, node: Node) -> Iterator[None]:
        node.pause()
        try:
            yield
        finally:
            node.process.send_signal(signal.SIGCONT)

    def isolated(self, node: Node):
        return self.cut([direction for other in self.others_than(node) for direction in ((node, other), (other, node))])

    def deafened(self, node: Node):
        return self.cut([(other, node) for other in self.others_than(node)])

    def wait_for_steps(self, nodes: list[Node]) -> None:
        goals = {client: self.steps[client] + 3 for client in self.running if client.node in nodes}

        def have_gone_on() -> bool:
            for work in self.running.values():
                if work.done():
                    work.result()
            return all(self.steps[client] >= goal for client, goal in goals.items())

        wait_for("all clients to go on", have_gone_on)

    def suffer(self, fault, victim: Node, further_seconds: float) -> None:
        survivors = self.others_than(victim)
        held = library_at(victim).lock("held", timeout=600)
        self.assertTrue(held.acquire(blocking=False))
        with fault(victim):
            self.wait_for_steps(survivors)
            for node in survivors:
                self.assertFalse(library_at(node).lock("held").acquire(blocking=False), "the lock has a second holder")
            if fault != self.killed:
                time.sleep(further_seconds)
        self.wait_for_steps(self.cluster.nodes)
        # Clients go on before the victim has caught up. Until then, the next fault would leave partitions without a majority.
        wait_for("all nodes to be ready", lambda: all(node.is_ready() for node in self.cluster.nodes))
        held.release()
        for client in self.running:
            if client.node is victim:
                self.outcomes.update(failure.outcome for failure in client.failures)
                client.failures.clear()
            # On a shared machine, a failover may outlast the retries. No command may fail before they are over.
            failures = [one for one in client.failures if ASSERTS_TIMES or not is_late((one.ended - one.began) / 1e9)]
            self.assertEqual(failures, [], f"at {client.node.name}, while {victim.name} was {fault.__name__}")

    def test_histories_are_right_and_surviving_nodes_give_no_error(self) -> None:
        nodes, is_over = self.cluster.nodes, threading.Event()
        workloads = [Registers(), Counters(), Bank(self.client_at(nodes[0])), Locks(nodes)]
        self.steps, self.outcomes = collections.Counter(), collections.Counter()
        self.running: dict[Client, Future] = {}

        def work(workload, client: Client, dice: random.Random) -> None:
            while not is_over.wait(dice.uniform(0, 0.01)):
                self.steps[client] += workload.step(client, dice)

        with ThreadPoolExecutor(len(workloads) * len(nodes)) as pool, contextlib.ExitStack() as stack:
            stack.callback(is_over.set)
            for workload in workloads:
                for client in map(self.client_at, nodes):
                    self.running[client] = pool.submit(work, workload, client, random.Random(len(self.running)))
            self.wait_for_steps(nodes)
            dice = random.Random(ROUNDS)
            for number in range(ROUNDS):
                for fault in (self.killed, self.paused, self.isolated, self.deafened):
                    victim = dice.choice(nodes) if number % 3 == 2 else leader_of(self.cluster)
                    self.suffer(fault, victim, dice.choice([0, 0, 6]) if number else 0)
        for done in self.running.values():
            done.result()
        print(f"{sum(self.steps.values())} steps; at the victims: {dict(self.outcomes)}")
        self.assertEqual([wrong for workload in workloads for wrong in workload.violations(self.client_at(nodes[0]))], [])
        self.assertEqual(self.cluster.faults(), [])


if __name__ == "__main__":
    unittest.main()
