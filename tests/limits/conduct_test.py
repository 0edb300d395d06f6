"""Checks how a node treats callers that are silent, gone or do not read, how programs end, and what `top` and `buckets` show."""

from __future__ import annotations

import base64
import contextlib
import http.client
import json
import os
import pty
import re
import resource
import select
import shutil
import signal
import ssl
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import messages as m
from callers import CALLERS, EtcdGrpc, Http, Native, OriginalGrpc, OriginalRest, answer_of_grpc, succeeds
from nodes import KIB, MIB, PATIENCE_SECONDS, Cluster, end_with_parent, free_ports, open_log, program, wait_for, wait_for_program
from resp import Connection, encode
from timing import time_limit
from wire import Http2, ask_http, connect, framed, http_request, read_http, to_json, to_protobuf

OPTIONS = ["--partitions", "2"]
RANGE, WATCH = m.etcd_range("k"), m.etcd_watch("k")
# A terminal would clear its screen and overwrite the line.
FORGED = "\x1b[2J\rforged"
NAMESPACES = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"])]
needs_namespaces = unittest.skipUnless(
    shutil.which("unshare") and subprocess.run([*NAMESPACES, "--net", "--pid", "--fork", "true"], capture_output=True).returncode == 0,
    "namespaces cannot be made")


def open_watch(connection: Http2) -> int:
    stream = connection.begin(WATCH.grpc_path)
    connection.send(stream, framed(to_protobuf(WATCH.message)), is_last=False)
    while not connection.replies[stream].body:
        assert not connection.replies[stream].is_over, connection.replies[stream]
        connection.receive()
    return stream


def count_messages(body: bytes) -> int:
    at = count = 0
    while at < len(body):
        at, count = at + 5 + int.from_bytes(body[at + 1:at + 5], "big"), count + 1
    return count


class Terminal:
    """A program whose standard streams are a pseudo-terminal."""

    def __init__(self, command: list[str]) -> None:
        self.shown = b""
        self._process, self._device = pty.fork()
        if self._process == 0:
            end_with_parent()
            os.execve(command[0], command, {"TERM": "xterm", "NO_COLOR": "1", "KAHUNA_PAGER": "", "KAHUNA_HISTORY": ""})

    def read(self) -> bool:
        """Returns False when the program has ended."""
        assert select.select([self._device], [], [], PATIENCE_SECONDS)[0], f"nothing was printed after {self.shown!r}"
        try:
            more = os.read(self._device, 1 << 16)
        except OSError:
            return False
        self.shown += more
        return bool(more)

    def type(self, keys: bytes) -> None:
        os.write(self._device, keys)

    def wait(self) -> int:
        wait_for("the end of the program", lambda: not self.read())
        os.close(self._device)
        return os.waitstatus_to_exitcode(os.waitpid(self._process, 0)[1])


class WithNodes(unittest.TestCase):
    def start(self, options: list[str] = OPTIONS, **further: object) -> Cluster:
        cluster = Cluster(1, options, **further)
        self.addCleanup(cluster.end)
        return cluster


