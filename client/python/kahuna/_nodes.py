"""The options of a client, and the addresses that it knows."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import Iterable

from ._arguments import check_seconds
from ._credentials import Certificates, Password, Path, version_of
from ._http import Endpoint
from ._requests import Answer
from ._transport import now

NODES_KNOWN_FOR = 60.0
LEARNING_PAUSE = 1.0  # after the known addresses have turned out to be wrong, or could not be learned
REST = 5.0  # a learned address that could not be reached is not tried for this long
PATIENCE_MIN = 1.0  # a node gets this long for an answer before the next one is tried


@dataclass
class Options:
    endpoints: list[Endpoint]
    timeout: float
    user: str | None
    password: Password | None
    certificates: Certificates | None
    discover: bool = True
    has_user: bool = False  # only users have rate limits

    def version_of_files(self) -> tuple[object, ...]:
        """Is empty if no credentials come from files."""
        return version_of(path for part in (self.password, self.certificates) if part for path in part.paths)


def make_options(
    endpoints: str | Iterable[str],
    user: str | None,
    password: str | None,
    password_file: Path | None,
    ca: Path | None,
    cert: Path | tuple[Path, Path] | None,
    timeout: float,
    discover: bool,
) -> Options:
    texts = endpoints.split(",") if isinstance(endpoints, str) else list(endpoints)
    if not all(isinstance(text, str) for text in texts):
        raise TypeError('an endpoint is a str, such as "http://127.0.0.1:4871"')
    nodes = [Endpoint.of(text.strip()) for text in texts]
    if not nodes:
        raise ValueError("no endpoint; give one as http://HOST:PORT")
    check_seconds(timeout)
    if password_file is not None and password is not None:
        raise ValueError("both password and password_file are given; leave one out")
    if password_file is not None and not user:
        raise ValueError("password_file is given without a user; add user=")
    certificates = Certificates(ca, cert) if any(node.is_tls for node in nodes) else None
    if not certificates and (ca or cert):
        raise ValueError("certificates are given, but the endpoints begin with http://; write https://")
    secret = None if password is None and password_file is None else Password(password, password_file)
    return Options(nodes, timeout, user, secret, certificates, discover, bool(user or cert))


class Nodes:
    """The addresses that the program gave, and those learned from their cluster.

    A host name may have several IP addresses, each with another node behind it. They take turns as the endpoints do.
    A learned address may lead elsewhere for this client, so it is used only while it answers with the cluster's identity.
    Threads share this without a mutex: a lost update only changes the order of tries.
    """

    def __init__(self, options: Options) -> None:
        self.cluster: str | None = None
        self._given = frozenset(options.endpoints)
        self._needs_privacy = False
        self._order = random.sample(list(self._given), len(self._given))
        self._rests_until: dict[Endpoint, float] = {}
        self._addresses: dict[Endpoint, list[str]] = {}  # the IP addresses, in the order in which they are tried
        self._silences: dict[Endpoint, tuple[float, float]] = {}  # the seconds that were waited in vain, and up to when they are counted
        self._learn_at = 0.0 if options.discover else float("inf")
        if options.user and options.password:
            self.require_privacy()

    def require_privacy(self) -> None:
        """Must precede the sending of a password. Addresses that could leak it are refused, or no longer learned."""
        for node in self._given:
            if not node.is_private:
                raise ValueError(f"the password would travel to {node.authority} in clear text; write https://, and give the cluster's ca")
        self._needs_privacy = True
        self._order = [node for node in self._order if node.is_private]

    def is_learned(self, node: Endpoint) -> bool:
        return node not in self._given

    def choose(self) -> Endpoint:
        return next(node for node in self._order if self._rests_until.get(node, 0.0) <= now())

    def address_of(self, node: Endpoint) -> str:
        """The IP address for the next request; empty before the first lookup."""
        return self._addresses.get(node, [""])[0]

    def take_addresses(self, node: Endpoint, found: list[str]) -> list[str]:
        """Returns the result of a lookup in the order in which it is to be tried."""
        kept = [address for address in self._addresses.get(node, ()) if address in found]
        order = self._addresses[node] = list(dict.fromkeys(kept + found))
        return order

    def pass_over_address(self, node: Endpoint, address: str) -> None:
        if known := self._addresses.get(node):
            self._addresses[node] = sorted(known, key=lambda other: other == address)

    def pass_over(self, node: Endpoint, address: str) -> None:
        self.pass_over_address(node, address)
        self._silences[node] = 0.0, now()
        self._order = sorted(self._order, key=lambda other: other == node)

    def given_up(self, node: Endpoint, address: str, since: float) -> None:
        """A caller has cancelled a try whose answer was due since that time.

        Callers may always cancel before a try fails. So their waits add up until the node answers, and those that overlap count once.
        """
        seconds, counted_until = self._silences.get(node, (0.0, since))
        seconds += max(now() - max(since, counted_until), 0.0)
        if seconds >= PATIENCE_MIN:
            self.pass_over(node, address or self.address_of(node))
        else:
            self._silences[node] = seconds, now()

    def rest(self, learned: Endpoint, address: str) -> None:
        self._rests_until[learned] = now() + REST
        self.pass_over(learned, address)

    def drop(self, learned: Endpoint) -> None:
        self._order = [node for node in self._order if node != learned]

    def is_own(self, cluster: object) -> bool:
        """The identity of a cluster may grow by a suffix."""
        return self.cluster is not None and isinstance(cluster, str) and cluster.startswith(self.cluster)

    def heard(self, node: Endpoint, cluster: object) -> None:
        self._silences[node] = 0.0, now()
        if not isinstance(cluster, str) or not cluster or cluster == self.cluster or self.is_learned(node):
            return
        if self.cluster is not None and not self.is_own(cluster):
            self._order = [known for known in self._order if known in self._given]
            self.learn_soon()
        self.cluster = cluster

    def begin_learning(self) -> bool:
        """Whether the caller is to ask for the addresses now."""
        if now() < self._learn_at:
            return False
        self._learn_at = now() + NODES_KNOWN_FOR
        return True

    def learn_soon(self) -> None:
        if self._learn_at != float("inf"):
            self._learn_at = min(self._learn_at, now() + LEARNING_PAUSE)

    def learn(self, from_node: Endpoint, answer: Answer) -> None:
        self.heard(from_node, answer.get("cluster"))
        if not self.is_own(answer.get("cluster")):
            return
        found = {Endpoint.of(item["url"]) for item in answer.get("items", ()) if item.get("url")}
        # Passwords must not be sent without TLS.
        found = {node for node in found if node.is_tls == from_node.is_tls and (node.is_private or not self._needs_privacy)}
        kept = [node for node in self._order if node in found or node in self._given]
        news = list(found.difference(kept))
        random.shuffle(news)
        self._order = kept + news
        self._rests_until = {node: until for node, until in self._rests_until.copy().items() if node in found}
