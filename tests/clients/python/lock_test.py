"""Locks, sessions and kept keys while requests fail."""

import asyncio
import gc
import re
import time
from unittest import mock

import kahuna
import kahuna.aio
from scripted_proxy import HOLD, HOLD_ANSWER, LOSE_ANSWER, Answer, Request, always, first, refusal
from support import PATIENCE, Case, eventually, in_loop, in_thread, nodes, until
from timing import time_limit

# What the client fails to release or delete must not go with the expiry of its own session.
with_lasting_session = mock.patch("kahuna._own_session.DEFAULT_TTL", 300.0)


def is_claim(request):
    return request.is_claim


def is_deletion(request):
    return request.method == "DELETE"


def is_renewal(request):
    return request.method == "PUT" and request.target.startswith("/v1/sessions/")


def is_check(request):
    return request.method == "GET" and request.target.startswith("/v1/locks")


class Releases(Case):
    @with_lasting_session
    def test_they_go_on_in_the_background(self):
        db = self.proxied(timeout=5)
        session = db.session(ttl=300)
        db.set(self.key("of session"), "1", session=session)
        things = db.lock(self.key()), db.lock(self.key("k2"), expires=300), db.keep(self.key("kept"), "1"), session
        self.proxy.end()
        for ending in [in_thread(thing.end) for thing in things]:
            self.assertRaises(kahuna.Unavailable, ending.result, PATIENCE)
        self.assertFalse(things[0].is_sure)
        self.proxy.heal()
        eventually(lambda: not self.holders() and not self.stored(), time_limit(8))
        self.assertEqual({request.target.split("/")[2] for request in self.proxy.seen(is_deletion)}, {"keys", "locks", "sessions"})
        for thing in things:
            thing.end()

    def test_one_may_be_repeated_after_an_unknown_outcome(self):
        held = self.proxied().lock(self.key())
        self.proxy.rule = first(is_deletion, Answer(403, is_passed_on=True), HOLD)
        self.assertRaises(kahuna.KahunaError, held.release)
        eventually(lambda: len(self.proxy.seen(is_deletion)) == 2)
        held.release()
        self.proxy.cut()

    @with_lasting_session
    @in_loop
    async def test_a_cancelled_one_goes_on(self):
        async with self.aio() as db:
            held = await db.lock(self.key())
            self.proxy.rule = first(is_deletion, HOLD)
            release = asyncio.create_task(held.release())
            await until(lambda: self.proxy.seen(is_deletion))
            release.cancel()
            await until(lambda: not self.holders(), time_limit(8))
            self.assertGreaterEqual(len(self.proxy.seen(is_deletion)), 2)


