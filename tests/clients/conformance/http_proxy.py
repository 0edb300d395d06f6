"""The faulty proxy for HTTP."""

from __future__ import annotations

import asyncio
import contextlib
import re

from http_messages import BROKEN, LAST_CHUNK, Message, exchange, read_chunks, read_message
from proxy import Proxy

# A silence costs a client much of its timeout, so it is rare.
FAULTS = {
    "drop request": 2,
    "ignore request": 0.3,
    "cut request": 1,
    "delay request": 2,
    "refuse request": 2,
    "late request": 2,
    "drop answer": 2,
    "withhold answer": 0.3,
    "cut answer": 2,
    "shorten answer": 1,
    "delay answer": 2,
    "replace answer": 5,
}
DOUBLES = {"double request": 3, "double request late": 3}
STREAM_FAULTS = {"delay chunk": 2, "drop chunk": 2, "cut chunk": 2, "end stream": 1}
OUTAGE_FAULTS = {"closed": "drop request", "requests": "refuse request", "answers": "replace answer"}


def may_be_doubled(request: Message) -> bool:
    """Whether a node can recognize a repetition, or need not."""
    is_step = request.words[1].startswith("/v1/transaction") and b'"transaction"' in request.body
    return request.words[0] in ("GET", "HEAD") or "kahuna-request" in request.fields or is_step


def is_decisive(request: Message) -> bool:
    """Whether it is a commit or ends a lock. These are few, and most can go wrong with them."""
    is_whole = request.words[1].startswith("/v1/script") or re.search(rb'"op": ?"add"', request.body) is not None
    is_release = request.words[0] == "DELETE" and request.words[1].startswith("/v1/locks")
    return is_whole or is_release or re.search(rb'"operations": ?\[\]', request.body) is not None


class HttpProxy(Proxy):
    @property
    def addresses(self) -> list[str]:
        return [f"http://127.0.0.1:{port}" for port in self.ports]

    async def serve(self, node: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request = await read_message(reader)
        try:
            from_node, to_node = await asyncio.open_connection("127.0.0.1", self.node_ports[node])
        except OSError:
            if self.dice.random() < 0.5:
                writer.write(self._page(request))
            return
        with contextlib.closing(to_node):
            while await self._pass_on(node, request, writer, from_node, to_node):
                request = await read_message(reader)

    async def _pass_on(
        self, node: int, request: Message, client: asyncio.StreamWriter, from_node: asyncio.StreamReader, to_node: asyncio.StreamWriter
    ) -> bool:
        """Returns whether the connection stays open."""
        if request.is_chunked:
            raise ValueError("the proxy takes no requests in chunks; send Content-Length")
        self.node_in_use = node
        faults = {**FAULTS, **DOUBLES} if may_be_doubled(request) else FAULTS
        if self.outage:
            fault: str | None = OUTAGE_FAULTS[self.outage]
        elif is_decisive(request):
            fault = self.draw({**faults, "replace answer": 25}, 5)
        else:
            fault = self.draw(faults)
        is_watch = request.words[1].startswith("/v1/watch")
        # A watch that connects at once would rarely have a change to miss.
        if is_watch and self.rate:
            await asyncio.sleep(self.dice.uniform(0, 0.25))
        summary = f"n{node + 1} {' '.join(request.words[:2])} {request.fields.get('kahuna-request', '')} {request.body.decode('latin-1')}"
        self.log(f"{fault or 'pass'}: {summary}")

        async def send_copy(port: int) -> None:
            self.log(f"copy to n{self.node_ports.index(port) + 1}: {summary}")
            self.log(f"answer to the copy: {(await exchange(port, request.encode())).body.decode('latin-1')}")

        if fault in ("late request", *DOUBLES) and not is_watch:
            port = self.node_ports[node] if fault == "late request" else self.dice.choice(self.node_ports)
            self.later(lambda: send_copy(port), 0.003 if fault == "double request" else 1.2)
        if fault in ("refuse request", "late request"):
            client.write(self._page(request))
        elif fault == "ignore request":
            await asyncio.Event().wait()
        elif fault == "cut request":
            to_node.write(self.cut(request.encode()))
        elif fault != "drop request":
            if fault == "delay request":
                await self.delay()
            try:
                to_node.write(request.encode())
                answer = await read_message(from_node, request.words[0] != "HEAD")
            except BROKEN:
                fault = self.dice.choice(("drop answer", "replace answer"))
                client.write(self._page(request) if fault == "replace answer" else b"")
                return False
            self.log(f"answer {answer.status} to {' '.join(request.words[:2])}: {answer.body.decode('latin-1')}")
            if fault in DOUBLES and answer.json().get("applied") == "no":
                # The other copy may be applied.
                client.write(self._page(request, 502))
                return False
            return await self._pass_back(request, answer, fault, client, from_node)
        return False

    async def _pass_back(
        self, request: Message, answer: Message, fault: str | None, client: asyncio.StreamWriter, from_node: asyncio.StreamReader
    ) -> bool:
        answer.body = self.hide_nodes(answer.body)
        if fault == "replace answer":
            client.write(self._page(request))
        elif fault == "withhold answer":
            await asyncio.Event().wait()
        elif fault == "shorten answer" and answer.json():
            # The length fits the shorter body, as after a proxy that took the end of a connection for the end of the answer.
            body = self.cut(answer.body.rstrip())
            if 400 <= answer.status < 500:
                # Clients do not repeat a request that something other than a node has refused.
                self.error_codes.add("internal")
            client.write(re.sub(rb"(?i)content-length: \d+", b"Content-Length: %d" % len(body), answer.head) + body)
            return True
        elif fault in ("cut answer", "shorten answer"):
            client.write(self.cut(answer.encode()))
        elif fault != "drop answer":
            if fault == "delay answer":
                await self.delay()
            client.write(answer.encode())
            if answer.is_chunked and not await self._pass_stream(client, from_node):
                return False
            return answer.fields.get("connection") != "close"
        return False

    async def _pass_stream(self, client: asyncio.StreamWriter, from_node: asyncio.StreamReader) -> bool:
        async for chunk in read_chunks(from_node):
            fault = self.draw(STREAM_FAULTS, 1.5)
            if fault:
                self.log(f"{fault}: {chunk!r}")
            if fault == "delay chunk":
                await self.delay()
            elif fault:
                client.write({"drop chunk": b"", "cut chunk": self.cut(chunk), "end stream": LAST_CHUNK}[fault])
                return False
            client.write(self.hide_nodes(chunk))
        return True

    def _page(self, request: Message, status: int | None = None) -> bytes:
        """An error page of the proxy's own."""
        title = {502: "502 Bad Gateway", 504: "504 Gateway Time-out"}[status or self.dice.choice((502, 504))]
        body = f"<html><head><title>{title}</title></head><body><h1>{title}</h1></body></html>\r\n"
        head = f"HTTP/1.1 {title}\r\nContent-Type: text/html\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        return (head if request.words[0] == "HEAD" else head + body).encode()
