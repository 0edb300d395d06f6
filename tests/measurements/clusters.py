"""Starts the systems that the measurements compare, and puts load on them: Kahuna, etcd, and a bare replicated log ("the floor").

Nothing here waits for ever: a system that does not serve ends the program.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Dict, Iterator, Sequence, TypeVar

from network import Network
from quotas import cpu_seconds

Result = Dict[str, float]  # of one load: per_second, p50 and p99 in ms, errors; the servers' cores or cpu_us for a request
Started = TypeVar("Started", bound="Cluster")

KEYS = 100_000  # also the default of the load programs
WARMUP_S = 1
HTTP_CLIENTS = 64
SETTLED_S, SETTLING_MAX_S = 7, 180
BATCH_MAX_S = 3600
QUIET_CORES = 0.1


class UnknownWorkload(Exception):
    """The build's kahuna-bench has refused its options."""


def run(command: Sequence[object], timeout: int = 900, **more: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(part) for part in command], capture_output=True, text=True, timeout=timeout, **more)


def must(done: subprocess.CompletedProcess[str]) -> None:
    if done.returncode != 0:
        sys.exit(f"{done.args[0]} has failed: {done.stderr}")


def report_of(done: subprocess.CompletedProcess[str]) -> Any:
    """A load that has met errors still prints its report."""
    if not done.stdout.strip():
        sys.exit(f"{done.args[0]} has ended with status {done.returncode} and no result: {done.stderr}")
    return json.loads(done.stdout.splitlines()[-1])


def exit_on_signals() -> None:
    """SIGTERM and SIGHUP then end the clusters too."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit("ended"))


@contextlib.contextmanager
def signals_deferred() -> Iterator[None]:
    """An interrupt takes effect only after the context, provided that no other thread runs."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP))
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def require_programs(build: str, *programs: str) -> None:
    for program in programs:
        if not os.access(f"{build}/{program}", os.X_OK):
            sys.exit(f"there is no program {build}/{program}; name the folder of a build that has it")


def require_free_ports(ports: Sequence[int], advice: str = "stop the program that uses it") -> None:
    """The loads would write to whatever cluster answers there."""
    for port in ports:
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError as why:
                sys.exit(f"port {port} of 127.0.0.1 is needed: {why.strerror}; {advice}")


def resident_mb(pid: int) -> float:
    with open(f"/proc/{pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS")) / 1024


def directory_mb(path: str) -> float:
    # Disk usage, since preallocated files are not full.
    return int(run(["du", "-s", "-B1", path]).stdout.split()[0]) / 1e6


def peer_load(program: str, endpoints: str, told: str, clients: int, connections: int, seconds: int) -> Result:
    """Runs one of the programs of tests/measurements/peers. `told` can override the warm-up."""
    found = report_of(done := run([program, "--warmup", WARMUP_S, *told.split(), "--clients", clients, "--conns", connections,
                                   "--duration", seconds, "--endpoints", endpoints]))
    if found["errs"]:
        sys.stderr.write(done.stderr)
    return {"per_second": found["ops_s"], "p50": found["p50"], "p99": found["p99"], "errors": found["errs"], "cpu_us": found["srv_us"]}


def peer_batch(program: str, endpoints: str, told: str, count: int, connections: int) -> None:
    """Makes so many requests, as quickly as possible."""
    if not count:
        return
    done = run([program, *told.split(), "--total", count, "--clients", 256, "--conns", connections, "--maxdur", BATCH_MAX_S,
                "--endpoints", endpoints], timeout=BATCH_MAX_S + 60)
    if (made := report_of(done)["ops"]) < count:
        sys.exit(f"{program} has made only {made} of {count} requests: {done.stderr}")


def etcd_fill(build: str, endpoints: str, keys: int) -> None:
    peer_batch(f"{build}/etcdload", endpoints, "--op load", keys, 16)


