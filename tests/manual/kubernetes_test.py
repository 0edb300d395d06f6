#!/usr/bin/python3
"""Follows the manual's page on Kubernetes with imitated pods: the first start, lost volumes, growing and shrinking."""

from __future__ import annotations

import itertools
import json
import os
import socket
import ssl
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "client/python"))

import kahuna  # noqa: E402
from pods import DOMAINS, Kubernetes  # noqa: E402
from recipes import PATIENCE_SECONDS, bash, isolate, kubernetes_commands, use_programs, wait_until  # noqa: E402


class Operator:
    def __init__(self) -> None:
        self.kubernetes = Kubernetes()
        self._exports = ""
        self._count = 0

    def type(self, command: str) -> str:
        if command.startswith("export "):
            self._exports += f"{command}\n"
        # A forwarded port ends at the loopback address of its pod.
        forwarded = self.kubernetes.pods.get("kahuna-1")
        said = bash(f': >calls; kubectl() {{ echo "$*" >>calls; }}\n{self._exports}{command}', *(forwarded.enter if forwarded else ()))
        for call in Path("calls").read_text().splitlines():
            self.kubernetes.kubectl(call)
        return said

    def follow(self, heading: str, pods: int) -> None:
        for command in kubernetes_commands(heading):
            self.type(command)
        self.check(pods)

    def check(self, pods: int) -> None:
        """The pods are the members, and a program finds its counters under every name that the manual promises."""
        names = [f"kahuna-{number}" for number in range(pods)]
        assert sorted(self.kubernetes.pods) == names

        def members() -> list[tuple[str, bool]]:
            listed = json.loads(self.type("kahuna-cli --timeout 60s --format json cluster"))["members"]
            return sorted((member["id"], member["alive"] and member["holds"] > 0) for member in listed)

        wait_until(f"the members are {names}", lambda: members() == [(name, True) for name in names])
        hosts = [f"kahuna{domain}" for domain in DOMAINS] + [f"{name}.kahuna{domain}" for name in names for domain in ("", DOMAINS[-1])]
        for host in hosts:
            self._count += 1
            with kahuna.connect(f"https://{host}:4871", ca="certs/admin/ca.crt", cert=("certs/admin/tls.crt", "certs/admin/tls.key"),
                                timeout=60) as db:
                assert [db.add(f"bucket{number}/count") for number in range(4)] == [self._count] * 4, host
        self.check_redis()

    def check_redis(self) -> None:
        """Every pod that the Service selects serves Redis's protocol under the Service's names."""
        (service,) = (one["spec"] for one in self.kubernetes.services if one["metadata"]["name"] == "kahuna-redis")
        assert service["selector"] == self.kubernetes.services[0]["spec"]["selector"] and "publishNotReadyAddresses" not in service
        tls = ssl.create_default_context(cafile="certs/admin/ca.crt")
        tls.load_cert_chain("certs/admin/tls.crt", "certs/admin/tls.key")
        for pod, host in itertools.product(self.kubernetes.pods.values(), ("kahuna-redis", "kahuna-redis.default")):
            pod.wait_until_ready()
            with tls.wrap_socket(socket.create_connection((pod.address, service["ports"][0]["port"]), 60), server_hostname=host) as client:
                client.sendall(b"*2\r\n$6\r\nEXISTS\r\n$1\r\nk\r\n")
                assert client.recv(100) == b":0\r\n", pod.name


def main(operator: Operator) -> None:
    pods = operator.kubernetes.pods
    operator.follow("Starting the cluster", pods=3)

    operator.type("kubectl delete pvc data-kahuna-0 --wait=false; kubectl delete pod kahuna-0")
    assert pods["kahuna-0"].process.wait(PATIENCE_SECONDS) == 2 and "--rejoin" in pods["kahuna-0"].log.read_text()
    healthy = pods["kahuna-1"], pods["kahuna-2"]
    operator.follow("Replacing a lost volume", pods=3)
    assert (pods["kahuna-1"], pods["kahuna-2"]) == healthy, "a healthy pod was restarted"

    operator.follow("Adding a pod", pods=4)
    # The first pod now has to find the others by KAHUNA_JOIN.
    pods["kahuna-0"].process.kill()
    operator.follow("Replacing a lost volume", pods=4)
    operator.follow("Removing a pod", pods=3)

    # The name of the removed pod can be used again.
    operator.type("""kahuna-cli cluster add kahuna-3=kahuna-3.kahuna:4870
                     sed -i 's/replicas: 3/replicas: 4/' config/kubernetes.yaml
                     kubectl apply -f config/kubernetes.yaml
                     kubectl rollout status statefulset/kahuna""")
    operator.check(pods=4)
    assert "the replicas agree" in operator.type("kahuna-cli --timeout 60s cluster verify")


if __name__ == "__main__":
    use_programs()
    isolate()
    with tempfile.TemporaryDirectory(prefix="kahuna-manual-") as folder:
        os.chdir(folder)
        operator = Operator()
        try:
            main(operator)
        except Exception:
            print(bash("tail -n 20 -- *.log || true"))
            raise
        finally:
            operator.kubernetes.end()
