"""The suite can fail: each checker objects to a wrong history, and defects planted in the nodes are found. Argument: --bin FOLDER."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster import use_test_hooks_or_skip

BIN = Path(sys.argv[2])
RUNNER = Path(__file__).with_name("run.py")


def register(op, began, value, revision):
    return dict(
        type="register", key="k", op=op, condition="none", expected=0, value=value, began=began, ended=began + 1,
        is_known=True, is_done=True, revision=revision, note="",
    )


def change(kind, revision):
    return dict(kind=kind, key="b/k", value=str(revision), revision=revision, modified=10 + revision)


def hold(call, token, start, until):
    return {"type": "hold", "lock": "l", "client": 1, "call": call, "token": token, "from": start, "until": until}


def fenced(token):
    return dict(type="fenced", lock="l", token=token)


def add(number):
    return dict(type="add", key="c", began=0, ended=1, number=number)


def append(outcome):
    return dict(type="transaction", began=0, ended=1, outcome=outcome, reads={"k": []}, appends={"k": [1]}, note="")


def told(*revisions):
    return dict(type="changes", who="w", bucket="b", after=1, upto=12, changes=[change("set", revision) for revision in revisions])


def state(revision):
    return dict(type="state", who="w", keys={"b/k": change("is", revision)}, upto=12, written_before=0)


WRITTEN = [dict(type="written", **change("set", revision)) for revision in range(3)]

# A history, a record that may follow it, one that may not, and the checker's words for that.
CASES = [
    ([register("set", 0, 1, 0), register("set", 2, 2, 1)], register("get", 4, 2, 1), register("get", 4, 1, 0), "linearizability"),
    ([dict(type="list", key="k", values=[1])], append("unknown"), append("aborted"), "aborted write"),
    ([dict(type="counter", key="c", last=2), add(1)], add(None), add(1), "answered twice"),
    (WRITTEN, told(0, 1, 2), told(0, 2), "comes next"),
    (WRITTEN, state(2), state(1), "instead of"),
    ([hold(1, 5, 0, 10)], hold(2, 6, 11, 20), hold(2, 6, 9, 20), "was sure to hold it"),
    ([hold(1, 5, 0, 10)], hold(2, 6, 11, 20), hold(2, 4, 11, 20), "is granted with token"),
    ([fenced(5)], fenced(5), fenced(4), "written under"),
]


class PlantedTest(unittest.TestCase):
    def check(self, records):
        with tempfile.NamedTemporaryFile("w") as history:
            history.writelines(json.dumps(record) + "\n" for record in records)
            history.flush()
            ran = subprocess.run([BIN.parent / "tests/conformance_check", history.name], capture_output=True, text=True)
        return ran.returncode, ran.stdout

    def test_each_kind_of_record_reaches_its_checker(self):
        for history, right, wrong, words in CASES:
            with self.subTest(words):
                self.assertEqual(self.check([*history, right]), (0, ""))
                status, output = self.check([*history, wrong])
                self.assertEqual(status, 1)
                self.assertIn(words, output)

    def test_an_unknown_record_is_refused(self):
        self.assertEqual(self.check([dict(type="other")])[0], 2)

    def assert_found(self, bug, words):
        use_test_hooks_or_skip(self)
        with tempfile.TemporaryDirectory() as folder:
            ran = subprocess.run(
                [sys.executable, RUNNER, "--bin", BIN, "--drivers", "http", "--seeds", "1..2", "--keep", folder],
                env={**os.environ, "KAHUNA_PLANTED_BUG": bug},
                stdout=subprocess.PIPE,
                text=True,
            )
            self.assertEqual(ran.returncode, 1, ran.stdout)
            self.assertRegex(ran.stdout, rf"FAILED: http, seed \d\n  {words}")
            self.assertTrue(list(Path(folder).glob("http-*/history.jsonl")))

    def test_a_node_takes_another_step_for_a_retry(self):
        self.assert_found("transaction.other_step_taken_for_retry", "transactions: lost write")

    def test_a_node_takes_another_request_for_a_retry(self):
        self.assert_found("partition.other_request_taken_for_retry", "linearizability: ")


unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
