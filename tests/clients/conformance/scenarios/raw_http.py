"""What a node promises about repeated requests, whichever client sends them. This needs no driver, and is its own faulty proxy."""

from __future__ import annotations

import random
import secrets
import time
from typing import Any

from http_messages import Json, Message
from nodes import NODES
from scenarios import Scenario
from scenarios.keys import record_final_counter, record_final_register, record_register
from scenarios.one_request import COUNT
from scenarios.transactions import record_final_lists
from seed import Seed, together


def is_not_applied(answer: Message | None) -> bool:
    return answer is not None and answer.json().get("applied") == "no"


def status_of(answer: Message | None) -> str:
    return str(answer.json()["status"]) if answer else "error"


class Identity:
    """One number of a client, for all tries."""

    def __init__(self) -> None:
        # Not from the seed's dice: the nodes would recognize the requests of a seed that is run twice.
        self._text = f"client={secrets.token_hex(8)}, number=1, since={time.time_ns() // 1_000_000}"
        self._tries = 0

    def fields(self, is_retry: bool = True) -> dict[str, str]:
        self._tries += 1
        return {"Kahuna-Request": f"{self._text}, try={self._tries if is_retry else 1}"}


class RawHttp(Scenario):
    def __init__(self, seed: Seed) -> None:
        self._seed = seed
        self._registers = [f"{seed.prefix}registers/{name}" for name in "ab"]
        self._counter = f"{seed.prefix}counter"
        self._fresh = f"{seed.prefix}fresh-"
        self.node_in_use = 0
        seed.quota.update({"reused strings": 4, "reused numbers": 4, "repeated transactions": 4})

    async def load(self) -> None:
        async def repeat(once: Any) -> None:
            dice = self._seed.dice(once.__name__)
            while await self._seed.keep_pace(dice, 0.08):
                await once(dice)

        await together(repeat(self._reuse_string), repeat(self._reuse_number), repeat(self._repeat_transaction))

    async def settle(self) -> None:
        await record_final_lists(self._seed, self._fresh)
        await record_final_counter(self._seed, self._counter)
        await together(*(record_final_register(self._seed, key) for key in self._registers))

    def _node(self, dice: random.Random) -> int:
        self.node_in_use = dice.randrange(NODES)
        return self.node_in_use

    async def _post(self, dice: random.Random, body: Json, fields: dict[str, str] = {}) -> Message | None:
        self._seed.log(f"> {body} {fields}")
        answer = await self._seed.nodes.post(self._node(dice), "/v1/script" if "script" in body else "/v1/transaction", body, fields)
        self._seed.log(f"< {answer and answer.json()}")
        return answer

    def _fresh_set(self, dice: random.Random) -> Json:
        value = self._seed.new_value()
        return {"op": "set", "key": f"{self._fresh}{dice.randrange(2)}/{value}", "value": str(value)}

    def _record(self, began: int, outcome: str, *sets: Json) -> None:
        appends = {one["key"]: [int(one["value"])] for one in sets}
        self._seed.record("transaction", began=began, ended=self._seed.clock(), outcome=outcome, reads={}, appends=appends, note="")

    def _record_answer(self, began: int, answer: Message | None, *sets: Json) -> None:
        self._record(began, "committed" if status_of(answer) == "committed" else "aborted" if is_not_applied(answer) else "unknown", *sets)

    async def _reuse_string(self, dice: random.Random) -> None:
        """Sends two different steps with one transaction string. Only a step that was answered as done may count, and it must."""
        began = self._seed.clock()
        opening, first, second = (self._fresh_set(dice) for _ in range(3))
        locking, commits = dice.choice(("pessimistic", "optimistic")), dice.random() < 0.5
        opened = await self._post(dice, {"operations": [opening], "commit": False, "locking": locking})
        if not opened or status_of(opened) != "open":
            return self._record(began, "aborted", opening)
        step = {"transaction": opened.json()["transaction"], "operations": [first], "commit": False}
        answer = await self._post(dice, step)
        if not answer or status_of(answer) != "open":
            return self._record(began, "aborted", opening, first)
        again = await self._post(dice, step)
        if again and status_of(again) == "open" and again.json()["results"] != answer.json()["results"]:
            self._seed.violations.append(f"the step {step} got {answer.json()}, and its repetition {again.json()}")
        other = await self._post(dice, {**step, "operations": [second], "commit": commits})
        self._seed.successes["reused strings"] += other is not None and other.status in (200, 400)
        if status_of(other) == "committed":
            return self._record(began, "committed", opening, first, second)
        if other and status_of(other) == "open":
            commit = await self._post(dice, {"transaction": other.json()["transaction"], "operations": []})
            return self._record_answer(began, commit, opening, first, second)
        # The second step is never applied, whatever became of its request.
        self._record(began, "aborted", second)
        commit = await self._post(dice, {"transaction": answer.json()["transaction"], "operations": []})
        self._record_answer(began, commit, opening, first)

    async def _reuse_number(self, dice: random.Random) -> None:
        """Sends two different writes under one number. The second is refused, or treated as new."""
        identity = Identity()
        answers = []
        for op in ("set", dice.choice(("set", "set", "delete"))):
            value = str(self._seed.new_value())
            request = {"id": value, "op": op, "key": dice.choice(self._registers), "value": value}
            method, body, fields = *(("PUT", value) if op == "set" else ("DELETE", "")), identity.fields(dice.random() < 0.5)
            began = self._seed.clock()
            answer = await self._seed.nodes.send(self._node(dice), method, f"/v1/keys/{request['key']}", body, fields)
            self._seed.log(f"{request} {fields}: {answer and answer.json()}")
            answers.append(answer)
            if not is_not_applied(answer):
                result = {**answer.json(), "done": answer.status == 200} if answer and status_of(answer) != "error" else None
                record_register(self._seed, request, began, self._seed.clock(), result is not None, result)
        self._seed.successes["reused numbers"] += all(answer and answer.status < 500 for answer in answers)
        await record_final_register(self._seed, request["key"])

    async def _repeat_transaction(self, dice: random.Random) -> None:
        """Sends a list of operations or a script several times, and then another under its number."""
        identity = Identity()
        for tries in (3, 1):
            began = self._seed.clock()
            write = self._fresh_set(dice)
            body: Json = {"operations": [{"op": "add", "key": self._counter, "value": "1"}, write]}
            if is_script := dice.random() < 0.5:
                parameters = {"counter": self._counter, "key": write["key"], "value": write["value"]}
                body = {"script": f"{COUNT} SET @key @value RETURN n", "parameters": parameters}
            sendings = [self._post(random.Random(dice.random()), body, identity.fields()) for _ in range(tries)]
            answers = await together(*sendings) if dice.random() < 0.5 else [await sending for sending in sendings]
            final = [answer.json() for answer in answers if answer and answer.status in (200, 409)]
            commits = [answer for answer in final if answer["status"] == "committed"]
            if commits and any(answer != commits[0] for answer in final):
                self._seed.violations.append(f"the repetitions of {body} got different answers: {final}")
            outcome = "committed" if commits else "aborted" if final or all(map(is_not_applied, answers)) else "unknown"
            self._record(began, outcome, write)
            if outcome != "aborted":
                number = int(commits[0]["result"] if is_script else commits[0]["results"][0]["value"]) if commits else None
                self._seed.record("add", key=self._counter, began=began, ended=self._seed.clock(), number=number)
            self._seed.successes["repeated transactions"] += len(commits) > 1
