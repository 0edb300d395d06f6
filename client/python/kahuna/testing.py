"""A node for the tests of an application.

    with kahuna.testing.TemporaryNode() as node:
        node.connect().set("config/limit", "10")

This module is also a plugin for pytest, with the fixtures `kahuna_node` and `kahuna_db`. A program may import it before pytest loads it
(PYTEST_DONT_REWRITE).
"""

from __future__ import annotations

import contextlib
import os
import selectors
import shutil
import subprocess
import tempfile
from types import TracebackType
from typing import IO, Any, Sequence

from ._blocking import Client, connect
from ._credentials import Path
from ._requests import parse
from ._transport import now
from .errors import KahunaError

__all__ = ["NodeFailed", "TemporaryNode"]

pytest_plugins = ["kahuna._fixtures"]

_PROGRAM = "kahuna-node"
_STOPPING_MAX = 10.0


class NodeFailed(RuntimeError):
    """A temporary node could not be started."""


class TemporaryNode:
    """An empty cluster of one node on free ports. It ends with its `with` block, and at the latest with this process."""

    def __init__(self, *, program: Path | None = None, options: Sequence[str] = (), timeout: float = 30.0) -> None:
        """Returns once the node is ready. `program` is by default kahuna-node in the folder KAHUNA_BIN, or else on the PATH."""
        if isinstance(options, str):
            raise TypeError('options is a list of words, not str; write ["--partitions", "1"]')
        command = [_find(program), "--temporary", *options]
        self._owner = os.getpid()
        self._clients: list[Client] = []
        self._last_log = ""
        # A pipe that nobody reads would stop the node.
        self._log = tempfile.TemporaryFile()
        try:
            self._process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self._log, bufsize=0)
        except OSError as error:
            self._log.close()
            raise NodeFailed(f"{command[0]} cannot be run: {error}; give a {_PROGRAM} that was built for this machine") from error
        try:
            self.endpoint, self.url, self.redis = self._addresses(command[0], timeout)
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> TemporaryNode:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.stop()

    def connect(self, **options: Any) -> Client:
        """Returns a new client, which stop() closes. It takes the options of `kahuna.connect`."""
        self._clients.append(client := connect(self.url, **options))
        return client

    def log(self) -> str:
        """What the node has logged so far."""
        if self._log.closed:
            return self._last_log
        # The node shares the file's offset, so this must not move it.
        return os.pread(self._log.fileno(), os.fstat(self._log.fileno()).st_size, 0).decode(errors="replace")

    def stop(self) -> None:
        """Closes the clients and ends the node. In a forked child it has no effect."""
        if self._owner != os.getpid() or self._log.closed:
            return
        try:
            for client in self._clients:
                with contextlib.suppress(KahunaError):
                    client.close()
        finally:
            self._end_process()

    def _end_process(self) -> None:
        with self._process, self._log:
            try:
                self._process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    self._process.wait(_STOPPING_MAX)
            finally:
                self._process.kill()
            self._last_log = self.log()

    def _addresses(self, program: str, timeout: float) -> tuple[str, str, str | None]:
        assert self._process.stdout
        line = _first_line(self._process.stdout, now() + timeout)
        if {"endpoint", "url"} <= (ready := parse(line or b"")).keys():
            return ready["endpoint"], ready["url"], ready.get("redis")
        if line == b"":
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._process.wait(_STOPPING_MAX)
        self.stop()
        if line is None:
            what = f"was not ready after {timeout} s"
        else:
            what = f"printed {line!r} instead of its addresses" if line else f"ended with status {self._process.returncode}"
        raise NodeFailed(f"{program} --temporary {what}; see its log:\n{self.log()}")


def _find(program: Path | None) -> str:
    folder = os.environ.get("KAHUNA_BIN")
    name = os.fspath(program) if program else os.path.join(folder, _PROGRAM) if folder else _PROGRAM
    if found := shutil.which(name):
        return found
    where = "" if os.path.dirname(name) else " on the PATH"
    raise NodeFailed(f"there is no program {name}{where}; install Kahuna, or set KAHUNA_BIN to the folder of {_PROGRAM}")


def _first_line(pipe: IO[bytes], deadline: float) -> bytes | None:
    """Is empty if the pipe was closed, and None at the deadline."""
    line = b""
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        while b"\n" not in line:
            if not selector.select(deadline - now()):
                return None
            if not (piece := pipe.read(4096)):
                break
            line += piece
    return line.partition(b"\n")[0]
