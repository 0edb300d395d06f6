"""Three nodes with default settings and disks of 600 MiB take expiring sessions, while one is down and another loses its data.

With KAHUNA_FULL they take 2 GiB in ten minutes. KAHUNA_SCALE sets another share of that size and time, at the same rate.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import threading
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from servers import Cluster, Node, leader_of, wait_for
from nodes import KIB, MIB
from resp import OK, Connection

SCALE = float(os.environ.get("KAHUNA_SCALE", 1 if "KAHUNA_FULL" in os.environ else 0.3))
SECONDS, DOWN_SECONDS = 600 * SCALE, 60
DISK_BYTES, SESSION_BYTES, LIFETIME_SECONDS = 600 * MIB, 4 * KIB, 10
WRITERS, PIPELINE = 4, 32
PIPELINES = round(2048 * MIB * SCALE / SESSION_BYTES / PIPELINE / WRITERS)
UNSHARE = ["unshare", "--map-root-user", "--mount"]


class Sessions(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(3, memory=0, disk=DISK_BYTES, has_redis=True))
        self.has_ended = threading.Event()
        self.began = self.last_written_at = time.monotonic()

    def is_running_at(self, seconds: float) -> bool:
        """Waits until the trial has lasted this long, or has ended."""
        return not self.has_ended.wait(self.began + seconds - time.monotonic())

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:4.0f} s: {text}", flush=True)

    def write_sessions(self, writer: int) -> Counter[str]:
        """Counts the replies. A session that has failed is sent again, to the next node."""
        replies: Counter[str] = Counter()
        turn = writer
        for number in range(PIPELINES):
            due = [["SET", f"session:{os.urandom(16).hex()}", os.urandom(SESSION_BYTES), "EX", LIFETIME_SECONDS]
                   for _ in range(PIPELINE)]
            while due and self.is_running_at(SECONDS * number / PIPELINES):
                try:
                    with Connection(self.cluster.nodes[turn % 3].redis_port) as client:
                        answers = client.ask_all(due)
                    replies.update("OK" if answer == OK else answer.prefix for answer in answers)
                    due = [command for command, answer in zip(due, answers) if answer != OK]
                except OSError:
                    replies["no connection"] += 1
                if due:
                    turn += 1
                    time.sleep(0.1)
            self.last_written_at = time.monotonic()
        return replies

    def change_configuration(self) -> list[str]:
        """Returns the values, from the newest to the oldest."""
        values: list[str] = []
        while self.is_running_at(5 * len(values)):
            values.insert(0, str(len(values)))
            self.cluster.run("set", "config/limit", values[0])
        return values

    def watch_disks(self) -> dict[str, int]:
        """Returns the greatest use of each disk, in MiB."""
        greatest = {node.name: 0 for node in self.cluster.nodes}
        while not self.has_ended.wait(0.02):
            for name in greatest:
                greatest[name] = max(greatest[name], shutil.disk_usage(self.cluster.folder / name).used // MIB)
        return greatest

    def bring_back(self, node: Node, *options: str) -> None:
        self.say(f"{node.name} starts")
        node.start(*options)
        node.wait_until_ready()
        self.say(f"{node.name} is ready")

    def disturb(self) -> None:
        self.is_running_at(0.3 * SECONDS)
        absent = leader_of(self.cluster)
        absent.end()
        self.say(f"{absent.name} is down")
        time.sleep(DOWN_SECONDS)
        self.bring_back(absent)

        self.is_running_at(0.75 * SECONDS)
        emptied = next(node for node in self.cluster.nodes if node is not absent)
        emptied.end()
        for entry in (self.cluster.folder / emptied.name).iterdir():
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
        self.bring_back(emptied, "--rejoin")

    def test_no_write_is_refused_and_a_configuration_key_keeps_its_history(self) -> None:
        with ThreadPoolExecutor(WRITERS + 2) as threads:
            writers = [threads.submit(self.write_sessions, writer) for writer in range(WRITERS)]
            values, disks = threads.submit(self.change_configuration), threads.submit(self.watch_disks)
            try:
                self.disturb()
                wait_for("the last session", lambda: all(w.done() for w in writers), progress=lambda: self.last_written_at)
            finally:
                self.has_ended.set()
                replies = sum((writer.result() for writer in writers), Counter[str]())
                self.say(f"the replies are {dict(replies)}; the greatest use of the disks, in MiB, is {disks.result()}")
        kept = [item["value"] for item in self.cluster.ask("history", "config/limit", "limit", "1000")["items"]]
        self.say(f"the configuration key has {len(kept)} of its {len(values.result())} revisions")
        self.assertEqual(self.cluster.faults(), [])
        self.assertEqual((replies["OK"], replies["OOM"]), (WRITERS * PIPELINES * PIPELINE, 0))
        self.assertEqual(kept, values.result())
        self.cluster.run("cluster", "verify")


if __name__ == "__main__":
    if "KAHUNA_OWN_MOUNTS" in os.environ:
        unittest.main()
    elif subprocess.run([*UNSHARE, "true"], capture_output=True).returncode != 0:
        print("skipped: it needs a mount namespace")
        sys.exit(77)
    else:
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, "-B", *sys.argv], {**os.environ, "KAHUNA_OWN_MOUNTS": "1"})