class Connections(WithNodes):
    def test_tls_is_recognized_whenever_its_first_byte_arrives(self) -> None:
        port = self.start(is_secured=True).nodes[0].http_port
        for attempt in range(4000):
            with connect(port) as connection:
                send_at = time.perf_counter() + attempt % 200 / 1e6
                while time.perf_counter() < send_at:
                    pass
                # This is a malformed record of TLS, and a malformed request of HTTP.
                connection.sendall(b"\x16\x03\x01\x00\x04\r\n\r\n")
                self.assertNotEqual(connection.recv(4), b"HTTP", attempt)

    def test_stopping_node_sends_goaway(self) -> None:
        node = self.start().nodes[0]
        with Http2(node.http_port) as idle, Http2(node.http_port) as watching:
            succeeds(answer_of_grpc(idle.call(RANGE.grpc_path, framed(to_protobuf(RANGE.message)))))
            open_watch(watching)
            node.process.terminate()
            for connection in (idle, watching):
                while not connection.is_closed:
                    connection.receive()
                self.assertEqual(connection.goaway, (1, "NO_ERROR"))
        self.assertEqual(node.process.wait(PATIENCE_SECONDS), 0)

    def test_probes_are_answered_while_silent_calls_fill_the_port(self) -> None:
        node = self.start(open_files=512).nodes[0]  # which allows 64 connections
        with contextlib.ExitStack() as connections:
            for _ in range(100):
                with contextlib.suppress(ConnectionError):
                    connection = connections.enter_context(Http2(node.http_port))
                    connection.begin(RANGE.grpc_path)
                    connection.receive()
            for path in ("/health", "/ready", "/metrics"):
                self.assertEqual(ask_http(node.http_port, http_request("GET", path)).status, 200, path)

    def test_quiet_watch_has_keepalive(self) -> None:
        port = self.start().nodes[0].http_port
        with Http2(port) as connection:
            open_watch(connection)
            ends = f"0100007F:{port:04X} 0100007F:{connection.socket.getsockname()[1]:04X}"

            def keepalive_timers() -> list[str]:
                timers = (line.split()[5] for line in Path("/proc/net/tcp").read_text().splitlines() if ends in line)
                return [timer[3:] for timer in timers if timer.startswith("02:")]

            ticks = int(wait_for("a keepalive timer", keepalive_timers)[0], 16)
        self.assertLess(ticks / os.sysconf("SC_CLK_TCK"), 30)

    def test_silent_callers_lose_their_places(self) -> None:
        node = self.start(has_redis=True).nodes[0]
        port = node.http_port
        message = framed(to_protobuf(RANGE.message))

        def by_grpc(sent: bytes) -> str:
            with Http2(port) as connection:
                stream = connection.begin(RANGE.grpc_path)
                connection.send(stream, sent, is_last=False)
                return answer_of_grpc(connection.finish(stream)).text

        def by_http(sent: bytes) -> str:
            with connect(port) as connection:
                connection.sendall(sent)
                return b"".join(iter(lambda: connection.recv(4096), b"")).decode()

        def by_redis(sent: bytes) -> str:
            with Connection(node.redis_port) as connection:
                try:
                    connection.socket.sendall(sent)
                except ConnectionError:
                    return "reset"
                return f"{len(connection.read_until_closed())} replies"

        def timed(ask, sent: bytes) -> tuple[str, float]:
            began = time.monotonic()
            return ask(sent), time.monotonic() - began

        request = http_request("POST", RANGE.json_path, b'{"key":"aw=="}')
        cases = {"no message": (by_grpc, b"", "^4 .*30 s", 30), "half a message": (by_grpc, message[:-1], "^4 .*30 s", 30),
                 "half a head": (by_http, request[:20], "^$|^HTTP/1.1 408", 5), "half a body": (by_http, request[:-1], "^HTTP/1.1 408", 30),
                 "half a command": (by_redis, encode(["PING"]) + encode(["GET", "k"])[:-1], "^1 replies", 30),
                 "unread replies": (by_redis, encode(["ECHO", bytes(64 * KIB)]) * 1024, "reset", 10)}
        with ThreadPoolExecutor(len(cases)) as pool:
            outcomes = {name: pool.submit(timed, ask, sent) for name, (ask, sent, _, _) in cases.items()}
        for name, (_, _, expected, limit) in cases.items():
            said, seconds = outcomes[name].result()
            self.assertRegex(said, expected, name)
            # A timer that is missing must not be replaced by the next longer one.
            self.assertTrue(limit - 1 < seconds < min(time_limit(limit + 10), 30 if limit < 30 else 60), f"{name}: {seconds:.1f} s")

    def test_unread_answers_are_bounded_and_dropped(self) -> None:
        cluster = self.start()
        node, caller = cluster.nodes[0], EtcdGrpc(cluster)
        succeeds(caller.set("k", b"x" * MIB))
        with Http2(node.http_port, window=0) as connection:
            # Together the answers would exceed the cap.
            for _ in range(700):
                connection.send(connection.begin(RANGE.grpc_path), framed(to_protobuf(RANGE.message)))
            succeeds(caller.set("small"))
            outcomes = {answer_of_grpc(connection.finish(stream)).text for stream in connection.replies}
            self.assertEqual(outcomes, {"RST_STREAM CANCEL", "8 etcdserver: too many requests"})
            wait_for("the memory to be given back", lambda: node.metric('kahuna_request_memory_bytes{part="http"}') < MIB, time_limit(10))
        succeeds(caller.ask(RANGE))
        self.assertEqual(cluster.faults(), [])

    def test_closing_gives_memory_back_at_once(self) -> None:
        cluster = self.start()
        node = cluster.nodes[0]
        succeeds(EtcdGrpc(cluster).set("k", b"x" * MIB))

        def memory() -> float:
            return node.metric('kahuna_request_memory_bytes{part="http"}')

        def seconds_of_a_round() -> float:
            began = time.monotonic()
            with Http2(node.http_port, window=0) as connection:
                for _ in range(8):
                    connection.send(connection.begin(RANGE.grpc_path), framed(to_protobuf(RANGE.message)))
                wait_for("the answers", lambda: memory() >= 8 * MIB)
            wait_for("the memory to be given back", lambda: memory() < MIB, time_limit(5))
            return time.monotonic() - began

        # Unread answers are dropped after 10 s anyway. A busy machine may be that slow, but not each time.
        self.assertTrue(any(seconds_of_a_round() < 10 for _ in range(3)))

    @needs_namespaces
    def test_tls_port_names_its_authority(self) -> None:
        # The port speaks no TLS on a loopback address, so the node listens on all addresses of a namespace that has no others.
        shown = subprocess.run([*NAMESPACES, "--net", sys.executable, "-B", __file__, "--show-handshake"], stdout=subprocess.PIPE,
                               text=True, check=True, preexec_fn=end_with_parent).stdout
        self.assertRegex(shown, r"Acceptable client certificate CA names\n.*CN ?=")


