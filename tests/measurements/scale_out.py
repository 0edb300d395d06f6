"""Measures whether more nodes serve more. This is the part `out` of scripts/scale.

Each node gets the same small share of one core, so the nodes behave like slow, separate machines. The capacity of a cluster is the number
of operations for each second of CPU time of its busiest node. All clusters are loaded at the same time, because the speed of a machine
varies; only the ratios are comparable between runs. The method says nothing about latency, disks or networks.
"""

from __future__ import annotations

import argparse
import itertools
import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple, Sequence

import quotas
from capacities import OTHER_BUILD, Capacities, Round
from clusters import KahunaHttp, must, report_of, require_free_ports, require_programs, run, signals_deferred, wait_until_settled
from option_types import positive

READ_KEYS, WRITTEN_KEYS = 10_000, 100_000
CONNECTIONS = 16  # to each node
WARMUP_S = 2
LATENESS_MAX_S = 60
FIRST_EPHEMERAL_PORT = 32768
PORTS_OF_A_NODE = 4
# With the usual timers, heartbeats would take much of the quota.
SLOW_MACHINE = ("--partition-threads", 0, "--heartbeat-interval", "500ms", "--election-timeout", "3s")


class Load(NamedTuple):
    title: str
    told: str  # the options of its program
    peer: str = ""  # a program of tests/measurements/peers, which takes the place of kahuna-bench
    needs_keys: bool = False
    is_hot: bool = False  # one partition serves it, so every cluster gets the clients of three nodes
    is_contended: bool = False  # see Round; every cluster gets the same clients too
    weight: int = 1  # divides the clients, so that expensive requests end before their deadlines


LOADS = {
    "set": Load("sets", f"--workload set --key-space {WRITTEN_KEYS}"),
    "get": Load("gets", f"--workload get --key-space {READ_KEYS}", needs_keys=True),
    "once": Load("transfers in one request", f"--workload transfer-once --key-space {WRITTEN_KEYS}"),
    "once-bucket": Load("one-request transfers in one bucket", f"--workload transfer-once --key-space {WRITTEN_KEYS} --accounts bucket"),
    "contended": Load("one-request transfers among ten keys", "--workload transfer-once --key-space 10", is_contended=True, weight=3),
    "transfer": Load("interactive transfers", f"--workload transfer --key-space {WRITTEN_KEYS}"),
    "hot-key": Load("gets of one hot key", "--workload get --key-space 1", needs_keys=True, is_hot=True),
    "hot-bucket": Load("reads of one hot bucket", "--workload bucket --key-space 100", needs_keys=True, is_hot=True),
    "etcd-get": Load("etcd's reads", f"--speak etcd --op get --keys {READ_KEYS}", "httpload", needs_keys=True, is_hot=True),
    "redis-get": Load("Redis GET", f"--op get --keys {READ_KEYS}", "respload", needs_keys=True),
    "redis-set": Load("Redis SET", f"--op put --keys {WRITTEN_KEYS}", "respload"),
    "redis-mget": Load("Redis MGET of 16", f"--op mget --keys {READ_KEYS}", "respload", needs_keys=True, weight=2),
    "redis-multi": Load("Redis MULTI of 2", f"--op multi --keys {WRITTEN_KEYS}", "respload", weight=2),
    "redis-pipeline": Load("Redis pipeline of 16 SET", f"--op pipeline --keys {WRITTEN_KEYS}", "respload", weight=4),
    "redis-counter": Load("Redis pipeline with a shared counter", f"--op counter --keys {WRITTEN_KEYS}", "respload", is_contended=True,
                          weight=3),
    "redis-scan": Load("Redis SCAN", f"--op scan --keys {READ_KEYS}", "respload", needs_keys=True, weight=16),
}


