"""Tests kahuna-node --temporary. The argument is the folder of the programs."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path

from cluster import open_log, programs_or

PROGRAMS = programs_or(sys.argv.pop(1))
NODE = [f"{PROGRAMS}/kahuna-node", "--temporary"]


class Temporary(unittest.TestCase):
    def setUp(self):
        self.place = self.enterContext(tempfile.TemporaryDirectory())
        # A temporary node must not take the settings that are meant for another one.
        self.environment = {**os.environ, "TMPDIR": self.place, "KAHUNA_CERTS": "/nowhere", "KAHUNA_DATA_DIR": "/nowhere"}

    def start(self, command=NODE):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with open_log(Path(folder, f"{self._testMethodName}.log")) as log:
            process = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, env=self.environment))
        self.addCleanup(process.kill)
        return process

    def wait_until_removed(self):
        deadline = time.monotonic() + 60
        while os.listdir(self.place):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def test_several_serve_at_once_and_leave_nothing(self):
        nodes = [self.start() for _ in range(4)]
        places = [json.loads(node.stdout.readline()) for node in nodes]
        self.assertEqual(len({address[-5:] for place in places for address in place.values()}), 8)
        for place in places:
            self.assertRegex(place["url"], r"^http://127\.0\.0\.1:\d+$")
            added = subprocess.check_output([f"{PROGRAMS}/kahuna-cli", "-c", place["endpoint"], "--raw", "add", "n", "1"])
            self.assertEqual(added.strip(), b"1")
        for node in nodes:
            node.terminate()
            self.assertEqual(node.wait(), 0)
        self.assertEqual(os.listdir(self.place), [])

    def test_its_partitions_never_change_their_logs(self):
        def terms_and_logs(url):
            with urllib.request.urlopen(f"{url}/v1/status") as answer:
                return {(one["term"], one.get("log")) for one in json.load(answer)["cluster"]["partitions"]}

        url = json.loads(self.start().stdout.readline())["url"]
        first = terms_and_logs(url)
        self.assertEqual(first, {(1, None), (2**40 + 1, "shared")})
        time.sleep(2)
        self.assertEqual(terms_and_logs(url), first)

    def test_an_import_fails_if_its_input_breaks(self):
        command = [f"{PROGRAMS}/kahuna-cli", "-c", json.loads(self.start().stdout.readline())["endpoint"], "import"]
        closed = subprocess.run(command, preexec_fn=lambda: os.close(0), capture_output=True, timeout=60)
        self.assertNotEqual(closed.returncode, 0)
        ours, theirs = os.openpty()
        with subprocess.Popen(command, stdin=theirs, stderr=subprocess.PIPE) as importing:
            os.close(theirs)
            os.write(ours, b'{"key":"a","value":"1"}\n')
            importing.stderr.readline()  # it says that it reads from the terminal
            os.close(ours)
            self.assertNotEqual(importing.wait(60), 0)

    def test_the_folder_of_a_killed_node_is_removed(self):
        node = self.start()
        node.stdout.readline()
        self.assertEqual(len(os.listdir(self.place)), 1)
        node.kill()
        self.wait_until_removed()

    def test_it_ends_with_its_parent_and_not_with_a_thread(self):
        program = f"import subprocess, threading, time; threading.Thread(target=subprocess.Popen, args=[{NODE}]).start(); time.sleep(99)"
        parent = self.start([sys.executable, "-c", program])
        self.assertIn("url", json.loads(parent.stdout.readline()))
        parent.send_signal(signal.SIGKILL)
        self.assertEqual(parent.stdout.read(), b"")
        self.wait_until_removed()

    def test_it_refuses_what_would_make_it_lasting_or_reachable(self):
        for more in (["--data-dir", self.place], ["--listen", "0.0.0.0:4870"], ["--http", "[::]:4871"], ["--rejoin"]):
            ended = subprocess.run(NODE + more, capture_output=True, env=self.environment, text=True, timeout=60)
            self.assertEqual(ended.returncode, 2)
            self.assertIn("--temporary", ended.stderr)
        self.assertEqual(os.listdir(self.place), [])


if __name__ == "__main__":
    unittest.main()
