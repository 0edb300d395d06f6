"""Transactions whose calls come at once, fail, are cancelled, or lose their answers."""

import asyncio
import contextlib
import threading
import time

import kahuna
from scripted_proxy import HOLD, HOLD_ANSWER, LOSE_ANSWER, Answer, always, first, refusal
from support import PATIENCE, Case, eventually, in_loop, in_thread, until
from timing import time_limit


def is_step(request):
    return request.is_step


def is_commit(request):
    return request.is_commit


class CallsAtOnce(Case):
    @in_loop
    async def test_all_are_committed_in_their_order(self):
        async def body(t):
            calls = [t.set(self.key("a"), "1"), t.add(self.key("a"), 2), t.set(self.key("b"), "x"), t.get(self.key("a"))]
            return await asyncio.gather(*reversed(calls))

        async with self.aio() as db:
            read, _, total, _ = await db.transaction(body)
        self.assertEqual((read.text, total, self.stored()), ("3", 3, {"a": "3", "b": "x"}))

    def test_threads_share_a_transaction(self):
        def body(t):
            return sorted(call.result(PATIENCE) for call in [in_thread(lambda: t.add(self.key())) for _ in range(8)])

        self.assertEqual(self.db.transaction(body), list(range(1, 9)))
        self.assertEqual(self.stored(), {"k": "8"})

    @in_loop
    async def test_the_commit_waits_for_calls_that_were_not_awaited(self):
        async def move(t):
            await t.add(self.key("from"), -1)
            await t.add(self.key("to"), 1)

        async def body(t):
            t.set(self.key("a"), "1")
            tasks.extend([asyncio.create_task(t.set(self.key("b"), "2")), asyncio.create_task(move(t))])

        tasks = []
        async with self.aio() as db:
            await db.transaction(body)
        self.assertEqual(self.stored(), {"a": "1", "b": "2", "from": "-1", "to": "1"})

    @in_loop
    async def test_an_error_that_nobody_saw_prevents_the_commit(self):
        async def not_awaited(t):
            t.set(self.key("a"), "1", if_present=True)

        async def in_a_task(t):
            await asyncio.wait([asyncio.create_task(t.set(self.key("a"), "1", if_present=True))])

        async def with_a_wrong_argument(t):
            t.set(self.key("a"), 1)

        async with self.aio() as db:
            for fail in not_awaited, in_a_task, with_a_wrong_argument:

                async def body(t):
                    await t.set(self.key("b"), "1")
                    await fail(t)

                with self.assertRaises((kahuna.ConditionFailed, kahuna.InvalidArgument)):
                    await db.transaction(body)
                self.assertEqual(self.stored(), {})

    @in_loop
    async def test_errors_that_were_seen_leave_it_open(self):
        async def body(t):
            calls = t.set("__kahuna:x", "1"), t.set(self.key("a"), "1", if_present=True), t.set(self.key("b"), "1")
            return await asyncio.gather(*calls, return_exceptions=True)

        async with self.aio() as db:
            results = await db.transaction(body)
        self.assertEqual([type(result) for result in results], [kahuna.InvalidArgument, kahuna.ConditionFailed, kahuna.Written])
        self.assertEqual(self.stored(), {"b": "1"})

    def test_a_call_after_the_end_raises(self):
        ended = self.db.transaction(lambda t: t)
        with self.assertRaisesRegex(kahuna.InvalidArgument, "has ended"):
            ended.set(self.key(), "1")

    def test_the_blocking_client_refuses_an_asynchronous_body(self):
        async def body(t):
            t.set(self.key(), "1")

        with self.assertRaisesRegex(TypeError, "use kahuna.aio"):
            self.db.transaction(body)


