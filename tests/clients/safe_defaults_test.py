"""With default settings, the programs do all that was asked, or say that they have not. Arguments: the programs' folder, and cases."""

import base64
import contextlib
import http.client
import json
import os
import random
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from cluster import Cluster, end_with_parent, free_ports, programs_or

PROGRAMS = programs_or(sys.argv[1])


def run(command, given=""):
    return subprocess.run(command, input=given, capture_output=True, text=True, timeout=300)


class WithShell(unittest.TestCase):
    def cli(self, *words, given="", status=0):
        done = run([*self.shell, "--timeout", "60s", *map(str, words)], given)
        self.assertEqual(done.returncode, status, (words, done.stdout[-500:], done.stderr[-500:]))
        return done.stdout + done.stderr

    def ask(self, *words):
        return json.loads(self.cli("--format", "json", *words))


class OpenCluster(WithShell):
    @classmethod
    def setUpClass(cls):
        nodes = Cluster(PROGRAMS)
        cls.addClassCleanup(nodes.end)
        cls.shell = nodes.shell_command()

    def test_a_refusal_has_its_exit_status(self):
        revision = self.ask("set", "status/a", "1")["modified"]
        self.cli("lock", "status/lock", "ex", "1h")
        for refused in ("set status/a 2 nx", "set status/a 2 cmprev 7", "delete status/a cmp 7", "add status/a 1 max 1",
                        "extend status/none 1h", "lock status/lock ex 1h", "unlock status/lock 7",
                        "atomic 'set status/a 2 nx'", "eval 'THROW 1'"):
            self.cli(refused, status=4)
            self.cli(given=f"{refused}\nget status/a\n", status=4)
        for answered in "get status/none", "exists status/none", "delete status/none", "holders status/none":
            self.cli(answered)
            self.cli("--check", answered, status=4)
        self.cli("set", "status/a", "2")
        self.cli("undo", "status/a", "as", "of", revision, status=1)
        self.cli("undo", "status/a", "as", "of", revision, "preview")
        self.assertEqual(self.ask("get", "status/a")["value"], "2")

    def test_an_incomplete_export_needs_consent(self):
        self.cli(given="".join(f"set cut/{number} x\n" for number in range(10)))
        lines = run([*self.shell, "export", "cut/"]).stdout.splitlines(keepends=True)
        self.cli("import", given="".join(lines * 2))
        self.cli("import", "-", "from", "99", given="".join(lines), status=1)
        for part in "".join(lines[:4]), "".join(lines[1:]), "".join(lines[:4] + lines), "":
            self.assertIn("add: anyway", self.cli("import", given=part, status=1))
            self.cli("import", "-", "anyway", given=part)

    def test_a_quote_that_may_be_left_open_needs_consent(self):
        for file in 'A="one\nB=two"\n', 'key,value\nA,"one\nB,two"\n':
            self.assertIn("add: anyway", self.cli("import", "-", "under", "quoted/", given=file, status=1))
            self.assertEqual(self.ask("count", "quoted/")["count"], 0)
            self.assertIn("two", self.cli("import", "-", "anyway", "preview", given=file))

    def test_a_revocation_that_finds_nothing_fails(self):
        self.cli(given="user add shop\nrole add support\ngrant role support to shop\ngrant write on prefix services/ to shop\n")
        for command in ("revoke write on prefix services/ from shop", "revoke role support from shop", "role remove support",
                        "user remove shop"):
            mistyped = command.replace("ces/", "cs/").replace("pp", "p").replace("remove shop", "remove shp")
            self.assertIn("nothing was changed", self.cli(mistyped, status=1))
            self.cli(command)

    def test_only_typed_times_need_a_unit(self):
        self.assertIn("write 3600s or 3600ms", self.cli("--format", "json", "set", "time/a", "1", "ex", "3600", status=2))
        self.assertEqual(self.ask("get", "time/a")["status"], "not found")
        self.cli("set", "time/a", "1", "ex", "10000")
        self.cli("--format", "json", given='{"command": ["set", "time/a", "1", "ex", 3600]}\n')
        self.cli("eval", "SET 'time/a' 1 EX @ms", "ms=3600")

    def test_get_by_prefix_lists_what_delete_by_prefix_deletes(self):
        self.cli("-e", "set tree/a 1", "-e", "set tree/below/b 2")
        self.assertEqual([self.ask("get by prefix " + name)["count"] for name in ("tree/", "tree", "tree/below")], [2, 1, 1])

    def test_piped_commands_get_the_answers_of_single_ones(self):
        dice = random.Random(1)
        forms = ["set {} 5"] * 6 + ["get {}", "exists {}", "set {} 7 nx", "set {} text xx", "delete {}", "delete {} cmp 7",
                                    "add {} 1 max 6", "extend {} 1h", "set {} 1 cmprev 1", "eset {} 1 nx", "eget {}", "edelete {}"]
        commands = "".join(dice.choice(forms).format(f"WAY{dice.randrange(4)}/{dice.randrange(12)}") + "\n" for _ in range(1000))

        def answers(way, *options):
            said = run([*self.shell, "--timeout", "60s", "--format", "json", *options], commands.replace("WAY", way)).stdout
            return [[one.get(field) for field in ("op", "status", "code", "revision", "value")]
                    for one in map(json.loads, said.splitlines())]

        alone = answers("alone", "--at-once", "1")
        self.assertEqual(len(alone), 1000)
        self.assertEqual(answers("piped"), alone)

    def test_piped_writes_take_effect_in_their_order(self):
        said = self.cli("--format", "json", given="".join(f"set order{number % 97}/{number} x\n" for number in range(3000)))
        stamps = [int(json.loads(line)["modified"]) for line in said.splitlines()]
        self.assertEqual(len(stamps), 3000)
        self.assertTrue(stamps == sorted(stamps))

    def test_undo_keeps_a_key_that_was_only_renewed(self):
        moment = self.ask("atomic", "set renewed/a 1 ex 3s", "set renewed/b good")["modified"]
        self.cli("atomic", "set renewed/b bad")
        if run([*self.shell, "extend", "renewed/a", "1h"]).returncode == 4:
            self.skipTest("the machine has stood still for 3 s")
        time.sleep(3)
        self.assertEqual(self.ask(f"undo by prefix renewed/ as of {moment} yes")["deleted"], 0)
        self.assertEqual([one["value"] for one in self.ask("scan by prefix renewed/")["items"]], ["1", "good"])

    def test_the_past_keeps_its_expiries(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        keys = "past/undone", "past/restored"
        for key in keys:
            self.cli("set", key, "precious")
        self.cli("backup", folder, "past/")
        moments = []
        for expiry in "1h", "2h", "0", "3h":
            for key in keys:
                moment = self.ask("extend", key, expiry)["modified"]
            moments.append((moment, [self.ask("get", key).get("expires") for key in keys]))
        for key in keys:
            self.cli("extend", key, "1ms")
        time.sleep(0.05)
        self.cli("backup", folder, "past/")
        for moment, expiries in moments:
            self.assertEqual([self.ask("get", key, "as", "of", moment).get("expires") for key in keys], expiries)
            for command in "get by bucket past", "scan by prefix past/":
                self.assertEqual([one.get("expires") for one in self.ask(f"{command} as of {moment}")["items"]], expiries[::-1])
            self.cli("undo", keys[0], "as", "of", moment, "yes")
            self.cli("restore", folder, "key", keys[1], "as", "of", moment, "yes")
            for key, expiry in zip(keys, expiries):
                now = self.ask("get", key)
                self.assertEqual(now["value"], "precious")
                self.assertAlmostEqual(now.get("expires", 0), expiry or 0, delta=0 if expiry is None else 60_000)


class SecuredCluster(WithShell):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        ports = free_ports(4)
        for words in "node n1=127.0.0.1 n2=127.0.0.1", "user admin":
            subprocess.run([f"{PROGRAMS}/kahuna-cli", "certs", *words.split()], cwd=cls.folder, check=True, stdout=subprocess.DEVNULL)
        nodes = [cls.start(f"--node-id n{n} --certs certs/n{n} --data-dir n{n} --listen 127.0.0.1:{ports[n - 1]} --partitions 2 "
                           f"--http 127.0.0.1:{ports[n + 1]} --election-timeout 3s "
                           f"--initial-cluster n1=127.0.0.1:{ports[0]},n2=127.0.0.1:{ports[1]}") for n in (1, 2)]
        for node in nodes:
            node.stdout.readline()
        cls.shell = [f"{PROGRAMS}/kahuna-cli", "-c", f"127.0.0.1:{ports[0]}", "--certs", str(cls.folder / "certs/admin")]
        cls.urls = [f"https://127.0.0.1:{port}" for port in ports[2:]]

    @classmethod
    def start(cls, options):
        node = cls.enterClassContext(subprocess.Popen([f"{PROGRAMS}/kahuna-node", "--log-level", "error", *options.split()], cwd=cls.folder,
                                                      stdout=subprocess.PIPE, preexec_fn=end_with_parent))
        cls.addClassCleanup(node.kill)
        return node

    def add_user(self, name, *grants):
        """Returns the header of its login."""
        secret = self.ask("user", "add", name, "with", "secret")["secret"]
        for grant in grants:
            self.cli(f"grant {grant} to {name}")
        return "Basic " + base64.b64encode(f"{name}:{secret}".encode()).decode()

    def open(self, path, login, body=None, node=0):
        sent = None if body is None else json.dumps(body).encode() if body else b""
        request = urllib.request.Request(self.urls[node] + path, sent, {"Authorization": login, "Accept": "application/json"})
        try:
            return urllib.request.urlopen(request, timeout=60, context=ssl.create_default_context(cafile=self.folder / "certs/ca/ca.crt"))
        except urllib.error.HTTPError as refusal:
            return refusal

    def http(self, *request, **more):
        with self.open(*request, **more) as answer:
            return answer.status, json.load(answer)

    def token(self, login):
        return "Bearer " + self.http("/v1/login", login, {})[1]["token"]

    def test_a_logout_ends_its_login_at_all_nodes(self):
        ann = self.add_user("ann", "read on all keys")
        ended, other = self.token(ann), self.token(ann)
        renewed = self.token(ended)
        self.assertEqual(self.http("/v1/logout", ended, {}), (200, {"status": "logged out"}))
        for node in 0, 1:
            self.assertEqual([self.http("/v1/keys", login, node=node)[0] for login in (ended, renewed, other, ann)], [401, 401, 200, 200])
            self.assertEqual(self.http("/v1/login", ended, {}, node)[0], 401)
        self.assertEqual(self.http("/v1/logout", ann, {})[0], 400)
        for _ in range(65):
            self.assertEqual(self.http("/v1/logout", self.token(ann), {})[0], 200)
        self.assertEqual([self.http("/v1/keys", login)[0] for login in (ended, renewed, self.token(ann))], [401, 401, 200])

    def test_a_logout_ends_the_watches_of_its_token(self):
        token = self.token(self.add_user("ben", "read on all keys"))
        of_etcd = {"create_request": {"key": base64.b64encode(b"watched").decode()}}
        streams = [self.enterContext(self.open(*request, node=1))
                   for request in (("/v1/watch?prefix=watched/", token), ("/v3/watch", token.removeprefix("Bearer "), of_etcd))]
        self.assertEqual([stream.status for stream in streams], [200, 200])
        self.assertEqual(self.http("/v1/logout", token, {})[0], 200)
        deadline = time.monotonic() + 30
        for stream in streams:
            with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
                while stream.readline():
                    self.assertLess(time.monotonic(), deadline)

    def test_the_keys_of_a_lease_need_their_rights(self):
        owner, writer = self.add_user("owner", "read, write on prefix hr/"), self.add_user("writer", "write on prefix hr/")
        nobody = self.add_user("nobody")
        owner, writer, nobody = (self.token(login).removeprefix("Bearer ") for login in (owner, writer, nobody))
        name = base64.b64encode(b"hr/layoffs").decode()
        lease = self.http("/v3/lease/grant", owner, {"TTL": 600})[1]["ID"]
        self.assertEqual(self.http("/v3/kv/put", owner, {"key": name, "lease": lease})[0], 200)
        self.assertEqual(self.http("/v3/lease/timetolive", owner, {"ID": lease, "keys": True})[1]["keys"], [name])
        self.assertEqual(self.http("/v3/lease/timetolive", nobody, {"ID": lease})[0], 200)
        for path, login in ("timetolive", nobody), ("timetolive", writer), ("revoke", nobody):
            status, answer = self.http(f"/v3/lease/{path}", login, {"ID": lease, **({"keys": True} if path == "timetolive" else {})})
            self.assertEqual(status, 403, answer)
            self.assertNotIn("layoffs", str(answer))
        self.assertEqual(self.http("/v3/lease/revoke", writer, {"ID": lease})[0], 200)

    def test_its_backup_goes_into_an_open_cluster_only_with_consent(self):
        self.cli("set", "private/key", "value")
        file = self.folder / "all.zst"
        self.cli("backup", file)
        self.shell = [f"{PROGRAMS}/kahuna-cli", "-c", json.loads(self.start("--temporary").stdout.readline())["endpoint"]]
        for more in ["without", "waiting"], ["key", "private/key", "yes"]:
            self.assertIn("adding: insecure", self.cli("restore", file, *more, status=1))
        self.assertEqual(self.ask("count")["count"], 0)
        self.cli("restore", file, "without", "waiting", "insecure")
        self.assertEqual(self.ask("get", "private/key")["value"], "value")
        # An open cluster's own backup needs no consent, although it has users.
        self.cli("user", "add", "unused")
        self.cli("backup", self.folder / "open.zst")
        self.cli("restore", self.folder / "open.zst", "key", "private/key", "yes")


if __name__ == "__main__":
    os.environ["KAHUNA_TEST_DISK_GIB"] = "20"
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
