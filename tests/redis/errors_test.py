"""An operator sees the errors of every interface: in the metrics, in the console's chart, in INFO and in the log."""

from __future__ import annotations

import json
import re
import unittest

from servers import start_cluster, wait_for
from resp import OK, Connection
from wire import Http2, ask_http, framed, http_request, to_protobuf


class Errors(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(start_cluster())
        self.node = self.cluster.nodes[0]

    def errors(self) -> dict[tuple[str, str, str], int]:
        page = self.node.page("/metrics")
        series = re.findall(r'^kahuna_port_errors_total\{command="(.*)",door="(.*)",reason="(.*)"\} (\d+)$', page, re.M)
        return {(door, command, reason): int(count) for command, door, reason, count in series}

    def status_of(self, method: str, path: str, body: bytes = b"") -> int:
        return ask_http(self.node.http_port, http_request(method, path, body)).status

    def chart(self) -> dict[str, int]:
        activity = json.loads(self.node.page("/v1/status?activity=true"))["activity"]
        return {field: sum(activity[field]) for field in ("reads", "writes", "errors")}

    def test_redis(self) -> None:
        client = self.enterContext(Connection(self.node.redis_port))
        self.assertEqual(client.ask("HMSET", "hash", "f", "v"), OK)
        for command in (["LPUSH", "hidden", "a"], ["hidden\n"], ["GET", "hash"], ["INCR", "hash"], ["GET"], ["SET", "k", "v", "hidden"],
                        ["EVAL", "return redis.call('zadd', KEYS[1], 1, 'a')", "1", "k"], ["EVAL", "return {err = 'hidden'}", "0"]):
            client.ask(*command)
        client.ask_all([["HGET", "hash", "f"], ["STRLEN", "hash"], ["HLEN", "hash"]])
        client.ask_all([["MULTI"], ["HLEN", "hash"], ["DECR", "hash"], ["EXEC"], ["MULTI"], ["SADD", "k", "a"], ["EXEC"]])
        self.assertEqual(self.errors(), {("redis", command, reason): 1 for command, reason in [
            ("lpush", "unimplemented"), ("unknown", "unimplemented"), ("get", "WRONGTYPE"), ("incr", "WRONGTYPE"), ("get", "ERR"),
            ("set", "ERR"), ("zadd", "unimplemented"), ("eval", "OTHER"), ("strlen", "WRONGTYPE"), ("decr", "WRONGTYPE"),
            ("sadd", "unimplemented"), ("exec", "EXECABORT")]})
        # INFO comes later, because it reads to count the keys.
        wait_for("the errors in the chart", lambda: self.chart()["errors"] >= 12)
        chart = self.chart()
        self.assertEqual((chart["errors"], chart["reads"] + chart["writes"]), (12, 4))

        usual, whole = client.ask("INFO").decode(), client.ask("INFO", "all").decode()
        self.assertNotIn("cmdstat_", usual)
        for line in ("total_error_replies:12", "errorstat_ERR:count=6", "errorstat_WRONGTYPE:count=4", "errorstat_OTHER:count=1"):
            self.assertIn(line, usual.splitlines())
        for command, calls, rejected, failed in [("lpush", 0, 1, 0), ("get", 1, 1, 1), ("hlen", 2, 0, 0), ("decr", 1, 0, 1),
                                                 ("eval", 2, 0, 2)]:
            self.assertRegex(whole, rf"cmdstat_{command}:calls={calls},usec=\d+,usec_per_call=[\d.]+,"
                                    rf"rejected_calls={rejected},failed_calls={failed}\r")
        log = self.node.log.read_text()
        self.assertIn("answered with an error door=redis command=lpush reason=unimplemented total=1", log)
        self.assertNotIn("hidden", log + whole)
        client.ask("CLIENT", "KILL", "a")
        self.assertEqual(self.errors().get(("redis", "client", "unimplemented")), 1)

    def test_http_port(self) -> None:
        self.assertEqual([self.status_of(*request) for request in [
            ("GET", "/v1/keys/absent"), ("PUT", "/v1/keys/absent?cmp=x"), ("PUT", "/v1/keys/text", b"x"),
            ("POST", "/v3/kv/range", b'{"key":"YQ=="}'), ("POST", "/v1/kv/try-set-many", b'{"items":[{"key":"a","durability":1}]}'),
            ("GET", "/v1/keys/hidden?misspelt=1"), ("PATCH", "/v1/keys/text?add=1"), ("GET", "/hidden"), ("POST", "/v3/auth/enable"),
            ("POST", "/v3/hidden"), ("POST", "/v1/kv/try-get", b"hidden"),
        ]], [404, 412, 200, 200, 200, 400, 400, 404, 501, 404, 200])
        with Http2(self.node.http_port) as calls:
            for path in ("/etcdserverpb.Cluster/MemberAdd", "/etcdserverpb.KV/Put", "/KeyValuer/SplitRange"):
                calls.call(path, framed(b""))
            calls.call("/KeyValuer/BatchClientKeyValueRequests", framed(to_protobuf({(99, "missing"): b"x"})))
        self.assertEqual(self.errors(), dict.fromkeys([
            ("api", "GET /v1/keys/{key}", "400"), ("api", "PATCH /v1/keys/{key}", "400"), ("none", "unknown", "404"),
            ("etcd", "/v3/auth/enable", "501"), ("etcd", "unknown", "404"), ("original", "/KeyValuer/TryGetKeyValue", "invalid"),
            ("etcd", "/etcdserverpb.Cluster/MemberAdd", "unimplemented"), ("etcd", "/etcdserverpb.KV/Put", "invalid_argument"),
            ("none", "/KeyValuer/SplitRange", "unimplemented"), ("original", "unknown", "unimplemented")], 1))
        self.assertNotIn("hidden", self.node.log.read_text())
        wait_for("the errors in the chart", lambda: self.chart()["errors"] >= 10)
        self.assertEqual(self.chart()["errors"], 10)


if __name__ == "__main__":
    unittest.main()
