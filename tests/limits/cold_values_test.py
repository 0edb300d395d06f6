"""Runs each command that names or walks many keys on large values that are only on disk, under the smallest memory budget.

The nodes must stay below their caps, and may read at most twice the bytes that the answer needs.
"""

from __future__ import annotations

import contextlib
import os
import re
import signal
import statistics
import sys
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

import messages as m
from callers import EtcdGrpc, Http, Native, OriginalRest, Redis, succeeds
from nodes import MIB, SLOW_ELECTIONS, Cluster, Node, wait_for
from resp import OK, Connection, Error
from timing import ASSERTS_TIMES

KEYS = 200
VALUE_BYTES = 1_000_000 if os.environ.get("KAHUNA_FULL") else 200_000
# Of each replica, for the index, the filters, and the work in the background.
SPARE_BYTES = MIB + 2 * VALUE_BYTES
MEMORY = 256 * MIB


def figure(node: Node, file: str, name: str) -> int:
    return int(re.search(rf"^{name}:\s*(\d+)", Path(f"/proc/{node.process.pid}/{file}").read_text(), re.MULTILINE)[1])


def cpu_seconds(cluster: Cluster) -> float:
    tasks = (task for node in cluster.nodes for task in Path(f"/proc/{node.process.pid}/task").iterdir())
    total = 0
    for task in tasks:
        with contextlib.suppress(OSError):
            total += int((task / "schedstat").read_text().split()[0])
    return total / 1e9


def ask(connection: Connection, *words: object) -> object:
    connection.send([words])
    return connection.read()


def until_served(call: Callable[[], object]) -> None:
    """Large writes are refused while a small node's memory is full."""
    wait_for("a write to succeed", call)


def read_bytes(cluster: Cluster) -> int:
    """Leaves out the threads that compact and check files. The sum of a process includes the threads that have ended."""
    total = sum(figure(node, "io", "rchar") for node in cluster.nodes)
    for node in cluster.nodes:
        for task in Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(OSError):
                if (task / "comm").read_text().startswith(("rocksdb:", "kahuna-node")):
                    total -= figure(node, f"task/{task.name}/io", "rchar")
    return total


def read_bytes_at_rest(cluster: Cluster, looks: int = 5) -> int:
    """Waits until the nodes have stopped reading their files."""
    seen = [-MIB]

    def has_stopped() -> bool:
        seen.append(read_bytes(cluster))
        return len(seen) > looks and seen[-1] - seen[-looks] < MIB // 8

    wait_for("the nodes to stop reading", has_stopped)
    return seen[-1]


def restart(cluster: Cluster) -> None:
    for node in cluster.nodes:
        node.process.terminate()
    for node in cluster.nodes:
        node.process.wait()
        node.start()
    for node in cluster.nodes:
        node.wait_until_ready()


