"""What kahuna-cli and the HTTP API do with the keys of the Redis port: importing them from a real server, and showing them."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import select
import socket
import ssl
import subprocess
import threading
import time
import unittest
from typing import Callable, Optional

from servers import PATIENCE_SECONDS, Cluster, RealServer, debians_server, start_cluster
from cluster import free_ports
from nodes import MIB
from resp import OK, Connection

IMPORTED_KEYS = int(os.environ.get("KAHUNA_IMPORTED_KEYS", 2500))
COPYING, COMPARING = 2, 3


def run_import(cluster: Cluster, url: str, *options: object, password: str = "", user: str = "admin") -> tuple[int, str]:
    done = subprocess.run([*cluster.command("kahuna-cli", user), "import", "from", url, *map(str, options)], capture_output=True,
                          text=True, env={**os.environ, "REDISCLI_AUTH": password}, timeout=PATIENCE_SECONDS + IMPORTED_KEYS / 1000)
    return done.returncode, done.stderr.replace("kahuna-cli: ", "")


def at_pass(number: int, act: Callable[[], object]) -> Callable[[bytes], None]:
    """Makes a relay act when an import of one database begins this pass over its keys."""
    passes = itertools.count(1)

    def hear(data: bytes) -> None:
        if b"SELECT" in data and next(passes) == number:
            act()

    return hear


class WithSource(unittest.TestCase):
    """The tests of a class share one cluster, and each has a new real server."""

    settings: dict = {}
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(start_cluster(**cls.settings))

    def setUp(self) -> None:
        self.real = self.enterContext(RealServer(debians_server()))
        self.source, self.url = self.enterContext(self.real.connect()), f"unix://{self.real.path}"

    def relay(self, tls: Optional[ssl.SSLContext] = None, hear: Callable[[bytes], None] = lambda _: None) -> int:
        """Returns a port that leads to the real server. `hear` gets the caller's bytes, and may close its connection by an OSError."""
        def serve() -> None:
            for _ in range(1, 100):
                with contextlib.suppress(OSError), listener.accept()[0] as plain, self.real.connect() as called:
                    with tls.wrap_socket(plain, server_side=True) if tls else plain as caller:
                        other = {caller: called.socket, called.socket: caller}
                        while data := (ready := select.select(other, [], [])[0][0]).recv(1 << 16):
                            if ready is caller:
                                hear(data)
                            other[ready].sendall(data)

        listener = self.enterContext(socket.create_server(("127.0.0.1", free_ports(1)[0])))
        threading.Thread(target=serve, daemon=True).start()
        return listener.getsockname()[1]


