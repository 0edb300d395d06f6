#!/usr/bin/env python3
"""Draws the comparison table of docs/operate/performance.md as docs/images/comparison.svg."""

from __future__ import annotations

import argparse
import math
import re
import sys
from html import escape
from pathlib import Path
from typing import Iterator, NamedTuple

DOCS = Path(__file__).resolve().parents[2] / "docs"
RATIO = re.compile(r"([\d.]+) \(([\d.]+) to ([\d.]+)\)")
COLOURS = "#0072b2", "#e69f00", "#009e73"
WIDTH, LEFT, RIGHT, TOP, LINE, GAP = 800, 260, 640, 60, 20, 12  # pixels


class Bar(NamedTuple):
    store: str
    median: float
    lowest: float
    highest: float


def read_table(page: str) -> dict[str, list[Bar]]:
    """Returns the bars of each workload."""
    lines = page[page.index("| Operation | Clients |"):].split("\n\n")[0].splitlines()
    heads, _, *rows = ([cell.strip(" `") for cell in line.split("|")[1:-1]] for line in lines)
    return {f"{row[0]}, {row[1]} client{'' if row[1] == '1' else 's'}":
            [Bar(store, *map(float, ratio.groups())) for store, cell in zip(heads, row) if (ratio := RATIO.fullmatch(cell))]
            for row in rows}


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{escape(words)}</text>'


def draw(workloads: dict[str, list[Bar]]) -> Iterator[str]:
    every = [bar for bars in workloads.values() for bar in bars]
    colours = dict(zip(dict.fromkeys(bar.store for bar in every), COLOURS))
    last_tick = math.ceil(max(bar.highest for bar in every))
    height = TOP + LINE * len(every) + GAP * len(workloads)

    def x_of(ratio: float) -> int:
        return round(LEFT + (RIGHT - LEFT) * ratio / last_tick)

    yield f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">'
    yield '<rect width="100%" height="100%" fill="white"/>'
    yield text(WIDTH / 2, 22, "Kahuna's rate as a multiple of each store's. Lines span the lowest and the highest round.", "middle")
    for tick in range(last_tick + 1):
        yield text(x_of(tick), TOP - 10, str(tick), "middle")
        yield f'<path d="M{x_of(tick)} {TOP - 5}V{height - GAP}" stroke="{"#555" if tick == 1 else "#eee"}"/>'
    y = TOP
    for workload, bars in workloads.items():
        yield text(LEFT - 10, y + LINE * len(bars) / 2 + 3, workload, "end")
        for bar in bars:
            yield f'<rect x="{LEFT}" y="{y}" width="{x_of(bar.median) - LEFT}" height="16" fill="{colours[bar.store]}"/>'
            yield f'<path d="M{x_of(bar.lowest)} {y + 8}H{x_of(bar.highest)}" stroke="black" stroke-width="2"/>'
            yield text(x_of(max(bar.highest, 1)) + 6, y + 13, f"{bar.median:.2f} × {bar.store}")
            y += LINE
        y += GAP
    yield "</svg>\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="writes nothing, and fails if the chart does not show the table")
    options = parser.parse_args()
    chart = "\n".join(draw(read_table((DOCS / "operate/performance.md").read_text(encoding="utf-8")))).encode()
    path = DOCS / "images/comparison.svg"
    if not options.check:
        path.write_bytes(chart)
    elif path.read_bytes() != chart:
        sys.exit(f"{path} does not show the table; run cli/bench/chart.py")


if __name__ == "__main__":
    main()
