#!/usr/bin/env python3
"""Draws the charts of the manual.

docs/images/comparison.svg shows the comparison table of docs/operate/performance.md. docs/images/scale-out.svg shows the figures that
`scripts/scale out --json docs/images/scale-out.json` has saved, if there are any.
"""

from __future__ import annotations

import argparse
import itertools
import math
import re
import statistics
import sys
from html import escape
from pathlib import Path
from typing import Iterator, NamedTuple

from capacities import OTHER_BUILD, Capacities, ratios

DOCS = Path(__file__).resolve().parents[2] / "docs"
RATIO = re.compile(r"([\d.]+) \(([\d.]+) to ([\d.]+)\)")
COLOURS = "#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00"
WIDTH, LEFT, RIGHT, TOP, LINE, GAP = 800, 260, 640, 60, 20, 12  # pixels


class Bar(NamedTuple):
    label: str
    median: float
    lowest: float
    highest: float


def read_table(page: str) -> dict[str, list[Bar]]:
    """Returns the bars of each workload."""
    lines = page[page.index("| Operation | Clients |"):].split("\n\n")[0].splitlines()
    heads, _, *rows = ([cell.strip(" `") for cell in line.split("|")[1:-1]] for line in lines)
    return {f"{row[0]}, {row[1]} client{'' if row[1] == '1' else 's'}":
            [Bar(f"× {store}", *map(float, ratio.groups())) for store, cell in zip(heads, row) if (ratio := RATIO.fullmatch(cell))]
            for row in rows}


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{escape(words)}</text>'


def draw(title: str, workloads: dict[str, list[Bar]]) -> Iterator[str]:
    every = [bar for bars in workloads.values() for bar in bars]
    colours = dict(zip(dict.fromkeys(bar.label for bar in every), itertools.cycle(COLOURS)))
    last_tick = math.ceil(max(bar.highest for bar in every))
    height = TOP + LINE * len(every) + GAP * len(workloads)

    def x_of(ratio: float) -> int:
        return round(LEFT + (RIGHT - LEFT) * ratio / last_tick)

    yield f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="13">'
    yield '<rect width="100%" height="100%" fill="white"/>'
    yield text(WIDTH / 2, 22, f"{title}. Lines span the lowest and the highest round.", "middle")
    for tick in range(last_tick + 1):
        yield text(x_of(tick), TOP - 10, str(tick), "middle")
        yield f'<path d="M{x_of(tick)} {TOP - 5}V{height - GAP}" stroke="{"#555" if tick == 1 else "#eee"}"/>'
    y = TOP
    for workload, bars in workloads.items():
        yield text(LEFT - 10, y + LINE * len(bars) / 2 + 3, workload, "end")
        for bar in bars:
            yield f'<rect x="{LEFT}" y="{y}" width="{x_of(bar.median) - LEFT}" height="16" fill="{colours[bar.label]}"/>'
            yield f'<path d="M{x_of(bar.lowest)} {y + 8}H{x_of(bar.highest)}" stroke="black" stroke-width="2"/>'
            yield text(x_of(max(bar.highest, 1)) + 6, y + 13, f"{bar.median:.2f} {bar.label}")
            y += LINE
        y += GAP
    yield "</svg>\n"


def draw_capacities(saved: Capacities, base: str) -> Iterator[str]:
    names = [name for name, other in saved.pairs() if other == base]
    if not names:
        raise ValueError(f"no cluster was compared with {base}")
    workloads: dict[str, list[Bar]] = {load: [] for load in saved.loads}
    for (load, of), name in itertools.product(saved.loads.items(), names):
        if not (found := ratios(of[name], of[base])):
            raise ValueError(f"no round counts for {load} with {name}")
        workloads[load].append(Bar(f"with {name}", statistics.median(found), min(found), max(found)))
    return draw(f"Capacity as a multiple of that of {base}", workloads)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="writes nothing, and fails if a chart does not show its figures")
    parser.add_argument("--against", action="store_true", help="draws the ratios to the other build instead of those to the first cluster")
    parser.add_argument("file", nargs="?", type=Path, help="draws only these figures of `scripts/scale out`, as an SVG file beside them")
    options = parser.parse_args()
    charts = {}
    if not options.file:
        compared = read_table((DOCS / "operate/performance.md").read_text(encoding="utf-8"))
        charts[DOCS / "images/comparison.svg"] = draw("Kahuna's rate as a multiple of each store's", compared)
    for source in [options.file] if options.file else DOCS.glob("images/scale-out.json"):
        try:
            saved = Capacities.from_json(source.read_text(encoding="utf-8"))
            charts[source.with_suffix(".svg")] = draw_capacities(saved, OTHER_BUILD if options.against else saved.clusters[0])
        except (OSError, ValueError) as why:
            sys.exit(f"could not draw {source}: {why}")
        except (KeyError, TypeError):
            sys.exit(f"{source} was not saved by scripts/scale out")
    for path, lines in charts.items():
        chart = "\n".join(lines).encode()
        if not options.check:
            path.write_bytes(chart)
        elif not path.exists() or path.read_bytes() != chart:
            sys.exit(f"{path} does not show its figures; run tests/measurements/chart.py")


if __name__ == "__main__":
    main()
