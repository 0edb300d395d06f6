"""Single requests: foreign answers, addresses, names, sizes, and many calls at once."""

import asyncio
import gc
import json
import os
import select
import time
from datetime import datetime, timedelta, timezone
from unittest import mock

import kahuna
import kahuna.aio
from scripted_proxy import HOLD, LOSE_ANSWER, Answer, Edit, Lines, Proxy, always, first, refusal
from support import PATIENCE, Case, after_discovery, despite_standstills, eventually, in_loop, in_thread, nodes, until
from timing import time_limit


def anything(request):
    return True


class ForeignAnswers(Case):
    def test_a_write_is_repeated_and_applied_once(self):
        bodies = b"<html></html>", b"", b'{"status":"ok"}', b'{"status":"error"}', b"[1]"
        pages = [Answer(status, body, is_passed_on=True) for status, body in zip((502, 504, 200, 429, 408), bodies)]
        self.proxy.rule = first(anything, *pages, Edit(body=lambda body: body[:20]))
        self.assertEqual(self.proxied().add(self.key(), 10), 10)
        self.assertEqual((len(self.proxy.requests), self.stored()), (7, {"k": "10"}))

    def test_the_pause_that_a_refusal_names_is_kept(self):
        said = {"status": "error", "code": "overloaded", "applied": "no", "message": "too many; retry after 1200 ms"}
        self.proxy.rule = first(anything, Answer(429, json.dumps(said).encode()))
        began = time.monotonic()
        self.assertEqual(self.proxied().add(self.key()), 1)
        self.assertGreaterEqual(time.monotonic() - began, 1.19)

    def test_a_limit_is_not_taken_for_an_outage(self):
        def throttled(pause_ms):
            said = {"status": "error", "code": "overloaded", "applied": "no", "message": f"too many; retry after {pause_ms} ms"}
            return Answer(429, json.dumps(said).encode())

        def pause_ends_late():
            """A node's delayed refusal would not arrive in time."""
            self.proxy.rule = first(anything, throttled(2850), HOLD)
            self.assertRaises(kahuna.Overloaded, self.proxied().set, self.key(), "1", timeout=3)

        despite_standstills(pause_ends_late)
        # More calls than are sent at once.
        self.proxy.rule = always(anything, throttled(60_000))
        db = self.proxied(timeout=4)
        calls = [in_thread(lambda: db.get(self.key())) for _ in range(70)]
        self.assertEqual({type(call.exception(PATIENCE)) for call in calls}, {kahuna.Overloaded})
        self.proxy.rule = always(anything, Answer(200, b'{"key":"a"}\n' + throttled(1).body + b"\n"))
        self.assertRaises(kahuna.Overloaded, list, db.list(bucket="b", as_of="5m"))

    def test_a_refusal_that_was_cut_off_is_asked_for_again(self):
        self.proxy.rule = first(anything, Edit(body=lambda body: body[:20]))
        self.assertFalse(self.proxied().set(self.key(), "1", if_present=True))

    def test_commands_and_ephemeral_writes_are_not_repeated(self):
        db = self.proxied()
        for status in 502, 503, 504, 429, 200:
            for write in lambda: db.command(["add", self.key(), "1"]), lambda: db.add(self.key(), ephemeral=True):
                self.proxy.rule = first(anything, Answer(status, b"", is_passed_on=True))
                with self.assertRaises(kahuna.RequestTimeout) as failed:
                    write()
                self.assertEqual(failed.exception.applied, "unknown")
        self.assertEqual((self.db.get(self.key()).text, self.db.get(self.key(), ephemeral=True).text), ("5", "5"))
        self.assertEqual([bool(request.identity) for request in self.proxy.requests], [False, True] * 5)

    def test_a_foreign_refusal_fails_at_once(self):
        db = self.proxied()
        calls = (lambda: db.set(self.key(), "1"), "unknown"), (lambda: db.get(self.key()), "no"), (lambda: db.exists(self.key()), "no")
        for status in 302, 403, 404, 413:
            self.proxy.rule = always(anything, Answer(status))
            for call, applied in calls:
                with self.assertRaisesRegex(kahuna.KahunaError, f"status {status} did not come from a node") as failed:
                    call()
                self.assertEqual(failed.exception.applied, applied)

    def test_an_unknown_outcome_stays_unknown(self):
        db = self.proxied()
        for status, code in (401, "unauthenticated"), (403, "permission_denied"), (507, "read_only"):
            self.proxy.rule = first(anything, LOSE_ANSWER, refusal(status, code))
            with self.assertRaises(kahuna.KahunaError) as failed:
                db.set(self.key(), "1")
            self.assertEqual((failed.exception.code, failed.exception.applied), (code, "unknown"))

    def test_a_page_is_no_value_and_no_list(self):
        db = self.proxied()
        self.db.set(self.key(), "1")
        for call, expected in (
            (lambda: db.get(self.key()).text, "1"),
            (lambda: db.exists(self.key("absent")), False),
            (lambda: [entry.text for entry in db.list(bucket=self.prefix)], ["1"]),
        ):
            self.proxy.rule = first(anything, Answer(200), Answer(200, b'{"hello":1}\n'))
            self.assertEqual(call(), expected)

    def test_a_proxy_may_strip_header_fields(self):
        self.db.set(self.key(), b"\xff", expires=600)
        self.proxy.rule = always(anything, Edit(head=lambda head: {}))
        db = self.proxied()
        self.assertEqual(db.get(self.key()), self.db.get(self.key()))
        self.assertEqual((db.exists(self.key()), db.exists(self.key("absent"))), (True, False))


