"""A caller for each interface of a node. All of them report their answers in one form."""

from __future__ import annotations

import base64
import json
import re
import subprocess
import time
from dataclasses import dataclass, field
from typing import Callable, Optional
from urllib.parse import quote, urlencode

import messages
from messages import Call
from nodes import Cluster, end_with_parent
from resp import Connection, Error
from wire import Http2, Reply, ask_http, fields_of, framed, http_request, to_json, to_protobuf


@dataclass
class Answer:
    is_ok: bool
    text: str  # the status, and the beginning of what was said
    seconds: float  # from the end of sending
    pause: Optional[str] = None  # that the caller is asked to make
    fields: dict = field(default_factory=dict, repr=False)  # of a short answer in JSON


def succeeds(answer: Answer) -> Answer:
    assert answer.is_ok, f"the request was refused: {answer.text}"
    return answer


def answer_of_http(reply: Reply) -> Answer:
    fields = json.loads(reply.body) if reply.size < 1 << 16 and reply.body.count(b"\n") <= 1 and reply.body[:1] == b"{" else {}
    text = f"{reply.status} {reply.body[:500].decode(errors='replace')}"
    return Answer(reply.status == 200, text, reply.seconds, reply.head.get("retry-after"), fields)


def answer_of_grpc(reply: Reply) -> Answer:
    text = reply.reset or f"{reply.status} {reply.head.get('grpc-message', '')}"
    return Answer(reply.status == 0, text, reply.seconds, reply.head.get("grpc-retry-pushback-ms"))