class Claims(Case):
    def test_a_standby_waits_through_an_outage(self):
        held = self.db.lock(self.key())
        db = self.proxied(timeout=0.5)
        self.proxy.end()
        began = time.monotonic()
        standby = in_thread(lambda: db.lock(self.key(), note="standby"))
        self.assertRaises(kahuna.Unavailable, db.lock, self.key(), wait=1.5)
        self.assertGreaterEqual(time.monotonic() - began, 1.5)
        self.proxy.heal()
        eventually(self.claims)
        held.release()
        self.assertTrue(standby.result(PATIENCE).is_sure)
        self.assertEqual(self.holders(), ["standby"])

    def test_a_claim_may_wait_for_longer_than_a_write_is_remembered(self):
        def make_older(request):
            if request.is_claim:
                request.head["Kahuna-Request"] = re.sub(r"age=\d+", "age=200000", request.head["Kahuna-Request"])

        self.proxy.rule = make_older
        self.assertTrue(self.proxied().lock(self.key(), wait=5).is_sure)

    def test_a_late_copy_is_not_granted_after_busy(self):
        db = self.proxied()
        for options in {"wait": 0}, {"wait": 0.1}, {"wait": 0, "expires": 300}:
            self.proxy.requests.clear()
            with self.db.lock(self.key()):
                self.assertRaises(kahuna.Busy, db.lock, self.key(), **options)
            copy = self.proxy.seen(is_claim)[0]
            self.assertEqual((self.proxy.replay(copy)["status"], self.holders()), ("busy", []))

    def test_the_part_that_remembers_a_refusal_is_renewed(self):
        db = self.proxied()
        with self.db.lock(self.key()), db.session(ttl=6) as session:
            self.assertRaises(kahuna.Busy, db.lock, self.key(), wait=0, session=session)
            eventually(lambda: self.proxy.seen(lambda request: is_renewal(request) and b"-" in request.body))

    @in_loop
    async def test_a_cancelled_claim_is_withdrawn_after_an_outage(self):
        async with self.aio() as db:
            await db.lock(self.key("other"))
            self.proxy.rule = first(is_claim, HOLD_ANSWER)
            claim = asyncio.ensure_future(db.lock(self.key(), expires=300))
            await until(self.holders)
            self.proxy.end()
            claim.cancel()
            await asyncio.wait([claim])
            self.proxy.heal()
            await until(lambda: not self.holders())

    def test_waiting_claims_do_not_hold_back_the_floor_of_writes(self):
        db = self.proxied()
        with self.db.lock(self.key()):
            claim = in_thread(lambda: db.lock(self.key()))
            eventually(self.claims)
            for _ in range(3):
                db.set(self.key(), "1")
            (*_, write) = self.proxy.seen(lambda request: "/v1/keys/" in request.target)
            self.assertEqual(write.identity["floor"], write.identity["number"])
        claim.result(PATIENCE).release()

    def test_a_lock_for_a_time_is_sure_after_a_long_wait(self):
        self.db.lock(self.key(), expires=4.2)
        with self.db.lock(self.key(), expires=4) as held:
            self.assertTrue(held.is_sure)

    def test_an_extension_without_an_answer_may_have_shortened_the_lock(self):
        held = self.proxied().lock(self.key(), expires=300)
        self.proxy.rule = first(lambda request: request.method == "PATCH", Answer(403, is_passed_on=True))
        self.assertRaises(kahuna.KahunaError, held.extend, 0.1)
        with self.db.lock(self.key()):
            self.assertFalse(held.is_sure)

    @in_loop
    async def test_many_claims_take_few_connections(self):
        async def hold(name):
            async with db.lock(self.key(name)) as held:
                tokens.append(held.token)

        tokens = []
        async with self.aio() as db:
            await asyncio.gather(*(hold("one") for _ in range(100)))
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertLess(self.proxy.connections_max, 40)
        async with kahuna.aio.connect(nodes.addresses, timeout=PATIENCE) as db:
            await asyncio.gather(*map(hold, range(300)))
        self.assertEqual(len(tokens), 400)


class Losses(Case):
    def take_away(self, held):
        self.assertEqual(self.db.command(["unlock", held.name, str(held.token)])["status"], "unlocked")

    def test_a_release_by_an_operator_is_noticed(self):
        db = self.db
        stays = db.lock(self.key("shared"), shared=True)
        locks = db.lock(self.key()), db.lock(stays.name, shared=True), db.lock(self.key("timed"), expires=300), db.elect(self.key("e"))
        self.assertFalse(stays.wait_until_lost(0.01))
        for held in locks:
            self.take_away(held)
        successor = db.lock(self.key())
        for held in locks:
            eventually(lambda: not held.is_sure)
            self.assertTrue(held.wait_until_lost(0))
            self.assertRaises(kahuna.Lost, held.release)
        self.assertEqual((stays.is_sure, successor.is_sure), (True, True))

    @in_loop
    async def test_each_kind_of_end_ends_the_wait(self):
        async with self.aio() as db:
            session = await db.session(ttl=600)
            options = {}, {"session": session}, {"expires": 300}, {}
            locks = [await db.lock(self.key(number), **one) for number, one in enumerate(options)]
            ends = [lambda: asyncio.to_thread(self.take_away, locks[0]), session.end, lambda: locks[2].extend(0.2), locks[3].release]
            for held, end in zip(locks, ends):
                waiting = asyncio.create_task(held.wait_until_lost(PATIENCE))
                self.assertFalse(await held.wait_until_lost(0.01))
                await end()
                self.assertEqual((await waiting, held.is_sure), (True, False))

    def test_a_lock_that_is_not_confirmed_is_in_doubt(self):
        db = self.proxied()
        self.proxy.rule = always(is_check, Answer(502))
        held = db.lock(self.key(), session=db.session(ttl=6))
        self.assertTrue(held.wait_until_lost(PATIENCE))
        self.proxy.heal()
        eventually(lambda: held.is_sure)

    def test_many_locks_take_few_requests(self):
        def is_list(request):
            return request.target.startswith("/v1/locks?")

        db = self.proxied()
        session = db.session(ttl=20)
        locks = [db.lock(self.key(f"{number}/k"), session=session) for number in range(200)]
        self.proxy.requests.clear()
        self.take_away(locks[0])
        self.assertTrue(locks[0].wait_until_lost(PATIENCE))
        self.assertLess(len(self.proxy.seen(is_check)), 10)
        # A user may lack the right to list them.
        self.proxy.rule = always(is_list, refusal(403, "permission_denied"))
        self.take_away(locks[1])
        self.assertTrue(locks[1].wait_until_lost(PATIENCE))
        self.assertEqual([held.is_sure for held in locks], [False] * 2 + [True] * 198)
        self.proxy.requests.clear()
        self.take_away(locks[2])
        self.assertTrue(locks[2].wait_until_lost(PATIENCE))
        self.assertEqual(self.proxy.seen(is_list), [])

    def test_locks_that_were_dropped_or_released_are_not_checked(self):
        db = self.proxied()
        kept, released, dropped = (db.lock(self.key(name), expires=300) for name in ("kept", "released", "dropped"))
        released.release()
        del dropped

        def checks_of_next_round():
            gc.collect()
            self.proxy.requests.clear()
            eventually(lambda: self.proxy.seen(lambda request: kept.name in request.target))
            return {request.target for request in self.proxy.seen(is_check)}  # a slow check is repeated

        checks_of_next_round()  # it may have begun before
        self.assertEqual([len(checks_of_next_round()) for _ in range(2)], [1, 1])


