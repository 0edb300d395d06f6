"""The killed clusters and the backups that tests/golden/record.py has recorded open whole.

  migration_test.py BIN [PATTERN…]

The cases run side by side. They have names such as level-4/upgrading, level-6/backups and level-1/rescue. With patterns, such as
'level-4/*', only the matching cases run."""
import concurrent.futures
import contextlib
import fnmatch
import json
import shutil
import sys
import tempfile
import time
import unittest
from pathlib import Path

from cluster import programs_or
from older_node import older_node
from programs import Member, Shell, claim, new_cluster, run, wait_for

GOLDEN = Path(__file__).resolve().parents[1] / "golden"
LIFTED_LEVEL = 9
RESTORED_REVISIONS = 1_000_000_000
CASES_AT_ONCE = 16
# The first level that has each of these recordings.
FIRST_LEVELS = {"moving": 1, "upgrading": 2, "joining": 5, "returning": 5, "building": 4}
FIRST_LEVEL_OF_BACKUPS = 5
RESCUED_LEVELS = (1, 7)


def cut_like(found, expected):
    """Leaves out the fields that the expected answer does not have, since later releases may add fields."""
    if isinstance(found, dict) and isinstance(expected, dict):
        if found.get("status") == "error":
            return found
        return {name: cut_like(value, expected.get(name)) for name, value in found.items() if name in expected or name == "expires"}
    if isinstance(found, list) and isinstance(expected, list):
        return [cut_like(*pair) for pair in zip(found, expected)] + found[len(expected):]
    return found


def files_of(directory):
    return {path.relative_to(directory): path.is_file() and path.read_bytes() for path in directory.rglob("*")}


class Recording(unittest.TestCase):
    maxDiff = 4000

    def __init__(self, programs, level, scenario):
        super().__init__()
        self.programs, self.level, self.scenario = programs, level, scenario
        self.golden = GOLDEN / f"level-{level}"

    def setUp(self):
        facts = self.golden / f"{self.scenario}.json"
        self.assertTrue(facts.exists(), f"the recording is missing; run tests/golden/record.py {self.level} {self.scenario}")
        self.facts = json.loads(facts.read_text())
        self.resources = contextlib.ExitStack()
        self.addCleanup(self.resources.close)
        self.folder = Path(self.resources.enter_context(tempfile.TemporaryDirectory(prefix=f"level-{self.level}-{self.scenario}-")))
        self.shell = None

    def unpack(self):
        self.succeed("tar", "-xJf", self.golden / f"{self.scenario}.tar.xz", "--no-same-owner", "--touch", "-C", self.folder)

    def succeed(self, *command, **options):
        done = run(*command, **options)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stderr}")

    def connect(self, addresses):
        self.shell = self.resources.enter_context(Shell(self.programs, addresses))

    def assert_like(self, found, expected, about=None):
        self.assertEqual(cut_like(found, expected), expected, about)

    def expect(self, command, **expected):
        answer = self.shell.ask(command)
        self.assertEqual({name: answer.get(name) for name in expected}, expected, f"{command}: {answer}")
        return answer

    def recorded_items(self):
        return [item for command, answer in self.facts["answers"].items() if command.startswith("scan") for item in answer["items"]]

    def restore(self, *sources):
        """Restores into a new cluster, which must then have the keys and users of the recording."""
        address = self.resources.enter_context(new_cluster(self.programs))
        self.succeed(self.programs / "kahuna-cli", "-c", address, "--timeout", "60s", "restore", *sources, "without", "waiting",
                     "insecure")
        self.connect([address])
        found = [item for command in self.facts["answers"] if command.startswith("scan") for item in self.shell.ask(command)["items"]]
        self.assertEqual({item["key"]: (item["value"], item["revision"], item.get("expires")) for item in found},
                         {item["key"]: (item["value"], item["revision"] + RESTORED_REVISIONS, item.get("expires"))
                          for item in self.recorded_items()})
        for command, answer in self.facts["answers"].items():
            if command.startswith("user"):
                self.assert_like(self.shell.ask(command), answer, command)

    def check_ballast(self):
        for key, size in self.facts["ballast"].items():
            value = self.shell.ask(f"get {key}").get("value", "")
            self.assertEqual((len(value), set(value)), (size, {"v"}), key)


class Backups(Recording):
    def runTest(self):
        folder = shutil.copytree(self.golden / "backups", self.folder / "backups")
        self.assertEqual([file.suffixes[-2] for file in sorted(folder.glob("*.zst"))], [".full", ".changes"])
        self.succeed(self.programs / "kahuna-cli", "backup", "verify", folder)
        self.restore(folder)
        self.expect("count", count=len(self.recorded_items()))


