#!/usr/bin/env python3
"""Runs one test of CTest: run_test.py RESULTS NAME COMMAND…

The fixtures write their nodes' logs to the folder KAHUNA_TEST_LOGS, which is RESULTS/logs/NAME. It stays unless the test passes.
The test's elapsed and CPU seconds go to RESULTS/costs/NAME.

The test gets a session of its own. Linux shares the cores equally among sessions, so a test with many busy threads can't starve the
nodes of another test. No process that a test has started outlives it.
"""
import contextlib
import ctypes
import os
import resource
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

SKIPPED = 77
PR_SET_CHILD_SUBREAPER = 36


def children():
    for status in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            if int(status.read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                yield int(status.parent.name)


def end_orphans():
    """This process adopts all that a test leaves. Their CPU time counts only once they are reaped."""
    while orphans := list(children()):
        for orphan in orphans:
            os.kill(orphan, signal.SIGKILL)
            os.waitpid(orphan, 0)


def show_logs(folder):
    logs = sorted(folder.iterdir(), key=lambda log: log.stat().st_mtime)
    for log in logs[-5:]:
        print(f"--- the end of {log.name}:", *log.read_text(errors="replace").splitlines()[-10:], sep="\n")
    if logs:
        print(f"The logs of all nodes are in {folder}.")


def main():
    results, name, *command = sys.argv[1:]
    logs, cost = Path(results, "logs", name).absolute(), Path(results, "costs", name)
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    cost.parent.mkdir(exist_ok=True)
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    began = time.monotonic()
    # With a handler here, the test gets the default actions, even if a shell has started this in the background and ignores them.
    for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: os.kill(test.pid, signal.SIGKILL))
    environment = {**os.environ, "KAHUNA_TEST_LOGS": str(logs), "PYTHONDONTWRITEBYTECODE": "1"}
    test = subprocess.Popen(command, env=environment, start_new_session=True)
    # Orphans are reaped as they end, because tests wait for processes to disappear.
    while (ended := os.wait())[0] != test.pid:
        pass
    status = os.waitstatus_to_exitcode(ended[1])
    end_orphans()
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    cost.write_text(f"{time.monotonic() - began:.1f} {used.ru_utime + used.ru_stime:.1f}\n")
    if status in (0, SKIPPED):
        shutil.rmtree(logs)
    else:
        show_logs(logs)
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
