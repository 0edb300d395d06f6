"""Limits the CPU time of a process through a cgroup of version 1 or 2."""

from __future__ import annotations

import contextlib
import os
import sys
import tempfile
import time
from pathlib import Path
from typing import Iterator

# This is the smallest quota that the kernel accepts, so it gives the shortest pauses.
QUOTA_US = 1000


def cpu_controller(mount: Path = Path("/sys/fs/cgroup")) -> Path:
    """Returns the cgroup whose children can have a quota."""
    if (mount / "cpu/cpu.cfs_quota_us").exists():
        return mount / "cpu"
    enabled = mount / "cgroup.subtree_control"
    if enabled.exists() and "cpu" in enabled.read_text().split():
        return mount
    sys.exit(f"CPU quotas need the cgroup controller cpu, which is not enabled in {mount}; enable it, or use another machine")


@contextlib.contextmanager
def cgroup(parent: Path) -> Iterator[Path]:
    """The processes of the cgroup must have ended before the context does."""
    try:
        group = Path(tempfile.mkdtemp(prefix="kahuna-scale-", dir=parent))
    except OSError as refused:
        sys.exit(f"could not create a cgroup in {parent}: {refused.strerror}; run the command as root, where cgroups are writable")
    try:
        yield group
    finally:
        group.rmdir()


def set_quota(group: Path, percent: int) -> None:
    period_us = QUOTA_US * 100 // percent
    if (group / "cpu.max").exists():
        (group / "cpu.max").write_text(f"{QUOTA_US} {period_us}")
    else:
        (group / "cpu.cfs_period_us").write_text(str(period_us))
        (group / "cpu.cfs_quota_us").write_text(str(QUOTA_US))


def confine(pid: int, group: Path, core: int) -> None:
    """The kernel hands out a quota core by core, so all threads must stay on one."""
    (group / "cgroup.procs").write_text(str(pid))
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), {core})


def cpu_seconds(pid: int) -> float:
    """Reads the clock that clock_getcpuclockid() would name. The ticks of /proc are too coarse for a small quota."""
    return time.clock_gettime(~pid << 3 | 2)
