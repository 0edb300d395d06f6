"""import_check.py FOLDER: imports from a real etcd that is corrupt, or whose leases expire, and compares what two sizes cost it."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "limits"))

from large_etcd_test import Store, b64  # noqa: E402
from nodes import Cluster, free_ports, wait_for  # noqa: E402


class Etcd(Store):
    def __init__(self, folder: Path) -> None:
        self.port, peer_port = free_ports(2)
        self.url, peer = f"http://127.0.0.1:{self.port}", f"http://127.0.0.1:{peer_port}"
        with open(folder.with_suffix(".log"), "wb") as log:
            self.process = subprocess.Popen(
                ["etcd", "--data-dir", str(folder), "--listen-client-urls", self.url, "--advertise-client-urls", self.url, "--enable-v2",
                 "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"], stderr=log)

    def is_ready(self) -> bool:
        with contextlib.suppress(OSError):
            return "header" in self.ask("kv/range", key="AA==")
        return False

    def cpu_seconds(self) -> float:
        ticks = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


def cost_of_import(keys: int, has_v2_key: bool) -> float:
    with contextlib.closing(Etcd(Path(sys.argv[1], f"etcd{keys}"))) as etcd, Cluster() as cluster:
        wait_for("etcd", etcd.is_ready)
        if has_v2_key:
            urllib.request.urlopen(urllib.request.Request(etcd.url + "/v2/keys/old", b"value=1", method="PUT")).close()
        etcd.put_many([f"/registry/configmaps/shop/{number:07d}" for number in range(keys)])
        for lease in range(600, 0, -1):
            etcd.ask("kv/put", key=b64(f"/registry/events/{lease}"), lease=etcd.ask("lease/grant", TTL=2 + lease // 2)["ID"])
        wait_for("the first expiry", lambda: etcd.count("/registry/events/") < 600)
        began, used = time.monotonic(), etcd.cpu_seconds()
        done = subprocess.run([*cluster.command("kahuna-cli"), "etcd", "import", "from", etcd.url], capture_output=True, text=True)
        used = etcd.cpu_seconds() - used
        print(f"{done.stderr}  after {time.monotonic() - began:.1f} s, and {used:.2f} s of etcd's CPU time", flush=True)
        assert done.returncode == 0 and ("v2 API" in done.stderr) == has_v2_key
        assert etcd.count("/registry/events/") > 0, "the import has outlasted the leases"
        assert Store(cluster).count("/registry/configmaps/") == keys
        return used


def check_corrupt_source() -> None:
    with contextlib.closing(Etcd(Path(sys.argv[1], "corrupt"))) as etcd, Cluster() as cluster:
        wait_for("etcd", etcd.is_ready)
        member = etcd.ask("kv/put", key=b64("k"))["header"]["member_id"]
        etcd.ask("maintenance/alarm", action="ACTIVATE", memberID=member, alarm="CORRUPT")
        for options, status, wanted in (([], 1, "anyway\nnothing was changed"), (["anyway"], 0, "copied, but not verified")):
            done = subprocess.run([*cluster.command("kahuna-cli"), "etcd", "import", "from", etcd.url, *options],
                                  capture_output=True, text=True)
            assert done.returncode == status and "alarm CORRUPT" in done.stderr and wanted in done.stderr, done


if __name__ == "__main__":
    check_corrupt_source()
    small, large = cost_of_import(50_000, True), cost_of_import(200_000, False)
    print(f"4 times the keys cost {large / small:.1f} times as much")
    sys.exit(large > 5 * small)
