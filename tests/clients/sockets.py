"""Finds out which process has a socket on the loopback address, at a cost that does not grow with the sockets of the machine."""

from __future__ import annotations

import contextlib
import os
import socket
import struct

HOST = "127.0.0.1"
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, ANY = 4, 20, 1, 0xFFFFFFFF


def inode_of(port: int, peer_port: int) -> int:
    """Asks the kernel for one TCP socket, as sock_diag(7) describes. Returns 0 if it is closed.

    /proc/net/tcp has the answer too, but reading it takes seconds beside other tests.
    """
    address = socket.inet_aton(HOST)
    request = (struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, ANY) +
               struct.pack("!HH16s16s", port, peer_port, address, address) + struct.pack("=III", 0, ANY, ANY))
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0) + request)
        answer = kernel.recv(4096)
    return struct.unpack_from("=I", answer, 84)[0] if struct.unpack_from("=H", answer, 4)[0] == SOCK_DIAG_BY_FAMILY else 0


def files_of(process: int) -> set[str]:
    found = set()
    with contextlib.suppress(OSError):
        for descriptor in os.listdir(f"/proc/{process}/fd"):
            with contextlib.suppress(OSError):
                found.add(os.readlink(f"/proc/{process}/fd/{descriptor}"))
    return found
