"""Kahuna's nodes with the Redis port, and a real server to compare them with."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Optional, Sequence

sys.path.append(str(Path(__file__).resolve().parents[1] / "limits"))

from nodes import PATIENCE_SECONDS, SOURCE, Cluster, Node, end_with_parent, wait_for  # noqa: E402
from cluster import TEST_NODES, is_settled  # noqa: E402
from resp import Connection  # noqa: E402


def start_cluster(count: int = 1, options: Sequence[str] = (), **settings) -> Cluster:
    """KAHUNA_TEST_NODES overrides `count`. More than three nodes get enough partitions to share logs, and are used while leaders move."""
    count = TEST_NODES or count
    cluster = Cluster(count, ["--partitions", "16" if count > 3 else "4", *options], has_redis=True, **settings)
    try:
        if 1 < count <= 3:
            wait_for("the leaders to gather", lambda: all(is_settled(f"http://127.0.0.1:{node.http_port}") for node in cluster.nodes))
    except BaseException:
        cluster.end()
        raise
    return cluster


def terms_at_rest(cluster: Cluster) -> list[float]:
    """Returns the result of terms_of() once no leader is about to move."""
    def stay() -> Optional[list[float]]:
        before = terms_of(cluster)
        # Spread leaders move in steps, with pauses of five seconds. start_cluster() has waited for those that gather.
        time.sleep(7 if len(cluster.nodes) > 3 else 0)
        return before if terms_of(cluster) == before else None

    return wait_for("the leaders to come to rest", stay)


def terms_of(cluster: Cluster) -> list[float]:
    return [node.metric("kahuna_raft_term") for node in cluster.nodes]


def leader_of(cluster: Cluster) -> Node:
    """The node that leads the most partitions."""
    return max(cluster.nodes, key=lambda node: node.metric("kahuna_raft_is_leader"))


def debians_server() -> Optional[Path]:
    """Debian's redis-server is a link to this program, which acts by the name that it is called with."""
    places = (root / "usr/bin/redis-check-rdb" for root in (SOURCE / "build/redis-tools", Path("/")))
    return next((place for place in places if os.access(place, os.X_OK)), None)


class RealServer:
    """Redis or Valkey. It listens only on a Unix socket in a private folder."""

    def __init__(self, program: Path) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="kahuna-redis-")
        self.path = f"{self._folder.name}/socket"
        command = ["redis-server", "--port", "0", "--unixsocket", self.path, "--save", "", "--databases", "116"]
        self._process = subprocess.Popen(command, executable=program.absolute(), cwd=self._folder.name, stdout=subprocess.DEVNULL,
                                         preexec_fn=end_with_parent)
        wait_for(f"{program} to listen", self._is_listening)

    def _is_listening(self) -> bool:
        assert self._process.poll() is None, f"the real server has ended with status {self._process.returncode}"
        with socket.socket(socket.AF_UNIX) as trial:
            return trial.connect_ex(self.path) == 0

    def __enter__(self) -> RealServer:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        self._folder.cleanup()

    def connect(self) -> Connection:
        opened = socket.socket(socket.AF_UNIX)
        opened.settimeout(PATIENCE_SECONDS)
        opened.connect(self.path)
        return Connection(opened)