class Addresses(Case):
    def test_a_single_address_is_tried_again_if_a_node_behind_it_hangs(self):
        self.proxy.rule = first(anything, HOLD)
        self.assertEqual(self.proxied(timeout=8).add(self.key()), 1)

    def test_a_path_is_kept(self):
        def unwrap(request):
            targets.append(request.target.split("?")[0])
            request.target = request.target[len("/staging"):]

        targets, self.proxy.rule = [], unwrap
        self.assertTrue(self.connect(f"{self.proxy.address}/staging/", discover=False).set(self.key(), "1"))
        self.assertEqual(targets, [f"/staging/v1/keys/{self.key()}"])

    def client_that_has_learned(self, **options):
        """Returns it, and the proxy whose address it has learned. The given address is down."""

        def advertise(request):
            request.head.pop("Authorization", None)  # the cluster is open
            if request.target == "/v1/login":
                return Answer(200, b'{"token":"secret"}')
            if request.target == "/v1/nodes":
                return Edit(body=lambda body: json.dumps({**json.loads(body), "items": [{"url": learned.address}]}).encode())

        learned = Proxy(nodes.addresses[1])
        self.addCleanup(learned.end)
        self.proxy.heal()
        self.proxy.rule = advertise
        db = after_discovery(lambda: self.proxied(discover=True, **options), self.key())
        db.set(self.key(), "given")
        self.proxy.end()
        return db, learned

    def test_a_learned_address_is_checked_before_its_use(self):
        db, learned = self.client_that_has_learned()
        db.set(self.key(), "learned")
        *checks, write = learned.requests  # a check that takes more than a second is repeated
        self.assertEqual({check.target for check in checks}, {"/v1/nodes"})
        self.assertEqual(write.head["Kahuna-Cluster"], self.proxy.replay(checks[0])["cluster"])
        self.assertFalse(self.proxy.seen(lambda request: "Kahuna-Cluster" in request.head))

    def test_a_learned_address_of_another_cluster_gets_nothing(self):
        def attempt():
            db, learned = self.client_that_has_learned(user="ann", password="password")
            learned.rule = always(anything, Edit(head=lambda head: {**head, "Kahuna-Cluster": "another"}))
            with self.assertRaises(kahuna.Unavailable):
                db.set(self.key(), "astray", timeout=3)
            self.assertEqual([(request.target, *request.head) for request in learned.requests], [("/v1/nodes", "Host")])

        despite_standstills(attempt)

    def test_a_learned_address_that_changes_its_cluster_is_dropped(self):
        db, learned = self.client_that_has_learned()
        db.set(self.key(), "learned")
        learned.requests.clear()
        learned.rule = lambda request: request.head.update({"Kahuna-Cluster": "another"})
        write = in_thread(lambda: db.add(self.key("n"), ephemeral=True))
        eventually(lambda: learned.requests)
        self.proxy.heal()
        self.assertEqual((write.result(PATIENCE), len(learned.requests)), (1, 1))

    def test_a_retry_for_the_former_cluster_keeps_the_addresses_of_the_present_one(self):
        db, learned = self.client_that_has_learned()
        db.set(self.key(), "learned")
        known = db._work._core.nodes
        present, known.cluster = known.cluster, "former"

        def move_meanwhile(request):
            if known.cluster != present:
                known.cluster = present
                return LOSE_ANSWER

        learned.rule = move_meanwhile
        with self.assertRaisesRegex(kahuna.KahunaError, "now leads to another cluster") as raised:
            db.set(self.key(), "in doubt")
        self.assertEqual(raised.exception.applied, "unknown")
        db.set(self.key(), "still reached")

    def test_a_token_is_refused_for_good_only_by_the_cluster_that_has_just_issued_it(self):
        """After a move, open connections still lead to the former cluster, and new ones to the present one."""
        refused = b'{"status":"error","code":"unauthenticated","applied":"no","message":"the token is invalid"}'
        clusters = ["former", "present", "present", "former", "present", "present"]

        def answer(request):
            status, body = (200, b'{"token":"%d"}' % len(clusters)) if request.target == "/v1/login" else (401, refused)
            return Answer(status, body, head={"Kahuna-Cluster": clusters.pop(0)})

        self.proxy.rule = answer
        self.assertRaises(kahuna.Unauthenticated, self.proxied(user="ann", password="password").get, self.key())
        self.assertEqual(clusters, [])

    def test_a_call_that_has_no_time_left_to_log_in_again_is_unavailable(self):
        logs_in = Answer(200, b'{"token":"t"}')
        self.proxy.rule = lambda request: logs_in if request.target == "/v1/login" else None
        db = self.proxied(user="ann", password="password")
        db.get(self.key())
        skipped = []

        def refuse_at_the_deadline(request):
            skipped.append(PATIENCE)
            return refusal(401, "unauthenticated")

        self.proxy.rule = refuse_at_the_deadline
        with mock.patch("kahuna._core.now", lambda clock=kahuna._core.now: clock() + sum(skipped)):
            self.assertRaisesRegex(kahuna.Unavailable, "log in again", db.get, self.key(), timeout=PATIENCE)


