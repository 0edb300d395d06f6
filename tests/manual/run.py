#!/usr/bin/env python3
"""Runs the examples of the pages of pages.py as a reader would, and compares their output.

Each page gets a new cluster, and a folder that looks like a checkout. README.md in this folder describes the code blocks.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import shutil
import sys
import tempfile
import time
import urllib.request
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "clients"))

from cluster import TEST_NODES, free_ports_in_a_row, keep_log  # noqa: E402
from markdown import Block, read_page  # noqa: E402
from outputs import Outputs  # noqa: E402
from pages import tested_pages  # noqa: E402
from terminal import PATIENCE_SECONDS, Failure, Terminal  # noqa: E402
from unite_programs import name_of  # noqa: E402

DIRECTIVES = {"skip", "file", "terminal", "running", "any-node", "own-cluster"}
INPUT = re.compile(r"(\$ |> |kahuna\*?> |.*\[y/N\] )(.*)")
SCRIPTS = {"python": ("python3", "example.py"), "js": ("node", "example.mjs")}


@dataclass
class Step:
    """A line that the reader types, and its output. Without a prompt, it is more output of a command that still runs."""

    prompt: str | None
    typed: str = ""
    output: list[str] = field(default_factory=list)


def steps_of(block: Block) -> list[Step]:
    steps: list[Step] = []
    for line in block.lines:
        if typed := INPUT.fullmatch(line):
            steps.append(Step(typed[1], typed[2]))
        elif steps:
            steps[-1].output.append(line)
        else:
            steps.append(Step(None, output=[line]))
    return steps


class Reader:
    """Follows one page from top to bottom."""

    def __init__(self, options: argparse.Namespace, folder: Path) -> None:
        self._options = options
        self._folder = folder
        self._port = free_ports_in_a_row(10)
        self._outputs = Outputs(self._port)
        self._terminals: dict[str, Terminal] = {}
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(folder),
            "LC_ALL": "C.UTF-8",
            "NO_COLOR": "1",
            "PYTHONDONTWRITEBYTECODE": "1",
            "KAHUNA_CONNECT": f"127.0.0.1:{self._port}",
            # A busy machine may pause a leader, and an election aborts open transactions.
            "KAHUNA_ELECTION_TIMEOUT": "1000",
            # A large disk would count as nearly full with 20 GiB free.
            "KAHUNA_TEST_DISK_GIB": "20",
            **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")},
        }
        self.counts: Counter[str] = Counter()
        self.failures: list[str] = []
        self._imitate_checkout()

    def _imitate_checkout(self) -> None:
        source, programs = self._options.source, self._options.bin
        (self._folder / "build/release").mkdir(parents=True)
        (self._folder / "build/release/bin").symlink_to(programs)
        (self._folder / "client").symlink_to(source / "client")
        shutil.copy(source / "package.json", self._folder)
        run = [source / "scripts/run", "--bin", programs, "--port", self._port, "--data-dir", self._folder / ".kahuna"]
        (self._folder / "scripts").mkdir()
        (self._folder / "scripts/run").write_text(f'#!/bin/sh\nexec {shlex.join(map(str, run))} "$@"\n')
        (self._folder / "scripts/run").chmod(0o755)

    def _terminal(self, name: str) -> Terminal:
        if name not in self._terminals:
            self._terminals[name] = Terminal(self._folder, self._environment)
        return self._terminals[name]

    def _prepare_as_in_quick_start(self) -> None:
        self._environment["PATH"] = f"{self._options.bin}:{os.environ['PATH']}"
        self._environment["PYTHONPATH"] = str(self._options.source / "client/python")
        terminal = self._terminal("1")
        terminal.type(f"scripts/run --nodes {TEST_NODES}" if TEST_NODES else "scripts/run")
        output = terminal.read_to_prompt()
        if terminal.prompt != "kahuna> ":
            raise Failure("\n".join(["scripts/run has failed:", *output]))

    def _is_settled(self) -> bool:
        address = f"http://127.0.0.1:{self._port + 1}"
        with urllib.request.urlopen(f"{address}/v1/cluster", timeout=PATIENCE_SECONDS) as answer:
            led = Counter(partition["leader"] for partition in json.load(answer)["partitions"])
        return None not in led and len(led) == TEST_NODES and max(led.values()) - min(led.values()) <= 1

    def _wait_until_settled(self) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not self._is_settled():
            if time.monotonic() > deadline:
                raise Failure(f"the leaders have not come to rest after {PATIENCE_SECONDS} s")
            time.sleep(0.2)

    def follow(self, path: Path) -> None:
        blocks = read_page(path).blocks
        if blocks and "own-cluster" not in blocks[0].directives:
            # An election also loses ephemeral keys. A longer timeout delays the start, so only these pages have it.
            if any(re.search(r"kahuna> begin|\beset\b|ephemeral", block.text) for block in blocks):
                self._environment["KAHUNA_ELECTION_TIMEOUT"] = "3000"
            self._prepare_as_in_quick_start()
            # A leader moves if its node has started late. That aborts an open transaction, which a transcript does not repeat.
            if TEST_NODES > 3 and any("kahuna> begin" in block.text for block in blocks):
                self._wait_until_settled()
        elif blocks and TEST_NODES:
            print("  the page is left out: it chooses its own nodes")
            return
        while blocks:
            block = blocks.pop(0)
            try:
                self._follow_block(block, blocks)
            except Failure as failure:
                self.failures.append(f"{path}:{block.line}: {failure}")
                if not self._options.keep_going:
                    return
        self.failures += [f"{path}: a command still runs in terminal {name}" for name, one in self._terminals.items() if not one.prompt]

    def _follow_block(self, block: Block, rest: list[Block]) -> None:
        if unknown := block.directives.keys() - DIRECTIVES:
            raise Failure(f"unknown directives: {', '.join(unknown)}")
        if "skip" in block.directives:
            if not block.directives["skip"]:
                raise Failure("a skipped block needs a reason")
            print(f"  line {block.line} is skipped: {block.directives['skip']}")
            self.counts["skipped blocks"] += 1
        elif "file" in block.directives:
            name = block.directives["file"]
            (self._folder / name).write_text(self._outputs.for_this_run(block.text), encoding="utf-8")
            if not any(Path(name).name in later.text for later in rest if later.language == "console" and "skip" not in later.directives):
                raise Failure(f"no later command uses {name}")
            self.counts["programs"] += 1
        elif block.language == "console":
            self._type_transcript(block)
        elif block.language in ("cpp", *SCRIPTS):
            if not rest or rest[0].language != "text":
                raise Failure("a program must be followed by its output, in a block of the language text")
            self._run_program(block, rest.pop(0).lines)
        else:
            raise Failure("this block is neither run nor skipped for a reason; see tests/manual/README.md")

    def _type_transcript(self, block: Block) -> None:
        steps = steps_of(block)
        if not steps:
            raise Failure("the block is empty")
        terminal = self._terminal(block.directives.get("terminal", "2" if steps[0].prompt == "$ " else "1"))
        differences: list[str] = []
        for step in steps:
            if step.prompt != terminal.prompt:
                raise Failure("\n".join([*differences, f"the prompt before {step.typed!r} is {terminal.prompt!r}, not {step.prompt!r}"]))
            if step.prompt:
                terminal.type(self._outputs.for_this_run(step.typed))
                self.counts["commands"] += step.prompt != "> "
            is_running = step is steps[-1] and "running" in block.directives
            output = terminal.read_lines(len(step.output)) if is_running else terminal.read_to_prompt()
            try:
                output = [line.replace(f"{self._folder}/", "") for line in output]
                self._outputs.compare(step.output, output, "any-node" in block.directives)
            except Failure as difference:
                differences.append(f"{step.typed}\n{difference}")
        if differences:
            raise Failure("\n".join(differences))

    def _run_program(self, block: Block, shown: list[str]) -> None:
        if block.language == "cpp":
            if not self._options.cpp:
                raise Failure("--cpp is missing")
            command = [str(self._options.cpp), name_of(block), f"127.0.0.1:{self._port}"]
        else:
            command = list(SCRIPTS[block.language])
            (self._folder / command[1]).write_text(self._outputs.for_this_run(block.text), encoding="utf-8")
        terminal = self._terminal("2")
        terminal.type(f'{shlex.join(command)} || echo "exit status $?"')
        self.counts["programs"] += 1
        self._outputs.compare(shown, terminal.read_to_prompt())

    def close(self) -> None:
        for name in sorted(self._terminals, reverse=True):  # the cluster runs in the first one
            self._terminals[name].close()


def main() -> int:
    def absolute(text: str) -> Path:
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--source", type=absolute, default=Path(__file__).resolve().parents[2], help="the repository")
    parser.add_argument("--bin", type=absolute, required=True, help="the folder of the programs, unless KAHUNA_BIN names another")
    parser.add_argument("--cpp", type=absolute, help="the program that was compiled from the output of unite_programs.py")
    parser.add_argument("--keep-going", action="store_true", help="continue with a page after a block has failed")
    parser.add_argument("pages", nargs="*", type=absolute, help="the pages to run, by default all")
    options = parser.parse_args()
    options.bin = absolute(os.environ.get("KAHUNA_BIN") or str(options.bin))
    if missing := [name for name in ("curl", "jq", "node", "python3") if not shutil.which(name)]:
        parser.error(f"the examples need {', '.join(missing)}")

    counts: Counter[str] = Counter()
    failures = 0
    for path in options.pages or tested_pages(options.source):
        print(os.path.relpath(path, options.source), flush=True)
        with tempfile.TemporaryDirectory(prefix="kahuna-manual-") as folder:
            reader = Reader(options, Path(folder))
            try:
                reader.follow(path)
            finally:
                reader.close()
                for log in Path(folder).rglob("n[0-9].log") if reader.failures or sys.exc_info()[0] else ():
                    keep_log(f"{path.stem}-{log.name}", log.read_text(errors="replace"))
        for failure in reader.failures:
            print(failure, flush=True)
        counts += reader.counts
        failures += len(reader.failures)
    print(*(f"{count} {name}" for name, count in sorted(counts.items())), f"{failures} failures", sep=", ")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
