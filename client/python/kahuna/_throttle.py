"""Tells a watch that a rate limit holds back from one that is cut off. A node sends the same lines for both."""

from __future__ import annotations

from . import errors
from ._core import TRANSIENT, Core
from ._local import Lane
from ._requests import Foreign, Parameters, Request
from ._transport import Event, now, pause_in

ASKING_MAX = 2.0
# A node pauses for up to a second before it repeats a refused request of a watch.
RESUMED_WITHIN = 2.0


class Throttle:
    """Asks all partitions for an empty list of locks. A user beyond its limit is refused at once, and is told for how long."""

    def __init__(self, core: Core, name: str, stop: Event) -> None:
        self.is_limited = False  # by the last answer
        self.excused_until = 0.0  # the watch need not advance before this time
        self._core, self._name, self._stop = core, name, stop
        self._is_served = False  # by the last answer, and the watch has not advanced since
        self._asked_again_at = 0.0

    def advanced(self) -> None:
        self.is_limited = self._is_served = False

    async def is_excuse(self) -> bool:
        """Whether the watch deserves more time. Raises `Stopped`."""
        if self._core.options.has_user and now() >= max(self.excused_until, self._asked_again_at):
            await self._ask()
            self._asked_again_at = now() + RESUMED_WITHIN / 2
        return now() < self.excused_until

    async def _ask(self) -> None:
        query: Parameters = {"prefix": f"{self._name}\U0010ffff", "limit": 1}
        request = Request("GET", "/v1/locks", ("found",), query, is_over_if_overloaded=True)
        self.is_limited = False
        try:
            await self._core.ask(request, ASKING_MAX, Lane.WATCHES, stop=self._stop)
        except (Foreign, *TRANSIENT) as error:
            if isinstance(error, errors.Overloaded) and (pause := pause_in(str(error))):
                self.is_limited, self._is_served, self.excused_until = True, False, now() + pause + RESUMED_WITHIN
            return
        except errors.KahunaError:
            pass  # a node checks the limit before the rights
        # The user's pause may have ended just now, which is an excuse only once.
        if not self._is_served:
            self._is_served, self.excused_until = True, now() + RESUMED_WITHIN
