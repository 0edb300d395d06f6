"""Reads HTTP/1.1 messages as nodes and their clients write them."""

from __future__ import annotations

import asyncio
import json
from dataclasses import dataclass
from typing import Any, AsyncIterator

Json = dict[str, Any]

# What reading or writing raises when the other side is gone.
BROKEN = (OSError, asyncio.IncompleteReadError)
LAST_CHUNK = b"0\r\n\r\n"


@dataclass
class Message:
    head: bytes
    words: list[str]  # of the first line
    fields: dict[str, str]  # by names in lower case
    body: bytes = b""  # empty if it comes in chunks

    @property
    def is_chunked(self) -> bool:
        return self.fields.get("transfer-encoding") == "chunked"

    @property
    def status(self) -> int:
        return int(self.words[1])

    def encode(self) -> bytes:
        return self.head + self.body

    def json(self) -> Json:
        """The body's object, or an empty one if the body is not JSON."""
        found: Json = json.loads(self.body) if self.body and "json" in self.fields.get("content-type", "") else {}
        return found


async def read_message(reader: asyncio.StreamReader, has_body: bool = True) -> Message:
    head = await reader.readuntil(b"\r\n\r\n")
    first, *lines = head[:-4].decode("latin-1").split("\r\n")
    fields = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
    body = await reader.readexactly(int(fields.get("content-length", 0))) if has_body else b""
    return Message(head, first.split(" "), fields, body)


async def read_chunks(reader: asyncio.StreamReader) -> AsyncIterator[bytes]:
    """Yields each chunk with its framing, including the empty last one."""
    size = -1
    while size != 0:
        line = await reader.readuntil(b"\r\n")
        size = int(line, 16)
        yield line + await reader.readexactly(size + 2)


async def exchange(port: int, request: bytes) -> Message:
    """Sends one request on a connection of its own."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        writer.write(request)
        answer = await read_message(reader, not request.startswith(b"HEAD "))
        if answer.is_chunked:
            answer.body = b"".join([chunk.partition(b"\r\n")[2][:-2] async for chunk in read_chunks(reader)])
        return answer
    finally:
        writer.close()
