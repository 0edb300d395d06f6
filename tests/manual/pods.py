"""Imitates what Kubernetes does with config/kubernetes.yaml in the namespace `default`, and the manual's calls of kubectl.

Each pod has a network namespace with a new address. Its volumes are folders of the working directory, to which the paths in its
settings are changed. Users and limits are not imitated, and a node that exits is not restarted. Requires recipes.isolate().
"""

from __future__ import annotations

import itertools
import os
import re
import shutil
import ssl
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any

import yaml

sys.path.append(str(Path(__file__).resolve().parent.parent / "clients"))

from cluster import open_log  # noqa: E402
from recipes import SOURCE, bash, wait_until  # noqa: E402

DOMAINS = ("", ".default", ".default.svc", ".default.svc.cluster.local")


class Pod:
    def __init__(self, name: str, spec: dict[str, Any], number: int) -> None:
        self.name, self.spec, self.address = name, spec, f"10.78.0.{number}"
        self.log = Path(f"{number:02}-{name}.log")
        self.enter = ("nsenter", f"--net=/run/netns/pod{number}")
        self._link = f"pod{number}"
        (self._container,) = spec["containers"]
        bash(f"""ip netns add {self._link}
                 ip link add name {self._link} up master pods type veth peer name eth0 netns {self._link}""")
        bash(f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up", *self.enter)

    def start(self, secrets: dict[str, dict[str, bytes]], config_maps: dict[str, dict[str, str]]) -> None:
        mounts = {mount["mountPath"]: self._volume(mount["name"], secrets) for mount in self._container["volumeMounts"]}

        def mounted(text: str) -> str:
            return re.sub("|".join(mounts), lambda path: str(mounts[path[0]]), text)

        # The image's entry point reads this file.
        config = Path(f"{self._link}.conf")
        config.write_text(mounted((SOURCE / "debian/kahuna-node.conf").read_text()))
        assert "data-dir = /" not in config.read_text(), "no volume has the data directory"
        variables = {name: mounted(value) for name, value in self._variables(config_maps).items()}
        with open_log(self.log.absolute()) as log:
            self.process = subprocess.Popen([*self.enter, "kahuna-node", "--config", str(config)], env={**os.environ, **variables},
                                            stdout=log, stderr=log)

    def _volume(self, name: str, secrets: dict[str, dict[str, bytes]]) -> Path:
        projected = next((volume["projected"] for volume in self.spec["volumes"] if volume["name"] == name), None)
        folder = Path(f"{name}-{self._link if projected else self.name}")
        (folder / "lost+found").mkdir(parents=True, exist_ok=True)
        if projected:
            for secret in (source["secret"] for source in projected["sources"]):
                for item in secret["items"]:
                    file = folder / item["path"]
                    file.parent.mkdir(exist_ok=True)
                    file.write_bytes(secrets[secret["name"]][item["key"]])
                    file.chmod(projected["defaultMode"])
        return folder

    def _variables(self, config_maps: dict[str, dict[str, str]]) -> dict[str, str]:
        variables: dict[str, str] = {}
        for source in (source["configMapRef"] for source in self._container.get("envFrom", [])):
            variables.update(config_maps.get(source["name"], {}) if source.get("optional") else config_maps[source["name"]])
        for variable in self._container["env"]:
            value = variable.get("value") or {"metadata.name": self.name}[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], value)
        return variables

    def _passes(self, probe: str) -> bool:
        assert self.process.poll() is None, f"{self.name} has exited with status {self.process.returncode}"
        asked = self._container[probe]["httpGet"]
        # A kubelet does not check the certificate.
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        try:
            with urllib.request.urlopen(f"{asked['scheme']}://{self.address}:{asked['port']}{asked['path']}", timeout=1, context=tls):
                return True
        except OSError:
            return False

    def wait_until_ready(self) -> None:
        wait_until(f"{self.name} is ready", lambda: self._passes("readinessProbe") and self._passes("livenessProbe"))

    def delete(self) -> None:
        self.process.terminate()
        self.process.wait(self.spec["terminationGracePeriodSeconds"])
        bash(f"ip link delete {self._link}")


