#!/usr/bin/env python3
"""Runs the conformance suite for clients (README.md)."""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import shutil
import sys
import tempfile
import time
import traceback
from collections import Counter
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent))
sys.dont_write_bytecode = True

from clients import Clients  # noqa: E402
from cluster import Cluster, free_ports, keep_log, programs_or  # noqa: E402
from driver_process import Driver  # noqa: E402
from http_proxy import HttpProxy  # noqa: E402
from native_proxy import NativeProxy  # noqa: E402
from nodes import NODES, PATIENCE, Nodes, Violation  # noqa: E402
from proxy import OUTAGES, Proxy  # noqa: E402
from scenarios.keys import Keys  # noqa: E402
from scenarios.locks import Locks  # noqa: E402
from scenarios.losses import Losses  # noqa: E402
from scenarios.one_request import OneRequest  # noqa: E402
from scenarios.raw_http import RawHttp  # noqa: E402
from scenarios.transactions import Transactions  # noqa: E402
from scenarios.watches import Watches  # noqa: E402
from seed import Seed, together  # noqa: E402

# Python compiles the client once for all seeds, and writes nothing into the tree.
PYTHON = ["{python}", "-E", "-X", "pycache_prefix={cache}"]
# The command of each driver. The scenario `http` needs none.
DRIVERS: dict[str, list[str]] = {
    "cpp": ["{programs}/conformance_driver"],
    "python": [*PYTHON, "{here}/drivers/blocking.py", "{source}/client/python"],
    "asyncio": [*PYTHON, "{here}/drivers/asynchronous.py", "{source}/client/python"],
    "javascript": ["{node}", "{here}/drivers/javascript.mjs", "{source}/client/javascript/kahuna.js"],
    "http": [],
}
SEED_MAX = 3 * PATIENCE


async def cause_outage(seed: Seed, proxy: Proxy, timeout_ms: int) -> None:
    """Some seeds have an outage that lasts longer than a call's timeout."""
    dice = seed.dice("outage")
    if dice.random() < 0.3:
        await asyncio.sleep(dice.uniform(0.3, 1.5))
        await proxy.fail_for(dice.choice(OUTAGES), 1.2 * timeout_ms / 1000)


async def run_scenarios(seed: Seed, driver: Driver, ports: list[int]) -> None:
    is_native = driver.abilities["protocol"] == "native"
    kind, node_ports = (NativeProxy, seed.nodes.native_ports) if is_native else (HttpProxy, seed.nodes.http_ports)
    proxy = kind(ports, node_ports, seed.dice("proxy"), seed.log)
    try:
        await proxy.open()
        clients = Clients(seed, driver, proxy)
        await clients.open()
        keys, transactions = Keys(seed, clients), Transactions(seed, clients)
        scenarios = [keys, transactions, Locks(seed, clients), Losses(seed, clients)]
        scenarios += [one(seed, clients, keys, transactions) for one in (OneRequest, Watches)]
        await together(
            seed.kill_and_end_load(lambda: proxy.node_in_use),
            cause_outage(seed, proxy, clients.timeout_ms),
            clients.replace_often(),
            *(scenario.load() for scenario in scenarios),
        )
        await proxy.calm_down()
        await together(*(scenario.settle() for scenario in scenarios))
        await clients.close()
        await driver.finish()
    finally:
        proxy.close()
        seed.successes["faults"] = proxy.faults
        seed.violations += [f"the proxy failed: {defect!r}" for defect in proxy.defects]


async def run_seed(seed: Seed, command: list[str], ports: list[int], folder: Path) -> None:
    driver = Driver(seed.clock, seed.log)

    async def work() -> None:
        if command:
            await driver.launch(command, str(folder / "stderr.txt"))
            await together(driver.listen(), run_scenarios(seed, driver, ports))
        else:
            scenario = RawHttp(seed)
            await together(seed.kill_and_end_load(lambda: scenario.node_in_use), scenario.load())
            await scenario.settle()

    try:
        await asyncio.wait_for(work(), SEED_MAX)
    except asyncio.TimeoutError:
        raise Violation(f"calls have not ended after {SEED_MAX:.0f} s: {', '.join(map(str, driver.open_calls.values()))}") from None
    finally:
        await driver.kill()


async def judge(seed: Seed, command: list[str], ports: list[int], folder: Path, checker: str) -> None:
    """Runs a seed and checks its history. Keeps its folder if it has failed."""
    folder.mkdir(parents=True, exist_ok=True)
    is_complete = False
    try:
        await run_seed(seed, command, ports, folder)
        is_complete = True
    except Violation as violation:
        seed.violations.append(str(violation))
    except Exception:  # a scenario has met a result of the wrong form
        seed.violations.append(traceback.format_exc())
    history = folder / "history.jsonl"
    history.write_text("".join(json.dumps(record) + "\n" for record in seed.history))
    if is_complete:
        checking = await asyncio.create_subprocess_exec(checker, history, stdout=asyncio.subprocess.PIPE)
        verdict, _ = await checking.communicate()
        if checking.returncode != 0:
            seed.violations.insert(0, verdict.decode().strip() or f"the checker ended with status {checking.returncode}")
    if seed.violations:
        (folder / "trace.txt").write_text("".join(f"{line.rstrip()}\n" for line in sorted(seed.trace, key=lambda line: line[:9])))
        for file in folder.iterdir():
            keep_log(f"{folder.name}-{file.name}", file.read_text(errors="replace"))
    else:
        shutil.rmtree(folder)


