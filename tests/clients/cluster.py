"""Nodes on this machine, for tests of the HTTP clients. They are killed and started again while a client works."""

from __future__ import annotations

import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path
from typing import BinaryIO, Sequence
from unittest import mock

# It overrides the number of nodes that a test would start. Each partition has at most three replicas.
TEST_NODES = int(os.environ.get("KAHUNA_TEST_NODES", "0"))

claims: list[socket.socket] = []  # the ports of this program, by the names that free_port() in tests/support/process.cpp uses


def claim_port(port: int) -> bool:
    claim = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    try:
        claim.bind(f"\0kahuna-test-port-{port}")
        with socket.socket() as trial:
            trial.bind(("127.0.0.1", port))
    except OSError:
        claim.close()
        return False
    claims.append(claim)
    return True


def free_ports_in_a_row(count: int) -> int:
    """Returns the first of them."""
    while True:
        first = random.randrange(10000, 30000 - count)
        if all(claim_port(port) for port in range(first, first + count)):
            return first


def free_ports(count: int) -> list[int]:
    """Ports that no other test takes while this one runs, also while their nodes are down."""
    return [free_ports_in_a_row(1) for _ in range(count)]


def programs_or(built: str) -> str:
    """The folder of the programs under test. They are this build's, unless KAHUNA_BIN names the folder of others."""
    return os.path.abspath(os.environ.get("KAHUNA_BIN") or built)


def programs_with_hooks() -> str:
    """The folder of this build's programs, or an empty text if they have no test hooks."""
    folder = os.environ.get("KAHUNA_BIN_WITH_HOOKS", str(Path(__file__).resolve().parents[2] / "build/dev/bin"))
    assert folder != "undeclared", "this test may start before these programs are built; name it in client_test_runs() in CMakeLists.txt"
    return folder


def use_test_hooks_or_skip(case: unittest.TestCase) -> None:
    """Until the case ends, this build's programs are those under test. The case is skipped if they have no planted defects."""
    folder = programs_with_hooks()
    if not folder:
        case.skipTest("this case needs the test hooks of a debug build")
    setting = mock.patch.dict(os.environ, KAHUNA_BIN=folder)
    setting.start()
    case.addCleanup(setting.stop)


def open_log(log: Path) -> BinaryIO:
    """Opens a node's log for appending. A new one becomes a link into the folder that stays if the test fails (tests/run_test.py)."""
    if (folder := os.environ.get("KAHUNA_TEST_LOGS")) and not log.is_symlink() and not log.exists():
        log.symlink_to(Path(folder, f"{log.parent.name}-{log.name}"))
    return open(log, "ab")


def keep_log(name: str, text: str) -> None:
    """Adds a log that can't be opened with open_log() to the folder that stays if the test fails."""
    if folder := os.environ.get("KAHUNA_TEST_LOGS"):
        Path(folder, name).write_text(text, encoding="utf-8")


