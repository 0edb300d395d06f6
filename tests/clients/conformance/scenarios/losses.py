"""Locks that an operator releases by their tokens. Each holder must notice that, and its wait for the loss must end."""

from __future__ import annotations

from typing import Any

from clients import Clients
from driver_process import Call
from nodes import Violation
from scenarios import Scenario
from scenarios.locks import CLAIM_CODES
from seed import Seed, eventually, together
from timing import time_limit

# Twice the TTL of a session, since other seeds go on killing nodes.
NOTICED_WITHIN = time_limit(20.0)
KINDS: dict[str, tuple[str, dict[str, Any]]] = {
    "exclusive": ("lock", {}),
    "shared": ("lock", {"shared": True}),
    "timed": ("lock", {"expires_ms": 600_000}),
    "election": ("campaign", {}),
}


class Losses(Scenario):
    def __init__(self, seed: Seed, clients: Clients) -> None:
        self._seed = seed
        self._clients = clients
        self._waits: list[tuple[Call, Call]] = []  # each claim, with the wait for its loss
        seed.quota["losses"] = len(KINDS)

    async def load(self) -> None:
        await together(*map(self._lose, KINDS))

    async def settle(self) -> None:
        await together(*(self._check(claim, wait) for claim, wait in self._waits))

    def _start(self, op: str, **arguments: Any) -> Call:
        return self._clients.start(self._clients.lasting, op, **arguments)

    async def _lose(self, kind: str) -> None:
        dice, (op, options) = self._seed.dice(f"losses {kind}"), KINDS[kind]
        while await self._seed.keep_pace(dice, 0.15):
            # A claim that has failed may hold its lock until it is withdrawn, so each has another name.
            name = f"{self._seed.prefix}losses/{self._seed.new_value()}"
            claim = await self._clients.finish(self._start(op, name=name, value=kind, wait_ms=800, **options), *CLAIM_CODES)
            if not claim.error:
                self._waits.append((claim, self._start("await_loss", held=claim.id)))
                await self._seed.nodes.ask("DELETE", f"/v1/locks/{name}?token={claim.result}")
                self._seed.successes["losses"] += 1
                return

    async def _check(self, claim: Call, wait: Call) -> None:
        async def is_noticed() -> bool:
            return wait.is_over and not (await self._clients.finish(self._start("is_sure", held=claim.id))).result

        if not await eventually(is_noticed, NOTICED_WITHIN):
            raise Violation(f"{claim} has not noticed within {NOTICED_WITHIN:.0f} s that an operator has released its lock")
        await self._clients.finish(wait)
