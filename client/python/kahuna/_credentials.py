"""Certificates and passwords in files. These are replaced while a program runs, so they are read again."""

from __future__ import annotations

import contextlib
import functools
import logging
import os
import re
import ssl
from typing import Iterable, Union

from ._transport import now

Path = Union[str, "os.PathLike[str]"]

RELOAD_PAUSE = 1.0  # while the files are invalid
SECRET = re.compile("kahuna_[0-9a-f]{64}")

log = logging.getLogger("kahuna")


class NotText(ValueError):
    """A file is not UTF-8 text."""


def read_text(path: str) -> str:
    """The file may begin with a byte-order mark. UTF-16 without a mark can be valid UTF-8, but has NUL bytes."""
    # The decoder's error holds the secret, so it must not become the context of the one that is raised.
    with contextlib.suppress(UnicodeDecodeError), open(path, encoding="utf-8-sig") as file:
        if "\0" not in (text := file.read()):
            return text
    raise NotText(f"{path} is not UTF-8 text; save it as UTF-8")


def version_of(paths: Iterable[str]) -> tuple[object, ...]:
    """Changes when one of the files is written, replaced or removed."""
    versions: list[object] = []
    for path in paths:
        with contextlib.suppress(OSError):
            status = os.stat(path)
            versions.append((path, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))
    return tuple(versions)


@functools.lru_cache(maxsize=16)
def tls_context(ca: str | None, own: tuple[str, ...], version: object) -> ssl.SSLContext:
    """Reading certificates takes longer than many requests, so clients share the result until the files change."""
    for path in filter(None, (ca, *own)):
        read_text(path)  # the module ssl does not name a missing file, and skips what it cannot decode
    tls = ssl.create_default_context(cafile=ca)
    if own:
        tls.load_cert_chain(*own)
    return tls


class Certificates:
    """The authority, and the user's certificate and key. Threads share this without a mutex: a lost update only repeats a load."""

    def __init__(self, ca: Path | None, cert: Path | tuple[Path, Path] | None) -> None:
        self._ca = os.path.abspath(ca) if ca else None
        own: Iterable[Path] = () if not cert else (cert,) if isinstance(cert, (str, os.PathLike)) else cert
        self._own = tuple(os.path.abspath(path) for path in own)
        self.paths = [path for path in (self._ca or os.environ.get("SSL_CERT_FILE"), *self._own) if path]
        self._loaded = self._load(version_of(self.paths))
        self._invalid: tuple[object, float] = None, 0.0

    def context(self) -> ssl.SSLContext:
        """Files are replaced one after the other, so the old ones stay in use until the new ones are valid together."""
        version, (invalid, tried_at) = version_of(self.paths), self._invalid
        if version != self._loaded[0] and (version != invalid or now() >= tried_at + RELOAD_PAUSE):
            try:
                self._loaded = self._load(version)
            except (OSError, NotText) as error:
                self._invalid = version, now()
                if version != invalid:
                    log.warning("the changed certificates cannot be used, so the old ones stay: %s; check %s", error, ", ".join(self.paths))
        return self._loaded[1]

    def _load(self, version: object) -> tuple[object, ssl.SSLContext]:
        return version, tls_context(self._ca, self._own, (version, os.environ.get("SSL_CERT_FILE"), os.environ.get("SSL_CERT_DIR")))


class Password:
    """Is given, or is the first line of a file. White space there is a part of a password; around a secret it is ignored."""

    def __init__(self, given: str | None, file: Path | None) -> None:
        self.paths = [] if file is None else [os.path.abspath(file)]
        self._fault: str | None = None  # why the present file is not used
        self._text = self._read() if given is None else given

    def text(self) -> str:
        """A file may be empty or missing while it is replaced, so the last password stays in use until there is a new one."""
        if self.paths:
            fault = None
            try:
                self._text = self._read()
            except NotText as error:
                fault = str(error)
                if fault != self._fault:
                    log.warning("the changed password cannot be used, so the old one stays: %s", fault)
            except (OSError, ValueError):
                pass
            self._fault = fault
        return self._text

    def _read(self) -> str:
        text = read_text(self.paths[0])
        if SECRET.fullmatch(secret := text.lstrip().partition("\n")[0].rstrip()):
            return secret
        if not (line := text.partition("\n")[0]):
            raise ValueError(f"{self.paths[0]} has no password; write it on the first line")
        return line

    def advice(self) -> str | None:
        """Names a likely cause if the password is refused."""
        if self._fault:
            return self._fault
        text = str(self._text)
        if text.endswith("\n"):
            return "the password ends with a line break, so give its file as password_file"
        if text != text.strip():
            return f"the password{f' in {self.paths[0]}' if self.paths else ''} begins or ends with white space, which counts as part of it"
        return None
