"""Transactions that append to lists. The runner is their body: the driver only makes the calls that it is told to."""

from __future__ import annotations

import contextlib
import random
from typing import Any, Awaitable, Callable

from clients import Client, Clients
from driver_process import Call
from http_messages import Json
from scenarios import Scenario
from seed import Seed, together

ENDING_CODES = ("aborted", "lost")


class AttemptEnded(Exception):
    """A step has failed, and with it this run of the body."""


class Attempt:
    """One run of a transaction's body."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self.reads: dict[str, list[int]] = {}
        self.appends: dict[str, list[int]] = {}
        self.has_returned = False
        self.objection: str | None = None  # why it must not be committed

    async def steps(self, steps: list[Json], catches: bool = False) -> list[Any]:
        """Makes these calls at once. A body that `catches` swallows their error, and returns."""
        self._call.tell(steps=steps, then="catch" if catches else "report")
        event = await self._call.peek()
        if event is None or event.name == "attempt":
            raise AttemptEnded
        await self._call.next()
        if event.name == "caught":
            self.objection = f"its body swallowed {event.data}"
            self.end()
            raise AttemptEnded
        results: list[Any] = event.data
        return results

    def end(self, unawaited_sets: list[Json] = []) -> None:
        self.has_returned = True
        self._call.tell(steps=unawaited_sets, then="return")

    def fail(self) -> None:
        self.objection = "its body raised an exception"
        self._call.tell(steps=[], then="raise")


async def transact(
    seed: Seed, clients: Clients, client: Client, dice: random.Random, body: Callable[[Attempt], Awaitable[None]]
) -> tuple[Call, list[Attempt]]:
    call = clients.start(client, "transaction", locking=dice.choice(("pessimistic", "optimistic")), timeout_ms=clients.timeout_ms)
    clients.maybe_cancel(call, dice)
    attempts: list[Attempt] = []
    while await call.next():
        attempts.append(Attempt(call))
        with contextlib.suppress(AttemptEnded):
            await body(attempts[-1])
    await clients.finish(call, *ENDING_CODES)
    if call.result == "committed" and attempts[-1].objection:
        seed.violations.append(f"{call} was committed, although {attempts[-1].objection}")
    if call.error and not call.is_cancelled and not call.is_not_applied and not (attempts and attempts[-1].has_returned):
        seed.violations.append(f"{call} has an unknown outcome, although it never came to its commit: {call.error}")
    return call, attempts


def list_in(entry: Json | None) -> list[int]:
    return [int(word) for word in entry["value"].split()] if entry else []


async def record_final_lists(seed: Seed, *prefixes: str) -> None:
    """One consistent read, since a commit with an unknown outcome may still be under way."""
    for entry in (await seed.nodes.ask("GET", f"/v1/keys?prefix={seed.prefix}&as_of=now"))["items"]:
        if entry["key"].startswith(prefixes) and not entry["key"].endswith("/end"):
            values = list_in(entry)
            seed.record("list", key=entry["key"], values=values)
            if len(set(values)) < len(values):
                seed.violations.append(f"a transaction was applied twice: {entry['key']} holds {values}")


class Transactions(Scenario):
    def __init__(self, seed: Seed, clients: Clients) -> None:
        self._seed = seed
        self._clients = clients
        self.buckets = [f"{seed.prefix}watched/lists-{number}" for number in range(2)]
        self.keys = [f"{bucket}/{name}" for bucket in self.buckets for name in "abc"]
        self._fresh = f"{seed.prefix}fresh-"
        seed.quota["commits"] = 5

    async def load(self) -> None:
        await together(*(self._work(self._seed.dice(f"transactions {worker}")) for worker in range(4)))

    async def settle(self) -> None:
        await record_final_lists(self._seed, self._fresh, *self.buckets)

    async def _work(self, dice: random.Random) -> None:
        while await self._seed.keep_pace(dice, 0.2):
            plan = dice.random()
            call, attempts = await transact(
                self._seed, self._clients, self._clients.pick(dice), dice, lambda attempt: self._body(attempt, random.Random(plan))
            )
            for number, attempt in enumerate(attempts, 1):
                # A body runs again only if nothing was committed.
                outcome = "aborted"
                if attempt is attempts[-1] and attempt.has_returned and not call.is_not_applied:
                    outcome = "committed" if call.result == "committed" else "unknown"
                self._seed.successes["commits"] += outcome == "committed"
                self._seed.record(
                    "transaction",
                    began=call.began,
                    ended=call.ended,
                    outcome=outcome,
                    reads=attempt.reads,
                    appends=attempt.appends,
                    note=f"(call {call.id}, run {number} of {len(attempts)})",
                )

    async def _body(self, attempt: Attempt, dice: random.Random) -> None:
        catches = dice.random() < 0.25
        reading = dice.choices(("gets", "bucket", "nothing"), (5, 3, 2))[0]
        if reading == "nothing":
            # The first calls of the transaction are writes.
            keys = [f"{self._fresh}{number}/{self._seed.new_value()}" for number in range(dice.randint(2, 3))]
        else:
            await self._read(attempt, dice, reading == "bucket", catches)
            keys = dice.sample(sorted(attempt.reads), dice.choice((0, 1, 2, 2, 2)))
        lists = {}
        for key in keys:
            attempt.appends[key] = [self._seed.new_value()]
            lists[key] = attempt.reads.get(key, []) + attempt.appends[key]
        sets = [{"op": "set", "key": key, "value": " ".join(map(str, values))} for key, values in lists.items()]
        ending = dice.choices(("return", "do not await", "read back", "raise"), (4, 3, 2, 1))[0]
        if ending == "do not await" or not sets:
            return attempt.end(sets)
        await attempt.steps(sets, catches)
        if ending == "read back":
            step = dice.choice(({"op": "get", "key": keys[0]}, {"op": "list", "bucket": keys[0].rpartition("/")[0]}))
            [found] = await attempt.steps([step], catches)
            entry = found if step["op"] == "get" else next((one for one in found if one["key"] == keys[0]), None)
            if list_in(entry) != lists[keys[0]]:
                self._seed.violations.append(f"a transaction set {keys[0]} to {lists[keys[0]]}, and then read {entry}")
        attempt.fail() if ending == "raise" else attempt.end()

    async def _read(self, attempt: Attempt, dice: random.Random, has_bucket: bool, catches: bool) -> None:
        bucket = dice.choice(self.buckets)
        listed = [key for key in self.keys if has_bucket and key.startswith(bucket)]
        keys = dice.sample([key for key in self.keys if key not in listed], 1 if has_bucket else dice.randint(2, 3))
        steps = [{"op": "get", "key": key} for key in keys] + [{"op": "list", "bucket": bucket}] * has_bucket
        results = await attempt.steps(steps, catches)
        entries = {**dict.fromkeys(listed), **dict(zip(keys, results))}
        if has_bucket:
            entries.update({entry["key"]: entry for entry in results[-1]})
        attempt.reads = {key: list_in(entry) for key, entry in entries.items()}
