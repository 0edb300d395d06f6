"""Floods three nodes, and reports how they and their other clients fare. KAHUNA_BIN names the folder of the programs.

The mode `requests` sends the most expensive legal requests of every interface, beside one client that sets small keys. In the
first half of the time the callers send different kinds of request. In the second half, all callers of the http port send the same
kind, and the kinds take turns. The run fails if a node ends or exceeds its cap, a leader changes, or a small set fails.

In the mode `user`, one user floods a secured cluster. The run fails unless `top` names that user and the bucket within five
seconds, and another user regains 0.8 of its former rate after `user limit`.
"""

from __future__ import annotations

import argparse
import contextlib
import http.client
import itertools
import json
import multiprocessing
import os
import re
import subprocess
import sys
import threading
import time
from collections import Counter, defaultdict
from typing import NamedTuple

import expensive
import messages
from nodes import MIB, Cluster, end_with_parent, wait_for
from wire import connect, http_request, read_http, to_json


NAMING_SECONDS, REGAINED_SHARE = 5, 0.8
# The nodes keep the history of etcd's keys for five minutes longer than its limit, so only a pace bounds its size.
ETCD_BYTES_PER_SECOND = 3 * MIB
# The lists keep three minutes of history, which grows with the speed of the machine. The native sets pause above the first size.
DISK_BYTES_TO_PAUSE, DISK_BYTES_MAX = 11 << 30, 15 << 30
# With these options, kahuna-bench reads one bucket of 100 keys again and again.
GREEDY_OPTIONS, GREEDY_BUCKET = ["--workload", "bucket", "--key-space", "100"], "b000000"
INTERFACES = ["the HTTP API", "etcd's gateway", "the original API"]
SLOWEST_SHOWN = 10
EVENTS, EVENTS_SHOWN = re.compile(rb"\S+ \w+ \w+ [^=]*(disk|lead|connect)"), 30


class SmallSet(NamedTuple):
    seconds: float
    began: float
    number: int


def start_cluster(options: argparse.Namespace, is_secured: bool) -> Cluster:
    limits = ["--history-max-revisions", str(expensive.REVISIONS), "--history-max-age", "1m"]
    timeout = ["--election-timeout", options.election_timeout] if options.election_timeout else []
    return Cluster(3, [*limits, *timeout], memory=options.memory * MIB, is_secured=is_secured, cores=options.cores)


def election_count(cluster: Cluster) -> int:
    """Terms count too, because a node that has lost its leadership may be elected again."""
    return int(max(node.metric("kahuna_leader_changes_total") + node.metric("kahuna_raft_term{") for node in cluster.nodes))


def disk_bytes(cluster: Cluster) -> int:
    return int(subprocess.run(["du", "-sk", cluster.folder], capture_output=True).stdout.split()[0]) << 10


def stolen_seconds() -> float:
    """The CPU time that a virtual machine's host has given to others. A run with much of it says little about the nodes."""
    with open("/proc/stat") as stat:
        return int(stat.readline().split()[8]) / os.sysconf("SC_CLK_TCK")


