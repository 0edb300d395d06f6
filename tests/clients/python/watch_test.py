"""Watches, mirrors and elections."""

import asyncio
import itertools
import subprocess
import threading
import tracemalloc
from unittest import mock

import kahuna
from scripted_proxy import HOLD, Answer, Lines, Proxy, always, first, refusal
from support import PATIENCE, Case, eventually, in_loop, in_thread, nodes, programs, until
from timing import time_limit


def is_watch(request):
    return request.target.startswith("/v1/watch")


def take(changes, count):
    return in_thread(lambda: list(itertools.islice(changes, count))).result(PATIENCE)


def up_to_change(count):
    """Cuts a stream after that many lines about keys."""
    seen = itertools.count(1)
    return Lines(lambda line: "key" not in line or next(seen) <= count)


def stream(*lines):
    """An answer that ends after lines such as "set a 5", with the kind, key and commit timestamp. A final "!" adds a position."""

    def encode(kind, key="", modified="0", position=""):
        fields = f',"key":"{key}","modified":"{modified}"' if kind != "current" else f',"modified":"{modified}"'
        fields += f',"value":"{modified}","revision":0' if kind in ("is", "set") else ""
        return f'{{"status":"{kind}"{fields}' + (f',"position":"{modified}"' if position else "") + "}\n"

    return Answer(200, "".join(encode(*line.split()) for line in lines).encode())


