"""The lines of a watch, without gaps, through any node that answers. Watches, mirrors and elections read them."""

from __future__ import annotations

from typing import List, Sequence, Tuple

from . import errors
from ._arguments import flag
from ._core import TRANSIENT, Core
from ._local import Lane, Local
from ._requests import Answer, Foreign, Parameters, Reply, Request, parse_line
from ._throttle import Throttle
from ._transport import FOREVER, Event, Pauses, Stopped, now

Things = Sequence[Tuple[str, str]]
Lines = List[Answer]

HEARTBEAT = 2.0  # if one is asked for
USUAL_HEARTBEAT = 10.0
# Nodes send something with each heartbeat, so if one is later than this, the feed has lost its node.
LATENESS_MAX = 3.0
# A node that has only been waiting for this long may be cut off from the others. Since it may also be catching up, the next gets longer.
WAITING_FIRST, WAITING_LAST = 2.0, 300.0

KINDS = ("is", "set", "extended", "deleted", "expired", "held", "free", "current", "waiting", "reset", "finished")


class Feed:
    """Reads only while its caller does, so a slow caller costs no memory: the node closes the connection, and a new one continues.

    Besides the node's lines it returns `{"status": "broken"}` when it loses a connection. Lines after the last position then come again.
    If that line has `"is_anew": True`, a whole state comes instead.
    """

    def __init__(self, core: Core, things: Things, options: Parameters, since: str | None, has_state: bool, has_heartbeat: bool) -> None:
        self.position = since
        self.has_begun = False  # from then on only errors that need a decision are raised
        self.closed = Event()
        self.opened = 0.0  # the present connection
        self.files: tuple[object, ...] = ()  # the version of the credentials at the last try to connect
        self.arrived = 0.0  # the last lines did not arrive before this time
        self._core, self._things, self._options = core, things, options
        self._has_state = has_state
        self._is_in_state = has_state and since is None  # no position has followed the beginning of a state
        self._heartbeat = HEARTBEAT if has_heartbeat else USUAL_HEARTBEAT
        if has_heartbeat:
            self._options = {**options, "heartbeat": f"{HEARTBEAT:.0f}s"}
        self._pauses = Pauses(core.transport, self.closed)
        self._throttle = Throttle(core, things[0][1], self.closed)
        self._reply: Reply | None = None
        self._is_retry = False
        self._failure: errors.KahunaError | None = None  # is raised after the lines before it
        self._waiting_since = FOREVER
        self._waiting_max = WAITING_FIRST
        self._has_waited = False  # a node has said that it waits for the keys' partitions
        self._drained = 0.0  # there was nothing to read at this time
        self._local: Local | None = None
        self._enrol()

    def close(self) -> None:
        self.closed.set()
        self.disconnect()

    def disconnect(self) -> None:
        if reply := self._reply:
            reply.response.close()

    async def is_held_back(self) -> bool:
        """Whether a rate limit explains why the feed does not advance. Its deadlines are then put off. Raises `Stopped`."""
        # The node may be cut off all the same, and a feed with a position loses little by trying another.
        is_overdue = self.position is not None and now() >= self._waiting_since + WAITING_LAST
        return not is_overdue and await self._throttle.is_excuse()

    async def read(self, deadline: float = FOREVER) -> Lines:
        """Returns the next lines, perhaps none. Raises `Stopped` once it is closed. Nothing is lost if this is cancelled."""
        if self._failure:
            raise self._failure
        try:
            if self._reply is None:
                await self._connect(deadline)
            else:
                await self._receive(self._reply, deadline)
            lines = self._take()
        except (OSError, Foreign, *TRANSIENT) as error:
            if self._reply is None and not self.closed.is_set and not await self.is_held_back() and not self.has_begun:
                if self._has_waited and isinstance(error, errors.Unavailable) and not error.answer:
                    raise errors.Unavailable(f"the watch has not begun in time, since its keys have no leader; then {error}") from error
                raise
            if self._reply and isinstance(error, TimeoutError):
                self._core.nodes.pass_over(self._reply.node, self._reply.address)
            lines = [self._break()]
        if self.closed.is_set:
            self.disconnect()
            raise Stopped
        return lines

    def _enrol(self) -> None:
        """A feed that a forked child reads belongs to the child from then on."""
        if self._local is not (local := self._core.local):
            self._local = local
            with local.mutex:
                local.feeds.add(self)

    async def _connect(self, deadline: float) -> None:
        self._enrol()
        if self._is_retry:
            await self._pauses.take(deadline - now())
        self._is_retry, self.files = True, self._core.options.version_of_files()
        begin: Parameters = {"from": self.position, "state": flag(self._has_state or self._is_in_state)}
        request = Request("GET", "/v1/watch", KINDS, {**begin, **self._options}, repeated=self._things, read_ahead=0)
        seconds = min(self._core.options.timeout, max(deadline, self._throttle.excused_until) - now())
        if self.has_begun or self._throttle.is_limited:
            request.patience_max = self._heartbeat + LATENESS_MAX
        if self._throttle.is_limited:
            seconds = 2 * request.patience_max  # the answer begins only with the first heartbeat
        self._reply = await self._core.ask(request, seconds, Lane.WATCHES, stop=self.closed)
        self.opened = self.arrived = self._drained = self._reply.sent

    async def _receive(self, reply: Reply, deadline: float) -> None:
        response = reply.response
        if response.is_complete:
            raise ConnectionResetError("the node has ended the watch")
        if self.closed.is_set:
            raise Stopped
        was_drained, began = response.connection.is_idle(), now()
        deadline = min(deadline, self._waiting_since + self._waiting_max)
        silent_at = began + self._heartbeat + LATENESS_MAX
        while True:
            try:
                await response.read_more(max(silent_at - now(), 0.001), max(deadline, self._throttle.excused_until))
                break
            except TimeoutError:
                # A new connection would have to read again what this one has been charged for.
                if now() >= silent_at or not await self.is_held_back():
                    raise
        # Lines may have waited in buffers while the program was busy, or stood still.
        self.arrived = min(now(), began + self._heartbeat) if was_drained else self._drained
        if response.connection.is_idle():
            self._drained = now()

    def _take(self) -> Lines:
        assert self._reply
        lines: Lines = []
        try:
            for text in self._reply.response.take_lines():
                line = parse_line(text, KINDS)
                self._follow(line)
                lines.append(line)
        except (OSError, *TRANSIENT):
            self._core.nodes.pass_over(self._reply.node, self._reply.address)
            return [*lines, self._break()]
        except errors.Unauthenticated:
            # The token or certificate has run out. The next connection has a new one, or is refused.
            return [*lines, self._break()]
        except errors.KahunaError as error:
            self._failure = error
            self.disconnect()
        return lines

    def _follow(self, line: Answer) -> None:
        kind = line.get("status")
        if kind in (None, "finished"):
            raise ConnectionResetError("the node has ended the watch")
        if kind == "waiting":
            self._waiting_since, self._has_waited = min(self._waiting_since, now()), True
            return
        self._waiting_since = FOREVER
        self._throttle.advanced()
        if kind == "reset":
            self.position, self._is_in_state = None, True
        elif "position" in line:
            self.position, self._is_in_state = str(line["position"]), False
            self._pauses.reset()
            self._waiting_max = WAITING_FIRST

    def _break(self) -> Answer:
        self.disconnect()
        if now() >= self._waiting_since + self._waiting_max:
            self._waiting_max = min(2 * self._waiting_max, WAITING_LAST)
        self._reply, self._waiting_since = None, FOREVER
        return {"status": "broken", "is_anew": self._is_in_state}
