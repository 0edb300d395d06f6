#!/usr/bin/env python3
"""Runs Kubernetes on three secured nodes under faults, and moves a cluster there from etcd, as docs/migrate/kubernetes.md says.

  scenario.py FOLDER [faults] [move] [cpu] [--share 0.1]

scripts/etcd-clients runs it in a network namespace. The part `cpu` compares the CPU time of the two stores.
"""

from __future__ import annotations

import argparse
import base64
import re
import statistics
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from processes import USER, ControlPlane, Etcd, Kahuna, Store, kubeadm_config, make_certificates, run, wait_for
from workload import Api, Watch, config_map, event, fill, path_of

MAPS = path_of("configmaps")
# Lines of an apiserver about its store, and those of them that only tell of a lost connection.
ABOUT_STORE = re.compile(r"etcd|rpc error|watcher\.go|cacher\.go|compact\.go|PrevKv", re.IGNORECASE)
RECONNECTION = re.compile(r"connection refused|connection reset|error reading from server: EOF|server stopped|operation was canceled|"
                          r"context canceled|grpc: the client connection is closing|goaway|broken pipe|handshake failed: EOF",
                          re.IGNORECASE)


def say(text: str) -> None:
    print(time.strftime("%T"), text, flush=True)


def say_ratio(name: str, pairs: list[list[float]]) -> None:
    """Each pair has etcd's seconds and Kahuna's."""
    ratios = sorted(own / max(other, 0.01) for other, own in pairs)
    say(f"{name}: {statistics.median(ratios):.2f} of etcd's ({ratios[0]:.2f} to {ratios[-1]:.2f}); "
        f"{statistics.median(own for _, own in pairs):.2f} s")


def load(store: Store, api: Api, share: float) -> float:
    """Returns the CPU time of the store."""
    before, began = store.cpu_seconds(), time.monotonic()
    fill(api, share)
    used = store.cpu_seconds() - before
    say(f"{store.name}: the load took {time.monotonic() - began:.0f} s, and {used:.1f} s of the store's CPU time")
    return used


def check_preflight(store: Store) -> None:
    """Other checks fail here, since there is no kubelet, so only what kubeadm says about etcd counts."""
    def findings(key: Path) -> list[str]:
        external = {"endpoints": store.urls, "caFile": str(store.authority), "certFile": str(store.certificate), "keyFile": str(key)}
        config = kubeadm_config(store.folder, {"etcd": {"external": external}})
        done = subprocess.run(["kubeadm", "init", "phase", "preflight", "--config", config], capture_output=True, text=True, timeout=300)
        return re.findall(r"\[\w+ ExternalEtcd.*", done.stdout + done.stderr)

    assert findings(store.folder / "missing.key"), "kubeadm does not check the store"
    assert not (found := findings(store.key)), found
    say("kubeadm's checks of an external etcd pass")


def write_under_faults(store: Kahuna, api: Api) -> list[str]:
    """Returns the names of the objects whose creation was acknowledged."""
    acknowledged, failures, is_over = [], [], threading.Event()
    watch = Watch(api, MAPS, api.version(MAPS))

    def write() -> None:
        while not is_over.wait(0.02):
            name = f"under-faults{len(acknowledged) + len(failures)}"
            status, answer = api.ask("POST", MAPS, config_map(name))
            acknowledged.append(name) if status == 201 else failures.append(answer["message"])

    writer = threading.Thread(target=write, daemon=True)
    writer.start()

    def restart(member: int, end) -> None:
        end(store.members[member])
        written = len(acknowledged)
        wait_for("writes without the node", lambda: len(acknowledged) > written + 50)
        store.members[member].start()
        store.wait_until_ready()

    for member in range(3):
        store.cli("cluster", "drain", f"n{member + 1}", "wait", "1m")
        restart(member, lambda process: process.stop())
    assert not failures, f"writes failed in a rolling restart: {failures}"
    for _ in range(3):
        restart(store.leader(), lambda process: process.kill())
    is_over.set()
    writer.join()
    wait_for("the events of all writes", lambda: watch.errors or set(acknowledged) <= set(watch.names("ADDED")))
    watch.is_stopped = True
    assert not watch.errors and len(watch.names("ADDED")) == len(set(watch.names("ADDED"))), watch.errors
    say(f"three restarts and three killed leaders: {len(acknowledged)} writes acknowledged and watched, "
        f"{len(failures)} failed: {set(failures)}")
    return acknowledged


