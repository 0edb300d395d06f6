"""The nodes and shells of released programs, while a cluster is recorded."""
import contextlib
import json
import os
import signal
import socket
import struct
import subprocess
import time

from .relay import NODE_ROLE, Relay
from .stored import identity_of

# The ports that other tests claim begin at 10000.
PORT, HTTP_PORT = 7128, 7129
ELECTION_TIMEOUT_MS = 1000
HELLO, WELCOME, REFUSAL, MAGIC = 1, 2, 3, 0x4E48414B
# A probe offers the levels from 1 to this one, or this one alone.
NEWER_LEVEL = 9


class NotReached(Exception):
    """The cluster is not in the wanted state. Another attempt may succeed."""


def wait_for(what, condition, seconds=120, pause=0.1):
    deadline = time.monotonic() + seconds
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise NotReached(f"waited in vain for {what}")
        time.sleep(pause)
    return found


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


class Shell(contextlib.AbstractContextManager):
    def __init__(self, command):
        self._process = subprocess.Popen([*command, "--format", "json"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                         stderr=subprocess.DEVNULL, text=True)

    def read(self):
        return json.loads(self._process.stdout.readline() or '{"status": "error", "message": "the shell has ended"}')

    def attempt(self, command):
        with contextlib.suppress(BrokenPipeError):
            os.write(self._process.stdin.fileno(), f"{command}\n".encode())
        return self.read()

    def ask(self, command):
        answer = self.attempt(command)
        if answer.get("status") in ("error", "not set"):
            raise NotReached(f"{command[:80]}: {answer}")
        return answer

    def kill(self):
        self._process.kill()

    def __exit__(self, *_):
        self._process.communicate()


class Nodes:
    """The cluster knows node nK as `network`.K, where the relay listens. Nodes and shells are started from the folder `programs`."""

    def __init__(self, folder, network, programs):
        self.folder, self.network, self.programs = folder, network, programs
        self.relay = Relay()
        self.running = {}
        self.is_secured = False
        self._options = {}

    def host(self, name):
        """Returns the address at which the node itself listens."""
        return f"{self.network}.{100 + int(name[1:])}"

    def address(self, name):
        return f"{self.host(name)}:{PORT}" if self.is_secured else f"{self.network}.{name[1:]}:{PORT}"

    def form(self, names, *options):
        members = ",".join(f"{name}={self.address(name)}" for name in names)
        for name in names:
            self.create(name, "--initial-cluster", members, *options)

    def form_secured(self, name, *options):
        """Forms a cluster of one node, whose shells log in as the administrator. The relay cannot read its connections."""
        self.is_secured = True
        for subject in (["node", f"{name}={self.host(name)}"], ["user", "admin"]):
            subprocess.run([self.programs / "kahuna-cli", "certs", *subject], cwd=self.folder, check=True, capture_output=True)
        self._options[name] = ["--certs", f"certs/{name}", *options]
        self.start(name)

    def create(self, name, *options):
        self.relay.forward(name, self.address(name).split(":")[0], self.host(name), PORT)
        self._options[name] = options
        self.start(name)

    def start(self, name):
        # The directory is relative, so that no file names the folder of the recording.
        command = [self.programs / "kahuna-node", "--node-id", name, "--data-dir", name, "--listen", f"{self.host(name)}:{PORT}",
                   "--http", f"{self.host(name)}:{HTTP_PORT}", "--election-timeout", str(ELECTION_TIMEOUT_MS),
                   "--heartbeat-interval", "150", *self._options[name]]
        settings = {"KAHUNA_TEST_DISK_GIB": "20", "KAHUNA_HISTORY_HELD_MS": "1000"}
        with open(self.folder / f"{name}.log", "ab") as log:
            self.running[name] = subprocess.Popen(command, stdout=log, stderr=log, cwd=self.folder, env={**os.environ, **settings})

    def end(self, names, how=signal.SIGKILL):
        processes = [self.running.pop(name) for name in list(names)]
        for process in processes:
            process.send_signal(how)
        for process in processes:
            process.wait()

    def restart(self):
        """Stops all nodes in an orderly way, which writes their data to its store, and starts them again."""
        names = list(self.running)
        self.end(names, signal.SIGTERM)
        for name in names:
            self.start(name)

    def close(self):
        self.end(self.running)
        self.relay.close()

    def shell_command(self, timeout_ms=30000):
        login = ["--certs", self.folder / "certs/admin"] if self.is_secured else []
        return [self.programs / "kahuna-cli", "-c", ",".join(map(self.address, self.running)), "--timeout", str(timeout_ms), *login]

    def shell(self, timeout_ms=30000):
        return Shell(self.shell_command(timeout_ms))

    def attempt(self, command, timeout_ms=30000):
        with self.shell(timeout_ms) as shell:
            return shell.attempt(command)

    def map_of(self, name):
        return identity_of(self.folder / name).map

    def wait_until_serving(self, level):
        def serves():
            if ended := [name for name, process in self.running.items() if process.poll() is not None]:
                raise NotReached(f"{ended[0]} has exited")
            status = self.attempt("status", 2000)
            is_whole = status.get("nodes_alive") == len(self.running) and status.get("partitions_without_leader") == 0
            return is_whole and all(self.map_of(name).level == level for name in self.running)
        wait_for(f"a cluster of level {level}", serves, pause=0.3)
        self.relay.names = self.map_of(next(iter(self.running))).names

    def probe(self, asked, prober):
        """Returns the frames with which a node answers the probe of a member with a newer program."""
        return {"asked": asked, "welcome": self._answer(asked, prober, 1, WELCOME),
                "refusal": self._answer(asked, prober, NEWER_LEVEL, REFUSAL)}

    def _answer(self, asked, prober, level_min, kind):
        own = identity_of(self.folder / prober)
        # These are the class version and the fields of messages::hello.
        fields = (1, MAGIC, level_min, NEWER_LEVEL, NODE_ROLE, own.map.cluster_id, own.number, own.incarnation, 0,
                  ELECTION_TIMEOUT_MS, 1, 0)
        hello = bytes([HELLO]) + b"".join(map(varint, fields))
        with socket.create_connection((self.host(asked), PORT), timeout=30) as connection, connection.makefile("rb") as answer:
            connection.sendall(struct.pack("<I", len(hello)) + hello)
            head = answer.read(4)
            frame = head + answer.read(struct.unpack("<I", head)[0])
        if frame[4] != kind:
            raise NotReached(f"{asked} has answered the probe with {frame}")
        return frame.hex()