class Arguments(Case):
    def test_names_that_proxies_would_rewrite(self):
        db = self.proxied()
        for name in self.key(".."), self.key("./a"), self.key("/a"), "/" + self.key():
            db.set(name, name)
            self.assertEqual((db.get(name).text, db.history(name)[0].text), (name, name))
            db.lock(name, wait=0).release()
        self.assertFalse(self.proxy.seen(lambda request: self.prefix in request.target.split("?")[0]))

    def test_a_long_value_is_compared(self):
        db = self.proxied()
        for ephemeral, old in (False, b"x" * 20_000), (True, b"\xff" * 20_000), (False, b"a\0b"):
            db.set(self.key(), old, ephemeral=ephemeral)
            self.assertFalse(db.set(self.key(), "new", if_value=old + b"y", ephemeral=ephemeral))
            self.assertFalse(db.delete(self.key(), if_value=old + b"y", ephemeral=ephemeral))
            self.proxy.rule = first(anything, None if ephemeral else LOSE_ANSWER)
            written = db.set(self.key(), old * 2, if_value=old, expires=600, ephemeral=ephemeral)
            entry = db.get(self.key(), ephemeral=ephemeral)
            self.assertEqual((written.done, written.revision, written.modified), (True, entry.revision, entry.modified))
            self.assertIsNotNone(entry.expires)
            self.assertTrue(db.delete(self.key(), if_value=old * 2, ephemeral=ephemeral))
            self.assertFalse(db.delete(self.key(), if_value=old * 2, ephemeral=ephemeral))

    def test_escapes_do_not_make_a_value_too_large_for_a_transaction(self):
        for value in bytes(1 << 20), "é".encode() * (1 << 19):
            self.db.transaction(lambda t: t.set(self.key(), value))
            self.assertTrue(self.db.delete(self.key(), if_value=value))

    def test_a_lock_whose_name_is_not_utf8_is_required(self):
        with self.db.lock(self.key("\udcff")) as held:
            self.db.transaction(lambda t: t.require(held))
        with self.assertRaises(kahuna.Lost):
            self.db.transaction(lambda t: t.require(held))

    def test_a_value_that_is_far_too_large(self):
        async def write(value):
            async with kahuna.aio.connect(nodes.addresses, timeout=PATIENCE) as db:
                await db.set(self.key(), value)

        for size in 20 << 20, 65 << 20:
            for call in lambda: self.db.set(self.key(), bytes(size)), lambda: asyncio.run(write(bytes(size))):
                with self.assertRaises(kahuna.InvalidArgument) as refused:
                    call()
                self.assertEqual(refused.exception.applied, "no")

    def test_misplaced_arguments_are_refused(self):
        db = self.db
        for call in (
            lambda: list(db.list(prefix=b"a")),
            lambda: db.watch(key=b"a"),
            lambda: db.watch(prefix=[None]),
            lambda: db.set(self.key(), "1", if_revision='0"\r\nIf-None-Match: *'),
            lambda: db.set(self.key(), "1", session="5f2c9a0be1d7c344-30000"),
            lambda: db.lock(self.key(), expires=5, session=db.session()),
            lambda: db.command("whoami", password="secret"),
            lambda: db.transaction(lambda t: t.require(self.key())),
            lambda: db.transaction(lambda t: t.list(bucket=self.prefix, limit=0)),
            lambda: db.mirror(None),
            lambda: db.mirror("a", on_change="b"),
        ):
            self.assertRaises((TypeError, kahuna.InvalidArgument), call)

    def test_a_missing_setting_cannot_widen_a_call(self):
        with kahuna.connect(nodes.addresses) as db:
            for call, arguments in ((db.list, {"bucket": None}), (db.list, {"prefix": None}), (db.list, {"prefix": "a", "contains": None}),
                                    (db.add, {"key": "a", "minimum": None}), (kahuna.op.add, {"key": "a", "maximum": None}),
                                    (db.locks, {"prefix": None}), (db.sessions, {"prefix": None})):
                with self.subTest(arguments), self.assertRaisesRegex(ValueError, "is None; give a value"):
                    call(**arguments)
            with self.assertRaisesRegex(ValueError, "nothing to list"):
                db.list(limit=5)

    def test_a_password_never_leaves_the_machine_in_clear_text(self):
        for endpoints in ("node.invalid:4871", "192.0.2.1", "http://127.0.0.1.invalid", "https://node.invalid,http://localhost.invalid"):
            with self.subTest(endpoints), self.assertRaisesRegex(ValueError, "in clear text; write https"):
                kahuna.connect(endpoints, user="ann", password="secret")
        kahuna.connect("https://node.invalid,localhost:1,127.0.0.2:1,[::1]:1", user="ann", password="secret").close()
        with kahuna.connect("node.invalid") as db, self.assertRaisesRegex(ValueError, "in clear text"):
            db.command(["user", "password", "ann"], password="secret")

    def test_a_new_password_goes_to_no_learned_address_of_another_machine(self):
        with kahuna.connect(nodes.addresses, discover=False) as db:
            known = db._work._core.nodes
            given, answer = known.choose(), {"cluster": "c", "items": [{"url": "http://node.invalid"}]}
            known.learn(given, answer)
            self.assertIn("node.invalid", [node.host for node in known._order])
            with self.assertRaises(kahuna.InvalidArgument):
                db.command("no words", password="secret")
            self.assertNotIn("node.invalid", [node.host for node in known._order])
            known.learn(given, answer)
            self.assertNotIn("node.invalid", [node.host for node in known._order])

    def test_a_kept_key_is_not_ephemeral(self):
        db = self.proxied()
        for ephemeral in True, False:
            self.assertRaisesRegex(TypeError, "argument 'ephemeral'", db.keep, self.key(), "1", ephemeral=ephemeral)
        self.assertEqual(self.proxy.requests, [])

    def test_a_moment_may_be_in_seconds(self):
        written = self.db.set(self.key(), "old")
        seconds = (written.modified >> 16) // 1000 + 1
        eventually(lambda: time.time() > seconds + 0.3)
        self.db.set(self.key(), "new")
        for moment in seconds, seconds + 0.25, seconds * 1000, datetime.fromtimestamp(seconds + 0.25, timezone(timedelta(hours=2))):
            with self.subTest(moment), self.db.watch(key=self.key(), since=moment) as changes:
                self.assertEqual((self.db.get(self.key(), as_of=moment).text, self.db.exists(self.key(), as_of=moment)), ("old", True))
                self.assertEqual([entry.text for entry in self.db.list(bucket=self.prefix, as_of=moment)], ["old"])
                self.assertEqual(next(changes).text, "new")
        for moment, words in (datetime.now(), "no time zone"), (float(written.modified), "as an int"):
            self.assertRaisesRegex(kahuna.InvalidArgument, words, self.db.get, self.key(), as_of=moment)

    def test_windows_has_no_poll(self):
        with mock.patch.dict(select.__dict__):
            del select.poll
            self.assertEqual([self.db.add(self.key()) for _ in range(3)], [1, 2, 3])


