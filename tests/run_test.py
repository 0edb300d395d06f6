#!/usr/bin/env python3
"""Runs one test of CTest: run_test.py RESULTS NAME COMMAND…

The fixtures write their nodes' logs to the folder KAHUNA_TEST_LOGS, which is RESULTS/logs/NAME. It stays unless the test passes.
The test's elapsed and CPU seconds go to RESULTS/costs/NAME.

The test gets a session of its own. Linux shares the cores equally among sessions, so a test with many busy threads can't starve the
nodes of another test. No process of that session outlives the test.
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


def end_session(leader):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)
    # The CPU time of an orphan counts only once it is reaped.
    with contextlib.suppress(ChildProcessError):
        while True:
            os.waitpid(-leader, 0)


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
    test = subprocess.Popen(command, env={**os.environ, "KAHUNA_TEST_LOGS": str(logs)}, start_new_session=True)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: os.killpg(test.pid, signal.SIGKILL))
    # Orphans are reaped as they end, because tests wait for processes to disappear.
    while (ended := os.wait())[0] != test.pid:
        pass
    status = os.waitstatus_to_exitcode(ended[1])
    end_session(test.pid)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    cost.write_text(f"{time.monotonic() - began:.1f} {used.ru_utime + used.ru_stime:.1f}\n")
    if status in (0, SKIPPED):
        shutil.rmtree(logs)
    else:
        show_logs(logs)
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main())
