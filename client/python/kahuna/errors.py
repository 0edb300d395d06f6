"""One class for each error code, all derived from KahunaError."""

from __future__ import annotations

from typing import Any, Mapping


class KahunaError(Exception):
    """A request failed.

    `applied` says whether a write may have taken effect. It is "no" or "unknown", so compare it: both are true in a condition.
    """

    code = "internal"

    def __init__(self, message: str, applied: str = "no", answer: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        self.applied = applied
        self.answer: Mapping[str, Any] = answer or {}


class InvalidArgument(KahunaError):
    code = "invalid_argument"


class Unauthenticated(KahunaError):
    code = "unauthenticated"


class PermissionDenied(KahunaError):
    code = "permission_denied"


class Aborted(KahunaError):
    """The transaction lost a conflict with another one: run it again from the beginning."""

    code = "aborted"


class ConditionFailed(KahunaError):
    """A condition of a write in a transaction does not hold. `answer` has the key's present revision."""

    code = "condition_failed"


class Lost(KahunaError):
    """The lock or session has ended, or may have: stop what it protects."""

    code = "lost"


class HistoryCollected(KahunaError):
    """The changes since that moment are no longer kept: read the state first."""

    code = "history_collected"


class Overloaded(KahunaError):
    code = "overloaded"


class Unavailable(KahunaError):
    code = "unavailable"


class RequestTimeout(KahunaError, TimeoutError):
    code = "timeout"


class ReadOnly(KahunaError):
    """The nodes' disks are nearly full. Deletions are still accepted."""

    code = "read_only"


class DataCorrupted(KahunaError):
    code = "data_corrupted"


class Busy(KahunaError):
    """The lock is held. `holders` lists by which sessions."""

    code = "busy"

    @property
    def holders(self) -> list[dict[str, Any]]:
        return list(self.answer.get("holders", []))


_by_code = {
    kind.code: kind
    for kind in (
        InvalidArgument,
        Unauthenticated,
        PermissionDenied,
        Aborted,
        Lost,
        HistoryCollected,
        Overloaded,
        Unavailable,
        RequestTimeout,
        ReadOnly,
        DataCorrupted,
    )
}


_MAY_BE_APPLIED = "; the write may have been applied: read before you repeat it"


def unanswered(message: str, applied: str) -> KahunaError:
    """The error for a request without an answer."""
    if applied == "no":
        return Unavailable(message)
    return RequestTimeout(message + _MAY_BE_APPLIED, applied)


def with_applied(error: KahunaError, applied: str) -> KahunaError:
    """The error as that of a whole call, of which the failed request was only a part."""
    if error.applied == applied:
        return error
    if applied == "no":
        changed = type(error)(str(error).replace(_MAY_BE_APPLIED, ""), applied, error.answer)
    elif isinstance(error, (Unavailable, Overloaded)):
        # Programs repeat a write after these two, since they mean that it was not applied.
        changed = RequestTimeout(str(error) + _MAY_BE_APPLIED, applied, error.answer)
    else:
        changed = type(error)(str(error) + _MAY_BE_APPLIED, applied, error.answer)
    changed.__cause__ = error.__cause__
    return changed


def error_of(answer: Mapping[str, Any], status: int) -> KahunaError:
    """Converts an answer with an error code to an exception."""
    kind = _by_code.get(str(answer.get("code")), KahunaError)
    message = str(answer.get("message") or f"the server answered with status {status}")
    return kind(message, str(answer.get("applied", "no")), answer)
