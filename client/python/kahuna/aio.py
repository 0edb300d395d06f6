"""The client for asyncio programs.

    async with kahuna.aio.connect("http://127.0.0.1:4871") as db:
        await db.set("config/limit", "10")
"""

from __future__ import annotations

from types import TracebackType
from typing import Iterable

from ._asyncio import AsyncioTransport
from ._client import AsyncClient
from ._credentials import Path
from ._election import Election
from ._locks import Held
from ._mirror import Mirror
from ._nodes import make_options
from ._own_session import Kept
from ._sessions import Session
from ._transaction import AsyncTransaction as Transaction
from ._watch import Watch


class Client(AsyncClient):
    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        await self.close()


def connect(
    endpoints: str | Iterable[str] = "http://127.0.0.1:4871",
    *,
    user: str | None = None,
    password: str | None = None,
    password_file: Path | None = None,
    ca: Path | None = None,
    cert: Path | tuple[Path, Path] | None = None,
    timeout: float = 5.0,
    discover: bool = True,
) -> Client:
    """See `kahuna.connect`. Nothing is sent before the first request."""
    return Client(AsyncioTransport(), make_options(endpoints, user, password, password_file, ca, cert, timeout, discover))


__all__ = ["Client", "Election", "Held", "Kept", "Mirror", "Session", "Transaction", "Watch", "connect"]
