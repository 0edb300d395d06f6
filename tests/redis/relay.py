"""The process that carries the nodes' connections for links.py. It reads orders as lines of JSON, and confirms each with an empty line.

A link that is not cut must never wait, or its nodes hold elections that the test has not asked for. The relay therefore shares no
interpreter with the test's clients, and does nothing whose cost grows with the number of sockets on the machine.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import os
import socket
import struct
import sys
from typing import Callable, NamedTuple

HOST = "127.0.0.1"
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, ANY = 4, 20, 1, 0xFFFFFFFF


class End(NamedTuple):
    process: int
    port: int


def inode_of(port: int, peer_port: int) -> int:
    """Asks the kernel for one TCP socket, as sock_diag(7) describes. Returns 0 if it is closed.

    /proc/net/tcp has the answer too, but reading it takes seconds beside other tests.
    """
    address = socket.inet_aton(HOST)
    request = (struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, ANY) +
               struct.pack("!HH16s16s", port, peer_port, address, address) + struct.pack("=III", 0, ANY, ANY))
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0) + request)
        answer = kernel.recv(4096)
    return struct.unpack_from("=I", answer, 84)[0] if struct.unpack_from("=H", answer, 4)[0] == SOCK_DIAG_BY_FAMILY else 0


@functools.lru_cache(maxsize=None)
def files_of(process: int) -> set[str]:
    found = set()
    with contextlib.suppress(OSError):
        for descriptor in os.listdir(f"/proc/{process}/fd"):
            with contextlib.suppress(OSError):
                found.add(os.readlink(f"/proc/{process}/fd/{descriptor}"))
    return found


class Relay:
    def __init__(self) -> None:
        self._cuts: list[tuple[End, End]] = []
        self._changed = asyncio.Event()
        self._servers: list[asyncio.Server] = []
        self._connections: set[object] = set()  # their tasks, which the loop does not keep alive

    async def listen(self, own_port: int, port: int) -> None:
        self._servers.append(await asyncio.start_server(functools.partial(self._serve, own_port, port), HOST, own_port))
        assert inode_of(own_port, 0), "the kernel does not say whose a socket is; it needs CONFIG_INET_DIAG"

    def cut(self, directions: list[list[list[int]]]) -> None:
        self._cuts = [(End(*sender), End(*receiver)) for sender, receiver in directions]
        self._changed.set()
        self._changed.clear()

    async def _serve(self, own_port: int, port: int, from_caller: asyncio.StreamReader, to_caller: asyncio.StreamWriter) -> None:
        self._connections.add(asyncio.current_task())
        # All nodes call from one address, so only the kernel can tell whose socket this is.
        peer = to_caller.get_extra_info("peername")
        name = f"socket:[{inode_of(peer[1], own_port) if peer else 0}]"
        files_of.cache_clear()

        @functools.lru_cache(maxsize=None)
        def joins(calling: End, listening: End) -> bool:
            return listening.port == port and name in files_of(calling.process)

        with contextlib.closing(to_caller), contextlib.suppress(OSError):
            from_called, to_called = await asyncio.open_connection(HOST, port)
            await asyncio.gather(self._pump(from_caller, to_called, joins),
                                 self._pump(from_called, to_caller, lambda sender, receiver: joins(receiver, sender)))
        self._connections.remove(asyncio.current_task())

    async def _pump(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter, carries: Callable[[End, End], bool]) -> None:
        with contextlib.closing(sink), contextlib.suppress(OSError):
            while True:
                data = await source.read(1 << 16)
                while any(carries(*cut) for cut in self._cuts):
                    await self._changed.wait()
                if not data:
                    break
                sink.write(data)
                await sink.drain()


async def main() -> None:
    relay, orders = Relay(), asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(orders), sys.stdin)
    async for line in orders:
        order = json.loads(line)
        if "listen" in order:
            await relay.listen(*order["listen"])
        else:
            relay.cut(order["cut"])
        print(flush=True)


if __name__ == "__main__":
    asyncio.run(main())