class Lists(Case):
    def test_a_list_that_is_cut_off_continues_as_of_its_moment(self):
        names = [f"{number:02}" for number in range(20)]
        self.db.transaction(lambda t: [t.set(self.key(name), "old") for name in names])
        db = self.proxied()

        def three_lines(request):
            passed = iter([True] * 3)
            return Lines(lambda line: next(passed, False))

        self.proxy.rule = three_lines
        for query, count in ({"prefix": self.key("")}, 20), ({"bucket": self.prefix}, 20), ({"bucket": self.prefix, "limit": 7}, 7):
            seen = []
            for entry in db.list(**query):
                seen.append((entry.key, entry.text))
                self.db.set(self.key(names[count - 1]), "new")
            self.assertEqual(seen, [(self.key(name), "old") for name in names[:count]])
            self.db.set(self.key(names[count - 1]), "old")

    def test_a_range_is_listed_in_both_directions_through_cuts(self):
        def three_lines(request):
            passed = iter([True] * 3)
            return Lines(lambda line: next(passed, False))

        keys = [self.key(f"{number:02}") for number in range(12)]
        self.db.run_and_commit([kahuna.op.set(key, "1") for key in keys])
        db, self.proxy.rule = self.proxied(), three_lines
        between = {"after": keys[1], "before": keys[10]}
        cases = (between, keys[2:10]), ({**between, "reverse": True}, keys[9:1:-1]), ({"reverse": True, "limit": 5}, keys[:6:-1])
        for where in {"prefix": self.key("")}, {"bucket": self.prefix}:
            for options, expected in cases:
                self.assertEqual([entry.key for entry in db.list(**where, **options)], expected)

    def test_a_transaction_lists_a_range_of_several_pages(self):
        keys = [self.key(number) for number in range(8)]
        for key in keys:
            self.db.set(key, "x" * 400_000)

        def body(t):
            t.delete(keys[3])
            options = {}, {"reverse": True}, {"reverse": True, "limit": 4}
            lists = [t.list(bucket=self.prefix, after=keys[0], before=keys[7], **one) for one in options]
            return [[keys.index(entry.key) for entry in entries] for entries in lists]

        self.assertEqual(self.db.transaction(body), [[1, 2, 4, 5, 6], [6, 5, 4, 2, 1], [6, 5, 4, 2]])


