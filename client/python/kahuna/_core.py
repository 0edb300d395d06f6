"""Sends requests to the cluster: queues them, chooses the node, logs in, and repeats them."""

from __future__ import annotations

import os
import ssl
from typing import NamedTuple

from . import errors
from ._arguments import check_seconds
from ._credentials import Password
from ._http import Connection, Malformed, Response, encode_request
from ._local import Home, Lane, Local, depth
from ._nodes import PATIENCE_MIN, Nodes, Options
from ._requests import Effect, Foreign, Identity, Reply, Request, answer_in, parse
from ._transport import NEVER, Event, Pauses, Stopped, Transport, now

NODE_SHARE = 0.9  # of the time of a try; the rest is for the node's explanation to arrive
TOKEN_RENEWED_AFTER = 6 * 3600.0
CONNECT_MAX = 2.0
LEARNING_MAX = 1.0
REFUSAL_MAX = 0.25  # a node delays its answer to a user beyond its limit
BODY_MAX = 64 << 20  # a node reads that much of a request that it refuses, so that its answer arrives

# Another try may succeed.
TRANSIENT = (errors.Unavailable, errors.Overloaded, errors.RequestTimeout)


def node_timeout(seconds: float) -> int:
    """The milliseconds after which a node is to give up, so that a client that waits for `seconds` still learns why."""
    return min(int(max(seconds, 0.0) * NODE_SHARE * 1000) + 1, 60_000)


class Login(NamedTuple):
    token: str
    since: float
    cluster: str | None  # that has issued the token


class Core:
    """What all calls of a client share."""

    def __init__(self, transport: Transport, options: Options) -> None:
        self.transport = transport
        self.options = options
        self.nodes = Nodes(options)
        self.login: Login | None = None
        self._locals = {os.getpid(): Local(transport)}

    @property
    def local(self) -> Local:
        process = os.getpid()
        if process not in self._locals:
            self._locals.setdefault(process, Local(self.transport))
            for ancestor in self._locals.copy().keys() - {process}:
                if forked := self._locals.pop(ancestor, None):
                    forked.close_connections()
        return self._locals[process]

    def seconds(self, timeout: float | None) -> float:
        return self.options.timeout if timeout is None else check_seconds(timeout)

    async def ask(
        self, request: Request, timeout: float | None = None, lane: Lane = Lane.CALLS, identity: Identity | None = None, stop: Event = NEVER
    ) -> Reply:
        """Repeats the request until a node's answer is final, or the time is up. Raises a `KahunaError`, or `Stopped`.

        If the answer comes as lines, the caller closes the response.
        """
        seconds = max(self.seconds(timeout), 0.001)
        if len(request.body) > BODY_MAX:
            raise errors.InvalidArgument(f"the request has {len(request.body)} bytes, more than any node accepts; store smaller values")
        local, called = self.local, now()
        local.resume_jobs()
        home = local.home()
        if lane.is_call:
            local.is_closed = False
            if local.starting:
                await local.wait_for_all(local.starting, called + seconds, stop)
                # As in a queue, a call with hardly any time left is not sent, since it would not learn why it fails.
                if called + seconds - now() < seconds / 10 and not stop.is_set:
                    cause = f": {home.explanation}" if home.explanation else ""
                    late = "a watch of this client has not begun in time, so the call that follows it was not sent"
                    raise errors.Unavailable(late + cause)
        gate = home.gate((lane, depth.get() if lane is Lane.CALLS else 0), lane.size) if lane.size else None
        deadline = await home.take_turn(gate, seconds, called, stop) if gate else called + seconds
        tries = Tries(self, local, home, request, identity, stop)
        try:
            if gate:
                home.asking(tries)
            reply = await tries.run(deadline, seconds)
        finally:
            if gate:
                home.asked(tries, tries.is_answered)
                gate.leave()
        if lane not in (Lane.RENEWALS, Lane.CHECKS) and self.nodes.begin_learning():
            await tries.learn(min(deadline, now() + LEARNING_MAX))
        return reply

    async def write(self, request: Request, timeout: float | None = None, lane: Lane = Lane.CALLS, is_ephemeral: bool = False) -> Reply:
        """A write that is applied once, even if it is sent repeatedly."""
        # A new leader does not remember requests for ephemeral keys, so those with an unknown outcome are not repeated.
        request.effect = Effect.ONCE if is_ephemeral else Effect.REPEATABLE
        identity = Identity(self.local.lasting if lane is Lane.BACKGROUND else self.local.writes)
        try:
            return await self.ask(request, timeout, lane, identity)
        finally:
            identity.end()


