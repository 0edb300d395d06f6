"""Scripts, and lists of operations that are committed in one request."""

import kahuna
from kahuna import op
from scripted_proxy import HOLD_ANSWER, LOSE_ANSWER, Answer, always, first, refusal
from support import PATIENCE, Case, despite_standstills, eventually, in_loop, in_thread

COUNT = "LET n = GET @key IF is_null(n) THEN LET n = 0 END SET @key n + 1 "


def is_whole(request):
    return request.target.startswith(("/v1/script", "/v1/transaction"))


class Scripts(Case):
    def test_results_have_the_types_of_python(self):
        result = self.db.script("RETURN [null, true, max_int(), min_int(), 2.0, 'é', @raw, [[], [1]]]", {"raw": b"\xff\x00"})
        self.assertEqual(repr(result), repr([None, True, 2**63 - 1, -2**63, 2.0, "é", b"\xff\x00", [[], [1]]]))

    def test_parameters_arrive_as_text(self):
        given = {"a": 2**63 - 1, "@b": True, "c": 0.5, "d": "\0" * 5000, "e": bytearray(b"x"), "f": ""}
        self.assertEqual(self.db.script("RETURN [@a, @b, @c, @d, @e, @f]", given), [str(2**63 - 1), "true", "0.5", "\0" * 5000, "x", ""])
        self.assertEqual(self.db.script("RETURN [@small * 1, @large * 1]", {"small": 1e-7, "large": 1e22}), [1e-7, 1e22])

    def test_the_last_statement_gives_the_result(self):
        texts = ["SET @key 1 NX", "SET @key 2 NX", "GET @key", "EXISTS @key", "EXTEND @key 60000", "DELETE @key", "GET @key"]
        results = [self.db.script(text, {"key": self.key()}) for text in texts]
        self.assertEqual(repr(results), repr([True, False, "1", True, True, True, None]))
        self.assertFalse(self.db.script("DELETE @key", {"key": self.key()}))

    def test_an_end_without_a_commit_raises(self):
        ends = [("  THROW 'sold out'", kahuna.ScriptThrown), ("  RETURN 1 / 0", kahuna.ScriptFailed), ("  SET SET", kahuna.InvalidScript),
                ("  RETURN @missing", kahuna.InvalidScript)]
        for end, kind in ends:
            with self.subTest(end), self.assertRaisesRegex(kind, r"^line 2, column \d+: \S") as raised:
                self.db.script(f"SET @key 1\n{end}", {"key": self.key()})
            error = raised.exception
            self.assertEqual((error.applied, str(error)), ("no", f"line {error.line}, column {error.column}: {error.reason}"))
            if kind is kahuna.ScriptThrown:
                self.assertEqual((error.line, error.column, error.reason, error.code), (2, 3, "sold out", "thrown"))
        with self.assertRaises(kahuna.RolledBack) as raised:
            self.db.script("BEGIN SET @key 1 RETURN [@raw] END", {"key": self.key(), "raw": b"\xff"})
        self.assertEqual((raised.exception.result, self.stored()), ([b"\xff"], {}))

    def test_wrong_arguments_send_nothing(self):
        db = self.proxied()
        for arguments in ((b"RETURN 1",), ("RETURN 1", ["a"]), ("RETURN 1", {1: "a"})):
            self.assertRaises(TypeError, db.script, *arguments)
        for value in (None, [1], float("nan")):
            self.assertRaisesRegex(kahuna.InvalidArgument, "the parameter n is", db.script, "RETURN @n", {"n": value})
        for operations in (None, op.get("k"), [{"op": "get", "key": "k"}]):
            self.assertRaisesRegex(TypeError, "kahuna.op", db.run_and_commit, operations)
        self.assertEqual((db.run_and_commit([]), self.proxy.requests), ([], []))

    @in_loop
    async def test_asyncio_has_both_calls(self):
        async with self.aio() as db:
            self.assertEqual(await db.script(COUNT + "RETURN n + 1", {"key": self.key()}), 1)
            self.assertEqual(await db.run_and_commit([op.add(self.key(), -1, minimum=0)]), [0])
            self.assertIsNone(await db.add(self.key(), -1, minimum=0))


