"""Protocol buffers, HTTP/1.1 and gRPC on plain sockets, so that a test decides what is sent and what is read."""

from __future__ import annotations

import base64
import http.client
import json
import socket
import time
from dataclasses import dataclass, field
from typing import Iterator, Optional
from urllib.parse import unquote

from nodes import PATIENCE_SECONDS

# An answer that is discarded keeps this much of its beginning.
KEPT_BYTES = 1000


@dataclass
class Reply:
    status: int = -1  # of HTTP or gRPC; -1: the call has not ended, or was reset
    head: dict[str, str] = field(default_factory=dict)
    body: bytearray = field(default_factory=bytearray)
    size: int = 0  # of the whole body
    seconds: float = 0  # from the end of sending
    reset: str = ""  # the frame of HTTP/2 that ended the call, with its code

    @property
    def is_over(self) -> bool:
        return self.status >= 0 or bool(self.reset)

    def messages(self) -> Iterator[bytes]:
        """The complete messages of a gRPC call."""
        at = 0
        while at + 5 <= len(self.body) and (end := at + 5 + int.from_bytes(self.body[at + 1:at + 5], "big")) <= len(self.body):
            yield bytes(self.body[at + 5:end])
            at = end


# A message is a dictionary whose keys have a field's number and its name in JSON, such as {(1, "key"): b"k"}.

