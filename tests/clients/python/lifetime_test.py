"""What a client holds when its program closes it, cancels, changes its event loop, forks or ends."""

import asyncio
import glob
import os
import random
import subprocess
import sys
import threading

import kahuna
from support import PATIENCE, Case, eventually, fork, in_child, in_loop, in_thread, nodes, source, until


class Closing(Case):
    def test_it_ends_everything(self):
        db = self.proxied()
        threads = {thread for thread in threading.enumerate() if thread.name == "kahuna"}
        with self.db.lock(self.key(), expires=300):
            claim = in_thread(lambda: db.lock(self.key()))
            eventually(self.claims)
            session, held = db.session(ttl=300), db.lock(self.key("mine"))
            db.set(self.key("of session"), "1", session=session)
            db.keep(self.key("kept"), "1")
            copy = db.mirror(self.key(""))
            db.close()
            self.assertRaisesRegex(kahuna.Lost, "closed", claim.result, PATIENCE)
            self.assertEqual((self.stored(), self.holders("mine"), self.claims()), ({}, [], 0))
        self.assertEqual((session.is_sure, held.is_sure, copy.is_current), (False, False, False))
        eventually(lambda: not self.proxy.connections)
        eventually(lambda: {thread for thread in threading.enumerate() if thread.name == "kahuna"} <= threads)
        with db.lock(self.key(), wait=0):
            self.assertEqual(db.add(self.key()), 1)

    @in_loop
    async def test_it_ends_all_tasks(self):
        async def follow():
            return [change async for change in db.watch(key=self.key())]

        self.db.lock(self.key(), expires=300)
        async with self.aio() as db:
            loop, claim = asyncio.create_task(follow()), asyncio.ensure_future(db.lock(self.key(), expires=300))
            await db.mirror(self.key(""))
            await db.lock(self.key("mine"))
            await until(self.claims)
        await until(lambda: len(asyncio.all_tasks()) == 1 and not self.proxy.connections)
        self.assertEqual((loop.result(), type(claim.exception()), self.claims()), ([], kahuna.Lost, 0))

    def test_a_client_that_holds_nothing_stops_renewing(self):
        threads = set(threading.enumerate())
        kahuna.connect(nodes.addresses, timeout=PATIENCE).lock(self.key()).release()
        eventually(lambda: set(threading.enumerate()) <= threads)

    def test_a_program_ends_without_closing(self):
        program = f"""
import asyncio, kahuna, kahuna.aio
db = kahuna.connect({nodes.addresses!r}, timeout=30)
things = db.watch(key="a"), db.mirror("a"), db.lock({self.key()!r}, shared=True)
async def main():
    db = kahuna.aio.connect({nodes.addresses!r}, timeout=30)
    things = db.watch(key="a"), await db.mirror("a"), await db.lock({self.key()!r}, shared=True)
    asyncio.ensure_future(db.lock({self.key()!r}))
    await db.transaction(lambda t: t.get("a"))
    return things
things += asyncio.run(main())
"""
        ended = run_python("-W", "error", "-c", program)
        self.assertEqual((ended.returncode, ended.stderr), (0, ""))


def run_python(*arguments):
    environment = {**os.environ, "PYTHONPATH": os.path.join(source, "client/python")}
    return subprocess.run([sys.executable, *arguments], env=environment, capture_output=True, text=True, timeout=2 * PATIENCE)


class Examples(Case):
    def test_they_check_their_own_results(self):
        examples = glob.glob(os.path.join(source, "client/python/examples/*.py"))
        runs = [in_thread(lambda path=path: run_python(path, nodes.addresses[0], "1")) for path in examples]
        self.assertEqual([(run.result().returncode, run.result().stderr) for run in runs], [(0, "")] * 3)