class Cluster:
    def __init__(self, programs: str, nodes: int = TEST_NODES or 3, ports: Sequence[int] = (), relays: Sequence[int] = ()) -> None:
        """More than three nodes are in three zones, and their leaders stay spread.

        `ports` are the founders' native ports, and then their http ports. `relays` are the ports at which they reach each other.
        """
        self._node = os.path.join(programs, "kahuna-node")
        self._folder = tempfile.mkdtemp(prefix="kahuna-clients-")
        self._founders = nodes
        self._relays = relays
        ports = list(ports) or free_ports(2 * nodes)
        self._listen, self._http = ports[:nodes], ports[nodes:]
        self._processes: list[subprocess.Popen[bytes] | None] = [None] * nodes
        for number in range(nodes):
            self.start(number)
        for number in range(nodes):
            self.wait_until_ready(number)

    @property
    def addresses(self) -> list[str]:
        return [f"http://127.0.0.1:{port}" for port in self._http]

    @property
    def native_addresses(self) -> list[str]:
        return [f"127.0.0.1:{port}" for port in self._listen]

    def exit_status(self, number: int) -> int | None:
        """None while the node runs."""
        process = self._processes[number]
        assert process is not None
        return process.poll()

    def check_running(self, number: int) -> None:
        if (status := self.exit_status(number)) is not None:
            raise RuntimeError(f"node n{number + 1} has exited with status {status}:\n{self._log_of(number).read_text()[-2000:]}")

    def shell_command(self, *words: str) -> list[str]:
        return [os.path.join(os.path.dirname(self._node), "kahuna-cli"), "-c", ",".join(self.native_addresses[:self._founders]), *words]

    def plan_node(self) -> int:
        """Returns the number of a further node, which joins when it is started."""
        self._listen += free_ports(1)
        self._http += free_ports(1)
        self._processes.append(None)
        return len(self._processes) - 1

    def start(self, number: int) -> None:
        members = ",".join(f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(self._relays or self._listen[:self._founders]))
        options = {
            "node-id": f"n{number + 1}",
            "listen": f"127.0.0.1:{self._listen[number]}",
            "http": f"127.0.0.1:{self._http[number]}",
            "data-dir": f"{self._folder}/n{number + 1}",
            **({"initial-cluster": members, "partitions": "4"} if number < self._founders else {"join": self.native_addresses[0]}),
            "partition-threads": os.environ.get("KAHUNA_TEST_THREADS", "2" if number == 1 else "0"),
            # A busy machine may pause a leader, and ephemeral keys and locks end with an election.
            "election-timeout": os.environ.get("TEST_ELECTION_TIMEOUT_MS", "1000"),
        }
        if number < len(self._relays):
            options["advertise"] = f"127.0.0.1:{self._relays[number]}"
        if len(self._listen) > 3:
            options["zone"] = f"z{number % 3}"
        words = [word for name, value in options.items() for word in (f"--{name}", value)]
        # A large disk would count as nearly full with 20 GiB free.
        os.environ["KAHUNA_TEST_DISK_GIB"] = "20"
        # A node must not outlive the test.
        with open_log(self._log_of(number)) as log:
            self._processes[number] = subprocess.Popen([self._node, *words], stdout=log, stderr=log, preexec_fn=end_with_parent)

    def _log_of(self, number: int) -> Path:
        return Path(self._folder, f"n{number + 1}.log")

    def process_id(self, number: int) -> int:
        process = self._processes[number]
        assert process is not None
        return process.pid

    def stop(self, number: int) -> None:
        """Ends the node in an orderly way."""
        process = self._processes[number]
        assert process is not None
        process.terminate()
        process.wait()

    def kill(self, number: int) -> None:
        process = self._processes[number]
        assert process is not None
        process.send_signal(signal.SIGKILL)
        process.wait()

    def replace(self, number: int) -> None:
        """Puts a new node in the place of one that was killed."""
        new = self.plan_node()
        order = ("cluster", "replace", f"n{number + 1}", f"n{new + 1}={self.native_addresses[new]}")
        subprocess.run(self.shell_command("--timeout", "30s", *order), check=True, stdout=subprocess.DEVNULL)
        self.start(new)
        self.wait_until_ready(new)

    def wait_until_ready(self, number: int, seconds: float = 60.0) -> None:
        deadline = time.monotonic() + seconds
        while True:
            try:
                with urllib.request.urlopen(f"{self.addresses[number]}/ready", timeout=2) as answer:
                    if answer.status == 200:
                        return
            except OSError:
                pass
            self.check_running(number)
            if time.monotonic() > deadline:
                raise TimeoutError(f"node n{number + 1} is not ready after {seconds} s")
            time.sleep(0.05)

    def end(self) -> None:
        for process in self._processes:
            if process is not None:
                process.kill()
                process.wait()
        shutil.rmtree(self._folder, ignore_errors=True)
        while claims:
            claims.pop().close()


def end_with_parent() -> None:
    import ctypes

    ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def example_in(path: str, language: str, address: str) -> str:
    """The first example of that language in a README, about the cluster of a test."""
    with open(path, encoding="utf-8") as readme:
        text = readme.read()
    example = text.split(f"```{language}\n", 1)[1].split("```", 1)[0]
    assert "http://127.0.0.1:4871" in example
    return example.replace("http://127.0.0.1:4871", address)
