"""Real workers of Celery."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from collections import Counter
from pathlib import Path

from celery import chain, chord, group
from celery.exceptions import ChordError, TaskRevokedError
from kombu.exceptions import EncodeError

from broker_test import IS_FULL, size
from cluster import end_with_parent, open_log
from support import eventually, in_thread, nodes, source
from tasks import make_app

PATIENCE = 120


class Site:
    """An application with a prefix of its own, and its workers."""

    def __init__(self, prefix, add_cleanup):
        folder = tempfile.TemporaryDirectory(prefix="kahuna-celery-")
        add_cleanup(folder.cleanup)
        self.folder, self._add_cleanup = Path(folder.name), add_cleanup
        url = ";".join(f"{address.replace('http', 'kahuna')}/{prefix}" for address in nodes.addresses)
        self.app = make_app(url)
        add_cleanup(self.app.close)
        paths = f"{source}/client/python:{Path(__file__).resolve().parent}:{self.folder}"
        self.environment = {**os.environ, "PYTHONPATH": paths, "JOBS_URL": url, "JOBS_FOLDER": str(self.folder), "C_FORCE_ROOT": "1"}
        (self.folder / "runs").touch()

    def start(self, name, *options, application="tasks", ttl=60):
        command = [sys.executable, "-B", "-m", "celery", "-A", application, "worker", "-n", f"{name}@here", "-l", "warning", *options]
        with open_log(self.folder / f"{name}.log") as log:
            settings = {"env": {**self.environment, "JOBS_TTL": str(ttl)}, "start_new_session": True, "preexec_fn": end_with_parent}
            worker = subprocess.Popen(command, stdout=log, stderr=log, **settings)
        self._add_cleanup(kill, worker)
        return worker

    def task(self, name, *arguments):
        return self.app.tasks[name].s(*arguments)

    def runs(self):
        return Counter((self.folder / "runs").read_text().split())

    def waiting(self):
        with self.app.connection_or_acquire() as connection:
            return size(connection, "celery")


def kill(worker):
    """Also kills the processes of its pool."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(worker.pid, signal.SIGKILL)
    worker.wait()


