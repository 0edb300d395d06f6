"""The client and the settings of a broker's connection or of a result backend."""

from __future__ import annotations

import logging
import time
from typing import Any, Callable, Iterable, Mapping, TypeVar
from urllib.parse import quote, urlsplit

from .. import Aborted, KahunaError, Overloaded, ReadOnly, RequestTimeout, Unavailable, connect

T = TypeVar("T")

# Full disks count as an outage, because a worker that connected again would give up the tasks that it runs.
TRANSIENT = (Unavailable, Overloaded, RequestTimeout, Aborted, ReadOnly)
CLIENT_OPTIONS = ("password_file", "ca", "cert", "timeout", "discover")
RETRY_PAUSE = 0.1

logger = logging.getLogger("kahuna")


def is_transient(error: KahunaError) -> bool:
    return isinstance(error, TRANSIENT) or error.applied == "unknown"


class Store:
    """Any number of threads may share it, and a forked child may go on using it."""

    def __init__(self, urls: Iterable[str], user: str | None, password: str | None, path: str | None, options: Mapping[str, Any]) -> None:
        """Only the hosts and ports of `urls` count. Options that are not known here may be those of Celery or kombu."""
        scheme = "https" if options.get("ca") or options.get("cert") else "http"
        endpoints = [f"{scheme}://{urlsplit(url).netloc.rpartition('@')[2] or '127.0.0.1'}" for url in urls]
        self.db = connect(endpoints, user=user, password=password, **{name: options[name] for name in CLIENT_OPTIONS if name in options})
        self.session_ttl = float(options.get("session_ttl", 10))
        self._retry_timeout = float(options.get("retry_timeout", 30))
        self._prefix = (path or "").strip("/") or "celery"

    def name(self, *parts: str) -> str:
        """Returns the name of a key or a bucket. A `/` in a part does not begin another bucket."""
        return "/".join([self._prefix, *(quote(part, safe="@:") for part in parts)])

    def retry(self, call: Callable[[], T], is_wanted: Callable[[], bool] | None = None) -> T:
        """Repeats a call through an outage, for `retry_timeout` or while `is_wanted`.

        Each try is a new request, and an earlier one may still be applied after it. The call must be harmless then.
        """
        deadline, has_warned = time.monotonic() + self._retry_timeout, False
        while True:
            try:
                return call()
            except KahunaError as error:
                if not is_transient(error) or not (is_wanted() if is_wanted else time.monotonic() < deadline):
                    raise
                if not has_warned:
                    logger.warning("a request has failed, and is repeated: %s", error)
                    has_warned = True
            time.sleep(RETRY_PAUSE)