class Numbers(Case):
    def test_whole_numbers_stay_exact(self):
        for number in 2**53 - 1, 2**53, 2**53 + 1, -2**53 - 1, 2**63 - 2, -2**63:
            self.assertEqual(repr(self.db.script("STRICT RETURN [@n + 0, @n + 1]", {"n": number})), repr([number, number + 1]))
        for number in 2**63 - 1, 2**63, -2**63 - 2:
            self.assertEqual(self.db.script("STRICT RETURN @n", {"n": number}), str(number))
            self.assertRaises(kahuna.ScriptFailed, self.db.script, "STRICT RETURN @n + 1", {"n": number})

    def test_a_strict_exists_gives_a_bool(self):
        texts = "STRICT EXISTS @key", "STRICT SET @key 1", "STRICT EXISTS @key"
        self.assertEqual(repr([self.db.script(text, {"key": self.key()}) for text in texts]), repr([False, True, True]))


class MisleadingForms(Case):
    def test_the_script_is_not_run(self):
        with self.assertRaisesRegex(kahuna.InvalidScript, "this is the key 'key'"):
            self.db.script("SET @key 1\nLET key = 'a' GET key", {"key": self.key()})
        self.assertIsNone(self.db.get(self.key()))


class Operations(Case):
    def test_each_has_its_result(self):
        a, b = self.key("a"), self.key("b")
        missing, written, total, entry, exists, extended, deleted = self.db.run_and_commit(
            [op.get(a), op.set(a, "1", if_absent=True), op.add(a, 2), op.get(a), op.exists(b), op.extend(a, 60), op.delete(b)]
        )
        self.assertEqual((missing, total, entry.text, exists), (None, 3, "3", False))
        self.assertEqual((written.done, extended.done, deleted.done, written.modified), (True, True, False, self.db.get(a).modified))

    def test_a_refused_write_changes_nothing(self):
        self.db.set(self.key("a"), "5")
        refused = [
            (op.add(self.key("a"), -6, minimum=0, maximum=9), "has 5, and -6 more is below 0"),
            (op.add(self.key("a"), 6, minimum=0, maximum=9), "has 5, and 6 more is above 9"),
            (op.add(self.key("a"), 2**63 - 1), "beyond 64 bits"),
            (op.set(self.key("a"), "1", if_absent=True), "not set, it is at revision 0"),
            (op.delete(self.key("absent"), if_revision=0), "there is no such key"),
        ]
        for one, words in refused:
            with self.subTest(words), self.assertRaisesRegex(kahuna.ConditionFailed, words) as raised:
                self.db.run_and_commit([op.add(self.key("b"), 6), one])
            self.assertEqual((raised.exception.index, raised.exception.applied, self.stored()), (1, "no", {"a": "5"}))

    def test_a_lock_is_required(self):
        with self.db.lock(self.key("lock")) as held:
            self.assertEqual(self.db.run_and_commit([op.require(held), op.add(self.key())]), [None, 1])
        with self.assertRaises(kahuna.Lost) as raised:
            self.db.run_and_commit([op.add(self.key()), op.require(held)])
        self.assertEqual((raised.exception.applied, self.stored()), ("no", {"k": "1"}))
        self.assertRaises(TypeError, op.require, held.name)

    def test_add_has_a_minimum_everywhere(self):
        self.assertEqual([self.db.add(self.key(), -2, minimum=-4) for _ in range(3)], [-2, -4, None])
        with self.assertRaisesRegex(kahuna.ConditionFailed, "below 0") as raised:
            self.db.transaction(lambda t: t.add(self.key(), 1, minimum=0))
        self.assertIsNone(raised.exception.index)


