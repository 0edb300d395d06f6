#!/usr/bin/env python3
"""Confronts each client with single events, such as a frozen node or a lost quorum (README.md)."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import itertools
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import AsyncIterator, Awaitable, Callable

import run  # first, since it sets the path of the other modules
from cluster import Cluster, free_ports, keep_log
from driver_process import Driver
from http_messages import BROKEN, exchange
from lost_quorum import CLIENT_TIMEOUT, check_calls, check_paths
from nodes import PATIENCE, Nodes, Violation
from seed import eventually, together
from stage import LoneNode, Relay, Subject, require, shell, wait_until
from timing import time_limit

# For tests/support/preload/failing_network.cpp. Nodes answer to the name localhost without further options.
FROZEN_HOST = "127.0.0.2"
NAMES = f"localhost=0:{FROZEN_HOST},127.0.0.1;silent.test=3600000:"
# A busy key keeps its revisions for 15 s, and a node tells a quiet watch a new position after 25 s at the latest.
QUIET_FOR = 24.0


class Events:
    """Each public method is a case. It takes all drivers at once, so that they meet the same event."""

    def __init__(self, programs: str, subjects: list[Subject]) -> None:
        self._programs, self._subjects = programs, subjects

    async def frozen_node_behind_a_name(self) -> None:
        async with LoneNode(self._programs).running() as node:
            await self._pass_frozen_node(node, "http", {})

    async def frozen_node_behind_a_name_with_tls(self) -> None:
        async with self._secured_node() as (node, login, secret):
            await self._pass_frozen_node(node, "https", {**login, "password": secret})

    async def silent_resolver(self) -> None:
        async def check(subject: Subject) -> None:
            call = await subject.first_get(subject.address("silent.test", 4870, 4871), 3, time_limit(3.5))
            require(call.error and call.error["code"] == "unavailable", f"{subject.name}: {call} has ended with {call.error}")
            require(call.error and "name servers" in call.error["message"], f"{subject.name}: the error has no cause: {call.error}")

        await self._each(check)

    async def white_space_in_a_password_file(self) -> None:
        async def check(subject: Subject) -> None:
            file, address = node.folder / subject.name, subject.address("127.0.0.1", node.native_port, node.http_port, "https")
            for content in f"{secret}\n\n", f"{secret} \n", f"\r\n\n {secret}\n", "a password \n":
                file.write_text(content)
                call = await subject.first_get(address, PATIENCE, **login, password_file=str(file))
                is_right = not call.error if secret in content else call.error and "white space" in call.error["message"]
                require(is_right, f"{subject.name}: with {content!r}, {call} has ended with {call.error}")

        async with self._secured_node() as (node, login, secret):
            # Failed logins delay the following ones.
            for subject in self._subjects:
                await check(subject)

    async def callback_that_throws(self) -> None:
        async def check(subject: Subject) -> None:
            client, key = await subject.connect([subject.address("127.0.0.1", node.native_port, node.http_port)]), f"{subject.name}/k"
            listening = subject.driver.start("listen", client=client, prefix=f"{subject.name}/")
            await subject.expect(listening, "begun")
            for value in "throw", "escape", "cancel", "return":
                reported = subject.errors.stat().st_size
                # The write comes from elsewhere, because the client must continue without being called.
                await node.order(f"set {key} {value}")
                await subject.expect(listening, "called", value)
                if value != "return":
                    await wait_until(lambda: subject.errors.stat().st_size > reported, f"{subject.name}: {value} is not reported")
            require("on purpose" in subject.errors.read_text(), f"{subject.name}: the exception's message is not reported")
            await subject.succeed("get", client=client, key=key)

        async with LoneNode(self._programs).running() as node:
            await self._each(check)

    async def callback_that_blocks(self) -> None:
        async def check(subject: Subject) -> None:
            client, key = await subject.connect([subject.address("127.0.0.1", node.native_port, node.http_port)], 8), f"{subject.name}/k"
            listening = subject.driver.start("listen", client=client, prefix=f"{subject.name}/")
            await subject.expect(listening, "begun")
            await node.order(f"set {key} block")
            await subject.expect(listening, "called", "block")
            call = await subject.end_of("get", time_limit(8.5), client=client, key=key)
            require(not call.error or "callback" in call.error["message"], f"{subject.name}: the error has no cause: {call.error}")
            listening.tell(resume=True)
            await node.order(f"set {key} return")
            await subject.expect(listening, "called", "return")

        async with LoneNode(self._programs).running() as node:
            await self._each(check)

    async def quiet_watch_loses_its_connection(self) -> None:
        """The watched keys share a rule of history with a busy key, which loses its old revisions meanwhile at a node without watches."""

        async def ask(at: LoneNode, request: str) -> int:
            with contextlib.suppress(*BROKEN):
                return (await exchange(at.http_port, f"{request} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())).status
            return 0

        async def keep_busy(seconds: float) -> None:
            for _ in range(int(seconds * 10)):
                await together(*(ask(at, "PATCH /v1/keys/counters/busy?add=1") for at in (node, unwatched)), asyncio.sleep(0.1))

        async def has_lost_history() -> bool:
            await keep_busy(1)
            return await ask(unwatched, "GET /v1/keys/counters/busy?at=0") == 404

        async def begin(subject: Subject) -> None:
            client = await subject.connect([subject.address("127.0.0.1", *doors)])
            watches[subject] = await subject.watch(client, "counters/quiet/")

        node, unwatched, doors, watches = LoneNode(self._programs), LoneNode(self._programs), free_ports(2), {}
        async with contextlib.AsyncExitStack() as ending:
            targets = node.native_port, node.http_port
            relays = [await ending.enter_async_context(Relay(target).listening(door)) for target, door in zip(targets, doors)]
            # The first leader of a shared log keeps all history for minutes.
            advertised = "--advertise", f"127.0.0.1:{doors[0]}", "--http-advertise", f"127.0.0.1:{doors[1]}"
            await ending.enter_async_context(node.running("--logs", "own", *advertised))
            await ending.enter_async_context(unwatched.running("--logs", "own"))
            for one in node, unwatched:
                await one.order("cluster set history counters/ 7d revisions 10")
            await self._each(begin)
            for value, seconds in ("soon", 0.0), ("late", QUIET_FOR):
                if seconds:
                    await keep_busy(seconds)
                    require(await eventually(has_lost_history, 2 * PATIENCE), "the busy key has kept its revisions")
                require(sum(relay.break_connections() for relay in relays) >= len(watches), "a watch has no connection")
                await node.order(f"set counters/quiet/k {value}")
                await self._each(lambda subject: subject.expect(watches[subject], "change", value))

    async def cut_link(self) -> None:
        async def cut() -> None:
            relays[leader].cut_off, relays[follower].cut_off = cluster.process_id(follower), cluster.process_id(leader)
            await wait_until(lambda: relays[leader].withheld + relays[follower].withheld, "no connection was cut")
            await asyncio.sleep(5)  # several election timeouts

        async with self._cluster() as (cluster, nodes, relays):
            leader = await nodes.leader(0) or 0
            follower = (leader + 1) % 3
            await self._serve_during(cut, nodes, follower)

    async def drain_and_restart(self) -> None:
        async def restart() -> None:
            await shell(*cluster.shell_command("--timeout", f"{PATIENCE:.0f}s", "cluster", "drain", f"n{leader + 1}", "wait", "60s"))
            await asyncio.sleep(1)
            await asyncio.to_thread(cluster.stop, leader)
            cluster.start(leader)
            await asyncio.to_thread(cluster.wait_until_ready, leader)

        async with self._cluster() as (cluster, nodes, _):
            leader = await nodes.leader(0) or 0
            await self._serve_during(restart, nodes, leader)

    async def lost_quorum(self) -> None:
        async def begin(subject: Subject) -> None:
            ports = zip(nodes.native_ports, nodes.http_ports)
            clients[subject] = await subject.connect([subject.address("127.0.0.1", *both) for both in ports], CLIENT_TIMEOUT)

        async def is_explained() -> bool:
            answer = await nodes.send(0, "GET", "/v1/keys/k?timeout=1s")
            return answer is not None and b"has no leader" in answer.body

        clients: dict[Subject, int] = {}
        async with self._cluster() as (cluster, nodes, _):
            await self._each(begin)
            cluster.kill(1)
            cluster.kill(2)
            require(await eventually(is_explained, PATIENCE), "the last node does not name the cause")
            await together(self._each(lambda subject: check_calls(subject, clients[subject])), check_paths(nodes, 0))

    # --- parts

    async def _each(self, work: Callable[[Subject], Awaitable[None]]) -> None:
        """Reports the violations of all drivers."""
        ends = await asyncio.gather(*map(work, self._subjects), return_exceptions=True)
        for end in ends:
            if isinstance(end, BaseException) and not isinstance(end, Violation):
                raise end
        require(not any(ends), "\n  ".join(str(end) for end in ends if end))

    @contextlib.asynccontextmanager
    async def _secured_node(self) -> AsyncIterator[tuple[LoneNode, dict[str, str], str]]:
        async with LoneNode(self._programs).running(is_secured=True) as node:
            secret = (await node.order("user add shop with secret")).split()[0]
            await node.order("grant read on prefix shop/ to shop")
            yield node, {"user": "shop", "ca": f"{node.folder}/certs/ca/ca.crt"}, secret

    @contextlib.asynccontextmanager
    async def _cluster(self) -> AsyncIterator[tuple[Cluster, Nodes, list[Relay]]]:
        """Three nodes, which reach each other through relays."""
        ports, doors = free_ports(6), free_ports(3)
        async with contextlib.AsyncExitStack() as ending:
            relays = [await ending.enter_async_context(Relay(target).listening(door)) for target, door in zip(ports, doors)]
            cluster = await asyncio.to_thread(Cluster, self._programs, 3, ports, doors)
            ending.callback(cluster.end)
            yield cluster, Nodes(cluster), relays

    async def _pass_frozen_node(self, node: LoneNode, scheme: str, login: dict[str, str]) -> None:
        async def check(subject: Subject) -> None:
            began = time.monotonic()
            call = await subject.first_get(subject.address("localhost", node.native_port, node.http_port, scheme), 20, **login)
            require(not call.error, f"{subject.name}: {call} has failed: {call.error}")
            # The native client's time for one address does not grow with its timeout, and must fit into the default one.
            require(not subject.is_native or time.monotonic() - began < time_limit(4), f"{subject.name}: the frozen node has held it up")

        frozen = Relay(None)
        async with frozen.listening(node.native_port, FROZEN_HOST), frozen.listening(node.http_port, FROZEN_HOST):
            await self._each(check)
        require(frozen.accepted >= len(self._subjects), "some client has not tried the frozen node")

    async def _serve_during(self, event: Callable[[], Awaitable[None]], nodes: Nodes, given: int) -> None:
        """Each client is given one node. All its additions must be answered and applied once, and its watch must report each."""

        async def begin(subject: Subject) -> None:
            client = await subject.connect([subject.address("127.0.0.1", nodes.native_ports[given], nodes.http_ports[given])])
            loads[subject] = client, await subject.watch(client, f"{subject.name}/")

        async def load(subject: Subject) -> None:
            client, watch = loads[subject]
            for count in itertools.count(1):
                is_last = happening.done()
                call = await subject.succeed("add", client=client, key=f"{subject.name}/count")
                require(call.result == count, f"{subject.name}: addition {count} has returned {call.result}")
                await subject.expect(watch, "change", str(count))
                if is_last:
                    return
                await asyncio.sleep(0.05)

        loads = {}
        await self._each(begin)
        happening = asyncio.ensure_future(event())
        await together(happening, self._each(load))


CASES = [name for name in vars(Events) if not name.startswith("_")]


async def run_case(case: str, options: argparse.Namespace, folder: Path) -> None:
    """The drivers are new for each case, and are killed after it."""
    sanitizer = f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"
    resolver = ["env", f"LD_PRELOAD={options.names}", f"NETWORK_NAMES={NAMES}", sanitizer]
    trace: list[str] = []
    subjects: list[Subject] = []
    listening: list[asyncio.Future[None]] = []
    try:
        for name in options.drivers:
            driver = Driver(lambda: time.monotonic_ns() // 1000, lambda line, name=name: trace.append(f"{name} {line}\n"))
            errors = folder / f"{case}-{name}.txt"
            await driver.launch([*resolver, *run.command_of(name, options)], str(errors))
            subjects.append(Subject(name, driver, errors))
            listening.append(asyncio.ensure_future(driver.listen()))
        playing = asyncio.ensure_future(getattr(Events(options.bin, subjects), case)())
        ended, _ = await asyncio.wait([playing, *listening], return_when=asyncio.FIRST_COMPLETED)
        playing.cancel()
        await asyncio.wait([playing])
        for one in ended:
            one.result()
    finally:
        for one in listening:
            one.cancel()
        for subject in subjects:
            await subject.driver.kill()
            keep_log(subject.errors.name, subject.errors.read_text(errors="replace"))
        keep_log(f"{case}-trace.txt", "".join(trace))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    run.add_program_options(parser)
    parser.add_argument("--names", type=Path, required=True, help="the library that the target kahuna_failing_network builds")
    parser.add_argument("--case", action="append", choices=CASES, help="a case to run; may be repeated (all)")
    options = parser.parse_args()
    run.find_programs(options)
    options.names = options.names.resolve()
    options.drivers = [name for name in options.drivers if run.DRIVERS[name]]
    failures = 0
    with tempfile.TemporaryDirectory(prefix="kahuna-events-") as folder:
        options.cache = f"{folder}/pycache"
        for case in options.case or CASES:
            began = time.monotonic()
            try:
                asyncio.run(run_case(case, options, Path(folder)))
                print(f"passed: {case}, {time.monotonic() - began:.1f} s", flush=True)
            except Violation as violation:
                failures += 1
                print(f"FAILED: {case}\n  {violation}", flush=True)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
