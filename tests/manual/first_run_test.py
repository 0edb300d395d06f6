#!/usr/bin/env python3
"""Follows "Three machines" and "Adding a node". Each machine has a network, an /etc and a /var of its own, and no systemd."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

from recipes import bash, blocks_under, isolate, use_programs, wait_until
from sites import Background, sites

HOSTS = [f"10.0.0.{number}" for number in range(1, 6)]


def make_machines() -> None:
    """Also makes the programs ssh and sudo, which lead into them."""
    bash("""ip address delete 10.0.0.0/16 dev lo
            ip link add name machines address 02:00:00:00:00:01 up type bridge; ip address add 10.0.0.100/24 dev machines""")
    for number, host in enumerate(HOSTS):
        bash(f"mkdir -p {host}/etc {host}/var/lib {host}/var/log; cp /etc/ld.so.cache {host}/etc")
        mounts = f"mount --bind {host}/etc /etc && mount --bind {host}/var /var && mount -t tmpfs run /run"
        booting = Background(host, f"unshare --net --mount sh -c '{mounts} && echo booted && exec sleep infinity'")
        keeper = booting.says("booted").process.pid
        Path(host, "pid").write_text(str(keeper))
        bash(f"""ip link add name m{number} up master machines type veth peer name eth0 netns {keeper}
                 nsenter -t {keeper} -n sh -ec 'ip link set lo up; ip address add {host}/24 dev eth0; ip link set eth0 up'""")
    Path("bin").mkdir()
    for name, text in ("ssh", f'pid=$(cat {Path.cwd()}/$1/pid); shift; exec nsenter -t $pid -n -m sh -c "$*"'), ("sudo", 'exec "$@"'):
        Path("bin", name).write_text(f"#!/bin/sh\n{text}\n")
        Path("bin", name).chmod(0o755)
    os.environ["PATH"] = f"{Path.cwd()}/bin:{os.environ['PATH']}"


def refusal_of(command: str) -> str:
    done = subprocess.run(["bash", "-c", command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    assert done.returncode == 2, (command, done)
    return done.stderr


def is_healthy_with(nodes: int) -> bool:
    status = json.loads(bash("kahuna-cli --format json status || true"))
    return status.get("health") == "healthy" and status["nodes_alive"] == nodes and "partitions_to_move" not in status


def main() -> None:
    make_machines()
    commands = blocks_under("installing.md", "Three machines")[0].text
    assert len(commands.splitlines()) == 5
    # A busy machine may pause a leader for longer than the default.
    said = bash(commands.replace(" setup <", " setup --election-timeout 1s --redis 0.0.0.0:6379 <"))
    assert re.search(r"^access +secured$", said, re.M) and "\nhealthy: " in said, said
    bash("kahuna-cli set colour red")
    assert "speaks TLS" in bash("KAHUNA_PROFILE= kahuna-cli -c 10.0.0.1:4870 delete all keys yes || true")
    configuration = Path("10.0.0.1/etc/kahuna/kahuna-node.conf").read_text().splitlines()
    assert set(blocks_under("running.md", "Forming a cluster")[0].text.splitlines()) <= set(configuration), configuration
    for private in "n1.invitation", "certs/ca/ca.key", "10.0.0.1/etc/kahuna/certs/tls.key", "10.0.0.1/var/lib/kahuna":
        assert Path(private).stat().st_mode & 0o077 == 0, private
    authority = Path("certs/ca/ca.key").read_text().splitlines()[1]
    assert authority not in Path("n1.invitation").read_text()

    commands = blocks_under("membership.md", "Adding a node")[0].text
    assert len(commands.splitlines()) == 2
    bash(commands)
    wait_until("four nodes serve", lambda: is_healthy_with(4))
    configuration = Path("10.0.0.4/etc/kahuna/kahuna-node.conf").read_text().splitlines()
    assert {"election-timeout = 1s", "http = 10.0.0.4:4871", "redis = 0.0.0.0:6379"} <= set(configuration), configuration
    curl = "curl -s --cacert certs/admin/ca.crt --cert certs/admin/tls.crt --key certs/admin/tls.key"
    assert bash(f"{curl} https://10.0.0.4:4871/v1/keys/colour") == "red"

    bash(blocks_under("membership.md", "Replacing a node")[0].text)
    wait_until("n5 has the place of n2", lambda: is_healthy_with(4) and "n2" not in bash("kahuna-cli cluster"))
    assert "10.0.0.5:4870" in Path(".config/kahuna/profile.json").read_text()

    assert "names another cluster" in refusal_of("kahuna-cli cluster create n1=10.0.0.9")
    assert "authority of another cluster" in refusal_of("KAHUNA_PROFILE= kahuna-cli cluster create n1=10.0.0.9")
    assert "It runs already" in bash("ssh 10.0.0.4 sudo kahuna-node setup < n4.invitation")
    assert "mistyped.json" in refusal_of("KAHUNA_PROFILE=mistyped.json kahuna-cli set colour blue")
    assert "sets up a node already" in refusal_of("ssh 10.0.0.1 sudo kahuna-node setup < n3.invitation")
    assert "no complete invitation" in refusal_of("head -c 900 n1.invitation | ssh 10.0.0.2 sudo kahuna-node setup")
    unmounted = "ssh 10.0.0.2 kahuna-node --config /etc/kahuna/kahuna-node.conf --data-dir /var/lib/unmounted"
    assert "mount its disk" in refusal_of(unmounted)
    assert "could read and delete all keys" in refusal_of("kahuna-node --listen 10.0.0.100:4870 --data-dir open")
    assert not Path("open/identity").exists()


if __name__ == "__main__":
    use_programs()
    isolate()
    with sites():
        main()