async def run_all(options: argparse.Namespace, cluster: Cluster) -> int:
    """Returns the number of seeds that have failed."""
    nodes = Nodes(cluster)
    waiting = [(name, number) for number in reversed(options.seeds) for name in reversed(options.drivers)]
    totals: dict[str, Counter[str]] = {name: Counter() for name in options.drivers}

    async def work(ports: list[int]) -> None:
        while waiting:
            name, number = waiting.pop()
            seed, folder = Seed(name, number, nodes), options.keep / f"{name}-{number}"
            await judge(seed, command_of(name, options), ports, folder, f"{options.programs}/conformance_check")
            totals[name].update({"seeds": 1, "failed": int(bool(seed.violations)), **seed.successes})
            if seed.violations:
                print(f"FAILED: {name}, seed {number}", *seed.violations[:5], f"The history and the trace are in {folder}", sep="\n  ")
                if options.fail_fast:
                    waiting.clear()
            elif options.verbose:
                print(f"passed: {name}, seed {number}, {seed.clock() / 1e6:.1f} s")
            sys.stdout.flush()

    async def change_members() -> None:
        while waiting and NODES > 3:
            await nodes.grow_and_shrink()
            print("a node has joined and left", flush=True)

    began = time.monotonic()
    await together(change_members(), *(work(free_ports(NODES)) for _ in range(options.jobs)))
    for name, total in totals.items():
        print(f"{name}: {', '.join(f'{count} {what}' for what, count in total.items())}")
    print(f"{len(nodes.kills)} nodes were killed in {time.monotonic() - began:.0f} s")
    return sum(total["failed"] for total in totals.values())


def seeds_of(text: str) -> range:
    first, _, last = text.partition("..")
    if not (first.isdigit() and (last or first).isdigit() and int(first) <= int(last or first)):
        raise argparse.ArgumentTypeError(f"{text} names no seeds; write 7 or 1..200")
    return range(int(first), int(last or first) + 1)


def drivers_of(text: str) -> list[str]:
    names = list(dict.fromkeys(text.split(",")))
    if not set(names) <= set(DRIVERS):
        raise argparse.ArgumentTypeError(f"{text} names an unknown driver; choose among {','.join(DRIVERS)}")
    return names


def add_program_options(parser: argparse.ArgumentParser) -> None:
    root = HERE.parents[2]
    parser.add_argument("--drivers", type=drivers_of, default=list(DRIVERS), help=f"some of {','.join(DRIVERS)} (all)")
    parser.add_argument("--bin", type=Path, default=root / "build/dev/bin", help="the folder of kahuna-node (build/dev/bin)")
    parser.add_argument("--programs", type=Path, help="the folder of conformance_check and conformance_driver (BIN/../tests)")
    parser.add_argument("--source", type=Path, default=root, help="the tree whose Python and JavaScript clients are used (this one)")
    parser.add_argument("--python", default=sys.executable, help="the program for the Python drivers (the runner's)")
    parser.add_argument("--node", default="node", help="the program for the JavaScript driver (node)")


def find_programs(options: argparse.Namespace) -> None:
    options.programs = options.programs or options.bin.parent / "tests"
    options.bin = programs_or(options.bin)
    options.source = options.source.resolve()


def command_of(name: str, options: argparse.Namespace) -> list[str]:
    return [word.format(here=HERE, **vars(options)) for word in DRIVERS[name]]


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add_program_options(parser)
    parser.add_argument("--seeds", type=seeds_of, default=range(1, 4), metavar="A..B", help="the seeds for each driver (1..3)")
    parser.add_argument("--jobs", type=int, default=8, help="how many seeds run at the same time (8)")
    parser.add_argument("--keep", type=Path, help="where the files of failed seeds are kept (a new temporary folder)")
    parser.add_argument("--fail-fast", action="store_true", help="starts no more seeds after a failure")
    parser.add_argument("--verbose", action="store_true", help="also prints the seeds that pass")
    options = parser.parse_args()
    find_programs(options)
    if options.jobs < 1:
        parser.error("--jobs is below 1; no seed would run")
    commands = [DRIVERS[name][0].format(**vars(options)) for name in options.drivers if DRIVERS[name]]
    for program in (f"{options.bin}/kahuna-node", f"{options.programs}/conformance_check", *commands):
        if not shutil.which(program):
            parser.error(f"there is no program {program}; build the target client_conformance, or say where the program is")
    return options


def main() -> int:
    options = read_options()
    options.keep = options.keep or Path(tempfile.gettempdir(), f"kahuna-conformance-{os.getpid()}-{int(time.time())}")
    cluster = Cluster(options.bin)
    try:
        with tempfile.TemporaryDirectory(prefix="kahuna-pycache-") as options.cache:
            failed = asyncio.run(run_all(options, cluster))
    finally:
        cluster.end()
    if options.keep.is_dir() and not any(options.keep.iterdir()):
        options.keep.rmdir()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
