"""The calls of etcd's API and of the original Kahuna's. Each can be sent as JSON or by gRPC."""

from __future__ import annotations

from typing import NamedTuple, Sequence

PERSISTENT = 1


class Call(NamedTuple):
    json_path: str
    grpc_path: str
    message: dict


def _given(fields: dict) -> dict:
    return {name: value for name, value in fields.items() if value}


def _span(key: str, is_prefix: bool, end_number: int = 2) -> dict:
    return {(end_number, "range_end"): (key[:-1] + chr(ord(key[-1]) + 1)).encode()} if is_prefix else {}


def etcd_range(key: str, is_prefix: bool = False, *, limit: int = 0, is_sorted: bool = False, count_only: bool = False) -> Call:
    """`is_sorted` asks for the values in descending order."""
    options = {(3, "limit"): limit, (5, "sort_order"): 2 * is_sorted, (6, "sort_target"): 4 * is_sorted, (9, "count_only"): count_only}
    return Call("/v3/kv/range", "/etcdserverpb.KV/Range", {(1, "key"): key.encode(), **_span(key, is_prefix), **_given(options)})


def etcd_put(key: str, value: bytes = b"", *, prev_kv: bool = False, ignore_value: bool = False) -> Call:
    fields = {(1, "key"): key.encode(), (2, "value"): value, (4, "prev_kv"): prev_kv, (5, "ignore_value"): ignore_value}
    return Call("/v3/kv/put", "/etcdserverpb.KV/Put", _given(fields))


def etcd_delete(prefix: str) -> Call:
    return Call("/v3/kv/deleterange", "/etcdserverpb.KV/DeleteRange", {(1, "key"): prefix.encode(), **_span(prefix, True)})


def etcd_present(key: str, is_prefix: bool = False) -> dict:
    """The comparison that the version of each key is greater than 0."""
    return {(1, "result"): 1, (3, "key"): key.encode(), (4, "version"): 0, **_span(key, is_prefix, 64)}


_OPERATIONS = {"/v3/kv/range": (1, "request_range"), "/v3/kv/put": (2, "request_put"), "/v3/kv/txn": (4, "request_txn")}


def etcd_txn(success: Sequence[Call] = (), compare: Sequence[dict] = (), failure: Sequence[Call] = ()) -> Call:
    def branch(calls: Sequence[Call]) -> list[dict]:
        return [{_OPERATIONS[call.json_path]: call.message} for call in calls]

    fields = {(1, "compare"): list(compare), (2, "success"): branch(success), (3, "failure"): branch(failure)}
    return Call("/v3/kv/txn", "/etcdserverpb.KV/Txn", _given(fields))


def etcd_watch(prefix: str, *, start_revision: int = 0, prev_kv: bool = False) -> Call:
    options = _given({(3, "start_revision"): start_revision, (6, "prev_kv"): prev_kv})
    return Call("/v3/watch", "/etcdserverpb.Watch/Watch",
                {(1, "create_request"): {(1, "key"): prefix.encode(), **_span(prefix, True), **options}})


def etcd_grant(ttl: int, lease: int = 0) -> Call:
    return Call("/v3/lease/grant", "/etcdserverpb.Lease/LeaseGrant", {(1, "TTL"): ttl, (2, "ID"): lease})


def etcd_keep_alive(lease: int) -> Call:
    return Call("/v3/lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive", {(1, "ID"): lease})


def etcd_login(user: str, password: str) -> Call:
    return Call("/v3/auth/authenticate", "/etcdserverpb.Auth/Authenticate", {(1, "name"): user, (2, "password"): password})


def original_set(key: str, value: bytes, *, expires_ms: int = 0, compared: bytes = b"") -> Call:
    options = _given({(6, "compareValue"): compared, (8, "flags"): 16 if compared else 0, (9, "expiresMs"): expires_ms})
    return Call("/v1/kv/try-set", "/KeyValuer/TrySetKeyValue",
                {(4, "key"): key, (5, "value"): value, **options, (10, "durability"): PERSISTENT})


def original_get(key: str) -> Call:
    return Call("/v1/kv/try-get", "/KeyValuer/TryGetKeyValue", {(4, "key"): key, (5, "revision"): -1, (6, "durability"): PERSISTENT})


def original_set_many(keys: Sequence[str], value: bytes) -> Call:
    return Call("/v1/kv/try-set-many", "/KeyValuer/TrySetManyKeyValue", {(1, "items"): [original_set(key, value).message for key in keys]})


def original_get_many(keys: Sequence[str]) -> Call:
    items = [{(1, "key"): key, (2, "revision"): -1, (3, "durability"): PERSISTENT} for key in keys]
    return Call("/v1/kv/try-get-many", "/KeyValuer/TryGetManyValues", {(4, "items"): items})


def original_exists_many(keys: Sequence[str]) -> Call:
    return Call("/v1/kv/try-exists-many", "/KeyValuer/TryExistsManyValues", original_get_many(keys).message)


def original_script(text: str, parameters: dict[str, str]) -> Call:
    named = [{(1, "key"): f"@{name}", (2, "value"): value} for name, value in parameters.items()]
    return Call("/v1/kv/try-execute-tx-script", "/KeyValuer/TryExecuteTransactionScript",
                {(2, "script"): text.encode(), (3, "parameters"): named})


def original_start() -> Call:
    """An optimistic transaction of five minutes."""
    return Call("/v1/kv/start-tx-session", "/KeyValuer/StartTransaction", {(2, "lockingType"): 1, (3, "timeout"): 300_000})


def original_rollback() -> Call:
    return Call("/v1/kv/rollback-tx-session", "/KeyValuer/RollbackTransaction", {})


def original_in_stream(number: int, call: Call) -> Call:
    """`number` is the call's field in an item of the stream."""
    return Call("", "/KeyValuer/BatchClientKeyValueRequests", {(2, "requestId"): 1, (number, "call"): call.message})


def original_create_sequence(name: str) -> Call:
    return Call("/v1/sequences/create", "/Sequencer/CreateSequence", {(1, "name"): name, (3, "increment"): 1})


def original_reserve(name: str, count: int = 1, idempotency_key: str = "") -> Call:
    return Call("/v1/sequences/reserve", "/Sequencer/ReserveSequenceRange",
                {(1, "name"): name, (2, "count"): count, (3, "idempotencyKey"): idempotency_key})


def original_bucket(bucket: str) -> Call:
    return Call("/v1/kv/get-by-bucket", "/KeyValuer/GetByBucket", {(4, "prefixKey"): bucket, (5, "durability"): PERSISTENT})


def original_scan(prefix: str) -> Call:
    return Call("/v1/kv/scan-all-by-prefix", "/KeyValuer/ScanAllByPrefix", {(1, "prefixKey"): prefix, (2, "durability"): PERSISTENT})


def original_lock(name: str, owner: bytes) -> Call:
    return Call("/v1/locks/try-lock", "/Locker/TryLock", {(1, "resource"): name, (2, "owner"): owner, (3, "expiresMs"): 600_000})


def original_extend_lock(name: str, owner: bytes) -> Call:
    return Call("/v1/locks/try-extend", "/Locker/TryExtendLock", original_lock(name, owner).message)


def original_unlock(name: str, owner: bytes) -> Call:
    return Call("/v1/locks/try-unlock", "/Locker/Unlock", {(1, "resource"): name, (2, "owner"): owner})
