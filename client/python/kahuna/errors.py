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

    @property
    def index(self) -> int | None:
        """Of the operation that run_and_commit() has refused."""
        return self.answer.get("refused")


class ScriptError(KahunaError):
    """A script has ended without a change. The place counts from 1, and the column counts bytes."""

    @property
    def line(self) -> int:
        return int(self.answer.get("line", 0))

    @property
    def column(self) -> int:
        return int(self.answer.get("column", 0))

    @property
    def reason(self) -> str:
        """The message without the place. For `ScriptThrown` it is what the script has thrown."""
        return str(self).removeprefix(f"line {self.line}, column {self.column}: ")


class InvalidScript(ScriptError):
    """The script was not run: its text is wrong, or a parameter is missing."""

    code = "invalid_argument"


class ScriptFailed(ScriptError):
    """The script has met an error, such as a division by zero, or has exceeded a limit."""

    code = "invalid_argument"


class ScriptThrown(ScriptError):
    """The script has run THROW."""

    code = "thrown"


class RolledBack(KahunaError):
    """The script has run ROLLBACK, or has left BEGIN without COMMIT."""

    code = "rolled_back"

    @property
    def result(self) -> Any:
        return self.answer.get("result")


class ResultOmitted(KahunaError):
    """The transaction was committed, but its first answer was lost, and was too long to be kept for the retry.

    `applied` is "unknown", so that a program that handles all errors alike does not repeat the transaction.
    """

    code = "result_omitted"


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
_by_script: dict[str, type[KahunaError]] = {"invalid": InvalidScript, "failed": ScriptFailed}

_MAY_BE_APPLIED = "; the write may have been applied: read before you repeat it"
_MAY_BE_GRANTED = "; the lock may have been granted, in which case the client releases it in the background"


def unanswered(message: str, applied: str) -> KahunaError:
    """The error for a request without an answer."""
    if applied == "no":
        return Unavailable(message)
    return RequestTimeout(message + _MAY_BE_APPLIED, applied)


def result_omitted(what: str, answer: Mapping[str, Any]) -> KahunaError:
    message = f"the {what} was committed, but its result was lost; do not repeat it, and read the keys that you need"
    return ResultOmitted(message, "unknown", answer)


def with_applied(error: KahunaError, applied: str) -> KahunaError:
    """The error as that of a whole call, of which the failed request was only a part."""
    kind = type(error)
    if isinstance(error, RequestTimeout) and applied == "no":
        kind = Unavailable  # a timeout means that the outcome is unknown
    if error.applied == applied and kind is type(error):
        return error
    if applied == "no":
        changed = kind(str(error).replace(_MAY_BE_APPLIED, ""), applied, error.answer)
    elif isinstance(error, (Unavailable, Overloaded)):
        # Programs repeat a write after these two, since they mean that it was not applied.
        changed = RequestTimeout(str(error) + _MAY_BE_APPLIED, applied, error.answer)
    else:
        changed = type(error)(str(error) + _MAY_BE_APPLIED, applied, error.answer)
    changed.__cause__ = error.__cause__
    return changed


def reword_for_claim(error: KahunaError) -> None:
    """A program has nothing to read after a call of lock() has failed."""
    error.args = (str(error).replace(_MAY_BE_APPLIED, _MAY_BE_GRANTED),)


def partly_applied(error: KahunaError, message: str) -> KahunaError:
    """The error as that of a call whose earlier writes were applied."""
    kind = type(error)
    if isinstance(error, (Unavailable, Overloaded)):
        kind = RequestTimeout
    return kind(message.replace(_MAY_BE_APPLIED, ""), "unknown", error.answer)


def error_of(answer: Mapping[str, Any], status: int) -> KahunaError:
    """Converts an answer with an error code to an exception."""
    kind = _by_script.get(str(answer.get("script")), _by_code.get(str(answer.get("code")), KahunaError))
    message = str(answer.get("message") or f"the server answered with status {status}")
    return kind(message, str(answer.get("applied", "no")), answer)
