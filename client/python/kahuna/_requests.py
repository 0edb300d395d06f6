"""Requests of the API, the identities by which nodes recognize their repetitions, and how a node's answer is told from any other."""

from __future__ import annotations

import json
import secrets
import time
from dataclasses import dataclass, field
from enum import Enum
from threading import RLock
from typing import Any, Dict, Mapping, Sequence, Union

from . import errors
from ._http import Endpoint, Malformed, Response, encode_text
from ._transport import FOREVER, now

Answer = Dict[str, Any]
Parameters = Dict[str, Union[str, int, None]]  # None: left out

# A partition keeps 4,096 answers above a client's floor.
NUMBERS_ABOVE_FLOOR_MAX = 2048
# Nodes refuse greater values, which a standby reaches after weeks.
AGE_MS_MAX, TRIES_MAX = 2**32 - 1, 1_000_000


class Effect(Enum):
    NONE = "an unknown outcome does not matter"
    REPEATABLE = "it changes something, and nodes recognize its repetitions"
    ONCE = "it changes something, and must not be repeated after an unknown outcome"


@dataclass
class Request:
    method: str
    path: str  # encoded
    expects: Sequence[str]  # the statuses of a node's answers, besides errors; empty: any
    query: Parameters = field(default_factory=dict)
    head: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    effect: Effect = Effect.NONE
    repeated: Sequence[tuple[str, str]] = ()  # parameters that may occur several times
    waits_until: float | None = None  # the node may wait until then before it answers
    patience_max: float = FOREVER  # seconds after which a try is given up for the next one
    read_ahead: int | None = None  # the answer comes as lines, of which so many bytes are read at once
    is_over_if_overloaded: bool = False

    @staticmethod
    def about(method: str, of: str, name: str, expects: Sequence[str], query: Parameters) -> Request:
        """A request about a key or lock."""
        segments = name.split("/")
        # Proxies rewrite such paths.
        if "." in segments or ".." in segments or "" in segments[:-1]:
            return Request(method, f"/v1/{of}/", expects, {"name": name, **query})
        return Request(method, f"/v1/{of}/{encode_text(name)}", expects, query)

    def with_json(self, body: Mapping[str, Any]) -> Request:
        self.head["Content-Type"] = "application/json"
        self.body = json.dumps(body, separators=(",", ":")).encode()
        return self

    @property
    def wait_left(self) -> float:
        return 0.0 if self.waits_until is None else max(self.waits_until - now(), 0.0)

    def target(self) -> str:
        pairs = [*self.repeated, *self.query.items()]
        if self.waits_until is not None:
            # A wait of 0 would withdraw the claim.
            pairs.append(("wait", max(1, round(self.wait_left * 1000))))
        query = "&".join(f"{name}={encode_text(str(value), '')}" for name, value in pairs if value is not None)
        return f"{self.path}?{query}" if query else self.path

    @property
    def is_for_raw_value(self) -> bool:
        return self.method == "GET" and self.path.startswith("/v1/keys/") and "Accept" not in self.head


@dataclass
class Reply:
    """A node's answer that is no error."""

    node: Endpoint
    response: Response
    answer: Answer  # empty for a raw value, and for lines
    sent: float  # when the try began that it answers

    @property
    def address(self) -> str:
        return self.response.connection.address

    @property
    def status(self) -> str:
        return str(self.answer.get("status"))


class Foreign(errors.KahunaError):
    """A proxy, or something else that is no node, has refused the request."""


def parse(body: bytes | bytearray) -> Answer:
    """The object in the body; an empty one if there is none."""
    try:
        answer = json.loads(body)
    except (ValueError, RecursionError):
        return {}
    return answer if isinstance(answer, dict) else {}


def is_error(answer: Answer) -> bool:
    return answer.get("status") == "error" and isinstance(answer.get("code"), str) and answer.get("applied") in ("no", "unknown")


def parse_line(line: bytes | bytearray, expects: Sequence[str]) -> Answer:
    """A line of a list or watch. Raises the error that it reports."""
    answer = parse(line)
    if is_error(answer):
        raise errors.error_of(answer, 500)
    if answer.get("status") in expects or ("status" not in answer and ("key" in answer or "key_base64" in answer)):
        return answer
    raise Malformed("the answer did not come from a node")