def undo_namespace(store: Kahuna, api: Api) -> None:
    api.create_all("/api/v1/namespaces", [{"metadata": {"name": "shop"}}])
    api.create_all(path_of("configmaps", "shop"), (config_map(f"map{number}") for number in range(10)))

    def objects() -> list:
        return [(item["metadata"]["uid"], item["data"]) for item in api.list(path_of("configmaps", "shop"))[0]]

    before = wait_for("the objects", objects)
    time.sleep(1)
    moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    api.ask("DELETE", "/api/v1/namespaces/shop")
    wait_for("the deletion of the namespace", lambda: api.ask("GET", "/api/v1/namespaces/shop")[0] == 404)
    store.cli("etcd", "undo", "/registry/namespaces/shop", "as", "of", moment, "yes")
    store.cli("etcd", "undo", "by", "prefix", "/registry/configmaps/shop/", "as", "of", moment, "yes")
    after = objects()
    assert all(one in after for one in before) and api.ask("GET", "/api/v1/namespaces/shop")[1]["status"]["phase"] == "Active"
    say("the objects of a deleted namespace are back")


def faults(folder: Path, share: float) -> None:
    store = Kahuna(folder, "kahuna", 12400)
    check_preflight(store)
    plane = ControlPlane(store, "--event-ttl", "1m", "--etcd-compaction-interval", "1m")
    api = Api(plane)
    load(store, api, share)

    events = Watch(api, path_of("events"), api.version(path_of("events")))
    # Through one apiserver, so that they share a lease.
    for number in range(1000):
        assert api.ask("POST", path_of("events"), event(number))[0] == 201
    acknowledged = write_under_faults(store, api)
    undo_namespace(store, api)
    # Each change of leader starts the lease again.
    wait_for("the events to expire", lambda: events.errors or len(events.names("DELETED")) == 1000, 300)
    events.is_stopped = True
    assert not events.errors, events.errors
    say("1,000 events have expired")

    before = api.contents()
    plane.kill()
    store.kill()
    for member in store.members:
        member.start()
    store.wait_until_ready()
    plane = ControlPlane(store)
    after = Api(plane).contents()
    assert after == before and set(acknowledged) <= {item["metadata"]["name"] for item in after.values()}
    say(f"everything was restarted: {len(after)} objects are unchanged")
    plane.kill()
    store.kill()

    lines = [line for one in plane.apiservers for line in one.log.read_text(errors="replace").splitlines()]
    errors = [line for line in lines if re.match(r'[EW]\d{4} |\{"level":"(warn|error)', line) and ABOUT_STORE.search(line)]
    others = [line for line in errors if not RECONNECTION.search(line)]
    say(f"the apiservers logged {len(errors) - len(others)} lines about lost connections, and {len(others)} others about their store")
    assert not others, "\n".join(others[:20])