class Import(WithSource):
    def target(self, database: int) -> Connection:
        connection = self.enterContext(Connection(self.cluster.nodes[0].redis_port))
        self.assertEqual(connection.ask("SELECT", database), OK)
        return connection

    def test_all_databases_keep_their_strings_hashes_and_expiries(self) -> None:
        strings = {b"plain": b"\0\xff", b"": b"", b"a/b\xff": b"\xffKAHUNA\x011:a1:b", b"nul\0": b"1", b"largest": b"x" * MIB}
        self.source.ask_all([*(["SET", *pair] for pair in strings.items()), ["SELECT", 1], ["SET", "session", "s", "EX", 600],
                             ["HSET", "hash", "z", "1", b"\xff", "", "a", "2"], ["EXPIRE", "hash", 3600]])
        self.assertEqual(run_import(self.cluster, self.url, "preview"), (0, "7 keys would be imported; nothing was changed\n"))
        self.assertEqual(self.target(0).scan(), [])
        self.assertEqual(run_import(self.cluster, self.url),
                         (0, "database 0: 5 of 5 keys copied and verified\ndatabase 1: 2 of 2 keys copied and verified\n"))
        first, second = self.target(0), self.target(1)
        self.assertEqual({key: first.ask("GET", key) for key in first.scan()}, strings)
        self.assertEqual(first.ask("TTL", "plain"), -1)
        self.assertEqual(second.ask("HGETALL", "hash"), [b"a", b"2", b"z", b"1", b"\xff", b""])
        for key in ("hash", "session"):
            self.assertAlmostEqual(second.ask("TTL", key), self.source.ask("TTL", key), delta=10)

    def test_nothing_is_written_if_a_key_cannot_be_stored(self) -> None:
        obstacles = {"queue": (["LPUSH", "job"], "its type is list"), "large": (["SET", "x" * (MIB + 1)], "it has 1,048,577 bytes"),
                     "marked": (["SET", b"\xffKAHUNA".ljust(MIB)], "it has 1,048,584 bytes"),
                     "wide": (["HSET", *range(20_002)], "it has 10,001 fields"),
                     "heavy": (["HSET", "f", "x" * MIB], "it has 1,048,595 bytes"),
                     "huge": (["HSET", "f", "x" * 10 * MIB], "it is larger than"),
                     "__kahuna:x": (["SET", "v"], "key starts with __kahuna:"),
                     "n" * 5000: (["SET", "v"], "key has 5007 bytes"),
                     "eternal": (["SET", "v", "EX", 1 << 40], "it expires in more than")}
        self.source.ask_all([["SELECT", 2], ["SET", "fits", "v"], *([words[0], key, *words[1:]] for key, (words, _) in obstacles.items())])
        status, told = run_import(self.cluster, self.url)
        self.assertEqual((status, self.target(2).scan()), (1, []))
        for key, (_, why) in obstacles.items():
            self.assertRegex(told, f"database 2, key {key[:200]}…?: {why}")
        self.assertRegex(told, "cannot store 9 of 10 keys; .*: without unsupported\nnothing was changed\n$")
        status, told = run_import(self.cluster, self.url, "without", "unsupported")
        self.assertEqual((status, told.splitlines()[-1]), (0, "database 2: 1 of 10 keys copied and verified, 9 left out"))
        self.assertEqual(self.target(2).scan(), [b"fits"])

    def test_a_prefix_goes_into_a_cache(self) -> None:
        self.source.ask_all([["SET", "p*[:0", "v"], ["SELECT", 100], ["SET", "p*[:1", "v", "EX", 600], ["SET", "page", "v"]])
        self.assertRegex(run_import(self.cluster, self.url)[1], "database 100 has no durable counterpart.*\nnothing was changed")
        cache = self.target(101)
        cache.ask("SET", "p*[:old", "v")
        self.assertEqual(run_import(self.cluster, f"{self.url}?db=100", "into", 101, "prefix", "p*[:"),
                         (0, "database 100: 1 of 1 key copied and verified; Kahuna also has 1 key that Redis lacks\n"))
        self.assertEqual(cache.scan(), [b"p*[:1", b"p*[:old"])
        self.assertAlmostEqual(cache.ask("TTL", "p*[:1"), self.source.ask("TTL", "p*[:1"), delta=10)

    def test_writes_during_the_import_are_noticed_but_expiries_are_no_writes(self) -> None:
        def write() -> None:
            self.source.ask_all([["SET", "new", "v"], ["INCR", "changed"], ["EXPIRE", "touched", 7200],
                                 ["PERSIST", "kept"], ["DEL", "gone"]])

        steps = (at_pass(COPYING, lambda: self.source.ask("SET", "brief", "v", "PX", 500)), at_pass(COMPARING, lambda: time.sleep(0.5)))

        def expire(data: bytes) -> None:
            for step in steps:
                step(data)

        for options, status in (([], 1), (["anyway"], 0)):
            self.source.ask_all([["SELECT", 3], ["FLUSHDB"],
                                 *(["SET", key, 1, "EX", 3600] for key in ("same", "changed", "touched", "kept", "gone"))])
            found = run_import(self.cluster, f"redis://127.0.0.1:{self.relay(hear=at_pass(COMPARING, write))}/3", *options)
            self.assertEqual((found[0], found[1].splitlines()[0]),
                             (status, "database 3: 1 of 5 keys copied and verified, 4 different or missing; "
                                      "Kahuna also has 1 key that Redis lacks"))
        self.target(3).ask("DEL", "gone")
        self.assertEqual(run_import(self.cluster, f"redis://127.0.0.1:{self.relay(hear=expire)}/3"),
                         (0, "database 3: 5 of 5 keys copied and verified\n"))

    def test_a_connection_that_stays_lost_is_a_failure(self) -> None:
        passes = []

        def refuse(data: bytes) -> None:
            if b"SELECT" in data:
                passes.append(data)
            if len(passes) >= COPYING:
                raise ConnectionError

        self.source.ask_all([["SELECT", 4], ["SET", "k", "v"]])
        status, told = run_import(self.cluster, f"redis://127.0.0.1:{self.relay(hear=refuse)}/4")
        self.assertEqual(status, 1)
        self.assertRegex(told, "no answer from .*; check that server, and the network\nthe copy may be incomplete; repeat the command")

    def test_mistakes_get_advice_and_no_password_is_repeated(self) -> None:
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        for words, status, advice in (([f"redis://:s3cret@{closed}/0"], 2, "set REDISCLI_AUTH"),
                                      ([f"redis://{closed}?password=s3cret"], 2, "a URL such as"),
                                      ([self.url, "into", 1], 2, "name it in the URL"),
                                      ([f"{self.url}?db=0", "into", 16], 2, "from 0 to 15"),
                                      ([self.url, "cacert", "ca.crt"], 2, "write rediss://"),
                                      ([self.url, "nx"], 2, "without unsupported or anyway"),
                                      ([self.url, "prefix"], 2, "an empty prefix"), ([self.url, "user", "u"], 1, "set REDISCLI_AUTH"),
                                      ([f"{self.url}-absent"], 1, "check the URL"), ([self.url], 0, "0 keys found in Redis"),
                                      ([f"redis://{closed}"], 1, "accepted no connection"),
                                      ([f"redis://127.0.0.1:{self.cluster.nodes[0].http_port}"], 1, "check the URL")):
            with self.subTest(words):
                found = run_import(self.cluster, *words)
                self.assertEqual(found[0], status)
                self.assertIn(advice, found[1])
                self.assertNotIn("s3cret", found[1])
        done = subprocess.run([*self.cluster.command("kahuna-cli"), "import", f"redis://{closed}"], capture_output=True, text=True)
        self.assertIn("write: import from redis://", done.stderr)


