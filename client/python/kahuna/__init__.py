"""The client for Kahuna.

    db = kahuna.connect("http://127.0.0.1:4871")
    db.set("config/limit", "10")

`kahuna.aio` has the same for asyncio.
"""

from . import op
from ._blocking import Client, connect
from ._blocking_parts import BlockingElection as Election
from ._blocking_parts import BlockingHeld as Held
from ._blocking_parts import BlockingKept as Kept
from ._blocking_parts import BlockingSession as Session
from ._blocking_parts import BlockingWatch as Watch
from ._blocking_parts import Transaction
from ._mirror import BlockingMirror as Mirror
from .answers import Change, Entry, Leader, LockState, SessionState, Written
from .errors import (
    Aborted,
    Busy,
    ConditionFailed,
    DataCorrupted,
    HistoryCollected,
    InvalidArgument,
    InvalidScript,
    KahunaError,
    Lost,
    Overloaded,
    PermissionDenied,
    ReadOnly,
    RequestTimeout,
    ResultOmitted,
    RolledBack,
    ScriptError,
    ScriptFailed,
    ScriptThrown,
    Unauthenticated,
    Unavailable,
)

__all__ = [
    "Aborted",
    "Busy",
    "Change",
    "Client",
    "ConditionFailed",
    "DataCorrupted",
    "Election",
    "Entry",
    "Held",
    "HistoryCollected",
    "InvalidArgument",
    "InvalidScript",
    "KahunaError",
    "Kept",
    "Leader",
    "LockState",
    "Lost",
    "Mirror",
    "Overloaded",
    "PermissionDenied",
    "ReadOnly",
    "RequestTimeout",
    "ResultOmitted",
    "RolledBack",
    "ScriptError",
    "ScriptFailed",
    "ScriptThrown",
    "Session",
    "SessionState",
    "Transaction",
    "Unauthenticated",
    "Unavailable",
    "Watch",
    "Written",
    "connect",
    "op",
]
