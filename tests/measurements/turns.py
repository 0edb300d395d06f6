"""Lets loads take turns, and sums up their results (docs/internals/profiling.md, "How the systems are compared").

All clusters stay up, but only the one whose turn it is runs. The others are suspended, so a compaction goes on in the next turn of its
own cluster, and in no other. A load is never suspended, since the pause would count as latency: each turn starts a new one.
"""

from __future__ import annotations

import itertools
import statistics
import sys
from typing import Callable, Dict, List, Mapping, NamedTuple, Sequence

from clusters import Cluster, Kahuna, Result

Results = Dict[str, List[Result]]  # for each contender, one result of each round


class Contender(NamedTuple):
    cluster: Cluster  # it is suspended between turns
    load: Callable[[], Result]


def warmed(cluster: Kahuna, load: Callable[[], Result], keys: str = "") -> Contender:
    """Each turn begins with the keys in the leader's cache. `keys` has the options of kahunaload that choose them."""

    def turn() -> Result:
        cluster.warm(keys)
        return load()

    return Contender(cluster, turn)


def take_turns(figure: str, contenders: Mapping[str, Contender], rounds: int) -> Results:
    results: Results = {name: [] for name in contenders}
    order = [*contenders]
    # Every second round is reversed. Otherwise a machine that gets steadily faster would favor the last one.
    turns = [name for number in range(rounds) for name in (reversed(order) if number % 2 else order)]
    # A cluster keeps running between two turns of its own, which spares it an election.
    for cluster, names in itertools.groupby(turns, lambda name: contenders[name].cluster):
        cluster.resume()
        try:
            for name in names:
                results[name].append(result := contenders[name].load())
                print(f"{name:12} {figure:26} {result['per_second']:10.0f} /s  p50 {result['p50']:8.2f}  p99 {result['p99']:8.2f} ms"
                      + (f"  {result['cores']:.2f} cores of the nodes" if result.get("cores") else "")
                      + (f"  {result['cpu_us']:.0f} µs of the nodes" if result.get("cpu_us") else "")
                      + (f"  {result['errors']} errors" if result["errors"] else ""), file=sys.stderr, flush=True)
        finally:
            cluster.suspend()
    return results


def median(results: Sequence[Result], what: str = "per_second") -> float:
    return statistics.median(result[what] for result in results)


def ratios(mine: Sequence[Result], theirs: Sequence[Result], what: str = "per_second") -> list[float]:
    """One for each round."""
    return [one[what] / other[what] if other[what] else float("inf") for one, other in zip(mine, theirs)]


def spread(values: Sequence[float]) -> str:
    return f"{min(values):.2f} … {max(values):.2f}"


def ratio_cell(mine: Sequence[Result], theirs: Sequence[Result], what: str = "per_second") -> str:
    found = ratios(mine, theirs, what)
    return f"{statistics.median(found):.2f} ({spread(found)})" if found else ""


def rate_cell(results: Sequence[Result]) -> str:
    if not results:
        return ""
    errors = sum(result["errors"] for result in results)
    return f"{median(results):,.0f} ({median(results, 'p50'):.2f}, {median(results, 'p99'):.2f})" + (f" {errors} errors" if errors else "")


def table(heads: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join("| " + " | ".join(cells) + " |" for cells in (heads, ["---"] * len(heads), *rows))
