"""What the scenarios of one seed share: its keys, dice, history, and the rule for when its load ends."""

from __future__ import annotations

import asyncio
import random
import time
from collections import Counter
from typing import Any, Awaitable, Callable

from http_messages import Json
from nodes import NODES, PATIENCE, Nodes

LOAD_MIN = 2.0  # seconds
AFTER_KILL_MIN = 0.5
SLOWNESS_MAX = 8


async def together(*work: Awaitable[Any]) -> list[Any]:
    """Like asyncio.gather, but a failure cancels the others."""
    tasks = [asyncio.ensure_future(one) for one in work]
    try:
        return list(await asyncio.gather(*tasks))
    finally:
        for task in tasks:
            task.cancel()


async def eventually(is_so: Callable[[], Awaitable[bool]], seconds: float = PATIENCE / 2) -> bool:
    deadline = time.monotonic() + seconds
    while not await is_so():
        if time.monotonic() > deadline:
            return False
        await asyncio.sleep(0.05)
    return True


class Seed:
    def __init__(self, name: str, number: int, nodes: Nodes) -> None:
        self.number = number
        self.nodes = nodes
        self.prefix = f"{name}/{number}/"
        self.history: list[Json] = []
        self.trace: list[str] = []
        self.violations: list[str] = []
        self.successes: Counter[str] = Counter()
        self.quota: dict[str, int] = {}  # the successes without which the seed means nothing
        self.is_load_over = False
        self.slowness = 1  # the factor of the calls' timeouts
        self._origin = time.monotonic_ns()
        self._last_value = 0

    def clock(self) -> int:
        """Microseconds since the seed began."""
        return (time.monotonic_ns() - self._origin) // 1000

    def log(self, text: str) -> None:
        self.trace.append(f"{self.clock():>9} {text}")

    def dice(self, purpose: str) -> random.Random:
        """Each worker has dice of its own, so that its choices do not depend on the timing of others."""
        return random.Random(f"{self.number} {purpose}")

    def new_value(self) -> int:
        self._last_value += 1
        return self._last_value

    def record(self, type: str, **fields: Any) -> None:
        self.history.append({"type": type, **fields})

    async def keep_pace(self, dice: random.Random, mean_pause: float) -> bool:
        """Pauses a worker. Returns whether it is to continue."""
        await asyncio.sleep(dice.uniform(0, 2 * mean_pause))
        return not self.is_load_over

    async def changes_of(self, key: str) -> list[Json]:
        """All changes of a key as the nodes tell them, oldest first."""
        items = (await self.nodes.ask("GET", f"/v1/history/{key}?limit=1000000"))["items"]
        return [{**item, "kind": item["status"], "modified": int(item["modified"])} for item in reversed(items)]

    async def kill_and_end_load(self, node_in_use: Callable[[], int]) -> None:
        """Ends the load once a node was killed during it, by this seed or another, and enough has succeeded."""
        began = time.monotonic()
        dice = self.dice("kill")
        victim, share, seconds_down = dice.choice(("leader", "in use", "any")), dice.random(), dice.uniform(0, 0.6)
        kills_before = len(self.nodes.kills)
        # A busy machine is slow, so only a load that has stopped advancing fails.
        missing_before: dict[str, str] = {}
        advanced = began
        await asyncio.sleep(dice.uniform(0.3, 1.2))
        while True:
            if self.nodes.may_kill() and len(self.nodes.kills) == kills_before:
                leader = await self.nodes.leader(share) if victim == "leader" else None
                other = node_in_use() if victim == "in use" else int(share * NODES)
                self.nodes.kill(other if leader is None else leader, seconds_down)
            kills = self.nodes.kills[kills_before:]
            missing = {what: f"{self.successes[what]} of {count}" for what, count in self.quota.items() if self.successes[what] < count}
            if self.violations or kills and not missing and time.monotonic() > max(began + LOAD_MIN, kills[0][0] + AFTER_KILL_MIN):
                break
            if missing != missing_before:
                missing_before, advanced = missing, time.monotonic()
            # A machine may be so slow that no transaction ends within its timeout. Timeouts therefore double as the load goes on.
            self.slowness = min(2 ** int((time.monotonic() - began) // (PATIENCE / 6)), SLOWNESS_MAX)
            if time.monotonic() > advanced + PATIENCE:
                self.violations.append(f"nothing more succeeded for {PATIENCE:.0f} s: {missing or 'no node was killed'}")
            await asyncio.sleep(0.1)
        for at, node in kills:
            self.trace.append(f"{int(at * 1e6) - self._origin // 1000:>9} n{node + 1} was killed")
        self.is_load_over = True
