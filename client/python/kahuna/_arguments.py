"""Checks the arguments of calls, and converts them to what the API takes."""

from __future__ import annotations

import base64
import contextlib
import json
import math
import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum
from numbers import Real
from typing import TypeVar, Union

from . import errors
from ._http import encode_text
from ._requests import Answer, Request

T = TypeVar("T")
Value = Union[bytes, str]
Expiry = Union[float, timedelta]
Moment = Union[str, int, float, datetime]

TIME_LEFT_MAX = 1e9
# Unix times in seconds since 2001. In milliseconds, these would lie in 1970.
UNIX_SECONDS_MIN, UNIX_SECONDS_MAX = 10**9, 10**10
COMPARED_IN_QUERY_MAX = 2048
ESCAPED_MAX = 4096  # bytes of a text that is sent as such, however long its escapes are


def to_bytes(value: Value) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    raise errors.InvalidArgument(f"a value is bytes or str, not {type(value).__name__}; convert it with str() or json.dumps()")


def check_name(name: str) -> str:
    if not isinstance(name, str):
        raise TypeError(f"the name of a key or lock is a str, not {type(name).__name__}; convert it")
    if not name:
        raise errors.InvalidArgument("the name is empty; it has 1 to 4,096 bytes")
    return name


def check_texts(**arguments: str | None) -> None:
    for name, text in arguments.items():
        if text is not None and not isinstance(text, str):
            raise TypeError(f"{name} is a str, not {type(text).__name__}; convert it")


def _check_number(seconds: float) -> None:
    if not isinstance(seconds, Real):
        raise TypeError(f"a time is a number of seconds, not {type(seconds).__name__}; write 60 for a minute")


def check_seconds(seconds: float) -> float:
    _check_number(seconds)
    if math.isnan(seconds):
        raise ValueError("a time is a number of seconds, not NaN")
    return seconds


def milliseconds(seconds: float) -> int:
    return round(min(max(0.0, check_seconds(seconds)), 1e15) * 1000)


def seconds_of(expires: Expiry) -> float:
    return expires.total_seconds() if isinstance(expires, timedelta) else expires


def time_left(expires: Expiry | None, otherwise: str = "leave it out for a key that never expires") -> int | None:
    """The milliseconds until something expires."""
    if expires is None:
        return None
    expires = seconds_of(expires)
    _check_number(expires)
    if not expires > 0:
        raise ValueError(f"expires is the time left in seconds, above 0; {otherwise}")
    if expires > TIME_LEFT_MAX:
        raise ValueError("expires is the time left in seconds, but this looks like a Unix time; subtract time.time()")
    return milliseconds(expires) or 1


def time_left_or_never(expires: Expiry) -> int | None:
    return 0 if seconds_of(expires) == 0 else time_left(expires, "0 for a key that never expires")


def moment(given: Moment | None) -> str | int | None:
    """As nodes take it: a text, a commit timestamp, or a Unix time in milliseconds."""
    if isinstance(given, datetime):
        if given.utcoffset() is None:
            raise errors.InvalidArgument("the datetime has no time zone; call its astimezone() if it is a local time")
        return math.floor(round(given.timestamp() * 1000, 3))
    if isinstance(given, (int, float)) and UNIX_SECONDS_MIN <= given < UNIX_SECONDS_MAX:
        return math.floor(round(given * 1000, 3))
    if isinstance(given, float):
        raise errors.InvalidArgument(f"the moment {given} is no Unix time in seconds; give a commit timestamp as an int")
    return given


def flag(is_on: bool) -> str | None:
    return "true" if is_on else None


def put_bytes(fields: Answer, name: str, value: bytes) -> None:
    """Escapes can make a text six times as long, which would exceed a node's limit for bodies."""
    with contextlib.suppress(UnicodeDecodeError):
        text = value.decode()
        if len(value) <= ESCAPED_MAX or len(json.dumps(text)) <= len(value) * 4 / 3:
            fields[name] = text
            return
    fields[f"{name}_base64"] = base64.b64encode(value).decode()


def operation(op: str, key: str, ephemeral: bool, fields: Answer | None = None, name: str = "key") -> Answer:
    """An operation of a transaction."""
    one: Answer = {"op": op, **(fields or {})}
    put_bytes(one, name, check_name(key).encode(errors="surrogateescape"))
    if ephemeral:
        one["ephemeral"] = True
    return one


class NotGiven(Enum):
    """The type of an argument that is left out. A condition of None would overwrite another program's value, so it is refused."""

    NOT_GIVEN = "not given"


NOT_GIVEN = NotGiven.NOT_GIVEN


def only_given(**arguments: T | NotGiven) -> dict[str, T]:
    """Returns the selectors or bounds that are given. None is refused: it would select every key, or remove the bound."""
    for name, value in arguments.items():
        if value is None:
            raise ValueError(f"{name} is None; give a value, or leave {name} out")
    return {name: value for name, value in arguments.items() if not isinstance(value, NotGiven)}


def bounds_of(minimum: int | NotGiven, maximum: int | NotGiven) -> dict[str, int]:
    """Returns them as `min` and `max`."""
    return {name[:3]: bound for name, bound in only_given(minimum=minimum, maximum=maximum).items()}


@dataclass(frozen=True)
class Condition:
    """The conditions of a write."""

    if_absent: bool = False
    if_present: bool = False
    if_revision: int | NotGiven = NOT_GIVEN
    if_value: Value | NotGiven = NOT_GIVEN

    def __post_init__(self) -> None:
        for name in ("if_revision", "if_value"):
            if getattr(self, name) is None:
                raise ValueError(f"{name} is None; for a key that must not exist use if_absent=True, for no condition leave {name} out")
        if self.if_revision is not NOT_GIVEN and not re.fullmatch(r"-?[0-9]+", str(self.if_revision)):
            raise errors.InvalidArgument(f"if_revision is a whole number, not {self.if_revision!r}; give the revision of an entry")

    @property
    def fits_in_query(self) -> bool:
        if self.if_value is NOT_GIVEN:
            return True
        value = to_bytes(self.if_value)
        return len(value) <= COMPARED_IN_QUERY_MAX and len(encode_text(_as_text(value), "")) <= COMPARED_IN_QUERY_MAX and 0 not in value

    def put(self, request: Request) -> Request:
        if self.if_absent:
            request.head["If-None-Match"] = "*"
        if self.if_revision is not NOT_GIVEN:
            request.head["If-Match"] = f'"{self.if_revision}"'
        elif self.if_present:
            request.head["If-Match"] = "*"
        if self.if_value is not NOT_GIVEN:
            request.query["cmp"] = _as_text(to_bytes(self.if_value))
        return request

    def fields(self) -> Answer:
        """The conditions as named in transactions."""
        given: Answer = {}
        if self.if_absent:
            given["nx"] = True
        if self.if_present:
            given["xx"] = True
        if self.if_revision is not NOT_GIVEN:
            given["cmprev"] = self.if_revision
        if self.if_value is not NOT_GIVEN:
            put_bytes(given, "cmp", to_bytes(self.if_value))
        return given

    def fields_of_set(self, value: Value, expires: Expiry | None) -> Answer:
        fields = self.fields()
        put_bytes(fields, "value", to_bytes(value))
        if expires is not None:
            fields["ex"] = time_left(expires)
        return fields


def _as_text(value: bytes) -> str:
    return value.decode(errors="surrogateescape")
