"""Rules of history, as operators of a cluster with the Redis port see them: defaults, undo, backups, a standby and a move."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
import unittest
from unittest import mock

from servers import PATIENCE_SECONDS, Cluster, end_with_parent, start_cluster, wait_for
from cluster import programs_with_hooks
from resp import OK, Connection

# Programs without test hooks ignore this limit, and make each case wait for three minutes.
if with_hooks := programs_with_hooks():
    os.environ["KAHUNA_BIN"] = with_hooks
os.environ["KAHUNA_HISTORY_HELD_MS"] = "200"
REMOVAL_SECONDS = 300


def attempt(cluster: Cluster, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*cluster.command("kahuna-cli"), "--timeout", "30s", *words], capture_output=True, text=True,
                          stdin=subprocess.DEVNULL, timeout=PATIENCE_SECONDS)


def keys_of(cluster: Cluster) -> dict[str, tuple[str, int]]:
    return {item["key"]: (item["value"], item.get("expires", 0)) for item in cluster.ask("scan", "by", "prefix", "")["items"]}


def rules_of(cluster: Cluster) -> dict[str, tuple[int, int, bool]]:
    rules = cluster.ask("cluster", "set").get("history_rules", [])
    return {rule["prefix"]: (rule["max_age_ms"], rule["max_revisions"], rule["backups"]) for rule in rules}


class Watches(unittest.TestCase):
    def test_a_quiet_watch_resumes_although_other_keys_of_its_rule_were_busy(self) -> None:
        # The first leader of an own log removes history from the start.
        with mock.patch.dict(os.environ, KAHUNA_HISTORY_HELD_MS="180000"):
            cluster = self.enterContext(start_cluster(options=["--logs", "own"]))
        wait_for("the rule", lambda: attempt(cluster, *"cluster set history counters/ 7d revisions 2".split()).returncode == 0)

        def poll(query: str) -> list[dict]:
            return [json.loads(line) for line in cluster.nodes[0].page(f"/v1/watch?prefix=counters/team/&{query}").splitlines()]

        position = wait_for("a position", lambda: [line["position"] for line in poll("for=1s") if "position" in line])[-1]
        for key in ["counters/busy"] * 5 + ["counters/team/a"]:
            cluster.run("add", key, "1")
        time.sleep(20)  # Without the watch, the rule would remove the first revisions after 15 to 17 seconds.
        self.assertEqual([line["key"] for line in poll(f"from={position}&limit=1") if "key" in line], ["counters/team/a"])


class Rules(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster())
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def said(self, *words: str, status: int = 0, cluster: Cluster | None = None) -> str:
        done = attempt(cluster or self.cluster, *words)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def do(self, *commands: str) -> None:
        for command in commands:
            self.said("-e", command)

    def saved(self, *words: str) -> dict[str, str]:
        lines = attempt(self.cluster, "backup", "show", self.folder, *words).stdout.splitlines()
        return {item["key"]: item["value"] for item in map(json.loads, lines)}

    def wait_for_removal(self, *words: str) -> None:
        def is_refused() -> bool:
            time.sleep(1)  # each read protects its moment anew
            return attempt(self.cluster, *words).returncode != 0

        wait_for(f"the refusal of {' '.join(words)}", is_refused, REMOVAL_SECONDS)

    def follow(self) -> Cluster:
        standby = self.enterContext(start_cluster())
        command = [*standby.command("kahuna-cli"), "--timeout", "30s", "restore", self.folder, "follow"]
        follower = self.enterContext(subprocess.Popen(command, stderr=subprocess.DEVNULL, preexec_fn=end_with_parent))
        self.addCleanup(follower.kill)
        wait_for("the first restore", lambda: "lag_ms" in attempt(standby, "--format", "json", "status").stdout)
        return standby

    def test_a_new_cluster_keeps_an_hour_for_each_database_and_shows_its_rules(self) -> None:
        self.assertEqual(rules_of(self.cluster), {f"redis{number}:": (3_600_000, 0, True) for number in range(16)})
        self.assertNotIn("redis", self.said("status"))
        with Connection(self.cluster.nodes[0].redis_port) as client:
            self.assertEqual(client.ask_all([["SELECT", 15], ["SET", "k", "v" * 1000]]), [OK, OK])
        self.do("cluster set history config/ revisions 5 no backups")
        status = wait_for("the bytes under a rule", lambda: " live, " in (text := self.said("status")) and text, REMOVAL_SECONDS)
        self.assertRegex(status, r"history +redis0: to redis15: kept for 1h or less; \S+ live")
        self.assertRegex(status, "history +config/ kept for ever; at most 5 revisions of a key; no backups")
        self.assertIn("healthy", status)
        node = self.cluster.nodes[0]
        self.assertEqual(node.metric('kahuna_history_max_revisions{prefix="config/"}'), 5)
        self.assertGreater(node.metric('kahuna_live_bytes{prefix="redis15:"}'), 1000)
        self.assertNotIn("history has no limit", node.log.read_text())

    def test_only_a_rule_that_exists_can_be_removed(self) -> None:
        self.assertIn("no rule has exactly this prefix", self.said("-e", "cluster set history redis3 off", status=1))
        self.do("cluster set history redis3: off")
        self.assertEqual(len(rules_of(self.cluster)), 15)

    def test_cursors_reach_no_backup_no_export_and_no_undo(self) -> None:
        self.do("cluster set history redis0: 10m no backups", "set config/x one")
        self.said("backup", self.folder)
        with Connection(self.cluster.nodes[0].redis_port) as client:
            self.assertEqual(client.ask_all([["SET", f"cookie{number:02}", 1] for number in range(30)]), [OK] * 30)
            self.do("set config/x two")
            client.ask("SCAN", 0, "COUNT", 29)
            self.assertEqual(len(self.cluster.ask("scan", "by", "prefix", "redis#cursor:")["items"]), 1)
            self.said("backup", self.folder)
            self.assertEqual(self.saved(), {"config/x": "two"})
            self.folder = self.enterContext(tempfile.TemporaryDirectory())
            self.assertIn("1 key,", self.said("backup", self.folder))
            self.assertNotIn("redis#", self.said("export"))
            moment = self.cluster.ask("set", "config/x", "three")["modified"]
            cursor, _ = client.ask("SCAN", 0, "COUNT", 29)
            self.assertNotIn("redis#", self.said("-e", f'undo by prefix "" as of {moment}'))
            self.assertEqual(client.ask("SCAN", cursor), [b"0", [b"cookie29"]])

    def test_a_rule_that_longer_ones_override_draws_a_note(self) -> None:
        self.assertIn("a longer prefix (redis0: 1h or less)", self.said("-e", "cluster set history redis0 10m no backups"))
        note = self.cluster.ask("cluster", "set", "history", "r", "7d")["note"]
        self.assertIn("(redis0 10m no backups; redis0: to redis15: 1h or less)", note)
        for command in ("cluster set history redis1 1h or less", "cluster set history redis2: 10m", "cluster set history r off"):
            self.assertNotIn("longer prefix", self.said("-e", command))

    def test_a_short_rule_costs_other_keys_no_moment(self) -> None:
        # The second rule covers the names with which a scan waits for its moment.
        self.do("cluster set history redis0: 1s", "cluster set history m 1s", "set config/x one", "set redis0:changed 1",
                "set redis0:deleted 1", "set redis0:extended 1 ex 1h", 'set "redis0;" edge', "set m 1")
        self.said("backup", self.folder)
        standby = self.follow()
        self.do("set redis0:changed 2", "set config/x two")
        moment = self.cluster.ask("set", "redis0:new", "1")["modified"]
        self.do("set config/x three", 'delete "redis0;"', "set redis0:changed 3", "delete redis0:deleted", "extend redis0:extended 2h",
                "set m 2")
        for key in ("redis0:changed", "m"):
            self.wait_for_removal("get", key, "as", "of", moment)

        self.assertIn("no longer reaches back to the last backup, so the moments since", self.said("backup", self.folder))
        self.assertEqual(self.saved(), {key: value for key, (value, _) in keys_of(self.cluster).items()})
        self.assertEqual(self.saved("as", "of", moment), {"config/x": "two", "m": "1", "redis0:changed": "1", "redis0:deleted": "1",
                                                          "redis0:extended": "1", "redis0;": "edge"})
        preview = self.said("restore", self.folder, "by", "prefix", "", "as", "of", moment, "preview")
        self.assertIn("under m, redis0: are as of the previous backup", preview)
        preview = self.said("restore", self.folder, "by", "prefix", "config/", "as", "of", moment, "preview")
        self.assertNotIn("previous backup", preview)
        self.assertIn("under m, redis0: only as of the previous backup", self.said("backup", "verify", self.folder))
        self.said("cluster", "promote", cluster=standby)
        self.assertEqual(keys_of(standby), keys_of(self.cluster))
        self.assertEqual(rules_of(standby), rules_of(self.cluster))

        undo = f'undo by prefix "" as of {moment}'
        self.assertIn("rules m 1s, redis0: 1s; leave those keys out by adding: except prefix m except prefix redis0:",
                      self.said("-e", undo, status=1))
        self.assertIn("under the rule redis0: 1s; choose a later moment", self.said("export", "redis0:", "as", "of", moment, status=1))
        self.assertIn('"two"', self.said("export", "config/", "as", "of", moment))
        self.assertIn("starts with", self.said("-e", f"{undo} except prefix m except prefix redis0: except prefix typo", status=1))
        self.assertIn("1 restored, 1 changed, 0 deleted", self.said("-e", f"{undo} except prefix m except prefix redis0: yes"))
        values = {key: value for key, (value, _) in keys_of(self.cluster).items()}
        self.assertEqual([values[key] for key in ("config/x", "redis0;", "redis0:changed")], ["two", "edge", "3"])

    def test_a_rule_for_a_longer_prefix_is_named_and_kept_revisions_are_shown(self) -> None:
        self.do("cluster set history app/tmp/ 1s", "cluster set history count/ revisions 3", "set app/tmp/x 1",
                *(f"set count/quiet {number}" for number in range(6)))
        moment = self.cluster.ask("set", "app/config", "good")["modified"]
        self.do("set app/config bad", "set app/tmp/x 2", *(f"set count/busy {number}" for number in range(6)))
        for key in ("app/tmp/x", "count/busy"):
            self.wait_for_removal("get", key, "as", "of", moment)
        self.assertIn("invalid_argument: the history of that moment", self.said("count", "app/", "as", "of", moment, status=1))
        undo = f"undo by prefix app/ as of {moment}"
        self.assertIn("under the rule app/tmp/ 1s", self.said("-e", undo, status=1))
        self.do("cluster set history app/tmp/ off")
        wait_for("status to name the removed rule", lambda: "app/tmp/ had a rule that was removed" in self.said("status"))
        self.assertIn("(since removed); leave those keys out by adding: except prefix app/tmp/", self.said("-e", undo, status=1))
        self.assertIn("0 restored, 1 changed", self.said("-e", f"{undo} except prefix app/tmp/ yes"))
        self.assertEqual([item["value"] for item in self.cluster.ask("history", "count/quiet")["items"]], ["5", "4", "3"])
        self.assertTrue(self.cluster.ask("history", "count/quiet", "limit", "2")["more"])
        self.assertEqual([item["value"] for item in self.cluster.ask("history", "app/tmp/x")["items"]], ["2"])

    def test_a_long_rule_keeps_its_moments_although_all_other_history_is_short(self) -> None:
        self.do("cluster set history-max-age 1s", "cluster set history config/ forever", "set config/x one", "set other 1",
                "etcd set changed 1", "etcd set deleted 1")
        self.said("backup", self.folder)
        moment = self.cluster.ask("set", "config/x", "two")["modified"]
        self.do("set config/x three", "set other 2", "etcd set changed 2", "etcd delete deleted")
        self.wait_for_removal("get", "other", "as", "of", moment)
        self.said("backup", self.folder)
        self.assertEqual(self.saved("as", "of", moment), {"config/x": "two", "other": "1"})
        self.assertEqual(self.saved(), {"config/x": "three", "other": "2"})
        self.assertEqual(self.saved("etcd"), {"changed": "2"})

    def test_backups_leave_a_prefix_out_and_a_move_does_not(self) -> None:
        self.do("set a 1", "set cache/old 1", "set cache/kept/k 1", "set cache0 1")
        self.said("backup", self.folder)
        self.do("cluster set history cache/ 1h no backups", "cluster set history cache/kept/ 7d", "cluster set history redis3: off",
                "set cache/new 1")
        omitted = "the keys under cache/ (but not cache/kept/)"
        for interval in ("1d", "1ms"):
            self.assertIn(f"without {omitted}", self.said("backup", self.folder, "full", interval))
            self.assertEqual(list(self.saved()), ["a", "cache/kept/k", "cache0"])
        self.assertIn(f"lacks {omitted}", self.said("backup", "list", self.folder))
        self.assertIn("2 keys left out", self.said("restore", self.folder, "by", "prefix", "", "yes"))
        self.assertIn("nothing was restored", self.said("restore", self.folder, "key", "cache/old", "yes", status=1))

        with start_cluster() as restored:
            restored.run("cluster", "set", "history", "redis1:", "2h")
            self.assertIn(f"lacks {omitted}", self.said("restore", self.folder, "without", "waiting", cluster=restored))
            self.assertEqual(rules_of(restored), {**rules_of(self.cluster), "redis1:": (7_200_000, 0, True)})

        standby, everything = self.follow(), keys_of(self.cluster)
        self.assertEqual(len(everything), 5)
        moved = self.said("cluster", "move", "to", f"127.0.0.1:{standby.nodes[0].port}", "through", self.folder)
        self.assertIn(f"{omitted} move too", moved)
        self.assertEqual(keys_of(standby), everything)


if __name__ == "__main__":
    unittest.main()
