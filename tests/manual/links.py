#!/usr/bin/env python3
"""Checks the links and anchors of all Markdown files, in the repository and as each Debian package installs them.

Usage: links.py SOURCE

site_test.py checks the links of the manual's site with the functions of this file.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
import tempfile
from html.parser import HTMLParser
from pathlib import Path
from typing import Iterator
from urllib.parse import unquote

from markdown import anchors_of, links_of, read_page


def pages_in(root: Path) -> Iterator[Path]:
    for folder, folders, files in os.walk(root):
        folders[:] = sorted(name for name in folders if not re.fullmatch(r"\..*|build|obj-.*|node_modules", name))
        if Path(folder) == root / "debian":
            folders.clear()  # a build of the packages leaves copies there
        yield from (Path(folder, name) for name in sorted(files) if name.endswith(".md"))


def faults_of_link(root: Path, page: Path, line: int, link: str, anchors: dict[Path, set[str]]) -> Iterator[str]:
    name, _, anchor = unquote(link).partition("#")
    target = Path(os.path.normpath(page.parent / name)) if name else page
    place = f"{page.relative_to(root)}:{line}: {link}"
    if not link or not target.is_relative_to(root) or not target.exists():
        yield f"{place}: there is no such file"
    elif anchor and anchor not in anchors.get(target, ()):
        yield f"{place}: there is no such heading"


def broken_links(root: Path) -> Iterator[str]:
    pages = {path: read_page(path) for path in pages_in(root)}
    anchors = {path: anchors_of(page) for path, page in pages.items()}
    for path, page in pages.items():
        for line, link in links_of(page):
            if not re.match(r"[a-z]+:", link):
                yield from faults_of_link(root, path, line, link, anchors)


class SitePage(HTMLParser):
    """What a browser finds in a page. `links` lacks the links to other sites, but has whatever the page would load from them."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[tuple[int, str]] = []
        self.text = ""
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attributes: list[tuple[str, str | None]]) -> None:
        for name, value in attributes:
            if name == "id":
                self.anchors.add(value or "")
            elif name in ("href", "src", "data-results") and not (tag == "a" and re.match(r"https?:", value or "")):
                self.links.append((self.getpos()[0], value or ""))

    def handle_data(self, data: str) -> None:
        self.text += data


def read_site(root: Path) -> dict[Path, SitePage]:
    return {path: SitePage(path) for path in sorted(root.rglob("*.html"))}


def broken_site_links(root: Path, pages: dict[Path, SitePage]) -> Iterator[str]:
    anchors = {path: page.anchors for path, page in pages.items()}
    for path, page in pages.items():
        for line, link in page.links:
            yield from faults_of_link(root, path, line, link, anchors)


def install(source: Path, listing: Path, destination: Path) -> None:
    """Does what dh_installdocs does with a file debian/PACKAGE.docs."""
    for pattern in re.sub(r"(?m)^#.*", "", listing.read_text(encoding="utf-8")).split():
        paths = list(source.glob(pattern))
        if not paths:
            raise SystemExit(f"debian/{listing.name}: nothing matches {pattern}")
        for path in paths:
            if path.is_dir():
                shutil.copytree(path, destination / path.name, dirs_exist_ok=True)
            else:
                shutil.copy(path, destination)


def main() -> int:
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    source = Path(sys.argv[1]).resolve()
    faults = list(broken_links(source))
    listings = sorted(source.glob("debian/*.docs"))
    if not listings:
        faults.append("there is no file debian/*.docs")
    for listing in listings:
        with tempfile.TemporaryDirectory(prefix="kahuna-links-") as folder:
            install(source, listing, Path(folder))
            faults += [f"in the package {listing.stem}: {fault}" for fault in broken_links(Path(folder))]
    print(*faults, f"{len(faults)} broken links in the repository and {len(listings)} packages", sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
