"""The scenarios. Those of a seed run at the same time, on the same clients."""


class Scenario:
    async def load(self) -> None:
        """Works under faults until the seed's load is over, and its calls have ended."""

    async def settle(self) -> None:
        """Runs after all loads, without faults and with the clients still open. Completes the history."""