def show_handshake() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with Cluster(0) as place:
        place.make_certificate("node", "n1=127.0.0.1")
        port, http_port = free_ports(2)
        with open_log(log := place.folder / "n1.log") as output:
            node = subprocess.Popen([program("kahuna-node"), "--listen", f"127.0.0.1:{port}", "--http", f"0.0.0.0:{http_port}", *OPTIONS,
                                     "--certs", "certs/n1"], cwd=place.folder, stderr=output, preexec_fn=end_with_parent)

        def handshake() -> str:
            shown = subprocess.run(["openssl", "s_client", "-connect", f"127.0.0.1:{http_port}"], input="", capture_output=True, text=True)
            return shown.stdout if "Server certificate" in shown.stdout else ""

        try:
            print(wait_for_program("a handshake", handshake, node, log))
        finally:
            node.kill()
            node.wait()


class OriginalTransactions(WithNodes):
    def test_a_transaction_belongs_to_its_user(self) -> None:
        cluster = self.start(is_secured=True)
        ann, bob = (OriginalRest(cluster, name, cluster.add_user(name)) for name in ("ann", "bob"))
        ask = ann.begin()
        succeeds(ask(m.original_set("k", b"v")))
        ann.user, ann.head, own = bob.user, bob.head, (ann.user, ann.head)
        self.assertIn("does not know the transaction", ask(m.original_get("k")).text)
        self.assertIn("does not know the transaction", ask(m.original_rollback()).text)
        ann.user, ann.head = own
        self.assertIn('"value":"dg=="', succeeds(ask(m.original_get("k"))).text)

    def test_a_user_has_at_most_4096(self) -> None:
        cluster = self.start()
        caller = OriginalGrpc(cluster)
        start = m.original_start()
        with Http2(caller.port) as connection:
            for _ in range(4095):
                succeeds(caller.judge(start, connection.call(start.grpc_path, framed(caller.encode(start)))))
        last = caller.begin()
        self.assertEqual(caller.ask(start).text, "type 101")
        succeeds(last(m.original_rollback()))
        succeeds(caller.ask(start))


