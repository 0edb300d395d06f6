#!/usr/bin/env python3
"""Follows "Testing a backup" with the variables that the administrator of a secured cluster has exported."""

from __future__ import annotations

import os
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "clients"))

from cluster import free_ports  # noqa: E402
from recipes import bash, blocks_under, use_programs, wait_until  # noqa: E402


def main() -> None:
    port, trial_port = free_ports(2)
    recipe = blocks_under("backup.md", "Testing a backup")[0].text.replace("4990", str(trial_port)).replace(" /backup", " saved")
    said = bash(f"""
        mkdir saved trial
        kahuna-cli certs node n1=127.0.0.1
        kahuna-cli certs user admin
        read -r < <(TMPDIR=$PWD exec kahuna-node --temporary --certs certs/n1 --listen 127.0.0.1:{port} --http off)
        export KAHUNA_CERTS=$PWD/certs/admin KAHUNA_CONNECT=127.0.0.1:{port} TMPDIR=$PWD/trial
        kahuna-cli -e 'set a 1' -e 'set b 2' -e 'user add ann with secret' -e 'grant read on key a to ann'
        kahuna-cli backup saved
        kahuna-cli set c 3
        {recipe}
        until [ -z "$(ls trial)" ]; do sleep 0.1; done
        kahuna-cli count""")
    assert "2 keys restored" in said and " waits " not in said, said
    # The second count is of the secured cluster, in the same shell.
    assert [line.split()[0] for line in said.splitlines() if line.split()[1:2] == ["keys"]] == ["2", "3"], said
    wait_until("the first node has removed its data", lambda: sorted(os.listdir()) == ["certs", "saved", "trial"])


if __name__ == "__main__":
    use_programs()
    with tempfile.TemporaryDirectory(prefix="kahuna-manual-") as folder:
        os.chdir(folder)
        main()
