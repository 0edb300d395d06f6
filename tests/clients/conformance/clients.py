"""The clients of one seed, which live in a driver and reach the nodes through a proxy."""

from __future__ import annotations

import asyncio
import random
from dataclasses import dataclass
from typing import Any

from driver_process import Call, Driver
from nodes import Violation
from proxy import Proxy
from seed import Seed

CANCELLED_SHARE = 0.08


@dataclass
class Client:
    id: int
    is_closed: bool = False  # from the call of close() on
    is_gone: bool = False  # from its end on


class Clients:
    """One client lives to the end, so that what it fails to release stays visible. The other is closed and made anew."""

    lasting: Client
    _passing: Client

    def __init__(self, seed: Seed, driver: Driver, proxy: Proxy) -> None:
        self._seed = seed
        self._driver = driver
        self._proxy = proxy
        self._dice = seed.dice("clients")
        self._timeout_ms = self._dice.choice((1000, 2000))
        self.has_mirror: bool = driver.abilities["has_mirror"]
        self.retries_after_close: bool = driver.abilities["retries_after_close"]

    @property
    def timeout_ms(self) -> int:
        """For new clients and transactions."""
        return self._timeout_ms * self._seed.slowness

    async def open(self) -> None:
        self.lasting, self._passing = await self._connect(), await self._connect()

    def pick(self, dice: random.Random) -> Client:
        return dice.choice((self.lasting, self._passing))

    def start(self, client: Client, op: str, **arguments: Any) -> Call:
        return self._driver.start(op, client=client.id, **arguments)

    def maybe_cancel(self, call: Call, dice: random.Random) -> None:
        # Both are drawn for every driver, so that a seed gives all drivers the same calls.
        is_chosen, seconds = dice.random() < CANCELLED_SHARE, dice.choice((0.003, 0.03, 0.2)) * dice.random()
        if is_chosen and call.request["op"] in self._driver.abilities["cancels"]:
            asyncio.get_running_loop().call_later(seconds, call.cancel)

    async def finish(self, call: Call, *other_codes: str) -> Call:
        """Waits for the call, and reports an end that no fault explains."""
        await call.end()
        expected = (*self._proxy.error_codes, *other_codes, *(["cancelled"] if call.is_cancelled else []))
        if call.error and call.error["code"] not in expected:
            self._seed.violations.append(f"{call} failed with an error that no fault explains: {call.error}")
        if call.is_cancel_taken and not call.error:
            self._seed.violations.append(f"{call} continued after it was cancelled")
        return call

    async def replace_often(self) -> None:
        """Closes a client with whatever it is doing."""
        while await self._seed.keep_pace(self._dice, 0.9):
            old, self._passing = self._passing, await self._connect()
            await self._close(old)

    async def close(self) -> None:
        await self._close(self._passing)
        await self._close(self.lasting)

    async def _close(self, client: Client) -> None:
        client.is_closed = True
        await self.finish(self.start(client, "close"))
        client.is_gone = True

    async def _connect(self) -> Client:
        while True:
            # A client that gets one address has to learn the others.
            addresses = self._dice.sample(self._proxy.addresses, self._dice.choice((1, 3, 3)))
            call = await self.finish(self._driver.start("connect", addresses=addresses, timeout_ms=self.timeout_ms))
            if not call.error:
                return Client(call.id)
            if call.error["code"] not in self._proxy.error_codes:
                raise Violation("no client can be made")