class SecuredImport(WithSource):
    settings = {"is_secured": True}

    def test_both_sides_have_tls_and_users_with_few_rights(self) -> None:
        certs = self.cluster.folder / "certs"
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certs / "n1/ca.crt")
        tls.load_cert_chain(certs / "n1/tls.crt", certs / "n1/tls.key")
        tls.verify_mode = ssl.CERT_REQUIRED
        self.source.ask_all([["HSET", "k", "f", "v"], ["ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read", "+info", "+select"],
                             ["CONFIG", "SET", "requirepass", "other"]])
        self.cluster.run("user", "add", "shop", "with", "secret")
        self.cluster.make_certificate("user", "shop")
        url = f"rediss://127.0.0.1:{self.relay(tls)}"
        files = ["cert", certs / "shop/tls.crt", "key", certs / "shop/tls.key", "cacert", certs / "shop/ca.crt"]
        self.assertIn("is not accepted", run_import(self.cluster, url, *files[:4])[1])
        self.assertRegex(run_import(self.cluster, url, *files)[1], "NOAUTH.*set REDISCLI_AUTH")
        self.assertRegex(run_import(self.cluster, url, *files, password="secret")[1], "WRONGPASS.*user NAME")
        self.assertRegex(run_import(self.cluster, url, *files, password="other", user="shop")[1],
                         "permission_denied.*\nnothing was changed")
        self.cluster.run("-e", "grant read, write on prefix redis0: to shop")
        self.assertEqual(run_import(self.cluster, url, *files, "user", "reader", password="secret", user="shop"),
                         (0, "database 0: 1 of 1 key copied and verified\n"))


