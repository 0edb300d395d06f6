"""Publish and subscribe across nodes, under kills, with rights, and with subscribers that do not read."""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import socket
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from servers import PATIENCE_SECONDS, SOURCE, Cluster, Node, start_cluster, wait_for, wait_for_layout
from nodes import KIB
from resp import OK, Connection, Error
from timing import ASSERTS_TIMES

KILLS, MESSAGES = (10, 100_000) if os.environ.get("KAHUNA_FULL") else (1, 2_000)
END = -2  # the number of the last message
BUCKET = "redis#channel:"
PORT_MEMORY = 'kahuna_request_memory_bytes{part="http"}'


class WithNodes(unittest.TestCase):
    cluster: Cluster

    def connect(self, node: Node) -> Connection:
        return self.enterContext(Connection(node.redis_port))

    def subscribed(self, client: Connection, name: str, command: str = "subscribe") -> Connection:
        self.assertEqual(client.ask(command, name)[:2], [command.encode(), name.encode()])
        return client

    def refused(self, reply: object, pattern: str) -> None:
        self.assertRegex(reply.text if isinstance(reply, Error) else f"no error: {reply!r}", "^" + pattern)


class Failovers(WithNodes):
    """On a busy machine, a failover may outlast the retries of a node, or make it send its clients away."""

    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster(3))
        wait_for_layout(self.cluster)

    def leader_of_messages(self) -> Node:
        with self.subscribed(Connection(self.cluster.nodes[0].redis_port), "where"):
            return wait_for("the watch", lambda: [node for node in self.cluster.nodes if node.metric("kahuna_waiting_watches")])[0]

    def publish(self, node: Node, numbers: range, has_begun: threading.Event) -> list[int]:
        """Uses two channels, in pipelines and in transactions whose key may be in another log. Returns the confirmed numbers."""
        client, confirmed = self.connect(node), []
        for first in numbers[::25]:
            commands = [["PUBLISH", f"news{number % 2}", number] for number in range(first, first + 25)]
            try:
                replies = client.ask_all(commands if first % 100 else [["MULTI"], *commands, ["INCR", f"key{first % 7}"], ["EXEC"]])
            except ConnectionError:
                client = self.connect(node)
                continue
            replies = replies[-1][:-1] if isinstance(replies[-1], list) else replies
            confirmed += [number for number, reply in zip(range(first, first + 25), replies) if isinstance(reply, int)]
            if first > numbers[len(numbers) // 4]:
                has_begun.set()

        def has_ended() -> bool:
            with contextlib.suppress(ConnectionError):
                return isinstance(self.connect(node).ask("PUBLISH", "news0", END), int)
            return False

        wait_for("the last message", has_ended)
        return confirmed

    def listen(self, client: Connection) -> list[int]:
        received: list[int] = []
        with contextlib.suppress(ConnectionError), client:
            while END not in received[-1:]:
                *head, number = client.read()
                self.assertEqual(head, [b"pmessage", b"news*", b"news%d" % (int(number) % 2)])
                received.append(int(number))
        return received

    def survives_a_kill(self, numbers: range) -> bool:
        """False: a connection was closed, or a message was not confirmed."""
        leader, has_begun = self.leader_of_messages(), threading.Event()
        others = [node for node in self.cluster.nodes if node is not leader]
        listeners = [self.subscribed(self.connect(node), "news*", "psubscribe") for node in others]
        doomed = self.subscribed(self.connect(leader), "doomed")
        with ThreadPoolExecutor(len(others) + 1) as pool:
            listening = pool.map(self.listen, listeners)
            publishing = pool.submit(self.publish, others[0], numbers, has_begun)
            self.assertTrue(has_begun.wait(PATIENCE_SECONDS))
            leader.end()
        confirmed, received = publishing.result(), list(listening)
        known = set(confirmed)
        for one in received:
            self.assertEqual(len(one), len(set(one)))
            seen = [number for number in one if number in known]
            self.assertTrue(seen == (confirmed if END in one else confirmed[:len(seen)]), "a message is missing or out of order")
        self.assertEqual(doomed.read_until_closed(), [])
        leader.start()
        wait_for("all nodes", lambda: all(node.is_ready() for node in self.cluster.nodes))
        wait_for("the dead node's count to end", lambda: self.connect(leader).ask("PUBSUB", "NUMSUB", "doomed") == [b"doomed", 0])
        return received == [[*numbers, END]] * len(others)

    def test_subscribers_at_other_nodes_get_each_message_once_and_in_order(self) -> None:
        rounds = (range(first, first + MESSAGES // KILLS) for first in itertools.count(0, MESSAGES // KILLS))
        for _ in range(KILLS):
            self.assertTrue(any(self.survives_a_kill(next(rounds)) for _ in range(1 if ASSERTS_TIMES else 4)))


class Nodes(WithNodes):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(start_cluster(3, are_elections_slow=True, cores=8))

    def tearDown(self) -> None:
        self.assertEqual(self.cluster.faults(), [])

    def test_a_subscription_holds_from_its_reply_to_its_end_at_every_node(self) -> None:
        for here, there in itertools.permutations(self.cluster.nodes, 2):
            listener, publisher = self.connect(here), self.connect(there)
            publisher.ask("PUBLISH", "edges", "before")
            self.subscribed(listener, "edges")
            self.assertEqual(publisher.ask_all([["PUBSUB", "NUMSUB", "edges"], ["PUBLISH", "edges", "within"]]), [[b"edges", 1], 0])
            self.assertEqual(listener.ask("UNSUBSCRIBE"), [b"message", b"edges", b"within"])
            self.assertEqual(listener.read(), [b"unsubscribe", b"edges", 0])
            self.assertEqual(publisher.ask("PUBSUB", "NUMSUB", "edges"), [b"edges", 0])

    def test_a_reset_is_answered_when_its_subscriptions_no_longer_count(self) -> None:
        listener, names = self.connect(self.cluster.nodes[0]), [f"reset/{number}" for number in range(2000)]
        listener.send([["SUBSCRIBE", *names]])
        self.assertEqual([listener.read()[2] for _ in names][-1], len(names))
        self.assertEqual(len(listener.ask_all([["RESET"], ["PUBSUB", "CHANNELS", "reset/*"]])[1]), 0)

    def test_counts_cover_all_nodes_and_an_idle_node_has_no_watch(self) -> None:
        nodes = self.cluster.nodes
        listeners = [self.subscribed(self.subscribed(self.connect(node), "c/*", "psubscribe"), "c/1") for node in nodes * 2]
        asker = self.connect(nodes[0])
        self.assertEqual(asker.ask_all([["PUBSUB", "NUMSUB", "c/1", "c/"], ["PUBSUB", "NUMPAT"], ["PUBSUB", "CHANNELS", "c/?"]]),
                         [[b"c/1", 6, b"c/", 0], 1, [b"c/1"]])
        wait_for("one watch for each node", lambda: sum(node.metric("kahuna_waiting_watches") for node in nodes) == 3)
        self.assertEqual(asker.ask("PUBLISH", "c/1", "all"), 4)
        for listener in listeners:
            self.assertEqual([listener.read()[0], listener.read()[0], listener.ask("QUIT")], [b"message", b"pmessage", OK])
            listener.close()
        wait_for("the counts to end", lambda: asker.ask_all([["PUBSUB", "NUMPAT"], ["PUBSUB", "CHANNELS", "c/*"]]) == [0, []])
        wait_for("the watches to end", lambda: sum(node.metric("kahuna_waiting_watches") for node in nodes) == 0)

    def test_messages_stay_out_of_lists_and_exports(self) -> None:
        client = self.connect(self.cluster.nodes[0])
        client.ask("PUBLISH", "hidden", "secret")
        self.assertIn("secret", self.cluster.run("history", f"{BUCKET}/hidden"))
        self.assertEqual(client.ask("KEYS", "*"), [])
        self.assertNotIn("hidden", self.cluster.run("export") + self.cluster.run("scan", "by", "prefix", "redis"))

    def test_a_subscriber_that_does_not_read_is_closed_and_delays_no_other(self) -> None:
        node = self.cluster.nodes[0]
        deaf, reader = (self.subscribed(self.connect(node), "flood") for _ in range(2))
        deaf.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 * KIB)
        publisher, payloads = self.connect(node), []
        # The connection also ends if it has stalled for ten seconds.
        while publisher.ask("PUBSUB", "NUMSUB", "flood")[1] == 2 and b"disconnections:1" not in publisher.ask("INFO", "stats"):
            self.assertLess(len(payloads), 100)
            payloads.append(b"%3d" % len(payloads) * (300 * KIB))
            publisher.ask("PUBLISH", "flood", payloads[-1])
            self.assertTrue(reader.read()[2] == payloads[-1])
        received = [message[2] for message in deaf.read_until_closed()]
        self.assertLess(len(received), len(payloads))
        self.assertTrue(received == payloads[:len(received)])

    def test_many_subscribers_that_do_not_read_share_their_waiting_messages(self) -> None:
        node, count, payload = self.cluster.nodes[1], 200, b"x" * (900 * KIB)

        def stalling() -> Connection:
            """Short segments keep the buffer of the node's socket small too."""
            made = socket.socket()
            made.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * KIB)
            made.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, KIB)
            made.settimeout(PATIENCE_SECONDS)
            made.connect(("127.0.0.1", node.redis_port))
            return self.enterContext(Connection(made))

        deaf = [stalling() for _ in range(count)]
        for client in deaf:
            client.send([["SUBSCRIBE", "crowd"]])
        self.assertEqual([client.read()[2] for client in deaf], [1] * count)
        before = node.metric(PORT_MEMORY)
        self.connect(node).ask("PUBLISH", "crowd", payload)
        for client in deaf:
            self.assertEqual(client.socket.recv(1, socket.MSG_PEEK), b"*")
        # The table has the message once, and the watch counts its last page twice.
        self.assertLess(node.metric(PORT_MEMORY) - before, 4 * len(payload) + count * 16 * KIB)
        self.assertTrue(deaf[0].read()[2] == payload)


