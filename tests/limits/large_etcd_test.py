"""Checks the requests that Kubernetes and etcd's tools send, at the sizes that they have, on three nodes under a cap on memory."""

from __future__ import annotations

import base64
import json
import random
import ssl
import subprocess
import time
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from nodes import MIB, PATIENCE_SECONDS, SLOW_ELECTIONS, Cluster, wait_for
from wire import Http2, ask_http, fields_of, framed, http_request, to_protobuf

OPTIONS = ["--partitions", "2"]
PASSWORD = "horse-battery-staple"
KV = "/etcdserverpb.KV/"
# On a busy machine, a large deletion can outlast the default timeout, and its repetition would find nothing to delete.
PATIENT = {"grpc-timeout": "60S"}


def b64(data) -> str:
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


def span(prefix: str) -> dict:
    return {"key": b64(prefix), "range_end": b64(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


def grpc_span(prefix: str) -> dict:
    return {(1, ""): prefix, (2, ""): prefix[:-1] + chr(ord(prefix[-1]) + 1)}


class Store:
    def __init__(self, cluster: Cluster, node: int = 0) -> None:
        self.port = cluster.nodes[node].http_port

    def ask(self, path: str, **body) -> dict:
        """Repeats a request for which the node has no memory just now."""
        def once():
            reply = ask_http(self.port, http_request("POST", "/v3/" + path, json.dumps(body).encode()))
            return reply.status not in (429, 503) and json.loads(reply.body)

        return wait_for(path, once)

    def call(self, path: str, message: dict) -> list[dict]:
        with Http2(self.port) as connection:
            reply = connection.call(path, framed(to_protobuf(message)), PATIENT)
        assert reply.status == 0, (reply.status, reply.head, reply.reset)
        return [fields_of(one) for one in reply.messages()]

    def call_until_admitted(self, path: str, message: dict) -> list[dict]:
        """Repeats a call that is refused as a whole because other calls hold the node's memory."""
        def once():
            with Http2(self.port) as connection:
                reply = connection.call(path, framed(to_protobuf(message)), PATIENT)
            if "grpc-retry-pushback-ms" in reply.head and not list(reply.messages()):
                return None
            assert reply.status == 0, (reply.status, reply.head, reply.reset)
            return [fields_of(one) for one in reply.messages()]

        return wait_for(path, once)

    def put_many(self, keys: list[str], value: bytes = b"v", lease: str = "0") -> None:
        def put(at: int) -> None:
            puts = [{"request_put": {"key": b64(key), "value": b64(value), "lease": lease}} for key in keys[at:at + 125]]
            answer = self.ask("kv/txn", success=puts)
            assert answer.get("succeeded"), answer

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(put, range(0, len(keys), 125)))

    def count(self, prefix: str) -> int:
        return int(self.ask("kv/range", **span(prefix), count_only=True).get("count", 0))

    def everything(self) -> list[dict]:
        kvs = self.ask("kv/range", key="AA==", range_end="AA==").get("kvs", [])
        return [{name: value for name, value in one.items() if name != "mod_revision"} for one in kvs]

    def watch(self, connection: Http2, fields: dict) -> int:
        stream = connection.begin("/etcdserverpb.Watch/Watch")
        connection.send(stream, framed(to_protobuf({(1, ""): fields})), is_last=False)
        next_messages(connection, stream, 1)
        return stream


def next_messages(connection: Http2, stream: int, count: int) -> list[dict]:
    while len(found := list(connection.replies[stream].messages())) < count:
        assert not connection.replies[stream].is_over, connection.replies[stream].head
        connection.receive()
    return [fields_of(one) for one in found]


class WithCluster(unittest.TestCase):
    def start(self, *arguments, **options) -> Cluster:
        cluster = Cluster(*arguments, **options)
        self.addCleanup(cluster.end)
        self.addCleanup(lambda: self.assertEqual([fault for fault in cluster.faults() if "status -9" not in fault], []))
        return cluster


class LargeRanges(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(3, [*OPTIONS, *SLOW_ELECTIONS], memory=256 * MIB)
        cls.addClassCleanup(cls.cluster.end)
        cls.store = Store(cls.cluster)
        dice = random.Random(1)
        cls.values = {f"big/{number:02}".encode(): dice.randbytes(1_000_000) for number in range(70)}
        cls.order = dice.sample(list(cls.values), 70)
        for key in cls.order:
            cls.store.ask("kv/put", key=b64(key), value=b64(cls.values[key]))

    def tearDown(self) -> None:
        self.assertEqual(self.cluster.faults(), [])

    def assert_whole(self, kvs: list[bytes], count: int = 70) -> None:
        found = [(fields[1][0], fields[5][0]) for fields in map(fields_of, kvs)]
        self.assertTrue(found == list(self.values.items())[:count], f"{len(found)} keys")

    def test_answer_larger_than_the_memory_for_answers_is_whole(self) -> None:
        for limit, count in ((0, 70), (10_000, 70), (30, 30)):
            answer, = self.store.call(KV + "Range", {**grpc_span("big/"), (3, ""): limit})
            self.assert_whole(answer[2], count)
            self.assertEqual((answer.get(3, [0]), answer[4]), ([count < 70], [70]))
            self.assertGreater(fields_of(answer[1][0])[3][0], 70)

    def test_long_answer_in_json(self) -> None:
        answer = self.store.ask("kv/range", **span("big/"), limit=40)
        self.assertEqual((answer["more"], answer["count"]), (True, "70"))
        self.assertTrue([base64.b64decode(one["value"]) for one in answer["kvs"]] == list(self.values.values())[:40])

    def test_long_answers_show_one_revision_while_keys_change(self) -> None:
        with ThreadPoolExecutor(6) as pool:
            answers = [pool.submit(self.store.call_until_admitted, KV + "Range", {(1, ""): "big/", (2, ""): "big1"})
                       for _ in range(6)]
            revisions = {}
            while not all(one.done() for one in answers):
                value = b"x" * len(revisions)
                revisions[int(self.store.ask("kv/put", key=b64("big0"), value=b64(value))["header"]["revision"])] = value
        self.store.ask("kv/deleterange", key=b64("big0"))
        for one in answers:
            answer, = one.result()
            self.assert_whole(answer[2][:70])
            last = [fields_of(kv).get(5, [b""])[0] for kv in answer[2][70:]]
            revision = fields_of(answer[1][0])[3][0]
            self.assertEqual(last, [revisions[revision]] if revision in revisions else [])

    def test_range_stream_has_its_header_and_count_in_the_last_chunk(self) -> None:
        chunks = [fields_of(one[1][0]) for one in self.store.call(KV + "RangeStream", {**grpc_span("big/"), (3, ""): 69})]
        self.assert_whole([kv for chunk in chunks for kv in chunk.get(2, [])], 69)
        self.assertGreater(len(chunks), 30)
        self.assertEqual([set(chunk) for chunk in chunks[:-1]], [{2}] * (len(chunks) - 1))
        self.assertEqual((1 in chunks[-1], chunks[-1][3], chunks[-1][4]), (True, [1], [70]))

    def test_sorted_range_keeps_only_what_it_may_return(self) -> None:
        def keys(**options) -> tuple[list[bytes], bool]:
            answer = self.store.ask("kv/range", **span("big/"), **options)
            return [base64.b64decode(one["key"]) for one in answer["kvs"]], answer.get("more", False)

        self.assertEqual(keys(limit=1, sort_order="DESCEND", sort_target="MOD"), (self.order[-1:], True))
        self.assertEqual(keys(limit=1, sort_order="DESCEND"), ([b"big/69"], True))
        self.assertEqual(keys(limit=1, sort_order="ASCEND"), ([b"big/00"], True))
        self.assertEqual(keys(keys_only=True, sort_order="ASCEND", sort_target="CREATE"), (self.order, False))
        self.assertEqual(keys(limit=1, sort_order="ASCEND", sort_target="VALUE"), ([min(self.values, key=self.values.get)], True))

    def test_snapshot_is_a_backup_of_the_size_that_etcdctl_accepts(self) -> None:
        self.cluster.run("set", "own", "1")
        self.cluster.run("cluster", "set", "mode", "read-only")
        self.addCleanup(self.cluster.run, "cluster", "set", "mode", "open")
        file = self.cluster.folder / "snapshot.db"
        file.write_bytes(b"".join(one[3][0] for one in self.store.call("/etcdserverpb.Maintenance/Snapshot", {})))
        self.assertEqual(file.stat().st_size % 512, 32)
        with Cluster(1, OPTIONS) as other:
            other.run("restore", str(file))
            self.assertEqual(other.run("get", "own", "--raw").strip(), "1")
            self.assertTrue(Store(other).everything() == self.store.everything())


class LargeRevisions(WithCluster):
    def test_largest_deletion_is_replicated_and_watched(self) -> None:
        store = Store(self.start(3, [*OPTIONS, *SLOW_ELECTIONS]))
        store.put_many([f"many/{number:04}".ljust(4000, "k") for number in range(2000)])
        with Http2(store.port) as connection:
            stream = store.watch(connection, {**grpc_span("many/"), (6, ""): 1})
            self.assertEqual(store.call_until_admitted(KV + "DeleteRange", grpc_span("many/"))[0][2], [2000])
            events = next_messages(connection, stream, 2)[1][11]
        self.assertEqual(sum(3 in fields_of(event) for event in events), 2000)
        self.assertEqual(store.count("many/"), 0)

    def test_events_of_a_lease_have_their_previous_values(self) -> None:
        store = Store(self.start(3, [*OPTIONS, *SLOW_ELECTIONS]))
        lease = store.ask("lease/grant", TTL=600)["ID"]
        store.put_many([f"events/{number:04}" for number in range(1000)], b"x" * 5000, lease)
        with Http2(store.port) as connection:
            whole = store.watch(connection, {**grpc_span("events/"), (6, ""): 1})
            in_fragments = store.watch(connection, {**grpc_span("events/"), (6, ""): 1, (8, ""): 1})
            store.ask("lease/revoke", ID=lease)
            events = next_messages(connection, whole, 2)[1][11]
            fragments = next_messages(connection, in_fragments, 5)[1:]
        self.assertEqual([fields_of(fields_of(event)[3][0])[5] for event in events], [[b"x" * 5000]] * 1000)
        self.assertEqual([7 in one for one in fragments], [True, True, True, False])
        self.assertTrue([event for one in fragments for event in one[11]] == events)

    def test_lease_with_many_keys_is_revoked(self) -> None:
        store = Store(self.start(3, [*OPTIONS, *SLOW_ELECTIONS]))
        lease = store.ask("lease/grant", TTL=600)["ID"]
        store.put_many([f"nodes/{number:05}".ljust(400, "k") for number in range(15_000)], lease=lease)
        self.assertEqual(store.count("nodes/"), 15_000)
        self.assertIn(1, store.call_until_admitted("/etcdserverpb.Lease/LeaseRevoke", {(1, ""): int(lease)})[0])
        self.assertEqual(store.count("nodes/"), 0)


class Tools(WithCluster):
    def test_status_members_and_hashes_while_nodes_are_down(self) -> None:
        cluster = self.start(3, [*OPTIONS, *SLOW_ELECTIONS, "--etcd-version", "3.6.7"])
        store = Store(cluster)
        self.assertEqual(json.loads(cluster.nodes[0].page("/version")), {"etcdserver": "3.6.7", "etcdcluster": "3.6.0"})
        self.assertEqual((cluster.nodes[0].page("/livez"), cluster.nodes[0].page("/readyz")), ("ok\n", "ready\n"))
        self.assertEqual(cluster.nodes[0].page("/readyz/linearizable_read"), "ok\n")
        first = store.ask("kv/put", key=b64("a"), value=b64("1"))["header"]["revision"]
        hashes = {Store(cluster, node).ask("maintenance/hashkv")["hash"] for node in range(3)}
        store.ask("kv/put", key=b64("a"), value=b64("2"))
        store.ask("kv/compaction", revision=first)
        earlier = store.ask("maintenance/hashkv", revision=first)
        self.assertEqual(({earlier["hash"]}, earlier["compact_revision"]), (hashes, first))
        self.assertNotIn(store.ask("maintenance/hash")["hash"], hashes)

        def urls() -> list:
            return [one.get("clientURLs") for one in store.ask("cluster/member/list")["members"]]

        own = [[f"http://127.0.0.1:{node.http_port}"] for node in cluster.nodes]
        wait_for("the URLs of all members", lambda: urls() == own)
        status = store.ask("maintenance/status")
        self.assertTrue(int(status["dbSize"]) > 0 and "leader" in status and "errors" not in status, status)
        for node in cluster.nodes[1:]:
            node.end()
        status = wait_for("the loss of the leader", lambda: "errors" in (found := store.ask("maintenance/status")) and found)
        self.assertTrue("leader" not in status and int(status["raftAppliedIndex"]) > 0, status)
        self.assertEqual(urls(), own)

    def test_leader_moves_and_headers_name_the_asked_node(self) -> None:
        cluster = self.start(3, SLOW_ELECTIONS)
        stores = [Store(cluster, node) for node in range(3)]
        self.assertEqual([store.ask("kv/range", key="AA==")["header"]["member_id"] for store in stores], ["1", "2", "3"])
        for target in ("2", "3"):
            self.assertIn("header", stores[0].ask("maintenance/transfer-leadership", targetID=target))
            self.assertEqual(stores[0].ask("maintenance/status")["leader"], target)
        self.assertEqual(stores[0].ask("maintenance/transfer-leadership", targetID=9)["message"], "etcdserver: bad leader transferee")
        self.assertEqual(list(stores[0].ask("maintenance/alarm")), ["header"])
        self.assertIn("cluster set mode read-only", stores[0].ask("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE")["message"])

    def test_term_does_not_fall_without_a_quorum(self) -> None:
        cluster = self.start(3)
        store = Store(cluster)
        term = wait_for("the shared log", lambda: (found := int(store.ask("maintenance/status")["raftTerm"])) >> 40 and found)
        store.ask("kv/put", key=b64("a"))
        for node in cluster.nodes[1:]:
            node.end()
        status = wait_for("the loss of the leader", lambda: "errors" in (found := store.ask("maintenance/status")) and found)
        self.assertTrue(term <= int(status["raftTerm"]) < term + 100, (term, status))

    def test_candidate_whose_lease_has_ended_does_not_lead(self) -> None:
        store = Store(self.start(1, OPTIONS))
        leases = [store.ask("lease/grant", TTL=600)["ID"] for _ in range(2)]
        first = store.ask("election/campaign", name=b64("job"), lease=leases[0])
        with ThreadPoolExecutor(1) as pool:
            body = json.dumps({"name": b64("job"), "lease": leases[1]}).encode()
            second = pool.submit(ask_http, store.port, http_request("POST", "/v3/election/campaign", body))
            wait_for("the second candidate", lambda: store.count("job/") == 2)
            store.ask("lease/revoke", ID=leases[1])
            store.ask("election/resign", leader=first["leader"])
        self.assertEqual(json.loads(second.result().body).get("message"), "election: not leader")

    def test_import_copies_keys_and_leases_and_tells_watchers_to_list_again(self) -> None:
        source, cluster = Store(self.start(1, OPTIONS)), self.start(1, OPTIONS)
        leases = [source.ask("lease/grant", TTL=ttl)["ID"] for ttl in (600, 700)]
        source.put_many([f"plain/{number}" for number in range(1200)] + ["\0", "\1"], bytes(range(256)))
        source.put_many(["leased", "plain/7"], b"", leases[0])
        revision = int(source.ask("kv/deleterange", key=b64("plain/8"))["header"]["revision"])
        command = [*cluster.command("kahuna-cli"), "etcd", "import", "from", f"http://127.0.0.1:{source.port}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        self.assertEqual(done.stderr, f"kahuna-cli: 1,202 keys and 2 leases copied and verified, as of etcd's revision {revision}\n")
        store = Store(cluster)
        self.assertTrue(store.everything() == source.everything())
        self.assertEqual([store.ask("lease/timetolive", ID=lease)["grantedTTL"] for lease in leases], ["600", "700"])
        with Http2(store.port) as connection:
            told = next_messages(connection, store.watch(connection, {(1, ""): "leased", (3, ""): revision + 1000}), 2)[1]
        self.assertGreater(told[5][0], revision + 1000)
        again = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        self.assertTrue(again.returncode == 1 and "the cluster has keys" in again.stderr, again)
        self.assertEqual(store.count("plain/"), 1199)

    def test_import_of_a_store_that_is_being_written_fails_and_can_be_continued(self) -> None:
        source, cluster = Store(self.start(1, OPTIONS)), self.start(1, OPTIONS)
        source.put_many([f"plain/{number}" for number in range(5000)])
        command = [*cluster.command("kahuna-cli"), "etcd", "import", "from", f"http://127.0.0.1:{source.port}"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as importing:
            while importing.poll() is None:
                source.ask("kv/put", key=b64("busy"), value=b64(str(time.monotonic())))
            self.assertIn("etcd is still being written", importing.stderr.read())
        self.assertEqual(importing.returncode, 1)
        source.ask("kv/deleterange", key=b64("plain/1"))
        subprocess.run(command, capture_output=True, check=True, timeout=PATIENCE_SECONDS)
        self.assertTrue(Store(cluster).everything() == source.everything())

    def test_import_follows_leases_that_end_but_not_deletions_of_their_keys(self) -> None:
        source, cluster = Store(self.start(1, OPTIONS)), self.start(1, OPTIONS)
        source.put_many([f"kept/{number}" for number in range(5000)], lease=source.ask("lease/grant", ID=9999, TTL=600)["ID"])
        leases = range(1, 1000)
        for lease in leases:
            source.ask("kv/put", key=b64(f"event/{lease}"), lease=source.ask("lease/grant", ID=lease, TTL=600)["ID"])

        def import_during(change: Callable[[int], object]) -> str:
            command = [*cluster.command("kahuna-cli"), "etcd", "import", "from", f"http://127.0.0.1:{source.port}"]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as importing:
                number = 0
                while importing.poll() is None:
                    change(number := number + 1)
                    time.sleep(0.005)
                return importing.stderr.read()

        self.assertIn("still being written", import_during(lambda number: source.ask("kv/deleterange", key=b64(f"kept/{number}"))))
        said = import_during(lambda number: source.ask("lease/revoke", ID=number))
        self.assertIn("copied and verified", said)
        store = Store(cluster)
        wanted = source.ask("kv/range", key="AA==", range_end="AA==", revision=said.split()[-1])["kvs"]
        self.assertTrue([one["key"] for one in store.everything()] == [one["key"] for one in wanted])
        self.assertEqual({one["ID"] for one in store.ask("lease/leases")["leases"]}, {one["lease"] for one in wanted})


class Caller:
    """Asks the first node of a secured cluster over TLS. `certificate`: its files, without their endings."""

    def __init__(self, cluster: Cluster, certificate: str = "", token: str = "") -> None:
        self.cluster, self.head = cluster, {"Authorization": token} if token else {}
        self.context = ssl.create_default_context(cafile=cluster.folder / "certs/ca/ca.crt")
        if certificate:
            self.context.load_cert_chain(cluster.folder / f"{certificate}.crt", cluster.folder / f"{certificate}.key")

    def ask(self, path: str, **body) -> dict:
        request = urllib.request.Request(f"https://127.0.0.1:{self.cluster.nodes[0].http_port}/v3/{path}", json.dumps(body).encode(),
                                         self.head)
        try:
            return json.load(urllib.request.urlopen(request, timeout=PATIENCE_SECONDS, context=self.context))
        except urllib.error.HTTPError as refusal:
            return json.load(refusal)

    def outcome(self, path: str, **body) -> str:
        return self.ask(path, **body).get("message", "ok").removeprefix("etcdserver: ")

    def log_in(self, name: str, password: str) -> Caller:
        return Caller(self.cluster, token=self.ask("auth/authenticate", name=name, password=password)["token"])


def wait_for_audit(cluster: Cluster, **fields: str) -> None:
    wait_for(f"{fields} in the audit log", lambda: any(fields.items() <= json.loads(line).items()
                                                       for line in (cluster.folder / "audit").read_text().split("\n")[:-1]))


class Rights(WithCluster):
    def test_every_valid_login_lists_the_members(self) -> None:
        cluster = self.start(1, OPTIONS, is_secured=True)
        refusal = Caller(cluster).ask("cluster/member/list")
        self.assertTrue(refusal["error"] == "etcdserver: user name is empty" and "--anonymous-user" in refusal["message"], refusal)
        by_secret = Caller(cluster).log_in("ann", cluster.add_user("ann"))
        for caller, command in ((by_secret, "secret"), (Caller(cluster, "certs/ann/tls"), "disable")):
            self.assertEqual(caller.ask("cluster/member/list")["members"][0]["clientURLs"],
                             [f"https://127.0.0.1:{cluster.nodes[0].http_port}"])
            cluster.run("user", command, "ann")
            self.assertEqual(caller.outcome("cluster/member/list"), "invalid auth token")

    def test_anonymous_callers_have_the_rights_of_their_user(self) -> None:
        cluster = self.start(1, [*OPTIONS, "--anonymous-user", "guest", "--audit-log", "audit", "--audit-writes"], is_secured=True)
        nobody = Caller(cluster)
        self.assertIn("user add guest", nobody.outcome("cluster/member/list"))
        cluster.run("user", "add", "guest", "with", "secret")
        cluster.run("-e", "grant write on prefix open/ to guest", "-e", "user revoke-certificates guest")
        self.assertEqual(nobody.outcome("cluster/member/list"), "ok")
        self.assertEqual([nobody.outcome("kv/put", key=b64(key)) for key in ("open/a", "a")], ["ok", "permission denied"])
        Store(cluster).call(KV + "Put", {(1, ""): "open/b"})
        for event in ("login", "write", "denial"):
            wait_for_audit(cluster, event=event, user="user guest", certificate="anonymous")
        self.assertEqual(nobody.outcome("auth/user/changepw", name="guest", password=PASSWORD), "user name is empty")
        self.assertEqual(Caller(cluster, token="wrong").outcome("cluster/member/list"), "invalid auth token")
        self.assertEqual(ask_http(cluster.nodes[0].http_port, http_request("PUT", "/v1/keys/open/a", b"v")).status, 401)
        cluster.run("user", "disable", "guest")
        self.assertIn("guest is disabled", nobody.outcome("kv/put", key=b64("open/a")))

    def test_only_administrators_manage_users_and_roles(self) -> None:
        cluster = self.start(1, [*OPTIONS, "--audit-log", "audit"], is_secured=True)
        admin, other = Caller(cluster, "certs/admin/tls"), Caller(cluster).log_in("other", cluster.add_user("other"))

        def check(path: str, repeated: str = "ok", **body) -> None:
            outcomes = [caller.outcome(path, **body) for caller in (other, admin, admin)]
            self.assertEqual(outcomes, ["permission denied", "ok", repeated], path)

        check("auth/user/add", "user name already exists", name="ann", password=PASSWORD)
        check("auth/user/add", "user name already exists", name="ben", options={"no_password": True})
        check("auth/role/add", "role name already exists", name="shop")
        check("auth/role/grant", name="shop", perm={"permType": "READWRITE", **span("shop/")})
        check("auth/user/grant", user="ann", role="shop")
        check("auth/user/changepw", name="ben", password=PASSWORD)
        for path in ("auth/user/get", "auth/user/list", "auth/role/get", "auth/role/list", "maintenance/defragment",
                     "maintenance/transfer-leadership"):
            check(path, name="ann", role="shop", targetID=1)
        self.assertEqual(admin.ask("auth/user/list")["users"], ["admin", "ann", "ben", "other"])
        self.assertEqual(admin.ask("auth/role/list")["roles"], ["shop"])
        self.assertEqual(admin.log_in("ann", PASSWORD).outcome("auth/user/changepw", name="ann", password=PASSWORD * 2), "ok")
        ann = admin.log_in("ann", PASSWORD * 2)
        self.assertEqual(ann.ask("auth/user/get", name="ann")["roles"], ["shop"])
        self.assertEqual(ann.ask("auth/role/get", role="shop")["perm"], [{"permType": "READWRITE", **span("shop/")}])
        self.assertEqual([ann.outcome("kv/put", key=b64(key)) for key in ("shop/a", "shop0")], ["ok", "permission denied"])
        # A permission replaces the one on the same range.
        check("auth/role/grant", name="shop", perm=span("shop/"))
        self.assertEqual([ann.outcome(path, key=b64("shop/a")) for path in ("kv/range", "kv/put")], ["ok", "permission denied"])
        check("auth/role/revoke", "permission is not granted to the role", role="shop", **span("shop/"))
        self.assertEqual(ann.outcome("kv/range", key=b64("shop/a")), "permission denied")
        check("auth/user/revoke", "role is not granted to the user", name="ann", role="shop")
        check("auth/role/delete", "role name not found", role="shop")
        check("auth/user/delete", "user name not found", name="ann")
        for what in ("user add", "user password", "user remove", "role add", "role remove", "grant", "revoke"):
            wait_for_audit(cluster, event="access", user="user admin", what=what)
            wait_for_audit(cluster, event="denial", user="user other", what=what)
        wait_for_audit(cluster, event="denial", user="user other", what="operate")

    def test_what_has_no_counterpart_is_refused_with_the_command(self) -> None:
        admin = Caller(self.start(1, OPTIONS, is_secured=True), "certs/admin/tls")
        admin.ask("auth/role/add", name="shop")
        granted = [{"key": "AA==", "range_end": "AA=="}, {"key": b64("a")}, {"permType": "WRITE", "key": "/w==", "range_end": "AA=="}]
        for permission in granted:
            self.assertEqual(admin.outcome("auth/role/grant", name="shop", perm=permission), "ok")
        for advice, path, body in (("kahuna-cli grant", "role/grant", {"name": "shop", "perm": {"key": b64("a"), "range_end": b64("c")}}),
                                   ("kahuna-cli grant", "role/grant", {"name": "shop", "perm": {"key": b64("a"), "range_end": "AA=="}}),
                                   ("no message", "role/grant", {"name": "shop", "perm": {"permType": 7, "key": b64("a")}}),
                                   ("not given", "role/grant", {"name": "shop"}),
                                   ("kahuna-cli revoke read on all keys from shop", "role/revoke", {"role": "shop", **granted[0]}),
                                   ("revoke that as well", "role/revoke", {"role": "shop", **granted[1]}),
                                   ("kahuna-cli grant admin", "role/add", {"name": "root"}),
                                   ("at least 12", "user/add", {"name": "ann"}),
                                   ("kahuna-cli user password", "user/add", {"name": "ann", "hashedPassword": "x"}),
                                   ("--certs", "disable", {})):
            self.assertIn(advice, admin.outcome("auth/" + path, **body))
        self.assertEqual(admin.ask("auth/role/get", role="shop")["perm"], granted)

    def test_apiserver_logs_in_by_its_common_name_and_compacts_without_operating(self) -> None:
        cluster = self.start(1, OPTIONS, is_secured=True)
        folder = cluster.folder

        def openssl(*words: str) -> None:
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", *words],
                           cwd=folder, capture_output=True, check=True)

        def ask(certificate: str, path: str, **body) -> dict:
            return Caller(cluster, certificate).ask(path, **body)

        for name in ("etcd-ca", "other-ca"):
            openssl("-keyout", f"{name}.key", "-out", f"{name}.crt", "-subj", f"/CN={name}")
        for file, name, authority, use in (("good", "apiserver", "etcd-ca", "clientAuth"), ("admin", "admin", "etcd-ca", "clientAuth"),
                                           ("server", "apiserver", "etcd-ca", "serverAuth"),
                                           ("foreign", "apiserver", "other-ca", "clientAuth")):
            openssl("-keyout", f"{file}.key", "-out", f"{file}.crt", "-subj", f"/CN={name}", "-CA", f"{authority}.crt", "-CAkey",
                    f"{authority}.key", "-addext", f"extendedKeyUsage={use}")
        cluster.run("-e", "user add apiserver", "-e", "grant read, write on prefix /registry/ to apiserver",
                    "-e", "grant write on prefix 'compact' to apiserver")
        put = {"key": b64("/registry/a")}
        self.assertIn("needs one URI", ask("good", "kv/put", **put)["message"])
        (folder / "both.crt").write_bytes((folder / "certs/ca/ca.crt").read_bytes() + (folder / "etcd-ca.crt").read_bytes())
        (folder / "both.crt").rename(folder / "certs/n1/client-ca.crt")
        revision = wait_for("the new authority", lambda: ask("good", "kv/put", **put).get("header"))["revision"]
        for refused in ("admin", "server", "foreign"):
            self.assertNotIn("header", ask(refused, "kv/put", **put), refused)
        for name, uris, is_accepted in (("apiserver", "URI:spiffe://shop/a", True), ("admin", "URI:spiffe://shop/a", False),
                                        ("nobody", "URI:spiffe://shop/a,URI:kahuna:user:apiserver", True),
                                        ("apiserver", "URI:spiffe://shop/a,URI:kahuna:user:nobody", False),
                                        ("apiserver", "URI:KAHUNA:other", False)):
            openssl("-keyout", "uri.key", "-out", "uri.crt", "-subj", f"/CN={name}", "-CA", "etcd-ca.crt", "-CAkey", "etcd-ca.key",
                    "-addext", f"subjectAltName={uris}")
            self.assertEqual("header" in ask("uri", "kv/range", **put), is_accepted, (name, uris))
        self.assertEqual(ask("good", "kv/compaction", revision=revision)["message"], "etcdserver: permission denied")
        cluster.run("-e", "grant write on key compact_rev_key to apiserver")
        wait_for("the right to compact", lambda: "header" in ask("good", "kv/compaction", revision=revision))

        # The keys of a lease share no prefix that the user may write.
        lease = ask("good", "lease/grant", TTL=600)["ID"]
        keys = [f"/registry/{number}" for number in range(100)] + ["compact_rev_key"]
        ask("good", "kv/txn", success=[{"request_put": {"key": b64(key), "lease": lease}} for key in keys])
        cluster.make_certificate("user", "stranger")
        cluster.run("-e", "user add stranger", "-e", "grant read, write on prefix /registry/ to stranger")
        self.assertEqual(ask("certs/stranger/tls", "lease/revoke", ID=lease)["message"], "etcdserver: permission denied")
        self.assertIn("header", ask("good", "lease/revoke", ID=lease))
        self.assertEqual(ask("good", "kv/range", **span("/registry/"), count_only=True)["count"], "1")


if __name__ == "__main__":
    unittest.main()
