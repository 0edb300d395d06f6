#!/usr/bin/python3
"""Runs the services of config/compose.yaml without containers. Each has a network namespace, in which alone their names resolve."""

from __future__ import annotations

import contextlib
import json
import re
import shlex
import shutil
import socket
import struct
import subprocess
import threading
from pathlib import Path

import yaml

from recipes import SOURCE, bash, blocks_under, isolate, use_programs, wait_until
from sites import Background, sites

FILE = SOURCE / "config/compose.yaml"


class NameServer:
    """Answers for the names in `addresses`, as the DNS of a container network does."""

    def __init__(self, address: str) -> None:
        self.addresses: dict[str, str] = {}
        self.asked: set[str] = set()
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((address, 53))
        Path("resolv.conf").write_text(f"nameserver {address}\n")
        bash("mount --bind resolv.conf /etc/resolv.conf")
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        while True:
            query, sender = self._socket.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            name = question[1:-5].decode()  # of one label
            address = self.addresses.get(name)
            has_record = address is not None and question[-4:-2] == b"\0\1"
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 1, 4) + socket.inet_aton(address) if address and has_record else b""
            head = query[:2] + struct.pack("!HHHHH", 0x8180 if address else 0x8183, 1, has_record, 0, 0)
            self._socket.sendto(head + question + record, sender)
            self.asked.add(name)


class Service:
    def __init__(self, name: str, number: int, settings: dict) -> None:
        self._name, self._settings = name, settings
        network = "nsenter", f"--net=/run/netns/{name}"
        self.enter = "unshare", "--mount", "sh", "-c", 'mount --bind names /etc/hosts && exec "$@"', "sh", *network
        self.address = address = f"10.78.0.{number}"
        bash(f"""ip netns add {name}; ip link add name {name} up master services type veth peer name eth0 netns {name}
                 echo {address} {name} >>names""")
        bash(f"ip link set lo up; ip address add {address}/24 dev eth0; ip link set eth0 up", *self.enter)
        for host, outer, inner in (port.split(":") for port in settings["ports"]):
            assert host == "127.0.0.1"
            Background(f"port-{outer}", f"socat TCP-LISTEN:{outer},bind={host},fork,reuseaddr TCP:{address}:{inner}")

    def start(self) -> None:
        ((volume, mount),) = (one.split(":") for one in self._settings["volumes"])
        config = (SOURCE / "debian/kahuna-node.conf").read_text()
        assert f"data-dir = {mount}\n" in config
        Path(f"{self._name}.conf").write_text(config.replace(mount, volume))
        entry = re.search(r"^ENTRYPOINT (.*)", (SOURCE / "Containerfile").read_text(), re.M)[1]
        command = json.loads(entry.replace("/etc/kahuna/kahuna-node", self._name))
        self.node = Background(self._name, shlex.join(self.inside(*command)))

    def start_balancer(self) -> None:
        ((file, mount, _),) = (one.split(":") for one in self._settings["volumes"])
        assert mount == "/usr/local/etc/haproxy/haproxy.cfg", "the image reads another file"
        program = shutil.which("haproxy", path=f"/usr/sbin:{SOURCE}/build/haproxy/usr/sbin")
        assert program, "haproxy is missing; scripts/test fetches it"
        self.node = Background(self._name, shlex.join(self.inside(program, "-f", str(FILE.parent / file))))

    def inside(self, *command: str) -> list[str]:
        return [*self.enter, "env", *(f"{name}={value}" for name, value in self._settings["environment"].items()), *command]

    def is_healthy(self) -> bool:
        return subprocess.run(self.inside(*self._settings["healthcheck"]["test"][1:]), capture_output=True).returncode == 0


def ask_redis(*words: str) -> str:
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 4876), 10) as connection:
        connection.sendall("".join([f"*{len(words)}\r\n", *(f"${len(word)}\r\n{word}\r\n" for word in words)]).encode())
        return connection.recv(100).decode().strip()
    return ""


def main() -> None:
    # Debian 12 has only version 1, which cannot read the file.
    if shutil.which("docker-compose") and not bash("docker-compose version --short").startswith("1."):
        print(bash(f"docker-compose -f {FILE} config --quiet && docker-compose version"))
    else:
        print("  -> skipped: Docker Compose 2 is not installed, so `config` has not validated compose.yaml")
    bash("""mount -t tmpfs run /run
            ip link add name services address 02:00:00:00:00:01 up type bridge; ip address add 10.78.0.1/24 dev services""")
    dns = NameServer("10.78.0.1")
    described = yaml.safe_load(FILE.read_text())["services"]
    *services, balancer = [Service(name, number, described[name]) for number, name in enumerate(described, 2)]
    first, second, third = services
    for service in services:
        service.start()
    for service in services:
        service.node.says(" ready on ")
    wait_until("all are healthy", lambda: all(service.is_healthy() for service in services))
    balancer.start_balancer()
    wait_until("the balancer serves", lambda: ask_redis("SET", "session", "ann") == "+OK")

    commands = blocks_under("installing.md", "Compose")[1].text
    assert bash(commands.replace("docker compose -f config/compose.yaml exec n1", shlex.join(first.inside()))).endswith("hello")
    assert bash("curl -sf http://n2:4871/v1/keys/greeting", *first.enter) == "hello"

    first.node.kill()
    assert bash("kahuna-cli -c 127.0.0.1:4870,127.0.0.1:4872 --timeout 60s --raw get greeting").strip() == "hello"
    wait_until("two are healthy", lambda: [service.is_healthy() for service in services] == [False, True, True])
    wait_until("the balancer avoids the dead node", lambda: all(ask_redis("EXISTS", "session") == ":1" for _ in range(6)))

    # So far, the names were only in /etc/hosts. The balancer now starts without any, and finds a node after its address has changed.
    balancer.node.kill()
    Path("no-names").write_text("")
    balancer.enter = tuple(word.replace("--bind names", "--bind no-names") for word in balancer.enter)
    dns.addresses, dns.asked = {"n2": first.address}, set()
    balancer.start_balancer()
    wait_until("the balancer asks for the names", lambda: "n2" in dns.asked)
    assert ask_redis("EXISTS", "session") == ""
    dns.addresses = {"n2": second.address}
    wait_until("the balancer follows the name", lambda: ask_redis("EXISTS", "session") == ":1")

    second.node.kill()
    wait_until("a node without a quorum is unhealthy", lambda: not third.is_healthy())
    first.start()
    first.node.says(" ready on ")
    wait_until("the restarted node is healthy", first.is_healthy)
    assert bash("curl -sf http://127.0.0.1:4871/v1/keys/greeting") == "hello"


if __name__ == "__main__":
    use_programs()
    isolate()
    with sites():
        main()
