"""No read of several keys shows half of a transfer, through any interface, while nodes fail. Argument: the folder of the programs."""

import base64
import collections
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

from cluster import Cluster, free_ports, programs_or

SOURCE = Path(__file__).resolve().parents[2]
sys.path += [str(SOURCE / "client/python"), str(SOURCE / "tests/limits")]
import kahuna  # noqa: E402
import resp  # noqa: E402

NAMES = [f"bank{number}/balance" for number in range(8)]
ACCOUNTS = [f"redis0:{name}" for name in NAMES]
TOTAL = 1000 * len(ACCOUNTS)
READS = 5  # of each interface, in each phase

LIST_IN_JAVASCRIPT = f"""import {{ connect }} from '{SOURCE}/client/javascript/kahuna.js';
const db = connect(process.argv[1]);
console.log(JSON.stringify(await Array.fromAsync(db.list({{ prefix: 'redis0:bank' }}), entry => entry.text)));
await db.close();"""


class WithRedis(Cluster):
    def __init__(self, programs):
        self.redis_port = free_ports(1)[0]
        super().__init__(programs, 5)

    def start(self, number):
        os.environ["KAHUNA_REDIS"] = f"127.0.0.1:{self.redis_port}" if number == 0 else "off"
        super().start(number)


def readers_of(nodes, db):
    """Each returns the values of all accounts. The first node is never stopped."""
    def shell(*words):
        return [item["value"] for item in json.loads(subprocess.check_output(nodes.shell_command("--format", "json", *words)))["items"]]

    def http(path, body=None):
        with urllib.request.urlopen(nodes.addresses[0] + path, body and json.dumps(body).encode(), timeout=30) as answer:
            return json.load(answer)["items"]

    def original(path, body):
        return [base64.b64decode(item["value"]) for item in http(path, body) if item.get("value")]

    def large_mget():
        # The absent keys make the command too long for one step.
        names = [one for name in NAMES for one in (name, *(f"absent{number}" for number in range(1400)))]
        with resp.Connection(nodes.redis_port) as connection:
            connection.send([["MGET", *names]])
            reply = connection.read()
        return [value for value in reply if value is not None] if isinstance(reply, list) else []

    return {
        "scan by prefix": lambda: shell("scan by prefix redis0:bank"),
        "get a b c": lambda: shell("get", *ACCOUNTS),
        "HTTP": lambda: [item["value"] for item in http("/v1/keys?prefix=redis0:bank")],
        "Python's list": lambda: [entry.text for entry in db.list(prefix="redis0:bank")],
        "Python's get_many": lambda: [entry.text for entry in db.get_many(ACCOUNTS)],
        "JavaScript": lambda: json.loads(subprocess.check_output(
            ["node", "--input-type=module", "-e", LIST_IN_JAVASCRIPT, nodes.addresses[0]])),
        "a script's scan": lambda: db.script("SCAN BY PREFIX 'redis0:bank'"),
        "the original's get": lambda: original("/v1/kv/try-get-many", {"items": [{"key": key, "durability": 1} for key in ACCOUNTS]}),
        "the original's scan": lambda: original("/v1/kv/scan-all-by-prefix", {"prefixKey": "redis0:bank", "durability": 1}),
        "MGET": large_mget,
    }


def main():
    nodes = WithRedis(programs_or(sys.argv[1]))
    db = kahuna.connect(nodes.addresses, timeout=30)
    is_over, transfers, wrong = threading.Event(), [0], collections.Counter()

    def transfer(dice):
        while not is_over.is_set():
            source, target = dice.sample(ACCOUNTS, 2)
            amount = dice.randrange(1, 100)
            try:
                db.run_and_commit([kahuna.op.add(source, -amount), kahuna.op.add(target, amount)])
                transfers[0] += 1
            except kahuna.KahunaError:
                pass

    def read_everywhere():
        for name, read in readers_of(nodes, db).items():
            answered, failure, deadline = 0, None, time.monotonic() + 120
            while answered < READS:
                assert time.monotonic() < deadline, f"{name} gets no complete answer: {failure!r}"
                before = transfers[0]
                try:
                    values = read()
                except (kahuna.KahunaError, OSError, subprocess.CalledProcessError) as error:
                    failure = error
                    continue
                if len(values) == len(ACCOUNTS):
                    answered += transfers[0] > before
                    wrong[name] += sum(map(int, values)) != TOTAL

    try:
        for key in ACCOUNTS:
            db.set(key, "1000")
        for seed in range(4):
            threading.Thread(target=transfer, args=(random.Random(seed),), daemon=True).start()
        read_everywhere()
        nodes.kill(1)
        read_everywhere()
        nodes.start(1)
        nodes.wait_until_ready(1)
        os.kill(nodes.process_id(2), signal.SIGSTOP)
        threading.Timer(3, os.kill, (nodes.process_id(2), signal.SIGCONT)).start()
        read_everywhere()
    finally:
        is_over.set()
        nodes.end()
    print(f"{transfers[0]} transfers; wrong sums: {dict(wrong)}")
    assert wrong.total() == 0


if __name__ == "__main__":
    main()
