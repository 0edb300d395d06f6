"""Operations for `run_and_commit`. They take the arguments of a transaction's methods, and give the same results.

    db.run_and_commit([op.add("accounts/ann", -10, minimum=0), op.add("accounts/ben", 10)])
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Callable, Generic, Protocol, TypeVar, runtime_checkable

from ._arguments import NOT_GIVEN, Condition, Expiry, NotGiven, Value, bounds_of, operation, time_left_or_never
from ._requests import Answer
from .answers import Entry, Written

__all__ = ["Operation", "add", "delete", "exists", "extend", "get", "require", "set"]

T = TypeVar("T", covariant=True)


@dataclass(frozen=True)
class Operation(Generic[T]):
    """What the functions of this module return. It can be used any number of times."""

    _fields: Answer
    _result: Callable[[Answer], T]
    _refusal: Callable[[Answer], str | None] = lambda answer: None  # says why the write was not done


@runtime_checkable
class _Held(Protocol):
    """A lock of either kind of client."""

    @property
    def name(self) -> str: ...

    @property
    def token(self) -> int: ...


def get(key: str, *, ephemeral: bool = False) -> Operation[Entry | None]:
    return Operation(operation("get", key, ephemeral), lambda answer: Entry.of(answer) if answer["status"] == "found" else None)


def exists(key: str, *, ephemeral: bool = False) -> Operation[bool]:
    return Operation(operation("exists", key, ephemeral), lambda answer: bool(answer["status"] == "exists"))


def set(
    key: str,
    value: Value,
    *,
    expires: Expiry | None = None,
    if_absent: bool = False,
    if_present: bool = False,
    if_revision: int | NotGiven = NOT_GIVEN,
    if_value: Value | NotGiven = NOT_GIVEN,
    ephemeral: bool = False,
) -> Operation[Written]:
    fields = Condition(if_absent, if_present, if_revision, if_value).fields_of_set(value, expires)
    return _write(key, operation("set", key, ephemeral, fields), "set")


def extend(key: str, expires: Expiry, *, ephemeral: bool = False) -> Operation[Written]:
    return _write(key, operation("extend", key, ephemeral, {"ex": time_left_or_never(expires)}), "extended")


def delete(
    key: str, *, if_revision: int | NotGiven = NOT_GIVEN, if_value: Value | NotGiven = NOT_GIVEN, ephemeral: bool = False
) -> Operation[Written]:
    """The result is false if the key does not exist. With a condition, the deletion is refused then."""
    conditions = Condition(if_revision=if_revision, if_value=if_value).fields()
    return _write(key, operation("delete", key, ephemeral, conditions), "deleted", *(() if conditions else ("not found",)))


def add(
    key: str, by: int = 1, *, minimum: int | NotGiven = NOT_GIVEN, maximum: int | NotGiven = NOT_GIVEN, ephemeral: bool = False
) -> Operation[int]:
    """The result is the sum. An absent key counts as 0."""
    bounds = bounds_of(minimum, maximum)

    def refusal(answer: Answer) -> str | None:
        if answer["status"] == "added":
            return None
        total = int(answer["value"]) + int(by)
        if "min" in bounds and total < int(bounds["min"]):
            passed = f"below {minimum}"
        else:
            passed = f"above {maximum}" if "max" in bounds and total > int(bounds["max"]) else "beyond 64 bits"
        return f"{key} has {answer['value']}, and {by} more is {passed}"

    return Operation(operation("add", key, ephemeral, {"value": str(by), **bounds}), lambda answer: int(answer["value"]), refusal)


def require(held: _Held) -> Operation[None]:
    """Lets the transaction commit only if the lock is still held."""
    if not isinstance(held, _Held):
        raise TypeError(f"require() takes a lock that is held, not {type(held).__name__}; give what lock() has returned")
    return Operation(operation("require", held.name, False, {"token": str(held.token)}, name="lock"), lambda answer: None)


def _write(key: str, fields: Answer, done: str, *others: str) -> Operation[Written]:
    def refusal(answer: Answer) -> str | None:
        if answer["status"] in (done, *others):
            return None
        what = "there is no such key" if answer["revision"] < 0 else f"it is at revision {answer['revision']}"
        return f"{key}: {answer['status']}, {what}"

    return Operation(fields, lambda answer: Written.of(answer, answer["status"] == done), refusal)
