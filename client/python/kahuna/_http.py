"""HTTP/1.1 over any transport."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import ip_address
from typing import Mapping
from urllib.parse import quote, urlsplit

from ._transport import FOREVER, Stream, now

HEAD_MAX = 64 * 1024
LAST_WORDS_MAX = 0.2  # seconds to wait for an answer after the request could not be written


@dataclass(frozen=True)
class Endpoint:
    host: str
    port: int
    is_tls: bool
    path: str  # under which a proxy serves the API, without a final slash

    @staticmethod
    def of(text: str) -> Endpoint:
        parts = urlsplit(text if "://" in text else f"http://{text}")
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.query or parts.fragment:
            raise ValueError(f"{text!r} is not the address of a node; expected http://HOST:PORT or https://HOST:PORT")
        path = quote(parts.path.rstrip("/"), safe="/%:@!$&'()*+,;=")
        return Endpoint(parts.hostname, parts.port or 4871, parts.scheme == "https", path)

    @property
    def is_private(self) -> bool:
        """Whether no other machine can read the requests."""
        try:
            return self.is_tls or self.host == "localhost" or ip_address(self.host).is_loopback
        except ValueError:
            return False

    @property
    def authority(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def encode_text(text: str, safe: str = "/") -> str:
    return quote(text, safe=safe, errors="surrogateescape")


def encode_request(method: str, to: Endpoint, target: str, head: Mapping[str, str], body: bytes) -> bytes:
    lines = [f"{method} {to.path}{target} HTTP/1.1", f"Host: {to.authority}", *(f"{name}: {value}" for name, value in head.items())]
    if body or method in ("PUT", "POST", "PATCH"):
        lines.append(f"Content-Length: {len(body)}")
    return "\r\n".join(lines).encode("latin-1") + b"\r\n\r\n" + body


class Malformed(OSError):
    """What came is not an answer of a node. The request has fared as over a broken connection."""


def number_in(text: str | bytes, base: int = 10) -> int:
    try:
        if (number := int(text, base)) >= 0:
            return number
    except ValueError:
        pass
    raise Malformed("the answer is not valid HTTP; give a node's http port, 4871 unless set")


class Connection:
    def __init__(self, stream: Stream, address: str, tls: object) -> None:
        self.stream = stream
        self.address = address  # the IP address of the other end
        self.tls = tls  # has the certificates with which it was opened
        self.received = bytearray()
        self.used_at = now()

    async def ask(self, request: bytes, is_head: bool, silence_max: float, deadline: float) -> Response:
        """Returns once the head of the answer has arrived."""
        try:
            await self.stream.write(request, min(silence_max, deadline - now()))
        except OSError:
            # A node that refuses a large request answers before it has read all of it.
            response = await self._response(is_head, LAST_WORDS_MAX, now() + LAST_WORDS_MAX)
            response.is_last = True
            return response
        return await self._response(is_head, silence_max, deadline)

    async def _response(self, is_head: bool, silence_max: float, deadline: float) -> Response:
        while True:
            while (end := self.received.find(b"\r\n\r\n")) < 0 and b"HTTP/1.".startswith(self.received[:7]):
                if len(self.received) > HEAD_MAX:
                    raise Malformed("the head of the answer is too long")
                if not await self.receive(silence_max, deadline):
                    raise ConnectionResetError("the node closed the connection")
            if not self.received.startswith(b"HTTP/1."):
                raise Malformed("the port does not speak HTTP; give a node's http port, 4871 unless set")
            first, *lines = self.received[:end].decode("latin-1").split("\r\n")
            del self.received[: end + 4]
            status = number_in(first[9:12])
            if status >= 200:
                head = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
                response = Response(self, status, head, has_body=not is_head and status not in (204, 304))
                response.is_last |= first.startswith("HTTP/1.0")
                return response

    async def receive(self, silence_max: float, deadline: float) -> bool:
        """False: the other end has closed the connection."""
        left = deadline - now()
        # A little longer, so that a program that was paused still takes what has arrived meanwhile.
        if left < -silence_max:
            raise TimeoutError("no answer in time")
        data = await self.stream.read(max(min(silence_max, left), 0.001))
        self.received += data
        return bool(data)

    def is_idle(self) -> bool:
        return not self.received and self.stream.is_idle()

    def close(self) -> None:
        self.stream.close()


class Response:
    """An answer whose head has arrived. A read that is cancelled loses nothing."""

    def __init__(self, connection: Connection, status: int, head: Mapping[str, str], has_body: bool) -> None:
        self.connection = connection
        self.status = status
        self.head = head
        self.body = bytearray()  # what has arrived, and was not taken as lines
        self._is_chunked = has_body and "chunked" in head.get("transfer-encoding", "").lower()
        self._is_in_trailer = False
        self.is_given_back = False
        # Without a length, a body that was cut off looks like a complete one.
        self.has_length = not has_body or self._is_chunked or "content-length" in head
        self._left = number_in(head.get("content-length", "0")) if has_body and not self._is_chunked else 0
        self.is_complete = self.has_length and not self._is_chunked and self._left == 0
        self.is_last = not self.has_length or "close" in head.get("connection", "").lower()

    async def read_more(self, silence_max: float, deadline: float = FOREVER) -> None:
        if self.is_complete or self._decode():
            return
        if await self.connection.receive(silence_max, deadline):
            self._decode()
        elif self.has_length:
            raise ConnectionResetError("the answer was cut off")
        else:
            self.is_complete = True

    def close(self) -> None:
        """Closes the connection, unless it was given back."""
        if not self.is_given_back:
            self.connection.close()

    def take_lines(self) -> list[bytes]:
        """Removes the complete lines from the body."""
        end = self.body.rfind(b"\n") + 1
        lines = bytes(self.body[:end]).splitlines()
        del self.body[:end]
        return lines

    def _decode(self) -> bool:
        """Moves what the connection has received to the body. False: there was nothing to move."""
        received = self.connection.received
        before = len(received)
        while received and not self.is_complete:
            if self._left or not self.has_length:
                count = min(self._left, len(received)) if self.has_length else len(received)
                self.body += received[:count]
                del received[:count]
                if self.has_length:
                    self._left -= count
                    self.is_complete = self._left == 0 and not self._is_chunked
                continue
            if (end := received.find(b"\r\n")) < 0:
                if len(received) > HEAD_MAX:
                    raise Malformed("the head of a chunk is too long")
                break
            line = bytes(received[:end])
            del received[: end + 2]
            if self._is_in_trailer:
                self.is_complete = not line
            elif line:
                self._left = number_in(line.split(b";")[0], 16)
                self._is_in_trailer = self._left == 0
        return len(received) != before
