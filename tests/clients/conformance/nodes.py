"""The cluster that all seeds share: kills its nodes one at a time, changes its members, and asks them without a proxy."""

from __future__ import annotations

import asyncio
import json
import time
from typing import Mapping

from cluster import TEST_NODES, Cluster
from http_messages import BROKEN, Json, Message, exchange

NODES = TEST_NODES or 3
PATIENCE = 60.0  # for what must happen soon, on a busy machine
CALM = 2.5  # between a node's return and the next kill


class Violation(Exception):
    """A seed has failed, and cannot continue."""


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])


class Nodes:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.http_ports = [port_of(address) for address in cluster.addresses]
        self.native_ports = [port_of(address) for address in cluster.native_addresses]
        self.kills: list[tuple[float, int]] = []  # when, and which node
        self._down: int | None = None
        self._restart: asyncio.Future[None] | None = None

    async def send(self, node: int, method: str, target: str, body: str = "", fields: Mapping[str, str] = {}) -> Message | None:
        """Sends a request once. None: there was no answer."""
        lines = [f"{method} {target} HTTP/1.1", f"Host: 127.0.0.1:{self.http_ports[node]}", "Accept: application/json"]
        lines += [f"Content-Length: {len(body)}", *(f"{name}: {value}" for name, value in fields.items())]
        try:
            return await exchange(self.http_ports[node], "\r\n".join([*lines, "", body]).encode())
        except BROKEN:
            return None

    async def ask(self, method: str, target: str, body: str = "", fields: Mapping[str, str] = {}) -> Json:
        """Repeats a request that may be repeated until a node answers it."""
        deadline = time.monotonic() + PATIENCE
        while True:
            for node in range(NODES):
                answer = None if node == self._down else await self.send(node, method, target, body, fields)
                if answer and answer.status in (200, 404, 412):
                    return answer.json()
            if time.monotonic() > deadline:
                raise Violation(f"the cluster did not answer {method} {target} for {PATIENCE:.0f} s: {answer and answer.body!r}")
            await asyncio.sleep(0.1)

    async def leader(self, share: float) -> int | None:
        """The leader of the partition at this share of all partitions, if that is a founder."""
        partitions = (await self.ask("GET", "/v1/status"))["cluster"]["partitions"]
        name = partitions[int(share * len(partitions))].get("leader")
        return int(name[1:]) - 1 if name and int(name[1:]) <= NODES else None

    def may_kill(self) -> bool:
        """Raises what went wrong with a node."""
        for node in range(NODES):
            if node != self._down and self._cluster.exit_status(node) is not None:
                raise Violation(f"node n{node + 1} ended by itself, with status {self._cluster.exit_status(node)}")
        if self._restart and self._restart.done():
            self._restart.result()
        return not self._restart or self._restart.done()

    def kill(self, node: int, seconds_down: float) -> None:
        """Does nothing while the cluster recovers from another kill."""
        if self.may_kill():
            self._down = node
            self._cluster.kill(node)
            self.kills.append((time.monotonic(), node))
            self._restart = asyncio.ensure_future(self._start_again(node, seconds_down))

    async def _start_again(self, node: int, seconds_down: float) -> None:
        await asyncio.sleep(seconds_down)
        self._cluster.start(node)
        deadline = time.monotonic() + PATIENCE
        while not ((answer := await self.send(node, "GET", "/ready")) and answer.status == 200):
            self._cluster.check_running(node)
            if time.monotonic() > deadline:
                raise Violation(f"node n{node + 1} is not ready {PATIENCE:.0f} s after its restart: {answer and answer.body!r}")
            await asyncio.sleep(0.1)
        self._down = None
        await asyncio.sleep(CALM)

    async def grow_and_shrink(self) -> None:
        """Adds a node, and removes it once it has a replica."""
        node = self._cluster.plan_node()
        name = f"n{node + 1}"
        await self._order("add", f"{name}={self._cluster.native_addresses[node]}")
        self._cluster.start(node)
        deadline = time.monotonic() + PATIENCE
        while f'"{name}"' not in json.dumps((await self.ask("GET", "/v1/cluster"))["partitions"]):
            self._cluster.check_running(node)
            if time.monotonic() > deadline:
                raise Violation(f"node {name} has no replica {PATIENCE:.0f} s after its start")
            await asyncio.sleep(1)
        await asyncio.sleep(CALM)
        await self._order("remove", name)

    async def _order(self, *words: str) -> None:
        command = self._cluster.shell_command("--timeout", f"{PATIENCE:.0f}s", "cluster", *words)
        shell = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.DEVNULL, stderr=asyncio.subprocess.PIPE)
        _, complaint = await shell.communicate()
        if shell.returncode != 0:
            raise Violation(f"cluster {' '.join(words)} has failed: {complaint.decode().strip()}")

    async def post(self, node: int, target: str, body: Json, fields: Mapping[str, str] = {}) -> Message | None:
        return await self.send(node, "POST", target, json.dumps(body), fields)
