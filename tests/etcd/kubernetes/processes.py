"""The programs of a Kubernetes control plane, and its two stores, with the certificates that kubeadm makes."""

from __future__ import annotations

import json
import os
import ssl
import subprocess
import sys
import urllib.request
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "limits"))

from nodes import end_with_parent, program, wait_for  # noqa: E402

ADDRESS = "10.77.0.1"  # scripts/etcd-clients gives it to the loopback interface; an apiserver does not advertise 127.0.0.1
USER = "kube-apiserver-etcd-client"
TOKEN = "for-the-scenario"


def run(*words, **options) -> str:
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=600, **options)
    assert done.returncode == 0, f"{' '.join(map(str, words))}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


class Process:
    def __init__(self, log: Path, *command) -> None:
        self.log, self.command = log, [str(word) for word in command]
        self.start()

    def start(self) -> None:
        with open(self.log, "ab") as log:
            # A large disk would count as nearly full with 20 GiB free.
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, preexec_fn=end_with_parent,
                                            env={**os.environ, "KAHUNA_TEST_DISK_GIB": "20"})

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(120)

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def kubeadm_config(folder: Path, etcd: dict) -> Path:
    version = run("kubeadm", "version", "-o", "short").strip().split("-")[0].split("+")[0]
    common = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
    documents = [{**common, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": ADDRESS},
                  "nodeRegistration": {"name": "scenario", "criSocket": f"unix://{folder}/no-runtime.sock"}},
                 {**common, "kind": "ClusterConfiguration", "kubernetesVersion": version, "certificatesDir": str(folder / "pki"), **etcd}]
    path = folder / "kubeadm.yaml"
    path.write_text("\n---\n".join(map(json.dumps, documents)))
    return path


def make_certificates(folder: Path) -> None:
    run("kubeadm", "init", "phase", "certs", "all", "--config", kubeadm_config(folder, {}))
    run(program("kahuna-cli"), "certs", "node", *(f"n{number}=127.0.0.1" for number in (1, 2, 3)), cwd=folder)
    run(program("kahuna-cli"), "certs", "user", "admin", cwd=folder)
    for number in (1, 2, 3):
        (folder / f"certs/n{number}/client-ca.crt").write_bytes((folder / "certs/ca/ca.crt").read_bytes() +
                                                                (folder / "pki/etcd/ca.crt").read_bytes())
    (folder / "tokens.csv").write_text(f"{TOKEN},admin,admin,system:masters\n")


class Store:
    """Three members with TLS."""

    members: list[Process]

    def __init__(self, folder: Path, name: str, port: int, authority: Path) -> None:
        self.folder, self.name, self.authority = folder, name, authority
        self.urls = [f"https://127.0.0.1:{port + number}" for number in range(3)]
        self.certificate, self.key = (folder / f"pki/apiserver-etcd-client.{ending}" for ending in ("crt", "key"))
        self.context = ssl.create_default_context(cafile=authority)
        self.context.load_cert_chain(self.certificate, self.key)

    def ask(self, path: str, member: int = 0, **body) -> dict:
        with urllib.request.urlopen(f"{self.urls[member]}/v3/{path}", json.dumps(body).encode(), 60, context=self.context) as answer:
            return json.load(answer)

    def wait_until_ready(self) -> None:
        def is_ready(url: str) -> bool:
            try:
                return urllib.request.urlopen(url + "/readyz", timeout=5, context=self.context).status == 200
            except OSError:
                return False

        wait_for(f"{self.name} to be ready", lambda: all(map(is_ready, self.urls)))

    def etcdctl(self, *words: str) -> list[str]:
        return ["etcdctl", "--endpoints", self.urls[0], "--cacert", str(self.authority), "--cert", str(self.certificate), "--key",
                str(self.key), "--command-timeout", "60s", *words]

    def leader(self) -> int:
        told = [self.ask("maintenance/status", member) for member in range(3)]
        return next(member for member, one in enumerate(told) if one["header"]["member_id"] == one["leader"])

    def cpu_seconds(self) -> float:
        return sum(member.cpu_seconds() for member in self.members)

    def kill(self) -> None:
        for member in self.members:
            member.kill()


