#!/usr/bin/env python3
"""Checks that scripts/lint skips no folder, and that its record hides no finding.

It makes a tree with the real scripts and settings, and with a faulty file of each language in every folder that has code. Each
check must fail, and name all of its files.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
CODE = {".cpp", ".hpp", ".cc", ".py", ".js", ".mjs", ".cjs", ".sh"}
USE_AFTER_MOVE = """#include <utility>
struct box_N { box_N(); box_N(box_N&&); int size() const; };
inline int use_N(box_N first) {
  const box_N second(std::move(first));
  return first.size() + second.size();
}
"""
# By check: the names and texts of the faulty files, and a part of the message about each.
FAULTS = {
    "tidy": ({"faulty.cpp": USE_AFTER_MOVE + '#include "faulty.hpp"\n', "faulty.hpp": USE_AFTER_MOVE.replace("_N", "_header_N")},
             "bugprone-use-after-move"),
    "format": ({"unformatted.hpp": "int  f( );\n"}, "clang-format-violations"),
    "python": ({"faulty.py": "import os\n"}, "F401"),
    "javascript": ({"faulty.mjs": "const unused = 1;\n"}, ""),
    "shell": ({"faulty.sh": "#!/bin/sh\nrm $1\n", "faulty": "#!/usr/bin/env bash\nrm $1\n"}, "SC2086"),
}
# This folder is in no unit of the build.
UNBUILT = Path("tests/external")
BUILD = f"""cmake_minimum_required(VERSION 4.4)
project(planted CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
file(GLOB_RECURSE sources faulty.cpp)
list(FILTER sources EXCLUDE REGEX "{UNBUILT}/faulty")
add_library(planted ${{sources}})
set_target_properties(planted PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
"""


def folders_with_code():
    found = {Path("."), Path(".ci"), Path("debian")}
    for folder, below, files in os.walk(SOURCE):
        below[:] = [name for name in below if name not in ("build", "node_modules") and not name.startswith((".", "obj-"))]
        if any(Path(name).suffix in CODE for name in files):
            found.add(Path(folder).relative_to(SOURCE))
    return sorted(found)


def lint(tree, *arguments):
    return subprocess.run([tree / "scripts/lint", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, "XDG_CACHE_HOME": str(tree / "build/cache")})


def check_record(tree):
    def expect(status, files):
        done = lint(tree, "changed", "tidy")
        read = re.search(r"checking (\d+) files with clang-tidy", done.stdout)
        assert (done.returncode, int(read[1]) if read else 0) == (status, files), done.stdout
        assert ("bugprone-use-after-move" in done.stdout) == (status == 1), done.stdout

    # The two sources are in one unit, and only the second includes the header.
    first, second, header = (tree / name for name in ("faulty.cpp", "core/faulty.cpp", "core/faulty.hpp"))
    header.parent.mkdir()
    first.write_text("")
    second.write_text('#include "faulty.hpp"\n')
    header.write_text("")
    expect(0, files=3)
    expect(0, files=0)
    for file in (first, header):
        file.write_text(USE_AFTER_MOVE.replace("_N", ""))
        expect(1, files=1)
        expect(1, files=1)
        file.write_text("")
        expect(0, files=0)
    with open(tree / ".clang-tidy", "a") as settings:
        settings.write("# Other settings have another record.\n")
    expect(0, files=3)


def missed_by(check, tree, folders):
    texts, message = FAULTS[check]
    planted = [folder / name for folder in folders for name in texts]
    for number, path in enumerate(planted):
        (tree / path).parent.mkdir(parents=True, exist_ok=True)
        (tree / path).write_text(texts[path.name].replace("_N", f"_{number}"))
    done = lint(tree, check)
    named = {line.removeprefix(f"{tree}/").split(":")[0] for line in done.stdout.splitlines() if message in line}
    missed = [str(path) for path in planted if str(path) not in named]
    if done.returncode != 1:
        missed.append(f"its exit status is {done.returncode}")
    if missed:
        print(f"{done.stdout[-2000:]}\nscripts/lint {check} has missed: {', '.join(missed)}")
    return missed


def main():
    folders = folders_with_code()
    assert UNBUILT in folders and len(folders) > 50, folders
    with tempfile.TemporaryDirectory() as name:
        tree = Path(name).resolve()
        for folder in ("cmake", "scripts"):
            shutil.copytree(SOURCE / folder, tree / folder)
        for setting in (".clang-format", ".clang-tidy", "CMakePresets.json"):
            shutil.copy(SOURCE / setting, tree)
        (tree / "CMakeLists.txt").write_text(BUILD)
        (tree / "build/lint-tools").mkdir(parents=True)
        (tree / "build/lint-tools/node_modules").symlink_to(SOURCE / "build/lint-tools/node_modules")
        check_record(tree)
        failed = [check for check in FAULTS if missed_by(check, tree, folders)]
    if not failed:
        print(f"{len(FAULTS)} checks have reported the findings that were planted in {len(folders)} folders")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
