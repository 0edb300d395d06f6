"""The nodes and shells under test."""
import contextlib
import json
import os
import socket
import subprocess
import time
import urllib.request

from cluster import open_log

# A process must not outlive the test. Python's preexec_fn is not safe in a program with threads.
WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]
# A large disk would count as nearly full with 20 GiB free.
SETTINGS = {**os.environ, "KAHUNA_TEST_DISK_GIB": "20"}
PATIENCE_SECONDS = 120


def wait_for(what, condition, pause=0.2):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"waited in vain for {what}")
        time.sleep(pause)
    return found


def run(*command, **options):
    return subprocess.run([*WITH_PARENT, *command], stderr=subprocess.PIPE, env=SETTINGS, timeout=PATIENCE_SECONDS,
                          **{"stdout": subprocess.PIPE, "stdin": subprocess.DEVNULL, "text": True, **options})


def claim(name):
    """Waits until no other process of this machine has claimed the name. Closing the result gives it up."""
    holder = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    while True:
        with contextlib.suppress(OSError):
            holder.bind(f"\0kahuna-test-address-{name}")
            return holder
        time.sleep(0.5)


class Shell(contextlib.AbstractContextManager):
    def __init__(self, programs, addresses):
        command = [programs / "kahuna-cli", "-c", ",".join(addresses), "--format", "json", "--timeout", f"{PATIENCE_SECONDS // 2}s"]
        self._process = subprocess.Popen([*WITH_PARENT, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def read(self):
        line = self._process.stdout.readline()
        assert line, f"the shell has exited with status {self._process.wait()}"
        return json.loads(line)

    def ask(self, command):
        print(command, file=self._process.stdin, flush=True)
        return self.read()

    def watch(self, command):
        """Returns the changes, and the last line."""
        lines = [self.ask(f"{command} for {PATIENCE_SECONDS // 2}s")]
        while lines[-1]["status"] not in ("finished", "error"):
            lines.append(self.read())
        return [line for line in lines if line["status"] != "current"]

    def __exit__(self, *_):
        self._process.kill()
        self._process.communicate()


class Member(contextlib.AbstractContextManager):
    """A node at the address that its cluster has stored. Its http port is the next one."""

    def __init__(self, programs, directory, address):
        self.directory, self.address = directory, address
        host, port = address.split(":")
        self.endpoint = (host, int(port))
        self._http = f"{host}:{int(port) + 1}"
        self._programs = programs
        self._process = None

    def command(self, directory=None):
        return [self._programs / "kahuna-node", "--node-id", self.directory.name, "--data-dir", directory or self.directory,
                "--listen", self.address, "--http", self._http, "--election-timeout", "1s", "--heartbeat-interval", "200ms",
                "--partition-threads", "0"]

    def start(self, directory=None):
        with open_log(self.directory.with_suffix(".log")) as log:
            self._process = subprocess.Popen([*WITH_PARENT, *self.command(directory)], stdout=log, stderr=log, env=SETTINGS)

    def exit_status(self):
        return self._process.poll()

    def request(self, method, path, body="", headers=()):
        request = urllib.request.Request(f"http://{self._http}{path}", body.encode() or None, dict(headers), method=method)
        with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as answer:
            return answer.read()

    def wait_for(self, path):
        def answers():
            log = self.directory.with_suffix(".log")
            assert self.exit_status() is None, f"{log.stem} has exited with status {self.exit_status()}:\n{log.read_text()[-2000:]}"
            with contextlib.suppress(OSError):
                return self.request("GET", path) is not None
        wait_for(f"{path} of {self.directory.name}", answers, pause=0.1)

    def kill(self):
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def __exit__(self, *_):
        self.kill()


@contextlib.contextmanager
def new_cluster(programs):
    """Yields the address of an empty node."""
    command = [*WITH_PARENT, programs / "kahuna-node", "--temporary", "--partitions", "3", "--log-level", "error"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as node:
        try:
            yield json.loads(node.stdout.readline())["endpoint"]
        finally:
            node.terminate()