class Etcd(Store):
    def __init__(self, folder: Path, port: int) -> None:
        super().__init__(folder, "etcd", port, folder / "pki/etcd/ca.crt")
        peers = [f"https://127.0.0.1:{port + 3 + number}" for number in range(3)]
        pki = folder / "pki/etcd"
        self.members = [
            Process(folder / f"etcd{number}.log", "etcd", "--name", f"e{number}", "--data-dir", folder / f"etcd{number}",
                    "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer,
                    "--initial-advertise-peer-urls", peer, "--initial-cluster", ",".join(f"e{at}={one}" for at, one in enumerate(peers)),
                    "--client-cert-auth", "--trusted-ca-file", self.authority, "--cert-file", pki / "server.crt",
                    "--key-file", pki / "server.key", "--peer-trusted-ca-file", self.authority, "--peer-cert-file", pki / "peer.crt",
                    "--peer-key-file", pki / "peer.key", "--experimental-watch-progress-notify-interval", "5s")
            for number, (url, peer) in enumerate(zip(self.urls, peers))]
        self.wait_until_ready()


class Kahuna(Store):
    def __init__(self, folder: Path, name: str, port: int) -> None:
        super().__init__(folder, name, port, folder / "certs/ca/ca.crt")
        self.endpoints = [f"127.0.0.1:{port + 3 + number}" for number in range(3)]
        self.members = [
            Process(folder / f"{name}{number}.log", program("kahuna-node"), "--node-id", f"n{number}",
                    "--data-dir", folder / f"{name}{number}",
                    "--initial-cluster", ",".join(f"n{at}={one}" for at, one in enumerate(self.endpoints, 1)), "--listen", endpoint,
                    "--http", url.removeprefix("https://"), "--certs", folder / f"certs/n{number}")
            for number, (url, endpoint) in enumerate(zip(self.urls, self.endpoints), 1)]
        self.wait_until_ready()
        self.cli("-e", f"user add {USER}", "-e", f"grant read, write on prefix /registry/ to {USER}",
                 "-e", f"grant read, write on key compact_rev_key to {USER}")

    def cli(self, *words) -> str:
        return run(program("kahuna-cli"), "-c", ",".join(self.endpoints), "--certs", self.folder / "certs/admin", *words)


class ControlPlane:
    """Two apiservers with RBAC, a controller manager and a scheduler."""

    PORTS = (16443, 16444)

    def __init__(self, store: Store, *options: str) -> None:
        folder, pki = store.folder, store.folder / "pki"
        self.context = ssl.create_default_context(cafile=pki / "ca.crt")
        self.kubeconfig = folder / "kubeconfig"
        cluster = {"server": f"https://{ADDRESS}:{self.PORTS[0]}", "certificate-authority": str(pki / "ca.crt")}
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "a", "clusters": [{"name": "a", "cluster": cluster}],
            "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}], "users": [{"name": "a", "user": {"token": TOKEN}}]}))
        self.apiservers = [
            Process(folder / f"apiserver{number}-{store.name}.log", "kube-apiserver", "--secure-port", port, "--bind-address", ADDRESS,
                    "--advertise-address", f"10.77.0.{number}", "--tls-cert-file", pki / "apiserver.crt",
                    "--tls-private-key-file", pki / "apiserver.key", "--authorization-mode", "RBAC",
                    "--token-auth-file", folder / "tokens.csv",
                    "--service-account-key-file", pki / "sa.pub", "--service-account-signing-key-file", pki / "sa.key",
                    "--service-account-issuer", "https://kubernetes.default.svc", "--service-cluster-ip-range", "10.96.0.0/16",
                    "--etcd-servers", ",".join(store.urls), "--etcd-cafile", store.authority, "--etcd-certfile", store.certificate,
                    "--etcd-keyfile", store.key, "--shutdown-watch-termination-grace-period", "1s", *options)
            for number, port in enumerate(self.PORTS, 1)]
        self.wait_until_ready()
        self.others = [Process(folder / f"{name}-{store.name}.log", f"kube-{name}", "--kubeconfig", self.kubeconfig, "--secure-port", "0")
                       for name in ("controller-manager", "scheduler")]

    def wait_until_ready(self) -> None:
        def is_ready(port: int) -> bool:
            request = urllib.request.Request(f"https://{ADDRESS}:{port}/readyz", headers={"Authorization": f"Bearer {TOKEN}"})
            try:
                return urllib.request.urlopen(request, timeout=10, context=self.context).status == 200
            except OSError:
                return False

        wait_for("the apiservers to be ready", lambda: all(map(is_ready, self.PORTS)), 300)

    def kill(self) -> None:
        for one in self.others + self.apiservers:
            one.kill()
