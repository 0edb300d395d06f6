"""What the tests share: the cluster, which run.py starts, and ways to wait."""

import asyncio
import contextlib
import functools
import os
import signal
import sys
import threading
import time
import traceback
import unittest
import urllib.request
import warnings
from concurrent.futures import Future

import kahuna
import kahuna.aio
from scripted_proxy import Proxy

PATIENCE = 30.0  # seconds for a request, on a machine that is busy with others
STANDSTILL_MIN = 0.2

# run.py sets these before it imports any test.
source = programs = nodes = None


def eventually(condition, seconds=PATIENCE):
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"the condition does not hold after {seconds} s"
        time.sleep(0.01)
    return result


async def until(condition, seconds=PATIENCE):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"the condition does not hold after {seconds} s"
        await asyncio.sleep(0.01)


def despite_standstills(attempt, node=None):
    """For a step that needs a time limit of the client to suffice.

    Repeats it only if it has failed while this process stood still, or the node at the address `node`.
    """

    def longest_gap(is_over):
        longest, looked, is_last = 0.0, began, False
        while not is_last:
            is_last = is_over.wait(0.05)
            if node:
                with contextlib.suppress(OSError), urllib.request.urlopen(f"{node}/ready", timeout=PATIENCE) as answer:
                    answer.read()
            now = time.monotonic()
            longest, looked = max(longest, now - looked), now
        return longest

    for tries_left in reversed(range(8)):
        began, is_over = time.monotonic(), threading.Event()
        gap = in_thread(functools.partial(longest_gap, is_over))
        try:
            return attempt()
        except (AssertionError, kahuna.KahunaError) as error:
            is_over.set()
            if gap.result() < STANDSTILL_MIN or not tries_left:
                raise
            print(f"repeated after a standstill of {gap.result():.2f} s: {error!r}", file=sys.stderr)
        finally:
            is_over.set()


def after_discovery(connect, key):
    """Returns a client that has learned the other addresses. Its first call waits a second for them, so a slower one proves nothing."""
    while True:
        db, began = connect(), time.monotonic()
        db.get(key, timeout=PATIENCE)
        if time.monotonic() - began < 0.99:
            return db
        db.close()


def in_thread(work):
    """Unlike an executor's thread, one that hangs does not keep the tests from ending."""
    future = Future()

    def run():
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


def in_loop(test):
    @functools.wraps(test)
    def run(self):
        asyncio.run(test(self))

    return run


def fork():
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)  # about threads
        return os.fork()


def in_child(work):
    """Fails unless `work` returns in a forked child."""
    if not (child := fork()):
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(int(PATIENCE))
        try:
            work()
        except BaseException:
            traceback.print_exc()
            os._exit(1)
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0, "the child has failed"


class Case(unittest.TestCase):
    """`db` is a client of all nodes, and `proxy` stands in front of one."""

    def setUp(self):
        self.prefix = self.id().replace(".", "-")
        self.db = self.connect(nodes.addresses)
        self.proxy = Proxy(nodes.addresses[0])
        self.addCleanup(self.proxy.end)

    def key(self, name="k"):
        return f"{self.prefix}/{name}"

    def connect(self, address, **options):
        db = kahuna.connect(address, **{"timeout": PATIENCE, **options})
        self.addCleanup(self.close, db)
        return db

    @staticmethod
    def close(db):
        with contextlib.suppress(kahuna.Unavailable, kahuna.RequestTimeout):  # some tests give a client very little time
            db.close()

    def proxied(self, **options):
        db = self.connect(self.proxy.address, **{"discover": False, **options})
        self.addCleanup(self.proxy.heal)
        return db

    def aio(self, **options):
        return kahuna.aio.connect(self.proxy.address, **{"timeout": PATIENCE, "discover": False, **options})

    def stored(self):
        return {entry.key[len(self.prefix) + 1:]: entry.text for entry in self.db.list(prefix=self.key(""))}

    def holders(self, name="k"):
        return [holder["note"] for lock in self.db.locks(self.key(name)) for holder in lock.holders]

    def claims(self, name="k"):
        return sum(lock.waiting for lock in self.db.locks(self.key(name)))