def empty_page_cache(cluster: Cluster) -> None:
    for path in cluster.folder.glob("n*/data/*.sst"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as table:
            os.fsync(table.fileno())
            os.posix_fadvise(table.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class OneNode(unittest.TestCase):
    """Half of the keys are in one bucket, and the others in all partitions. The tests that change them come last."""

    count = 1
    cluster: Cluster
    names = [f"pages/{number}" if number % 2 else f"page{number}" for number in range(KEYS)]
    keys = [Redis.key_prefix + name for name in names]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(cls.count, SLOW_ELECTIONS, memory=MEMORY, has_redis=True)
        cls.addClassCleanup(cls.cluster.end)
        with Connection(cls.cluster.nodes[0].redis_port) as connection:
            for name in cls.names:
                until_served(lambda name=name: ask(connection, "SET", name, os.urandom(VALUE_BYTES // 2).hex()) == OK)
        for number in range(KEYS // 4):
            until_served(lambda number=number: EtcdGrpc(cls.cluster).set(f"pods/{number}", os.urandom(VALUE_BYTES)).is_ok)
        restart(cls.cluster)
        # Each replica counts its history once after a start.
        read_bytes_at_rest(cls.cluster, looks=30)

    def setUp(self) -> None:
        self.redis = self.enterContext(Connection(self.cluster.nodes[0].redis_port))
        self.http = Http(self.cluster)

    @contextlib.contextmanager
    def needing(self, values: int) -> Iterator[None]:
        before = read_bytes_at_rest(self.cluster)
        empty_page_cache(self.cluster)
        yield
        read = read_bytes(self.cluster) - before
        peak = max(figure(node, "status", "VmHWM") for node in self.cluster.nodes) >> 10
        print(f"{self.id()}: needs {values * VALUE_BYTES / MIB:.1f} MiB, has read {read / MIB:.1f} MiB; the peak so far is {peak} MiB")
        self.assertEqual(self.cluster.faults(), [])
        self.assertLessEqual(read, 2 * values * VALUE_BYTES + min(self.count, 3) * SPARE_BYTES)

    def test_exists_and_watch(self) -> None:
        with self.needing(0):
            self.assertEqual(ask(self.redis, "EXISTS", *self.names), KEYS)
            self.assertEqual(ask(self.redis, "EXISTS", *self.names[:60]), 60)
            self.redis.send([["WATCH", *self.names], ["MULTI"], *(["TTL", name] for name in self.names), ["EXEC"]])
            self.assertEqual([self.redis.read() for _ in range(KEYS + 3)][-1], [-1] * KEYS)

    def test_exists_in_transactions_and_scripts(self) -> None:
        with self.needing(0):
            operations = [{"op": "exists", "key": key} for key in self.keys]
            succeeds(self.http.transaction(operations))
            begun = succeeds(self.http.transaction(operations, commit=False)).fields["transaction"]
            succeeds(self.http.transaction([{"op": "delete", "key": "absent"}], transaction=begun))
            succeeds(self.http.script(" ".join(f"EXISTS '{key}'" for key in self.keys)))
            succeeds(OriginalRest(self.cluster).ask(m.original_exists_many(self.keys)))

    def test_gets_from_many_callers(self) -> None:
        def get(name: str) -> bool:
            with Connection(self.cluster.nodes[0].redis_port) as connection:
                return len(ask(connection, "GET", name)) == VALUE_BYTES

        with self.needing(KEYS), ThreadPoolExecutor(2_000_000 // VALUE_BYTES) as callers:
            self.assertTrue(all(callers.map(get, self.names)))

    def test_a_flood_of_gets(self) -> None:
        """Some are refused, so only the memory counts."""
        def get(names: list[str]) -> bool:
            with Connection(self.cluster.nodes[0].redis_port) as connection:
                reply = ask(connection, "MGET", *names)
                return isinstance(reply, Error) or all(len(value) == VALUE_BYTES for value in reply)

        empty_page_cache(self.cluster)
        with ThreadPoolExecutor(64) as callers:
            self.assertTrue(all(callers.map(get, [self.names[at:at + 4] for at in range(KEYS)])))
        self.assertEqual(self.cluster.faults(), [])

    def test_abandoned_gets_give_their_memory_back(self) -> None:
        names = self.names[:12_000_000 // VALUE_BYTES]
        for _ in range(20):
            empty_page_cache(self.cluster)
            with Connection(self.cluster.nodes[0].redis_port) as connection:
                connection.send([["MGET", *names]])
        wait_for("a whole answer", lambda: not isinstance(ask(self.redis, "MGET", *names), Error))
        self.assertEqual(self.cluster.faults(), [])

    def test_mget(self) -> None:
        names = self.names[:12_000_000 // VALUE_BYTES]
        with self.needing(len(names)):
            self.assertEqual([len(value) for value in ask(self.redis, "MGET", *names)], [VALUE_BYTES] * len(names))

    def test_mget_that_can_never_fit_asks_for_no_retry(self) -> None:
        for count in range(KEYS // 2, KEYS + 1, KEYS // 8):
            self.assertIn("too long for this node's memory", ask(self.redis, "MGET", *self.names[:count]).text)

    def test_a_transaction_whose_answer_is_too_large(self) -> None:
        # It is refused when it has read more than 2 MiB.
        with self.needing(3 * MIB // VALUE_BYTES):
            self.redis.send([["MULTI"], ["MGET", *self.names[1::2]], ["EXEC"]])
            self.assertIn("may return at most", [self.redis.read() for _ in range(3)][-1].text)

    def test_a_script_that_reads_values(self) -> None:
        keys = self.keys[-8_000_000 // VALUE_BYTES:]
        with self.needing(len(keys)):
            succeeds(self.http.script(" ".join(f"LET v = GET '{key}'" for key in keys) + " RETURN 1"))

    def test_walks_over_names(self) -> None:
        with self.needing(0):
            self.assertEqual(len(ask(self.redis, "KEYS", "page*")), KEYS)
            self.assertEqual(ask(self.redis, "DBSIZE"), KEYS)

    def test_a_list_of_values(self) -> None:
        with self.needing(KEYS):
            self.assertEqual(len(self.cluster.run("--format", "json", "scan", "by", "prefix", "redis0:page")) // VALUE_BYTES, KEYS)

    def test_etcd_counts(self) -> None:
        etcd = EtcdGrpc(self.cluster)
        with self.needing(2):
            succeeds(etcd.ask(m.etcd_range("pods/", True, limit=1)))
        with self.needing(0):
            succeeds(etcd.ask(m.etcd_txn([m.etcd_range("pods/", True, count_only=True)])))

    def test_etcd_range(self) -> None:
        with self.needing(KEYS // 4):
            succeeds(EtcdGrpc(self.cluster).list("pods/"))

    def test_writes_over_large_values(self) -> None:
        """A change starts a count of history, which reads in the background. So `unit_partition` judges the reads of writes."""
        empty_page_cache(self.cluster)
        self.assertEqual(ask(self.redis, "DEL", *self.names[0::4]), KEYS // 4)
        self.assertEqual(ask(self.redis, "MSET", *(word for name in self.names[1::4] for word in (name, "v"))), OK)
        succeeds(self.http.transaction([{"op": "delete", "key": key} for key in self.keys[2::4]]))
        with contextlib.closing(Native(self.cluster)) as shell:
            succeeds(shell.ask_all([["set", key, "v"] for key in self.keys[3::4]]))
        self.assertEqual(ask(self.redis, "MGET", *self.names), [None, b"v"] * (KEYS // 2))
        self.assertEqual(self.cluster.faults(), [])


class FiveNodes(OneNode):
    count = 5


# A disk without a page cache, and a limit on threads that the test sets by a file.
SLOW_DISK_AND_FEW_THREADS = r"""
    #define _GNU_SOURCE
    #include <dlfcn.h>
    #include <errno.h>
    #include <stdio.h>
    #include <sys/stat.h>
    #include <sys/uio.h>
    #include <unistd.h>
    static long threads_max(void) {
      struct stat file;
      return stat("threads_max", &file) == 0 ? file.st_size : 0;
    }
    int pthread_create(pthread_t* thread, const pthread_attr_t* how, void* (*run)(void*), void* with) {
      struct stat tasks;
      if (threads_max() != 0 && stat("/proc/self/task", &tasks) == 0 && (long)tasks.st_nlink - 2 >= threads_max()) return EAGAIN;
      return ((__typeof__(pthread_create)*)dlsym(RTLD_NEXT, "pthread_create"))(thread, how, run, with);
    }
    ssize_t preadv2(int file, const struct iovec* to, int count, off_t offset, int flags) {
      errno = EAGAIN;
      return threads_max() != 0 ? -1 : preadv(file, to, count, offset);
    }
    ssize_t pread(int file, void* to, size_t bytes, off_t offset) {
      if (threads_max() != 0) usleep(5000);
      return preadv(file, &(struct iovec){to, bytes}, 1, offset);
    }"""

RATE_LIMITER = """
    local left = tonumber(redis.call('hget', KEYS[1], 'left')) or 100
    redis.call('hset', KEYS[1], 'left', left - 1, 'seen', ARGV[1])
    redis.call('expire', KEYS[1], 60)
    return 1""".ljust(1024)


def call_limiter(node: Node, clients: int, rounds: int, is_paused: bool) -> None:
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Connection(node.redis_port)) for _ in range(clients)]
        for _ in range(rounds):
            if is_paused:
                node.pause()
            for connection in connections:
                connection.send([["EVAL", RATE_LIMITER, 1, "rate", time.time()]])
            node.process.send_signal(signal.SIGCONT)
            assert [connection.read() for connection in connections] == [1] * clients


class Pressure(unittest.TestCase):
    def test_reads_leave_threads_for_the_rest_of_the_node(self) -> None:
        cluster = self.enterContext(Cluster(1, SLOW_ELECTIONS, has_redis=True, preloaded=SLOW_DISK_AND_FEW_THREADS))
        node, names = cluster.nodes[0], [f"key{number}" for number in range(2_000)]
        with Connection(node.redis_port) as connection:
            for at in range(0, len(names), 200):
                self.assertEqual(ask(connection, "MSET", *(word for name in names[at:at + 200] for word in (name, os.urandom(900)))), OK)
        restart(cluster)

        def threads() -> list[str]:
            found = []
            for task in Path(f"/proc/{node.process.pid}/task").iterdir():
                with contextlib.suppress(OSError):
                    found.append((task / "comm").read_text().strip())
            return found

        limit = len(threads()) - threads().count("reading") + 12
        (cluster.folder / "threads_max").write_bytes(bytes(limit))
        with Connection(node.redis_port) as connection:
            self.assertEqual(len(ask(connection, "MGET", *names)), len(names))
        self.assertGreater(threads().count("reading"), 1)
        self.assertLessEqual(len(threads()), limit - 4)
        (cluster.folder / "threads_max").write_bytes(bytes(1))
        cluster.run("cluster", "compact")
        wait_for("the reading threads to end", lambda: "reading" not in threads())
        node.process.terminate()
        self.assertEqual(node.process.wait(), 0)

    def test_a_burst_of_scripts_takes_no_locks(self) -> None:
        cluster = self.enterContext(Cluster(1, ["--partitions", "1", *SLOW_ELECTIONS], has_redis=True))
        node = cluster.nodes[0]
        call_limiter(node, 256, 4, is_paused=True)
        wait_for("the counts", lambda: node.metric("kahuna_commits_total") >= 1_024)
        self.assertEqual(node.metric('kahuna_commits_total{kind="without_locks"}'), node.metric("kahuna_commits_total"))


def cost_of(cluster: Cluster, work: Callable[..., object], *arguments: object) -> float:
    before = cpu_seconds(cluster)
    assert not isinstance(work(*arguments), Error)
    return cpu_seconds(cluster) - before


def cost_of_bulk(cluster: Cluster, command: str, keys: int, turn: int) -> float:
    names = [f"key{turn}.{keys}.{number}" for number in range(keys)]
    words = [word for name in names for word in (name, "v" * 100)] if command == "MSET" else names
    with Connection(cluster.nodes[0].redis_port) as connection:
        return cost_of(cluster, ask, connection, command, *words)


class Costs(unittest.TestCase):
    """These compare CPU times, so they need an idle machine."""

    def test_more_callers_make_a_script_no_dearer(self) -> None:
        cluster = self.enterContext(Cluster(3, SLOW_ELECTIONS, has_redis=True))
        costs = {clients: statistics.median(cost_of(cluster, call_limiter, cluster.nodes[0], clients, 4_096 // clients, False)
                                            for _ in range(3)) for clients in (8, 64, 256)}
        print({clients: f"{cost / 4_096 * 1e6:.0f} microseconds" for clients, cost in costs.items()})
        self.assertEqual(max(costs.values()), costs[8])

    def test_ten_times_the_keys_cost_at_most_13_times_the_time(self) -> None:
        for count in (1, 5):
            with Cluster(count, SLOW_ELECTIONS, has_redis=True) as cluster:
                for command in ("MSET", "EXISTS", "MGET", "DEL"):
                    ratios = sorted(cost_of_bulk(cluster, command, 10_000, turn) / cost_of_bulk(cluster, command, 1_000, turn)
                                    for turn in range(7))
                    print(f"{command} on {count}: {ratios[3]:.1f} ({ratios[0]:.1f} to {ratios[-1]:.1f})")
                    with self.subTest(command=command, nodes=count):
                        self.assertLessEqual(ratios[3], 13)


if __name__ == "__main__":
    if ASSERTS_TIMES and "Pressure" in sys.argv:
        sys.argv.append("Costs")
    unittest.main()
