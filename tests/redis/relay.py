"""The process that carries the nodes' connections for links.py. It reads orders as lines of JSON, and confirms each with an empty line.

A link that is not cut must never wait, or its nodes hold elections that the test has not asked for. The relay therefore shares no
interpreter with the test's clients, and does nothing whose cost grows with the number of sockets on the machine.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import sys
from pathlib import Path
from typing import Callable, NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "clients"))
sys.dont_write_bytecode = True

import sockets  # noqa: E402
from sockets import HOST, inode_of  # noqa: E402

files_of = functools.lru_cache(maxsize=None)(sockets.files_of)


class End(NamedTuple):
    process: int
    port: int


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