class Budget(WithNodes):
    def test_idle_https_connections_keep_no_large_buffers(self) -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
        cluster = self.start(memory=256 * MIB, is_secured=True)
        node, certificates, value, count = cluster.nodes[0], cluster.folder / "certs/admin", 128 * KIB * b"x", 400
        context = ssl.create_default_context(cafile=certificates / "ca.crt")
        context.load_cert_chain(certificates / "tls.crt", certificates / "tls.key")
        with contextlib.ExitStack() as connections:
            def use_connection() -> None:
                connection = connections.enter_context(context.wrap_socket(connect(node.http_port), server_hostname="127.0.0.1"))
                # Only the first write is stored.
                connection.sendall(http_request("PUT", "/v1/keys/k", value, {"If-None-Match": "*"}))
                self.assertIn(read_http(connection).status, (200, 412))
                connection.sendall(http_request("GET", "/v1/keys/k"))
                self.assertEqual(read_http(connection).body, value)

            use_connection()
            before = node.resident_bytes()
            for _ in range(count):
                use_connection()
            self.assertLess((node.resident_bytes() - before) / count, 100 * KIB)

    def test_idle_grpc_connections_do_not_keep_their_ended_calls(self) -> None:
        node, count = self.start().nodes[0], 20
        with contextlib.ExitStack() as connections:
            def use_connection() -> None:
                connection = connections.enter_context(Http2(node.http_port))
                for _ in range(80):
                    for stream in [connection.begin("/no.Such/Method") for _ in range(50)]:
                        self.assertEqual(connection.finish(stream).status, 12)

            use_connection()
            before = node.resident_bytes()
            for _ in range(count):
                use_connection()
            self.assertLess((node.resident_bytes() - before) / count, 300 * KIB)

    def test_idle_native_connections_keep_no_large_buffers(self) -> None:
        cluster = self.start(memory=256 * MIB)
        node, count = cluster.nodes[0], 100
        # Only the first write is stored.
        write = json.dumps({"command": ["set", "k", 200 * KIB * "x", "nx"]})

        def use_connection() -> None:
            caller = Native(cluster)
            self.addCleanup(caller.close)
            succeeds(caller.lines([write]))
            self.assertEqual(len(succeeds(caller.ask("get", "k")).fields["value"]), 200 * KIB)

        use_connection()
        before = node.resident_bytes()
        for _ in range(count):
            use_connection()
        self.assertLess((node.resident_bytes() - before) / count, 150 * KIB)

    def check_room_beside(self, pile_up) -> None:
        """`pile_up` takes a new connection, and leaves many small things on it that together fill the memory of the port."""
        cluster = self.start(memory=256 * MIB)
        node = cluster.nodes[0]
        with Http2(node.http_port) as connection:
            pile_up(connection)
            used, size = (node.metric(f'kahuna_request_memory_{what}{{part="http"}}') for what in ("bytes", "max_bytes"))
            self.assertTrue(1.249 * size < used < 1.3 * size, (used, size))
            for caller in (Http, EtcdGrpc, OriginalRest, OriginalGrpc):
                with self.subTest(caller.__name__):
                    succeeds(caller(cluster).set("small/k", 8 * KIB * b"v"))
                    succeeds(caller(cluster).list("small/"))

    def test_many_watches_leave_room_for_small_requests(self) -> None:
        def pile_up(connection: Http2) -> None:
            # A refusal ends all watches of its call, so the calls get smaller as the memory fills.
            for watches in (1024, 32, 1):
                request = to_protobuf(m.etcd_watch("k" * (1000 if watches > 1 else 1)).message)
                while True:
                    stream = connection.begin(WATCH.grpc_path)
                    connection.send(stream, framed(*watches * [request]), is_last=False)
                    reply = connection.replies[stream]
                    while not reply.is_over and count_messages(reply.body) < watches:
                        connection.receive()
                    if reply.is_over:
                        break

        self.check_room_beside(pile_up)

    def test_many_unfinished_calls_leave_room_for_small_requests(self) -> None:
        def pile_up(connection: Http2) -> None:
            for size, calls in ((13 * KIB, 4000), (10, 20)):
                for _ in range(calls):
                    stream = connection.begin(RANGE.grpc_path)
                    connection.send(stream, framed(bytes(size))[:-1], is_last=False)
                connection.finish(stream)

        self.check_room_beside(pile_up)

    def test_watches_do_not_keep_their_last_events(self) -> None:
        cluster = self.start(memory=256 * MIB)
        succeeds(EtcdGrpc(cluster).set("k", b"x" * MIB))
        watch = m.etcd_watch("k", start_revision=1)
        with Http2(cluster.nodes[0].http_port, is_kept=False) as connection:
            # Together the events would exceed the cap.
            for _ in range(330):
                stream = connection.begin(watch.grpc_path)
                connection.send(stream, framed(to_protobuf(watch.message)), is_last=False)
                while connection.replies[stream].size < MIB:
                    connection.receive()
            self.assertEqual(cluster.faults(), [])

    def test_watches_of_large_values_do_not_delay_small_writes(self) -> None:
        cluster = self.start()
        caller, subjects = Http(cluster), 16
        # JSON writes each of these bytes as six.
        succeeds(caller.set("k", b"\x01" * MIB))
        request = http_request("GET", "/v1/watch?state" + "&key=k" * subjects)

        def read_state() -> list[int]:
            """Returns the subjects whose values were reported before the first position."""
            with connect(cluster.nodes[0].http_port) as connection, http.client.HTTPResponse(connection) as answer:
                connection.sendall(request)
                answer.begin()
                reported = []
                while True:
                    line = answer.readline()
                    self.assertTrue(line, "the watch has ended")
                    if len(line) > 6 * MIB:
                        reported.append(int(re.search(rb'"of":(\d+)', line[-20:])[1]))
                    if b'"position"' in line[-2000:]:
                        return sorted(reported)

        with ThreadPoolExecutor(4) as pool:
            readers, longest = [pool.submit(read_state) for _ in range(4)], 0.0
            while not all(reader.done() for reader in readers):
                began = time.monotonic()
                succeeds(caller.set("small"))
                longest = max(longest, time.monotonic() - began)
                time.sleep(0.01)
        self.assertEqual([reader.result() for reader in readers], 4 * [list(range(subjects))])
        self.assertLess(longest, time_limit(1))
        self.assertEqual(cluster.faults(), [])

    def test_etcd_json_watch_keeps_large_and_small_events_in_order(self) -> None:
        cluster = self.start()
        watch, values, reported = m.etcd_watch("k", start_revision=1), [MIB * b"a", b"b", MIB * b"c", b"d"], []
        with connect(cluster.nodes[0].http_port) as connection, http.client.HTTPResponse(connection) as answer:
            connection.sendall(http_request("POST", watch.json_path, to_json(watch.message)))
            answer.begin()
            for value in values:
                succeeds(EtcdGrpc(cluster).set("k", value))
            while len(reported) < len(values):
                reported += [base64.b64decode(event["kv"]["value"]) for event in json.loads(answer.readline())["result"].get("events", [])]
        self.assertTrue(reported == values)

    def test_values_that_replace_small_ones_count_toward_the_transactions(self) -> None:
        cluster = self.start(memory=256 * MIB)
        caller, outcomes = Http(cluster), []
        for number in range(30):
            key = f"b{number}/k"
            ticket = succeeds(caller.transaction([{"op": "set", "key": key, "value": "x"}], commit=False)).fields["transaction"]
            answer = caller.transaction([{"op": "set", "key": key, "value": "x" * MIB}], commit=False, transaction=ticket)
            outcomes.append(answer.fields.get("code", answer.fields["status"]))
        self.assertEqual((outcomes[0], outcomes[-1]), ("open", "aborted"))
        used, size = (cluster.nodes[0].metric(f'kahuna_request_memory_{what}{{part="transactions"}}') for what in ("bytes", "max_bytes"))
        self.assertLessEqual(used, size)

    def test_what_can_never_fit_is_not_worth_a_retry(self) -> None:
        caller = Http(self.start(memory=256 * MIB))
        keys = [f"large/{number}" for number in range(50)]
        for key in keys:
            succeeds(caller.set(key, b"x" * MIB))
        self.assertRegex(caller.list("large/", limit=50).text, "^400 .*--memory")
        answer = succeeds(caller.transaction([], commit=False))
        while answer.is_ok:
            answer = caller.transaction([{"op": "get", "key": keys.pop()}], commit=False,
                                        transaction=re.search(r'"transaction":"([^"]+)"', answer.text)[1])
        self.assertRegex(answer.text, "^400 .*--memory")


