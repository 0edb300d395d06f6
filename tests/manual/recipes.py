"""Follows the code blocks of one section of docs/operate."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from markdown import Block, read_page

SOURCE = Path(__file__).resolve().parents[2]
PATIENCE_SECONDS = 120


def blocks_under(page_name: str, heading: str) -> list[Block]:
    """The code blocks between this heading and the next one of any level."""
    page = read_page(SOURCE / "docs/operate" / page_name)
    headings = {number: line.lstrip("# ") for number, line in enumerate(page.prose.splitlines(), 1) if line.startswith("#")}
    blocks = [block for block in page.blocks if headings[max(at for at in headings if at < block.line)] == heading]
    assert blocks, f"{page_name} has no code under '{heading}'"
    return blocks


def apply_diff(block: Block, path: Path) -> None:
    text = path.read_text()
    for hunk in block.text.split("@@\n"):
        old, new = ("".join(line[1:] for line in hunk.splitlines(keepends=True) if line[0] != other) for other in "+-")
        assert text.count(old) == 1, f"{path} does not have these lines once:\n{old}"
        text = text.replace(old, new)
    path.write_text(text)


def kubernetes_commands(heading: str) -> Iterator[str]:
    """Yields the section's commands, and makes its changes to a copy of the manifest in the working directory."""
    print(heading, flush=True)
    manifest = Path("config/kubernetes.yaml")
    if not manifest.exists():
        manifest.parent.mkdir()
        manifest.write_text((SOURCE / manifest).read_text())
    for block in blocks_under("kubernetes.md", heading):
        if block.language == "diff":
            apply_diff(block, manifest)
        else:
            yield from block.text.replace("\\\n", "").splitlines()


def use_programs() -> None:
    """Puts the programs of KAHUNA_BIN or of the first argument on the PATH, and drops the settings of whoever runs the test."""
    programs = os.path.abspath(os.environ.get("KAHUNA_BIN") or sys.argv[1])
    kept = {name: value for name, value in os.environ.items() if name.endswith(("SAN_OPTIONS", "TEST_LOGS")) or name.startswith("PYTHON")}
    path = f"{programs}:{os.environ['PATH']}:/usr/sbin"
    os.environ.clear()
    # A large disk would count as nearly full with 20 GiB free.
    os.environ.update(kept, PATH=path, KAHUNA_BIN=programs, KAHUNA_TEST_DISK_GIB="20")
    # A busy machine may pause a leader for longer than the default.
    os.environ["KAHUNA_ELECTION_TIMEOUT"] = "1s"


def isolate() -> None:
    """Starts this script again with a network and mounts of its own. All processes that it starts end with it."""
    if os.getpid() == 1 and sys.argv[-1] == "isolated":
        bash("ip link set lo up")
        return
    unshare = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    if subprocess.run([*unshare, "true"]).returncode != 0:
        print("skipped: this test needs user namespaces")
        sys.exit(77)
    os.execvp("unshare", [*unshare, sys.executable, "-B", *sys.argv, "isolated"])


def bash(commands: str, *before: str) -> str:
    """Returns all that the commands have printed. `before`: a program that runs bash."""
    try:
        done = subprocess.run([*before, "bash", "-ec", commands], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_SECONDS)
    except subprocess.TimeoutExpired as late:
        raise AssertionError((late.stdout or b"").decode(errors="replace")) from late
    assert done.returncode == 0, f"{commands}\n{done.stdout}"
    return done.stdout


def wait_until(what: str, is_so: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not is_so():
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.2)
