"""Nodes on the loopback address under a cap on memory. KAHUNA_BIN names the folder of the programs."""

from __future__ import annotations

import contextlib
import json
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path
from typing import Callable, Optional, Sequence

SOURCE = Path(__file__).resolve().parents[2]
sys.path.append(str(SOURCE / "tests/clients"))

from cluster import end_with_parent, free_ports, open_log  # noqa: E402

KIB, MIB = 1 << 10, 1 << 20
# Only a failing test waits this long.
PATIENCE_SECONDS = 90
# With these options, a busy machine causes no election.
SLOW_ELECTIONS = ["--election-timeout", "3s"]


def program(name: str) -> str:
    return os.path.abspath(os.path.join(os.environ.get("KAHUNA_BIN", SOURCE / "build/dev/bin"), name))


def wait_for(what: str, look: Callable[[], object], seconds: float = PATIENCE_SECONDS, progress: Callable[[], object] = lambda: None):
    """Returns the first true result of `look`. The time limit begins anew whenever the result of `progress` changes."""
    deadline, reached = time.monotonic() + seconds, progress()
    while not (found := look()):
        if (now_reached := progress()) != reached:
            deadline, reached = time.monotonic() + seconds, now_reached
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds} s for {what}")
        time.sleep(0.1)
    return found


def wait_for_program(what: str, look: Callable[[], object], process: subprocess.Popen, log: Path):
    """Like wait_for(), but fails at once if the process has ended."""
    def look_while_running() -> object:
        assert process.poll() is None, f"the program has ended with status {process.returncode}: {log.read_text(errors='replace')[-1000:]}"
        return look()

    return wait_for(what, look_while_running)


def simulate_cores(cores: int, folder: Path) -> str:
    """Builds a library that makes a process and its allocator see so many cores, and returns its path."""
    source = """
        #define _GNU_SOURCE
        #include <sched.h>
        int get_nprocs(void) { return CORES; }
        int sched_getaffinity(pid_t process, size_t size, cpu_set_t* set) {
          CPU_ZERO_S(size, set);
          for (int core = 0; core < CORES; ++core) CPU_SET_S(core, size, set);
          return 0;
        }"""
    return build_library(source.replace("CORES", str(cores)), folder)


