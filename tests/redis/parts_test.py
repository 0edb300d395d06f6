"""Commands that meet a limit: bulk commands in parts, keys with NUL under rights, little memory, and a full disk."""

from __future__ import annotations

import itertools
import os
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from servers import end_with_parent, wait_for
from cluster import free_ports, open_log
from nodes import MIB, program, wait_for_program
from port_test import WithCluster
from resp import OK, PONG, Connection, Error


def pairs(values: dict[str, bytes]) -> list[object]:
    return list(itertools.chain(*values.items()))


class Parts(WithCluster):
    settings = {"memory": 256 * MIB}

    def test_a_command_may_have_any_number_of_keys(self) -> None:
        # The first number is too much for a transaction, and the second for the reader of commands.
        for count in (10_001, 20_001):
            keys = [f"{self.key}:{number}" for number in range(count)]
            values = {key: key.encode() for key in keys[::100] + keys[-2:]}
            self.assertEqual(self.client.ask("MSET", *pairs(values)), OK)
            self.assertEqual(self.client.ask("MGET", *keys), [values.get(key) for key in keys])
            self.assertEqual(self.client.ask_all([["EXISTS", keys[0]], ["DEL", *keys], ["EXISTS", *values]]), [1, len(values), 0])

    def test_a_command_may_have_any_number_of_bytes(self) -> None:
        for database in (0, 100):
            values = {f"{self.key}:{number}".ljust(4000, "."): os.urandom(100_000 if number % 20 == 0 else 9) for number in range(600)}
            self.assertEqual(self.client.ask_all([["SELECT", database], ["PING"]]), [OK, PONG])
            self.assertEqual(self.client.ask_all([["SET", *item] for item in values.items()]), [OK] * 600)
            self.assertEqual(self.client.ask("MGET", *values, "absent"), [*values.values(), None])
            self.assertEqual(self.client.ask_all([["UNLINK", *values], ["EXISTS", *values]]), [600, 0])

    def test_an_mset_is_applied_whole_or_refused(self) -> None:
        def keys(count: int) -> list[str]:
            return [f"{self.key}:{number}" for number in range(count)]

        for count, value in ((3, bytes(800_000)), (10_001, b"v"), (30_000, b"v")):
            command = ["MSET", *pairs(dict.fromkeys(keys(count), value))]
            refusal, present = self.client.ask_all([command, ["EXISTS", *keys(count)[:100]]])
            self.refused(refusal, "ERR MSET is too large")
            self.assertEqual(present, 0)
        self.assertEqual(self.client.ask("MSET", *pairs(dict.fromkeys(keys(10_000), b"v"))), OK)
        self.assertEqual(self.client.ask("DEL", *keys(10_000)), 10_000)

    def test_an_error_means_that_no_part_was_applied(self) -> None:
        keys = [self.key, *range(50_000)]
        self.assertEqual(self.client.ask("SET", self.key, "v"), OK)
        for command in (["DEL", "__kahuna:k", *keys], ["MSET", *keys], ["MSET", self.key, "new", "a", bytes(MIB + 1), "b", bytes(MIB)],
                        ["MSET", self.key, "new", *range(19_000), "k" * 5000, "v"]):
            refusal, value = self.client.ask_all([command, ["GET", self.key]])
            self.refused(refusal, "ERR")
            self.assertEqual(value, b"v")
        _, refusal, aborted, value = self.client.ask_all([["MULTI"], ["DEL", *keys], ["EXEC"], ["GET", self.key]])
        self.refused(refusal, "ERR .*outside MULTI")
        self.refused(aborted, "EXECABORT")
        self.assertEqual(value, b"v")
        self.client.send([["DEL", *[self.key] * 20_000, "__kahuna:k"]])
        self.assertEqual(self.client.read_until_closed(), [])
        self.assertIsNone(self.connect().ask("GET", self.key))

    def test_commands_about_names_keep_no_values(self) -> None:
        keys = [f"{self.key}:{number}" for number in range(70)]
        for key in keys:
            self.assertEqual(self.client.ask("SET", key, bytes(MIB)), OK)
        # A transaction is never served in parts, and could not read so many bytes.
        commands = [["WATCH", *keys], ["MULTI"], ["EXISTS", *keys], ["STRLEN", keys[0]], *(["TTL", key] for key in keys),
                    ["DEL", *keys], ["EXEC"]]
        self.assertEqual(self.client.ask_all(commands)[-1], [70, MIB, *[-1] * 70, 70])