class Sessions(unittest.TestCase):
    def test_many_are_imported(self) -> None:
        fill = "for i = ARGV[1], ARGV[2] do redis.call('SETEX', 'sess:' .. redis.sha1hex(i), 86400, redis.sha1hex(-i):rep(5)) end"
        with RealServer(debians_server()) as real, real.connect() as source, Cluster(3, memory=2048 * MIB) as cluster:
            for first in range(0, IMPORTED_KEYS, 100_000):
                source.ask("EVAL", fill, 0, first + 1, min(first + 100_000, IMPORTED_KEYS))
            began = time.monotonic()
            found = run_import(cluster, f"unix://{real.path}")
            print(f"{IMPORTED_KEYS:,} sessions of 200 bytes were imported into three nodes in {time.monotonic() - began:.1f} s")
            self.assertEqual(found, (0, f"database 0: {IMPORTED_KEYS:,} of {IMPORTED_KEYS:,} keys copied and verified\n"))
            self.assertEqual(cluster.ask("count", "redis0:sess:")["count"], IMPORTED_KEYS)


class Shown(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(start_cluster())
        with Connection(cls.cluster.nodes[0].redis_port) as client:
            client.ask_all([["SET", key, "v"] for key in ("sess:1", "sess:2", "cart:7:items", ":1:page", "views/home")])
            client.ask("HSET", "user", "name", 'Zoë "Z"', "id", b"\xff")
        cls.cluster.run("-e", "set a:b v", "-e", "set redis16:b v")

    def test_buckets_and_top_have_folders(self) -> None:
        folders = {"redis0:": 1, "redis0::1:": 1, "redis0:cart:": 1, "redis0:sess:": 2}
        self.assertEqual(self.cluster.run("buckets"), "redis0:views 1\n" + "".join(f"{name} {keys}\n" for name, keys in folders.items()))
        answer = self.cluster.ask("buckets")
        self.assertEqual((answer["count"], len(answer["items"]), answer["keys_in_none"]), (1, 1, 7))
        self.assertEqual({row["folder"]: row["keys"] for row in answer["folders"]}, folders)
        with Connection(self.cluster.nodes[0].redis_port) as client:
            client.ask("GET", "busy:7:items")
        self.assertIn("redis0:busy:", [row["bucket"] for row in self.cluster.ask("top", "limit", "100")["buckets"]])

    def test_a_list_has_folders_by_colons_only_on_request(self) -> None:
        def listed(query: str) -> list[str]:
            items = json.loads(self.cluster.nodes[0].page(f"/v1/keys?folders&{query}"))["items"]
            return [item.get("folder") or item["key"] for item in items]

        self.assertEqual(listed("colons"), ["a:b", "redis0:", "redis16:b"])
        self.assertEqual(listed("colons&prefix=redis0:"), ["redis0::", "redis0:cart:", "redis0:sess:", "redis0:user", "redis0:views/"])
        self.assertEqual(listed("colons&prefix=redis0:&after=redis0:cart:&limit=1"), ["redis0:sess:"])
        self.assertEqual(listed("prefix=redis0:s"), ["redis0:sess:1", "redis0:sess:2"])

    def test_people_see_the_fields_of_a_hash_and_programs_its_bytes(self) -> None:
        for command in ("get redis0:user", "get redis0:user a:b", "scan by prefix redis0:u", "history redis0:user"):
            ours, theirs = os.openpty()
            self.addCleanup(os.close, ours)
            self.addCleanup(os.close, theirs)
            subprocess.run([*self.cluster.command("kahuna-cli"), "-e", command], stdin=subprocess.DEVNULL, stdout=theirs, check=True,
                           env={**os.environ, "KAHUNA_PAGER": ""})
            self.assertIn(r'hash {"id": "\xff", "name": "Zoë \"Z\""}', os.read(ours, 4096).decode())
            self.assertIn(r"\xffKAHUNA\x012:id", self.cluster.run("-e", command))
        raw = subprocess.run([*self.cluster.command("kahuna-cli"), "get", "redis0:user", "--raw"], capture_output=True, check=True).stdout
        self.assertEqual(raw, b"\xffKAHUNA\x012:id1:\xff4:name8:" + 'Zoë "Z"'.encode())
        self.assertTrue(self.cluster.ask("get", "redis0:user")["value_base64"].startswith("/0tBSFVOQQ"))


if __name__ == "__main__":
    unittest.main()
