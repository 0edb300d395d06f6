"""Relays between the nodes, which cut links without root. A cut link delivers nothing until it heals, and closes nothing."""

from __future__ import annotations

import contextlib
import functools
import os
import socket
import threading
from pathlib import Path
from typing import Iterable

from servers import Node
from cluster import free_ports
from wire import connect


def sockets_of(node: Node) -> set[str]:
    found = set()
    with contextlib.suppress(OSError):
        for descriptor in Path(f"/proc/{node.process.pid}/fd").iterdir():
            with contextlib.suppress(OSError):
                found.add(os.readlink(descriptor))
    return found


def in_background(work, *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


class Links:
    def __init__(self) -> None:
        self._listeners: list[socket.socket] = []
        self._cuts: list[tuple[Node, Node]] = []
        self._healed = threading.Condition()

    def relay(self, port: int) -> int:
        """Returns a new port that leads to this one."""
        listener = socket.create_server(("127.0.0.1", free_ports(1)[0]))
        self._listeners.append(listener)
        in_background(self._accept, listener, port)
        return listener.getsockname()[1]

    def cut(self, directions: Iterable[tuple[Node, Node]]) -> None:
        """From now on, exactly these senders do not reach these receivers."""
        with self._healed:
            self._cuts = list(directions)
            self._healed.notify_all()

    def close(self) -> None:
        self.cut([])
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _accept(self, listener: socket.socket, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listener.accept()[0], port)

    def _serve(self, caller: socket.socket, port: int) -> None:
        with caller, contextlib.suppress(OSError), connect(port) as called:
            called.settimeout(None)
            caller.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # All nodes call from one address, so only the kernel can tell whose socket this is.
            ends = f"0100007F:{caller.getpeername()[1]:04X} 0100007F:{caller.getsockname()[1]:04X}"
            names = {f"socket:[{line.split()[9]}]" for line in Path("/proc/net/tcp").read_text().splitlines() if ends in line}

            @functools.lru_cache(maxsize=None)
            def joins(calling: Node, listening: Node) -> bool:
                return listening.port == port and bool(names & sockets_of(calling))

            in_background(self._pump, called, caller, lambda sender, receiver: joins(receiver, sender))
            self._pump(caller, called, joins)

    def _pump(self, source: socket.socket, sink: socket.socket, carries) -> None:
        with contextlib.suppress(OSError):
            while True:
                data = source.recv(1 << 16)
                with self._healed:
                    self._healed.wait_for(lambda: not any(carries(*cut) for cut in self._cuts))
                if not data:
                    break
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
