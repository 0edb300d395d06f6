"""TLS, logins and rate limits, against a secured node."""

import asyncio
import contextlib
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request

import kahuna
import kahuna.aio
from cluster import end_with_parent, free_ports, open_log
from support import PATIENCE, despite_standstills, eventually, in_child, in_loop, in_thread, programs


@contextlib.contextmanager
def tls_in_front(port, node, tls):
    """On loopback a node serves HTTP without TLS."""

    async def copy(reader, writer):
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                writer.write(data)
        writer.close()

    async def relay(reader, writer):
        from_node, to_node = await asyncio.open_connection("127.0.0.1", node)
        await asyncio.gather(copy(reader, to_node), copy(from_node, writer))

    async def serve():
        server = await asyncio.start_server(relay, "127.0.0.1", port, ssl=tls)
        await asyncio.to_thread(is_over.wait)
        server.close()

    is_over = threading.Event()
    serving = in_thread(lambda: asyncio.run(serve()))
    try:
        yield
    finally:
        is_over.set()
        serving.result(PATIENCE)


class Secured(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ending = contextlib.ExitStack()
        cls.addClassCleanup(ending.close)
        folder = ending.enter_context(tempfile.TemporaryDirectory(prefix="kahuna-python-"))

        def shell(*words):
            return subprocess.run([os.path.abspath(f"{programs}/kahuna-cli"), *words], cwd=folder, capture_output=True, text=True)

        for words in ["node", "n1=127.0.0.1"], ["user", "admin"]:
            shell("certs", *words).check_returncode()
        ports = free_ports(3)
        listen, http, https = (f"127.0.0.1:{port}" for port in ports)
        options = {"certs": f"{folder}/certs/n1", "data-dir": f"{folder}/data", "node-id": "n1", "listen": listen, "http": http}
        command = [f"{programs}/kahuna-node", *(word for name in options for word in (f"--{name}", options[name]))]
        log = pathlib.Path(folder, "n1.log")
        with open_log(log) as output:
            node = ending.enter_context(subprocess.Popen(command, stdout=output, stderr=output, preexec_fn=end_with_parent))
        ending.callback(node.kill)
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        tls.load_cert_chain(f"{folder}/certs/n1/tls.crt", f"{folder}/certs/n1/tls.key")
        ending.enter_context(tls_in_front(ports[2], ports[1], tls))

        def admin(command):
            done = shell("--certs", "certs/admin", "-c", listen, "--format", "json", "--timeout", "30s", "-e", command)
            assert done.returncode == 0, done
            return json.loads(done.stdout)

        eventually(lambda: node.poll() is not None or " ready on " in log.read_text())
        assert node.poll() is None, log.read_text()
        admin("set ready 1")
        secret = admin("user add shop with secret")["secret"]
        admin("grant read, write on prefix shop/ to shop")
        cls.folder, cls.shell, cls.own_address = folder, staticmethod(shell), f"https://{http}"
        cls.admin, cls.address = staticmethod(admin), f"https://{https}"
        cls.login = {"ca": f"{folder}/certs/ca/ca.crt", "user": "shop", "password": secret, "timeout": PATIENCE}

    def test_a_session_within_its_rights_causes_no_denial(self):
        def denials():
            tls = ssl.create_default_context(cafile=self.login["ca"])
            tls.load_cert_chain(f"{self.folder}/certs/admin/tls.crt", f"{self.folder}/certs/admin/tls.key")
            with urllib.request.urlopen(f"{self.own_address}/metrics", context=tls) as page:
                [line] = [line for line in page if line.startswith(b"kahuna_denials_total")]
            return line

        before = denials()
        with kahuna.connect(self.address, **self.login) as db:
            session = db.session(60)
            db.set("shop/attached", "1", session=session)
            session.end()
            self.assertFalse(db.exists("shop/attached"))
        self.assertEqual(denials(), before)

    def test_threads(self):
        with kahuna.connect(self.address, **self.login) as db:
            changes = db.watch(key="shop/threads")
            calls = [in_thread(lambda: db.add("shop/threads")) for _ in range(3)]
            self.assertEqual(sorted(call.result(PATIENCE) for call in calls), [1, 2, 3])
            in_child(lambda: (db.add("shop/threads"), db.close()))
            self.assertEqual([next(changes).text for _ in range(4)], ["1", "2", "3", "4"])
            self.assertRaises(kahuna.PermissionDenied, db.exists, "ready")
            loop = in_thread(lambda: list(changes))
        self.assertEqual(loop.result(PATIENCE), [])

    @in_loop
    async def test_tasks(self):
        async with kahuna.aio.connect(self.address, **self.login) as db:
            changes = db.watch(key="shop/tasks")
            self.assertEqual(sorted(await asyncio.gather(*(db.add("shop/tasks") for _ in range(10)))), list(range(1, 11)))
            self.assertEqual((await changes.__anext__()).text, "1")
            await db.set("shop/large", bytes(1 << 20))
            self.assertEqual((await db.get("shop/large")).value, bytes(1 << 20))

    def test_a_wrong_password_and_an_unknown_authority(self):
        async def read(options):
            await kahuna.aio.connect(self.address, **options).get("shop/a")

        for options in {**self.login, "password": "wrong"}, {**self.login, "ca": None}:
            for call in lambda: kahuna.connect(self.address, **options).set("shop/a", "1"), lambda: asyncio.run(read(options)):
                with self.assertRaises(kahuna.Unauthenticated) as refused:
                    call()
                self.assertEqual(refused.exception.applied, "no")

    def test_a_revoked_right_ends_a_mirror(self):
        self.admin("grant read on prefix flags/ to shop")
        with kahuna.connect(self.address, **self.login) as db, db.mirror("flags/") as copy, self.assertLogs("kahuna") as logged:
            self.admin("revoke read on prefix flags/ from shop")
            self.admin("set flags/a 1")
            eventually(lambda: logged.output)
            self.assertEqual((type(copy.error), copy.is_current, len(copy)), (kahuna.PermissionDenied, False, 0))

    def limited(self, user, rate, **options):
        """Returns a client of a new user with this limit."""
        secret = self.admin(f"user add {user} with secret")["secret"]
        self.admin(f"grant read on prefix {user}/ to {user}")
        self.admin(f"user limit {user} {rate}")
        return kahuna.connect(self.address, **{**self.login, "user": user, "password": secret, **options})

    def as_admin(self):
        folder = f"{self.folder}/certs/admin"
        return kahuna.connect(self.own_address, ca=f"{folder}/ca.crt", cert=(f"{folder}/tls.crt", f"{folder}/tls.key"), timeout=PATIENCE)

    def test_a_limit_delays_a_mirror_and_a_watch(self):
        with self.as_admin() as db:
            for number in range(15):
                db.set(f"slow/{number}", "x" * 100_000)

        def attempt():
            # Its first page is charged with 10 s, and its last with 4 s, which the watch has to wait for.
            with db.mirror("slow/") as copy:
                self.assertEqual(len(copy), 15)
            with db.watch(key="slow/0", state=True) as changes:
                self.assertEqual(next(changes).kind, "is")

        with self.limited("slow", "100KiB/s", timeout=3) as db:
            despite_standstills(attempt, self.own_address.replace("https:", "http:"))

    def test_a_revoked_certificate_is_replaced(self):
        self.admin("user add renewed")
        self.admin("grant read, write on prefix renewed/ to renewed")
        self.shell("certs", "user", "renewed").check_returncode()
        made = pathlib.Path(self.folder, "certs/renewed")
        files = pathlib.Path(shutil.copytree(made, f"{self.folder}/renewed"))
        options = {"ca": str(files / "ca.crt"), "cert": (str(files / "tls.crt"), str(files / "tls.key")), "timeout": PATIENCE}
        with kahuna.connect(self.own_address, **options) as db, db.mirror("renewed/") as copy, self.assertLogs("kahuna") as logged:
            self.assertEqual(db.add("renewed/a"), 1)
            time.sleep(1)  # certificates are dated in seconds
            self.admin("user revoke-certificates renewed")
            eventually(lambda: isinstance(copy.error, kahuna.Unauthenticated))
            self.shell("certs", "user", "renewed").check_returncode()
            shutil.copy(made / "tls.crt", files)
            self.assertRaises(kahuna.Unauthenticated, db.add, "renewed/a")
            shutil.copy(made / "tls.key", files)
            self.assertEqual(db.add("renewed/a"), 2)
            eventually(lambda: copy.is_current and copy["renewed/a"].text == "2")
            self.assertIsNone(copy.error)
        self.assertIn("the old ones stay", "".join(logged.output))

    @in_loop
    async def test_the_authority_is_replaced(self):
        with tempfile.TemporaryDirectory() as other:
            subprocess.run([f"{programs}/kahuna-cli", "certs", "user", "admin"], cwd=other, capture_output=True, check=True)
            ca = pathlib.Path(other, "certs/ca/ca.crt")
            strange = ca.read_bytes()
            async with kahuna.aio.connect(self.address, **{**self.login, "ca": ca}) as db:
                for _ in range(2):
                    ca.write_bytes(strange)
                    with self.assertRaisesRegex(kahuna.Unauthenticated, "check ca="):
                        await db.get("shop/a")
                    shutil.copy(self.login["ca"], ca)
                    await db.get("shop/a")

    def test_a_name_that_the_certificate_lacks_is_not_blamed_on_the_authority(self):
        with kahuna.connect(self.address.replace("127.0.0.1", "localhost"), **self.login) as db:
            self.assertRaisesRegex(kahuna.Unauthenticated, "'localhost'; use an address .* certs node", db.get, "shop/a")

    def files_of_each_option(self):
        """Yields the text of a valid file, a path for it, and the options that use that path."""
        own, file = pathlib.Path(self.folder, "certs/admin"), pathlib.Path(self.folder, "saved.txt")
        crt, key = own / "tls.crt", own / "tls.key"
        admin = {"ca": own / "ca.crt", "timeout": PATIENCE}
        yield self.login["password"], file, {**self.login, "password": None, "password_file": file}
        yield (own / "ca.crt").read_text(), file, {**self.login, "ca": file}
        yield crt.read_text(), file, {**admin, "cert": (file, key)}
        yield key.read_text(), file, {**admin, "cert": (crt, file)}

    def test_files_may_have_a_mark_and_the_line_ends_of_windows(self):
        for text, file, options in self.files_of_each_option():
            file.write_bytes(f"{text}\n".replace("\n", "\r\n").encode("utf-8-sig"))
            with kahuna.connect(self.own_address, **options) as db:
                self.assertFalse(db.exists("shop/absent"))

    def test_files_that_are_not_utf8_are_refused(self):
        for text, file, options in self.files_of_each_option():
            wrong = [text.encode(encoding) for encoding in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")]
            for content in *wrong, f"{text}\né".encode("latin-1"), f"{text}\n".encode() + wrong[1]:
                file.write_bytes(content)
                with self.subTest(content=content[:4], options=[*options]):
                    with self.assertRaises(ValueError) as refused:
                        kahuna.connect(self.own_address, **options)
                    self.assertEqual(refused.exception.args, (f"{file} is not UTF-8 text; save it as UTF-8",))
                    self.assertIsNone(refused.exception.__context__)

    def test_a_file_that_is_not_utf8_does_not_replace_a_valid_one(self):
        for text, file, options in self.files_of_each_option():
            file.write_text(text)
            with kahuna.connect(self.own_address, **options) as db, self.assertLogs("kahuna") as logged:
                file.write_text(text, encoding="utf-16")
                for _ in range(2):
                    self.assertFalse(db.exists("shop/absent"))
            [warning] = logged.output
            self.assertIn(f"{file} is not UTF-8 text; save it as UTF-8", warning)

    def test_a_password_comes_from_a_file(self):
        file = pathlib.Path(self.folder, "filed.secret")
        options = {"ca": self.login["ca"], "user": "filed", "timeout": PATIENCE}
        file.write_text(self.admin("user add filed with secret")["secret"] + "\n")
        self.admin("grant read, write on prefix filed/ to filed")
        with kahuna.connect(self.address, **options, password=file.read_text()) as db:
            self.assertRaisesRegex(kahuna.Unauthenticated, "line break.*password_file", db.get, "filed/a")
        with kahuna.connect(self.address, **options, password_file=file) as db, db.mirror("filed/") as copy, self.assertLogs("kahuna"):
            secret = self.admin("user secret filed")["secret"]
            eventually(lambda: isinstance(copy.error, kahuna.Unauthenticated))
            file.write_text(secret, encoding="utf-16")
            self.assertRaisesRegex(kahuna.Unauthenticated, "filed.secret is not UTF-8 text; save it as UTF-8", db.get, "filed/a")
            file.write_text(f"{secret}\r\na comment", encoding="utf-8-sig")
            db.set("filed/a", "1")
            eventually(lambda: "filed/a" in copy)
        file.write_text("\n")
        for wrong, words in ({}, "has no password"), ({"password": "a"}, "leave one out"), ({"user": None}, "without a user"):
            self.assertRaisesRegex(ValueError, words, kahuna.connect, self.address, **{**options, **wrong}, password_file=file)
