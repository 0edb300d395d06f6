"""Nodes at the manual's addresses, and an address that can be switched between them. Requires recipes.isolate()."""

from __future__ import annotations

import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "clients"))

from cluster import open_log  # noqa: E402
from recipes import bash, wait_until  # noqa: E402

SHARED_NAME, SHARED_ADDRESS = "kahuna.example", "10.0.9.1"


@contextlib.contextmanager
def sites() -> Iterator[None]:
    """Works in a new folder, and prints the ends of its logs after a failure."""
    with tempfile.TemporaryDirectory(prefix="kahuna-manual-", ignore_cleanup_errors=True) as folder:
        os.chdir(folder)
        os.environ["HOME"] = folder
        bash(f"""ip address add 10.0.0.0/16 dev lo
                 echo '{SHARED_ADDRESS} {SHARED_NAME}' >hosts; mount --bind hosts /etc/hosts
                 echo 'hosts: files' >nsswitch; mount --bind nsswitch /etc/nsswitch.conf""")
        try:
            yield
        except BaseException as failure:
            # A long output may be cut short, so the reason also comes before the logs.
            print(repr(failure))
            print(bash("tail -n 12 *.log || true"))
            raise


class Background:
    def __init__(self, name: str, command: str) -> None:
        self._log = Path(f"{name}.log")
        with open_log(self._log.absolute()) as log:
            self._begin = log.tell()  # an earlier program may have had the same name
            self.process = subprocess.Popen(["bash", "-c", f"exec {command}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    @property
    def said(self) -> str:
        return self._log.read_bytes()[self._begin:].decode(errors="replace")

    def says(self, text: str, times: int = 1) -> Background:
        wait_until(f"{self._log} has '{text}'", lambda: self.process.poll() is not None or self.said.count(text) >= times)
        assert self.said.count(text) >= times, f"{self._log} has ended without '{text}':\n{self.said[-2000:]}"
        return self

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def set_up(line: str, options: str = "") -> Background:
    """Follows a line `ssh HOST sudo kahuna-node setup … < NAME.invitation` here. The node's files are in the folder node-NAME."""
    found = re.fullmatch(r"ssh \S+ sudo kahuna-node setup(.*) < (\S+)\.invitation", line)
    assert found, line
    name = Path(found[2]).name
    bash(f"kahuna-node setup node-{name} --no-start {found[1]} {options} < {found[2]}.invitation")
    return start_again(name)


def start_again(name: str, options: str = "") -> Background:
    return Background(name, f"kahuna-node --config node-{name}/kahuna-node.conf {options}")


class Balancer:
    """New connections to the shared address go to `host`. Open ones stay where they are."""

    def __init__(self, host: str) -> None:
        self.host = host
        for port in (4870, 4871):
            threading.Thread(target=self._accept, args=(socket.create_server((SHARED_ADDRESS, port)), port), daemon=True).start()

    def _accept(self, listener: socket.socket, port: int) -> None:
        while True:
            caller = listener.accept()[0]
            try:
                server = socket.create_connection((self.host, port))
            except OSError:
                caller.close()
                continue
            for ends in (caller, server), (server, caller):
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and self.passes(data):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def passes(self, data: bytes) -> bool:
        """False breaks the connection."""
        return True
