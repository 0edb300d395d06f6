#!/usr/bin/env python3
"""Tests of the scripts that run the tests and judge their results."""
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[1]


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def call(self, *command):
        return subprocess.run(command, cwd=self.folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200)


class Runner(InFolder):
    def run_test(self, script):
        return self.call(SOURCE / "tests/run_test.py", self.folder, "trial", "sh", "-c", script)

    def test_only_a_failed_test_keeps_its_logs(self):
        for ending, status, is_kept in (("exit 0", 0, False), ("exit 77", 77, False), ("exit 3", 3, True), ("kill -9 $$", 137, True)):
            done = self.run_test(f'echo last words >"$KAHUNA_TEST_LOGS/n1.log"; {ending}')
            self.assertEqual(done.returncode, status)
            self.assertEqual((self.folder / "logs/trial/n1.log").exists(), is_kept)
            self.assertEqual("last words" in done.stdout, is_kept)

    def test_an_idle_command_has_the_lowest_priority_in_a_session_of_its_own(self):
        told = self.call(SOURCE / "scripts/idle", "sh", "-c", "echo $$; cut -d ' ' -f 6,19 /proc/$$/stat; cat /proc/self/autogroup").stdout
        process, session, niceness = told.split()[:3]
        self.assertEqual((session, niceness), (process, "19"))
        if Path("/proc/self/autogroup").exists():
            self.assertRegex(told, r"autogroup-\d+ nice 19")

    def test_no_process_outlives_its_test(self):
        self.assertFalse(Path("/proc", self.run_test("setsid sleep 1000 >/dev/null 2>&1 & echo $!").stdout.strip()).exists())

    def test_a_test_can_be_interrupted_although_its_caller_ignores_that(self):
        done = self.call("sh", "-c", 'trap "" INT; exec "$@"', "sh", SOURCE / "tests/run_test.py", ".", "trial", "sh", "-c", "kill -INT $$")
        self.assertEqual(done.returncode, 130)


class Promises(InFolder):
    def check(self, **changed):
        """Has CTest run a test for each promise. `changed` gives other commands to some of them, or none."""
        page = (SOURCE / "docs/start/guarantees.md").read_text()
        commands = dict.fromkeys(re.findall(r"`(\w+)`", page.split("| Promise |")[1]), "true") | changed
        (self.folder / "CTestTestfile.cmake").write_text("".join(
            f"add_test(system_{name} {command})\nset_tests_properties(system_{name} PROPERTIES SKIP_RETURN_CODE 77)\n"
            for name, command in commands.items() if command))
        self.call("ctest", "--output-junit", self.folder / "nodes.xml")
        return self.call(SOURCE / "tests/results.py", "promises", self.folder)

    def test_every_named_test_must_pass(self):
        self.assertEqual(self.check().returncode, 0)
        done = self.check(power_cut='sh -c "exit 77"', clock=None, crash="false", pause="/no/such/program")
        self.assertEqual(done.returncode, 1)
        self.assertIn("clock (not run), crash (failed), pause (failed), power_cut (skipped);", done.stdout)


class ReleaseCheck(InFolder):
    """A small clone has the real script, and parts that only note that they have run."""

    PART = '#!/bin/sh\necho "${1:-%s}" >>build/ran\n! grep -qsx "${1:-none}" build/failing\n'

    def setUp(self):
        super().setUp()
        files = {".gitignore": "build\n", "CMakeLists.txt": "0.3.0\n", "core/raft/log.cpp": "\n", "actors/peer.cpp": "caf::actor\n",
                 "scripts/released": "#!/bin/sh\necho released\n", "scripts/test": self.PART % "", "scripts/lint": self.PART % "lint",
                 ".ci/run": self.PART % "ci", "tests/everything.sh": (SOURCE / "tests/everything.sh").read_text()}
        for name, text in files.items():
            self.edit(name, text).chmod(0o755)
        shutil.copy(SOURCE / "scripts/common.sh", self.folder / "scripts")
        self.git("init")
        self.commit()
        self.git("tag", "released")

    def git(self, *words):
        done = self.call("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words)
        self.assertEqual(done.returncode, 0, done.stdout)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "-m", "Change")

    def edit(self, name, text="changed\n"):
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("a") as end:
            end.write(text)
        return file

    def parts_run_by(self, *words, status=0):
        ran = self.edit("build/ran")
        ran.write_text("")
        done = self.call("tests/everything.sh", *words)
        self.assertEqual(done.returncode, status, done.stdout)
        return " ".join(ran.read_text().split())

    def test_an_edit_repeats_only_the_parts_that_it_can_affect(self):
        self.assertEqual(self.parts_run_by("everything"), "")
        for name, parts in {"docs/page.md": "ci", "client/README.md": "ci", "core/raft/log.cpp": "ci asan upgrade",
                            "actors/new.hpp": "ci asan upgrade tsan", "debian/control": "ci package",
                            "CMakeLists.txt": "ci lint timing browser package debian13"}.items():
            self.edit(name)
            self.assertEqual(self.parts_run_by("everything", "--dry-run"), "")
            self.assertEqual(self.parts_run_by("everything"), parts, name)
            self.commit()
            self.assertEqual(self.parts_run_by("everything"), "", name)

    def test_a_change_needs_no_part_of_a_release(self):
        self.edit("CMakeLists.txt")
        self.edit("core/raft/log.cpp")
        self.assertEqual(self.parts_run_by("change"), "ci asan upgrade")
        self.assertEqual(self.parts_run_by("change", "--anew", "tsan"), "tsan")

    def test_a_failed_part_runs_until_it_passes(self):
        self.edit("core/raft/log.cpp")
        failing = self.edit("build/failing", "asan\n")
        self.assertEqual(self.parts_run_by("change", status=1), "ci asan upgrade")
        self.assertEqual(self.parts_run_by("change", status=1), "asan")
        failing.unlink()
        self.assertEqual(self.parts_run_by("change"), "asan")


if __name__ == "__main__":
    unittest.main()