class Rescue(Recording):
    def runTest(self):
        self.unpack()
        rescued = []
        for name in self.facts["members"]:
            directory, before = self.folder / name, files_of(self.folder / name)
            rescued.append(directory.with_suffix(".rescue"))
            with open(rescued[-1], "wb") as file:
                self.succeed(self.programs / "kahuna-node", "--data-dir", directory, "--rescue", stdout=file)
            self.assertTrue(files_of(directory) == before, f"the rescue has changed the directory of {name}")
        self.restore(*rescued)
        self.check_ballast()


class KilledCluster(Recording):
    def runTest(self):
        # Only another run of this test has the same addresses.
        self.resources.enter_context(claim(min(self.facts["members"].values())))
        self.unpack()
        self.members = {name: self.resources.enter_context(Member(self.programs, self.folder / name, address))
                        for name, address in self.facts["members"].items()}
        dead, leaving = (self.members.get(self.facts.get(role)) for role in ("dead", "leaving"))
        living = [member for member in self.members.values() if member is not dead]
        staying = [member for member in living if member is not leaving]

        if self.facts.get("probe"):
            self.check_refusal_to_start(dead)
        if self.level < LIFTED_LEVEL or self.scenario == "upgrading":
            self.crash_during_lift(living[0], has_begun_identity=self.level % 2 == 0)
        self.start(living)
        for member in living:
            member.kill()
        self.start(living)
        self.connect([member.address for member in staying])
        self.assertGreaterEqual(self.shell.ask("status").get("format_level", 0), LIFTED_LEVEL)

        self.check_answers()
        self.check_retries(staying[0])
        self.check_expiries()
        self.check_ballast()
        balances = [self.balances_of(transfer) for transfer in self.facts["transfers"]]
        self.check_new_work("alone")
        if leaving:
            wait_for("the leaving member to exit", lambda: leaving.exit_status() is not None)
            self.assertEqual(leaving.exit_status(), 2)
            self.assertNotIn(leaving.directory.name, [member["id"] for member in self.shell.ask("cluster")["members"]])

        if dead:
            dead.start()
            dead.wait_for("/ready")
            staying.append(dead)
        self.wait_until_settled(len(staying))
        self.expect("cluster verify", status="verified")
        self.check_answers()
        self.check_retries(staying[-1])
        self.assertEqual([self.balances_of(transfer) for transfer in self.facts["transfers"]], balances)
        self.expect("count alone", count=8)
        self.check_new_work("together")
        self.assertEqual([member.exit_status() for member in staying], [None] * len(staying))

    def start(self, members):
        for member in members:
            member.start()
        for member in members:
            member.wait_for("/health")

    def check_refusal_to_start(self, member):
        probe, before = self.facts["probe"], files_of(member.directory)
        with older_node(self.members[probe["asked"]].endpoint, self.level, probe) as hellos:
            done = run(*member.command())
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn("stop all nodes, or finish an upgrade to 0.4.0 first", done.stderr.lower())
        self.assertTrue(hellos)
        self.assertTrue(files_of(member.directory) == before, "the node has changed its directory")

    def crash_during_lift(self, member, has_begun_identity):
        """Leaves the directory as a crash between the two writes of the lift does."""
        lifted = shutil.copytree(member.directory, self.folder / "lifted")
        member.start(lifted)
        # The http port answers before the stores are open.
        wait_for("the node to start", lambda: " started " in member.directory.with_suffix(".log").read_text())
        member.kill()
        before = files_of(member.directory).get(Path("newest-map"))
        self.assertNotEqual((lifted / "newest-map").read_bytes(), before, "the node has not stored a lifted map")
        shutil.copy(lifted / "newest-map", member.directory)
        if has_begun_identity:
            (member.directory / "identity.new").write_bytes((lifted / "identity").read_bytes()[:50])

    def check_answers(self):
        for command, answer in self.facts["answers"].items():
            self.assert_like(self.shell.ask(command), answer, command)
        for command, lines in self.facts["changes"].items():
            self.assert_like(self.shell.watch(command), lines, command)

    def check_retries(self, member):
        """A second effect would also show in the recorded lists."""
        for retry in self.facts["retries"]:
            headers = {"Kahuna-Request": f"{retry['identity']}, try=2, age=1500"}
            path = f"{retry['path']}{'&' if '?' in retry['path'] else '?'}timeout=60s"
            answer = member.request(retry["method"], path, retry["body"], headers)
            self.assert_like(json.loads(answer), retry["answer"], retry["identity"])

    def check_expiries(self):
        """These keys were alive when the cluster was killed."""
        for key, expires in self.facts["expiring"].items():
            self.assertLess(expires, time.time() * 1000, "the recording is too new; wait four minutes")
            self.expect(f"get {key}", status="not found")
            lines = self.shell.watch(f"watch {key} from {self.facts['ended_ms']} limit 1")
            self.assert_like(lines, [{"status": "expired", "key": key}, {"status": "finished", "count": 1}])

    def balances_of(self, transfer):
        """Each transfer has moved one unit, and the outcome of the last one was unknown."""
        payer, payee = (self.expect(f"get {transfer[side]}", status="found") for side in ("from", "to"))
        moved = int(payee["value"])
        self.assertIn(moved, (transfer["acknowledged"], transfer["acknowledged"] + 1), transfer)
        self.assertEqual((int(payer["value"]), payer["revision"], payee["revision"]), (transfer["total"] - moved, moved, moved), transfer)
        return moved

    def commit(self, commands):
        """A partition that changes its log or its leader aborts its open transactions."""
        def commits():
            answers = [self.shell.ask(command) for command in ("begin", *commands, "commit")]
            self.assertLessEqual({answer.get("code") for answer in answers}, {None, "aborted", "unavailable"}, answers)
            if answers[-1]["status"] != "committed":
                self.shell.ask("rollback")
            return answers[-1]["status"] == "committed"
        wait_for("a commit", commits)

    def check_new_work(self, name):
        keys = [f"{name}-{number}/key" for number in range(8)]
        began = self.expect(f"set {keys[0]} old", status="set", revision=0)["modified"]
        # No promise of the killed cluster may still block an account.
        accounts = [transfer[side] for transfer in self.facts["transfers"] for side in ("from", "to")]
        self.commit([*(f"extend {account} 0" for account in accounts), *(f"set {key} new" for key in keys)])
        self.expect(f"scan by prefix {name}-", count=len(keys))
        self.assert_like(self.shell.ask(f"get by bucket {name}-0"), {"items": [{"key": keys[0], "value": "new", "revision": 1}]})
        self.assert_like(self.shell.watch(f"watch {keys[0]} from {began} limit 1"),
                         [{"status": "set", "value": "new", "revision": 1}, {"status": "finished", "count": 1}])
        self.expect(f"lock {name}-job ex 1h", status="locked")
        if "holders first-job" in self.facts["answers"]:
            self.expect("lock first-job ex 1h", status="busy")

    def wait_until_settled(self, members):
        status = {}

        def is_settled():
            status.update(last=self.shell.ask("status"))
            found = status["last"]
            is_whole = found.get("nodes") == found.get("nodes_alive") == members and found["partitions_without_leader"] == 0
            is_busy = found.keys() & {"partitions_to_move", "catching_up", "building_index"}
            return is_whole and not is_busy and not any(found.get("logs", {}).get(state) for state in ("joining", "returning"))
        wait_for(status, is_settled)


