"""What the Redis port does beyond its replies: connections, logins, rights, options, and what the nodes share."""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import json
import re
import select
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait

from servers import (PATIENCE_SECONDS, SOURCE, Cluster, RealServer, debians_server, is_late, start_cluster, terms_of, wait_for,
                     wait_for_layout)
from callers import CALLERS, Http, Native, basic
from nodes import KIB, MIB, SLOW_ELECTIONS, program
from resp import NULL, NULL_ARRAY, OK, PONG, QUEUED, Connection, Error, encode
from timing import ASSERTS_TIMES
from wire import ask_http, connect, http_request

numbers = itertools.count(1)


class WithCluster(unittest.TestCase):
    """The tests of a class share one cluster."""

    settings: dict = {}
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(start_cluster(**{"are_elections_slow": True, **cls.settings}))

    def setUp(self) -> None:
        self.node, self.client, self.key = self.cluster.nodes[0], self.connect(), f"key{next(numbers)}"

    def tearDown(self) -> None:
        self.assertEqual(self.cluster.faults(), [])

    def connect(self, node: int = 0) -> Connection:
        return self.enterContext(Connection(self.cluster.nodes[node].redis_port))

    def refused(self, reply: object, pattern: str) -> None:
        self.assertIsInstance(reply, Error)
        self.assertRegex(reply.text, f"^{pattern}")

    def fill(self, client: Connection, count: int) -> list[bytes]:
        keys = sorted(f"{self.key}:{number}".encode() for number in range(count))
        self.assertEqual(client.ask_all([["SET", key, "v"] for key in keys]), [OK] * count)
        return keys


