"""Scripts and lists of operations, on the lists of the other transactions and on the counter of the adds."""

from __future__ import annotations

import random
from typing import Any

from clients import Clients
from driver_process import Call
from http_messages import Json
from scenarios import Scenario
from scenarios.keys import Keys
from scenarios.transactions import Transactions, list_in
from seed import Seed, together

Lists = dict[str, list[int]]

# The last statements of scripts that must not commit, by the code of their error.
FAILURES = {"thrown": "THROW 'on purpose'", "rolled_back": "ROLLBACK", "invalid_argument": "RETURN 1 / 0"}
COUNT = "LET n = GET @counter IF is_null(n) THEN LET n = 1 ELSE LET n = n + 1 END SET @counter n"


class OneRequest(Scenario):
    def __init__(self, seed: Seed, clients: Clients, keys: Keys, lists: Transactions) -> None:
        self._seed = seed
        self._clients = clients
        self._counter = keys.counter
        self._lists = lists
        seed.quota.update({"scripts": 3, "lists of operations": 2})

    async def load(self) -> None:
        async def repeat(once: Any, worker: int) -> None:
            dice = self._seed.dice(f"one request {worker}")
            while await self._seed.keep_pace(dice, 0.15):
                await once(random.Random(dice.random()))

        await together(*(repeat(once, worker) for worker, once in enumerate([self._script, self._operations] * 2)))

    async def _script(self, dice: random.Random) -> None:
        """Its appends have no condition, so a script that is applied twice leaves a value twice."""
        # A script that reads a bucket takes locks, and the others need not.
        bucket = dice.choice(self._lists.buckets) if dice.random() < 0.3 else None
        keys = [key for key in self._lists.keys if key.startswith(bucket)] if bucket else dice.sample(self._lists.keys, dice.randint(1, 3))
        appends = {key: [self._seed.new_value()] for key in dice.sample(keys, min(len(keys), dice.choice((0, 1, 1, 2, 2))))}
        counts = bool(appends) and dice.random() < 0.5
        failure = dice.choice([*FAILURES]) if dice.random() < 0.2 else None

        parameters = {"counter": self._counter, "bucket": bucket or ""}
        lines = ["LET listed = GET BY BUCKET @bucket" if bucket else "LET listed = null", COUNT if counts else "LET n = null"]
        for i, key in enumerate(keys):
            parameters[f"key{i}"] = key
            lines.append(f"LET list{i} = GET @key{i}")
            if key in appends:
                value = appends[key][0]
                lines.append(f"IF is_null(list{i}) THEN SET @key{i} {value} ELSE SET @key{i} concat(list{i}, ' {value}') END")
        lines.append(FAILURES[failure] if failure else f"RETURN [n, listed, {', '.join(f'list{i}' for i in range(len(keys)))}]")

        call = await self._call(dice, "script", failure, text="\n".join(lines), parameters=parameters)
        if failure or call.error:
            return self._record(call, {}, appends, counts, None, is_doomed=bool(failure))
        number, listed, *values = call.result
        if bucket and listed != [value for value in values if value is not None]:
            self._seed.violations.append(f"{call} read other values by bucket than by key: {call.result}")
        reads = {key: [int(word) for word in (value or "").split()] for key, value in zip(keys, values)}
        self._record(call, reads, appends, counts, number)
        self._seed.successes["scripts"] += bool(appends)

    async def _operations(self, dice: random.Random) -> None:
        """Reads lists in one request, and appends in another if they have not changed. A repetition that ran again would be refused."""
        keys = dice.sample(self._lists.keys, dice.randint(2, 3))
        call = await self._call(dice, "run_and_commit", None, steps=[{"op": "get", "key": key} for key in keys])
        if call.error:
            return
        seen = dict(zip(keys, call.result))
        self._record(call, {key: list_in(entry) for key, entry in seen.items()}, {}, False, None)

        read, *changed = keys
        appends = {key: [self._seed.new_value()] for key in changed}
        steps: list[Json] = [{"op": "get", "key": read}, {"op": "add", "key": self._counter, "by": 1, "min": 1}]
        for key in changed:
            condition = {"if_value": seen[key]["value"]} if seen[key] else {"if_absent": True}
            steps.append({"op": "set", "key": key, "value": " ".join(map(str, list_in(seen[key]) + appends[key])), **condition})
        overdraws = dice.random() < 0.15
        if overdraws:
            steps.append({"op": "add", "key": self._counter, "by": -10**9, "min": 0})
        call = await self._call(dice, "run_and_commit", "condition_failed", steps=steps)
        if overdraws or call.error:
            return self._record(call, {}, appends, True, None, is_doomed=overdraws)
        self._record(call, {read: list_in(call.result[0]), **{key: list_in(seen[key]) for key in changed}}, appends, True, call.result[1])
        self._seed.successes["lists of operations"] += 1

    async def _call(self, dice: random.Random, op: str, own_code: str | None, **arguments: Any) -> Call:
        call = self._clients.start(self._clients.pick(dice), op, **arguments)
        self._clients.maybe_cancel(call, dice)
        await self._clients.finish(call, "aborted", *([own_code] if own_code else []))
        if call.error and call.error["code"] in ("aborted", own_code) and not call.is_not_applied:
            self._seed.violations.append(f"{call} has an unknown outcome, although a node has told its end: {call.error}")
        return call

    def _record(self, call: Call, reads: Lists, appends: Lists, counts: bool, number: int | None, is_doomed: bool = False) -> None:
        if is_doomed and not call.error:
            self._seed.violations.append(f"{call} returned normally, although it cannot commit")
        outcome = "aborted" if is_doomed or call.is_not_applied else "unknown" if call.error else "committed"
        times = {"began": call.began, "ended": call.ended}
        self._seed.record("transaction", **times, outcome=outcome, reads=reads, appends=appends, note=f"(call {call.id})")
        if counts and outcome != "aborted":
            self._seed.record("add", key=self._counter, **times, number=number)
