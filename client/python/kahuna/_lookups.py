"""Looks up the addresses of host names. Nothing can interrupt the system's lookup, so it runs in a thread that calls may abandon."""

from __future__ import annotations

import ipaddress
import socket
import threading

from ._transport import FOREVER, Event, Stopped, Transport, now

# A slow lookup may end between two tries, so its answer is kept for a multiple of the time that it took.
KEPT_FACTOR, KEPT_MAX = 10, 10.0


class Lookup:
    def __init__(self, host: str) -> None:
        self.ended = Event()
        self.addresses: list[str] = []
        self.failure = "the name has no address"
        self.kept_until = FOREVER
        self._host = host

    def run(self) -> None:
        began = now()
        try:
            for family, _, _, _, place in socket.getaddrinfo(self._host, None, type=socket.SOCK_STREAM):
                scope = place[-1] if family == socket.AF_INET6 else 0
                self.addresses.append(f"{place[0]}%{scope}" if scope else str(place[0]))
        except UnicodeError:
            self.failure = "this is not the name of a host"
        except OSError as error:
            self.failure = str(error)
        finally:
            self.kept_until = now() + min(KEPT_FACTOR * (now() - began), KEPT_MAX) if self.addresses else 0.0
            self.ended.set()


class Lookups:
    """Calls share the lookup of a name. Threads use this without a mutex: a lost update only repeats a lookup."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._latest: dict[str, Lookup] = {}

    async def addresses_of(self, host: str, deadline: float, stop: Event) -> list[str]:
        """Returns at least one address. Raises an `OSError`, or `Stopped`."""
        if is_address(host):
            return [host]
        lookup = self._latest.get(host)
        if lookup is None or now() >= lookup.kept_until:
            lookup = Lookup(host)
            try:
                threading.Thread(target=lookup.run, name="kahuna", daemon=True).start()
            except RuntimeError:  # the interpreter is ending, or the system has no more threads
                lookup.run()
            self._latest[host] = lookup
        while not lookup.ended.is_set:
            if stop.is_set:
                raise Stopped
            if now() >= deadline:
                raise TimeoutError("the name servers do not answer")
            await self._transport.wait(deadline - now(), lookup.ended, stop)
        if not lookup.addresses:
            raise OSError(lookup.failure)
        return lookup.addresses


def is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