class Rights(WithNodes):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(start_cluster(1, ["--audit-log", "audit.log"], is_secured=True))

    def add_user(self, name: str, command: str) -> list[Connection]:
        secret = self.cluster.run("user", "add", name, "with", "secret").strip()
        self.cluster.run("-e", command)
        clients = [self.connect(self.cluster.nodes[0]) for _ in range(2)]
        self.assertEqual([client.ask("AUTH", name, secret) for client in clients], [OK, OK])
        return clients

    def test_the_grant_of_the_guide_covers_only_its_channels_until_it_is_revoked(self) -> None:
        (grant,) = re.findall(r"^grant .* to chat$", (SOURCE / "docs/guides/messages.md").read_text(), re.MULTILINE)
        listener, client = self.add_user("chat", grant)
        for command in ("PUBLISH other x", "SUBSCRIBE socket.io#/# other", "PSUBSCRIBE socket*", "PUBSUB NUMSUB other", "PUBSUB NUMPAT"):
            self.refused(client.ask(*command.split()), "NOPERM")
        self.refused(client.ask("EVAL", "return redis.call('publish', 'other', 1)", 0), "ERR the script may not publish")
        self.assertEqual(client.ask("EVAL", "return 'publish'", 0), b"publish")
        wait_for("the audit log", lambda: f"{BUCKET}/other" in (self.cluster.folder / "audit.log").read_text())

        self.subscribed(listener, "socket.io#/#*", "psubscribe")
        self.assertEqual([client.ask("PUBLISH", "socket.io#/#room", "one"), listener.read()[3]], [1, b"one"])
        self.cluster.run("-e", grant.replace("grant read, write", "revoke read").replace(" to ", " from "))
        wait_for("the node to know it", lambda: isinstance(client.ask("PUBSUB", "NUMSUB", "socket.io"), Error))
        client.ask("PUBLISH", "socket.io#/#room", "two")
        self.assertEqual(listener.read_until_closed(), [])

    def test_a_right_on_all_channels_lets_scripts_publish_and_reset_logs_out(self) -> None:
        listener, client = self.add_user("all", f'grant read, write on prefix "{BUCKET}/" to all')
        self.subscribed(listener, "any")
        client.ask("EVAL", "redis.call('publish', 'any', 7)", 0)
        self.assertEqual(listener.read(), [b"message", b"any", b"7"])
        self.assertEqual(listener.ask("RESET").content, b"RESET")
        self.refused(listener.ask("SUBSCRIBE", "any"), "NOAUTH")

    def test_a_node_counts_as_many_channels_as_it_serves(self) -> None:
        listener, client = self.add_user("many", f'grant read on prefix "{BUCKET}/" to many')
        wait_for("earlier subscribers to leave", lambda: client.ask_all([["PUBSUB", "CHANNELS"], ["PUBSUB", "NUMPAT"]]) == [[], 0])
        listener.send([["SUBSCRIBE", *range(10_000)]])
        self.assertEqual([listener.read()[2] for _ in range(10_000)][-1], 10_000)
        self.assertEqual(len(client.ask("PUBSUB", "CHANNELS")), 10_000)
        self.refused(listener.ask("SUBSCRIBE", "more"), "ERR a node serves at most 10000 channels")
        self.assertEqual(listener.ask("RESET").content, b"RESET")

    def test_a_rate_limit_covers_publishing_and_subscribing(self) -> None:
        clients = self.add_user("slow", f'grant read, write on prefix "{BUCKET}/" to slow')
        self.cluster.run("-e", "user limit slow 1/s")
        for client, command in zip(clients, (["PUBLISH", "c", "x"], ["SUBSCRIBE", "c"])):
            self.refused(wait_for("a refusal", lambda: isinstance(reply := client.ask(*command), Error) and reply), "TRYAGAIN")
        self.assertEqual(clients[1].read_until_closed(), [])


if __name__ == "__main__":
    unittest.main()