class Kubernetes:
    def __init__(self) -> None:
        self.pods: dict[str, Pod] = {}
        self._objects: dict[str, Any] = {}  # by kind; the Service is the first one
        self.services: list[dict[str, Any]] = []
        self._secrets: dict[str, dict[str, bytes]] = {}
        self._config_maps: dict[str, dict[str, str]] = {}
        self._deleted_claims: set[str] = set()
        self._numbers = itertools.count(2)
        os.environ["RESOLV_MULTI"] = "on"
        bash("""touch hosts; mount --bind hosts /etc/hosts
                echo 'hosts: files' >nsswitch; mount --bind nsswitch /etc/nsswitch.conf
                mount -t tmpfs run /run
                ip link add name pods address 02:00:00:00:00:01 up type bridge; ip address add 10.78.0.1/24 dev pods""")

    def kubectl(self, call: str) -> None:
        if found := re.fullmatch(r"create secret generic (\S+) --from-file=(\S+)", call):
            self._secrets[found[1]] = {file.name: file.read_bytes() for file in Path(found[2]).iterdir()}
        elif found := re.fullmatch(r"create configmap (\S+) --from-literal=(\w+)=(\S+)", call):
            self._config_maps[found[1]] = {found[2]: found[3]}
        elif found := re.fullmatch(r"delete configmap (\S+)", call):
            del self._config_maps[found[1]]
        elif found := re.fullmatch(r"delete pvc (\S+)(?: --wait=false)?", call):
            self._deleted_claims.add(found[1])
        elif found := re.fullmatch(r"delete pod (\S+)", call):
            self.pods.pop(found[1]).delete()
        elif found := re.fullmatch(r"apply -f (\S+)", call):
            objects = list(yaml.safe_load_all(Path(found[1]).read_text()))
            self._objects = {one["kind"]: one for one in reversed(objects)}
            self.services = [one for one in objects if one["kind"] == "Service"]
        else:
            assert call == f"rollout status statefulset/{self._objects['StatefulSet']['metadata']['name']}", f"not imitated: {call}"
            self._roll_out()
        if self._objects:
            self._reconcile()

    def end(self) -> None:
        for pod in self.pods.values():
            pod.process.kill()
            pod.process.wait()

    def _reconcile(self) -> None:
        spec = self._objects["StatefulSet"]["spec"]
        assert spec["podManagementPolicy"] == "Parallel"
        wanted = [f"{self._objects['StatefulSet']['metadata']['name']}-{number}" for number in range(spec["replicas"])]
        for name in self.pods.keys() - wanted:
            self.pods.pop(name).delete()
        # A claim stays as long as a pod uses it.
        used = {f"{claim['metadata']['name']}-{name}" for claim in spec["volumeClaimTemplates"] for name in self.pods}
        for claim in self._deleted_claims - used:
            shutil.rmtree(claim)
        self._deleted_claims &= used
        new = {name: Pod(name, spec["template"]["spec"], next(self._numbers)) for name in wanted if name not in self.pods}
        self._publish_names(self.pods | new)
        for name, pod in new.items():
            pod.start(self._secrets, self._config_maps)
            self.pods[name] = pod

    def _publish_names(self, pods: dict[str, Pod]) -> None:
        service, spec = self._objects["Service"]["metadata"]["name"], self._objects["Service"]["spec"]
        assert spec["clusterIP"] == "None" and spec["publishNotReadyAddresses"]
        assert self._objects["StatefulSet"]["spec"]["serviceName"] == service
        lines = [f"{pods[name].address} {name}.{service}{domain} {service}{domain}\n" for name in sorted(pods) for domain in DOMAINS]
        # It is overwritten in place, so that its mount follows and no reader finds it empty.
        with open("hosts", "r+") as hosts:
            hosts.write("".join(lines).ljust(4096, "\n"))

    def _roll_out(self) -> None:
        for name in sorted(self.pods, reverse=True):
            if self.pods[name].spec != self._objects["StatefulSet"]["spec"]["template"]["spec"]:
                self.kubectl(f"delete pod {name}")
            self.pods[name].wait_until_ready()
