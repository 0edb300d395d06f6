"""An import must not harm the server that it reads, nor call a doubtful copy verified."""

from __future__ import annotations

import contextlib
import itertools
import socket
import threading
import unittest

from tools_test import COMPARING, COPYING, WithSource, at_pass, run_import
from servers import RealServer, debians_server
from cluster import free_ports
from nodes import MIB, wait_for
from resp import OK, Connection

FILL = "for i = 1, ARGV[2] do redis.call(ARGV[1], KEYS[1] .. i, unpack(ARGV, 3)) end"
FILL_HASH = "for i = 1, ARGV[1] do redis.call('HSET', KEYS[1], i .. ('n'):rep(ARGV[2]), ('v'):rep(ARGV[3])) end"


def told_by(server: Connection, name: str) -> str:
    return dict(line.split(":", 1) for line in server.ask("INFO").decode().splitlines() if ":" in line)[name]


class Memory(WithSource):
    def leave_room(self, size: int) -> None:
        """Adds sessions, which the server evicts once it needs more than `size` bytes."""
        self.source.ask("EVAL", FILL, 1, "session:", "SET", 500, "s" * 500, "EX", 3600)
        limit = int(told_by(self.source, "used_memory")) + size
        self.assertEqual(self.source.ask("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", "volatile-lru"), OK)

    def test_large_values_make_it_evict_nothing(self) -> None:
        for name, *sizes in (("pages", 1000, 0, 10_000), ("blob", 1, 0, 10 * MIB), *((f"fits:{i}", 4, 0, 100_000) for i in range(15))):
            self.source.ask("EVAL", FILL_HASH, 1, name, *sizes)
        self.source.ask("EVAL", FILL, 1, "text:", "SETRANGE", 15, 400_000, "v")
        self.source.ask("ACL", "SETUSER", "plain", "on", ">secret", "~*", "+@read", "+info", "+select", "-memory")
        self.leave_room(2 * MIB)
        for options, password in (([], ""), (["user", "plain"], "secret")):
            status, told = run_import(self.cluster, self.url, "preview", "without", "unsupported", *options, password=password)
            self.assertEqual((status, told.splitlines()[-1]), (0, "530 keys would be imported, 2 left out; nothing was changed"))
        status, told = run_import(self.cluster, self.url, "without", "unsupported")
        self.assertEqual((status, told.splitlines()[-1]), (0, "database 0: 530 of 532 keys copied and verified, 2 left out"))
        self.assertEqual(told_by(self.source, "evicted_keys"), "0")

    def test_long_names_are_left_out_and_make_it_evict_nothing(self) -> None:
        self.source.ask_all([["SELECT", 1], ["EVAL", FILL, 1, "q" * 12_000, "SET", 1200, "v"],
                             ["EVAL", FILL_HASH, 1, "queries", 1000, 10_000, 1]])
        self.leave_room(3 * MIB)
        status, told = run_import(self.cluster, self.url, "without", "unsupported")
        self.assertEqual((status, told.splitlines()[-1]), (0, "database 1: 500 of 1,701 keys copied and verified, 1,201 left out"))
        self.assertEqual(told_by(self.source, "evicted_keys"), "0")

    def test_one_name_may_exceed_the_limit_of_a_reply(self) -> None:
        self.source.ask_all([["SELECT", 2], ["SET", "k", "v"], ["SET", "q" * 10 * MIB, "v"]])
        self.assertEqual(run_import(self.cluster, self.url, "without", "unsupported"),
                         (0, f"database 2, key {'q' * 200}…: key has {10 * MIB + 7} bytes; at most 4096 are allowed\n"
                             "database 2: 1 of 2 keys copied and verified, 1 left out\n"))

    def test_a_value_is_not_read_without_room_for_it(self) -> None:
        self.source.ask("SETRANGE", "large", MIB - 1, "v")
        self.leave_room(MIB // 2)
        status, told = run_import(self.cluster, self.url, "preview")
        self.assertEqual((status, told_by(self.source, "evicted_keys")), (1, "0"))
        self.assertRegex(told, "might evict keys .*; raise its maxmemory, .*: anyway\nnothing was changed")
        self.source.ask("CONFIG", "SET", "maxmemory-policy", "noeviction")
        self.assertEqual(run_import(self.cluster, self.url, "preview"), (0, "501 keys would be imported; nothing was changed\n"))

    def test_evictions_during_the_import_are_noticed(self) -> None:
        def evict() -> None:
            self.source.ask_all([["CONFIG", "SET", "maxmemory", 1, "maxmemory-policy", "volatile-lru"], ["CONFIG", "SET", "maxmemory", 0]])

        evicted = "Redis has evicted 1 key since this command began"
        for options, wanted in (([], (1, f"aborted: {evicted}; raise its maxmemory, or accept evictions by adding: anyway\n"
                                         "the copy may be incomplete; repeat the command\n")),
                                (["anyway"], (0, f"{evicted}\ndatabase 3: 1 of 1 key copied, but not verified\n"))):
            self.source.ask_all([["SELECT", 3], ["SET", "kept", "v"], ["SET", "session", "v", "EX", 3600]])
            self.assertEqual(run_import(self.cluster, f"redis://127.0.0.1:{self.relay(hear=at_pass(COPYING, evict))}/3", *options), wanted)


class Replica(WithSource):
    def setUp(self) -> None:
        super().setUp()
        self.primary = self.enterContext(self.enterContext(RealServer(debians_server())).connect())
        port = free_ports(1)[0]
        self.assertEqual(self.primary.ask_all([["CONFIG", "SET", "bind", "127.0.0.1"], ["CONFIG", "SET", "port", port],
                                               ["CONFIG", "SET", "repl-diskless-sync-delay", 0, "repl-ping-replica-period", 1],
                                               ["SET", "k", "v"]]), [OK] * 4)
        self.source.ask_all([["CONFIG", "SET", "repl-timeout", 3600], ["REPLICAOF", "127.0.0.1", port]])
        wait_for("the replica", lambda: told_by(self.source, "master_link_status") == "up")

    def break_link(self) -> None:
        self.primary.ask_all([["CONFIG", "SET", "requirepass", "new"], ["CLIENT", "KILL", "TYPE", "replica"]])
        wait_for("the link to break", lambda: told_by(self.source, "master_link_status") == "down")

    def test_only_one_with_a_link_is_verified(self) -> None:
        status, told = run_import(self.cluster, self.url)
        self.assertEqual((status, told.splitlines()[-1]), (0, "database 0: 1 of 1 key copied and verified"))
        status, told = run_import(self.cluster, f"redis://127.0.0.1:{self.relay(hear=at_pass(COMPARING, self.break_link))}")
        self.assertEqual(status, 1)
        self.assertRegex(told, "lost the link to its primary; .*\nthe copy may be incomplete")
        for options in ([], ["preview"]):
            status, told = run_import(self.cluster, self.url, *options)
            self.assertEqual(status, 1)
            self.assertRegex(told, "lost the link to its primary; import from the primary, .*: anyway\nnothing was changed")
        self.assertEqual(run_import(self.cluster, self.url, "anyway"),
                         (0, "this Redis is a replica that has lost the link to its primary, so its keys may be outdated\n"
                             "database 0: 1 of 1 key copied, but not verified\n"))

    def test_one_that_has_not_noticed_the_silence_of_its_primary_is_refused(self) -> None:
        self.primary.ask("CONFIG", "SET", "repl-ping-replica-period", 1_000_000)
        wait_for("the last ping", lambda: told_by(self.source, "slave_repl_offset") == told_by(self.primary, "master_repl_offset"))
        status, told = run_import(self.cluster, self.url)
        self.assertEqual((status, told_by(self.source, "master_link_status")), (1, "up"))
        self.assertRegex(told, "received nothing from its primary for 30 s; .*\nnothing was changed")


class Connections(WithSource):
    def test_each_step_is_repeated_after_a_lost_connection(self) -> None:
        counts = {name: itertools.count(1) for name in (b"SCAN", b"TYPE", b"HLEN", b"MEMORY", b"HGETALL", b"INFO")}
        closed = set()

        def close_sometimes(data: bytes) -> None:
            for name, count in counts.items():
                if name in data and next(count) % 7 == 0:
                    closed.add(name)
                    raise ConnectionError

        self.source.ask_all([["SELECT", 1], ["EVAL", FILL, 1, "k", "HSET", 300, "f", "v"]])
        url = f"redis://127.0.0.1:{self.relay(hear=close_sometimes)}/1"
        self.assertEqual(run_import(self.cluster, url, "preview"), (0, "300 keys would be imported; nothing was changed\n"))
        self.assertEqual(run_import(self.cluster, url), (0, "database 1: 300 of 300 keys copied and verified\n"))
        self.assertEqual(closed, set(counts))

    def test_a_restart_is_a_failure(self) -> None:
        def restart() -> None:
            self.real = self.enterContext(RealServer(debians_server()))
            raise ConnectionError

        self.source.ask_all([["SELECT", 2], ["SET", "k", "v"]])
        status, told = run_import(self.cluster, f"redis://127.0.0.1:{self.relay(hear=at_pass(COPYING, restart))}/2", "anyway")
        self.assertEqual(status, 1)
        self.assertRegex(told, "Redis has restarted.*\nthe copy may be incomplete")

    def test_a_database_that_gets_its_first_key_is_a_difference(self) -> None:
        self.source.ask_all([["SELECT", 3], ["SET", "k", "v"], ["SELECT", 4]])
        port = self.relay(hear=at_pass(COPYING, lambda: self.source.ask("SET", "late", "v")))
        status, told = run_import(self.cluster, f"redis://127.0.0.1:{port}")
        self.assertEqual(status, 1)
        self.assertRegex(told, "database 4: not copied, .*\nthe copy differs")

    def test_a_reply_that_never_ends_is_a_failure(self) -> None:
        def serve(listener: socket.socket, head: bytes) -> None:
            with contextlib.suppress(OSError), listener.accept()[0] as caller:
                caller.recv(100)
                caller.sendall(head)
                while True:
                    caller.sendall(b":1\r\n" * 1000)

        for head in (b"$%d\r\n" % (1 << 60), b"*%d\r\n" % (1 << 60)):
            with socket.create_server(("127.0.0.1", free_ports(1)[0])) as listener:
                threading.Thread(target=serve, args=(listener, head), daemon=True).start()
                status, told = run_import(self.cluster, f"redis://127.0.0.1:{listener.getsockname()[1]}")
            self.assertEqual(status, 1)
            self.assertIn("its reply is longer than 1 GiB", told)


if __name__ == "__main__":
    unittest.main()
