"""Transactions that take one request: a list of operations, or a script."""

from __future__ import annotations

import base64
import math
from typing import Any, Callable, Iterable, List, Mapping, Union

from . import errors
from ._arguments import Value, put_bytes, to_bytes
from ._attempt import transaction_request
from ._core import Core, node_timeout
from ._requests import Answer, Effect, Identity, Request, unix_ms
from ._transport import Pauses, now
from .answers import text_in
from .op import Operation

Operations = Iterable[Operation[object]]
Results = List[Any]
ScriptParameters = Mapping[str, Union[Value, int, float]]

WRITE_IS_DONE = {"set": True, "deleted": True, "extended": True, "not set": False}


async def until_not_aborted(core: Core, make: Callable[[float], Request], timeout: float | None) -> Answer:
    """Each attempt has a number of its own, under which the cluster keeps its answer. `make` gets the seconds that are left."""
    seconds = left = core.seconds(timeout)
    # Older transactions win conflicts. All attempts have the age of the first, so none starves.
    since, pauses, deadline = unix_ms(), Pauses(core.transport), None
    while True:
        identity = Identity(core.local.writes, since)
        try:
            return (await core.ask(make(left), left, identity=identity)).answer
        except errors.Aborted:
            identity.end()
            deadline = deadline or (identity.began or now()) + seconds
            await pauses.take(deadline - now())
            # An attempt with less time would probably end with an unknown outcome.
            if (left := deadline - now()) < seconds / 10:
                raise
        finally:
            identity.end()


async def send_operations(core: Core, operations: list[Answer], timeout: float | None, is_read: bool = False) -> Answer:
    is_ephemeral = any(one.get("ephemeral") and one["op"] not in ("get", "exists") for one in operations)

    def make(left: float) -> Request:
        # The body's timeout is that of the transaction, if it has to wait for locks.
        request = transaction_request({"operations": operations, "timeout": f"{node_timeout(left)}ms"})
        request.expects = ("committed", "not committed")
        request.effect = Effect.NONE if is_read else Effect.ONCE if is_ephemeral else Effect.REPEATABLE
        return request

    return await until_not_aborted(core, make, timeout)


async def write_in_transaction(core: Core, one: Answer, timeout: float | None) -> Answer:
    """Makes a write whose condition does not fit into a query. Returns its result."""
    try:
        answer = await send_operations(core, [one], timeout)
    except errors.Aborted as conflict:
        raise errors.Unavailable(f"the key was in use by transactions until the timeout: {conflict}") from conflict
    return {**answer["results"][0], "modified": answer.get("modified") if answer["status"] == "committed" else None}


async def run_and_commit(core: Core, operations: Operations, timeout: float | None, is_read: bool = False) -> Results:
    given = [*operations] if isinstance(operations, Iterable) else None
    if given is None or not all(isinstance(one, Operation) for one in given):
        raise TypeError("run_and_commit() takes a list of operations; make each with kahuna.op, as in op.set(key, value)")
    if not given:
        return []
    answer = await send_operations(core, [one._fields for one in given], timeout, is_read)
    if answer["status"] == "not committed":
        index = answer["refused"]
        result = answer["results"][index] if "results" in answer else {}
        why = given[index]._refusal(result) if result else None
        raise errors.ConditionFailed(why or f"the condition of operation {index} does not hold", answer={**result, "refused": index})
    if answer.get("results_omitted"):
        raise errors.result_omitted("transaction", answer)
    return [one._result(result) for one, result in zip(given, answer["results"])]


async def run_script(core: Core, text: str, parameters: ScriptParameters | None, timeout: float | None) -> Any:
    if not isinstance(text, str):
        raise TypeError(f"a script is a str, not {type(text).__name__}; convert it")
    body = {"script": text, **parameter_fields({} if parameters is None else parameters)}

    def make(_: float) -> Request:
        return Request("POST", "/v1/script", ("committed", "rolled back", "thrown"), effect=Effect.REPEATABLE).with_json(body)

    answer = await until_not_aborted(core, make, timeout)
    if answer["status"] == "thrown":
        raise errors.ScriptThrown(f"line {answer['line']}, column {answer['column']}: {text_in(answer, 'message')}", answer=answer)
    result = WRITE_IS_DONE.get(answer.get("result_status", ""), value_of(answer.get("result")))
    if answer["status"] == "rolled back":
        raise errors.RolledBack("the script has rolled back, so nothing was written", answer={**answer, "result": result})
    if answer.get("result_omitted"):
        raise errors.result_omitted("script", answer)
    return result


def parameter_fields(parameters: ScriptParameters) -> Answer:
    if not isinstance(parameters, Mapping):
        raise TypeError(f"parameters is a dict from names to values, not {type(parameters).__name__}; write {{'name': value}}")
    fields: Answer = {}
    for name, value in parameters.items():
        if not isinstance(name, str):
            raise TypeError(f"the name of a parameter is a str, not {type(name).__name__}; convert it")
        one: Answer = {}
        put_bytes(one, "parameters", bytes_of_parameter(name, value))
        for field, text in one.items():
            fields.setdefault(field, {})[name] = text
    return fields


def bytes_of_parameter(name: str, value: Value | int | float) -> bytes:
    if isinstance(value, bool):
        return b"true" if value else b"false"
    if isinstance(value, int):
        return b"%d" % value
    if isinstance(value, float):
        if not math.isfinite(value):
            raise errors.InvalidArgument(f"the parameter {name} is {value}; give a finite number")
        return repr(float(value)).encode()
    if isinstance(value, str):
        return value.encode(errors="surrogateescape")  # it may be the name of a key that was listed
    if isinstance(value, (bytes, bytearray, memoryview)):
        return to_bytes(value)
    raise errors.InvalidArgument(f"the parameter {name} is {type(value).__name__}; give a str, bytes, a number or a bool")


def value_of(result: Any) -> Any:
    if isinstance(result, list):
        return [*map(value_of, result)]
    return base64.b64decode(result["base64"]) if isinstance(result, dict) else result
