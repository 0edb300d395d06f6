"""RESP2 and RESP3 on a plain socket. Replies that differ on the wire are unequal here."""

from __future__ import annotations

import socket
from dataclasses import dataclass
from typing import Iterable, Sequence

from wire import connect


@dataclass(frozen=True)
class Error:
    text: str

    @property
    def prefix(self) -> str:
        return self.text.partition(" ")[0]


@dataclass(frozen=True)
class Typed:
    """Any reply but a bulk string, an integer, an array, an error and the null string of RESP2, which is None."""

    kind: str  # its first byte
    content: object


OK, PONG, QUEUED = (Typed("+", text) for text in (b"OK", b"PONG", b"QUEUED"))
NULL_ARRAY, NULL = Typed("*", b"-1"), Typed("_", b"")


def to_bytes(word: object) -> bytes:
    return word if isinstance(word, bytes) else str(word).encode()


def encode(command: Sequence) -> bytes:
    return b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in map(to_bytes, command))


class Connection:
    """Its methods raise ConnectionError if the server has closed it."""

    def __init__(self, to: int | socket.socket) -> None:
        self.socket = connect(to) if isinstance(to, int) else to
        self._input = self.socket.makefile("rb")

    def __enter__(self) -> Connection:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._input.close()
        self.socket.close()

    def send(self, commands: Iterable[Sequence]) -> None:
        self.socket.sendall(b"".join(map(encode, commands)))

    def read(self):
        line = self._input.readline()
        if not line.endswith(b"\n"):
            raise ConnectionError("the server has closed the connection")
        assert line.endswith(b"\r\n"), line
        kind, rest = chr(line[0]), line[1:-2]
        if kind == ":":
            return int(rest)
        if kind == "-":
            return Error(rest.decode(errors="replace"))
        if kind in "$*" and rest == b"-1":
            return None if kind == "$" else NULL_ARRAY
        if kind in "$=":
            data = self._input.read(int(rest) + 2)
            if len(data) < int(rest) + 2:
                raise ConnectionError("the server has closed the connection within a reply")
            assert data.endswith(b"\r\n"), data[-100:]
            return data[:-2] if kind == "$" else Typed(kind, data[:-2])
        if kind in "*%~>":
            items = [self.read() for _ in range(int(rest) * (2 if kind == "%" else 1))]
            return items if kind == "*" else Typed(kind, items)
        assert kind in "+_#,(", line
        return Typed(kind, rest)

    def read_until_closed(self) -> list:
        replies = []
        try:
            while True:
                replies.append(self.read())
        except ConnectionError:
            return replies

    def ask_all(self, commands: Sequence[Sequence]) -> list:
        """Sends a pipeline. Either it or its replies must fit into the buffers of the sockets."""
        self.send(commands)
        return [self.read() for _ in commands]

    def ask(self, *words: object):
        return self.ask_all([words])[0]

    def scan(self, *options: object):
        """Follows the cursor to its end, and returns the sorted keys or an error."""
        cursor, keys = b"0", set()
        while not isinstance(reply := self.ask("SCAN", cursor, *options), Error):
            cursor = reply[0]
            keys.update(reply[1])
            if cursor == b"0":
                return sorted(keys)
        return reply