class Cluster:
    """Processes with a directory; a context manager."""

    def __init__(self, build: str, nodes: int = 3, arguments: Sequence[object] = (), network: Network = Network()) -> None:
        self.build = build
        self.peers = build  # the folder of the load programs
        self.nodes = nodes
        self.arguments = arguments
        self.network = network
        self.directory = tempfile.mkdtemp(prefix="kahuna-compare-")
        self.processes: list[subprocess.Popen[bytes]] = []
        self.endpoints = ""
        self.environment: dict[str, str] = {}  # further variables for the nodes

    def __enter__(self: Started) -> Started:
        try:
            self.start()
            self.wait_until_serving()
            time.sleep(1)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with signals_deferred():
            self.stop()
            shutil.rmtree(self.directory, ignore_errors=True)

    def stop(self) -> None:
        self._signal(signal.SIGTERM)
        self._signal(signal.SIGCONT)
        for process in self.processes:
            try:
                process.wait(10)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def restart(self) -> None:
        self.stop()
        self.processes.clear()
        self.start()
        self.wait_until_serving()

    def last_output(self) -> str:
        """The logs are deleted with the cluster, so an error message gives their end."""
        return "".join(Path(self.directory, f"log{i}").read_text()[-1000:] for i in range(len(self.processes)))

    def start(self) -> None:
        raise NotImplementedError

    def is_serving(self) -> bool:
        raise NotImplementedError

    def spawn(self, node: int, command: Sequence[object]) -> None:
        with open(os.path.join(self.directory, f"log{len(self.processes)}"), "w") as log:
            self.processes.append(subprocess.Popen([*self.network.prefix(node), *map(str, command)], stdout=log, stderr=log,
                                                   env={**os.environ, **self.environment}))

    def pids(self) -> str:
        return ",".join(str(process.pid) for process in self.processes)

    def wait_until_serving(self) -> None:
        deadline = time.monotonic() + 30
        while not self.is_serving():
            if time.monotonic() > deadline:
                sys.exit(f"{type(self).__name__} did not serve within 30 s; the end of its output:\n{self.last_output()}")
            time.sleep(0.1)

    def wait_until_quiet(self) -> None:
        """Lets the nodes finish the flushes and compactions that their writes have caused."""
        for _ in range(SETTLING_MAX_S):
            before = sum(cpu_seconds(process.pid) for process in self.processes)
            time.sleep(1)
            if sum(cpu_seconds(process.pid) for process in self.processes) - before < QUIET_CORES:
                break
        os.sync()

    def require_running(self) -> None:
        if any(process.poll() is not None for process in self.processes):
            sys.exit(f"a node has ended; the end of the cluster's output:\n{self.last_output()}")

    def suspend(self) -> None:
        """Stops the nodes with all their background work, and writes out what the kernel would write for them later."""
        self._signal(signal.SIGSTOP)
        os.sync()

    def resume(self) -> None:
        """The nodes may hold an election first, since their clocks have run on."""
        self._signal(signal.SIGCONT)
        self.wait_until_serving()

    def footprint(self) -> dict[str, float]:
        return {
            "resident MB a node": statistics.mean(resident_mb(p.pid) for p in self.processes),
            "disk MB a node": directory_mb(self.directory) / len(self.processes),
        }

    def _signal(self, number: int) -> None:
        for process in self.processes:
            process.send_signal(number)


