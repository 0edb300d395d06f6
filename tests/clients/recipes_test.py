"""Runs the scripts of the guides under load. Arguments: the folders of the source and of the programs, and names of cases.

With KAHUNA_FULL=1 the queue has 10,000 jobs, and the booking lasts for a minute.
"""

import json
import os
import random
import re
import subprocess
import sys
import threading
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, end_with_parent, programs_or
from timing import ASSERTS_TIMES, time_limit

SOURCE, PROGRAMS = Path(sys.argv[1]), programs_or(sys.argv[2])
IS_FULL = bool(os.environ.get("KAHUNA_FULL"))
PAGES = "".join((SOURCE / "docs/guides" / name).read_text() for name in ("scripts.md", "recipes.md"))
SCRIPTS = dict(re.findall(r"file (\w+)\.ks -->\n```text\n(.*?)```", PAGES, re.S))
sys.path.insert(0, str(SOURCE / "client/python"))
import kahuna  # noqa: E402


def work(name, addresses):
    """The scripts also count all attempts, and the completions of each job."""
    db = kahuna.connect(addresses, timeout=30)
    claim = f"mail/claims/{name}"
    while True:
        taken = db.script(SCRIPTS["take"].replace("SET @claim", "ADD attempts 1 SET @claim"), {"claim": claim, "time": "3s"})
        if taken is None:
            time.sleep(0.1)
            continue
        try:
            db.script(SCRIPTS["finish"] + "ADD @done 1", {"claim": claim, "job": taken[0], "done": f"done/{taken[1]}"})
        except kahuna.ScriptThrown:
            pass


def at_once(count, call, threads=64):
    with ThreadPoolExecutor(threads) as pool:
        return list(pool.map(call, range(count)))


