"""Valkey and ZooKeeper, as three nodes on loopback that sync each write on two of them. The load goes to the leader."""

from __future__ import annotations

import os
import shutil
import socket
from pathlib import Path

from clusters import Cluster, Result, peer_batch, peer_load, require_free_ports, run

VALKEY = os.environ.get("VALKEY", "valkey-server")
JARS = Path("/usr/share/java")


def ask(port: int, question: bytes) -> bytes:
    try:
        with socket.create_connection(("127.0.0.1", port), 5) as connection:
            connection.sendall(question)
            return connection.makefile("rb").read()
    except OSError:
        return b""


class Store(Cluster):
    tool = told = ""  # the program of tests/measurements/peers, and its options
    batch_connections = 256

    @staticmethod
    def version() -> str:
        """Such as "Valkey 9.1.0". It is empty if the store is not installed."""
        raise NotImplementedError

    def load(self, told: str, clients: int, connections: int, seconds: int) -> Result:
        told = f"{told} {self.told} --pids {self.pids()}"
        return peer_load(f"{self.build}/{self.tool}", self.endpoints, told, clients, connections, seconds)

    def fill(self, keys: int) -> None:
        peer_batch(f"{self.build}/{self.tool}", self.endpoints, "--op load", keys, self.batch_connections)

    def age(self, sets: int) -> None:
        peer_batch(f"{self.build}/{self.tool}", self.endpoints, "--op put", sets, self.batch_connections)


class Valkey(Store):
    """WAIT 1 follows each SET. A replica syncs before it acknowledges, although Valkey does not promise that."""

    tool, told = "respload", "--wait 1"
    batch_connections = 1
    ports = (23880, 23881, 23882)

    def start(self) -> None:
        require_free_ports(self.ports)
        for i, port in enumerate(self.ports):
            os.makedirs(folder := f"{self.directory}/n{i}", exist_ok=True)
            self.spawn(i + 1, [VALKEY, "--bind", "127.0.0.1", "--port", port, "--dir", folder, "--appendonly", "yes",
                               "--appendfsync", "always", "--save", "", "--repl-timeout", 1200, "--repl-diskless-sync-delay", 0,
                               *(["--replicaof", "127.0.0.1", self.ports[0]] if i else [])])
        self.endpoints = f"127.0.0.1:{self.ports[0]}"

    def is_serving(self) -> bool:
        return ask(self.ports[0], b"INFO replication\r\nQUIT\r\n").count(b"state=online") == 2

    @staticmethod
    def version() -> str:
        if not shutil.which(VALKEY):
            return ""
        name, _, version = run([VALKEY, "--version"]).stdout.split()[:3]
        return f"{name} {version[2:]}"


class ZooKeeper(Store):
    tool = "zkload"
    ports = (23851, 23852, 23853)

    def start(self) -> None:
        require_free_ports([port + offset for port in self.ports for offset in (0, 10, 20)])
        names = ("zookeeper", "zookeeper-jute", "slf4j-api", "slf4j-simple", "metrics-core", "snappy-java", "commons-io", "netty-*[a-z]")
        path = ":".join(str(jar) for name in names for jar in JARS.glob(f"{name}.jar"))
        members = "".join(f"server.{i}=127.0.0.1:{port + 10}:{port + 20}\n" for i, port in enumerate(self.ports, 1))
        for i, port in enumerate(self.ports, 1):
            (folder := Path(self.directory, f"n{i}")).mkdir()
            (folder / "myid").write_text(f"{i}\n")
            # The long limits only let followers and sessions outlast a suspension.
            (folder / "zoo.cfg").write_text(
                f"tickTime=2000\ninitLimit=30\nsyncLimit=3600\nmaxSessionTimeout=36000000\ndataDir={folder}\nclientPort={port}\n"
                f"clientPortAddress=127.0.0.1\nmaxClientCnxns=0\nforceSync=yes\nadmin.enableServer=false\n{members}")
            self.spawn(i, ["java", "-Xms768m", "-Xmx768m", "-XX:+UseParallelGC", "-XX:+AlwaysPreTouch", "-XX:-UsePerfData",
                           "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                           "-cp", path, "org.apache.zookeeper.server.quorum.QuorumPeerMain", folder / "zoo.cfg"])

    def is_serving(self) -> bool:
        states = {port: ask(port, b"srvr") for port in self.ports}
        self.endpoints = next((f"127.0.0.1:{port}" for port, state in states.items() if b"Mode: leader" in state), "")
        return bool(self.endpoints) and all(b"Mode: " in state for state in states.values())

    def fill(self, keys: int) -> None:
        """Also gives Java's compiler its time."""
        super().fill(keys)
        for operation in ("put", "get", "put", "get"):
            self.load(f"--op {operation}", 64, 64, 5)

    @staticmethod
    def version() -> str:
        jars = [*JARS.glob("zookeeper-[0-9]*.jar")]
        return f"ZooKeeper {jars[0].stem.partition('-')[2]}" if jars and shutil.which("java") else ""


def installed() -> dict[str, type[Store]]:
    """By their names with their versions."""
    stores: list[type[Store]] = [ZooKeeper, Valkey]
    return {name: store for store in stores if (name := store.version())}