def counted(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"


class Shape(NamedTuple):
    nodes: int
    replicas: int = 0  # of each partition; 0 means the nodes' default

    @property
    def title(self) -> str:
        return counted(self.nodes, "node") + (f" with {counted(self.replicas, 'replica')}" if self.replicas else "")


class Sample(NamedTuple):
    at: float
    cpu_seconds: list[float]  # of each node

    def busiest_cores_since(self, first: Sample) -> float:
        return max(after - before for before, after in zip(first.cpu_seconds, self.cpu_seconds)) / (self.at - first.at)


class SlowCluster(KahunaHttp):
    def __init__(self, build: str, shape: Shape, first_port: int, options: argparse.Namespace) -> None:
        replicas = ("--replication-factor", shape.replicas) if shape.replicas else ()
        super().__init__(build, shape.nodes, (*SLOW_MACHINE, "--partitions", options.partitions, *replicas))
        self.first_port = first_port
        self.options = options
        self.redis_ports = {f"n{i + 1}": first_port + 3 * shape.nodes + i for i in range(shape.nodes)}

    def arguments_of(self, node: str) -> Sequence[object]:
        if not any(load.peer == "respload" for load in self.options.loads):
            return self.arguments  # the other build may have no such port
        require_free_ports([self.redis_ports[node]])
        return [*self.arguments, "--redis", f"127.0.0.1:{self.redis_ports[node]}"]

    def stop(self) -> None:
        """An orderly shutdown would take long under the quota, and the data is not needed again."""
        self._signal(signal.SIGKILL)
        super().stop()

    def peer_command(self, load: Load, *arguments: object) -> list[str]:
        """The `arguments` override the load's own."""
        redis_endpoints = ",".join(f"127.0.0.1:{port}" for port in self.redis_ports.values())
        target = redis_endpoints if load.peer == "respload" else self.http_endpoints
        return [f"{self.options.build}/{load.peer}", *load.told.split(), "--endpoints", target, *map(str, arguments)]

    def write_keys(self, load: Load) -> None:
        if load.peer:
            must(run(self.peer_command(load, "--op", "load", "--total", READ_KEYS, "--clients", 64, "--maxdur", 600)))
        else:
            must(self.ask("kahuna-bench", *load.told.split(), "--concurrency", 1, "--rate", 20, "--warmup", 0, "--duration", 1))

    def warm_caches(self, load: Load) -> None:
        """A replica caches only what it has led or read. Under the quota, it would take minutes to read all keys."""
        with self.start_load(load, seconds=1) as process:
            output = process.communicate()
        must(subprocess.CompletedProcess(process.args, process.returncode, *output))

    def sample(self) -> Sample:
        return Sample(time.monotonic(), [quotas.cpu_seconds(process.pid) for process in self.processes])

    def start_load(self, load: Load, seconds: int) -> subprocess.Popen[str]:
        clients = max(1, self.options.clients // load.weight) * (3 if load.is_hot or load.is_contended else self.nodes)
        if load.peer:
            command = self.peer_command(load, "--clients", clients, "--warmup", WARMUP_S, "--duration", seconds)
        else:
            command = self.command("kahuna-bench", *load.told.split(), "--fill", "no", "--concurrency", clients, "--connections",
                                   CONNECTIONS, "--warmup", 0, "--duration", WARMUP_S + seconds, "--format", "json")
        # The scheduler shares a busy machine among process sessions, so each load gets its own.
        return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True)

    def observe_peer(self, process: subprocess.Popen[str]) -> Round:
        time.sleep(WARMUP_S)
        first = self.sample()
        output = process.communicate()
        busiest = self.sample().busiest_cores_since(first)
        found = report_of(subprocess.CompletedProcess(process.args, process.returncode, *output))
        return Round(found["ops_s"], busiest, self.options.quota / 100, found["errs"])

    def observe_bench(self, process: subprocess.Popen[str]) -> Round:
        """Reads the nodes' clocks whenever kahuna-bench reports a second, since the time that it needs to connect varies."""
        assert process.stdout and process.stderr
        samples, counts, complaints = [], [], ""
        for line in process.stderr:
            if not (progress := re.fullmatch(r" *(\d+) s +(\d+) operations/s\n", line)):
                complaints += line
            elif WARMUP_S <= int(progress[1]) <= WARMUP_S + self.options.seconds:
                samples.append(self.sample())
                counts.append(int(progress[2]))
        output = process.stdout.read()
        found = report_of(subprocess.CompletedProcess(process.args, process.wait(), output, complaints))
        errors = sum(sum(operation["errors"].values()) for operation in found["operations"])
        if len(samples) < 2:
            return Round(0, 0, self.options.quota / 100, errors)
        first, last = samples[0], samples[-1]
        return Round(sum(counts[1:]) / (last.at - first.at), last.busiest_cores_since(first), self.options.quota / 100, errors)


def one_round(clusters: Sequence[SlowCluster], load: Load, seconds: int) -> list[Round]:
    # The loads are killed first, because the threads wait for their output.
    with ExitStack() as pipes, ThreadPoolExecutor(len(clusters)) as threads, ExitStack() as running:
        observed = []
        for cluster in clusters:
            process = pipes.enter_context(cluster.start_load(load, seconds))
            running.callback(process.kill)
            observed.append(threads.submit(cluster.observe_peer if load.peer else cluster.observe_bench, process))
        deadline = time.monotonic() + WARMUP_S + seconds + LATENESS_MAX_S
        while not all(one.done() for one in observed):
            if time.monotonic() > deadline:
                sys.exit(f"{load.title}: a load has not ended; repeat the command on a quiet machine")
            time.sleep(0.1)
    for cluster in clusters:
        cluster.require_running()
    return [one.result()._replace(is_contended=load.is_contended) for one in observed]


def start_clusters(options: argparse.Namespace, stack: ExitStack) -> dict[str, SlowCluster]:
    """Returns the clusters by title. They are filled and settled before their quotas apply."""
    planned = {shape.title: (options.build, shape) for shape in options.clusters}
    if options.against:
        planned[OTHER_BUILD] = options.against, Shape(3)
    for build, _ in planned.values():
        require_programs(build, "bin/kahuna-node", "bin/kahuna-cli", "bin/kahuna-bench")
    require_programs(options.build, *(load.peer for load in options.loads if load.peer))
    nodes = sum(shape.nodes for _, shape in planned.values())
    if options.port + PORTS_OF_A_NODE * nodes > FIRST_EPHEMERAL_PORT:
        sys.exit(f"the clusters need {PORTS_OF_A_NODE * nodes} ports below {FIRST_EPHEMERAL_PORT}; give a lower --port")
    with signals_deferred():
        groups = [stack.enter_context(quotas.cgroup(quotas.cpu_controller())) for _ in range(nodes)]
    for group in groups:
        quotas.set_quota(group, options.quota)

    clusters, port = {}, options.port
    for title, (build, shape) in planned.items():
        print(f"starting {title}", file=sys.stderr, flush=True)
        cluster = clusters[title] = stack.enter_context(SlowCluster(build, shape, port, options))
        port += PORTS_OF_A_NODE * shape.nodes
        for load in options.loads:
            if load.needs_keys:
                cluster.write_keys(load)
    wait_until_settled([*clusters.values()])
    for cluster, load in itertools.product(clusters.values(), options.loads):
        if load.needs_keys:
            cluster.warm_caches(load)
    cores = sorted(os.sched_getaffinity(0))
    for i, process in enumerate(process for cluster in clusters.values() for process in cluster.processes):
        quotas.confine(process.pid, groups[i], cores[i % len(cores)])
    return clusters


def measure(clusters: dict[str, SlowCluster], options: argparse.Namespace) -> Capacities:
    found = Capacities([*clusters], {load.title: {title: [] for title in clusters} for load in options.loads},
                       {name: getattr(options, name) for name in ("seconds", "clients", "partitions")})
    for number in range(1, options.rounds + 1):
        for load in options.loads:
            for title, one in zip(clusters, one_round([*clusters.values()], load, options.seconds)):
                found.loads[load.title][title].append(one)
                print(f"round {number}  {load.title:36} {title:26} capacity {one.capacity:7.0f}  busiest node {one.busiest_cores:5.1%}"
                      + (f"  not counted: {one.flaw}" if one.flaw else ""), file=sys.stderr, flush=True)
    return found


def out(options: argparse.Namespace) -> None:
    stack = ExitStack()
    try:
        found = measure(start_clusters(options, stack), options)
    finally:
        with signals_deferred():
            stack.close()
    print(f"\n{found.report()}", flush=True)
    if options.json:
        options.json.write_text(found.to_json(), encoding="utf-8")
    if not found.is_complete():
        sys.exit("some figures have no round that counts; use a quiet machine, more --rounds or --clients, or a lower --quota")


def shapes(text: str) -> list[Shape]:
    words = text.split(",")
    if not all(re.fullmatch(r"[1-9]\d*(x[1-9])?", word) for word in words) or len(set(words)) < len(words):
        raise argparse.ArgumentTypeError(f"'{text}' is not a list of different clusters, such as 3,5,5x5")
    found = [Shape(*map(int, word.split("x"))) for word in words]
    if any(shape.replicas > shape.nodes for shape in found):
        raise argparse.ArgumentTypeError(f"a cluster of '{text}' has more replicas than nodes; write the nodes first, as in 9x5")
    return found


def loads(text: str) -> list[Load]:
    try:
        return [LOADS[name] for name in dict.fromkeys(text.split(","))]
    except KeyError as unknown:
        raise argparse.ArgumentTypeError(f"there is no load {unknown}; choose from {', '.join(LOADS)}") from None


def percent(text: str) -> int:
    if positive(text) > 100:
        raise argparse.ArgumentTypeError("a node cannot use more than 100 percent of its core")
    return int(text)


def writable_file(text: str) -> Path:
    path = Path(text)
    if path.is_dir() or not os.access(path if path.exists() else path.parent, os.W_OK):
        raise argparse.ArgumentTypeError(f"the file '{text}' cannot be written")
    return path


def add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("options of the part out, which measures whether more nodes serve more").add_argument
    add("--clusters", type=shapes, default="3,5,5x5,9", metavar="N,…",
        help="numbers of nodes, each compared with the first; 5x5 means five nodes with five replicas (default: %(default)s)")
    add("--loads", type=loads, default=",".join(LOADS), metavar="LOAD,…", help=f"some of {', '.join(LOADS)} (default: all)")
    add("--quota", type=percent, default=5, metavar="PERCENT", help="share of a core for each node (default: %(default)s)")
    add("--clients", type=positive, default=32, help="clients for each node (default: %(default)s)")
    add("--partitions", type=positive, default=16, help="partitions of each cluster (default: %(default)s)")
    add("--port", type=positive, default=24000, help="the first port; each node takes four (default: %(default)s)")
    add("--json", type=writable_file, metavar="FILE", help="save all rounds in this file, which tests/measurements/chart.py can draw")