class Stranger(Exception):
    """A learned address does not lead to this cluster."""


class Replaced(Exception):
    """An address leads to another cluster than the one that may have applied the request."""


class Tries:
    """The tries of one request. Once the outcome of one is unknown, so is that of the request, whatever later ones are told."""

    def __init__(self, core: Core, local: Local, home: Home, request: Request, identity: Identity | None, stop: Event) -> None:
        self.is_answered = False
        self._core, self._local, self._home, self._nodes = core, local, home, core.nodes
        self._request, self._identity, self._stop = request, identity, stop
        self._applied = identity.applied if identity else "no"
        self._cluster = core.nodes.cluster  # that may have applied the request
        self._node = core.nodes.choose()
        self._address = ""  # the IP address of the present try, once it is known
        self._why: errors.KahunaError | None = None  # the last try has failed
        self._explanation = ""  # the last one that a node has given
        self._is_sent = False  # of the present try
        self._login: Login | None = None  # that it was sent with
        self._answered_by: str | None = None  # the cluster of the last answer
        self._began = now()

    async def run(self, deadline: float, seconds: float) -> Reply:
        pauses = Pauses(self._core.transport, self._stop)
        try:
            while not self._stop.is_set and (left := deadline - now()) > 0:
                if isinstance(self._why, errors.Overloaded) and left < REFUSAL_MAX:
                    break  # the try would get no answer, which looks like an outage
                if self._explanation and left < min(seconds / 20, REFUSAL_MAX):
                    break  # the node would give up before it knows a reason
                self._node, self._address, self._is_sent, self._login = self._nodes.choose(), "", False, None
                due = now() + self._request.wait_left
                try:
                    reply = await self._try(self._patience(left), deadline)
                    self.is_answered = True
                    return reply
                except Stranger:
                    self._nodes.drop(self._node)
                    continue
                except Replaced:
                    raise errors.unanswered(f"{self._node.authority} now leads to another cluster", "unknown") from None
                except errors.KahunaError as refused:  # first, since a RequestTimeout is an OSError too
                    self._take_refusal(refused)
                    if isinstance(refused, errors.Overloaded):
                        pauses.last_at_least(0.1)
                        pauses.ask_for(str(refused))
                    if isinstance(refused, errors.RequestTimeout) and deadline - now() < seconds / 10:
                        break  # too little time for another try, whose error would tell less
                except OSError as broken:
                    if self._stop.is_set:
                        self._nodes.given_up(self._node, self._address, due)
                    else:
                        self._take_break(broken)
                except BaseException:
                    self._nodes.given_up(self._node, self._address, due)
                    raise
                if self._request.effect is Effect.ONCE and self._applied == "unknown":
                    break
                await pauses.take(deadline - now())
            if self._stop.is_set:
                raise Stopped
            self.is_answered = isinstance(self._why, errors.Overloaded)
            raise self._final(self._why or errors.Unavailable("no node answered in time"))
        finally:
            # Its traceback refers to this object, and the cycle would keep the connections of a client that is dropped.
            self._why = None

    def _take_refusal(self, refused: errors.KahunaError) -> None:
        """Raises the error, unless another try may succeed."""
        self._why = refused
        is_foreign = isinstance(refused, Foreign)
        if is_foreign or refused.applied == "unknown":
            self._doubt()
        if isinstance(refused, errors.Unauthenticated) and self._may_login_help():
            self._why = errors.Unavailable("the token was refused, and no time was left to log in again; retry")
            if self._core.login is self._login:
                self._core.login = None
        elif is_foreign and self._nodes.is_learned(self._node):
            self._nodes.drop(self._node)
        elif self._is_final(refused):
            self.is_answered = not is_foreign
            try:
                raise self._final(refused)
            finally:
                del refused  # as in run()
        else:
            self._home.last_failure = self._home.explanation = self._explanation = str(refused)
            self._nodes.pass_over(self._node, self._address)

    def _may_login_help(self) -> bool:
        """An older token than this request may have expired. After a move, some connections still lead to the former cluster."""
        return self._login is not None and (self._login.since <= self._began or self._login.cluster != self._answered_by)

    def _take_break(self, broken: OSError) -> None:
        node = self._node
        if self._nodes.is_learned(node) and not self._is_sent:
            # The address may be reachable only from other nodes.
            return self._nodes.rest(node, self._address)
        if isinstance(broken, ssl.SSLCertVerificationError):
            advice = "check ca="
            if broken.verify_code in (62, 64):  # X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH
                advice = "use an address that the node's certificate has, or add this one with kahuna-cli certs node"
            raise self._final(errors.Unauthenticated(f"{node.authority}: {broken.verify_message.rstrip('.')}; {advice}")) from broken
        self._doubt()
        place = node.authority if self._address in ("", node.host) else f"{node.authority} ({self._address})"
        cause = f"{place}: {str(broken) or type(broken).__name__}"
        self._home.last_failure = cause = f"{self._explanation}; then {cause}" if self._explanation else cause
        self._why = errors.unanswered(cause, self._applied)
        self._why.__cause__ = broken
        self._nodes.pass_over(node, self._address)

    def _patience(self, left: float) -> float:
        """A node that hangs must leave time for the next one. Even a single address may lead to several nodes."""
        if self._request.waits_until is not None:
            return min(left, self._request.wait_left + self._core.options.timeout / 2)
        is_last = self._request.effect is Effect.ONCE
        return min(left if is_last else max(left / 2, min(left, PATIENCE_MIN)), self._request.patience_max)

    def _doubt(self) -> None:
        if self._is_sent and self._request.effect is not Effect.NONE:
            self._applied = "unknown"
            if self._identity:
                self._identity.applied = "unknown"

    def _is_final(self, error: errors.KahunaError) -> bool:
        if isinstance(error, errors.Overloaded) and self._request.is_over_if_overloaded:
            return self._is_sent and self._applied == "no"
        return not isinstance(error, TRANSIENT)

    def _final(self, error: errors.KahunaError) -> errors.KahunaError:
        # A node gives these answers only if no try has committed the transaction.
        is_certain = isinstance(error, (errors.Aborted, errors.ScriptError)) and self._is_sent
        return error if is_certain else errors.with_applied(error, self._applied)

    # --- one try

    async def _try(self, patience: float, deadline: float) -> Reply:
        head = await self._credentials(patience, deadline)
        connection = await self._connect(patience, deadline)
        if self._identity:
            head["Kahuna-Request"] = self._identity.next_try()
        if self._applied == "no":
            self._cluster = self._nodes.cluster
        elif self._cluster and self._request.waits_until is None:
            # A promoted standby may have the write's effect, but does not remember its request.
            head["Kahuna-Cluster"] = self._cluster
        self._is_sent = True
        self._request.query["timeout"] = node_timeout(min(patience, deadline - now()) - self._request.wait_left)
        return await self._exchange(connection, self._request, head, patience, deadline)

    async def _exchange(self, connection: Connection, request: Request, head: dict[str, str], patience: float, deadline: float) -> Reply:
        node, sent = self._node, now()
        is_learned = self._nodes.is_learned(node)
        if is_learned:
            head.setdefault("Kahuna-Cluster", str(self._nodes.cluster))
        # A retry may name the former cluster, and a node of the present one rightly refuses it.
        is_suspect = is_learned and str(self._nodes.cluster).startswith(head["Kahuna-Cluster"])
        response = await self._response(connection, request, head, patience, deadline)
        is_open = not response.is_complete
        try:
            self._answered_by = response.head.get("kahuna-cluster")
            self._nodes.heard(node, self._answered_by)
            if is_suspect and response.status == 421 and (request.method == "HEAD" or parse(response.body).get("applied") == "no"):
                raise Stranger
            if response.status == 421 and "Kahuna-Cluster" in head and "kahuna-cluster" in response.head:
                raise Replaced
            reply = Reply(node, response, answer_in(response, request), sent)
            is_open = False
            return reply
        finally:
            if is_open:
                connection.close()
            elif response.is_complete:
                self._give_back(response)

    async def _response(self, connection: Connection, request: Request, head: dict[str, str], patience: float, deadline: float) -> Response:
        try:
            self._stop.listen(connection.close)
            data = encode_request(request.method, self._node, request.target(), {**head, **request.head}, request.body)
            response = await connection.ask(data, request.method == "HEAD", patience, deadline)
            ahead = request.read_ahead if response.status == 200 else None
            while not response.is_complete and (ahead is None or b"\n" not in response.body):
                await response.read_more(patience, deadline)
            try:
                while not response.is_complete and ahead and len(response.body) < ahead:
                    await response.read_more(patience, deadline)
            except OSError:
                connection.close()  # the caller takes the lines that have come, and then notices it
            return response
        except BaseException:
            connection.close()
            raise
        finally:
            self._stop.ignore(connection.close)

    def _give_back(self, response: Response) -> None:
        # If the stop is not set yet, it will not close the connection. After 413 the request may not have been read to its end.
        if response.is_last or response.status == 413 or self._stop.is_set or self._local.is_closed:
            response.connection.close()
        else:
            response.is_given_back = True
            self._home.keep(self._node, response.connection)

    async def _connect(self, patience: float, deadline: float) -> Connection:
        node, certificates = self._node, self._core.options.certificates
        tls = certificates.context() if certificates and node.is_tls else None
        if connection := self._home.idle_connection(node, self._nodes.address_of(node), tls):
            self._address = connection.address
            return connection
        is_learned = self._nodes.is_learned(node)
        seconds = min(patience, LEARNING_MAX if is_learned else CONNECT_MAX)
        found = await self._local.lookups.addresses_of(node.host, min(now() + seconds, deadline), self._stop)
        connection = await self._open(self._nodes.take_addresses(node, found), tls, min(now() + seconds, deadline))
        if not is_learned:
            return connection
        # Each new connection is checked, since the address may have been given to another machine. No credentials are sent before.
        response = await self._response(connection, Request("GET", "/v1/nodes", ()), {}, seconds, min(now() + seconds, deadline))
        cluster = response.head.get("kahuna-cluster") or parse(response.body).get("cluster")
        if not self._nodes.is_own(cluster):
            connection.close()
            raise Stranger() if cluster or response.status < 500 else Malformed("the address does not serve requests")
        if not response.is_last:
            return connection
        connection.close()
        return await self._open([connection.address], tls, min(now() + seconds, deadline))

    async def _open(self, addresses: list[str], tls: ssl.SSLContext | None, deadline: float) -> Connection:
        """Connects to the first of the addresses that accepts."""
        node, (address, *others) = self._node, addresses
        while True:
            self._address = address
            try:
                stream = await self._core.transport.open(node.host, address, node.port, tls, deadline - now(), self._stop)
            except OSError as broken:
                if self._stop.is_set:
                    raise
                self._nodes.pass_over_address(node, address)
                if not others or now() >= deadline or isinstance(broken, (TimeoutError, ssl.SSLCertVerificationError)):
                    raise
                address, *others = others
            else:
                return Connection(stream, address, tls)

    async def _credentials(self, patience: float, deadline: float) -> dict[str, str]:
        core, options = self._core, self._core.options
        if options.user is None or options.password is None:
            return {}
        login = core.login
        if login is None or now() - login.since > TOKEN_RENEWED_AFTER:
            login = await self._log_in(options.password, login, patience, deadline)
        self._login = login
        return {"Authorization": f"Bearer {login.token}"}

    async def _log_in(self, password: Password, outdated: Login | None, patience: float, deadline: float) -> Login:
        """Checking a password is slow, so calls share one login."""
        core, gate, until = self._core, self._home.gate("login"), min(now() + patience, deadline)
        if not await gate.enter(lambda: until, self._stop):
            raise TimeoutError("no answer to the login in time")
        try:
            login = core.login
            if login is None or login is outdated:
                token = await self._ask_token(password, patience, deadline)
                core.login = login = Login(token, now(), self._answered_by)
            return login
        finally:
            gate.leave()

    async def _ask_token(self, password: Password, patience: float, deadline: float) -> str:
        login = Request("POST", "/v1/login", ()).with_json({"user": self._core.options.user, "password": password.text()})
        try:
            return str((await self._exchange(await self._connect(patience, deadline), login, {}, patience, deadline)).answer["token"])
        except errors.Unauthenticated as refused:
            if not (advice := password.advice()):
                raise
            raise errors.Unauthenticated(f"{refused}; {advice}", answer=refused.answer) from None

    async def learn(self, deadline: float) -> None:
        """Asks the node that has answered for the addresses of the others, in case the known ones fail."""
        try:
            head = await self._credentials(LEARNING_MAX, deadline)
            request = Request("GET", "/v1/nodes", ("found",))
            reply = await self._exchange(await self._connect(LEARNING_MAX, deadline), request, head, LEARNING_MAX, deadline)
            self._nodes.learn(self._node, reply.answer)
        except (OSError, Stopped, Stranger, Replaced, *TRANSIENT):
            self._nodes.learn_soon()
        except (ValueError, errors.KahunaError):
            pass
