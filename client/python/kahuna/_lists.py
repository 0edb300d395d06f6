"""Lists of keys, which are continued if they are cut off."""

from __future__ import annotations

from typing import AsyncGenerator

from . import errors
from ._core import TRANSIENT, Core
from ._requests import Parameters, Reply, Request, parse_line
from ._transport import Pauses, now
from .answers import Entry

# So much is read during the list's turn in the queue. Only longer lists keep a connection while the program works on them.
READ_AHEAD = 256 * 1024


async def list_keys(core: Core, query: Parameters, timeout: float | None) -> AsyncGenerator[Entry, None]:
    """A node closes a connection that is not read for 10 s, and nodes die. The list then goes on from its last key, as of its moment."""
    seconds, pauses = core.seconds(timeout), Pauses(core.transport)
    query = {"bucket": None, "reverse": None, "limit": None, "as_of": None, "etcd": None, **query}
    failing_since: float | None = None
    moment = None
    while True:
        request = Request("GET", "/v1/keys", ("found",), query, {"Accept": "application/x-ndjson"}, read_ahead=READ_AHEAD)
        reply = await core.ask(request, seconds if failing_since is None else failing_since + seconds - now())
        if "kahuna-as-of" in reply.response.head:
            query["as_of"] = moment = reply.response.head["kahuna-as-of"]
        try:
            while lines := await next_lines(reply, seconds):
                for line in lines:
                    answer = parse_line(line, ("found",))
                    if "status" in answer:
                        return
                    entry, failing_since = Entry.of(answer), None
                    query["before" if query["reverse"] else "after"] = entry.key
                    yield entry
                    if query["limit"] is not None:
                        query["limit"] = int(query["limit"]) - 1
                        if query["limit"] == 0:
                            return
            raise ConnectionResetError("it lacks its last line")
        except (OSError, *TRANSIENT) as broken:
            failing_since = failing_since or now()
            # A moment such as "5m" would be another one in the next request.
            is_moment_lost = not query["ephemeral"] and moment is None and not str(query["as_of"] or 0).isdigit()
            if is_moment_lost or now() >= failing_since + seconds:
                kind = errors.Overloaded if isinstance(broken, errors.Overloaded) else errors.Unavailable
                raise kind(f"the list was cut off: {broken}; read it again") from broken
            if isinstance(broken, TimeoutError):
                core.nodes.pass_over(reply.node, reply.address)
        finally:
            reply.response.close()
        await pauses.take()


async def next_lines(reply: Reply, seconds: float) -> list[bytes]:
    response = reply.response
    while not (lines := response.take_lines()) and not response.is_complete:
        await response.read_more(seconds)
    return lines