class LimitedUser(WithNodes):
    def test_etcd_lock_is_taken_and_given_back(self) -> None:
        cluster = self.start(is_secured=True)
        caller, lease = EtcdGrpc(cluster, "ann", cluster.add_user("ann")), 0x694D7A1C0B3E5F02
        succeeds(caller.ask(m.etcd_grant(600, lease)))
        cluster.run("user", "limit", "ann", "1/s")
        # The call makes its key, and then has to wait for its reads.
        succeeds(caller.ask(m.Call("", "/v3lockpb.Lock/Lock", {(1, "name"): b"jobs", (2, "lease"): lease})))
        caller.set("debt")
        succeeds(caller.ask(m.Call("", "/v3lockpb.Lock/Unlock", {(1, "key"): b"jobs/%x" % lease})))

    def test_denied_requests_count(self) -> None:
        cluster = self.start(is_secured=True)
        caller = Http(cluster, "ann", cluster.add_user("ann"))
        cluster.run("-e", "revoke write on all keys from ann")
        cluster.run("user", "limit", "ann", "1KiB/s")
        self.assertRegex(caller.set("k", b"x" * 100 * KIB).text, "^403 ")
        self.assertRegex(caller.set("k").text, "^429 .*limit of 1KiB/s")

    def test_shell_lists_keys(self) -> None:
        cluster = self.start(["--partitions", "8"], is_secured=True)
        cluster.add_user("ann")
        cluster.run("set", "a/b", "1")
        cluster.run("user", "limit", "ann", "3/s")
        self.assertEqual(cluster.run("keys", "a/", user="ann"), "a/b\n")
        self.assertRegex(cluster.run("user", "list"), r"ann .* 3/s")