class Recipes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = Cluster(PROGRAMS)
        cls.addClassCleanup(cls.nodes.end)
        cls.db = kahuna.connect(cls.nodes.addresses, timeout=30)
        cls.addClassCleanup(cls.db.close)

    def test_a_window_admits_its_limit_and_slides(self):
        def call(_, window=3_600_000, key="window/a"):
            return self.db.script(SCRIPTS["window"], {"key": key, "limit": 100, "window_ms": window})

        self.assertEqual(sum(at_once(300, call)), 100)
        time.sleep(0.1)
        self.assertTrue(call(0, window=50))

    def test_reservations_never_oversell_and_expire(self):
        def reserve(number, time="1h"):
            keys = {"stock": "stock/a", "holds": "holds/a", "hold": f"holds/a/{number}"}
            return self.db.script(SCRIPTS["reserve"], {**keys, "amount": 2, "time": time})

        def confirm(number):
            return self.db.script(SCRIPTS["confirm"], {"stock": "stock/a", "hold": f"holds/a/{number}"})

        self.db.set("stock/a", "40")
        self.assertTrue(reserve("late", "50ms"))
        time.sleep(0.2)
        winners = [number for number, is_held in enumerate(at_once(100, reserve)) if is_held]
        self.assertEqual(len(winners), 20)
        self.assertRaises(kahuna.ScriptThrown, confirm, "late")
        at_once(20, lambda i: confirm(winners[i]))
        self.assertEqual(self.db.get("stock/a").text, "0")

    def test_all_callers_of_the_booking_get_their_turn(self):
        # A caller that starves misses its timeout only if the load lasts longer than that.
        end = time.monotonic() + (60 if IS_FULL else 8 if ASSERTS_TIMES else 0)
        calls, start, results = [0] * 64, threading.Barrier(64), []
        # Each caller books the same seat again, so that the bucket does not grow.
        script = SCRIPTS["booking"].replace("SET @seat", "DELETE @seat SET @seat")

        def is_over():
            """The callers of a node that stood still fall behind. They catch up if the turns are fair, and otherwise never."""
            counts, overtime = calls.copy(), time.monotonic() - end
            if sum(counts) >= 20 * 64 and overtime >= 0 and (min(counts) >= max(counts) / 4 or overtime >= time_limit(0)):
                results.append(counts)
            return bool(results)

        def book(number):
            with kahuna.connect(self.nodes.addresses, timeout=time_limit(5)) as db:
                start.wait()
                while not is_over():
                    db.script(script, {"show": "hamlet", "seat": f"hamlet/{number}", "customer": f"c{number}"})
                    calls[number] += 1

        at_once(64, book)
        print(f"booking: {sum(calls)} calls, {min(calls)} to {max(calls)} for each caller")
        self.assertGreaterEqual(min(results[0]), max(results[0]) / 4)

    def test_each_job_is_completed_once_while_workers_and_the_leader_are_killed(self):
        # On more than three nodes, the queue's keys are in several logs, and each job takes much longer.
        jobs = 10_000 if IS_FULL else 300 if len(self.nodes.addresses) > 3 else 1500
        dice, first = random.Random(1), time.time_ns() // 1000
        numbers = dice.sample(range(jobs), jobs)

        def put(number):
            self.db.script(SCRIPTS["put"], {"job": f"mail/jobs/{first + number}", "task": str(number)})

        def start(name):
            command = [sys.executable, __file__, *sys.argv[1:3], "--work", str(name), *self.nodes.addresses]
            started.append(subprocess.Popen(command, preexec_fn=end_with_parent))
            self.addCleanup(started[-1].kill)
            return started[-1]

        def attempts():
            return int(entry.text) if (entry := self.db.get("attempts")) else 0

        def is_empty():
            return not self.db.script("GET BY BUCKET 'mail/jobs' REVERSE LIMIT 1")

        def let_them_work():
            """On a busy machine, workers that are killed at a fixed pace would do nothing but start."""
            enough = attempts() + jobs // 30
            for _ in range(20):
                time.sleep(0.5)
                if attempts() >= enough or is_empty():
                    return

        # The last jobs arrive out of order, after the workers have passed their numbers.
        at_once(jobs - 100, lambda i: put(numbers[i]), 8)
        started, began, failovers = [], time.monotonic(), 0
        workers = [start(name) for name in range(8)]
        for turn in range(1, 1000):
            let_them_work()
            victim = dice.randrange(8)
            self.assertIsNone(workers[victim].poll())
            workers[victim].kill()
            # A new name leaves the claim to expire.
            workers[victim] = start(8 + turn)
            if turn % 20 == 3:
                self.restart_leader()
                failovers += 1
            if turn == 4:
                at_once(100, lambda i: put(numbers[-1 - i]), 8)
            if turn > 4 and is_empty():
                break
        for worker in started:
            worker.kill()
            worker.wait()
        seconds = time.monotonic() - began
        print(f"queue: {jobs} jobs, {attempts()} attempts, {turn} killed workers, {failovers} killed leaders, {seconds:.0f} s")
        self.assertEqual({entry.key: entry.text for entry in self.db.list(bucket="done")}, {f"done/{number}": "1" for number in numbers})
        self.assertLessEqual(attempts(), 1.5 * jobs)

    def test_no_job_is_left_behind_a_number_that_ends_in_zeros(self):
        def run(name, **parameters):
            return self.db.script(SCRIPTS[name].replace("mail/", "post/"), parameters)

        def finish_next():
            job, _ = run("take", claim="post/claims/w", time="1m")
            run("finish", claim="post/claims/w", job=job)
            return job[-5:]

        self.assertIsNone(run("take", claim="post/claims/w", time="1m"))
        for batch in (["10000", "10001"], ["00100", "01000", "09999"]):
            for number in reversed(batch):
                run("put", job=f"post/jobs/{number}", task="x")
            self.assertEqual([finish_next() for _ in batch], batch)
        self.assertRaises(kahuna.ScriptThrown, run, "put", job="post/jobs/999", task="x")

    def test_many_workers_hold_large_tasks_at_once(self):
        def run(name, **parameters):
            return self.db.script(SCRIPTS[name].replace("mail/", "film/"), parameters)

        def take(worker):
            job, task = run("take", claim=f"film/claims/{worker}", time="1h")
            self.assertEqual(task, job[-2:] * 500_000)
            return int(job[-2:])

        # Together, these tasks exceed the memory of a script.
        for number in range(20, 40):
            run("put", job=f"film/jobs/{number}", task=str(number) * 500_000)
        self.assertEqual([take(number) for number in range(20, 40)], list(range(20, 40)))
        self.assertIsNone(run("take", claim="film/claims/idle", time="1h"))
        # Two workers die, the job of a third is cancelled, and a job arrives late.
        for key in ("claims/38", "claims/21", "claims/30", "jobs/30"):
            self.db.delete(f"film/{key}")
        run("put", job="film/jobs/10", task="10" * 500_000)
        self.assertEqual([take(worker) for worker in "abc"], [10, 21, 38])
        self.assertIsNone(run("take", claim="film/claims/idle", time="1h"))
        self.assertRaises(kahuna.ScriptThrown, run, "put", job="film/jobs/50", task="x" * 1_000_001)

    def restart_leader(self):
        leader = None
        while leader is None:
            with urllib.request.urlopen(f"{self.nodes.addresses[0]}/v1/cluster", timeout=30) as answer:
                leader = json.load(answer)["partitions"][0]["leader"]
            time.sleep(0 if leader else 0.05)
        number = int(leader[1:]) - 1
        self.nodes.kill(number)
        self.nodes.start(number)
        self.nodes.wait_until_ready(number)


if __name__ == "__main__":
    if sys.argv[3:4] == ["--work"]:
        work(sys.argv[4], sys.argv[5:])
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