def answer_in(response: Response, request: Request) -> Answer:
    """Returns a node's answer, or raises its error. For any other answer raises `Foreign`, or `Malformed` if another try may help."""
    status, head = response.status, response.head
    if request.method == "HEAD":
        if status in (200, 404) and "kahuna-cluster" in head:
            return {"status": "found" if status == 200 else "not found"}
        # Without a body the answer tells neither who gave it, nor why.
        request.method, request.head["Accept"] = "GET", "application/json"
        raise Malformed(f"the answer has status {status}")
    if status == 200 and request.read_ahead is not None:
        parse_line(response.body.partition(b"\n")[0], request.expects)
        return {}
    if status == 200 and request.is_for_raw_value:
        if response.has_length and head.get("etag", "").strip('W/"').isdigit() and head.get("kahuna-modified", "").isdigit():
            return {}
        # A proxy may have removed the header fields. An object can be judged without them.
        request.head["Accept"] = "application/json"
    else:
        answer = parse(response.body)
        if is_error(answer):
            raise errors.error_of(answer, status)
        if (status == 200 or status in (404, 412, 423)) and _is_expected(answer, request):
            return answer
        if not answer and ("kahuna-cluster" in head or response.body.startswith(b'{"')):
            raise Malformed(f"an answer with status {status} was cut off")
    message = f"an answer with status {status} did not come from a node"
    if 300 <= status < 500 and status not in (408, 429):
        raise Foreign(f"{message}; check the address, and the proxy in front of the nodes")
    raise Malformed(message)


def _is_expected(answer: Answer, request: Request) -> bool:
    if request.path == "/v1/login":
        return isinstance(answer.get("token"), str)
    if request.expects:
        return answer.get("status") in request.expects
    return "op" in answer and isinstance(answer.get("status"), str) and answer["status"] != "error"


class Series:
    """The numbers of one client number."""

    def __init__(self) -> None:
        self.client = secrets.token_hex(8)
        self.last = 0
        self.open: dict[int, None] = {}  # in rising order

    @property
    def floor(self) -> int:
        return next(iter(self.open), self.last + 1)


class Numbers:
    """Numbers requests, so that the cluster recognizes repetitions.

    If one request stays open while many others pass it, later ones get a new client number. The claims of a session cannot do so,
    since partitions know them by their number alone: `is_one_series`.
    """

    def __init__(self, is_one_series: bool = False) -> None:
        self.mutex = RLock()
        self._is_one_series = is_one_series
        self._series = Series()

    def take(self) -> tuple[Series, int]:
        with self.mutex:
            if not self._is_one_series and self._series.last - self._series.floor >= NUMBERS_ABOVE_FLOOR_MAX:
                self._series = Series()
            series = self._series
            series.last += 1
            series.open[series.last] = None
            return series, series.last


class Identity:
    """One request with all its repetitions. It gets its number when it is first sent, and holds back the floor until end()."""

    def __init__(self, numbers: Numbers, since: int | None = None) -> None:
        self.since = since  # Unix time in ms
        self.began: float | None = None
        self.tries = 0
        self.applied = "no"
        self._numbers = numbers
        self._taken: tuple[Series, int] | None = None

    @property
    def was_sent(self) -> bool:
        return self._taken is not None

    def next_try(self) -> str:
        """The value of Kahuna-Request."""
        self._taken = series, number = self._taken or self._numbers.take()
        self.began = self.began or now()
        self.since = self.since or unix_ms()
        self.tries += 1
        with self._numbers.mutex:
            floor = min(series.floor, number)
        age = min(round((now() - self.began) * 1000), AGE_MS_MAX)
        return f"client={series.client}, number={number}, floor={floor}, since={self.since}, age={age}, try={min(self.tries, TRIES_MAX)}"

    def end(self) -> None:
        if self._taken:
            with self._numbers.mutex:
                self._taken[0].open.pop(self._taken[1], None)


def unix_ms() -> int:
    return int(time.time() * 1000)
