#!/usr/bin/env python3
"""Puts random requests to an etcd server and to Kahuna, and compares the answers.

  same_answers.py http://ETCD http://KAHUNA [--seed N] [--requests N]

Both begin empty. Identities and terms may differ, all else may not.
"""

import argparse
import base64
import http.client
import json
import random
import sys
import urllib.parse

KEYS = ["a", "a/1", "a/2", "a/b/1", "b", "b\0", "b\1", "c", "\u00e4", "z" * 40]
OWN_FIELDS = ("cluster_id", "member_id", "raft_term")


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class Server:
    def __init__(self, url):
        address = urllib.parse.urlsplit(url)
        self.connection = http.client.HTTPConnection(address.hostname, address.port, timeout=30)

    def ask(self, path, request):
        self.connection.request("POST", path, json.dumps(request), {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        answer = json.loads(response.read())
        for field in OWN_FIELDS:
            answer.get("header", {}).pop(field, None)
        # Whether an error repeats its message in this field depends on the gateway that etcd was built with.
        if "message" in answer and answer.get("error") == answer["message"]:
            del answer["error"]
        return response.status, answer


class Requests:
    """Draws requests, most of which make sense for the revision that the servers have."""

    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.revision = 1

    def chance(self, share):
        return self.dice.random() < share

    def key(self):
        return encoded(self.dice.choice(KEYS)) if self.chance(0.98) else ""

    def near_revision(self):
        return str(self.dice.randint(max(-2, self.revision - 30), self.revision + 2))

    def keys(self):
        first, last = encoded(self.dice.choice(KEYS)), encoded(self.dice.choice(KEYS))
        everything = encoded("\0")
        return self.dice.choice([
            {"key": self.key()},
            {"key": first, "range_end": last},
            {"key": first, "range_end": everything},
            {"key": everything, "range_end": everything},
            {"key": encoded("a/"), "range_end": encoded("a0")},
        ])

    def range(self):
        request = self.keys()
        if self.chance(0.3):
            request["limit"] = str(self.dice.randint(0, 4))
        if self.chance(0.2):
            request["revision"] = self.near_revision()
        if self.chance(0.3):
            request["sort_order"] = self.dice.choice(["NONE", "ASCEND", "DESCEND", 1])
        if self.chance(0.3):
            request["sort_target"] = self.dice.choice(["KEY", "VERSION", "CREATE", "MOD", "VALUE", 2])
        for flag in ("keys_only", "count_only", "serializable"):
            if self.chance(0.1):
                request[flag] = True
        for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
            if self.chance(0.05):
                request[bound] = self.near_revision()
        return request

    def put(self, may_be_large=False):
        request = {"key": self.key()}
        if self.chance(0.9):
            # A few large values make ranges of several pages.
            request["value"] = encoded(str(self.dice.randint(0, 9)) * (300_000 if may_be_large and self.chance(0.25) else 1))
        for flag, share in (("prev_kv", 0.2), ("ignore_value", 0.05), ("ignore_lease", 0.05)):
            if self.chance(share):
                request[flag] = True
        if self.chance(0.1):
            request["lease"] = self.lease()
        return request

    def deleterange(self):
        request = self.keys() if self.chance(0.2) else {"key": self.key()}
        if self.chance(0.3):
            request["prev_kv"] = True
        return request

    def compare(self):
        target, field = self.dice.choice([("VERSION", "version"), ("CREATE", "create_revision"), ("MOD", "mod_revision"),
                                          ("VALUE", "value"), ("LEASE", "lease")])
        value = encoded(str(self.dice.randint(0, 9))) if field == "value" else self.dice.choice(["0", "1", self.near_revision()])
        request = {"target": target, field: value, **(self.keys() if self.chance(0.2) else {"key": self.key()})}
        if self.chance(0.8):
            request["result"] = self.dice.choice(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])
        return request

    def operation(self, depth):
        kind = self.dice.choice(["range", "put", "put", "delete_range", "txn"])
        if kind == "txn":
            return {"request_txn": self.txn(depth + 1)} if depth < 2 else {}
        return {"request_" + kind: {"range": self.range, "put": self.put, "delete_range": self.deleterange}[kind]()}

    def txn(self, depth=0):
        def several(draw, most):
            return [draw() for _ in range(self.dice.randint(0, most))]

        return {
            "compare": several(self.compare, 2),
            "success": several(lambda: self.operation(depth), 3),
            "failure": several(lambda: self.operation(depth), 2),
        }

    def lease(self):
        return str(self.dice.randint(1, 4))

    def next(self):
        kind = self.dice.choices(["range", "put", "deleterange", "txn", "compaction", "grant", "revoke"], [30, 25, 8, 30, 1, 2, 2])[0]
        if kind == "grant":
            return "/v3/lease/grant", {"ID": self.lease(), "TTL": "100000"}
        if kind == "revoke":
            return "/v3/lease/revoke", {"ID": self.lease()}
        if kind == "compaction":
            return "/v3/kv/compaction", {"revision": self.near_revision()}
        if kind == "put":
            return "/v3/kv/put", self.put(may_be_large=self.revision // 100 % 4 == 3)
        return "/v3/kv/" + kind, getattr(self, kind)()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("urls", nargs=2)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=10_000)
    options = parser.parse_args()
    servers = [Server(url) for url in options.urls]
    requests = Requests(options.seed)
    differences, outcomes = 0, {}
    for number in range(options.requests):
        path, request = requests.next()
        expected, found = (server.ask(path, request) for server in servers)
        # etcd 3.5 has the HTTP status 400 for a failed precondition. Kahuna keeps the 412 of etcd 3.4 (docs/migrate/etcd.md).
        if (expected[0], expected[1].get("code")) == (400, 9):
            expected = 412, expected[1]
        requests.revision = int(expected[1].get("header", {}).get("revision", requests.revision))
        outcome = expected[1].get("message", "answered")
        outcomes[outcome] = outcomes.get(outcome, 0) + 1
        if expected == found:
            continue
        differences += 1
        if differences <= 10:
            print(f"request {number}: {path} {json.dumps(request):.2000}\n  etcd:   {expected!s:.2000}\n  Kahuna: {found!s:.2000}")
    for outcome, count in sorted(outcomes.items(), key=lambda entry: -entry[1]):
        print(f"{count:7} {outcome}")
    print(f"{options.requests - differences} passed, {differences} failed")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
