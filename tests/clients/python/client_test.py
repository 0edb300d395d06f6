"""Operations and arguments, and a load on nodes that are killed meanwhile."""

from __future__ import annotations

import asyncio
import contextlib
import io
import multiprocessing
import os
import socket
import threading
import time
import unittest
from datetime import timedelta
from typing import Any, Callable

import kahuna
import kahuna.aio
from cluster import example_in
from support import PATIENCE, after_discovery, despite_standstills, eventually, nodes, source, until


class Operations(unittest.TestCase):
    def setUp(self) -> None:
        self.db = kahuna.connect(nodes.addresses, timeout=PATIENCE)
        self.addCleanup(self.db.close)

    def test_the_example_of_the_readme(self) -> None:
        said = io.StringIO()
        with contextlib.redirect_stdout(said):
            exec(example_in(os.path.join(source, "client/python/README.md"), "python", nodes.addresses[0]), {})
        lines = said.getvalue().splitlines()
        self.assertEqual(lines[0], "10")
        self.assertRegex(lines[1], r"^config/limit 10 \d+$")

    def test_a_key(self) -> None:
        db = self.db
        self.assertIsNone(db.get("a/b"))
        self.assertTrue(db.set("a/b", "1", if_absent=True))
        self.assertFalse(db.set("a/b", "2", if_absent=True))
        self.assertEqual(db.set("a/b", b"\x00\xff", if_revision=0).revision, 1)
        entry = db.get("a/b")
        assert entry is not None
        self.assertEqual((entry.value, entry.revision, entry.expires), (b"\x00\xff", 1, None))
        older = db.get("a/b", revision=0)
        assert older is not None
        self.assertEqual(older.text, "1")
        self.assertTrue(db.extend("a/b", 60))
        expiring = db.get("a/b")
        assert expiring is not None and expiring.expires is not None
        self.assertAlmostEqual(expiring.expires, time.time() + 60, delta=20)
        self.assertTrue(db.exists("a/b"))
        self.assertFalse(db.delete("a/b", if_revision=0))
        self.assertTrue(db.delete("a/b"))
        self.assertFalse(db.exists("a/b"))
        self.assertEqual([change.kind for change in db.history("a/b")][0], "deleted")
        for name in ("a//b", "ä ö", "%2F", "a?b#c&d=e+f", '<b>"'):
            db.set(name, name)
            found = db.get(name)
            assert found is not None
            self.assertEqual(found.text, name)
        with self.assertRaises(kahuna.InvalidArgument):
            db.set("__kahuna:x", "1")

    def assert_refused(self, kind: type[Exception], words: str, call: Callable[[Any], Any]) -> None:
        """Both clients refuse the call."""

        async def work() -> None:
            async with kahuna.aio.connect(nodes.addresses, timeout=PATIENCE) as db:
                await call(db)

        with self.assertRaisesRegex(kind, words):
            call(self.db)
        with self.assertRaisesRegex(kind, words):
            asyncio.run(work())

    def test_an_expiry_may_be_a_timedelta(self) -> None:
        db, hour = self.db, timedelta(hours=1)
        db.set("w/delta", "1", expires=hour)
        self.assertAlmostEqual(db.get("w/delta").expires, time.time() + 3600, delta=PATIENCE)
        db.extend("w/delta", timedelta(0))
        self.assertIsNone(db.get("w/delta").expires)
        self.assert_refused(ValueError, "above 0", lambda at: at.set("w/delta", "1", expires=-hour))
        with db.lock("w/delta", expires=hour) as held:
            held.extend(2 * hour)
            self.assertTrue(held.is_sure)

    def test_times_left(self) -> None:
        db = self.db
        for expires in (0, -1, float("nan")):
            self.assert_refused(ValueError, "time left in seconds, above 0; leave it out", lambda at: at.set("w/a", "1", expires=expires))
        self.assert_refused(ValueError, "Unix time; subtract", lambda at: at.set("w/a", "1", expires=time.time() + 60))
        self.assert_refused(TypeError, "a number of seconds, not str", lambda at: at.set("w/a", "1", expires="60s"))
        self.assert_refused(ValueError, "above 0; 0 for a key that never", lambda at: at.extend("w/a", -5))
        self.assert_refused(ValueError, "above 0", lambda at: at.transaction(lambda t: t.set("w/a", "1", expires=0)))
        self.assert_refused(ValueError, "above 0", lambda at: at.lock("w/a", expires=0))
        self.assertFalse(db.exists("w/a"))
        db.set("w/b", "1", expires=60)
        self.assertTrue(db.extend("w/b", 0))
        self.assertIsNone(db.get("w/b").expires)  # type: ignore[union-attr]
        db.set("w/b", "1", expires=0.0004)
        time.sleep(0.05)
        self.assertFalse(db.exists("w/b"))

    def test_wrong_types(self) -> None:
        calls: list[Callable[[Any], Any]] = [
            lambda at: at.set(5, "1"),
            lambda at: at.get(b"w/a"),
            lambda at: at.lock(5),
            lambda at: at.transaction(lambda t: t.get(5)),
        ]
        for call in calls:
            self.assert_refused(TypeError, "the name of a key or lock is a str, not (int|bytes)", call)
        self.assert_refused(TypeError, "a number of seconds, not str", lambda at: at.set("w/a", "1", timeout="5s"))

    def test_a_condition_of_none(self) -> None:
        self.db.set("w/c", "theirs")
        advice = "is None; for a key that must not exist use if_absent=True"
        for condition in ({"if_value": None}, {"if_revision": None}):
            self.assert_refused(ValueError, advice, lambda at: at.set("w/c", "mine", **condition))
            self.assert_refused(ValueError, advice, lambda at: at.delete("w/c", **condition))
            self.assert_refused(ValueError, advice, lambda at: at.transaction(lambda t: t.set("w/c", "mine", **condition)))
        self.assert_refused(ValueError, advice, lambda at: at.extend("w/c", 60, if_revision=None))
        self.assertEqual(self.db.get("w/c").text, "theirs")  # type: ignore[union-attr]
        self.assertTrue(self.db.set("w/c", "mine", if_value="theirs"))

    def test_numbers_lists_commands(self) -> None:
        db = self.db
        self.assertEqual([db.add("n/1"), db.add("n/1", 4), db.add("n/1", 5, maximum=7)], [1, 5, None])
        for i in range(250):
            db.set(f"l/{i:03}", str(i), ephemeral=i % 2 == 1)
        self.assertEqual([entry.text for entry in db.list(bucket="l")], [str(i) for i in range(0, 250, 2)])
        self.assertEqual(len(list(db.list(prefix="l/", ephemeral=True))), 125)
        self.assertEqual(db.command("count l/")["count"], 125)
        self.assertEqual(db.command(["get", "l/002"])["value"], "2")
        self.assertEqual(db.status()["nodes"], 3)

    def test_a_transaction(self) -> None:
        db = self.db
        db.set("t/a", "10")

        def move(t: kahuna.Transaction) -> int:
            held = t.get("t/a")
            assert held is not None
            t.set("t/a", str(int(held.text) - 1))
            self.assertEqual(t.get("t/a").text, str(int(held.text) - 1))  # type: ignore[union-attr]
            return t.add("t/b") or 0

        threads = [threading.Thread(target=lambda: [db.transaction(move, timeout=30) for _ in range(3)]) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual((db.get("t/a").text, db.get("t/b").text), ("1", "9"))  # type: ignore[union-attr]

        def fail(t: kahuna.Transaction) -> None:
            t.set("t/a", "0")
            raise RuntimeError("no")

        with self.assertRaises(RuntimeError):
            db.transaction(fail)
        self.assertEqual(db.get("t/a").text, "1")  # type: ignore[union-attr]

    def test_a_condition_in_a_transaction(self) -> None:
        db = self.db
        db.set("c/there", "1")
        refused: list[Callable[[kahuna.Transaction], object]] = [
            lambda t: t.set("c/there", "2", if_absent=True),
            lambda t: t.delete("c/absent", if_revision=3),
            lambda t: t.extend("c/absent", 60),
            lambda t: t.add("c/sum", 5, maximum=4),
        ]
        for write in refused:

            def body(t: kahuna.Transaction) -> None:
                t.set("c/other", "1")
                write(t)

            with self.assertRaises(kahuna.ConditionFailed):
                db.transaction(body)
            self.assertFalse(db.exists("c/other"))

        def caught(t: kahuna.Transaction) -> None:
            t.set("c/other", "1")
            self.assertFalse(t.delete("c/absent"))
            with contextlib.suppress(kahuna.ConditionFailed):
                t.set("c/there", "2", if_absent=True)

        db.transaction(caught)
        self.assertTrue(db.exists("c/other"))

    def test_the_keys_of_etcd_clients(self) -> None:
        db = self.db
        first = db.set("e/k", "1", etcd=True).revision
        changes = db.watch(prefix="e/", state=True, etcd=True)
        self.assertEqual(next(changes).text, "1")
        db.set("e/k", "2", etcd=True, if_revision=first)
        self.assertEqual(next(changes).text, "2")
        self.assertIsNone(db.get("e/k"))
        self.assertEqual(db.get("e/k", etcd=True, revision=first).text, "1")  # type: ignore[union-attr]
        self.assertEqual([entry.text for entry in db.list(bucket="e", etcd=True)], ["2"])
        self.assertTrue(db.delete("e/k", etcd=True))
        self.assertEqual([change.kind for change in db.history("e/k", etcd=True)], ["deleted", "set", "set"])
        self.assertFalse(db.exists("e/k", etcd=True))

    def test_locks_and_sessions(self) -> None:
        other = kahuna.connect(nodes.addresses, timeout=PATIENCE)
        self.addCleanup(other.close)
        with self.db.lock("m", note="first") as held:
            self.assertTrue(held.is_sure)
            with self.assertRaises(kahuna.Busy) as busy:
                other.lock("m", wait=6)
            self.assertEqual(busy.exception.holders[0]["note"], "first")
            waiting: list[int] = []
            thread = threading.Thread(target=lambda: waiting.append(other.lock("m", wait=30).token))
            thread.start()
            eventually(lambda: [lock.waiting for lock in self.db.locks("m") if lock.name == "m"] == [1])
            self.assertEqual(waiting, [])
        thread.join()
        self.assertGreater(waiting[0], held.token)
        with self.assertRaises(kahuna.Lost):
            held.check()
        kept = other.keep("services/1", "here")
        self.assertTrue(self.db.exists("services/1"))
        kept.end()
        self.assertFalse(self.db.exists("services/1"))
        other.keep("services/2", "here")
        other.close()
        self.assertFalse(self.db.exists("services/2"))
        self.db.lock("m", wait=5).release()

    def test_lists_of_locks_and_sessions(self) -> None:
        other = kahuna.connect(nodes.addresses, timeout=PATIENCE)
        self.addCleanup(other.close)
        with self.db.lock("listed/a", note="ann") as held, other.session(ttl=20) as session:
            other.set("listed/k", "v", session=session)
            (lock,) = self.db.locks("listed/")
            self.assertEqual((lock.name, lock.holders[0]["note"], lock.waiting), ("listed/a", "ann", 0))
            self.assertEqual(int(lock.holders[0]["token"]), held.token)
            sessions = {one.keys + one.locks: one for one in self.db.sessions("listed/")}
            self.assertEqual(set(sessions), {("listed/a",), ("listed/k",)})
            self.assertEqual(sessions[("listed/k",)].ttl, 20)
            self.assertEqual(sessions[("listed/a",)].id, lock.holders[0]["session"])
        self.assertEqual(self.db.locks("listed/"), [])

    def test_a_process_that_forks(self) -> None:
        held = self.db.lock("forked")
        self.db.set("f", "1")

        def child(told: multiprocessing.Queue[list[object]]) -> None:
            told.put([held.is_sure, self.db.add("f")])

        context = multiprocessing.get_context("fork")
        told: multiprocessing.Queue[list[object]] = context.Queue()
        process = context.Process(target=child, args=(told,))
        process.start()
        self.assertEqual(told.get(timeout=30), [False, 2])
        process.join()
        held.check()
        held.release()


class Faults(unittest.TestCase):
    def test_other_nodes_are_found(self) -> None:
        db = after_discovery(lambda: kahuna.connect(nodes.addresses[0]), "found")
        self.addCleanup(db.close)
        alone = kahuna.connect(nodes.addresses[0], discover=False)
        self.addCleanup(alone.close)
        self.assertTrue(db.set("found", "1", timeout=PATIENCE) and alone.exists("found", timeout=PATIENCE))
        nodes.kill(0)
        try:
            self.assertTrue(db.set("found", "2", timeout=PATIENCE))
            with self.assertRaises(kahuna.KahunaError):
                alone.get("found", timeout=0.1)
        finally:
            nodes.start(0)
            nodes.wait_until_ready(0)

    def test_an_answer_that_is_cut_off_is_asked_for_again(self) -> None:
        """A node may die between the head of an answer and its end."""
        seen: list[bytes] = []

        def serve(port: socket.socket) -> None:
            for end in (b"", b'"value":"7"}'):
                connection, _ = port.accept()
                with connection:
                    seen.append(connection.recv(4096))
                    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 30\r\n\r\n" + b'{"status":"added",' + end)

        with socket.create_server(("127.0.0.1", 0)) as port:
            serving = threading.Thread(target=serve, args=(port,))
            serving.start()
            db = kahuna.connect(f"http://127.0.0.1:{port.getsockname()[1]}", discover=False, timeout=PATIENCE)
            self.assertEqual(db.add("n"), 7)
            serving.join()
        identities = [line.rsplit(b",", 2)[0] for text in seen for line in text.split(b"\r\n") if line.startswith(b"Kahuna-Request")]
        self.assertEqual(len(identities), 2)
        self.assertEqual(identities[0], identities[1])

    def assert_outcome_is_open(self, write: Callable[[], object]) -> None:
        def attempt() -> None:
            with self.assertRaises(kahuna.RequestTimeout) as late:
                write()
            self.assertEqual(late.exception.applied, "unknown")

        despite_standstills(attempt)

    def test_only_a_timeout_leaves_the_outcome_of_a_write_open(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            address = f"http://127.0.0.1:{silent.getsockname()[1]}"
            db = kahuna.connect(address, discover=False, timeout=1)
            for write in (lambda: db.set("a", "1"), lambda: db.set("a", "1", ephemeral=True), lambda: db.command("set a 1", timeout=1)):
                self.assert_outcome_is_open(write)
            with self.assertRaises(kahuna.Unavailable):
                db.get("a", timeout=0.2)

            async def work() -> None:
                async with kahuna.aio.connect(address, discover=False, timeout=1) as other:
                    await other.set("a", "1")

            self.assert_outcome_is_open(lambda: asyncio.run(work()))

    def test_a_write_that_waits_for_a_transaction(self) -> None:
        db = kahuna.connect(nodes.addresses, timeout=PATIENCE)
        self.addCleanup(db.close)
        impatient = kahuna.connect(nodes.addresses[0], discover=False, timeout=1)
        self.addCleanup(impatient.close)

        def body(t: kahuna.Transaction) -> None:
            t.set("late/a", "1")
            self.assert_outcome_is_open(lambda: impatient.set("late/a", "2"))

        db.transaction(body, locking="pessimistic")

    def test_nodes_are_killed(self) -> None:
        asyncio.run(asyncio.wait_for(self.work(), 240))

    async def work(self) -> None:
        """Numbers are added once each, a copy by watch ends equal, tokens rise."""
        is_over = False
        added = 0
        tokens: list[int] = []
        copy: dict[str, bytes] = {}

        async def add(db: kahuna.aio.Client, key: str) -> None:
            nonlocal added
            while not is_over:
                await db.add(key, timeout=60)
                added += 1

        async def follow(db: kahuna.aio.Client) -> None:
            async for change in db.watch(bucket="sums", state=True):
                if change.value is None:
                    copy.pop(change.key)
                else:
                    copy[change.key] = change.value

        async def hold(db: kahuna.aio.Client) -> None:
            while not is_over:
                async with db.lock("fault", wait=60) as held:
                    tokens.append(held.token)
                await asyncio.sleep(0.01)

        async def go_on() -> None:
            sums, holds = added + 50, len(tokens) + 2
            await until(lambda: added >= sums and len(tokens) >= holds or any(task.done() for task in work), 2 * PATIENCE)

        def connect() -> kahuna.aio.Client:
            return kahuna.aio.connect(nodes.addresses, timeout=PATIENCE)

        async with connect() as db, connect() as other:
            watching = asyncio.create_task(follow(db))
            work = [asyncio.create_task(add(db, f"sums/{i}")) for i in range(4)] + [asyncio.create_task(hold(at)) for at in (db, other)]
            for number in range(3):
                await go_on()
                nodes.kill(number)
                await go_on()
                nodes.start(number)
                await asyncio.to_thread(nodes.wait_until_ready, number)
            is_over = True
            await asyncio.gather(*work)
            stored = {entry.key: entry.value async for entry in db.list(bucket="sums")}
            self.assertEqual(sum(int(value) for value in stored.values()), added)
            deadline = time.monotonic() + 30
            while copy != stored and time.monotonic() < deadline:
                await asyncio.sleep(0.05)
            watching.cancel()
            self.assertEqual(copy, stored)
            self.assertEqual(tokens, sorted(set(tokens)))
            self.assertGreater(added, 100)
