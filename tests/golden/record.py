#!/usr/bin/env python3
"""Records killed clusters and backups of a format level for tests/migration, with the programs of the release that spoke it.

  tests/golden/record.py LEVEL [SCENARIO…]

It needs the programs of that level and of the level before, and those of level 3 for the levels 4 to 7. `scripts/released`
builds them. It also needs `ldb`, from Debian's package rocksdb-tools. It writes to tests/golden/level-LEVEL:

  SCENARIO.tar.xz   the data directories of the members (recorder/scenarios.py)
  SCENARIO.json     their addresses, the states that were found in their files, and what the cluster has acknowledged
  backups/          a full backup and a file of changes, from level 5 on; backups.json says what they hold

A scenario whose files lack one of its states is tried again, and fails at last."""
import argparse
import json
import re
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path

from recorder.nodes import Nodes, NotReached
from recorder.scenarios import FIRST_LEVELS
from recorder.states import states_of

GOLDEN = Path(__file__).resolve().parent
ATTEMPTS = 3


def without_owner(entry):
    """Also leaves out the files that have no data: the spare file, and RocksDB's logs."""
    if re.search(r"/(reserve|LOG(\.old.*)?)$", entry.name):
        return None
    entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", 0
    return entry


def as_lines(facts):
    """Returns JSON with a line for each element of a field."""
    def field(value):
        if not value or not isinstance(value, (dict, list)):
            return json.dumps(value)
        parts = [{name: one} for name, one in value.items()] if isinstance(value, dict) else [[one] for one in value]
        opening, *_, closing = json.dumps(type(value)())
        return opening + ",".join("\n  " + json.dumps(part)[1:-1] for part in parts) + closing
    return "{" + ",".join(f"\n {json.dumps(name)}: {field(value)}" for name, value in facts.items()) + "\n}\n"


def pack_members(folder, members, wanted, file):
    """Returns the states that their files are in."""
    found = states_of([folder / name for name in members])
    if missing := wanted - found:
        raise NotReached(f"the files lack these states: {', '.join(sorted(missing))}")
    with tarfile.open(file, "w:xz", preset=8) as archive:
        for name in members:
            archive.add(folder / name, name, filter=without_owner)
    return sorted(found)


def record(scenario, level, programs_of, folder):
    network = f"127.{100 + level}.{1 + list(FIRST_LEVELS).index(scenario)}"
    nodes = Nodes(folder, network, programs_of(level))
    try:
        facts = scenario(nodes, level, programs_of)
    finally:
        nodes.close()
    out = GOLDEN / f"level-{level}"
    out.mkdir(exist_ok=True)
    if "members" in facts:
        facts["states"] = pack_members(folder, facts["members"], facts["states"], out / f"{scenario.__name__}.tar.xz")
        facts["members"] = {name: nodes.address(name) for name in facts["members"]}
    else:
        shutil.rmtree(out / "backups", ignore_errors=True)
        shutil.copytree(folder / "backups", out / "backups", ignore=shutil.ignore_patterns(".*"))
    (out / f"{scenario.__name__}.json").write_text(as_lines(facts))
    return facts.get("states", ["recorded"])


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--released", type=Path, default=GOLDEN.parents[1] / "build/released", help="has LEVEL/bin for each level")
    arguments.add_argument("level", type=int)
    arguments.add_argument("scenarios", nargs="*", metavar="scenario", help="by default, all that the level has")
    given = arguments.parse_args()
    known = {scenario.__name__: scenario for scenario, first in FIRST_LEVELS.items() if given.level >= first}
    if unknown := set(given.scenarios) - set(known):
        arguments.error(f"level {given.level} has no scenario {', '.join(sorted(unknown))}; give some of {', '.join(known)}")

    def programs_of(level):
        programs = given.released.resolve() / str(level) / "bin"
        if not (programs / "kahuna-node").exists():
            sys.exit(f"{programs} has no kahuna-node; run scripts/released {level}")
        return programs

    for name in given.scenarios or known:
        for _ in range(ATTEMPTS):
            folder = Path(tempfile.mkdtemp(prefix="kahuna-recording-"))
            try:
                print(f"level {given.level}, {name}: {', '.join(record(known[name], given.level, programs_of, folder))}", flush=True)
            except NotReached as failure:
                print(f"level {given.level}, {name}: {failure}; the nodes' files and logs are in {folder}", file=sys.stderr)
                continue
            shutil.rmtree(folder)
            break
        else:
            sys.exit(f"the scenario {name} has failed {ATTEMPTS} times; run it again on an idle machine")


if __name__ == "__main__":
    main()