class EventLoops(Case):
    @in_loop
    async def test_no_cancellation_is_lost(self):
        chance = random.Random(1)
        async with kahuna.aio.connect(nodes.addresses, timeout=PATIENCE) as db:

            async def work():
                while not is_cancelled:
                    await db.get(self.key())

            for _ in range(150):
                is_cancelled, task = False, asyncio.create_task(work())
                for _ in range(chance.randrange(1, 200)):
                    await asyncio.sleep(0)
                is_cancelled = task.cancel()
                await asyncio.wait([task])
                self.assertTrue(task.cancelled())

    def test_one_client_works_in_successive_loops(self):
        db = self.aio()
        changes = db.watch(key=self.key())

        async def begin():
            session = await db.session(ttl=6)
            return await db.add(self.key()), await db.lock(self.key(), session=session), await db.mirror(self.key(""))

        async def go_on():
            self.assertEqual(await db.add(self.key()), 2)
            self.assertEqual([(await changes.__anext__()).text for _ in range(2)], ["1", "2"])
            renewals = len(self.proxy.seen(lambda request: b"parts" in request.body))
            await until(lambda: len(self.proxy.seen(lambda request: b"parts" in request.body)) > renewals)
            await until(lambda: copy[self.key()].text == "2" and copy.is_current and held.is_sure)

        total, held, copy = asyncio.run(begin())
        self.assertEqual((total, copy.is_current), (1, False))
        eventually(lambda: not self.proxy.connections)
        asyncio.run(go_on())
        with self.db.lock(self.key()):
            self.assertFalse(held.is_sure)
        asyncio.run(db.close())

    def test_a_release_that_failed_goes_on_in_the_next_loop(self):
        db = self.aio(timeout=1)

        async def begin():
            async with db.lock(self.key(), expires=300, wait=PATIENCE):
                self.proxy.end()

        async def go_on():
            await db.get(self.key(), timeout=PATIENCE)
            await until(lambda: not self.holders())

        self.assertRaises(kahuna.Unavailable, asyncio.run, begin())
        self.proxy.heal()
        asyncio.run(go_on())


class Forks(Case):
    def test_a_child_that_leaves_the_blocks_of_its_parent_ends_nothing(self):
        db = self.proxied()
        session = db.session()
        db.set(self.key("of session"), "1", session=session)
        things = session, db.lock(self.key()), db.lock(self.key("k2"), expires=300), db.keep(self.key("kept"), "1")

        def child():
            self.assertEqual([thing.is_sure for thing in things[:3]], [False] * 3)
            for thing in *things, db:
                thing.__exit__(None, None, None)

        in_child(child)
        self.assertEqual((len(self.holders()), len(self.stored()), things[1].is_sure), (2, 2, True))

    def test_both_read_a_watch_and_a_mirror(self):
        changes, copy = self.db.watch(key=self.key()), self.db.mirror(self.key(""))

        def read():
            self.assertEqual(next(changes).text, "1")
            eventually(lambda: self.key() in copy and copy.is_current)

        in_child(lambda: (self.db.set(self.key(), "1"), read(), self.db.close()))
        read()

    def test_a_child_does_not_end_the_transaction_of_its_parent(self):
        parent = os.getpid()

        def body(t):
            t.add(self.key())
            if child := fork():
                self.assertEqual(os.waitpid(child, 0)[1], 0)
                t.add(self.key())

        try:
            self.db.transaction(body)
        finally:
            if os.getpid() != parent:
                os._exit(0 if isinstance(sys.exc_info()[1], kahuna.InvalidArgument) else 1)
        self.assertEqual(self.stored(), {"k": "2"})

    def test_a_fork_among_busy_threads(self):
        def work():
            while not is_over:
                self.db.lock(self.key(threading.get_ident())).release()

        is_over = False
        workers = [in_thread(work) for _ in range(4)]
        try:
            for _ in range(10):
                in_child(lambda: (self.db.lock(self.key()).release(), self.db.add(self.key()), self.db.close()))
        finally:
            is_over = True
        for worker in workers:
            worker.result(PATIENCE)
        self.assertEqual(self.stored(), {"k": "10"})
