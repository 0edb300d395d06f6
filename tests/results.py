#!/usr/bin/env python3
"""Reads the results of the last run of scripts/test.

  tests/results.py COMMAND [RESULTS]    RESULTS is the run's folder, by default build/dev/results

  summary    prints the tests' CPU time, and counts them
  promises   fails unless every test that the table of guarantees.md names has run whole and has passed
  weigh      writes the costs of the tests that have passed to tests/costs.txt
"""
import re
import sys
from pathlib import Path
from xml.etree import ElementTree

SOURCE = Path(__file__).resolve().parents[1]
COSTS = SOURCE / "tests/costs.txt"
COSTS_HEADER = """\
# The elapsed seconds of each test, and the tenths of a core that it uses meanwhile. They decide only which tests run side by side.
# `tests/results.py weigh` writes this file after a run of `scripts/test all`.
"""


def outcomes_in(results):
    """Returns "passed", "failed" or "skipped" by the name of the test."""
    def outcome(case):
        if case.get("status") == "run":
            return "passed"
        # CTest also reports a test as not run if its program is missing.
        is_skipped = any(note.get("message", "").startswith("SKIP_") for note in case.iter("skipped"))
        return "skipped" if is_skipped else "failed"

    return {case.get("name"): outcome(case) for report in results.glob("*.xml") for case in ElementTree.parse(report).iter("testcase")}


def costs_in(results):
    """Returns the elapsed and the CPU seconds by the name of the test."""
    return {file.name: [float(word) for word in file.read_text().split()] for file in results.glob("costs/*")}


def summary(results):
    outcomes = list(outcomes_in(results).values())
    print(f"The tests used {sum(cpu for _, cpu in costs_in(results).values()):.0f} s of CPU time.")
    print(", ".join(f"{outcomes.count(word)} {word}" for word in ("passed", "failed", "skipped")))
    return 0


def promises(results):
    page = (SOURCE / "docs/start/guarantees.md").read_text()
    named = sorted(set(re.findall(r"`([a-z0-9_]+)`", page[page.index("| Promise |"):])))
    outcomes = outcomes_in(results)
    states = {name: outcomes.get(f"system_{name}") or outcomes.get(name, "not run") for name in named}
    missing = [f"{name} ({state})" for name, state in states.items() if state != "passed"]
    if missing:
        print(f"guarantees.md names tests that have not passed: {', '.join(missing)}; make them pass, or correct the page", file=sys.stderr)
        return 1
    print(f"All {len(named)} tests that guarantees.md names have passed.")
    return 0


def weigh(results):
    outcomes = outcomes_in(results)
    lines = {line.split()[0]: line for line in COSTS.read_text().splitlines() if not line.startswith("#")}
    for name, (elapsed, cpu) in costs_in(results).items():
        if outcomes.get(name) == "passed":
            # A test that mostly waits still needs a core for its bursts.
            lines[name] = f"{name} {max(1, round(elapsed))} {max(2, round(10 * cpu / max(elapsed, 1)))}"
    COSTS.write_text(COSTS_HEADER + "".join(f"{line}\n" for _, line in sorted(lines.items())))
    return 0


if __name__ == "__main__":
    commands = {command.__name__: command for command in (summary, promises, weigh)}
    if len(sys.argv) not in (2, 3) or sys.argv[1] not in commands:
        print(__doc__, file=sys.stderr)
        sys.exit(2)
    sys.exit(commands[sys.argv[1]](Path(sys.argv[2]) if len(sys.argv) == 3 else SOURCE / "build/dev/results"))
