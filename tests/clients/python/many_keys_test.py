"""Reading many keys, and deleting those of a prefix."""

import kahuna
from kahuna import op
from scripted_proxy import LOSE_ANSWER, Answer, always, first, refusal
from support import Case, in_loop


def is_transaction(request):
    return request.target.startswith("/v1/transaction")


class ManyKeys(Case):
    def fill(self, count, **space):
        keys = [self.key(f"{number % 7}/{number}") for number in range(count)]
        self.db.run_and_commit([op.set(key, key, **space) for key in keys])
        return keys

    def test_they_are_read_in_the_given_order(self):
        a, b = self.fill(2)
        self.assertEqual(self.db.get_many(iter([b, self.key("absent"), a, b])), [self.db.get(b), None, self.db.get(a), self.db.get(b)])
        self.assertEqual((self.db.get_many([]), self.db.get_many([a], ephemeral=True)), ([], [None]))
        self.assertRaisesRegex(TypeError, "call get", self.db.get_many, a)

    def test_a_read_whose_answer_is_lost_is_repeated(self):
        keys = self.fill(600)
        self.proxy.rule = first(is_transaction, LOSE_ANSWER)
        self.assertEqual([entry.text for entry in self.proxied().get_many(keys)], keys)
        self.proxy.rule = always(is_transaction, Answer(502))
        with self.assertRaises(kahuna.Unavailable) as raised:
            self.proxied().get_many(keys, timeout=0.3)
        self.assertEqual(raised.exception.applied, "no")

    def test_a_prefix_is_deleted(self):
        self.fill(450)
        self.db.set(self.key("\udcff"), "its name is not UTF-8")
        self.db.set(f"{self.prefix}-neighbour", "1")
        self.proxy.rule = first(is_transaction, LOSE_ANSWER)
        self.assertEqual([self.proxied().delete_by_prefix(self.key("")) for _ in range(2)], [451, 0])
        self.assertEqual([entry.text for entry in self.db.list(prefix=self.prefix)], ["1"])

    def test_a_missing_prefix_deletes_nothing(self):
        db = self.proxied()
        for prefix in None, "":
            self.assertRaisesRegex(kahuna.InvalidArgument, "every key", db.delete_by_prefix, prefix)
        self.assertRaises(TypeError, db.delete_by_prefix, b"")
        self.assertEqual(self.proxy.requests, [])

    def test_a_deletion_that_stops_midway_says_so(self):
        self.fill(250)
        self.proxy.rule = first(is_transaction, None, refusal(403, "permission_denied"))
        with self.assertRaisesRegex(kahuna.PermissionDenied, "^200 keys were deleted, then: .*repeat the call") as raised:
            self.proxied().delete_by_prefix(self.key(""))
        self.assertEqual((raised.exception.applied, len(self.stored())), ("unknown", 50))

    @in_loop
    async def test_asyncio_has_both_calls(self):
        (key,) = self.fill(1, ephemeral=True)
        self.fill(1)
        async with self.aio() as db:
            self.assertEqual(await db.delete_by_prefix(self.key(""), ephemeral=True), 1)
            self.assertEqual([bool(*await db.get_many([key], ephemeral=one)) for one in (True, False)], [False, True])