class Sessions(Case):
    def test_a_use_in_one_partition_does_not_renew_the_others(self):
        db = self.proxied()
        self.proxy.rule = always(is_renewal, Answer(502))
        session = db.session(ttl=5)
        held = db.lock(self.key(), session=session)
        part = self.proxy.replay(self.proxy.seen(is_claim)[0])["part"]
        with self.db.session() as trial:
            for number in range(100):
                elsewhere = self.key(f"{number}/k")
                answer = self.proxy.replay(Request("PUT", f"/v1/keys/{elsewhere}?session={trial.id}", {}, b"1"))
                if answer["part"].split("-")[0] != part.split("-")[0]:
                    break
        rival = in_thread(lambda: self.db.lock(self.key()))
        while not rival.done():
            db.set(elsewhere, "1", session=session)
            time.sleep(0.05)
        self.assertFalse(held.is_sure)

    def test_a_session_that_was_not_used_yet_does_not_expire(self):
        with self.db.session(ttl=6) as session:
            self.db.lock(self.key("clock"), expires=6.1)
            self.db.lock(self.key("clock")).release()
            with self.db.lock(self.key(), session=session) as held:
                self.assertTrue(held.is_sure)

    def test_a_key_whose_answer_was_lost_is_renewed_and_ends_with_its_session(self):
        db = self.proxied()
        with db.session(ttl=6) as session:
            self.proxy.rule = first(lambda request: True, Answer(403, is_passed_on=True))
            self.assertRaises(kahuna.KahunaError, db.set, self.key(), "1", session=session)
            eventually(lambda: self.proxy.seen(lambda request: is_renewal(request) and b"-" in request.body))
        self.assertEqual(self.stored(), {})

    def test_kept_keys_move_to_the_next_session(self):
        db = self.proxied()
        kept, held = db.keep(self.key("kept"), "1"), db.lock(self.key())
        lost = re.search(r"session=([^&]+)", self.proxy.seen(is_claim)[-1].target)[1]
        self.proxy.replay(Request("DELETE", f"/v1/sessions/{lost}", {}, b""))
        with db.lock(self.key()) as again:
            self.assertEqual((held.is_sure, again.is_sure), (False, True))
            eventually(self.stored)
        kept.end()
        self.assertEqual(self.stored(), {})

    def test_a_session_in_doubt_is_not_left_behind(self):
        """If a second session were opened, the first would be renewed beyond the client's close()."""
        db = self.proxied()
        held = db.lock(self.key())
        self.proxy.rule = always(is_renewal, Answer(502, is_passed_on=True))
        eventually(lambda: not held.is_sure)
        self.proxy.heal()
        db.lock(self.key("k2"))
        self.assertTrue(held.is_sure)
        db.close()
        self.assertEqual(self.holders(), [])

    def test_ending_a_kept_key_spares_that_of_another_program(self):
        db = self.proxied()
        for set_again in self.db.set, self.db.keep:
            self.proxy.rule = first(lambda request: request.method == "PUT", LOSE_ANSWER)
            with db.keep(self.key(), "same"):
                set_again(self.key(), "same")
            self.assertEqual(self.stored(), {"k": "same"})

    @with_lasting_session
    def test_a_keep_that_failed_leaves_no_key(self):
        db = self.proxied()
        db.keep(self.key("other"), "1")
        self.proxy.rule = first(lambda request: "/v1/keys/" in request.target, Answer(403, is_passed_on=True))
        self.assertRaises(kahuna.KahunaError, db.keep, self.key(), "1")
        eventually(lambda: self.stored() == {"other": "1"}, time_limit(8))
        self.assertTrue(self.proxy.seen(lambda request: is_deletion(request) and "/v1/keys/" in request.target))