def compare_reads(stores: list[Store]) -> None:
    def b64(text: str) -> str:
        return base64.b64encode(text.encode()).decode()

    def listing(store: Store) -> float:
        began = time.monotonic()
        subprocess.run(store.etcdctl("get", "--prefix", "/registry/configmaps/", "-w", "protobuf"), stdout=subprocess.DEVNULL, check=True)
        return time.monotonic() - began

    def counting(store: Store) -> float:
        before = store.cpu_seconds()
        for _ in range(50):
            store.ask("kv/range", key=b64("/registry/configmaps/"), range_end=b64("/registry/configmaps0"), count_only=True)
        return store.cpu_seconds() - before

    def revoking(count: int):
        def measure(store: Store) -> float:
            lease = store.ask("lease/grant", TTL=600)["ID"]
            for at in range(0, count, 125):
                store.ask("kv/txn", success=[{"request_put": {"key": b64(f"/registry/leased/{lease}/{at + one}"), "lease": lease}}
                                             for one in range(125)])
            time.sleep(1)
            before = store.cpu_seconds()
            store.ask("lease/revoke", ID=lease)
            time.sleep(1)
            return store.cpu_seconds() - before

        return measure

    for name, measure, rounds in (("time to list the ConfigMaps", listing, 21), ("CPU time to count them 50 times", counting, 5),
                                  ("CPU time to revoke a lease of 10,000 keys", revoking(10_000), 5),
                                  ("CPU time to revoke a lease of 50,000 keys", revoking(50_000), 5)):
        say_ratio(name, [[measure(store) for store in stores] for _ in range(rounds)])


def move(folder: Path, share: float) -> None:
    etcd = Etcd(folder, 12500)
    plane = ControlPlane(etcd, "--etcd-compaction-interval", "1m")
    api = Api(plane)
    load(etcd, api, share)

    with open(folder / "watched", "w") as watched:
        kubectl = subprocess.Popen(["kubectl", "--kubeconfig", plane.kubeconfig, "--cache-dir", folder / "cache", "-n", "default", "get",
                                    "configmaps", "--watch", "-o", "name"], stdout=watched, stderr=subprocess.DEVNULL)
    for name in ("first", "last"):
        api.create_all(path_of("configmaps", "default"), [config_map(name)])
        wait_for("kubectl", lambda: f"configmap/{name}" in (folder / "watched").read_text())
    before, version = api.contents(), api.version(MAPS)
    began = time.monotonic()
    plane.kill()
    kubectl.wait(60)

    store = Kahuna(folder, "moved", 12600)
    say(store.cli("etcd", "import", "from", etcd.urls[0], "cacert", etcd.authority, "cert", etcd.certificate, "key", etcd.key).strip() +
        f", after {time.monotonic() - began:.0f} s")
    plane = ControlPlane(store)
    api = Api(plane)
    assert api.contents() == before and int(api.version(MAPS)) > int(version)
    api.create_all(MAPS, [config_map("after-the-move")])
    resumed = Watch(api, MAPS, version)
    assert wait_for("the watch from etcd's revision", lambda: resumed.errors)[0]["code"] == 410 and not resumed.events
    say(f"all {len(before)} objects are equal; kubectl's watch ended with its apiserver, and one that resumes is told to list again")
    plane.kill()

    store.cli("-e", f"grant read on all keys to {USER}")
    run(*store.etcdctl("snapshot", "save", str(folder / "snapshot.db")))
    say("etcdctl snapshot save: " + store.cli("backup", "verify", folder / "snapshot.db").strip().splitlines()[-1])
    compare_reads([etcd, store])
    store.kill()
    etcd.kill()


def cpu(folder: Path, share: float) -> None:
    """The two stores take turns under the load, each time with a new cluster."""
    def measure(start) -> float:
        with tempfile.TemporaryDirectory(dir=folder) as own:
            make_certificates(Path(own))
            store = start(Path(own))
            plane = ControlPlane(store, "--etcd-compaction-interval", "1m")
            try:
                return load(store, Api(plane), share)
            finally:
                plane.kill()
                store.kill()

    pairs = [[measure(lambda own: Etcd(own, 12500)), measure(lambda own: Kahuna(own, "kahuna", 12400))] for _ in range(3)]
    say_ratio("CPU time of the store under the load", pairs)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("parts", nargs="+", choices=["faults", "move", "cpu"])
    parser.add_argument("--share", type=float, default=1, help="of the objects")
    options = parser.parse_args()
    make_certificates(options.folder)
    for part in options.parts:
        {"faults": faults, "move": move, "cpu": cpu}[part](options.folder, options.share)


if __name__ == "__main__":
    main()