def all_cases(programs):
    """The slowest cases come first."""
    levels = sorted(int(folder.name.split("-")[1]) for folder in GOLDEN.glob("level-*"))
    cases = {f"level-{level}/{scenario}": KilledCluster(programs, level, scenario)
             for scenario, first in FIRST_LEVELS.items() for level in levels if level >= first}
    cases.update({f"level-{level}/backups": Backups(programs, level, "backups") for level in levels if level >= FIRST_LEVEL_OF_BACKUPS})
    cases.update({f"level-{level}/rescue": Rescue(programs, level, "moving") for level in RESCUED_LEVELS})
    return cases


def passes(name, case):
    began, result = time.monotonic(), case.run()
    report = "".join(text for _, text in result.errors + result.failures)
    print(f"{name}: {'ok' if result.wasSuccessful() else 'FAILED'} after {time.monotonic() - began:.0f} s\n{report}", end="", flush=True)
    return result.wasSuccessful()


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    cases, patterns = all_cases(Path(programs_or(sys.argv[1]))), sys.argv[2:] or ["*"]
    if unknown := [pattern for pattern in patterns if not fnmatch.filter(cases, pattern)]:
        sys.exit(f"no case matches {unknown[0]}; give some of {', '.join(cases)}")
    names = [name for name in cases if any(fnmatch.fnmatch(name, pattern) for pattern in patterns)]
    with concurrent.futures.ThreadPoolExecutor(CASES_AT_ONCE) as pool:
        outcomes = list(pool.map(passes, names, map(cases.get, names)))
    print(f"{sum(outcomes)} of {len(outcomes)} cases have passed")
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