def small_set(number: int) -> bytes:
    """The request of each interface of the http port in turn, at each node."""
    key, value = f"modest{number % 100}/k", b"%d" % number
    call = [None, messages.etcd_put(key, value), messages.original_set(key, value)][number // 3 % 3]
    return http_request("POST", call.json_path, to_json(call.message)) if call else http_request("PUT", f"/v1/keys/{key}", value)


def set_small_keys(ports: list[int], stop, results) -> None:
    """Sets a key every 20 ms at each node in turn, without retries. It has its own process, so that the callers do not delay it."""
    end_with_parent()
    connections, sets, failures = {}, [], Counter()
    for number, port in enumerate(itertools.cycle(ports)):
        if stop.wait(0.02):
            break
        began = time.monotonic()
        try:
            connections[port] = connections.get(port) or connect(port)
            connections[port].sendall(small_set(number))
            reply = read_http(connections[port])
            if reply.status != 200 or expensive.original_outcome(reply) != "ok":
                failures[f"{reply.status} {reply.body.decode().strip()}"] += 1
        except (OSError, http.client.HTTPException) as error:
            failures[type(error).__name__] += 1
            connections.pop(port, None)
        sets.append(SmallSet(time.monotonic() - began, began, number))
    results.put((sorted(sets), failures))


class Flood:
    """The callers. A quarter of them use the native port."""

    def __init__(self, cluster: Cluster, kinds: list[expensive.Kind], callers: int, seconds: float) -> None:
        self.outcomes: dict[str, Counter] = defaultdict(Counter)
        self.disk_bytes = self.paused_seconds = 0
        self._cluster, self._kinds, self._seconds = cluster, kinds, seconds
        self._began = time.monotonic()
        self._etcd_bytes = 0
        self._guard = threading.Lock()
        self._is_over = False
        self._programs: set[subprocess.Popen] = set()
        share = max(callers // 16, 1)
        bench = [*cluster.command("kahuna-bench"), "--format", "json", "--concurrency", str(share), "--key-space", "8", "--value-size",
                 str(MIB), "--warmup", "0", "--duration", str(min(10, max(1, int(seconds) // 4))), "--fill", "no", "--workload"]
        lists = [["scan", "by", "prefix", "large/"], ["get", "by", "bucket", "large"], ["history", "changed"], ["keys"]]
        jobs = [(self._run_programs, "native set of 1 MiB", [*bench, "set"]), (self._run_programs, "native get of 1 MiB", [*bench, "get"])]
        jobs += [(self._run_programs, "native " + " ".join(words), [*cluster.command("kahuna-cli"), *words])
                 for words in itertools.islice(itertools.cycle(lists), 2 * share)]
        jobs += [(self._call, number) for number in range(callers - 4 * share)]
        for job, *arguments in jobs:
            threading.Thread(target=job, args=arguments, daemon=True).start()

    def _count(self, name: str, outcomes: dict[str, int]) -> None:
        with self._guard:
            if not self._is_over:
                self.outcomes[name].update(outcomes)

    def _may_write(self, kind: expensive.Kind, elapsed: float) -> bool:
        """The first 30 seconds' worth may be written at once, so that all callers can write together."""
        with self._guard:
            if kind.etcd_bytes and self._etcd_bytes > ETCD_BYTES_PER_SECOND * (elapsed + 30):
                return False
            self._etcd_bytes += kind.etcd_bytes
            return True

    def common_kind(self, moment: float) -> expensive.Kind | None:
        """The kind that all callers of the http port send at that moment. There is none in the first half of the time."""
        progress = 2 * (moment - self._began) / self._seconds - 1
        return None if progress < 0 else self._kinds[int(progress * len(self._kinds)) % len(self._kinds)]

    def describe(self, small: SmallSet) -> str:
        kind = self.common_kind(small.began)
        return (f"{small.seconds:.2f} s at {self._cluster.nodes[small.number % 3].name} by {INTERFACES[small.number // 3 % 3]}, "
                f"{small.began - self._began:.1f} s into the flood, beside {kind.name if kind else 'all kinds'}")

    def _call(self, number: int) -> None:
        for turn in itertools.count(number):
            if self._is_over:
                return
            now = time.monotonic()
            kind = self.common_kind(now) or self._kinds[turn % len(self._kinds)]
            if not self._may_write(kind, now - self._began):
                time.sleep(0.1)
                continue
            try:
                outcome = kind.ask(self._cluster.nodes[number % 3].http_port)
            except (OSError, http.client.HTTPException) as error:
                outcome = type(error).__name__
            self._count(kind.name, {outcome: 1})
            if outcome != "ok":
                # Without a pause, refused callers would take the processors from the nodes.
                time.sleep(0.05)

    def _run_programs(self, name: str, command: list[str]) -> None:
        is_bench = "--workload" in command
        while True:
            while command[-1] == "set" and self.disk_bytes > DISK_BYTES_TO_PAUSE and not self._is_over:
                time.sleep(1)
                self.paused_seconds += 1
            with self._guard:
                if self._is_over:
                    return
                # A client's work on its output must not take the processors from the nodes.
                running = subprocess.Popen(["nice", "-n", "19", *command], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                                           stdout=subprocess.PIPE if is_bench else subprocess.DEVNULL)
                self._programs.add(running)
            output, errors = running.communicate()
            if is_bench and output:
                for operation in json.loads(output)["operations"]:
                    self._count(name, {"ok": operation["count"], **operation["errors"]})
            else:
                self._count(name, {"ok" if running.returncode == 0 else errors.partition("error: ")[2].partition(":")[0] or "failed": 1})
            with self._guard:
                self._programs.remove(running)
            time.sleep(0.05)

    def end(self) -> None:
        with self._guard:
            self._is_over = True
            for running in self._programs:
                running.kill()


def print_nodes(cluster: Cluster) -> None:
    for node in cluster.nodes:
        print(f"{node.name}: at most {node.peak // MIB} MiB resident, under a cap of {node.cap // MIB} MiB")


def print_events(cluster: Cluster, log_sizes: list[int]) -> None:
    """Prints what may explain a change of the leader, from the logs after these sizes."""
    lines = [line for node, size in zip(cluster.nodes, log_sizes) for line in node.log.read_bytes()[size:].splitlines()]
    for line in sorted(filter(EVENTS.match, lines))[:EVENTS_SHOWN]:
        print(" ", line[:140].decode(errors="replace"))


def flood_with_requests(options: argparse.Namespace) -> list[str]:
    kinds = [kind for kind in expensive.kinds() if options.only in kind.name]
    with start_cluster(options, is_secured=False) as cluster:
        ports = [node.http_port for node in cluster.nodes]
        expensive.fill(ports[0])
        changes_before, stolen_before, disk = election_count(cluster), stolen_seconds(), 0
        log_sizes = [node.log.stat().st_size for node in cluster.nodes]
        processes = multiprocessing.get_context("spawn")
        stop, results = processes.Event(), processes.Queue()
        processes.Process(target=set_small_keys, args=(ports, stop, results), daemon=True).start()
        # Real callers have machines of their own, and do not take the processors from the nodes.
        os.nice(19)
        flood = Flood(cluster, kinds, options.callers, options.seconds)
        try:
            until = time.monotonic() + options.seconds
            while (left := until - time.monotonic()) > 0 and not cluster.faults() and disk <= DISK_BYTES_MAX:
                time.sleep(min(left, 2))
                flood.disk_bytes = disk_bytes(cluster)
                disk = max(disk, flood.disk_bytes)
        finally:
            flood.end()
            stop.set()
        sets, failures = results.get()
        faults = cluster.faults()
        changes = None if faults else election_count(cluster) - changes_before
        for name in sorted({*flood.outcomes, *(kind.name for kind in kinds)}):
            print(f"{name:44}", ", ".join(f"{count} {outcome}" for outcome, count in (+flood.outcomes[name]).most_common()) or "none ended")
        print()
        print_nodes(cluster)
        if not faults:
            turn = max(node.metric("kahuna_longest_turn_seconds") for node in cluster.nodes)
            print(f"longest turn of a partition: {1000 * turn:.0f} ms of CPU time")
        print_events(cluster, log_sizes)
    print(f"disk: at most {disk // MIB} MiB for all nodes; the native sets paused for {flood.paused_seconds} s")
    print(f"CPU time stolen from this machine: {stolen_seconds() - stolen_before:.0f} s")
    print(f"new leaders and terms, over all partitions: {'unknown' if changes is None else changes}")
    p50, p99, longest = (1000 * sets[int(share * (len(sets) - 1))].seconds for share in (0.5, 0.99, 1))
    print(f"small sets: {len(sets)}, of which {sum(failures.values())} failed; p50 {p50:.1f} ms, p99 {p99:.1f} ms, max {longest:.1f} ms")
    for small in reversed(sets[-SLOWEST_SHOWN:]):
        print(" ", flood.describe(small))
    faults += [f"{count} small sets failed with {failure}" for failure, count in failures.most_common(10)]
    faults += ["a leader has changed"] if changes else []
    return faults + ([f"the nodes used more than {DISK_BYTES_MAX >> 30} GiB of disk"] if disk > DISK_BYTES_MAX else [])


def flood_by_user(options: argparse.Namespace) -> list[str]:
    seconds = max(1, int(options.seconds) // 3)
    with start_cluster(options, is_secured=True) as cluster, contextlib.ExitStack() as cleanup:
        for user in ("modest", "greedy"):
            cluster.add_user(user)

        def modest_rate() -> float:
            done = subprocess.run([*cluster.command("kahuna-bench", "modest"), "--workload", "set", "--concurrency", "4", "--key-space",
                                   "1000", "--duration", str(seconds), "--format", "json"], stdout=subprocess.PIPE)
            return json.loads(done.stdout)["operations"][0]["per_second"]

        def is_named() -> bool:
            top = cluster.ask("top")
            return top["users"][0]["user"] == "greedy" and top["buckets"][0]["bucket"] == GREEDY_BUCKET

        before = modest_rate()
        began = time.monotonic()
        greedy = subprocess.Popen([*cluster.command("kahuna-bench", "greedy"), *GREEDY_OPTIONS, "--concurrency", str(options.callers),
                                   "--duration", str(3 * seconds + 300)], stdout=subprocess.DEVNULL, preexec_fn=end_with_parent)
        cleanup.callback(greedy.wait)
        cleanup.callback(greedy.kill)
        wait_for("top to name the user and the bucket", is_named)
        named_after = time.monotonic() - began
        during = modest_rate()
        print(cluster.run("top", "limit", "3"))
        cluster.run("user", "limit", "greedy", *options.limit.split())
        after = modest_rate()
        faults = cluster.faults() + ([] if greedy.poll() is None else ["the flood has ended early"])
        print_nodes(cluster)
    print(f"top named the user and the bucket {named_after:.1f} s after the flood began")
    print(f"the other user's sets per second: {before:.0f} before the flood, {during:.0f} during it, {after:.0f} after "
          f"`user limit greedy {options.limit}`, which is {after / before:.2f} of the first")
    faults += [f"top took more than {NAMING_SECONDS} s"] if named_after > NAMING_SECONDS else []
    return faults + ([f"the other user has less than {REGAINED_SHARE} of its former rate"] if after < REGAINED_SHARE * before else [])


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/flood", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mode", nargs="?", choices=["requests", "user"], default="requests")
    parser.add_argument("--seconds", type=float, help="the duration (default: 600, or 30 in the mode user)")
    parser.add_argument("--callers", type=int, default=64, help="the number of callers (default: 64)")
    parser.add_argument("--memory", type=int, default=512, metavar="MIB", help="each node's budget (default: 512); its cap is 25%% more")
    parser.add_argument("--cores", type=int, default=0, help="tell the nodes that the machine has so many cores")
    parser.add_argument("--election-timeout", metavar="TIME", help="for the nodes, whose default suits only a release build")
    parser.add_argument("--only", default="", metavar="TEXT", help="at the http port, send only the kinds whose names contain this text")
    parser.add_argument("--limit", default="500/s 5MiB/s", help="the rates for `user limit` (default: %(default)s)")
    options = parser.parse_args()
    options.seconds = options.seconds or (600 if options.mode == "requests" else 30)
    faults = flood_with_requests(options) if options.mode == "requests" else flood_by_user(options)
    for fault in faults:
        print(f"FAILED: {fault}")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