class Watches(Case):
    def test_it_begins_at_the_call(self):
        changes = self.db.watch(key=self.key())
        self.db.set(self.key(), "first")
        self.assertEqual(take(changes, 1)[0].text, "first")

    @in_loop
    async def test_later_calls_wait_until_it_has_begun(self):
        self.proxy.rule = first(is_watch, Answer(502), Answer(502), Answer(502))
        async with self.aio() as db:
            changes = db.watch(key=self.key())
            await db.set(self.key(), "first")
            self.assertEqual([is_watch(request) for request in self.proxy.requests], [True] * 4 + [False])
            self.assertEqual((await changes.__anext__()).text, "first")

    @in_loop
    async def test_an_error_at_the_start_is_raised_by_the_iteration(self):
        self.proxy.rule = always(is_watch, refusal(403, "permission_denied"))
        changes = self.proxied().watch(key=self.key())
        self.assertRaises(kahuna.PermissionDenied, next, changes)
        self.assertEqual(list(changes), [])
        self.proxy.end()
        async with self.aio(timeout=0.2) as db:
            changes = db.watch(key=self.key())
            for call in changes.ready, changes.__anext__:
                with self.assertRaises(kahuna.Unavailable):
                    await call()

    def test_a_busy_watch_has_no_gap_and_no_repetition(self):
        self.proxy.rule = lambda request: up_to_change(5)
        changes = self.proxied().watch(prefix=self.key(""))
        expected = []
        for number in range(15):
            names = [self.key(name) for name in "abc"]
            self.db.transaction(lambda t: [t.set(name, str(number)) for name in names])
            expected += [(name, str(number)) for name in names]
            self.assertEqual([(change.key, change.text) for change in take(changes, 3)], expected[-3:])
        self.assertGreater(len(self.proxy.requests), 5)

    def test_a_watch_of_ephemeral_keys_has_no_gap(self):
        self.db.set(self.key("before"), "0", ephemeral=True)
        with self.proxied().watch(prefix=self.key(""), ephemeral=True) as changes:
            for number in range(3):
                self.proxy.cut()
                self.db.set(self.key(f"{number}/k"), str(number), ephemeral=True)
                self.assertEqual([(change.kind, change.text) for change in take(changes, 1)], [("set", str(number))])

    def test_batches_may_end_elsewhere_after_a_reconnection(self):
        answers = stream("current - 1 !", "set a 2", "set b 3"), stream("set a 2 !", "set b 3", "set c 4 !")
        self.proxy.rule = first(is_watch, *answers, HOLD)
        with self.proxied().watch(prefix="") as changes:
            self.assertEqual([change.key for change in take(changes, 3)], ["a", "b", "c"])
        self.assertIn("from=1", self.proxy.requests[1].target)

    def test_a_state_that_is_cut_off_is_read_again_and_compared(self):
        answers = (
            stream("is a 1", "is b 1"),
            stream("is b 1", "is c 2", "current - 2 !", "reset", "is b 1"),
            stream("is b 3", "current - 3 !"),
        )
        self.proxy.rule = first(is_watch, *answers, HOLD)
        with self.proxied().watch(prefix="", state=True) as changes:
            told = [f"{change.kind} {change.key}" for change in take(changes, 6)]
        self.assertEqual(told, ["is a", "is b", "is c", "deleted a", "is b", "deleted c"])
        self.assertFalse(any("from=" in request.target for request in self.proxy.requests[:3]))

    def test_several_things_and_a_lock(self):
        self.db.set(self.key("a"), "1")
        with self.proxied().watch(key=self.key("a"), lock=self.key("l"), state=True, current=True) as changes:
            self.assertEqual({(change.kind, change.of) for change in take(changes, 3)}, {("is", 0), ("free", 1), ("current", 0)})
            self.proxy.cut()
            with self.db.lock(self.key("l")):
                (held,) = take((change for change in changes if change.kind != "current"), 1)
        self.assertEqual((held.kind, held.of), ("held", 1))

    def test_it_says_when_it_is_cut_off(self):
        with self.proxied().watch(key=self.key(), waiting=True) as changes:
            self.proxy.end()
            self.assertEqual(take(changes, 1)[0].kind, "waiting")
            self.db.set(self.key(), "meanwhile")
            self.proxy.heal()
            self.assertEqual(take(changes, 1)[0].text, "meanwhile")

    def test_it_leaves_a_node_that_only_waits(self):
        def only_waiting(line):
            line.clear()
            line["status"] = "waiting"
            return True

        other = Proxy(nodes.addresses[1])
        self.addCleanup(other.end)
        self.proxy.rule = other.rule = first(is_watch, Lines(only_waiting))
        with self.connect([self.proxy.address, other.address], discover=False).watch(key=self.key()) as changes:
            self.db.set(self.key(), "1")
            self.assertEqual(take(changes, 1)[0].text, "1")
        self.assertEqual((len(self.proxy.requests), len(other.requests)), (1, 1))

    def test_a_long_watch_takes_no_more_memory(self):
        answers = [stream(*(f"set key-{n} {n} !" for n in range(start, start + 1000))) for start in range(1, 6000, 1000)]
        self.proxy.rule = first(is_watch, *answers, HOLD)
        changes = self.proxied().watch(prefix="")
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        used = []
        for _ in range(3):
            take(changes, 2000)
            used.append(tracemalloc.get_traced_memory()[0])
        self.assertLess(used[2] - used[0], 200_000)

    @mock.patch("kahuna._feed.LATENESS_MAX", 1000)
    def test_closing_ends_a_loop_in_another_thread(self):
        """Neither a heartbeat nor the lack of one wakes the loop."""
        db = self.proxied()
        for close in lambda changes: changes.close(), lambda changes: db.close():
            changes, has_begun = db.watch(key=self.key(), current=True), threading.Event()
            loop = in_thread(lambda: [has_begun.set() for _ in changes])
            self.assertTrue(has_begun.wait(PATIENCE))
            self.proxy.is_silent = True
            close(changes)
            loop.result(time_limit(5))
            eventually(lambda: not self.proxy.connections)
            self.proxy.heal()

    @in_loop
    async def test_a_watch_that_is_dropped_or_cancelled_closes_its_connection(self):
        self.proxied().watch(key=self.key())
        async with self.aio() as db:
            db.watch(key=self.key())
            await until(lambda: len(self.proxy.requests) == 2 and not self.proxy.connections)
            changes = db.watch(key=self.key())
            await changes.ready()
            reading = asyncio.ensure_future(changes.__anext__())
            await asyncio.sleep(0)
            reading.cancel()
            await until(lambda: not self.proxy.connections)
            await db.set(self.key(), "meanwhile")
            self.assertEqual((await changes.__anext__()).text, "meanwhile")


