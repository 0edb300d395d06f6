"""Sets, conditional sets, deletes, gets and adds, many of them at once."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import Any

from clients import Client, Clients
from http_messages import Json
from scenarios import Scenario
from seed import Seed, together

CONDITIONS = ("if_absent", "if_present", "if_value", "if_revision")


@dataclass
class Write:
    """An acknowledged change of a register."""

    client: Client
    began: int
    ended: int
    modified: int


def record_register(seed: Seed, request: Json, began: int, ended: int, is_known: bool, result: Json | None) -> None:
    """Records a set, delete or get that may have been applied. `request` and `result` are as in the line protocol."""
    condition = next((name for name in CONDITIONS if name in request), "none")
    is_get = request["op"] == "get"
    revision = result and result.get("revision")
    seed.record(
        "register",
        key=request["key"],
        op=request["op"],
        condition=condition,
        expected=int(request.get(condition, 0)),
        value=int(((result or {}) if is_get else request).get("value", 0)),
        began=began,
        ended=ended,
        is_known=is_known,
        is_done=result is not None and (is_get or result["done"]),
        revision=-1 if revision is None else revision,
        note=f"call {request['id']}",
    )


async def record_final_register(seed: Seed, key: str) -> None:
    began = seed.clock()
    answer = await seed.nodes.ask("GET", f"/v1/keys/{key}")
    request = {"id": "of the runner", "op": "get", "key": key}
    record_register(seed, request, began, seed.clock(), True, answer if "value" in answer else None)


async def record_final_counter(seed: Seed, key: str) -> None:
    seed.record("counter", key=key, last=int((await seed.nodes.ask("GET", f"/v1/keys/{key}")).get("value", 0)))


class Keys(Scenario):
    def __init__(self, seed: Seed, clients: Clients) -> None:
        self._seed = seed
        self._clients = clients
        self.bucket = f"{seed.prefix}watched/registers"
        self.keys = [f"{self.bucket}/{name}" for name in "abc"]
        self.writes: list[Write] = []
        self.counter = f"{seed.prefix}counter"
        self._seen: dict[str, Json] = {key: {"value": "0", "revision": 0} for key in self.keys}
        seed.quota.update({"writes": 15, "gets": 5, "adds": 5})

    async def load(self) -> None:
        await together(*(self._work(self._seed.dice(f"keys {worker}")) for worker in range(6)))

    async def settle(self) -> None:
        await together(record_final_counter(self._seed, self.counter), *(record_final_register(self._seed, key) for key in self.keys))

    async def set(self, client: Client, dice: random.Random) -> None:
        await self._use_register(client, dice, "set", key=dice.choice(self.keys), value=str(self._seed.new_value()))

    async def _work(self, dice: random.Random) -> None:
        while await self._seed.keep_pace(dice, 0.15):
            client = self._clients.pick(dice)
            count = dice.choices((1, 3, 12), (16, 3, 1))[0]
            await together(*(self._call(client, random.Random(dice.random())) for _ in range(count)))

    async def _call(self, client: Client, dice: random.Random) -> None:
        op = dice.choices(("set", "conditional set", "delete", "get", "add"), (7, 4, 2, 4, 4))[0]
        key = dice.choice(self.keys)
        if op == "add":
            await self._add(client, dice)
        elif op == "set":
            await self.set(client, dice)
        elif op == "conditional set":
            condition = dice.choice(CONDITIONS)
            expected = self._seen[key].get(condition[3:], True)
            await self._use_register(client, dice, "set", key=key, value=str(self._seed.new_value()), **{condition: expected})
        else:
            await self._use_register(client, dice, op, key=key)

    async def _use_register(self, client: Client, dice: random.Random, op: str, **arguments: Any) -> None:
        call = self._clients.start(client, op, **arguments)
        self._clients.maybe_cancel(call, dice)
        await self._clients.finish(call)
        if not call.is_not_applied:
            record_register(self._seed, call.request, call.began, call.ended, not call.error, call.result)
        if call.error:
            return
        if op == "get":
            self._seed.successes["gets"] += 1
        elif not call.result["done"]:
            self._seed.successes["refusals"] += 1
        else:
            self._seed.successes["writes"] += 1
            self.writes.append(Write(client, call.began, call.ended, int(call.result["modified"])))
            if op == "set":
                self._seen[arguments["key"]] = {"value": arguments["value"], "revision": call.result["revision"]}

    async def _add(self, client: Client, dice: random.Random) -> None:
        call = self._clients.start(client, "add", key=self.counter)
        self._clients.maybe_cancel(call, dice)
        await self._clients.finish(call)
        if not call.is_not_applied:
            self._seed.record("add", key=self.counter, began=call.began, ended=call.ended, number=call.result)
        self._seed.successes["adds"] += not call.error