def basic(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


class Caller:
    name = ""  # as in docs/reference/limits.md
    is_grpc = False
    key_prefix = ""  # that the node puts before the caller's keys

    def __init__(self, cluster: Cluster, user: str = "admin", secret: str = "") -> None:
        self.cluster, self.user = cluster, user
        self.port = cluster.nodes[0].http_port
        self.head: dict[str, str] = {}
        if secret and not isinstance(self, (Native, Redis)):
            self.head["Authorization"] = "Bearer " + succeeds(Http(cluster).log_in(user, secret)).fields["token"]

    def close(self) -> None:
        pass


class Native(Caller):
    """One kahuna-cli, which reads commands as JSON."""

    name = "native"
    _shell: Optional[subprocess.Popen] = None

    def lines(self, lines: list[str]) -> Answer:
        """Returns the first refusal, or else the last answer. The lines of a batch must fit into the pipes."""
        if self._shell is None:
            options = ["--format", "json", "--timeout", "60s", "--on-error", "continue"]
            self._shell = subprocess.Popen([*self.cluster.command("kahuna-cli", self.user), *options],
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=end_with_parent)
            self.ask("whoami")
        self._shell.stdin.write("".join(f"{line}\n" for line in lines).encode())
        self._shell.stdin.flush()
        began, answers = time.monotonic(), []
        for _ in lines:
            line = self._shell.stdout.readline()
            fields = json.loads(line)
            pause = re.search(r"retry after (\d+) ms", fields.get("message", ""))
            text = f"{fields['code']}: {fields['message']}" if "code" in fields else line[:500].decode()
            answers.append(Answer(fields["status"] != "error", text, time.monotonic() - began, pause and pause[1], fields))
        return next((answer for answer in answers if not answer.is_ok), answers[-1])

    def ask(self, *words: object) -> Answer:
        return self.lines([json.dumps({"command": words})])

    def ask_all(self, commands: list[list]) -> Answer:
        """Sends small commands in batches, until one is refused."""
        lines = [json.dumps({"command": words}) for words in commands]
        step = max(1, min(200, 30_000 // len(lines[0])))
        for at in range(0, len(lines), step):
            if not (answer := self.lines(lines[at:at + step])).is_ok:
                break
        return answer

    def set(self, key: str, value: bytes = b"v", expires_ms: int = 0) -> Answer:
        return self.ask("set", key, value.decode(), *(["ex", expires_ms] if expires_ms else []))

    def list(self, prefix: str, **options: object) -> Answer:
        return self.ask("scan by prefix", prefix, *(word for option in options.items() for word in option))

    def lock(self, name: str, **options: object) -> Answer:
        return self.ask("lock", name, "ex", "10m", *(word for option in options.items() for word in option))

    def script(self, text: str, **parameters: str) -> Answer:
        answer = self.ask("eval", text, *(f"{name}={value}" for name, value in parameters.items()))
        answer.is_ok = answer.fields["status"] == "committed"
        return answer

    def log_in(self, user: str, password: str) -> Answer:
        public = self.cluster.folder / "certs/public"
        public.mkdir(exist_ok=True)
        (public / "ca.crt").write_bytes((self.cluster.folder / "certs/admin/ca.crt").read_bytes())
        began = time.monotonic()
        done = subprocess.run([*self.cluster.command("kahuna-cli", "public"), "--user", user, "whoami"], env={"KAHUNA_PASSWORD": password},
                              capture_output=True, text=True)
        return Answer(done.returncode == 0, done.stderr, time.monotonic() - began)

    def close(self) -> None:
        if self._shell is not None:
            self._shell.kill()
            self._shell.communicate()


class Http(Caller):
    name = "HTTP"
    small_request = ("GET", "/v1/keys?prefix=none", b"")

    def ask(self, method: str, path: str, body: bytes = b"", **query: object) -> Answer:
        target = f"{path}?{urlencode(query)}" if query else path
        return answer_of_http(ask_http(self.port, http_request(method, target, body, self.head)))

    def set(self, key: str, value: bytes = b"v", expires_ms: int = 0, **options: object) -> Answer:
        return self.ask("PUT", f"/v1/keys/{quote(key)}", value, **({"ex": expires_ms} if expires_ms else {}), **options)

    def list(self, prefix: str, **options: object) -> Answer:
        return self.ask("GET", "/v1/keys", prefix=prefix, timeout="60s", **options)

    def lock(self, name: str, **options: object) -> Answer:
        return self.ask("PUT", f"/v1/locks/{quote(name)}", ex="10m", **options)

    def transaction(self, operations: list[dict], **fields: object) -> Answer:
        body = {"operations": operations, **({} if "transaction" in fields else {"timeout": "5m"}), **fields}
        return self.ask("POST", "/v1/transaction", json.dumps(body).encode(), timeout="60s")

    def script(self, text: str, **parameters: str) -> Answer:
        return self.ask("POST", "/v1/script", json.dumps({"script": text, "parameters": parameters}).encode())

    def log_in(self, user: str, password: str) -> Answer:
        return self.ask("POST", "/v1/login", json.dumps({"user": user, "password": password}).encode())


class Foreign(Caller):
    """A caller of another product's protocol."""

    small_call: Call

    def encode(self, call: Call) -> bytes:
        return to_protobuf(call.message) if self.is_grpc else to_json(call.message)

    def ask(self, call: Call, body: Optional[bytes] = None, head: Optional[dict[str, str]] = None) -> Answer:
        """`body` takes the place of the call's message."""
        body, head = self.encode(call) if body is None else body, {**self.head, **(head or {})}
        if not self.is_grpc:
            return self.judge(call, ask_http(self.port, http_request("POST", call.json_path, body, head)))
        with Http2(self.port) as connection:
            return self.judge(call, connection.call(call.grpc_path, framed(body), {"grpc-timeout": "60S", **head}))

    def judge(self, call: Call, reply: Reply) -> Answer:
        return answer_of_grpc(reply) if self.is_grpc else answer_of_http(reply)


class Etcd(Foreign):
    small_call = messages.etcd_range("none")

    def set(self, key: str, value: bytes = b"v") -> Answer:
        return self.ask(messages.etcd_put(key, value))

    def list(self, prefix: str) -> Answer:
        return self.ask(messages.etcd_range(prefix, True))

    def log_in(self, user: str, password: str) -> Answer:
        return self.ask(messages.etcd_login(user, password))

    def judge(self, call: Call, reply: Reply) -> Answer:
        answer = super().judge(call, reply)
        # A stream in JSON has the status 200 even if it ends with an error.
        answer.is_ok = answer.is_ok and (self.is_grpc or b'{"error"' not in reply.body)
        return answer


def original_refusal(call: Call, reply: Reply, is_grpc: bool) -> str:
    """The first refusal in an answer of the original's protocol, be it of the call or of an item. Empty if there is none."""
    refusals = (3, 5, 99) if call.grpc_path.startswith("/Sequencer/") else (99, 100, 101, 102)
    if not is_grpc:
        found = re.search(rb'"type":(%s)\b(?:.{0,5000}?"reason":"([^"]*))?' % "|".join(map(str, refusals)).encode(), reply.body)
        return f"type {found[1].decode()} {(found[2] or b'').decode()}" if found else ""
    fields = fields_of(next(reply.messages()))
    if call.grpc_path.endswith("Requests"):
        fields = fields_of(fields[max(fields)][0])
    if call.grpc_path.endswith("ManyValues"):
        types = [fields_of(item).get(1, [0])[0] for item in fields[2]]
    else:
        types = fields.get(1 if call.grpc_path.endswith("ByPrefix") else 2, [])
    reason = f" {fields[3][0].decode()}" if call.grpc_path.endswith("Script") and 3 in fields else ""
    return next((f"type {number}{reason}" for number in types if number in refusals), "")


class Original(Foreign):
    small_call = messages.original_scan("none")
    last_reply: Reply

    def begin(self) -> Callable[[Call], Answer]:
        """Returns a function that asks within a new transaction."""
        succeeds(self.ask(messages.original_start()))
        if self.is_grpc:
            told = fields_of(next(self.last_reply.messages()))
            parts = [told.get(number, [0])[0] for number in (3, 4, 5)]
        else:
            parts = list(json.loads(self.last_reply.body)["transactionId"].values())

        def ask(call: Call) -> Answer:
            first = 2 if call == messages.original_rollback() else 1
            named = {(first + at, "nlc"[at]): part for at, part in enumerate(parts)}
            return self.ask(call._replace(message={**(named if self.is_grpc else {(0, "transactionId"): named}), **call.message}))

        return ask

    def set(self, key: str, value: bytes = b"v", expires_ms: int = 0) -> Answer:
        return self.ask(messages.original_set(key, value, expires_ms=expires_ms))

    def list(self, prefix: str) -> Answer:
        return self.ask(messages.original_scan(prefix))

    def lock(self, name: str, note: str = "owner") -> Answer:
        return self.ask(messages.original_lock(name, note.encode()))

    def script(self, text: str, **parameters: str) -> Answer:
        return self.ask(messages.original_script(text, parameters))

    def log_in(self, user: str, password: str) -> Answer:
        return self.ask(self.small_call, head=basic(user, password))

    def judge(self, call: Call, reply: Reply) -> Answer:
        self.last_reply = reply
        answer = super().judge(call, reply)
        refusal = answer.is_ok and original_refusal(call, reply, self.is_grpc)
        return Answer(False, refusal, reply.seconds) if refusal else answer


class EtcdJson(Etcd):
    name = "etcd JSON"


class EtcdGrpc(Etcd):
    name, is_grpc = "etcd gRPC", True


class OriginalRest(Original):
    name = "original REST"


class OriginalGrpc(Original):
    name, is_grpc = "original gRPC", True


class Redis(Caller):
    """One connection to the Redis port."""

    name, key_prefix = "Redis", "redis0:"

    def __init__(self, cluster: Cluster, user: str = "admin", secret: str = "") -> None:
        super().__init__(cluster, user)
        self._connection = Connection(cluster.nodes[0].redis_port)
        if secret:
            succeeds(self.log_in(user, secret))

    def ask_all(self, commands: list) -> Answer:
        """Sends a pipeline. Returns the first refusal, or else the last answer."""
        self._connection.send(commands)
        began = time.monotonic()
        replies = [self._connection.read() for _ in commands]
        refusal = next((reply.text for reply in replies if isinstance(reply, Error)), "")
        pause = re.search(r"retry after (\d+) ms", refusal)
        return Answer(not refusal, refusal, time.monotonic() - began, pause and pause[1])

    def ask(self, *words: object) -> Answer:
        return self.ask_all([words])

    def set(self, key: str, value: bytes = b"v", expires_ms: int = 0) -> Answer:
        return self.ask("SET", key, value, *(["PX", expires_ms] if expires_ms else []))

    def transaction(self, commands: list) -> Answer:
        return self.ask_all([["MULTI"], *commands, ["EXEC"]])

    def script(self, text: str, *keys: str) -> Answer:
        return self.ask("EVAL", text, len(keys), *keys)

    def log_in(self, user: str, password: str) -> Answer:
        return self.ask("AUTH", user, password)

    def close(self) -> None:
        self._connection.close()


CALLERS = [Native, Http, EtcdJson, EtcdGrpc, OriginalRest, OriginalGrpc, Redis]