class Kahuna(Cluster):
    first_port = 4970
    http = False  # also serves the HTTP API, on the ports after
    cached: object = None  # the leaderships and the keys of the last warm()

    def arguments_of(self, node: str) -> Sequence[object]:
        return self.arguments

    def http_address(self, i: int) -> str:
        return f"{self.network.host(i)}:{self.first_port + 2 * self.nodes + i - 1}" if self.http else "off"

    @property
    def http_endpoints(self) -> str:
        return ",".join(self.http_address(i) for i in range(1, self.nodes + 1))

    def start(self) -> None:
        if self.network.is_loopback:
            require_free_ports(range(self.first_port, self.first_port + (3 if self.http else 2) * self.nodes))
        addresses = [f"{self.network.host(i + 1)}:{self.first_port + 2 * i}" for i in range(self.nodes)]
        members = ",".join(f"n{i}={address}" for i, address in enumerate(addresses, 1))
        serves = ["--http-serves", "all"] if self.http and not self.network.is_loopback else []
        if not self.network.is_loopback and "--certs" not in self.arguments_of("n1"):
            serves.append("--insecure")
        for i, address in enumerate(addresses, 1):
            self.spawn(i, [f"{self.build}/bin/kahuna-node", "--node-id", f"n{i}", "--listen", address, "--initial-cluster", members,
                           "--data-dir", f"{self.directory}/n{i}", "--http", self.http_address(i), *serves, *self.arguments_of(f"n{i}")])
        self.endpoints = ",".join(addresses)

    def is_serving(self) -> bool:
        return self.ask("kahuna-cli", "--set", "compare/ready", "--value", "1").returncode == 0

    def ask(self, program: str, *arguments: object) -> subprocess.CompletedProcess[str]:
        return run(self.command(program, *arguments))

    def command(self, program: str, *arguments: object) -> list[str]:
        return [f"{self.build}/bin/{program}", "-c", self.endpoints, *map(str, arguments)]

    def leaderships(self) -> list[tuple[str, int]]:
        """Returns the leader and the term of each partition."""
        must(done := self.ask("kahuna-cli", "--format", "json", "--cluster"))
        return [(partition["leader"], partition["term"]) for partition in report_of(done)["partitions"]]

    def leader(self) -> int:
        """Waits until one node leads all partitions, and returns its number."""
        deadline = time.monotonic() + SETTLING_MAX_S
        while len(leaders := {leader for leader, _ in self.leaderships()}) != 1 or not all(leaders):
            if time.monotonic() > deadline:
                sys.exit(f"no node leads all partitions after {SETTLING_MAX_S} s; repeat the command on a quiet machine")
            time.sleep(0.05)
        return int(leaders.pop()[1:])

    def leader_endpoint(self) -> str:
        return self.endpoints.split(",")[self.leader() - 1]

    def bare_load(self, told: str, clients: int, connections: int, seconds: int) -> Result:
        """`told` has the options of kahunaload."""
        return peer_load(f"{self.peers}/kahunaload", self.leader_endpoint(), f"{told} --pids {self.pids()}", clients, connections, seconds)

    def pass_over(self, op: str, count: int, told: str = "") -> None:
        """Makes so many requests of kahunaload."""
        peer_batch(f"{self.peers}/kahunaload", self.leader_endpoint(), f"--op {op} {told}", count, 1)

    def age(self, sets: int) -> None:
        self.pass_over("put", sets)

    def warm(self, told: str) -> None:
        """Reads all keys, unless the same leader has already read them. A cluster often elects another when it resumes."""
        self.leader()
        if self.cached != (wanted := (self.leaderships(), told)):
            self.pass_over("sweep", KEYS, told)
            self.cached = wanted

    def load(self, told: str, clients: int, connections: int, seconds: int) -> Result:
        return self.result_of(run(self.load_command(told, clients, connections, seconds)), clients)

    def load_command(self, told: str, clients: int, connections: int, seconds: int) -> list[str]:
        pids = ["--pids", self.pids()] if "sessions" in told else []
        if pids:
            seconds = max(seconds, 6)  # each session is renewed every five
        return self.command("kahuna-bench", *told.split(), "--concurrency", clients, "--connections", connections,
                            "--duration", seconds, "--warmup", WARMUP_S, "--format", "json", *pids)

    def result_of(self, done: subprocess.CompletedProcess[str], clients: int) -> Result:
        if done.returncode == 2:
            raise UnknownWorkload(f"{self.build}: {done.stderr.strip()}")
        # A mixed load counts as a whole, with the percentiles of its slower kind. For writes with watchers, only the
        # notifications count.
        found = report_of(done)
        operations = [o for o in found["operations"] if o["op"] == "told"] or found["operations"]
        count = sum(o["count"] for o in operations)
        # The other loads count each operation that ends in the measured time. kahuna-bench leaves out those that began before it, which
        # is one of each client. In a short turn on busy keys, that would be several percent.
        if count and "--pids" not in done.args:
            count += clients
        return {
            "per_second": count / found["duration_s"],
            "p50": max((o["p50_ms"] for o in operations), default=0),
            "p99": max((o["p99_ms"] for o in operations), default=0),
            "errors": sum(sum(o["errors"].values()) for o in found["operations"]),
            "cores": found.get("nodes_cpu_cores", 0),
        }

    def fill(self, keys: int) -> None:
        must(self.ask("kahuna-bench", "--workload", "get", "--key-space", keys, "--concurrency", 1, "--duration", 1))


class KahunaHttp(Kahuna):
    http = True

    def partitions(self) -> Any:
        with contextlib.closing(http.client.HTTPConnection(self.http_address(1), timeout=20)) as connection:
            connection.request("GET", "/v1/cluster")
            return json.load(connection.getresponse())["partitions"]

    def spread_leaders(self) -> None:
        """Retries, since a cluster that has just formed may refuse the setting."""
        deadline = time.monotonic() + SETTLING_MAX_S
        while (done := self.ask("kahuna-cli", "cluster", "set", "leaders", "spread")).returncode != 0 and time.monotonic() < deadline:
            self.require_running()
            time.sleep(0.5)
        must(done)