class Connections(WithCluster):
    def test_ping_is_the_only_inline_command(self) -> None:
        self.client.socket.sendall(b"PING\r\n\r\nping\n")
        self.assertEqual([self.client.read(), self.client.read()], [PONG, PONG])
        self.client.socket.sendall(f"SET {self.key} v\r\nPING\r\n".encode())
        self.refused(*self.client.read_until_closed(), "ERR Protocol error")
        self.assertIsNone(self.connect().ask("GET", self.key))

    def test_nothing_runs_after_a_web_request_or_malformed_input(self) -> None:
        for start in (http_request("POST", "/"), b"*x\r\n", b"*1\r\n:1\r\n", b"*1\r\n$-1\r\n", b"*1\r\n$2\r\nPING\r\n", b"*" + b"9" * 99):
            with self.subTest(start):
                client = self.connect()
                client.socket.sendall(start + encode(["SET", self.key, "v"]))
                self.refused(*client.read_until_closed(), "ERR Protocol error")
                self.assertIsNone(self.client.ask("GET", self.key))

    def test_commands_may_arrive_byte_by_byte(self) -> None:
        for byte in encode(["SET", self.key, b"\r\n"]) + encode(["GET", self.key]):
            self.client.socket.sendall(bytes([byte]))
            time.sleep(0.001)
        self.assertEqual([self.client.read(), self.client.read()], [OK, b"\r\n"])

    def test_quit_ends_a_pipeline(self) -> None:
        self.client.send([["INCR", self.key], ["QUIT"], ["INCR", self.key]])
        self.assertEqual(self.client.read_until_closed(), [1, OK])
        self.assertEqual(self.connect().ask("GET", self.key), b"1")

    def test_a_half_closed_connection_gets_all_replies(self) -> None:
        self.client.send([["INCR", self.key]] * 5000 + [["MULTI"], ["INCR", self.key]])
        self.client.socket.sendall(encode(["EXEC"])[:-3])
        self.client.socket.shutdown(socket.SHUT_WR)
        replies = self.client.read_until_closed()
        self.assertEqual(len(replies), 5002)
        self.assertEqual(replies, [*range(1, 5001), OK, QUEUED])
        self.assertEqual(self.connect().ask("GET", self.key), b"5000")

    def test_commands_are_applied_after_their_client_has_gone(self) -> None:
        script = ["EVAL", "return redis.call('incr', KEYS[1])", 1, self.key]
        with self.connect() as hasty:
            hasty.send([["PING"], *[script] * 50])
        wait_for("all commands", lambda: self.client.ask("GET", self.key) == b"50")

    def test_a_frozen_node_drops_the_commands_of_a_client_that_has_given_up(self) -> None:
        with self.connect() as impatient:
            self.assertEqual(impatient.ask("SET", self.key, "new"), OK)
            self.node.pause()
            self.addCleanup(self.node.process.send_signal, signal.SIGCONT)
            impatient.send([["SET", self.key, "stale"]])
            time.sleep(1.2)
            impatient.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.node.process.send_signal(signal.SIGCONT)
        wait_for("the node to notice the reset", lambda: b"connected_clients:1\r\n" in self.client.ask("INFO", "clients"))
        time.sleep(0.5)  # for a write that the node has wrongly begun
        self.assertEqual(self.client.ask("GET", self.key), b"new")

    def test_a_client_may_send_a_large_pipeline_before_it_reads(self) -> None:
        value = bytes(10 * KIB)
        self.assertEqual(self.client.ask_all([["ECHO", value]] * 2000 + [["INCR", self.key]]), [value] * 2000 + [1])

    def test_a_client_that_does_not_read_is_not_read_from(self) -> None:
        value = bytes(8 * KIB)
        self.assertEqual(self.client.ask("SET", self.key, value), OK)
        # The replies are three times as long as the commands.
        pair, sent = encode(["ECHO", value[:4 * KIB]]) + encode(["GET", self.key]), 0
        self.client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 * KIB)
        while select.select([], [self.client.socket], [], 1)[1]:
            sent += self.client.socket.send(pair[sent % len(pair):])
            self.assertLess(sent, 64 * MIB, "the node goes on reading")
        self.assertEqual(self.connect().ask("GET", self.key), value)
        for _ in range(sent // len(pair)):
            self.assertEqual([self.client.read(), self.client.read()], [value[:4 * KIB], value])

    def test_a_pipeline_reads_and_renews_large_values(self) -> None:
        values = {f"{self.key}:{number}": bytes([number]) * 10_000 for number in range(100)}
        self.assertEqual(self.client.ask("MSET", *itertools.chain(*values.items())), OK)
        self.client.send(command for key in values for command in (["GET", key], ["EXPIRE", key, 600]))
        for value in values.values():
            self.assertEqual([self.client.read(), self.client.read()], [value, 1])

    def test_a_refusal_for_size_spares_the_rest_of_a_pipeline(self) -> None:
        for excess in (["SET", "k" * 5000, "v"], ["SET", "k", bytes(MIB + 1)], ["SET", "k", bytes(3 * MIB)]):
            before, refusal, after = self.client.ask_all([["INCR", self.key], excess, ["INCR", self.key]])
            self.refused(refusal, "ERR")
            self.assertEqual(after, before + 1)

    def test_a_refused_watch_aborts_the_transaction(self) -> None:
        transaction = [["MULTI"], ["INCR", self.key], ["EXEC"]]
        for count in (10_001, 20_001):
            self.refused(self.client.ask("WATCH", *range(count)), "ERR")
            self.refused(self.client.ask_all(transaction)[-1], "EXECABORT")
        self.assertEqual(self.client.ask_all(transaction)[-1], [1])


class Keys(WithCluster):
    def test_they_are_ordinary_keys(self) -> None:
        self.assertEqual(self.client.ask_all([["SELECT", 103], ["SET", "k", "cached"], ["SELECT", 3], ["SET", "k", "v"]]), [OK] * 4)
        self.assertEqual(self.cluster.ask("get", "redis3:k")["value"], "v")
        self.assertEqual(self.cluster.ask("eget", "redis103:k")["value"], "cached")
        self.assertEqual(self.client.ask("WATCH", "k"), OK)
        for key in ("redis3:k", "redis3", "redis30:k"):
            self.cluster.run("set", key, "native")
        self.assertEqual(self.client.ask_all([["MULTI"], ["EXEC"], ["GET", "k"], ["FLUSHDB"]]), [OK, NULL_ARRAY, b"native", OK])
        self.assertCountEqual(self.cluster.run("keys", "redis3").split(), ["redis3", "redis30:k"])

    def test_they_expire(self) -> None:
        for database in (0, 100):
            self.assertEqual(self.client.ask("SELECT", database), OK)
            # Only a key that was live at WATCH counts as changed by its expiry.
            commands = [["HSET", self.key, "f", "v"], ["PEXPIRE", self.key, 300], ["WATCH", self.key], ["EXISTS", self.key]]
            wait_for("a watch of the live key", lambda: self.client.ask_all([["UNWATCH"], *commands])[-1] == 1)
            wait_for("the expiry", lambda: self.client.ask("TTL", self.key) == -2)
            self.assertEqual(self.client.ask_all([["MULTI"], ["EXEC"], ["KEYS", self.key], ["INCR", self.key], ["TTL", self.key]]),
                             [OK, NULL_ARRAY, [], 1, -1])

    def test_remaining_seconds_are_rounded(self) -> None:
        for ms, seconds in ((100_499, 100), (100_500, 101)):
            replies = self.client.ask_all([["MULTI"], ["PSETEX", self.key, ms, "v"], ["PTTL", self.key], ["TTL", self.key], ["EXEC"]])
            self.assertEqual(replies[-1], [OK, ms, seconds])

    def test_a_read_only_cluster_serves_scans_and_scripts(self) -> None:
        keys = self.fill(self.client, 5000)
        self.cluster.run("cluster", "set", "mode", "read-only")
        self.addCleanup(wait_for, "a write", lambda: self.client.ask("MSET", *range(100)) == OK)
        self.addCleanup(self.cluster.run, "cluster", "set", "mode", "open")
        wait_for("the mode", lambda: all(self.client.ask("SET", key, "v") != OK for key in keys[:50]))
        refusal, value = self.client.ask_all([["SET", keys[0], "new"], ["GET", keys[0]]])
        self.refused(refusal, "READONLY")
        self.assertEqual(value, b"v")
        self.assertEqual(self.client.scan("MATCH", f"{self.key}:*"), keys)
        self.assertEqual(self.client.ask("EVALSHA", self.client.ask("SCRIPT", "LOAD", "return 7"), 0), 7)

    def test_the_script_of_a_released_manual_copies_them(self) -> None:
        script = (SOURCE / "tests/redis/from_redis.py").read_text()
        with RealServer(debians_server()) as real, real.connect() as source:
            source.ask_all([["SET", "plain", b"\0\xff"], ["HSET", "hash", "f", "v"], ["EXPIRE", "hash", 3600], ["LPUSH", "queue", "job"]])
            done = subprocess.run([sys.executable, "-c", script, f"unix://{real.path}", f"redis://127.0.0.1:{self.node.redis_port}/7"],
                                  capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        self.assertEqual((done.returncode, done.stderr), (0, "skipped: b'queue' b'list'\n"))
        self.assertEqual(self.client.ask_all([["SELECT", 7], ["GET", "plain"], ["TTL", "plain"], ["HGETALL", "hash"], ["EXISTS", "queue"]]),
                         [OK, b"\0\xff", -1, [b"f", b"v"], 0])
        self.assertAlmostEqual(self.client.ask("TTL", "hash"), 3600, delta=PATIENCE_SECONDS)

    def test_the_timeout_of_a_read_does_not_speak_of_a_write(self) -> None:
        busy = ["EVAL", "local sum = 0 for i = 1, 300000 do sum = sum + i end return 1", 0]
        self.refused(self.client.ask_all([["MULTI"], *[busy] * 9000, ["EXEC"]])[-1], "[A-Z]+ (?!.*may have been applied)")


class SecretUses(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(3, ["--partitions", "2", *SLOW_ELECTIONS], has_redis=True, is_secured=True))

    def shown(self, name: str, field: str) -> dict:
        """Returns the answer of `user show` once it has the field."""
        return wait_for(f"{field} of {name}", lambda: (answer := self.cluster.ask("user", "show", name)).get(field) and answer)

    def test_every_port_and_node_notes_the_use_of_a_secret_durably(self) -> None:
        def by_caller(kind: type) -> Callable[[str, str], bool]:
            return lambda name, secret: self.enterContext(contextlib.closing(kind(self.cluster))).log_in(name, secret).is_ok

        def by_scraper(port: int) -> Callable[[str, str], bool]:
            return lambda name, secret: ask_http(port, http_request("GET", "/metrics", head=basic(name, secret))).status == 200

        logins = [*map(by_caller, CALLERS), *(by_scraper(node.http_port) for node in self.cluster.nodes)]
        names = [f"user{number}" for number in range(len(logins))]
        begin_ms = time.time() * 1000
        for name, log_in in zip(names, logins):
            old = self.cluster.run("user", "add", name, "with", "secret").strip()
            self.cluster.run("-e", f"grant observe to {name}", "-e", f"grant read, write on all keys to {name}")
            self.cluster.run("user", "add-secret", name)
            self.shown(name, "old_secret_unused_since")
            wait_for("the login", lambda: log_in(name, old))
            # The use is stored before the next user is, because both go through one log.
            if name == names[0]:
                self.shown(name, "old_secret_last_used")
        for name in names:
            self.assertGreater(self.shown(name, "old_secret_last_used")["old_secret_last_used"], begin_ms - 60_000)
            self.shown(name, "secret_unused_since")

        self.cluster.nodes[2].end()
        answer = self.shown(names[0], "silent_nodes")
        self.assertNotIn("secret_unused_since", answer)
        for node in self.cluster.nodes[:2]:
            node.end()
        for node in self.cluster.nodes:
            node.start()
        wait_for("the nodes", lambda: all(node.is_ready() for node in self.cluster.nodes))
        self.shown(names[0], "old_secret_last_used")


class Secured(WithCluster):
    settings = {"options": ["--audit-log", "audit.log", "--audit-writes"], "is_secured": True}

    def add_user(self, rights: str = "read, write on prefix redis0:", name: str = "") -> tuple[str, str]:
        name = name or f"user{next(numbers)}"
        secret = self.cluster.run("user", "add", name, "with", "secret").strip()
        self.cluster.run("-e", f"grant {rights} to {name}")
        return name, secret

    def log_in(self, *rights: str) -> str:
        name, secret = self.add_user(*rights)
        self.assertEqual(self.client.ask("AUTH", name, secret), OK)
        return name

    def connect_by_tls(self, user: str = "") -> Connection:
        certificates = self.cluster.folder / "certs"
        context = ssl.create_default_context(cafile=certificates / "admin/ca.crt")
        if user:
            context.load_cert_chain(certificates / user / "tls.crt", certificates / user / "tls.key")
        return self.enterContext(Connection(context.wrap_socket(connect(self.node.redis_port), server_hostname="127.0.0.1")))

    def is_locked_out(self, client: Connection) -> None:
        for command in (["GET", self.key], ["INCR", self.key], ["EVAL", "return 1", 0]):
            try:
                self.refused(client.ask(*command), "NOAUTH")
            except ConnectionError:
                return

    def test_nothing_is_served_before_a_login(self) -> None:
        for command in ("GET k", "SET k v", "PING", "INFO", "HELLO 3", "SELECT 1", "MULTI", "WATCH k", "SCAN 0", "FLUSHDB", "EVAL return 0",
                        "SCRIPT LOAD return"):
            self.refused(self.client.ask(*command.split()), "NOAUTH")
        self.assertEqual(self.client.ask("QUIT"), OK)

    def test_auth_and_hello_log_in(self) -> None:
        name, secret = self.add_user()
        for wrong in (["AUTH", name, "wrong"], ["AUTH", "nobody", secret], ["AUTH", "admin", ""], ["HELLO", 3, "AUTH", name, "wrong"]):
            login, read = self.client.ask_all([wrong, ["GET", self.key]])
            self.refused(login, "WRONGPASS")
            self.refused(read, "NOAUTH")
        self.assertEqual(self.client.ask_all([["AUTH", name, secret], ["GET", self.key], ["SET", "large", bytes(MIB)]]), [OK, None, OK])
        hello, read = self.connect().ask_all([["HELLO", 3, "AUTH", name, secret, "SETNAME", "shop"], ["GET", self.key]])
        self.assertEqual((hello.kind, read), ("%", NULL))

    def test_auth_without_a_name_means_the_user_default(self) -> None:
        self.assertEqual(self.client.ask_all([["AUTH", self.add_user(name="default")[1]], ["INCR", self.key]]), [OK, 1])

    def test_rights_on_one_database_suffice_for_scans_and_scripts(self) -> None:
        self.log_in()
        keys = self.fill(self.client, 2500)
        digest = self.client.ask("SCRIPT", "LOAD", "return redis.call('get', KEYS[1])")
        self.assertEqual(self.client.ask("EVALSHA", digest, 1, keys[0]), b"v")
        self.refused(self.client.ask("EVALSHA", "0" * 40, 0), "NOSCRIPT")
        self.assertEqual(self.client.scan("MATCH", f"{self.key}:*"), keys)
        self.assertEqual(self.client.ask_all([["FLUSHDB"], ["KEYS", "*"], ["SELECT", 1]]), [OK, [], OK])
        for command in ("GET k", "SET k v", "INCR k", "WATCH k", "SCAN 0", "KEYS *", "FLUSHDB", "EVAL return 1 k", "SCRIPT LOAD return"):
            self.refused(self.client.ask(*command.split()), "NOPERM")

    def test_a_reader_can_scan_and_its_cursor_is_its_own(self) -> None:
        self.log_in()
        keys = self.fill(self.client, 2500)
        reader, neighbour = self.connect(), self.connect()
        self.assertEqual(reader.ask("AUTH", *self.add_user(f"read on prefix redis0:{self.key}:")), OK)
        self.assertEqual(reader.scan("MATCH", f"{self.key}:*"), keys)
        # Another user can neither use a cursor, nor find it under the prefix that users share for scripts.
        cursor, _ = reader.ask("SCAN", 0, "MATCH", f"{self.key}:*")
        self.assertEqual(neighbour.ask("AUTH", *self.add_user()), OK)
        self.refused(neighbour.ask("SCAN", cursor), "ERR invalid cursor")
        self.assertNotIn(self.key, self.cluster.run("scan", "by", "prefix", "redis0:__kahuna:"))
        self.assertTrue(reader.ask("SCAN", cursor, "MATCH", f"{self.key}:*")[1])

    def test_an_idle_connection_ends_with_its_login(self) -> None:
        self.log_in()
        for change in ("disable", "remove", "secret"):
            (name, secret), idle = self.add_user(), self.connect()
            self.assertEqual(idle.ask("AUTH", name, secret), OK)
            self.cluster.run("user", change, name)
            self.assertEqual(idle.read_until_closed(), [])
        self.assertEqual(self.client.ask("PING"), PONG)

    def test_a_denial_spares_a_pipeline_and_undoes_a_transaction(self) -> None:
        self.log_in(f"read, write on key redis0:{self.key}")
        commands = [["INCR", self.key], ["INCR", "other"], ["INCR", self.key]]
        self.refused(self.client.ask_all([["MULTI"], *commands, ["EXEC"]])[-1], "NOPERM")
        before, denial, after = self.client.ask_all(commands)
        self.refused(denial, "NOPERM")
        self.assertEqual([before, after], [1, 2])

    def test_one_right_does_not_give_the_other(self) -> None:
        both = ["GETDEL k", "GETEX k EX 60", "SET k v GET", "INCR k", "HINCRBY k f 1", "RENAME k other", "EVAL return 1 k"]
        for right, allowed, reply, denied in (("write", "SET k 5", OK, ["GET k", "MGET k", "HGETALL k", "TTL k", "KEYS *"]),
                                              ("read", "GET k", b"5", ["SET k v", "DEL k", "EXPIRE k 0", "HDEL k f", "FLUSHDB"])):
            self.log_in(f"{right} on prefix redis0:")
            for command in both + denied:
                with self.subTest(right, command=command):
                    self.refused(self.client.ask(*command.split()), "NOPERM")
            self.assertEqual(self.client.ask(*allowed.split()), reply)

    def test_a_revoked_right_ends_at_once(self) -> None:
        name = self.log_in()
        self.assertEqual(self.client.ask_all([["INCR", self.key], ["MULTI"], ["INCR", self.key]]), [1, OK, QUEUED])
        self.cluster.run("-e", f"revoke write on prefix redis0: from {name}")
        self.refused(self.client.ask("EXEC"), "NOPERM")
        self.assertEqual(self.client.ask("GET", self.key), b"1")

    def test_a_disabled_or_removed_user_is_locked_out(self) -> None:
        for change in ("disable", "remove"):
            (name, secret), client = self.add_user(), self.connect()
            self.assertEqual(client.ask_all([["AUTH", name, secret], ["SET", self.key, 1]]), [OK, OK])
            self.cluster.run("user", change, name)
            self.is_locked_out(client)
            self.refused(self.connect().ask("AUTH", name, secret), "WRONGPASS")
            self.assertEqual(self.cluster.ask("get", f"redis0:{self.key}")["value"], "1")

    def test_a_user_that_is_enabled_again_is_served_at_once(self) -> None:
        name, secret = self.add_user()
        commands = [["AUTH", name, secret], ["INCR", self.key]]
        self.assertEqual(self.client.ask_all(commands), [OK, 1])
        self.cluster.run("user", "disable", name)
        self.is_locked_out(self.client)
        self.cluster.run("user", "enable", name)
        self.assertEqual(self.connect().ask_all(commands), [OK, 2])

    def test_tls_with_a_password(self) -> None:
        client, value = self.connect_by_tls(), bytes(range(256)) * 4096
        self.refused(client.ask("GET", self.key), "NOAUTH")
        self.assertEqual(client.ask_all([["AUTH", *self.add_user()], ["SET", self.key, value], ["GET", self.key]]), [OK, OK, value])

    def test_a_tls_connection_may_wait_for_its_first_command(self) -> None:
        client = self.connect_by_tls()
        time.sleep(6)
        self.assertEqual(client.ask("AUTH", *self.add_user()), OK)

    def test_a_secret_changes_without_an_outage(self) -> None:
        name, old = self.add_user("read, write on all keys")
        self.cluster.run("grant", "observe", "to", name)

        def ports_for(secret: str) -> list[bool]:
            callers = [self.enterContext(contextlib.closing(kind(self.cluster))) for kind in CALLERS]
            scraper = ask_http(self.node.http_port, http_request("GET", "/metrics", head=basic(name, secret)))
            return [scraper.status == 200, *(caller.log_in(name, secret).is_ok for caller in callers)]

        by_old, by_new, token = self.connect(), self.connect(), Http(self.cluster, name, old)
        self.assertEqual(by_old.ask("AUTH", name, old), OK)
        new = self.cluster.run("user", "add-secret", name).strip()
        self.assertIn("two secrets", self.cluster.run("user", "list"))
        self.assertEqual([by_new.ask("AUTH", name, new), by_old.ask("INCR", self.key)], [OK, 1])
        self.assertTrue(all(ports_for(old) + ports_for(new)) and token.set("k").is_ok)
        self.cluster.run("user", "revoke-secret", name, "old")
        self.assertEqual(by_old.read_until_closed(), [])
        self.assertFalse(any(ports_for(old)) or token.set("k").is_ok)
        # An instance that was forgotten locks nobody out.
        for _ in range(20):
            self.refused(self.client.ask("AUTH", name, old), "WRONGPASS")
        self.assertEqual(by_new.ask("INCR", self.key), 2)
        elsewhere = socket.create_connection(("127.0.0.1", self.node.redis_port), source_address=("127.0.0.2", 0))
        self.assertEqual(self.enterContext(Connection(elsewhere)).ask("AUTH", name, new), OK)

    def test_a_repeated_wrong_password_counts_once(self) -> None:
        with contextlib.closing(Native(self.cluster)) as admin:
            admin.lines([json.dumps({"command": ["user add", "ann", "with password"], "password": "the new password"})])
        for _ in range(20):
            self.refused(self.client.ask("AUTH", "ann", "the old password"), "WRONGPASS no user has")
        self.assertEqual(self.client.ask("AUTH", "ann", "the new password"), OK)

    def test_a_certificate_logs_in_until_it_is_revoked(self) -> None:
        name, _ = self.add_user()
        self.cluster.make_certificate("user", name)
        client = self.connect_by_tls(name)
        self.assertEqual(client.ask("INCR", self.key), 1)
        self.refused(client.ask_all([["SELECT", 1], ["GET", "k"], ["SELECT", 0]])[1], "NOPERM")
        # A certificate has its time in whole seconds, and those of the current second stay valid.
        time.sleep(1)
        self.cluster.run("user", "revoke-certificates", name)
        self.is_locked_out(client)
        self.is_locked_out(self.connect_by_tls(name))

    def test_commands_beyond_a_users_limit_are_not_applied(self) -> None:
        self.cluster.run("user", "limit", self.log_in(), "1KiB/s")
        # This one is served on credit, and its debt lasts for a minute.
        self.assertEqual(self.client.ask("MSET", self.key, 1, "large", bytes(100 * KIB)), OK)
        for reply in self.client.ask_all([["INCR", self.key]] * 3 + [["EVAL", "return redis.call('incr', KEYS[1])", 1, self.key]]):
            self.refused(reply, "TRYAGAIN .*exceeded its limit")
        self.assertEqual(self.cluster.ask("get", f"redis0:{self.key}")["value"], "1")

    def test_the_audit_log_has_logins_denials_and_writes(self) -> None:
        (name, secret), path = self.add_user(), self.cluster.folder / "audit.log"
        for command in (["AUTH", name, "wrong"], ["AUTH", name, secret], ["SET", "plain", "v"], ["INCR", "counted"], ["MGET", "read"],
                        ["EVAL", "redis.call('set', KEYS[1], 1)", 1, "scripted"], ["SELECT", 1], ["INCR", "denied"]):
            self.client.ask(*command)

        def events() -> list[dict]:
            lines = [line for line in map(json.loads, path.read_text().split("\n")[:-1]) if line.get("user") == f"user {name}"]
            return lines if {"refusal", "login", "denial"} <= {line["event"] for line in lines} else []

        writes = [line for line in wait_for("the audit log", events) if line["event"] == "write" and line.get("key")]
        self.assertEqual([line["key"] for line in writes], ["redis0:plain", "redis0:counted", "redis0:scripted"])
        self.assertNotIn(secret, path.read_text() + self.node.log.read_text())


class Options(WithCluster):
    settings = {"options": ["--redis-lua", "off"]}

    def test_lua_can_be_turned_off(self) -> None:
        for command in (["EVAL", "return 1", 0], ["EVALSHA", "0" * 40, 0], ["SCRIPT", "LOAD", "return 1"]):
            self.refused(self.client.ask(*command), "ERR .*--redis-lua")
        self.assertEqual(self.client.ask("INCR", self.key), 1)

    def test_status_and_log_warn_until_history_is_limited(self) -> None:
        def status() -> str:
            return subprocess.run([*self.cluster.command("kahuna-cli"), "status"], capture_output=True, text=True).stdout

        # Without this rule, the cluster is like one that was upgraded.
        wait_for("the default rules", lambda: "history_rules" in self.cluster.ask("status"))
        for remedy in ("history redis0: 1h", "history-max-age 1h"):
            self.cluster.run("cluster", "set", "history", "redis0:", "off")
            wait_for("the warning of status", lambda: re.search("trouble.*cluster set history redis0: 1h", status()))
            wait_for("the warning in the log", lambda: "cluster set history redis0: 1h" in self.node.log.read_text())
            self.cluster.run("cluster", "set", *remedy.split())
            wait_for("the end of the warning", lambda: "healthy" in (text := status()) and "Redis" not in text)

    def start_temporary(self, *options: str) -> dict:
        command = [program("kahuna-node"), "--temporary", "--log-level", "error", *options]
        node = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(node.terminate)
        return json.loads(node.stdout.readline())

    def test_a_temporary_node_opens_the_port_on_request(self) -> None:
        self.assertNotIn("redis", self.start_temporary())
        for options in ([], ["--http", "off"]):
            port = re.fullmatch(r"redis://127\.0\.0\.1:(\d+)", self.start_temporary("--redis", "127.0.0.1:0", *options)["redis"])[1]
            with Connection(int(port)) as client:
                self.assertEqual(client.ask("EVAL", "return redis.call('incr', KEYS[1])", 1, "k"), 1)

    def test_an_open_node_keeps_the_port_on_loopback(self) -> None:
        # In a network of its own, the node would be out of reach even if it started.
        isolated = ["unshare", "--map-root-user", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "--"]
        if subprocess.run([*isolated, "true"], capture_output=True).returncode != 0:
            self.skipTest("it needs a network namespace")
        for options in (["--temporary"], ["--data-dir", self.cluster.folder / "exposed"]):
            ended = subprocess.run([*isolated, program("kahuna-node"), "--redis", "0.0.0.0:6379", *options], capture_output=True, text=True,
                                   timeout=PATIENCE_SECONDS)
            self.assertEqual(ended.returncode, 2, ended.stderr)
            self.assertRegex(ended.stderr, "--temporary|other machines would reach --redis")


class SeveralNodes(WithCluster):
    settings = {"count": 3, "are_elections_slow": not ASSERTS_TIMES}

    # Each repeats something expensive until it has used all of its steps, so no legal script runs longer.
    LOOPS = [f"{before} for i = 1,10000000 do {body} end" for before, body in (
        ("", ""),
        ("local a,b,c = 1e308,3e-308", "c = a%b"),
        ("", "tostring(1e308/i)"),
        ("local t = {}", "t[i] = {}"),
        ("local t = {}", "table.insert(t, 1, i)"),
        (r"local s = '\0' for i = 1,16 do s = s..s end local other = s..'x'", "local is_less = s < other"),
        ("", "redis.call('hset', KEYS[1], i % 5000, i) redis.call('hkeys', KEYS[1])"),
        ("local a " + "a = a" + " or a" * 3000, "redis.pcall('incrby', KEYS[1], 'x')"))]

    def test_a_loaded_script_is_known_at_every_node(self) -> None:
        digest = self.client.ask("SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])")
        self.assertEqual(self.connect(1).ask("SCRIPT", "EXISTS", digest), [1])
        self.assertEqual(self.client.ask("FLUSHDB"), OK)
        self.assertEqual(self.connect(2).ask_all([["MULTI"], ["EVALSHA", digest, 1, self.key], ["EXEC"]])[-1], [1])

    def test_other_nodes_know_no_script_of_eval_or_of_another_database(self) -> None:
        self.assertEqual(self.client.ask_all([["EVAL", "return 11", 0], ["SELECT", 9]]), [11, OK])
        digests = [hashlib.sha1(b"return 11").hexdigest(), self.client.ask("SCRIPT", "LOAD", "return 12")]
        self.assertEqual([self.connect(node).ask("SCRIPT", "EXISTS", *digests) for node in (0, 1)], [[1, 1], [0, 0]])

    def test_a_stored_script_that_was_changed_is_not_run(self) -> None:
        digest = self.client.ask("SCRIPT", "LOAD", "return 'original'").decode()
        self.cluster.run("set", f"redis0:__kahuna:script:{digest}", "return 2", "xx")
        self.refused(self.connect(1).ask("EVALSHA", digest, 0), "NOSCRIPT")

    def test_a_cursor_is_valid_at_every_node(self) -> None:
        clients = [self.connect(node) for node in range(3)]
        self.assertEqual([client.ask("SELECT", 5) for client in clients], [OK] * 3)
        keys, pages, cursor = self.fill(clients[0], 3500), [], b"0"
        while not pages or cursor != b"0":
            cursor, page = clients[len(pages) % 3].ask("SCAN", cursor)
            self.assertLess(int(cursor), 2**53)
            pages.append(page)
        self.assertGreaterEqual(len(pages), 3)
        self.assertEqual(sorted(itertools.chain(*pages)), keys)

    def test_the_longest_scripts_change_no_leader(self) -> None:
        def call(number: int) -> None:
            client, began = self.connect(number % 3), time.monotonic()
            client.send([["EVAL", self.LOOPS[number % len(self.LOOPS)], 1, f"{self.key}:{number}"], ["QUIT"]])
            replies = client.read_until_closed()
            # Together the scripts may need more processor time than the five seconds for which a node waits.
            if replies:
                self.refused(replies[0], "(ERR .*1000000 steps|TRYAGAIN)" if is_late(time.monotonic() - began) else "ERR .*1000000 steps")
            else:
                self.assertTrue(is_late(time.monotonic() - began))

        wait_for_layout(self.cluster)
        before = terms_of(self.cluster)
        with ThreadPoolExecutor(16) as pool:
            calls = [pool.submit(call, number) for number in range(16)]
            while wait(calls, 0.05).not_done:
                self.assertIsInstance(self.client.ask("INCR", self.key), int)
        for done in calls:
            done.result()
        self.assertEqual(terms_of(self.cluster), before)


if __name__ == "__main__":
    unittest.main()
