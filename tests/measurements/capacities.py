"""The figures of `scripts/scale out`: which rounds count, their table, and their file."""

from __future__ import annotations

import json
import statistics
from typing import NamedTuple, Sequence

from turns import spread, table

OTHER_BUILD = "3 nodes of the other build"
# Below this share of its quota, the busiest node was not what limited the load.
SATURATED = 0.9


class Round(NamedTuple):
    """One load on one cluster."""

    per_second: float
    busiest_cores: float
    quota_cores: float
    errors: int
    is_contended: bool = False  # its requests wait for each other, so the nodes may have time left that it cannot use

    @property
    def capacity(self) -> float:
        """Operations for each second of CPU time of the busiest node. A contended load is charged the node's whole quota."""
        cores = max(self.busiest_cores, self.quota_cores) if self.is_contended else self.busiest_cores
        return self.per_second / cores if cores else 0

    @property
    def flaw(self) -> str:
        """The reason why the round does not count, or an empty string."""
        if self.errors:
            return "errors"
        if not self.per_second:
            return "no answers"
        return "below quota" if self.busiest_cores < SATURATED * self.quota_cores and not self.is_contended else ""


def ratios(mine: Sequence[Round], theirs: Sequence[Round]) -> list[float]:
    """One for each round that counts on both clusters. The speed of the machine varies too much to compare different rounds."""
    return [one.capacity / other.capacity for one, other in zip(mine, theirs) if not one.flaw and not other.flaw]


def share_note(counted: int, rounds: int) -> str:
    return f" [{counted} of {rounds} rounds]" if counted < rounds else ""


def capacity_cell(rounds: Sequence[Round]) -> str:
    found = [one.capacity for one in rounds if not one.flaw]
    return (f"{statistics.median(found):,.0f}" if found else "none") + share_note(len(found), len(rounds))


def ratio_cell(mine: Sequence[Round], theirs: Sequence[Round]) -> str:
    found = ratios(mine, theirs)
    return (f"{statistics.median(found):.2f} ({spread(found)})" if found else "none") + share_note(len(found), len(mine))


class Capacities(NamedTuple):
    clusters: list[str]
    loads: dict[str, dict[str, list[Round]]]  # by load and cluster
    settings: dict[str, int]

    def pairs(self) -> list[tuple[str, str]]:
        """Each cluster is compared with the first one, and with that of the other build."""
        own = [name for name in self.clusters if name != OTHER_BUILD]
        return [(name, own[0]) for name in own[1:]] + [(name, OTHER_BUILD) for name in own if OTHER_BUILD in self.clusters]

    def is_complete(self) -> bool:
        pairs = [*self.pairs(), (self.clusters[0], self.clusters[0])]
        return all(ratios(of[name], of[base]) for of in self.loads.values() for name, base in pairs)

    def report(self) -> str:
        heads = ["load", *self.clusters, *(f"{name} over {base}" for name, base in self.pairs())]
        rows = [[load, *(capacity_cell(of[name]) for name in self.clusters), *(ratio_cell(of[a], of[b]) for a, b in self.pairs())]
                for load, of in self.loads.items()]
        flaws = [f"Not counted: {load}, {name}, round {number} ({one.flaw})."
                 for load, of in self.loads.items() for name in of for number, one in enumerate(of[name], 1) if one.flaw]
        legend = "Capacities are operations for each CPU second of the busiest node. All figures are medians (lowest … highest)."
        return "\n".join([table(heads, rows), "", legend, *flaws])

    def to_json(self) -> str:
        loads = {load: {name: [one._asdict() for one in of[name]] for name in of} for load, of in self.loads.items()}
        return json.dumps({"settings": self.settings, "clusters": self.clusters, "loads": loads}) + "\n"

    @staticmethod
    def from_json(text: str) -> Capacities:
        saved = json.loads(text)
        loads = {load: {name: [Round(**one) for one in of[name]] for name in of} for load, of in saved["loads"].items()}
        return Capacities(saved["clusters"], loads, saved["settings"])
