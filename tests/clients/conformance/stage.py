"""What the cases of events.py work with: relays that can cut connections, nodes, and a running driver."""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
import tempfile
from pathlib import Path
from typing import Any, AsyncIterator, Callable

from cluster import end_with_parent, free_ports, open_log
from driver_process import Call, Driver
from http_messages import BROKEN
from nodes import PATIENCE, Violation
from seed import eventually
from sockets import files_of, inode_of


def require(is_so: object, violation: str) -> None:
    if not is_so:
        raise Violation(violation)


async def wait_until(is_so: Callable[[], object], violation: str) -> None:
    async def look() -> bool:
        return bool(is_so())

    require(await eventually(look, PATIENCE), violation)


async def shell(*command: str, folder: Path | None = None) -> str:
    running = await asyncio.create_subprocess_exec(*command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    output, complaint = await running.communicate()
    require(running.returncode == 0, f"{' '.join(command)} has failed: {complaint.decode()}")
    return output.decode()


class Relay:
    """Passes connections on to a port. Without a target it accepts them and stays silent, as the kernel does for a frozen node."""

    def __init__(self, target: int | None) -> None:
        self.accepted = 0
        self.withheld = 0  # connections from `cut_off` whose data were not passed on
        self.cut_off: int | None = None  # a process
        self._target = target
        self._callers: set[asyncio.StreamWriter] = set()

    @contextlib.asynccontextmanager
    async def listening(self, port: int, host: str = "127.0.0.1") -> AsyncIterator[Relay]:
        server = await asyncio.start_server(self._serve, host, port)
        try:
            yield self
        finally:
            server.close()
            self.cut_off = None
            self.break_connections()

    def break_connections(self) -> int:
        callers, self._callers = self._callers, set()
        for caller in callers:
            caller.transport.abort()
        return len(callers)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.accepted += 1
        self._callers.add(writer)
        if self._target is None:
            return
        is_from: dict[int, bool] = {}

        def is_cut() -> bool:
            if self.cut_off is not None and self.cut_off not in is_from:
                inode = inode_of(writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1])
                is_from[self.cut_off] = f"socket:[{inode}]" in files_of(self.cut_off)
                self.withheld += is_from[self.cut_off]
            return self.cut_off is not None and is_from[self.cut_off]

        async def carry(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
            with contextlib.closing(target), contextlib.suppress(*BROKEN):
                while data := await source.read(65536):
                    while is_cut():
                        await asyncio.sleep(0.1)
                    target.write(data)

        with contextlib.closing(writer), contextlib.suppress(*BROKEN, asyncio.CancelledError):
            from_node, to_node = await asyncio.open_connection("127.0.0.1", self._target)
            await asyncio.gather(carry(reader, to_node), carry(from_node, writer))
        self._callers.discard(writer)


class LoneNode:
    """A cluster of one node, whose address for clients may be that of a relay."""

    def __init__(self, programs: str) -> None:
        self.native_port, self.http_port = free_ports(2)
        self.folder = Path()
        self._programs = programs
        self._login: list[str] = []

    @contextlib.asynccontextmanager
    async def running(self, *options: str, is_secured: bool = False) -> AsyncIterator[LoneNode]:
        with tempfile.TemporaryDirectory(prefix="kahuna-events-") as folder:
            self.folder, log = Path(folder), Path(folder, "n1.log")
            if is_secured:
                await shell(f"{self._programs}/kahuna-cli", "certs", "node", "n1=127.0.0.1,localhost", folder=self.folder)
                await shell(f"{self._programs}/kahuna-cli", "certs", "user", "admin", folder=self.folder)
                options, self._login = (*options, "--certs", "certs/n1"), ["--certs", "certs/admin"]
            addresses = "--listen", f"127.0.0.1:{self.native_port}", "--http", f"127.0.0.1:{self.http_port}"
            command = [f"{self._programs}/kahuna-node", "--node-id", "n1", "--data-dir", "data", "--partitions", "4", *addresses, *options]
            environment = {**os.environ, "KAHUNA_TEST_DISK_GIB": "20"}
            with open_log(log) as output:
                node = subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output, preexec_fn=end_with_parent)
            try:
                await wait_until(lambda: node.poll() is not None or " ready on " in log.read_text(), "the node has not started")
                require(node.poll() is None, f"the node has ended: {log.read_text()}")
                yield self
            finally:
                node.kill()
                node.wait()

    async def order(self, command: str) -> str:
        connect = "-c", f"127.0.0.1:{self.native_port}", "--timeout", f"{PATIENCE:.0f}s", *self._login
        return await shell(f"{self._programs}/kahuna-cli", *connect, "-e", command, folder=self.folder)


class Subject:
    """A running driver. Its calls raise a `Violation` if they do not end."""

    def __init__(self, name: str, driver: Driver, errors: Path) -> None:
        self.name, self.driver, self.errors = name, driver, errors
        self.is_native = driver.abilities["protocol"] == "native"

    def address(self, host: str, native_port: int, http_port: int, scheme: str = "http") -> str:
        return f"{host}:{native_port}" if self.is_native else f"{scheme}://{host}:{http_port}"

    async def end_of(self, op: str, seconds: float = 2 * PATIENCE, **arguments: Any) -> Call:
        call = self.driver.start(op, **arguments)
        try:
            return await asyncio.wait_for(call.end(), seconds)
        except asyncio.TimeoutError:
            raise Violation(f"{self.name}: {call} has not ended after {seconds:.0f} s") from None

    async def succeed(self, op: str, **arguments: Any) -> Call:
        call = await self.end_of(op, **arguments)
        require(not call.error, f"{self.name}: {call} has failed: {call.error}")
        return call

    async def connect(self, addresses: list[str], timeout: float = PATIENCE, **login: str) -> int:
        return (await self.succeed("connect", addresses=addresses, timeout_ms=int(timeout * 1000), **login)).id

    async def first_get(self, address: str, timeout: float, seconds: float = 2 * PATIENCE, **login: str) -> Call:
        """Returns the call that has failed, or the get. Some clients contact a node when they connect, and others later."""
        call = await self.end_of("connect", seconds, addresses=[address], timeout_ms=int(timeout * 1000), **login)
        return call if call.error else await self.end_of("get", seconds, client=call.id, key="shop/k")

    async def expect(self, call: Call, name: str, value: str | None = None) -> None:
        """Takes the call's next event, which must have this name, and this value or a change with it."""
        try:
            event = await asyncio.wait_for(call.next(), PATIENCE)
        except asyncio.TimeoutError:
            raise Violation(f"{self.name}: {call} has not reported {name} {value or ''}") from None
        told = event and (event.name, event.data["value"] if isinstance(event.data, dict) else event.data)
        require(told == (name, value), f"{self.name}: {call} has reported {told or call.error} instead of {name} {value or ''}")

    async def watch(self, client: int, prefix: str) -> Call:
        call = self.driver.start("watch", client=client, prefix=prefix, state=False, current=False, ready=True)
        await self.expect(call, "begun")
        return call