class Users(WithCluster):
    settings = {"is_secured": True}

    def log_in(self, rights: str) -> None:
        secret = self.cluster.run("user", "add", self.key, "with", "secret").strip()
        self.cluster.run("-e", f"grant {rights} to {self.key}")
        self.assertEqual(self.client.ask("AUTH", self.key, secret), OK)

    def test_a_grant_on_a_prefix_covers_keys_with_nul(self) -> None:
        self.log_in("read, write on prefix redis0:shop:")
        keys = sorted([b"shop:\0tags\0", b"shop:%00tags%00", b"shop:\0tags%00", b"shop:a\0"])
        self.assertEqual(self.client.ask_all([["SET", key, key] for key in keys] + [["MGET", *keys]])[-1], keys)
        self.assertEqual(self.client.scan("MATCH", "shop:*"), keys)
        self.assertEqual(self.client.ask("KEYS", b"shop:\0*s\0"), [b"shop:\0tags\0"])
        for key in (b"shop\0:", b"\0shop:"):
            self.refused(self.client.ask("SET", key, "v"), "NOPERM")

    def test_a_comparison_needs_the_right_to_read(self) -> None:
        self.log_in("write on prefix redis0:")
        for command in ("SET k v IFEQ old", "SET k v IFNE old", "DELIFEQ k old", "DELEX k IFEQ old", "HSETNX k f v", "STRLEN k"):
            self.refused(self.client.ask(*command.split()), "NOPERM")

    def test_a_command_in_parts_waits_for_the_rate_limit(self) -> None:
        self.log_in("read, write on prefix redis0:")
        self.cluster.run("user", "limit", self.key, "100KiB/s")
        began = time.monotonic()
        self.assertEqual(self.client.ask("DEL", *(f"{number:012}" for number in range(25_000))), 0)
        self.assertGreater(time.monotonic() - began, 2)


class FullDisk(unittest.TestCase):
    def test_only_writes_that_add_data_are_refused(self) -> None:
        folder, (port, redis_port) = self.enterContext(tempfile.TemporaryDirectory()), free_ports(2)
        mounted = ["unshare", "--map-root-user", "--mount", "sh", "-ec", 'mount -t tmpfs -o size=256m none "$0"; exec "$@"', folder]
        if subprocess.run([*mounted, "true"], capture_output=True).returncode != 0:
            self.skipTest("it needs a mount namespace")
        command = [program("kahuna-node"), "--data-dir", f"{folder}/data", "--listen", f"127.0.0.1:{port}", "--http", "off",
                   "--redis", f"127.0.0.1:{redis_port}", "--partitions", "2"]
        with open_log(log := Path(folder, "node.log")) as output:
            node = self.enterContext(subprocess.Popen([*mounted, *command], stdout=output, stderr=output, preexec_fn=end_with_parent))
        self.addCleanup(node.kill)
        disk = Path(f"/proc/{node.pid}/root{folder}")
        wait_for_program("the node's reserve", (disk / "data/reserve").exists, node, log)

        def connect() -> Connection | None:
            try:
                return Connection(redis_port)
            except OSError:
                return None

        client = self.enterContext(wait_for_program("the port", connect, node, log))
        keys = list(range(20))
        wait_for("a write", lambda: client.ask_all([["SET", key, "v"] for key in keys]) == [OK] * 20)
        free = os.statvfs(disk)
        (disk / "filler").write_bytes(bytes(free.f_bavail * free.f_frsize - 40 * MIB))
        wait_for("the refusals", lambda: all(client.ask("SET", key, "v") != OK for key in keys))

        def outcomes(*commands: str) -> list[object]:
            replies = [client.ask(*command.split()) for command in commands]
            return [reply.prefix if isinstance(reply, Error) else reply for reply in replies]

        self.assertEqual(outcomes("SET 0 w", "HSET h f v", "EXPIRE 0 600", "EXPIRE 0 900", "PERSIST 0", "EXPIRE 0 300", "DEL 1"),
                         ["OOM", "OOM", 1, "OOM", "OOM", 1, 1])
        self.assertEqual(outcomes("MULTI", *(f"EXPIRE {key} 200" for key in keys), "EXEC")[-1], [1, 0, *[1] * 18])


if __name__ == "__main__":
    unittest.main()
