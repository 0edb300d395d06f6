"""Certificates and passwords in files. These are replaced while a program runs, so they are read again."""

from __future__ import annotations

import codecs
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
        for path in filter(None, (self._ca, *self._own)):
            os.stat(path)  # unlike the module ssl, this names a file that is missing
        self._loaded = self._load(version_of(self.paths))
        self._invalid: tuple[object, float] = None, 0.0

    def context(self) -> ssl.SSLContext:
        """Files are replaced one after the other, so the old ones stay in use until the new ones are valid together."""
        version, (invalid, tried_at) = version_of(self.paths), self._invalid
        if version != self._loaded[0] and (version != invalid or now() >= tried_at + RELOAD_PAUSE):
            try:
                self._loaded = self._load(version)
            except OSError as error:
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
        self._text = self._read() if given is None else given

    def text(self) -> str:
        """A file may be empty or missing while it is replaced, so the last password stays in use until there is a new one."""
        if self.paths:
            with contextlib.suppress(OSError, ValueError):
                self._text = self._read()
        return self._text

    def _read(self) -> str:
        with open(self.paths[0], "rb") as file:
            content = file.read()
        text = content.decode("utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig")
        if SECRET.fullmatch(secret := text.lstrip().partition("\n")[0].rstrip()):
            return secret
        if not (line := text.partition("\n")[0].removesuffix("\r")):
            raise ValueError(f"{self.paths[0]} has no password; write it on the first line")
        return line

    def advice(self) -> str | None:
        """Names a likely cause if the password is refused."""
        text = str(self._text)
        if text.endswith("\n"):
            return "the password ends with a line break, so give its file as password_file"
        if text != text.strip():
            return f"the password{f' in {self.paths[0]}' if self.paths else ''} begins or ends with white space, which counts as part of it"
        return None
