"""A cache that is full, the commands that walk over a database, and INFO."""

from __future__ import annotations

import contextlib
import itertools
import threading
import unittest
from typing import Iterator, Sequence

from port_test import WithCluster
from resp import OK, Connection
from servers import wait_for


def names(prefix: str, count: int, length: int = 0) -> list[bytes]:
    return [f"{prefix}{number:05}".ljust(length, "-").encode() for number in range(count)]


def store(client: Connection, keys: Sequence[bytes], value: bytes = b"v") -> None:
    for at in range(0, len(keys), 50):
        assert client.ask("MSET", *(word for key in keys[at:at + 50] for word in (key, value))) == OK


def info(client: Connection, *sections: str) -> dict[str, str]:
    return dict(line.split(":", 1) for line in client.ask("INFO", *sections).decode().splitlines() if ":" in line)


class WithDatabases(WithCluster):
    def database(self, number: int, *login: str) -> Connection:
        client = self.connect()
        if login:
            self.assertEqual(client.ask("AUTH", *login), OK)
        self.assertEqual(client.ask("SELECT", number), OK)
        return client


class FullCache(WithDatabases):
    settings = {"options": ["--ephemeral-max-bytes", "16MiB", "--ephemeral-shares", "redis100:=2MiB,redis101:=2MiB,redis102:=2MiB"]}

    @contextlib.contextmanager
    def evictions(self, database: int) -> Iterator[None]:
        """Another client fills the database meanwhile, with keys that sort first."""
        writer, is_over = self.database(database), threading.Event()

        def write() -> None:
            for turn in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
                store(writer, names(f"a:{turn}:", 10), bytes(5000))

        (thread := threading.Thread(target=write)).start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()

    def test_dead_values_go_before_live_ones(self) -> None:
        cache, pages, value = self.database(100), names("page:", 50), bytes(10_000)
        store(cache, pages, value)
        for turn in range(3):
            others = names(f"fragment:{turn}:", 50)
            for _ in range(2):
                store(cache, others, value)
            cache.ask_all([["DEL", key] for key in others[::2]] + [["PEXPIRE", key, 1] for key in others[1::2]])
            wait_for("the expiries", lambda: cache.ask("EXISTS", *others) == 0)
        self.assertEqual(cache.ask("EXISTS", *pages), len(pages))

    def test_a_full_cache_evicts_only_its_own_keys_and_detects_changes(self) -> None:
        cache, other = self.database(101), self.database(101)
        self.cluster.run("eset", "presence/ann", "here")
        evicted = int(info(cache, "stats")["evicted_keys"])
        store(cache, names("page:", 1000), bytes(20_000))
        left = cache.ask("DBSIZE")
        self.assertTrue(50 < left < 150, left)
        self.assertGreaterEqual(int(info(cache, "stats")["evicted_keys"]), evicted + 1000 - left)
        self.assertEqual(self.cluster.ask("eget", "presence/ann")["value"], "here")
        self.assertEqual(cache.ask("WATCH", "k"), OK)
        self.assertEqual([other.ask("SET", "k", bytes(20_000)), other.ask("DEL", "k")], [OK, 1])
        store(other, names("later:", 50), bytes(20_000))
        self.assertNotEqual(cache.ask_all([["MULTI"], ["SET", "k", "v"], ["EXEC"]])[-1], [OK])

    def test_walks_finish_while_keys_are_evicted(self) -> None:
        # Names of this length end the pages before their limit, so that the nodes keep views.
        cache, keys = self.database(102), names("page:", 700, 4000)
        walks = [lambda: self.assertIsInstance(cache.ask("DBSIZE"), int),
                 lambda: self.assertIsInstance(cache.ask("KEYS", "*"), list),
                 lambda: self.assertIsInstance(cache.scan("TYPE", "string"), list),
                 lambda: self.cluster.run("edelete", "by", "prefix", "redis102:", "yes"),
                 lambda: self.assertEqual(cache.ask("FLUSHDB"), OK)]
        for number, walk in enumerate(walks):
            store(cache, names("large:", 60), bytes(30_000)) if number % 2 == 0 else store(cache, keys[:300])
            with self.evictions(102):
                walk()
        self.assertEqual(cache.ask("KEYS", "[lp]*"), [])


class Walks(WithDatabases):
    def test_scan_returns_at_most_its_count(self) -> None:
        for client in map(self.database, (1, 101)):
            store(client, keys := names("k", 300))
            cursor, page = client.ask("SCAN", 0, "COUNT", 7)
            self.assertEqual((page, client.ask("SCAN", cursor, "COUNT", 100)[1]), (keys[:7], keys[7:107]))
            self.assertEqual(client.scan("COUNT", 50), keys)
            # A sparse pattern needs no more calls than it has matches.
            self.assertEqual(client.ask("SCAN", 0, "COUNT", 2, "MATCH", "*299"), [b"0", keys[-1:]])

    def test_keys_sends_a_long_reply_in_parts(self) -> None:
        for client in map(self.database, (2, 102)):
            store(client, keys := names("k", 1200, 4000))
            client.ask("SCRIPT", "LOAD", "return 1")
            self.assertEqual(client.ask_all([["KEYS", "*"], ["DBSIZE"], ["KEYS", "k00000*"]]), [keys, len(keys), keys[:1]])


class Secured(WithDatabases):
    settings = {"is_secured": True}

    def add_user(self, name: str, database: int) -> Connection:
        secret = self.cluster.run("user", "add", name, "with", "secret").strip()
        self.cluster.run("-e", f"grant read, write on prefix redis{database}: to {name}")
        self.cluster.make_certificate("user", name)
        return self.database(database, name, secret)

    def test_walks_finish_under_a_rate_limit(self) -> None:
        client = self.add_user("limited", 3)
        store(client, names("a", 300) + names("b", 300))
        self.cluster.run("user", "limit", "limited", "200/s")
        self.cluster.run("delete", "by", "prefix", "redis3:a", "yes", user="limited")
        self.assertEqual(client.ask_all([["DBSIZE"], ["FLUSHDB"], ["KEYS", "*"]]), [300, OK, []])

    def test_info_shows_the_node_and_the_databases_that_its_user_may_read(self) -> None:
        shop, blog = self.add_user("shop", 0), self.add_user("blog", 100)
        shop.ask_all([["SET", "a", 1], ["SET", "b", 1, "EX", 1000], ["SET", "c", 1, "EX", 3000], ["SCRIPT", "LOAD", "return 1"]])
        blog.ask("SET", "a", 1)
        counted = wait_for("the count", lambda: info(shop).get("db0"))
        self.assertRegex(counted, r"^keys=3,expires=2,avg_ttl=(19\d{5}|2000000)$")
        self.assertEqual(wait_for("the count", lambda: info(blog, "keyspace")), {"db100": "keys=1,expires=0,avg_ttl=0"})
        self.assertEqual([info(client, "memory")["maxmemory_policy"] for client in (shop, blog)], ["noeviction", "allkeys-lru"])

        before = info(shop)
        with Connection(self.node.redis_port) as third:
            third.ask_all([["PING"]] * 10)
            after = info(shop)
        self.assertEqual([int(after[name]) - int(before[name]) for name in ("total_connections_received", "total_commands_processed")],
                         [1, 11])
        wait_for("the connection to be counted as closed", lambda: info(shop)["connected_clients"] == "3")
        self.assertAlmostEqual(int(after["used_memory"]) / self.node.resident_bytes(), 1, delta=0.5)
        self.assertEqual(int(after["maxmemory"]), 512 << 20)


if __name__ == "__main__":
    unittest.main()