class Mirrors(Case):
    def test_it_follows_through_an_outage(self):
        self.db.set(self.key("a"), "1")
        self.db.set(self.key("team/b"), "2")
        batches = []
        with self.proxied().mirror(self.key(""), on_change=batches.append) as copy:
            self.assertEqual(dict(copy), {entry.key: entry for entry in self.db.list(prefix=self.key(""))})
            self.assertTrue(copy.is_current)
            before = copy.snapshot()
            self.proxy.end()
            eventually(lambda: not copy.is_current)
            age = copy.age
            self.db.transaction(lambda t: [t.delete(self.key("a")), t.set(self.key("team/b"), "3")])
            self.assertGreater(copy.age, age)
            self.proxy.heal()
            eventually(lambda: batches and copy.is_current)
            self.assertEqual([sorted(change.kind for change in batch) for batch in batches], [["deleted", "set"]])
            self.assertEqual(([entry.text for entry in copy.values()], len(before)), (["3"], 2))
        self.assertEqual((copy.is_current, copy.error, len(copy)), (False, None, 1))
        eventually(lambda: not self.proxy.connections)

    def test_it_shows_neither_a_part_of_a_batch_nor_of_a_state(self):
        answers = (
            stream("is gone 1"),
            stream("is a 1", "is b 1", "current - 1 !", "set c 2", "set a 3"),
            stream("set c 2 !", "set a 3", "set b 3 !", "reset", "is a 3"),
            stream("is b 4", "is c 2", "current - 4 !"),
        )
        shown, is_known = [], threading.Event()

        def look(changes):
            is_known.wait(PATIENCE)
            shown.append(({key: entry.text for key, entry in copy.items()}, [f"{change.kind} {change.key}" for change in changes]))

        self.proxy.rule = first(is_watch, *answers, HOLD)
        copy = self.proxied().mirror("", on_change=look)
        is_known.set()
        eventually(lambda: len(shown) == 3)
        self.assertEqual(shown[0], ({"a": "1", "b": "1", "c": "2"}, ["set c"]))
        self.assertEqual(shown[1], ({"a": "3", "b": "3", "c": "2"}, ["set a", "set b"]))
        self.assertEqual(shown[2], ({"b": "4", "c": "2"}, ["deleted a", "set b"]))

    def test_a_silent_connection_is_noticed_and_replaced(self):
        copy = self.proxied().mirror(self.key(""))
        self.proxy.is_silent = True
        eventually(lambda: not copy.is_current)
        self.assertGreater(copy.age, 4)
        self.proxy.heal()
        eventually(lambda: copy.is_current)

    @in_loop
    async def test_errors(self):
        async def fail(changes):
            raise RuntimeError("on purpose")

        async with self.aio() as db, db.mirror(self.key(""), on_change=fail) as copy:
            with self.assertLogs("kahuna") as logged:
                for count in 1, 2:
                    await db.set(self.key(count), "1")
                    await until(lambda: len(copy) == len(logged.output) == count)
                self.assertIn("on purpose", logged.output[0])
                self.proxy.rule = always(is_watch, refusal(403, "permission_denied"))
                self.proxy.cut()
                await until(lambda: copy.error)
            self.assertEqual((type(copy.error), copy.is_current, len(copy)), (kahuna.PermissionDenied, False, 2))
        self.proxy.end()
        with self.assertRaises(kahuna.Unavailable):
            await self.aio(timeout=0.2).mirror(self.key(""))

    def test_the_other_key_spaces(self):
        for space in {"ephemeral": True}, {"etcd": True}:
            self.db.set(self.key("a"), "1", **space)
            with self.db.mirror(self.key(""), **space) as copy:
                self.db.set(self.key("b"), "2", **space)
                eventually(lambda: [entry.text for entry in copy.values()] == ["1", "2"])


class Elections(Case):
    def test_leaders_are_observed(self):
        election = self.proxied().election(self.key(), "first")
        with election.observe() as leaders:
            self.assertEqual((election.leader(), take(leaders, 1)), (None, [None]))
            term = election.campaign()
            self.assertEqual((election.leader(), *take(leaders, 1)), (kahuna.Leader("first", term.token),) * 2)
            self.assertRaises(kahuna.Busy, self.db.elect, self.key(), "second", wait=0)
            standby = in_thread(lambda: self.db.elect(self.key(), "second"))
            eventually(self.claims)
            self.proxy.cut()
            term.release()
            with standby.result(PATIENCE) as later:
                self.assertEqual(take(leaders, 1), [kahuna.Leader("second", later.token)])
            self.assertEqual(take(leaders, 1), [None])

    @in_loop
    async def test_the_shell_takes_part(self):
        command = [f"{programs}/kahuna-cli", "-c", nodes.native_addresses[0], "elect", self.key(), "note", "shell", "--", "cat"]
        async with self.aio() as db:
            election = db.election(self.key(), "python")
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
                await until(self.holders)
                self.assertEqual((await election.leader()).value, "shell")
            async with election.campaign(wait=PATIENCE) as term:
                self.assertEqual((term.is_sure, self.holders()), (True, ["python"]))
