"""What stored keys cost Kahuna and etcd: memory, disk space, backups and restores. These are --footprint and --backup of compare.py."""

from __future__ import annotations

import os
import resource
import statistics
import subprocess
import tempfile
import threading
import time

from clusters import Cluster, Etcd, Kahuna, etcdctl, must


def footprints(build: str, keys: int) -> None:
    systems: list[type[Etcd] | type[Kahuna]] = [Etcd, Kahuna]
    for system in systems:
        cluster = system(build)
        with cluster:
            cluster.fill(keys)
            time.sleep(10)
            sizes = ", ".join(f"{value:.0f} {name}" for name, value in cluster.footprint().items())
            print(f"after {keys} puts of 100 bytes: {system.__name__}: {sizes}", flush=True)


class EtcdRestored(Etcd):
    """Three new members, each from the snapshot."""

    def __init__(self, build: str, snapshot: str) -> None:
        super().__init__(build)
        self.snapshot = snapshot

    def start(self) -> None:
        for i in (1, 2, 3):
            must(etcdctl("snapshot", "restore", self.snapshot, *self.member(i)))
        super().start()


def cpu_seconds(cluster: Cluster | None) -> float:
    """CPU time of this program's ended children, and of the nodes."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    ticks = 0
    for process in cluster.processes if cluster else ():
        with open(f"/proc/{process.pid}/stat") as stat:
            fields = stat.read().rsplit(")", 1)[1].split()
            ticks += int(fields[11]) + int(fields[12])
    return ended.ru_utime + ended.ru_stime + ticks / os.sysconf("SC_CLK_TCK")


def save_until(ended: threading.Event, kahuna: Kahuna, file: str) -> None:
    while not ended.is_set():
        backup = subprocess.Popen([f"{kahuna.build}/bin/kahuna-cli", "-c", kahuna.endpoints, "backup", file], stdout=subprocess.DEVNULL)
        while backup.poll() is None:
            if ended.wait(0.02):
                backup.terminate()


def sets_beside_backups(kahuna: Kahuna, file: str, rounds: int, seconds: int) -> None:
    """Prints which part of the sets is left while backups run, for one client and for 64, in turns."""
    for clients in (1, 64):
        rates: dict[bool, list[float]] = {False: [], True: []}
        for _ in range(rounds):
            for is_saving in rates:
                ended = threading.Event()
                saving = threading.Thread(target=save_until, args=(ended, kahuna, file))
                if is_saving:
                    saving.start()
                try:
                    rates[is_saving].append(kahuna.load("--workload set", clients, clients, seconds)["per_second"])
                finally:
                    ended.set()
                if is_saving:
                    saving.join()
        alone, beside = (statistics.median(rates[is_saving]) for is_saving in (False, True))
        print(f"kahuna beside backups: {beside / alone:.2f} of the sets of {clients} clients ({beside:,.0f} /s)", flush=True)


def backups(build: str, keys: int, rounds: int, seconds: int) -> None:
    """Times a backup of this many keys, and their restore into a new cluster until it serves."""

    def told(system: str, what: str, began: float, cpu: float, cluster: Cluster, file: str) -> None:
        print(f"{system} {what} {keys} keys: {time.time() - began:.1f} s, {cpu_seconds(cluster) - cpu:.1f} s of CPU, "
              f"{os.path.getsize(file) / 1e6:.0f} MB", flush=True)

    with tempfile.TemporaryDirectory(prefix="kahuna-compare-") as folder:
        file = f"{folder}/etcd"
        with Etcd(build) as etcd:
            etcd.fill(keys)
            began, cpu = time.time(), cpu_seconds(etcd)
            must(etcdctl("--endpoints", etcd.endpoints.split(",")[0], "snapshot", "save", file))
            told("etcd", "saves", began, cpu, etcd, file)
        began, cpu = time.time(), cpu_seconds(None)
        with EtcdRestored(build, file) as restored:
            told("etcd", "restores", began, cpu, restored, file)
        file = f"{folder}/kahuna"
        with Kahuna(build) as kahuna:
            kahuna.fill(keys)
            # Otherwise a restore waits until no request to the old cluster can still arrive.
            must(kahuna.ask("kahuna-cli", "cluster", "set", "mode", "read-only"))
            began, cpu = time.time(), cpu_seconds(kahuna)
            must(kahuna.ask("kahuna-cli", "backup", file))
            told("kahuna", "saves", began, cpu, kahuna, file)
            must(kahuna.ask("kahuna-cli", "cluster", "set", "mode", "open"))
            sets_beside_backups(kahuna, f"{folder}/beside", rounds, seconds)
        began, cpu = time.time(), cpu_seconds(None)
        with Kahuna(build) as kahuna:
            kahuna.ask("kahuna-cli", "delete", "compare/ready")
            must(kahuna.ask("kahuna-cli", "restore", file))
            told("kahuna", "restores", began, cpu, kahuna, file)