class Failures(Case):
    def setUp(self):
        super().setUp()
        self.runs = 0

    def pay(self, t):
        self.runs += 1
        t.add(self.key("a"), 10)
        t.add(self.key("b"), 10)

    def test_steps_and_the_commit_are_repeated_and_the_body_is_not(self):
        page = Answer(502, is_passed_on=True)
        steps, commits = first(is_step, LOSE_ANSWER, None, page), first(is_commit, page, LOSE_ANSWER)
        self.proxy.rule = lambda request: steps(request) or commits(request)
        self.proxied().transaction(self.pay)
        self.assertEqual((self.runs, self.stored()), (1, {"a": "10", "b": "10"}))

    def test_a_commit_without_an_answer_stays_unknown(self):
        for count, later in enumerate((Answer(502), refusal(429, "overloaded"), refusal(403, "permission_denied")), 1):
            lost = first(is_commit, LOSE_ANSWER)
            self.proxy.rule = lambda request: lost(request) or always(is_commit, later)(request)
            with self.assertRaises(kahuna.KahunaError) as failed:
                self.proxied(timeout=3).transaction(self.pay, timeout=PATIENCE)
            self.assertEqual((failed.exception.applied, self.runs), ("unknown", count))
            # The client may have given up while the node was still committing.
            eventually(lambda: self.stored().get("a") == str(10 * count))

    def test_a_commit_that_is_refused_runs_the_body_again_with_its_age(self):
        self.proxy.rule = first(is_commit, refusal(429, "overloaded"))
        self.proxied().transaction(self.pay)
        self.assertEqual((self.runs, self.stored()), (2, {"a": "10", "b": "10"}))
        one, other = (request.identity for request in self.proxy.seen(lambda request: request.is_step and request.identity))
        self.assertEqual(one["since"], other["since"])
        self.assertNotEqual(one["number"], other["number"])

    def test_an_aborted_optimistic_transaction_runs_again_with_locks(self):
        self.proxy.rule = first(is_commit, refusal(409, "aborted"))
        self.proxied().transaction(self.pay, locking="optimistic")
        begins = self.proxy.seen(lambda request: request.is_step and request.identity)
        self.assertEqual([b'"optimistic"' in request.body for request in begins], [True, False])

    def test_a_swallowed_error_prevents_the_commit(self):
        def body(t):
            t.set(self.key("a"), "1")
            with contextlib.suppress(kahuna.KahunaError):
                t.set(self.key("b"), "1")

        self.proxy.rule = first(is_step, None, Answer(413))
        with self.assertRaisesRegex(kahuna.KahunaError, "413") as failed:
            self.proxied().transaction(body)
        self.assertEqual((failed.exception.applied, self.stored()), ("no", {}))

    def test_a_step_without_an_answer_is_not_applied(self):
        self.proxy.rule = always(is_step, HOLD)
        with self.assertRaises(kahuna.KahunaError) as failed:
            self.proxied(timeout=0.2).transaction(self.pay)
        self.assertEqual(failed.exception.applied, "no")
        self.assertNotIn("may have been applied", str(failed.exception))

    def test_an_unknown_outcome_of_another_call_does_not_run_the_body_again(self):
        db = self.proxied()

        def body(t):
            self.runs += 1
            db.add(self.key(), ephemeral=True)

        self.proxy.rule = first(lambda request: request.method == "PATCH", LOSE_ANSWER)
        with self.assertRaises(kahuna.RequestTimeout):
            db.transaction(body)
        self.assertEqual((self.runs, self.db.get(self.key(), ephemeral=True).text), (1, "1"))

    @in_loop
    async def test_a_cancelled_call_prevents_the_commit(self):
        async def body(t):
            await t.set(self.key("a"), "1")
            call = asyncio.ensure_future(t.set(self.key("b"), "1"))
            await until(lambda: len(self.proxy.seen(is_step)) == 2)
            call.cancel()

        self.proxy.rule = first(is_step, None, HOLD_ANSWER)
        async with self.aio() as db:
            with self.assertRaisesRegex(kahuna.Aborted, "cancelled"):
                await db.transaction(body)
        self.assertEqual(self.stored(), {})

    @in_loop
    async def test_cancelling_the_first_step_frees_its_locks(self):
        def is_locked():
            try:
                return not self.db.set(self.key(), "other", timeout=1)
            except kahuna.RequestTimeout:
                return True
            except kahuna.Unavailable:
                return None  # the write was not sent in time

        self.proxy.rule = first(is_step, HOLD_ANSWER)
        async with self.aio() as db:
            task = asyncio.create_task(db.transaction(lambda t: t.set(self.key(), "mine"), timeout=300, locking="pessimistic"))
            await until(lambda: self.proxy.seen(is_step) and is_locked())
            task.cancel()
            await asyncio.wait([task])
            self.assertTrue(task.cancelled())
            await until(lambda: is_locked() is False)
        self.assertEqual(self.stored(), {"k": "other"})


class Buckets(Case):
    def test_a_list_sees_the_own_writes(self):
        for name in "abc":
            self.db.set(self.key(name), name)

        def body(t):
            t.delete(self.key("b"))
            t.set(self.key("d"), "d")
            lists = t.list(bucket=self.prefix), t.list(bucket=self.prefix, after=self.key("a"), limit=1)
            return [[entry.text for entry in entries] for entries in (*lists, t.list(bucket=self.prefix, ephemeral=True))]

        self.assertEqual(self.db.transaction(body), [["a", "c", "d"], ["c"], []])

    def test_a_list_of_several_pages_is_complete(self):
        for number in range(7):
            self.db.set(self.key(number), b"x" * 500_000)
        db = self.proxied()
        for limit, count in (None, 7), (5, 5):
            entries = db.transaction(lambda t: t.list(bucket=self.prefix, limit=limit))
            self.assertEqual([entry.key for entry in entries], [self.key(number) for number in range(count)])
        self.assertGreater(len(self.proxy.seen(is_step)), 2)


class Many(Case):
    @in_loop
    async def test_waiting_for_a_turn_does_not_count_towards_the_deadline(self):
        open_now, open_max = set(), 0

        async def move(number):
            async def body(t):
                nonlocal open_max
                open_now.add(number)
                open_max = max(open_max, len(open_now))
                await t.set(self.key(number), "1")
                await db.get(self.key(number))
                if number % 10 == 0:
                    await db.transaction(lambda inner: inner.add(self.key(f"inner/{number}")))
                open_now.discard(number)

            await db.transaction(body)

        async with self.aio(timeout=time_limit(10)) as db:
            await asyncio.gather(*map(move, range(500)))
        self.assertEqual(len(self.stored()), 550)
        self.assertLess(open_max, 250)

    def test_bodies_may_wait_for_each_other(self):
        together = threading.Barrier(80)
        began = time.monotonic()
        for call in [in_thread(lambda: self.db.transaction(lambda t: together.wait(PATIENCE))) for _ in range(80)]:
            call.result(2 * PATIENCE)
        self.assertLess(time.monotonic() - began, PATIENCE)
