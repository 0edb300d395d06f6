"""Relays between the nodes, which cut links without root. A cut link delivers nothing until it heals, and closes nothing."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Iterable

from servers import Node, end_with_parent
from cluster import free_ports


class Links:
    def __init__(self) -> None:
        self._process = subprocess.Popen([sys.executable, Path(__file__).with_name("relay.py")], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent)

    def relay(self, port: int) -> int:
        """Returns a new port that leads to this one."""
        own_port = free_ports(1)[0]
        self._order(listen=[own_port, port])
        return own_port

    def cut(self, directions: Iterable[tuple[Node, Node]]) -> None:
        """From now on, exactly these senders do not reach these receivers."""
        self._order(cut=[[(node.process.pid, node.port) for node in direction] for direction in directions])

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()

    def _order(self, **order: object) -> None:
        print(json.dumps(order), file=self._process.stdin, flush=True)
        assert self._process.stdout.readline(), "the relay has ended"
