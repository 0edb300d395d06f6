"""The data of a recorded cluster, and what a later release has to find of it."""
import ctypes
import itertools
import json
import threading
import time
import urllib.request

from .nodes import HTTP_PORT, NotReached, wait_for

CENTURY_MS = 3_153_600_000_000
# These keys outlive the recording by a few minutes. They sort before and after the ballast.
EXPIRING_KEYS, EXPIRING_MS = ("ageing/key", "waning/key"), 240_000
TOTAL = 100_000
# The fields of answers that describe the data. Others describe the request, or differ between releases.
STORED_FIELDS = {"status", "key", "value", "revision", "modified", "expires", "count", "items", "results", "holders", "token", "note",
                 "user", "roles", "rights", "right", "name", "on", "requests_per_second", "bytes_per_second"}

# Each row has the level from which it applies, the writes, and the reads that show them. `%` stands for the name of a round.
ROUND = (
    (1, ["set %/plain 'one'", "set %/plain 'two'", "set %/plain 'three'"], ["get %/plain", "get %/plain at 0", "get %/plain at 1"]),
    (1, ["set %/gone 'once'", "delete %/gone"], ["get %/gone", "get %/gone at 0"]),
    (1, ["set %/back 'once'", "delete %/back", "set %/back 'again'"], ["get %/back at 0"]),
    (1, ["set %/expired 'soon' ex 1", f"set %/lasting 'long' ex {CENTURY_MS}"], ["get %/expired", "get %/expired at 0"]),
    (1, ["set %/extended 'a'", "set %/extended 'b' cmp 'a'", f"extend %/extended {CENTURY_MS}"], ["get %/extended"]),
    (1, ['set %/empty ""', f"set %/long {1100 * 'v'!r}"], ["get %/empty"]),
    (1, ["begin", *(f"set %-{number}/key {number}" for number in range(8)), "commit"], ["get by bucket %-0"]),
    (3, ["add %/counter 5", "add %/counter 2"], ["get %/counter at 0"]),
    (3, ["user add %-ann with secret", "role add %-web", "grant read, write on prefix %/ to %-web", "grant role %-web to %-ann"],
     ["user show %-ann"]),
    (4, [f"lock %-job ex {CENTURY_MS} note nightly"], ["holders %-job"]),
    (5, ["set %/instance here session", "end session"], ["get %/instance", "get %/instance at 0"]),
    (6, ['eval "SET @key @text RETURN 1" key=%/scripted text=yes', 'atomic "add %-1/sum 1" "add %-2/sum -1"', "user limit %-ann 500/s"],
     []),
    (8, ["cluster set history %/ruled/ forever", "set %/ruled/key 1", "delete %/ruled/key", "user add-secret %-ann"],
     ["get %/ruled/key at 0"]),
    (1, [], ["scan by prefix %"]),
)


def now_ms():
    return int(time.time() * 1000)


def stored_part(answer):
    if isinstance(answer, dict):
        return {field: stored_part(value) for field, value in answer.items() if field in STORED_FIELDS}
    return [stored_part(element) for element in answer] if isinstance(answer, list) else answer


def bucket_in(partition, partitions, prefix):
    """Returns the name of a bucket of that partition (core/routing/hash_slices.cpp)."""
    xxh64 = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64)(("XXH64", ctypes.CDLL("libxxhash.so.0")))
    names = (f"{prefix}-{number}" for number in itertools.count())
    return next(name for name in names if xxh64(name.encode(), len(name), 0) % partitions == partition)