def varint(number: int) -> bytes:
    number &= (1 << 64) - 1
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def to_protobuf(message: dict) -> bytes:
    parts = []
    for (number, _), values in message.items():
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                parts += [varint(number << 3), varint(value)]
            else:
                data = to_protobuf(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
                parts += [varint(number << 3 | 2), varint(len(data)), data]
    return b"".join(parts)


def to_json(message: dict) -> bytes:
    def plain(value):
        if isinstance(value, dict):
            return {name: plain(part) for (_, name), part in value.items()}
        if isinstance(value, list):
            return [plain(item) for item in value]
        return base64.b64encode(value).decode() if isinstance(value, bytes) else value

    return json.dumps(plain(message), separators=(",", ":")).encode()


def fields_of(data: bytes) -> dict[int, list]:
    """The values of each field number. Fields of a fixed size do not occur in the answers."""
    at = 0

    def take_varint() -> int:
        nonlocal at
        number = shift = 0
        while True:
            byte, at = data[at], at + 1
            number, shift = number | (byte & 127) << shift, shift + 7
            if byte < 128:
                return number

    fields: dict[int, list] = {}
    while at < len(data):
        tag, value = take_varint(), take_varint()
        if tag & 7 == 2:
            value, at = data[at:at + value], at + value
        fields.setdefault(tag >> 3, []).append(value)
    return fields


def connect(port: int) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def http_request(method: str, path: str, body: bytes = b"", head: Optional[dict[str, str]] = None) -> bytes:
    fields = {"Host": "127.0.0.1", "Content-Length": len(body), **(head or {})}
    return "".join([f"{method} {path} HTTP/1.1\r\n", *(f"{name}: {value}\r\n" for name, value in fields.items()), "\r\n"]).encode() + body


_discarded = bytearray(1 << 20)


def read_http(connection: socket.socket, is_kept: bool = True) -> Reply:
    began = time.monotonic()
    with http.client.HTTPResponse(connection) as answer:
        answer.begin()
        reply = Reply(answer.status, {name.lower(): value for name, value in answer.getheaders()})
        reply.body += answer.read(None if is_kept else KEPT_BYTES)
        reply.size = len(reply.body)
        while count := answer.readinto(_discarded):
            reply.size += count
    reply.seconds = time.monotonic() - began
    return reply


def ask_http(port: int, request: bytes, is_kept: bool = True) -> Reply:
    with connect(port) as connection:
        connection.sendall(request)
        return read_http(connection, is_kept)


DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS, CONTINUATION = 1, 1, 4, 9
FRAME_BYTES, FIRST_WINDOW, LARGEST_WINDOW = 16384, 65535, (1 << 31) - 1
CANCEL = 8
ERROR_NAMES = {0: "NO_ERROR", 1: "PROTOCOL_ERROR", 2: "INTERNAL_ERROR", 7: "REFUSED_STREAM", CANCEL: "CANCEL", 11: "ENHANCE_YOUR_CALM"}


def _huffman_codes() -> dict[str, str]:
    """The printable characters by their codes in RFC 7541, appendix B. The codes count upward in this order."""
    by_length = {5: "012aceiost", 6: " %-./3456789=A_bdfghlmnpru", 7: ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz", 8: "&*,;XZ", 10: "!\"()?",
                 11: "'+|", 12: "#>", 13: "\0$@[]~", 14: "^}", 15: "<`{", 19: "\\"}
    codes, code, former = {}, 0, 5
    for length, characters in by_length.items():
        code, former = code << (length - former), length
        for character in characters:
            codes[f"{code:0{length}b}"] = character
            code += 1
    return codes


_HUFFMAN = _huffman_codes()


def read_header_block(block: bytes) -> dict[str, str]:
    """The fields whose names are spelt out, which include all of gRPC's. The connection has no dynamic table."""
    at = 0

    def take_number(bits: int) -> int:
        nonlocal at
        number, at = block[at] & ((1 << bits) - 1), at + 1
        goes_on, shift = number == (1 << bits) - 1, 0
        while goes_on:
            number, goes_on, shift, at = number + ((block[at] & 127) << shift), block[at] > 127, shift + 7, at + 1
        return number

    def take_text() -> str:
        nonlocal at
        is_coded, size = block[at] > 127, take_number(7)
        data, at = block[at:at + size], at + size
        if not is_coded:
            return data.decode()
        text = code = ""
        for bit in "".join(f"{byte:08b}" for byte in data):
            code += bit
            if code in _HUFFMAN:
                text, code = text + _HUFFMAN[code], ""
        return text

    fields = {}
    while at < len(block):
        if block[at] & 0x80 or block[at] & 0xE0 == 0x20:
            take_number(7 if block[at] & 0x80 else 5)
        elif take_number(6 if block[at] & 0x40 else 4):
            take_text()
        else:
            name = take_text()
            fields[name] = unquote(take_text())
    return fields


def frame(kind: int, flags: int, stream: int, data: bytes = b"") -> bytes:
    return len(data).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + data


def framed(*messages: bytes) -> bytes:
    """The body of a gRPC call."""
    return b"".join(b"\0" + len(message).to_bytes(4, "big") + message for message in messages)


class Http2:
    """A connection for gRPC. With a `window` of 0, the node cannot send it any message."""

    def __init__(self, port: int, window: int = LARGEST_WINDOW, is_kept: bool = True) -> None:
        self.socket = connect(port)
        self.replies: dict[int, Reply] = {}
        self.goaway: Optional[tuple[int, str]] = None  # the last stream that the node has taken, and the code
        self.is_closed = False
        self._is_kept = is_kept
        self._next = 1
        self._unread = bytearray()
        self._unreturned = 0  # of the connection's window
        self._first_window = FIRST_WINDOW
        self._credit = {0: FIRST_WINDOW}  # for sending; a stream has _first_window besides
        settings = b"\0\1" + bytes(4) + b"\0\4" + window.to_bytes(4, "big")
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, settings) +
                            frame(WINDOW_UPDATE, 0, 0, (LARGEST_WINDOW - FIRST_WINDOW).to_bytes(4, "big")))

    def __enter__(self) -> Http2:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def begin(self, path: str, head: Optional[dict[str, str]] = None) -> int:
        def text(value: str) -> bytes:
            return (bytes([len(value)]) if len(value) < 127 else b"\x7f" + varint(len(value) - 127)) + value.encode()

        stream, self._next = self._next, self._next + 2
        self.replies[stream], self._credit[stream] = Reply(), 0
        fields = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "127.0.0.1", "content-type": "application/grpc",
                  "te": "trailers", **(head or {})}
        block = b"".join(b"\0" + text(name.lower()) + text(value) for name, value in fields.items())
        self.socket.sendall(b"".join(frame(CONTINUATION if at else HEADERS, END_HEADERS if at + FRAME_BYTES >= len(block) else 0, stream,
                                           block[at:at + FRAME_BYTES]) for at in range(0, len(block), FRAME_BYTES)))
        return stream

    def send(self, stream: int, body: bytes, is_last: bool = True) -> None:
        """Stops early if the node ends the call."""
        at = 0
        while at < len(body) and not self.replies[stream].is_over:
            size = min(len(body) - at, FRAME_BYTES, self._credit[0], self._first_window + self._credit[stream])
            if size <= 0:
                self.receive()
                continue
            self.socket.sendall(frame(DATA, END_STREAM if is_last and at + size == len(body) else 0, stream, body[at:at + size]))
            at += size
            self._credit[0] -= size
            self._credit[stream] -= size

    def cancel(self, *streams: int) -> None:
        self.socket.sendall(b"".join(frame(RST_STREAM, 0, stream, CANCEL.to_bytes(4, "big")) for stream in streams))

    def finish(self, stream: int) -> Reply:
        began = time.monotonic()
        while not self.replies[stream].is_over:
            self.receive()
        self.replies[stream].seconds = time.monotonic() - began
        return self.replies[stream]

    def call(self, path: str, body: bytes, head: Optional[dict[str, str]] = None) -> Reply:
        stream = self.begin(path, head)
        self.send(stream, body)
        return self.finish(stream)

    def receive(self) -> None:
        """Waits for bytes, and handles the frames that they complete."""
        try:
            more = self.socket.recv(1 << 18)
        except ConnectionError:
            more = b""
        if not more:
            self.is_closed = True
            for reply in self.replies.values():
                if not reply.is_over:
                    reply.reset = f"GOAWAY {self.goaway[1]}" if self.goaway else "closed without GOAWAY"
        unread, at = self._unread, 0
        unread += more
        while at + 9 <= len(unread) and (end := at + 9 + int.from_bytes(unread[at:at + 3], "big")) <= len(unread):
            self._take(unread[at + 3], unread[at + 4], int.from_bytes(unread[at + 5:at + 9], "big"), unread[at + 9:end])
            at = end
        del unread[:at]

    def _take(self, kind: int, flags: int, stream: int, data: bytearray) -> None:
        reply = self.replies.get(stream) or Reply()
        if kind == DATA:
            reply.body += data if self._is_kept else data[:KEPT_BYTES - len(reply.body)]
            reply.size += len(data)
            self._unreturned += len(data)
            if self._unreturned > LARGEST_WINDOW // 2:
                self.socket.sendall(frame(WINDOW_UPDATE, 0, 0, self._unreturned.to_bytes(4, "big")))
                self._unreturned = 0
        elif kind == HEADERS:
            reply.head.update(read_header_block(bytes(data)))
            reply.status = int(reply.head.get("grpc-status", -1))
        elif kind == RST_STREAM and not reply.is_over:
            reply.reset = f"RST_STREAM {ERROR_NAMES.get(data[3], data[3])}"
        elif kind == GOAWAY:
            self.goaway = int.from_bytes(data[:4], "big"), ERROR_NAMES.get(data[7], str(data[7]))
        elif kind == WINDOW_UPDATE:
            self._credit[stream] += int.from_bytes(data, "big")
        elif kind == PING and not flags & ACK:
            self.socket.sendall(frame(PING, ACK, 0, bytes(data)))
        elif kind == SETTINGS and not flags & ACK:
            for at in range(0, len(data), 6):
                if data[at:at + 2] == b"\0\4":
                    self._first_window = int.from_bytes(data[at + 2:at + 6], "big")
            self.socket.sendall(frame(SETTINGS, ACK, 0))
