"""Reads the parts of a Markdown page that the tests of the manual need: code blocks, links, tables and anchors."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from pathlib import Path


@dataclass
class Block:
    """A fenced code block, with the words of the comments `<!-- test: WORD ARGUMENT -->` that stand before it."""

    line: int
    language: str
    directives: dict[str, str]
    lines: list[str] = field(default_factory=list)

    @property
    def text(self) -> str:
        return "".join(f"{line}\n" for line in self.lines)


@dataclass
class Page:
    blocks: list[Block]
    prose: str  # the page with empty lines in place of its code blocks


def read_page(path: Path) -> Page:
    blocks: list[Block] = []
    prose: list[str] = []
    directives: dict[str, str] = {}
    fence = indentation = ""
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        opening = re.fullmatch(r"( *)(```+|~~~+) *([^`]*)", line)
        prose.append("" if fence or opening else line)
        if fence and line.strip() == fence:
            fence = ""
        elif fence:
            blocks[-1].lines.append(line.removeprefix(indentation))
        elif opening:
            indentation, fence, language = opening.groups()
            blocks.append(Block(number, language, directives))
            directives = {}
        elif directive := re.fullmatch(r" *<!-- test: (\S+) *(.*?) -->", line):
            directives[directive[1]] = directive[2]
    if fence:
        raise ValueError(f"{path}:{blocks[-1].line}: the code block has no end")
    return Page(blocks, "\n".join(prose))


def links_of(page: Page) -> list[tuple[int, str]]:
    """The line and the target of each link and image."""
    text = re.sub(r"(`+)(?:(?!\n\n).)+?\1", lambda code: "\n" * code[0].count("\n"), page.prose, flags=re.DOTALL)
    forms = r"""\]\(\s*([^\s)]*)[^)]*\)|^\[[^\]]+\]: +(\S+)|\b(?:src|href)="([^"]*)\""""
    return [(text.count("\n", 0, link.start()) + 1, link[link.lastindex or 0]) for link in re.finditer(forms, text, re.MULTILINE)]


def cells_of(row: str) -> list[str]:
    """A bar ends a cell even within code, unless it is escaped."""
    return re.split(r"(?<!\\)\|", row.strip().removeprefix("|").removesuffix("|"))


def faults_of_tables(page: Page) -> list[tuple[int, str]]:
    """The lines that a browser would show as text with bars, or with cells that are lost or misplaced."""
    faults: list[tuple[int, str]] = []
    lines = page.prose.split("\n")
    columns = 0
    for number, (line, following) in enumerate(zip(lines, [*lines[1:], ""]), 1):
        is_row = line.lstrip().startswith("|")
        is_heading = is_row and all(re.fullmatch(r" *:?-+:? *", cell) for cell in cells_of(following))
        if not is_row:
            if columns and line.strip():
                faults.append((number, "this line becomes a row; put an empty line before it"))
            columns = 0
        elif is_heading and columns:
            faults.append((number, "this heading becomes a row of the table above; put an empty line before it"))
        elif is_heading:
            columns = len(cells_of(line))
        elif not columns:
            faults.append((number, "this row is in no table; remove the empty line before it"))
        elif len(cells_of(line)) != columns:
            faults.append((number, f"this row has {len(cells_of(line))} cells instead of {columns}; write a bar within a cell as \\|"))
    return faults


def anchors_of(page: Page) -> set[str]:
    """The anchors that GitHub and GitLab give to the headings."""
    anchors: set[str] = set()
    for heading in re.findall(r"^#{1,6} +(.*?) *$", page.prose, re.MULTILINE):
        words = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
        anchor = first = re.sub(r"[^\w\- ]", "", words.lower()).replace(" ", "-")
        repetitions = 0
        while anchor in anchors:
            repetitions += 1
            anchor = f"{first}-{repetitions}"
        anchors.add(anchor)
    return anchors
