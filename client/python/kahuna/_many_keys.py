"""Reads many keys by their names, and deletes those of a prefix."""

from __future__ import annotations

from contextlib import suppress
from typing import Iterable, List, Optional

from . import errors, op
from ._arguments import flag
from ._core import Core
from ._lists import list_keys
from ._one_request import run_and_commit, send_operations
from ._requests import Parameters
from .answers import Entry

MaybeEntries = List[Optional[Entry]]

# The names of a transaction have at most 1 MiB.
DELETED_AT_ONCE_MAX = 200


async def get_many(core: Core, keys: Iterable[str], ephemeral: bool, timeout: float | None) -> MaybeEntries:
    if isinstance(keys, (str, bytes)) or not isinstance(keys, Iterable):
        raise TypeError(f"keys is a list of names, not {type(keys).__name__}; for one key, call get()")
    reads = [op.get(key, ephemeral=ephemeral) for key in keys]
    while True:
        with suppress(errors.ResultOmitted):  # only the answer to a retry lacks its results
            return await run_and_commit(core, reads, timeout, is_read=True)


async def delete_by_prefix(core: Core, prefix: str, ephemeral: bool, timeout: float | None) -> int:
    if prefix is None or prefix == "":
        raise errors.InvalidArgument(f"the prefix is {prefix!r}, which would delete every key; give the text with which the keys begin")
    if not isinstance(prefix, str):
        raise TypeError(f"prefix is a str, not {type(prefix).__name__}; convert it")
    query: Parameters = {"prefix": prefix, "names": "true", "ephemeral": flag(ephemeral)}
    names: list[str] = []
    deleted = 0

    async def delete_names() -> int:
        answer = await send_operations(core, [op.delete(name, ephemeral=ephemeral)._fields for name in names], timeout)
        # Without the results, the keys count that existed when they were listed.
        return len(names) - len([result for result in answer.get("results", ()) if result["status"] != "deleted"])

    entries = list_keys(core, query, timeout)
    try:
        async for entry in entries:
            names.append(entry.key)
            if len(names) == DELETED_AT_ONCE_MAX:
                deleted += await delete_names()
                names.clear()
        return deleted + await delete_names() if names else deleted
    except errors.KahunaError as error:
        if not deleted:
            raise
        raise errors.partly_applied(error, f"{deleted} keys were deleted, then: {error}; repeat the call to delete the rest") from error
    finally:
        await entries.aclose()
