"""The client's results."""

from __future__ import annotations

import base64
import json
from dataclasses import dataclass, replace
from typing import Any, Mapping, Sequence


def _bytes_in(answer: Mapping[str, Any], name: str) -> bytes | None:
    if f"{name}_base64" in answer:
        return base64.b64decode(answer[f"{name}_base64"])
    return answer[name].encode() if name in answer else None


def text_in(answer: Mapping[str, Any], name: str) -> str:
    return (_bytes_in(answer, name) or b"").decode(errors="surrogateescape")


def _seconds_in(answer: Mapping[str, Any], name: str) -> float | None:
    return answer[name] / 1000 if answer.get(name) else None


@dataclass(frozen=True)
class Entry:
    """A key with its value."""

    key: str
    value: bytes
    revision: int
    modified: int  # the commit timestamp: greater than those of all earlier changes
    expires: float | None = None  # Unix time in seconds

    @property
    def text(self) -> str:
        return self.value.decode()

    def json(self) -> Any:
        return json.loads(self.value)

    @staticmethod
    def of(answer: Mapping[str, Any]) -> Entry:
        return Entry(
            text_in(answer, "key"),
            _bytes_in(answer, "value") or b"",
            answer.get("revision", 0),
            int(answer.get("modified", 0)),
            _seconds_in(answer, "expires"),
        )


@dataclass(frozen=True)
class Written:
    """The outcome of a write. False if a condition did not hold, or the key did not exist."""

    done: bool
    revision: int | None = None  # of the key now
    modified: int | None = None

    def __bool__(self) -> bool:
        return self.done

    @staticmethod
    def of(answer: Mapping[str, Any], done: bool) -> Written:
        modified = answer.get("modified")
        return Written(done, answer.get("revision"), int(modified) if modified else None)


@dataclass(frozen=True)
class Change:
    """One change reported by a watch or a history."""

    # "is", "set", "extended", "deleted" or "expired"; of a lock "held" or "free". On request also "current": everything up to here was
    # reported, and "waiting": the watch is cut off.
    kind: str
    key: str  # for a watched lock, its name
    value: bytes | None = None  # None: the key no longer exists
    revision: int | None = None
    modified: int | None = None
    expires: float | None = None
    previous: Entry | None = None
    holders: tuple[Mapping[str, Any], ...] = ()
    of: int = 0  # which of several watched things this is about

    @property
    def text(self) -> str | None:
        return None if self.value is None else self.value.decode()

    @staticmethod
    def from_answer(answer: Mapping[str, Any]) -> Change:
        kind = answer["status"]
        previous = answer.get("previous")
        modified = answer.get("modified")
        return Change(
            kind,
            text_in(answer, "name" if "name" in answer or "name_base64" in answer else "key"),
            _bytes_in(answer, "value"),
            answer.get("revision"),
            int(modified) if modified else None,
            _seconds_in(answer, "expires"),
            replace(Entry.of(previous), key=text_in(answer, "key")) if isinstance(previous, dict) else None,
            tuple(answer.get("holders", ())),
            answer.get("of", 0),
        )


@dataclass(frozen=True)
class LockState:
    """A lock that is held or claimed."""

    name: str
    holders: tuple[Mapping[str, Any], ...]  # each with token, note, shared, since, expires, session
    claims: tuple[Mapping[str, Any], ...]  # the first in line, each with note, shared, since, session
    waiting: int  # the number of claims

    @staticmethod
    def of(answer: Mapping[str, Any]) -> LockState:
        return LockState(text_in(answer, "name"), tuple(answer["holders"]), tuple(answer["claims"]), answer["waiting"])


@dataclass(frozen=True)
class Leader:
    """The program that leads an election."""

    value: str
    token: int  # greater than those of all earlier leaders

    @staticmethod
    def among(holders: Sequence[Mapping[str, Any]]) -> Leader | None:
        return Leader(text_in(holders[0], "note"), int(holders[0]["token"])) if holders else None


@dataclass(frozen=True)
class SessionState:
    """An open session of any client."""

    id: str  # names the session in lists, but gives no access to it
    since: float  # Unix time in seconds
    ttl: float
    silent: float  # seconds since it was last renewed
    keys: tuple[str, ...]
    locks: tuple[str, ...]

    @staticmethod
    def of(answer: Mapping[str, Any]) -> SessionState:
        keys = tuple(text_in(key, "key") for key in answer["keys"])
        locks = tuple(text_in(lock, "name") for lock in answer["locks"])
        return SessionState(answer["id"], answer["since"] / 1000, answer["ttl_ms"] / 1000, answer["silent_ms"] / 1000, keys, locks)
