"""Locks and an election, with fenced writes. All must be free at the end, while a client that took them is still open."""

from __future__ import annotations

import asyncio
import random
from operator import itemgetter

from clients import Client, Clients
from driver_process import Call
from http_messages import Json
from scenarios import Scenario
from scenarios.transactions import Attempt, transact
from seed import Seed, eventually, together

# The C++ library says `aborted` for a lock that is busy.
CLAIM_CODES = ("busy", "aborted", "lost")
EXPIRES_MS = 300


class Locks(Scenario):
    def __init__(self, seed: Seed, clients: Clients) -> None:
        self._seed = seed
        self._clients = clients
        self._prefix = f"{seed.prefix}locks/"
        self._election = f"{self._prefix}election"
        self._names = [f"{self._prefix}a", f"{self._prefix}b", self._election]
        self._holds: list[Json] = []
        self._claimants: dict[str, Client] = {}  # by the value of each claim
        self._tokens: dict[str, str | None] = {}  # by the value of each campaign
        self._observed: list[Json | None] = []
        self._observer: tuple[Call, asyncio.Future[None]] | None = None
        seed.quota.update({"holds": 3, "fenced writes": 1})

    async def load(self) -> None:
        await together(self._observe(), *(self._work(self._seed.dice(f"locks {worker}")) for worker in range(3)))

    async def settle(self) -> None:
        async def are_free() -> bool:
            await self._release_abandoned()
            return not await self._held()

        if not await eventually(are_free):
            self._seed.violations.append(f"locks are not free, although no program holds or wants them: {await self._held()}")
        elif self._observer:
            await self._check_observer()
        if self._observer:
            self._observer[0].cancel()
            await self._observer[1]
        for hold in sorted(self._holds, key=itemgetter("from")):
            self._seed.record("hold", **hold)
        for name in self._names:
            for change in await self._seed.changes_of(self._fenced_key(name)):
                self._seed.record("fenced", lock=name, token=int(change["value"]))

    def _fenced_key(self, name: str) -> str:
        return name.replace("/locks/", "/fenced/")

    async def _held(self) -> list[Json]:
        items: list[Json] = (await self._seed.nodes.ask("GET", f"/v1/locks?prefix={self._prefix}"))["items"]
        return items

    async def _release_abandoned(self) -> None:
        """Stands in for the TTL of a session whose client was closed, and tried only once to end it.

        Each new leader starts the TTL anew, so no session expires while leaders are killed every few seconds.
        """
        for lock in [] if self._clients.retries_after_close else await self._held():
            for holder in lock["holders"]:
                if self._claimants[holder["note"]].is_gone and "expires" not in holder:
                    await self._seed.nodes.ask("DELETE", f"/v1/locks/{lock['name']}?token={holder['token']}")

    async def _work(self, dice: random.Random) -> None:
        while await self._seed.keep_pace(dice, 0.15):
            client, name, value = self._clients.pick(dice), dice.choice(self._names), str(self._seed.new_value())
            self._claimants[value] = client
            wait_ms = dice.choice((0, 200, 800))
            if name == self._election:
                self._tokens[value] = None
                claim = self._clients.start(client, "campaign", name=name, value=value, wait_ms=wait_ms)
            else:
                expiry = {"expires_ms": EXPIRES_MS} if dice.random() < 0.25 else {}
                claim = self._clients.start(client, "lock", name=name, value=value, wait_ms=wait_ms, **expiry)
            self._clients.maybe_cancel(claim, dice)
            holding = random.Random(dice.random())
            if not (await self._clients.finish(claim, *CLAIM_CODES)).error:
                await self._hold(client, claim, holding)
            else:
                await self._release_abandoned()

    async def _hold(self, client: Client, claim: Call, dice: random.Random) -> None:
        name, token = claim.request["name"], claim.result
        hold = {"lock": name, "client": client.id, "call": claim.id, "token": int(token), "from": claim.ended, "until": 0}

        async def is_sure() -> bool:
            asked = await self._clients.finish(self._clients.start(client, "is_sure", held=claim.id))
            if asked.result:
                if not hold["until"]:
                    self._holds.append(hold)
                    self._seed.successes["holds"] += 1
                hold["until"] = asked.began
            return bool(asked.result)

        await is_sure()
        if name == self._election:
            self._tokens[claim.request["value"]] = token
            asked = await self._clients.finish(self._clients.start(self._clients.pick(dice), "leader", name=name))
            if not asked.error and await is_sure() and asked.result != {"value": claim.request["value"], "token": token}:
                self._seed.violations.append(f"{claim} was sure to lead with token {token}, while the leader was {asked.result}")
        # A holder may outlive its expiry, as a paused program does.
        await asyncio.sleep(dice.uniform(0, 2 * EXPIRES_MS / 1000 if "expires_ms" in claim.request else 0.05))
        self._seed.successes["fenced writes"] += await self._write_fenced(client, claim, dice)
        await is_sure()
        release = self._clients.start(client, "unlock", held=claim.id)
        self._clients.maybe_cancel(release, dice)
        await self._clients.finish(release, "lost")
        if dice.random() < 0.2 and await self._write_fenced(client, claim, dice) and not release.error:
            self._seed.violations.append(f"a transaction that required the lock of {claim} was committed after its release")
        if await is_sure() and not release.error:
            self._seed.violations.append(f"{claim} is still sure of its lock after the release")

    async def _write_fenced(self, client: Client, claim: Call, dice: random.Random) -> bool:
        async def body(attempt: Attempt) -> None:
            write = {"op": "set", "key": self._fenced_key(claim.request["name"]), "value": claim.result}
            await attempt.steps([{"op": "require", "held": claim.id}, write])
            attempt.end()

        call, _ = await transact(self._seed, self._clients, client, dice, body)
        return bool(call.result == "committed")

    async def _observe(self) -> None:
        async def listen(call: Call) -> None:
            while event := await call.next():
                self._observed.append(event.data)
            await self._clients.finish(call)
            if self._observed and not call.is_cancelled:
                self._seed.violations.append(f"{call} ended by itself: {call.error}")

        while not self._observer and not self._seed.violations:
            call = self._clients.start(self._clients.lasting, "observe", name=self._election)
            if await call.peek():
                self._observer = call, asyncio.ensure_future(listen(call))
            else:
                await listen(call)

    async def _check_observer(self) -> None:
        async def sees_no_leader() -> bool:
            return self._observed[-1:] == [None]

        if not await eventually(sees_no_leader):
            self._seed.violations.append(f"the observer still reports {self._observed[-1:]}, although no program leads")
        leaders = [leader for leader in self._observed if leader]
        tokens = [int(leader["token"]) for leader in leaders]
        if tokens != sorted(tokens) or any(self._tokens.get(one["value"], "") not in (None, one["token"]) for one in leaders):
            self._seed.violations.append(f"the observer reported {leaders}, and the campaigns got the tokens {self._tokens}")