class Logs(WithNodes):
    def check_log(self, options: list[str], name: str) -> None:
        cluster = self.start([*OPTIONS, "--audit-writes", *options])
        log = cluster.folder / name
        succeeds(Http(cluster).set(f"k{FORGED}\x7f\u009b"))
        wait_for("the key in the log", lambda: log.exists() and b"forged" in log.read_bytes())
        self.assertNotRegex(log.read_bytes(), rb"[\x00-\x09\x0b-\x1f\x7f]|\xc2[\x80-\x9f]")

    def test_text_log_escapes_control_characters(self) -> None:
        self.check_log([], "n1.log")

    def test_json_log_escapes_control_characters(self) -> None:
        self.check_log(["--log-format", "json"], "n1.log")

    def test_audit_log_escapes_control_characters(self) -> None:
        self.check_log(["--audit-log", "audit.log"], "audit.log")


@needs_namespaces
class FirstProcess(WithNodes):
    """The kernel ignores a signal to process 1 unless the process handles it."""

    def check_end(self, command: list[str], is_running, folder: Path) -> None:
        with open_log(log := folder / "first.log") as output:
            outside = subprocess.Popen([*NAMESPACES, "--pid", "--fork", "--kill-child", *command], cwd=folder, stdin=subprocess.PIPE,
                                       stdout=output, stderr=output, preexec_fn=end_with_parent)
        with outside:
            try:
                wait_for_program("the program to work", is_running, outside, log)
                self.assertIsNone(outside.poll())
                children = subprocess.run(["ps", "-o", "pid=", "--ppid", str(outside.pid)], capture_output=True, check=True).stdout
                os.kill(int(children), signal.SIGTERM)
                outside.wait(time_limit(10))  # as long as `docker stop` waits
            finally:
                outside.kill()

    def test_node(self) -> None:
        port, http_port = free_ports(2)

        def is_ready() -> bool:
            with contextlib.suppress(OSError):
                return ask_http(http_port, http_request("GET", "/ready")).status == 200
            return False

        with Cluster(0) as place:
            self.check_end([program("kahuna-node"), "--listen", f"127.0.0.1:{port}", "--http", f"127.0.0.1:{http_port}", *OPTIONS],
                           is_ready, place.folder)

    def check_client(self, name: str, *words: str) -> None:
        cluster = self.start()
        self.check_end([*cluster.command(name), *words], lambda: cluster.ask("count")["count"], cluster.folder)

    def test_shell_that_watches(self) -> None:
        self.check_client("kahuna-cli", "-e", "set begun yes", "-e", "watch k")

    def test_shell_that_runs_a_command(self) -> None:
        cluster = self.start()
        self.check_end([*cluster.command("kahuna-cli"), "lock", "job", "--", "sh", "-c", ": >begun; exec sleep 60"],
                       (cluster.folder / "begun").exists, cluster.folder)

    def test_bench(self) -> None:
        self.check_client("kahuna-bench", "--workload", "set", "--concurrency", "1", "--rate", "10", "--duration", "100")


