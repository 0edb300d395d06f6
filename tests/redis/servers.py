"""Kahuna's nodes with the Redis port, and a real server to compare them with."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Optional, Sequence

sys.path.append(str(Path(__file__).resolve().parents[1] / "limits"))

from nodes import PATIENCE_SECONDS, SLOW_ELECTIONS, SOURCE, Cluster, Node, end_with_parent, wait_for  # noqa: E402
from cluster import TEST_NODES  # noqa: E402
from layout import is_as_planned  # noqa: E402
from resp import Connection  # noqa: E402


def start_cluster(count: int = 1, options: Sequence[str] = (), are_elections_slow: bool = False, **settings) -> Cluster:
    """KAHUNA_TEST_NODES overrides `count`. More than three nodes get enough partitions to share logs, and are used while leaders move."""
    count = TEST_NODES or count
    elections = SLOW_ELECTIONS if are_elections_slow and count > 1 else []
    cluster = Cluster(count, ["--partitions", "16" if count > 3 else "4", *elections, *options], has_redis=True, **settings)
    try:
        if 1 < count <= 3:
            wait_for_layout(cluster)
    except BaseException:
        cluster.end()
        raise
    return cluster


def wait_for_layout(cluster: Cluster) -> None:
    """Waits until every node sees the planned leaders and logs, after which none of them is about to move."""
    def sees_plan(node: Node) -> bool:
        assert not cluster.faults(), cluster.faults()
        return len(cluster.nodes) <= 3 or is_as_planned(json.loads(node.page("/v1/cluster")))

    wait_for("the leaders to come to rest", lambda: all(map(sees_plan, cluster.nodes)))


def is_late(seconds: float) -> bool:
    """Whether a command has taken as long as a node retries it."""
    return seconds > 4.9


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