def wait_until_settled(clusters: Sequence[KahunaHttp]) -> None:
    """Waits until every partition has kept its leader and its log for SETTLED_S."""
    began = changed = time.monotonic()
    known = None
    while time.monotonic() - changed < SETTLED_S:
        if time.monotonic() - began > SETTLING_MAX_S:
            sys.exit(f"the leaders still move after {SETTLING_MAX_S} s; repeat the command on a quiet machine")
        time.sleep(0.5)
        for cluster in clusters:
            cluster.require_running()
        layout = [(partition["leader"], partition.get("log")) for cluster in clusters for partition in cluster.partitions()]
        if layout != known or not all(leader for leader, _ in layout):
            known, changed = layout, time.monotonic()


class KahunaBefore(Kahuna):
    """Runs beside another cluster of Kahuna."""

    first_port = 4990


class KahunaSecured(Kahuna):
    """Kahuna with certificates for the nodes and for the load, which logs in as the user admin."""

    def arguments_of(self, node: str) -> Sequence[object]:
        return [*self.arguments, "--certs", f"{self.directory}/certs/{node}"]

    def start(self) -> None:
        for owners in (["node", *(f"n{i}={self.network.host(i)}" for i in range(1, self.nodes + 1))], ["user", "admin"]):
            must(run([f"{self.build}/bin/kahuna-cli", "certs", *owners], cwd=self.directory))
        super().start()

    def command(self, program: str, *arguments: object) -> list[str]:
        return super().command(program, "--certs", f"{self.directory}/certs/admin", *arguments)


def etcd_version() -> str:
    """Such as "etcd 3.5.16"."""
    return "etcd " + run([os.environ.get("ETCD", "etcd"), "--version"]).stdout.split()[2]


def etcdctl(*arguments: object) -> subprocess.CompletedProcess[str]:
    return run([os.environ.get("ETCDCTL", "etcdctl"), *arguments], env={**os.environ, "ETCDCTL_API": "3"})


class Etcd(Cluster):
    def peer_url(self, i: int) -> str:
        return f"http://{self.network.host(i)}:{23900 + i}"

    def member(self, i: int) -> list[str]:
        """The options that say which member this is."""
        peers = ",".join(f"n{peer}={self.peer_url(peer)}" for peer in (1, 2, 3))
        return ["--name", f"n{i}", "--data-dir", f"{self.directory}/n{i}", "--initial-advertise-peer-urls", self.peer_url(i),
                "--initial-cluster", peers]

    def start(self) -> None:
        if self.network.is_loopback:
            require_free_ports([23890 + i for i in (1, 2, 3)])
        addresses = [f"{self.network.host(i)}:{23890 + i}" for i in (1, 2, 3)]
        for i, address in enumerate(addresses, 1):
            self.spawn(i, [os.environ.get("ETCD", "etcd"), *self.member(i), "--listen-client-urls", f"http://{address}",
                           "--advertise-client-urls", f"http://{address}", "--listen-peer-urls", self.peer_url(i),
                           "--quota-backend-bytes", 8 << 30, "--log-level", "error"])
        self.endpoints = ",".join(addresses)

    def is_serving(self) -> bool:
        return etcdctl("--endpoints", self.endpoints, "--command-timeout", "1s", "endpoint", "health").returncode == 0

    def load(self, told: str, clients: int, connections: int, seconds: int) -> Result:
        return peer_load(f"{self.build}/etcdload", self.endpoints, told, clients, connections, seconds)

    def fill(self, keys: int) -> None:
        etcd_fill(self.build, self.endpoints, keys)

    def age(self, sets: int) -> None:
        peer_batch(f"{self.build}/etcdload", self.endpoints, "--op put", sets, 16)


class Floor(Cluster):
    """It runs only on loopback."""

    def start(self) -> None:
        tool = f"{self.build}/raftfloor"
        for i, port in ((2, 24892), (3, 24893)):
            self.spawn(i, [tool, "follower", port, f"{self.directory}/{i}", "file"])
        time.sleep(0.5)
        self.spawn(1, [tool, "leader", 24891, f"{self.directory}/1", "file", 24892, 24893])
        time.sleep(1)

    def is_serving(self) -> bool:
        return all(process.poll() is None for process in self.processes)

    def load(self, clients: int, connections: int, seconds: int) -> Result:
        return peer_load(f"{self.build}/raftload", "127.0.0.1:24891", "--op put", clients, connections, seconds)
