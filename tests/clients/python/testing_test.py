"""The temporary node, and its fixtures for pytest."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

from cluster import keep_log
from kahuna.testing import NodeFailed, TemporaryNode
from support import PATIENCE, eventually, in_child, in_thread, programs, source

TESTS = """
import pytest

@pytest.mark.parametrize("round", [1, 2])
def test_each_has_an_empty_node(kahuna_db, kahuna_node, round):
    assert kahuna_db.add("a") == 1
    assert kahuna_db.lock("never released", wait=0) and kahuna_node.connect().exists("a")
"""


class Temporary(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kahuna-python-"))
        self.addCleanup(shutil.rmtree, self.folder)
        self.data = self.folder / "data"
        self.data.mkdir()
        variables = {"KAHUNA_BIN": programs, "TMPDIR": str(self.data), "PYTHONPATH": f"{source}/client/python:{self.folder}"}
        patch = mock.patch.dict(os.environ, variables)
        patch.start()
        self.addCleanup(patch.stop)

    def start(self, *options):
        node = TemporaryNode(options=options)
        self.addCleanup(lambda: keep_log(f"{self.id()}.log", node.log()))
        return node

    def left_behind(self):
        """The folders of this test's nodes, and the processes that it has started."""
        processes = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                processes += [process] if f"TMPDIR={self.data}\0".encode() in (process / "environ").read_bytes() else []
            except OSError:
                pass
        return [*self.data.glob("kahuna*"), *processes]

    def test_it_serves_until_the_end_of_its_block(self):
        # The thread that has started it ends first.
        with in_thread(lambda: self.start("--partitions", "2")).result(PATIENCE) as node:
            held = node.connect(timeout=PATIENCE).lock("a")
            in_child(node.stop)
            self.assertIsNone(node.redis)
            shell = subprocess.run([f"{programs}/kahuna-cli", "-c", node.endpoint, "holders", "a"], capture_output=True, text=True)
            self.assertIn(str(held.token), shell.stdout)
            self.assertEqual(len(node.connect().status()["cluster"]["partitions"]), 2)
            self.assertTrue(self.left_behind())
        node.stop()
        self.assertFalse(held.is_sure)
        eventually(lambda: not self.left_behind())

    def test_it_takes_little_space_and_tells_its_redis_address(self):
        with self.start("--redis", "127.0.0.1:0") as node:
            self.assertRegex(node.redis, r"^redis://127\.0\.0\.1:[1-9]\d*$")
            node.connect(timeout=PATIENCE).set("a", "1")
            # A permanent node makes its spare file after a second.
            time.sleep(1.5)
            self.assertLess(sum(file.stat().st_blocks * 512 for file in self.data.rglob("*")), 4 << 20)

    def test_it_is_found_on_the_path_and_ends_with_a_killed_program(self):
        del os.environ["KAHUNA_BIN"]
        os.environ["PATH"] = programs
        text = "import os, sys, kahuna.testing as t; print(t.TemporaryNode().url, 'pytest' in sys.modules, flush=True)"
        ended = subprocess.run([sys.executable, "-c", f"{text}; os.kill(os.getpid(), 9)"], capture_output=True, text=True)
        self.assertRegex(ended.stdout, r"^http://127.0.0.1:\d+ False")
        eventually(lambda: not self.left_behind())

    def test_a_failed_start_is_explained(self):
        def script(name, text):
            (self.folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.folder / name).chmod(0o755)
            return self.folder / name

        failures = [
            ({"program": self.folder / "absent"}, "there is no program .*absent; .*KAHUNA_BIN"),
            ({"options": ["--no-such-option"]}, "ended with status 2; see its log:\n.*no-such-option"),
            ({"program": script("silent", "exec sleep 600"), "timeout": 0.1}, "was not ready after 0.1 s"),
            ({"program": script("other", "echo hello; exec sleep 600")}, "printed b'hello' instead of its addresses"),
        ]
        for arguments, words in failures:
            with self.subTest(words):
                self.assertRaisesRegex(NodeFailed, words, TemporaryNode, **arguments)
                eventually(lambda: not self.left_behind())

    def test_pytest_has_the_fixtures(self):
        pytest = shutil.which("pytest-3") or shutil.which("pytest")
        self.assertTrue(pytest, "there is no pytest; install python3-pytest")
        (self.folder / "test_it.py").write_text(TESTS)
        conftest, installed = self.folder / "conftest.py", self.folder / "kahuna-0.dist-info"

        def run():
            ran = subprocess.run([pytest, "-q", "-W", "error"], cwd=self.folder, capture_output=True, text=True)
            self.assertIn("2 passed", ran.stdout, ran.stderr)

        conftest.write_text('import kahuna.testing\npytest_plugins = ["kahuna.testing"]\n')
        run()
        # These files are what an installation makes of pyproject.toml.
        project = pathlib.Path(source, "client/python/pyproject.toml").read_text()
        entry = re.search(r"\[project.entry-points.pytest11\]\n(.*)", project)[1].replace('"', "")
        installed.mkdir()
        (installed / "METADATA").write_text("Name: kahuna\nVersion: 0\n")
        (installed / "entry_points.txt").write_text(f"[pytest11]\n{entry}\n")
        run()
        conftest.unlink()
        run()
        eventually(lambda: not self.left_behind())