class Top(WithNodes):
    def test_names_user_address_and_bucket_of_each_interface(self) -> None:
        cluster = self.start(is_secured=True, has_redis=True)
        writes, size = 20, 1000
        for kind in CALLERS:
            name = kind.name.lower().replace(" ", "-")
            with self.subTest(kind.name), contextlib.closing(kind(cluster, name, cluster.add_user(name))) as caller:
                interface = "api" if kind is Http else name.partition("-")[0]
                wanted = {"users": {"user": name}, "addresses": {"address": "127.0.0.1", "interface": interface},
                          "buckets": {"bucket": f"{kind.key_prefix}of-{name}", **({"space": "etcd"} if interface == "etcd" else {})}}
                for number in range(writes):
                    succeeds(caller.set(f"of-{name}/{number}", b"x" * size))
                top = cluster.ask("top", "limit", "50")
                self.assertEqual((top["nodes"], top["missing"]), (["n1"], []))
                for table, fields in wanted.items():
                    rows = [row for row in top[table] if fields.items() <= row.items()]
                    self.assertEqual(len(rows), 1, f"{fields} in {top[table]}")
                    self.assertGreaterEqual(rows[0]["requests"], writes)
                    self.assertGreaterEqual(rows[0]["bytes"], writes * size)
        for slow in top["slowest"]:
            self.assertAlmostEqual(sum(phase["took_ms"] for phase in slow["phases"]), slow["took_ms"], delta=0.01)
        self.assertTrue(top["slowest"])
        self.assertEqual(len(cluster.ask("top", "limit", "2")["users"]), 2)

    def test_needs_the_right_operate(self) -> None:
        cluster = self.start(is_secured=True)
        secret = cluster.add_user("ann")
        cluster.run("grant", "observe", "to", "ann")

        def ask_both() -> list:
            with contextlib.closing(Native(cluster, "ann")) as shell:
                return [shell.ask("top"), Http(cluster, "ann", secret).ask("POST", "/v1/command", b"top")]

        for answer in ask_both():
            self.assertIn("permission_denied", answer.text)
            self.assertIn("operate", answer.text)
        cluster.run("grant", "operate", "to", "ann")
        for answer in ask_both():
            self.assertIn("users", succeeds(answer).fields)

    def test_hides_the_id_of_a_session(self) -> None:
        cluster = self.start()
        session = Http(cluster).ask("POST", "/v1/sessions").fields["session"]
        request = http_request("PUT", f"/v1/sessions/{session}")
        with connect(cluster.nodes[0].http_port) as connection:
            # The pause makes it the slowest request.
            connection.sendall(request[:-1])
            time.sleep(1)
            connection.sendall(request[-1:])
            self.assertIn(b"HTTP/1.1", connection.recv(100))
        subjects = [slow["subject"] for slow in cluster.ask("top", "limit", "50")["slowest"]]
        self.assertEqual([subject for subject in subjects if subject.startswith("/v1/sessions/")], ["/v1/sessions/ID"])

    def test_escapes_names(self) -> None:
        cluster = self.start()
        succeeds(Http(cluster).set(f"{FORGED}/k"))
        self.assertIn(FORGED, [row["bucket"] for row in cluster.ask("top")["buckets"]])
        terminal = Terminal([*cluster.command("kahuna-cli"), "top", "once"])
        self.assertEqual(terminal.wait(), 0)
        self.assertIn(b"forged", terminal.shown)
        self.assertNotRegex(terminal.shown, rb"\x1b\[2J|\r[^\n]")

    def test_refreshes_at_a_terminal_until_ctrl_c(self) -> None:
        cluster = self.start()
        terminal = Terminal([*cluster.command("kahuna-cli"), "top"])
        wait_for("the first screen", lambda: terminal.read() and b"the last minute" in terminal.shown)
        succeeds(Http(cluster).set("newcomer/k"))
        wait_for("a screen with the new bucket", lambda: terminal.read() and b"newcomer" in terminal.shown)
        self.assertGreaterEqual(terminal.shown.count(b"\x1b[H\x1b[2J"), 2)
        terminal.type(b"\x03")
        self.assertIn(terminal.wait(), (0, 128 + signal.SIGINT, -signal.SIGINT))


class Buckets(WithNodes):
    def test_shows_bytes(self) -> None:
        cluster = self.start()
        sizes = {"large/a": 3000, "large/b": 2120, "small/a": 10, "loose": 500}
        for key, size in sizes.items():
            succeeds(Http(cluster).set(key, b"x" * size))
        answer = cluster.ask("buckets")
        shown = {row["bucket"]: row["bytes"] for row in answer["items"]}
        self.assertEqual({**shown, "loose": answer["bytes_in_none"]},
                         {name: sum(len(key) + size for key, size in sizes.items() if key.startswith(name))
                          for name in ("large", "small", "loose")})
        self.assertEqual(cluster.run("buckets"), "large 2\nsmall 1\n")
        terminal = Terminal([*cluster.command("kahuna-cli"), "buckets"])
        self.assertEqual(terminal.wait(), 0)
        self.assertTrue(re.search(rb"large +2 +5(\.0)? ?KiB", terminal.shown), terminal.shown)


if __name__ == "__main__":
    show_handshake() if sys.argv[1:] == ["--show-handshake"] else unittest.main()