class Retries(Case):
    def calls(self, db):
        """Each adds 1 to the key, and returns the sum."""
        return [lambda: db.script(COUNT + "RETURN n + 1", {"key": self.key()}), lambda: db.run_and_commit([op.add(self.key())])[0]]

    def identities(self):
        return [request.identity for request in self.proxy.seen(is_whole)]

    def test_lost_answers_apply_it_once(self):
        for total, call in enumerate(self.calls(self.proxied()), 1):
            self.proxy.requests.clear()
            self.proxy.rule = first(is_whole, LOSE_ANSWER, Answer(502, is_passed_on=True))
            self.assertEqual((call(), self.stored()), (total, {"k": str(total)}))
            self.assertEqual([(one["number"], one["try"]) for one in self.identities()], [(str(total), str(i)) for i in (1, 2, 3)])

    def test_after_aborted_it_begins_again_under_a_new_number(self):
        for total, call in enumerate(self.calls(self.proxied()), 1):
            self.proxy.requests.clear()
            self.proxy.rule = first(is_whole, refusal(409, "aborted"), refusal(409, "aborted"))
            self.assertEqual(call(), total)
            self.assertEqual([len({one[part] for one in self.identities()}) for part in ("number", "since")], [3, 1])

    def test_the_outcome_at_the_timeout(self):
        def attempt():
            with self.assertRaises(kind) as raised:
                call()
            self.assertEqual(raised.exception.applied, applied)

        # The last attempt after an abort may have only a tenth of the timeout for its answer.
        cases = (6, refusal(409, "aborted"), kahuna.Aborted, "no"), (2, Answer(502), kahuna.RequestTimeout, "unknown")
        for timeout, answer, kind, applied in cases:
            for call in self.calls(self.proxied(timeout=timeout)):
                self.proxy.rule = always(is_whole, answer)
                despite_standstills(attempt)

    def test_a_failure_is_certain_after_a_lost_answer(self):
        for end, kind in (("RETURN 1 / 0", kahuna.ScriptFailed), ("THROW 'no'", kahuna.ScriptThrown)):
            self.proxy.rule = first(is_whole, LOSE_ANSWER)
            with self.assertRaises(kind) as raised:
                self.proxied().script(COUNT + end, {"key": self.key()})
            self.assertEqual(raised.exception.applied, "no")

    def test_a_result_that_was_not_kept_raises(self):
        db, large = self.proxied(), self.key("large")
        self.db.set(large, "x" * 20_000)
        calls = [lambda: db.script(COUNT + "GET @large", {"key": self.key(), "large": large}),
                 lambda: db.run_and_commit([op.add(self.key()), op.get(large)])]
        for total, call in enumerate(calls, 1):
            self.proxy.rule = first(is_whole, LOSE_ANSWER)
            with self.assertRaisesRegex(kahuna.ResultOmitted, "was committed") as raised:
                call()
            self.assertEqual((raised.exception.applied, self.db.get(self.key()).text), ("unknown", str(total)))
        self.proxy.rule = first(is_whole, LOSE_ANSWER)
        with self.assertRaises(kahuna.ConditionFailed) as raised:
            db.run_and_commit([op.get(large), op.add(self.key(), maximum=0)])
        self.assertEqual(raised.exception.index, 1)

    def test_the_floor_waits_for_it(self):
        db = self.proxied()
        for total, call in enumerate(self.calls(db), 1):
            self.proxy.requests.clear()
            self.proxy.rule = first(is_whole, HOLD_ANSWER)
            running = in_thread(call)
            eventually(lambda: self.stored().get("k") == str(total))
            db.set(self.key("other"), "1")
            self.assertEqual(self.proxy.requests[-1].identity["floor"], self.identities()[0]["number"])
            self.proxy.cut()
            self.assertEqual(running.result(PATIENCE), total)
            db.set(self.key("other"), "2")
            self.assertEqual(*(self.proxy.requests[-1].identity[part] for part in ("floor", "number")))