class Features(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = Site("features", cls.addClassCleanup)
        cls.site.start("one", "-c", "2", "-E")
        cls.task, cls.control = cls.site.task, cls.site.app.control
        assert cls.task("add", 1, 2).delay().get(timeout=PATIENCE) == 3

    def test_countdowns_retries_and_failures(self):
        began = time.monotonic()
        self.assertEqual(self.task("add", 1, 1).apply_async(countdown=0.5).get(timeout=PATIENCE), 2)
        self.assertGreater(time.monotonic() - began, 0.4)
        self.assertEqual(self.task("succeed_at_last").delay().get(timeout=PATIENCE), 2)
        self.assertRaisesRegex(ValueError, "it has failed", self.task("fail").delay().get, timeout=PATIENCE)
        self.assertRaisesRegex(EncodeError, "cannot be stored", self.task("blow_up", 2 ** 20).delay().get, timeout=PATIENCE)

    def test_chains_groups_and_chords(self):
        task = self.task
        self.assertEqual(chain(task("add", 1, 2), task("add", 4)).delay().get(timeout=PATIENCE), 7)
        self.assertRaises(ValueError, chain(task("fail"), task("add", 4)).delay().get, timeout=PATIENCE)
        self.assertEqual(group(task("add", n, n) for n in range(3)).delay().get(timeout=PATIENCE), [0, 2, 4])
        self.assertEqual(chord([task("add", n, n) for n in range(5)], task("total")).delay().get(timeout=PATIENCE), 20)
        self.assertEqual(chord(task("add", n, n) for n in range(9))(task("total")).get(timeout=PATIENCE), 72)
        inner = chord([task("add", 1, 1), task("add", 2, 2)], task("total"))
        self.assertEqual(chord([inner, task("add", 1, 2) | task("add", 4)], task("total")).delay().get(timeout=PATIENCE), 13)
        failing = chord([task("add", 1, 1), task("fail")], task("total")).delay()
        eventually(failing.ready, PATIENCE)
        self.assertIsInstance(failing.result, ChordError)
        self.assertIn("it has failed", str(failing.result))

    def test_a_chord_waits_for_all_parts_beside_a_group_in_its_header(self):
        task = self.task
        inner, late = task("add", 1, 1) | group(task("add", 1), task("add", 2)), task("add", 4, 5).set(countdown=4)
        self.assertEqual(chord([inner, late], task("add", [])).delay().get(timeout=PATIENCE), [[3, 4], 9])

    def test_control_commands_and_revocation(self):
        self.assertEqual(self.control.ping(["one@here"], timeout=PATIENCE), [{"one@here": {"ok": "pong"}}])
        result = self.task("note", "revoked").apply_async(queue="other")
        self.control.revoke(result.id, destination=["one@here"], reply=True, timeout=PATIENCE)
        self.control.add_consumer("other", destination=["one@here"], reply=True, timeout=PATIENCE)
        self.assertRaises(TaskRevokedError, result.get, timeout=PATIENCE)
        self.control.cancel_consumer("other", destination=["one@here"], reply=True, timeout=PATIENCE)
        self.task("note", "later").apply_async(queue="other")
        self.control.add_consumer("other", destination=["one@here"])
        eventually(self.site.runs, PATIENCE)
        self.assertEqual(self.site.runs(), {"later": 1})

    def test_events(self):
        events = []
        with self.site.app.connection() as connection:
            # The receiver asks all workers for a heartbeat once it listens.
            self.site.app.events.Receiver(connection, handlers={"*": events.append}).capture(limit=1, timeout=PATIENCE)
        self.assertEqual(events[0]["hostname"], "one@here")


class Lives(unittest.TestCase):
    def setUp(self):
        self.site = Site(self.id(), self.addCleanup)

    def test_the_example_of_the_guide(self):
        address = nodes.addresses[0].replace("http", "kahuna")
        example = Path(source, "docs/guides/celery.md").read_text().split("```python\n")[1].split("```")[0]
        (self.site.folder / "shop.py").write_text(example.replace("kahuna://127.0.0.1:4871", address).replace("=60", f"={PATIENCE}"))
        self.site.start("shop", "-P", "solo", application="shop")
        printed = subprocess.check_output([sys.executable, "-B", self.site.folder / "shop.py"], env=self.site.environment, text=True)
        self.assertEqual(printed, "5\n")

    def test_shutdowns_return_the_tasks_that_have_not_ended(self):
        site = self.site
        site.task("note", "tomorrow").apply_async(countdown=86400)
        warm = site.task("hold", "warm").delay()
        worker = site.start("warm", "-c", "1", "--without-mingle", ttl=600)
        eventually(lambda: site.runs() and site.waiting() == 0, PATIENCE)
        worker.terminate()
        eventually(lambda: "Warm shutdown" in (site.folder / "warm.log").read_text(), PATIENCE)
        (site.folder / "warm").touch()
        worker.wait(PATIENCE)
        self.assertEqual((warm.get(timeout=PATIENCE), site.runs(), site.waiting()), ("warm", {"warm": 1}, 1))

        cold = site.task("hold", "cold").delay()
        worker = site.start("cold", "-c", "1", "--without-mingle", ttl=600)
        eventually(lambda: site.runs()["cold"], PATIENCE)
        worker.send_signal(signal.SIGQUIT)
        worker.wait(PATIENCE)
        self.assertEqual((cold.successful(), site.runs(), site.waiting()), (False, {"warm": 1, "cold": 1}, 2))

    def test_the_task_of_a_paused_worker_returns_and_the_worker_goes_on(self):
        site = self.site
        paused = site.start("paused", "-c", "1", "--without-mingle", ttl=6)
        held = site.task("hold", "held").delay()
        eventually(site.runs, PATIENCE)
        site.task("note", "prefetched").delay()
        eventually(lambda: site.waiting() == 0, PATIENCE)
        os.killpg(paused.pid, signal.SIGSTOP)
        other = site.start("other", "-P", "threads", "-c", "2", "--without-mingle", ttl=6)
        eventually(lambda: site.runs() == {"held": 2, "prefetched": 1}, PATIENCE)
        os.killpg(paused.pid, signal.SIGCONT)
        eventually(lambda: "Lost" in (site.folder / "paused.log").read_text(), PATIENCE)
        (site.folder / "held").touch()
        self.assertEqual(held.get(timeout=PATIENCE), "held")
        other.terminate()
        other.wait(PATIENCE)
        self.assertEqual(site.task("note", "after").delay().get(timeout=PATIENCE), "after")
        self.assertEqual(site.runs()["prefetched"], 1)

    def test_the_task_of_a_killed_process_or_worker_runs_again(self):
        site = self.site
        held = site.task("hold", "held").delay()
        site.task("note", "prefetched").delay()
        worker = site.start("killed", "-c", "1", "--without-mingle", ttl=6)
        eventually(lambda: site.runs() and site.waiting() == 0, PATIENCE)
        os.kill(int((site.folder / "held.pid").read_text()), signal.SIGKILL)
        eventually(lambda: site.runs() == {"held": 2, "prefetched": 1}, PATIENCE)
        kill(worker)
        site.start("killed", "-c", "1", "--without-mingle", ttl=6)
        (site.folder / "held").touch()
        self.assertEqual((held.get(timeout=PATIENCE), site.runs()), ("held", {"held": 3, "prefetched": 1}))

    def test_each_task_runs_once_while_nodes_are_killed(self):
        site, count, kills = self.site, 10_000 if IS_FULL else 150, 10 if IS_FULL else 2
        workers = [site.start("processes", "-c", "2"), site.start("threads", "-P", "threads", "-c", "4")]
        eventually(lambda: len(site.app.control.ping(timeout=2, limit=2)) == 2, PATIENCE)
        allowed = 0

        def send_all():
            for number in range(count):
                eventually(lambda: number < allowed, 10 * PATIENCE)
                result = site.task("note_late" if number % 2 else "note", number).delay()
            return result

        sending = in_thread(send_all)
        for number in range(kills):
            allowed = (number + 1) * count // kills
            eventually(lambda: time.sleep(0.1 * IS_FULL) or len(site.runs()) > (number + 0.3) * count / kills, 5 * PATIENCE)
            leader = eventually(leader_of_cluster, PATIENCE)
            nodes.kill(leader - 1)
            nodes.start(leader - 1)
            nodes.wait_until_ready(leader - 1)
        self.assertEqual(sending.result(5 * PATIENCE).get(timeout=5 * PATIENCE), count - 1)
        eventually(lambda: len(site.runs()) == count, PATIENCE)
        for worker in workers:
            worker.terminate()
        for worker in workers:
            worker.wait(PATIENCE)
        self.assertEqual(([word for word, runs in site.runs().items() if runs != 1], site.waiting()), ([], 0))


def leader_of_cluster():
    """Counts from 1, and is None during an election."""
    with urllib.request.urlopen(f"{nodes.addresses[0]}/v1/cluster", timeout=PATIENCE) as answer:
        leader = json.load(answer)["partitions"][0]["leader"]
    return leader and int(leader[1:])