class ManyCalls(Case):
    @in_loop
    async def test_tasks_are_queued(self):
        async with self.aio(timeout=time_limit(5)) as db:

            async def read():
                return [entry async for entry in db.list(bucket=self.key("empty"))]

            self.assertEqual(sorted(await asyncio.gather(*(db.add(self.key()) for _ in range(1000)))), list(range(1, 1001)))
            self.assertLessEqual(self.proxy.connections_max, 64)
            self.assertEqual(await asyncio.gather(*(read() for _ in range(300))), [[]] * 300)
        self.assertLess(self.proxy.connections_max, 200)

    def test_threads_are_queued_and_their_timeouts_count_from_their_turns(self):
        # The turns take at least 13 s together, and each try may be 5 s late.
        self.proxy.rule = lambda request: time.sleep(1)
        db = self.proxied(timeout=12)
        calls = [in_thread(lambda: db.get(self.key())) for _ in range(800)]
        self.assertEqual([call.result(PATIENCE) for call in calls], [None] * 800)
        self.assertLessEqual(self.proxy.connections_max, 64)

    @in_loop
    async def test_queued_calls_fail_together_if_no_node_answers(self):
        self.proxy.rule = always(anything, HOLD)
        async with self.aio(timeout=0.5) as db:
            began = time.monotonic()
            calls = [db.set(self.key(), "1") for _ in range(2000)] + [db.transaction(lambda t: t.get(self.key())) for _ in range(1000)]
            failures = await asyncio.gather(*calls, return_exceptions=True)
            self.assertLess(time.monotonic() - began, time_limit(7.5))  # one after the other they take 15 s
        self.assertEqual({type(error) for error in failures} - {kahuna.RequestTimeout}, {kahuna.Unavailable})
        unknown = sum(error.applied == "unknown" for error in failures)
        self.assertGreaterEqual(unknown, len(self.proxy.seen(lambda request: request.method == "PUT")))
        self.assertLess(unknown, 200)

    @in_loop
    async def test_the_time_that_a_burst_takes_to_be_queued_does_not_count(self):
        async def rest_of_the_burst():
            time.sleep(5.1)

        async with self.aio(timeout=5) as db:
            self.assertEqual(await asyncio.gather(*(db.get(self.key()) for _ in range(70)), rest_of_the_burst()), [None] * 71)

    @in_loop
    async def test_a_full_queue_holds_up_no_lock_and_no_watch(self):
        self.proxy.rule = always(lambda request: "/stuck" in request.target, HOLD)
        async with self.aio() as db:
            stuck = [asyncio.create_task(db.get(self.key("stuck"))) for _ in range(200)]
            await until(lambda: len(self.proxy.requests) >= 64)
            async with db.session(ttl=6) as session, db.lock(self.key(), session=session), db.watch(key=self.key()) as changes:
                await db.transaction(lambda t: t.set(self.key(), "1"))
                self.assertEqual((await changes.__anext__()).text, "1")
                await until(lambda: self.proxy.seen(lambda request: request.method == "PUT" and "/v1/sessions/" in request.target))
            self.assertFalse(any(task.done() for task in stuck))
            for task in stuck:
                task.cancel()

    @in_loop
    async def test_a_write_that_stays_open_does_not_fill_the_window_of_answers(self):
        self.proxy.rule = lambda request: HOLD if "/stuck" in request.target else Answer(200, b'{"status":"set"}')
        async with self.aio() as db:
            stuck = asyncio.create_task(db.set(self.key("stuck"), "1"))
            await asyncio.gather(*(db.set(self.key(), "1") for _ in range(2200)))
            stuck.cancel()
        self.assertLessEqual(max(int(one.identity["number"]) - int(one.identity["floor"]) for one in self.proxy.requests), 2048)

    def test_a_client_that_is_dropped_leaks_nothing(self):
        async def in_asyncio():
            for _ in range(20):
                await self.aio().get(self.key())
            await until(lambda: not self.proxy.connections)

        gc.collect()
        gc.disable()
        self.addCleanup(gc.enable)
        before = len(os.listdir("/proc/self/fd"))
        for _ in range(20):
            self.proxy.rule = first(anything, Answer(502))
            kahuna.connect(self.proxy.address, discover=False, timeout=PATIENCE).get(self.key())
        asyncio.run(in_asyncio())
        eventually(lambda: len(os.listdir("/proc/self/fd")) <= before)
