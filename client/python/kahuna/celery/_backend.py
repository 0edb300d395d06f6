"""The result backend for Celery. Each result is an expiring key."""

from __future__ import annotations

import threading
from typing import Any, Callable, Sequence

from celery import VERSION, maybe_signature, states  # type: ignore[import]
from celery.backends.base import KeyValueStoreBackend  # type: ignore[import]
from celery.exceptions import ChordError, ImproperlyConfigured, TimeoutError  # type: ignore[import]
from celery.result import ResultSet, allow_join_result  # type: ignore[import]
from kombu.exceptions import EncodeError  # type: ignore[import]
from kombu.utils.url import url_to_parts  # type: ignore[import]

from .. import Change, InvalidArgument, Watch
from ._store import Store, logger

# A part of a chord keeps its place in the count, so a repeated request or task counts once. The result says whether the part is the last,
# or is the first to find that the chord has expired. The size is 0 while parts are still to be sent, and after the end.
COUNT_PART = """STRICT
LET place = GET @part
IF place == null THEN
  LET before = GET @count
  IF before == null THEN LET place = '1' ELSE LET place = to_str(before + 1) END
  SET @count place EX @life
  SET @part place EX @life
END
LET size = GET @size
RETURN size == null || place == size
"""

_headers: dict[str, Sequence[Any]] = {}  # the results of the chords whose parts are being sent, by the id of their group


class Backend(KeyValueStoreBackend):  # type: ignore[misc]
    key_t = str
    supports_autoexpire = True

    def __init__(self, url: str | None = None, **options: Any) -> None:
        super().__init__(url=url, **options)
        urls = (url or "kahuna://").split(";")
        first = url_to_parts(urls[0])
        if first.query:
            raise ImproperlyConfigured("a URL of Kahuna has no query; give the options in result_backend_transport_options")
        self.url, self._urls = urls[0], url  # Celery shows `url`, and can hide only one password
        self._store = Store(urls, first.username, first.password, first.path, self.app.conf.result_backend_transport_options or {})
        self._db = self._store.db

    def __reduce__(self, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None) -> Any:
        return super().__reduce__(args, {**(kwargs or {}), "url": self._urls, "expires": self.expires})

    def _key(self, key: str) -> str:
        return self._store.name("results", key)

    def get(self, key: str) -> bytes | None:
        entry = self._store.retry(lambda: self._db.get(self._key(key)))
        return entry.value if entry else None

    def _set_with_state(self, key: str, value: str | bytes, state: str) -> None:
        if state in states.READY_STATES:
            return self.set(key, value)
        # With this condition, a try that arrives late cannot replace the task's result by an earlier state.
        entry = self._store.retry(lambda: self._db.get(self._key(key)))
        if not entry or self.decode(entry.value)["status"] != states.SUCCESS:
            self.set(key, value, if_revision=entry.revision if entry else -1)

    def set(self, key: str, value: str | bytes, **condition: Any) -> None:
        try:
            self._store.retry(lambda: self._db.set(self._key(key), value, expires=self.expires or None, **condition))
        except InvalidArgument as error:
            # Only after this error does Celery record that the task has failed. Otherwise its caller would wait for ever.
            raise EncodeError(f"the result cannot be stored: {error}") from error

    def delete(self, key: str) -> None:
        self._store.retry(lambda: self._db.delete(self._key(key)))

    def wait_for(self, task_id: str, timeout: float | None = None, on_interval: Callable[[], object] | None = None, **_: Any) -> Any:
        meta = self.get_task_meta(task_id)
        if meta["status"] in states.READY_STATES:
            return meta
        with self._store.retry(lambda: self._watch(self.get_key_for_task(task_id))) as watch:
            timer = threading.Timer(timeout or threading.TIMEOUT_MAX, watch.close)
            timer.daemon = True
            timer.start()
            try:
                for change in watch:
                    if change.value and (meta := self.decode_result(change.value))["status"] in states.READY_STATES:
                        return meta
                    if on_interval:
                        on_interval()
            finally:
                timer.cancel()
        raise TimeoutError(f"the task {task_id} has not ended within {timeout} s")

    def _watch(self, key: str) -> Watch[Change]:
        # With `current` and `waiting`, the watch also reports its heartbeats.
        watch = self._db.watch(key=self._key(key), state=True, current=True, waiting=True)
        watch.ready()
        return watch

    # --- chords

    def apply_chord(self, header_result_args: Sequence[Any], body: Any, **_: Any) -> None:
        group_id, results = header_result_args
        self.set(self.get_key_for_chord(group_id, ".size"), "0", if_absent=True)
        # A header that is a generator must be read now to fix the ids of its parts. Celery 5.2, however, would then send only the first.
        _headers[group_id] = [*iter(results)] if VERSION >= (5, 3) else results

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        """Celery calls this before it sends the last part. A worker calls it again with the size of a group within the header."""
        if results := _headers.pop(group_id, None):
            self.app.GroupResult(group_id, results).save(backend=self)
            self.set(self.get_key_for_chord(group_id, ".size"), str(chord_size))

    def on_chord_part_return(self, request: Any, state: str, result: Any, **_: Any) -> None:
        if not request.group:
            return
        endings = {"part": f".part.{request.id}", "count": ".count", "size": ".size"}
        keys = {name: self._key(self.get_key_for_chord(request.group, ending)) for name, ending in endings.items()}
        life_ms = str(round((self.expires or 0) * 1000))
        is_last = self._store.retry(lambda: bool(self._db.script(COUNT_PART, {**keys, "life": life_ms})))
        if not is_last:
            return
        body = maybe_signature(request.chord, app=self.app)
        try:
            header = self.restore_group(request.group, cache=False)
            if header is None:
                raise LookupError("its group has expired; raise result_expires")
            with allow_join_result():
                results = self._join(header)
            body.delay(results)
        except Exception as error:
            logger.exception("the chord %s has failed", request.group)
            failure = ChordError(f"the chord {request.group} has failed: {error!r}")
            failure.__cause__ = error
            self.chord_error_from_stack(body, failure)
        # If the last part runs again from here on, it no longer counts as the last, so the body is not sent again.
        self.set(self.get_key_for_chord(request.group, ".size"), "0")
        self.delete_group(request.group)

    def _join(self, result: Any) -> Any:
        """Celery's join has one timeout for all results, which a large chord or a failover would exceed."""
        if isinstance(result, ResultSet):
            return [self._join(part) for part in result.results]
        return result.get(timeout=self.app.conf.result_chord_join_timeout)
