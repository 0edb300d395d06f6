"""One leader among many programs: a lock whose note is the leader's value, as in the C++ library and `kahuna-cli elect`."""

from __future__ import annotations

from typing import Callable, Iterator

from ._arguments import check_name, check_texts
from ._core import Core
from ._locks import Held
from ._requests import Request
from ._sessions import Pending
from ._watch import Watch, start_watch
from .answers import Change, Leader


class Election:
    def __init__(self, core: Core, lock: Callable[..., Pending[Held]], name: str, value: str) -> None:
        check_texts(value=value)
        self.name = check_name(name)
        self.value = value  # is shown to observers, such as the leader's address
        self._core, self._lock = core, lock

    def campaign(self, wait: float | None = None) -> Pending[Held]:
        """Waits until this program leads, or up to `wait` seconds, then raises `Busy`. Releasing the lock resigns."""
        return self._lock(self.name, wait=wait, note=self.value or None)

    async def leader(self) -> Leader | None:
        request = Request.about("GET", "locks", self.name, ("held", "free"), {})
        return Leader.among((await self._core.ask(request)).answer.get("holders", ()))

    def observe(self) -> Watch[Leader | None]:
        """Yields the present leader, or None, and then each change. A slow program may miss short terms."""
        last: list[Leader | None] = []

        def leaders(changes: list[Change]) -> Iterator[Leader | None]:
            for change in changes:
                if last != [leader := Leader.among(change.holders)]:
                    last[:] = [leader]
                    yield leader

        return start_watch(self._core, [("lock", self.name)], {}, leaders, state=True)
