"""A proxy in front of one node. A test decides what becomes of each request."""

import contextlib
import http.client
import json
import socket
import threading
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from cluster import free_ports


@dataclass
class Request:
    method: str
    target: str
    head: dict
    body: bytes

    @property
    def identity(self):
        return dict(part.split("=") for part in self.head.get("Kahuna-Request", "").split(", ") if part)

    @property
    def is_step(self):
        return b'"commit"' in self.body

    @property
    def is_commit(self):
        return b'"operations":[]' in self.body.replace(b" ", b"")

    @property
    def is_claim(self):
        return self.method == "PUT" and self.target.startswith("/v1/locks/")


@dataclass
class Answer:
    """The proxy's own answer. With `is_passed_on` it replaces that of the node."""

    status: int
    body: bytes = b"<html><body>This is a proxy.</body></html>"
    is_passed_on: bool = False
    head: dict = field(default_factory=dict)


def refusal(status, code):
    """What a node answers."""
    return Answer(status, json.dumps({"status": "error", "code": code, "applied": "no", "message": code}).encode())


@dataclass
class Edit:
    """Passes the request on. `head` changes the answer's header fields, and `body` its body."""

    head: object = dict
    body: object = bytes


@dataclass
class Lines:
    """Passes a stream on while `is_passed` holds of its lines, which it may change, and then closes the connection."""

    is_passed: object


LOSE_ANSWER = "passes the request on, and closes the connection"
HOLD_ANSWER = "passes the request on, and stays silent"
HOLD = "stays silent"


def first(matches, *actions):
    """A rule for the first requests that match."""
    left = list(actions)
    return lambda request: left.pop(0) if left and matches(request) else None


def always(matches, action):
    return lambda request: action if matches(request) else None


class Proxy:
    def __init__(self, node):
        self.node = node
        self.rule = lambda request: None
        self.requests = []
        self.connections = {}  # from each client's socket to that of the node
        self.connections_max = 0
        self.is_silent = False  # streams pass nothing on
        self._port = free_ports(1)[0]
        self.address = f"http://127.0.0.1:{self._port}"
        self._listening = None
        self.heal()

    def heal(self):
        self.rule, self.is_silent = lambda request: None, False
        if self._listening is None:
            self._listening = socket.create_server(("127.0.0.1", self._port), backlog=1024)
            threading.Thread(target=self._accept, args=(self._listening,), daemon=True).start()

    def end(self):
        """Refuses connections until heal()."""
        listening, self._listening = self._listening, None
        if listening:
            shut(listening)
            listening.close()
        self.cut()

    def cut(self):
        for pair in list(self.connections.items()):
            shut(*pair)

    def seen(self, matches):
        return [request for request in self.requests if matches(request)]

    def replay(self, request):
        """Sends a copy of the request to the node, and returns the answer's object."""
        with contextlib.closing(http.client.HTTPConnection(urlsplit(self.node).netloc)) as node:
            node.request(request.method, request.target, request.body, request.head)
            return json.load(node.getresponse())

    def _accept(self, listening):
        with contextlib.suppress(OSError):
            while True:
                client = listening.accept()[0]
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.connections[client] = None
                self.connections_max = max(self.connections_max, len(self.connections))
                if self._listening is not listening:
                    shut(client)
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client):
        node = http.client.HTTPConnection(urlsplit(self.node).netloc)
        with client, client.makefile("rb") as reading, contextlib.closing(node), contextlib.suppress(OSError, http.client.HTTPException):
            try:
                while line := reading.readline():
                    method, target, _ = line.decode().split()
                    head = dict(http.client.parse_headers(reading))
                    request = Request(method, target, head, reading.read(int(head.get("Content-Length", 0))))
                    self.requests.append(request)
                    if not self._answer(client, node, request, self.rule(request)):
                        break
            finally:
                del self.connections[client]

    def _answer(self, client, node, request, action):
        """False: the connection is to be closed."""
        if action is not HOLD and (not isinstance(action, Answer) or action.is_passed_on):
            node.request(request.method, request.target, request.body, request.head)
            self.connections[client] = node.sock
            answer = node.getresponse()
            if answer.chunked:
                return self._stream(client, answer, action)
            status, head, body = answer.status, dict(answer.getheaders()), answer.read()
        if action in (HOLD, HOLD_ANSWER):
            client.recv(1)
        if action in (HOLD, HOLD_ANSWER, LOSE_ANSWER):
            return False
        if isinstance(action, Answer):
            status, head, body = action.status, dict(action.head), action.body
        elif isinstance(action, Edit):
            head, body = action.head(head), action.body(body)
        client.sendall(encode_head(status, {**head, "Content-Length": len(body)}) + (b"" if request.method == "HEAD" else body))
        return True

    def _stream(self, client, answer, action):
        def end_with_client():
            with contextlib.suppress(OSError):
                client.recv(1, socket.MSG_PEEK)
            shut(upstream)

        upstream = self.connections[client]
        threading.Thread(target=end_with_client, daemon=True).start()
        client.sendall(encode_head(answer.status, {**dict(answer.getheaders()), "Connection": "close"}))
        try:
            begun = b""
            while piece := answer.read1(1 << 16):
                *lines, begun = (begun + piece).split(b"\n")
                for line in lines:
                    if isinstance(action, Lines):
                        if not action.is_passed(fields := json.loads(line)):
                            return False
                        line = json.dumps(fields).encode()
                    if not self.is_silent:
                        client.sendall(b"%x\r\n%s\n\r\n" % (len(line) + 1, line))
            client.sendall(b"0\r\n\r\n")
            return False
        finally:
            shut(client)


def encode_head(status, head):
    return "".join([f"HTTP/1.1 {status} -\r\n", *(f"{name}: {value}\r\n" for name, value in head.items()), "\r\n"]).encode()


def shut(*sockets):
    for one in filter(None, sockets):
        with contextlib.suppress(OSError):
            one.shutdown(socket.SHUT_RDWR)