def build_library(source: str, folder: Path) -> str:
    library = str(folder / "preloaded.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=source, text=True, check=True)
    return library


class Node:
    """A process that is killed when the peak of its resident memory, as the kernel records it, exceeds its cap."""

    def __init__(self, name: str, port: int, http_port: int, folder: Path, command: list[str], cap: int, open_files: int,
                 environment: dict[str, str], redis_port: int = 0) -> None:
        self.name, self.port, self.http_port, self.redis_port, self.cap = name, port, http_port, redis_port, cap
        self.log = folder / f"{name}.log"
        self.peak = 0  # resident bytes
        self._command, self._open_files, self._environment = command, open_files, environment
        self.start()

    def start(self, *options: str) -> None:
        """Also starts it again after end(), with further options. The process ends with the calling thread."""
        def prepare() -> None:
            end_with_parent()
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            if self._open_files:
                resource.setrlimit(resource.RLIMIT_NOFILE, (self._open_files, self._open_files))

        with open_log(self.log) as log:
            # A large disk would count as nearly full with 20 GiB free.
            self.process = subprocess.Popen([*self._command, *options], cwd=self.log.parent, stdout=log, stderr=log, preexec_fn=prepare,
                                            env={**os.environ, "KAHUNA_TEST_DISK_GIB": "20", **self._environment})
        threading.Thread(target=self._watch, daemon=True).start()

    def _watch(self) -> None:
        while self.process.returncode is None:
            self._note_peak()
            if 0 < self.cap < self.peak:
                self.process.kill()
            time.sleep(0.1)

    def _note_peak(self) -> None:
        with contextlib.suppress(OSError):
            if found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text()):
                self.peak = max(self.peak, int(found[1]) * KIB)

    def resident_bytes(self) -> int:
        return int(re.search(r"VmRSS:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1]) * KIB

    def fault(self) -> Optional[str]:
        """Says what is wrong, if the node has exceeded its cap or has ended."""
        self._note_peak()
        if 0 < self.cap < self.peak:
            return f"{self.name} had {self.peak // MIB} MiB, which exceeds its cap of {self.cap // MIB} MiB"
        if self.process.poll() is not None:
            return f"{self.name} has ended with status {self.process.returncode}: {self.log.read_text(errors='replace')[-1000:]}"
        return None

    def page(self, path: str) -> str:
        with urllib.request.urlopen(f"http://127.0.0.1:{self.http_port}{path}", timeout=PATIENCE_SECONDS) as answer:
            return answer.read().decode()

    def metric(self, name: str) -> float:
        """The sum of the series whose names begin with `name`."""
        return sum(float(line.split()[-1]) for line in self.page("/metrics").splitlines() if line.startswith(name))

    def is_ready(self) -> bool:
        assert not self.fault(), self.fault()
        try:
            self.page("/ready")
        except OSError:
            return False
        return True

    def wait_until_ready(self) -> None:
        """Waits for as long as snapshots arrive, because the time for much data depends on the machine's load."""
        wait_for(f"{self.name} to be ready", self.is_ready, progress=lambda: self.log.read_bytes().count(b"snapshot installed"))

    def pause(self) -> None:
        """Returns once all threads have stopped. On a busy machine they may run on for a while."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


class Cluster:
    def __init__(self, count: int = 1, options: Sequence[str] = (), *, memory: int = 512 * MIB, is_secured: bool = False,
                 open_files: int = 0, cores: int = 0, has_redis: bool = False, planted_bug: str = "",
                 relay: Optional[Callable[[int], int]] = None, disk: int = 0, preloaded: str = "") -> None:
        """Each node has `memory` as its budget, and a quarter more as its cap. With `cores`, it is told that the machine has so many.

        `relay` gets the port of each node, and returns the port at which the others are to reach it. More than three nodes are in
        three zones. If `memory` is 0, the nodes have the default budget and no cap. With `disk`, each data directory is a tmpfs of
        this size, so the caller needs a mount namespace of its own. `preloaded` is C code that replaces functions of the nodes.
        """
        self.folder = Path(tempfile.mkdtemp(prefix="kahuna-limits-"))
        self.is_secured = is_secured
        self.nodes: list[Node] = []
        ports = {f"n{number + 1}": free_ports(2) for number in range(count)}
        advertised = {name: f"127.0.0.1:{relay(port) if relay else port}" for name, (port, _) in ports.items()}
        members = ",".join(f"{name}={address}" for name, address in advertised.items())
        try:
            environment = {"LD_PRELOAD": simulate_cores(cores, self.folder)} if cores else {}
            if preloaded:
                environment = {"LD_PRELOAD": build_library(preloaded, self.folder)}
            if threads := os.environ.get("KAHUNA_TEST_THREADS"):
                environment["KAHUNA_PARTITION_THREADS"] = threads
            if planted_bug:
                environment["KAHUNA_PLANTED_BUG"] = planted_bug
            if is_secured:
                for name in ports:
                    self.make_certificate("node", f"{name}=127.0.0.1")
                self.make_certificate("user", "admin")
            for name, (port, http_port) in ports.items():
                if disk:
                    (self.folder / name).mkdir()
                    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={disk}", "none", self.folder / name], check=True)
                redis_port = free_ports(1)[0] if has_redis else 0
                command = [program("kahuna-node"), "--node-id", name, "--data-dir", name, "--initial-cluster", members,
                           "--listen", f"127.0.0.1:{port}", "--http", f"127.0.0.1:{http_port}",
                           *(["--memory", f"{memory // MIB}MiB"] if memory else []),
                           *(["--redis", f"127.0.0.1:{redis_port}"] if has_redis else []),
                           *(["--zone", f"z{len(self.nodes) % 3}"] if count > 3 else []),
                           *(["--advertise", advertised[name]] if relay else []),
                           *(["--certs", f"certs/{name}"] if is_secured else []), *options]
                self.nodes.append(Node(name, port, http_port, self.folder, command, memory // 4 * 5, open_files, environment, redis_port))
            for node in self.nodes:
                node.wait_until_ready()
        except BaseException:
            self.end()
            raise

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def make_certificate(self, *words: str) -> None:
        subprocess.run([program("kahuna-cli"), "certs", *words], cwd=self.folder, capture_output=True, check=True)

    def command(self, name: str, user: str = "admin") -> list[str]:
        """The beginning of a command line with which a program connects as this user."""
        certificates = ["--certs", str(self.folder / "certs" / user)] if self.is_secured else []
        return [program(name), "-c", ",".join(f"127.0.0.1:{node.port}" for node in self.nodes), *certificates]

    def run(self, *words: str, user: str = "admin") -> str:
        """Runs a command of the shell, which must succeed, and returns its output."""
        done = subprocess.run([*self.command("kahuna-cli", user), "--timeout", "30s", *words], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=PATIENCE_SECONDS)
        assert done.returncode == 0, f"{' '.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def ask(self, *words: str, user: str = "admin") -> dict:
        return json.loads(self.run("--format", "json", *words, user=user))

    def add_user(self, name: str) -> str:
        """Adds a user with a certificate, who may use all keys and locks. Returns the user's secret."""
        secret = self.run("user", "add", name, "with", "secret").strip()
        self.run("-e", f'grant read, write on all keys to {name}')
        self.make_certificate("user", name)
        return secret

    def faults(self) -> list[str]:
        return [fault for node in self.nodes if (fault := node.fault())]

    def end(self) -> None:
        for node in self.nodes:
            node.end()
        for mounted in filter(os.path.ismount, self.folder.glob("n*")):
            subprocess.run(["umount", "--lazy", mounted])
        shutil.rmtree(self.folder, ignore_errors=True)
