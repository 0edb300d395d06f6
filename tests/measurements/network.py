"""The network between the load and the nodes of a measurement: loopback, or network namespaces with a delay between them."""

from __future__ import annotations

import ctypes
import fcntl
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import time
from pathlib import Path

NODES = 3
LOAD = NODES + 1  # the host of this process, and of the loads that it starts
CLONE_NEWNET, TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x40000000, 0x400454CA, 0x0001, 0x1000


class Network:
    """All nodes share this machine's loopback. Nodes count from 1."""

    is_loopback = True

    def host(self, node: int) -> str:
        return "127.0.0.1"

    def prefix(self, node: int) -> list[str]:
        """The words before a command that runs on the node's host."""
        return []

    def describe(self) -> str:
        return "on loopback"


class DelayedNetwork(Network):
    """Three nodes and the load, each in a network namespace. Every packet between two of them passes delay_line.py.

    This process moves into the load's namespace for good. The namespaces have no names and no route to the machine's own networks. They
    end with their processes, and the delay line ends with this process.
    """

    is_loopback = False

    def __init__(self, delay_s: float) -> None:
        self._delay_s = delay_s
        self._namespaces: dict[int, int] = {}
        for program, package in (("ip", "iproute2"), ("nsenter", "util-linux")):
            if not shutil.which(program):
                sys.exit(f"--delay needs the program {program}; install the package {package}")
        try:
            devices = {self.host(number): self._enter_new_host(number) for number in range(1, LOAD + 1)}
        except OSError as refused:
            sys.exit(f"--delay needs network namespaces and /dev/net/tun, which were refused ({refused}); run the command as root")
        command = [sys.executable, str(Path(__file__).with_name("delay_line.py")), str(delay_s)]
        command += [f"{host}={device}" for host, device in devices.items()]
        self._line = subprocess.Popen(command, stdin=subprocess.PIPE, pass_fds=[*devices.values()], start_new_session=True)
        for device in devices.values():
            os.close(device)
        self.round_trip_s = statistics.median(self._time_round_trip() for _ in range(21))

    def host(self, node: int) -> str:
        return f"10.78.0.{node}"

    def prefix(self, node: int) -> list[str]:
        return ["nsenter", f"--net=/proc/{os.getpid()}/fd/{self._namespaces[node]}"]

    def describe(self) -> str:
        return f"with a delay of {self._delay_s * 1000:g} ms each way (an idle round trip took {self.round_trip_s * 1000:.2f} ms)"

    def _enter_new_host(self, number: int) -> int:
        """Returns the file descriptor of the host's only device."""
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
        self._namespaces[number] = os.open("/proc/self/ns/net", os.O_RDONLY)
        device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delayed", IFF_TUN | IFF_NO_PI))
        # Packets as large as those of loopback keep the delay line's work small, and the long queue loses none.
        commands = f"link set lo up\naddress add {self.host(number)}/24 dev delayed\nlink set delayed mtu 65000 txqueuelen 20000 up\n"
        subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
        return device

    def _time_round_trip(self) -> float:
        """Nothing listens on the first node's host yet, so its kernel refuses a connection after one round trip."""
        began = time.monotonic()
        try:
            socket.create_connection((self.host(1), 4970), timeout=10).close()
        except ConnectionRefusedError:
            pass
        except OSError as silent:
            sys.exit(f"no packet passes the delay line ({silent}); look for its error above")
        return time.monotonic() - began
