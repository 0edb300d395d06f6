#!/usr/bin/env python3
"""Runs clang-tidy on C++ files: scripts/tidy.py CLANG-TIDY BUILD-DIRECTORY FILE…

Much of clang-tidy's time goes into parsing headers. So it reads the units of a unity build, each of which has many sources, and as
few of them as contain all the files. It skips the other sources of those units. A file that is in no unit is checked alone.
"""
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import lru_cache
from pathlib import Path

ROOT = Path.cwd()
INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)
FINDING = re.compile(r"^(?=\S+:\d+:\d+: (?:warning|error|fatal error):)", re.MULTILINE)


@lru_cache(maxsize=None)
def includes_of(file: Path) -> list[Path]:
    candidates = (folder / name for name in INCLUDE.findall(file.read_text()) for folder in (ROOT, file.parent))
    return [path.resolve() for path in candidates if path.is_file()]


def contents_of(unit: Path) -> set[Path]:
    """Returns the unit and all files of this tree that it includes, directly or not."""
    found, left = {unit}, [unit]
    while left:
        for included in includes_of(left.pop()):
            if included not in found:
                found.add(included)
                left.append(included)
    return found


def ask_ninja(build: Path, *tool: str) -> list[str]:
    return subprocess.run(["ninja", "-C", str(build), "-t", *tool], check=True, capture_output=True, text=True).stdout.splitlines()


def units_of(build: Path) -> list[Path]:
    """Returns the translation units, and writes those that the build generates."""
    units = sorted({Path(entry["file"]).resolve() for entry in json.loads((build / "compile_commands.json").read_text())})
    generated = [line.removesuffix(": CUSTOM_COMMAND") for line in ask_ninja(build, "targets", "all")
                 if line.endswith((".cpp: CUSTOM_COMMAND", ".stamp: CUSTOM_COMMAND"))]
    # Ninja itself would first compile the libraries of their programs.
    for command in ask_ninja(build, "commands", "-s", *generated) if generated else []:
        subprocess.run(command, shell=True, check=True, cwd=build)
    return units


def cover(files: set[Path], candidates: list[Path]) -> dict[Path, set[Path]]:
    """Returns few candidates that contain all the files that any contains, the largest first. Each comes with its share of the files."""
    contents = {candidate: contents_of(candidate) for candidate in candidates}
    left, chosen = set(files), {}
    while left and contents:
        best = max(contents, key=lambda candidate: (len(contents[candidate] & left), -len(contents[candidate])))
        if not contents[best] & left:
            break
        chosen[best] = contents.pop(best) & left
        left -= chosen[best]
    return chosen


def choose_units(files: set[Path], units: list[Path]) -> dict[Path, list[Path]]:
    """Returns few units that contain all files. Each comes with those of its sources that are not needed."""
    shares = cover(files, units)
    chosen = {}
    for unit, share in shares.items():
        sources = [] if unit in files else [file for file in includes_of(unit) if file.suffix == ".cpp"]
        needed = cover(share, sources)
        chosen[unit] = [source for source in sources if source not in needed]
    return chosen | {file: [] for file in sorted(files.difference(*shares.values()))}


def findings_in(unit: Path, skipped: list[Path], command: list[str]) -> list[str]:
    emptied = [f"--extra-arg={word}" for source in skipped for word in ("-Xclang", "-remap-file", "-Xclang", f"{source};{os.devnull}")]
    done = subprocess.run([*command, *emptied, str(unit)], capture_output=True, text=True)
    findings = FINDING.split(done.stdout.replace(f"{ROOT}/", ""))[1:]
    if done.returncode != 0 and not findings:
        return [f"clang-tidy failed on {unit}:\n{done.stdout}{done.stderr}"]
    return findings


def main() -> int:
    program, build, *names = sys.argv[1:]
    files = {Path(name).resolve() for name in names}
    units = choose_units(files, units_of(Path(build)))
    print(f"== checking {len(files)} files with clang-tidy, in {len(units)} units", file=sys.stderr, flush=True)
    command = [program, "--quiet", "-p", build, f"--config-file={ROOT}/.clang-tidy",
               # For programs of users, which are in no unit.
               f"--extra-arg=-isystem{ROOT / build}/public_headers",
               "--line-filter=" + json.dumps([{"name": f"/{name}"} for name in names])]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        reports = pool.map(lambda unit: findings_in(unit, units[unit], command), units)
        findings = dict.fromkeys(finding for found in reports for finding in found)
    print("".join(findings), end="")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
