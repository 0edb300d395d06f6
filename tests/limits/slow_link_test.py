"""Checks that a node catches up behind a slow link, which carries little more than the node has missed."""

from __future__ import annotations

import contextlib
import os
import shutil
import socket
import threading
import time
import unittest

from callers import Http, succeeds
from nodes import Cluster, free_ports, wait_for

MISSED_BYTES = 60_000_000 if os.environ.get("KAHUNA_FULL") else 12_000_000
VALUE_BYTES = 100_000
RATE = 1_000_000  # bytes a second


class SlowLink:
    """Leads to a node's port. All connections together carry `rate` bytes a second toward the node, and lose nothing."""

    def __init__(self, node_port: int) -> None:
        self.rate = float("inf")
        self.carried = 0
        self._node_port, self._free_at, self._lock = node_port, 0.0, threading.Lock()
        self.port = free_ports(1)[0]
        self._listener = socket.create_server(("127.0.0.1", self.port))
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            near = self._listener.accept()[0]
            threading.Thread(target=self._serve, args=(near,), daemon=True).start()

    def _serve(self, near: socket.socket) -> None:
        with contextlib.suppress(OSError), near, socket.create_connection(("127.0.0.1", self._node_port)) as far:
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self._answer, args=(far, near), daemon=True).start()
            while data := near.recv(32 << 10):
                with self._lock:
                    self.carried += len(data)
                    self._free_at = max(self._free_at, time.monotonic() - 0.1) + len(data) / self.rate
                time.sleep(max(self._free_at - time.monotonic(), 0))
                far.sendall(data)

    @staticmethod
    def _answer(far: socket.socket, near: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := far.recv(32 << 10):
                near.sendall(data)
        with contextlib.suppress(OSError):
            near.shutdown(socket.SHUT_RDWR)


class SlowLinkTest(unittest.TestCase):
    def catch_up(self, *options: str, missed_bytes: int = MISSED_BYTES, rate: int = RATE, is_emptied: bool = False) -> None:
        links: dict[int, SlowLink] = {}

        def relay(port: int) -> int:
            return links.setdefault(port, SlowLink(port)).port

        with Cluster(3, ["--election-timeout", "1s", *options], relay=relay) as cluster:
            def only_leader() -> str | None:
                leaders = {partition["leader"] for partition in cluster.ask("cluster")["partitions"]}
                return leaders.pop() if len(leaders) == 1 else None

            # Own logs gather their leaders after the formation, and a new leader does not know what is on its way.
            leader = wait_for("one leader of all partitions", only_leader)
            far = next(node for node in reversed(cluster.nodes) if node.name != leader)
            far.end()
            caller = Http(cluster)
            caller.port = next(node for node in cluster.nodes if node is not far).http_port
            for number in range(missed_bytes // VALUE_BYTES):
                succeeds(caller.set(f"photo-{number}", os.urandom(VALUE_BYTES), timeout="60s"))
            link = links[far.port]
            link.rate, link.carried = rate, 0
            if is_emptied:
                shutil.rmtree(cluster.folder / far.name)
                far.start("--rejoin")
                received = wait_for("progress in `status`", lambda: sum(
                    member["bytes_received"] for member in cluster.ask("status").get("catching_up", [])))
                self.assertLessEqual(received, link.carried)
            else:
                time.sleep(4)  # Until then, the missed writes are too young to count.
                far.start()
                status = wait_for("an answer of the node", lambda: (seen := cluster.ask("status"))["nodes_alive"] == 3 and seen)
                if link.carried < missed_bytes / 2:
                    self.assertEqual((status["health"], status["nodes_that_may_fail"]), ("degraded", 0))
            wait_for("the missed bytes", lambda: link.carried >= missed_bytes, 60 + 2 * missed_bytes / rate)
            far.wait_until_ready()
            print(f"{link.carried / missed_bytes:.3f} times the missed bytes")
            self.assertLessEqual(link.carried, 1.2 * missed_bytes)

    def test_a_shared_log(self) -> None:
        self.catch_up()

    def test_a_log_for_each_partition(self) -> None:
        self.catch_up("--logs", "own")

    def test_status_follows_the_snapshot_of_a_node_without_data(self) -> None:
        self.catch_up(is_emptied=True)

    def test_a_link_on_which_pings_wait_for_seconds(self) -> None:
        self.catch_up(missed_bytes=3_000_000, rate=200_000)


if __name__ == "__main__":
    unittest.main()
