"""An interactive bash on a pseudo-terminal, into which the test types what a reader would type."""

from __future__ import annotations

import codecs
import contextlib
import fcntl
import os
import re
import select
import signal
import struct
import subprocess
import termios
import time
from pathlib import Path

# Only a failing test waits this long.
PATIENCE_SECONDS = 120
# Bash marks its prompts, so that no output is mistaken for one.
MARK = "\u241e"
PROMPT = re.compile(rf"(?:{MARK}(\$ |> )|^((?:\S+ )?kahuna\*?> |.*\[y/N\] ))\Z", re.MULTILINE)


class Failure(Exception):
    pass


class Terminal:
    def __init__(self, folder: Path, environment: dict[str, str]) -> None:
        self._device, other_side = os.openpty()
        # It is so wide that no line is wrapped.
        fcntl.ioctl(other_side, termios.TIOCSWINSZ, struct.pack("HHHH", 1000, 1000, 0, 0))
        self._bash = subprocess.Popen(
            ["bash", "--norc", "--noprofile", "-i"], cwd=folder, stdin=other_side, stdout=other_side, stderr=other_side,
            env={**environment, "PS1": f"{MARK}$ ", "PS2": f"{MARK}> ", "TERM": "dumb", "HISTFILE": "", "INPUTRC": os.devnull},
            start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        os.close(other_side)
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._unread = ""
        self.prompt: str | None = None  # None while a command runs
        self.read_to_prompt()

    def type(self, line: str) -> None:
        self.prompt = None
        os.write(self._device, f"{line}\n".encode())
        self.read_lines(1)  # the echo

    def read_to_prompt(self) -> list[str]:
        while not (prompt := PROMPT.search(self._unread)):
            self._receive()
        self.prompt = prompt[1] or prompt[2]
        output, self._unread = self._unread[:prompt.start()], ""
        return output.splitlines()

    def read_lines(self, count: int) -> list[str]:
        """Returns fewer lines if the command ends before it has printed them."""
        while self._unread.count("\n") < count and not (PROMPT.search(self._unread) and "\n" in self._unread):
            self._receive()
        *lines, self._unread = self._unread.split("\n", count)
        return lines

    def _receive(self) -> None:
        if not select.select([self._device], [], [], PATIENCE_SECONDS)[0]:
            raise Failure(f"nothing was printed for {PATIENCE_SECONDS} s after:\n{self._unread}")
        try:
            received = os.read(self._device, 65536)
        except OSError:
            raise Failure(f"the terminal was closed after:\n{self._unread}") from None
        # Programs such as jq colour their output at a terminal.
        self._unread = re.sub(r"\r|\x1b\[[\d;]*m", "", self._unread + self._decoder.decode(received))

    def close(self) -> None:
        """Ends everything that was started here. SIGTERM comes first, so that scripts/run stops its nodes."""
        for ending in (signal.SIGTERM, signal.SIGKILL):
            for process in self._processes():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process, ending)
            deadline = time.monotonic() + 30
            while self._processes() and time.monotonic() < deadline:
                time.sleep(0.05)
        self._bash.kill()
        self._bash.wait()
        os.close(self._device)

    def _processes(self) -> list[int]:
        """The living processes of this terminal's session, except bash itself.

        The newest come first, whatever their ids. A signal then reaches scripts/run after its shell, while it waits for its nodes.
        """
        processes = []
        for status in Path("/proc").glob("[0-9]*/stat"):
            with contextlib.suppress(OSError):
                fields = status.read_bytes().rpartition(b")")[2].split()
                state, session, started = fields[0], fields[3], fields[19]
                if int(session) == self._bash.pid and state != b"Z":
                    processes.append((int(started), int(status.parent.name)))
        return [process for _, process in sorted(processes, reverse=True) if process != self._bash.pid]