class Contents:
    """Writes to a cluster that has this format level. `expected` gathers what the test will check."""

    def __init__(self, nodes, level):
        self.nodes, self.level = nodes, level
        self.expected = {"answers": {}, "changes": {}, "retries": [], "ballast": {}, "expiring": {}, "transfers": []}

    def write_round(self, name):
        rows = [row for row in ROUND if row[0] <= self.level]
        with self.nodes.shell() as shell:
            began = shell.ask(f"set {name}/began 'here'")["modified"]
            for command in (command for _, writes, _ in rows for command in writes):
                shell.ask(command.replace("%", name))
            if self.level >= 5 and not self.nodes.is_secured:
                self._write_by_http(name, "PATCH", f"/v1/keys/{name}/retried?add=1")
            if self.level >= 6 and not self.nodes.is_secured:
                steps = [{"op": "add", "key": f"{name}-{number}/retried", "value": 1} for number in range(3)]
                self._write_by_http(name, "POST", "/v1/transaction", json.dumps({"operations": steps}))
            for command in (command.replace("%", name) for _, _, reads in rows for command in reads):
                self.expected["answers"][command] = stored_part(shell.ask(command))
            if self.level >= 4:
                watch = f"watch by bucket {name} from {began} limit 10"
                lines = [shell.ask(watch)]
                while lines[-1]["status"] not in ("finished", "error"):
                    lines.append(shell.read())
                self.expected["changes"][watch] = stored_part([line for line in lines if line["status"] != "current"])

    def _write_by_http(self, name, method, path, body=""):
        identity = f"client={name.encode().hex():0>16}, number={len(self.expected['retries']) + 1}"
        url = f"http://{self.nodes.host(next(iter(self.nodes.running)))}:{HTTP_PORT}{path}"
        request = urllib.request.Request(url, body.encode(), {"Kahuna-Request": identity}, method=method)
        with urllib.request.urlopen(request, timeout=60) as answer:
            retry = {"method": method, "path": path, "body": body, "identity": identity, "answer": stored_part(json.load(answer))}
        self.expected["retries"].append(retry)

    def write_expiring(self):
        with self.nodes.shell() as shell:
            for key in EXPIRING_KEYS:
                shell.ask(f"set {key} 'soon' ex {EXPIRING_MS}")
                self.expected["expiring"][key] = shell.ask(f"get {key}")["expires"]

    def write_ballast(self, bucket, count, size):
        """These values make a snapshot or the build of an index take several steps, and compress to almost nothing."""
        with self.nodes.shell() as shell:
            for number in range(count):
                shell.ask(f"set {bucket}/{number} {size * 'v'!r}")
                self.expected["ballast"][f"{bucket}/{number}"] = size

    def plan_transfers(self, partitions, count, pause):
        """Each of the returned threads moves one unit after the other between two accounts in different partitions."""
        threads = []
        for number in range(count):
            payer, payee = (f"{bucket_in((number + side) % partitions, partitions, 'accounts')}/{number}-{side}" for side in (0, 1))
            transfer = {"from": payer, "to": payee, "total": TOTAL, "acknowledged": 0}
            self.expected["transfers"].append(transfer)
            threads.append(Transfers(self.nodes.shell(), transfer, pause, is_one_request=self.level >= 6 and number % 2 == 1))
        return threads

    def wait_for_transfers(self):
        wait_for("transfers", lambda: all(one["acknowledged"] for one in self.expected["transfers"]), seconds=40, pause=0.01)

    def note_end(self):
        self.expected["ended_ms"] = now_ms()
        if min(self.expected["expiring"].values()) <= now_ms():
            raise NotReached("the expiring keys have not outlived the cluster")


class Transfers(threading.Thread):
    """Ends at the first commit whose outcome is unknown, so at most one transfer is applied without an acknowledgement."""

    def __init__(self, shell, transfer, pause, is_one_request):
        super().__init__(daemon=True)
        self._shell, self._transfer, self._pause, self._is_one_request = shell, transfer, pause, is_one_request
        shell.ask(f"set {transfer['from']} {TOTAL}")
        shell.ask(f"set {transfer['to']} 0")

    def run(self):
        while (answer := self._move_one()).get("code") == "aborted" or answer["status"] == "committed":
            self._transfer["acknowledged"] += answer["status"] == "committed"
            time.sleep(self._pause)

    def _move_one(self):
        payer, payee, moved = self._transfer["from"], self._transfer["to"], self._transfer["acknowledged"] + 1
        if self._is_one_request:
            return self._shell.attempt(f'atomic "add {payer} -1" "add {payee} 1"')
        for command in ("begin", f"set {payer} {TOTAL - moved}", f"set {payee} {moved}"):
            if (answer := self._shell.attempt(command))["status"] == "error":
                return {**answer, "code": "aborted"} if self._shell.attempt("rollback")["status"] == "rolled back" else answer
        return self._shell.attempt("commit")

    def end(self):
        self._shell.kill()
        self.join()
