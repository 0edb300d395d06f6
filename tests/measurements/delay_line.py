"""Carries IPv4 packets between TUN devices, each after the same delay. network.py starts it, and it ends when its standard input does.

    delay_line.py SECONDS ADDRESS=DESCRIPTOR…

The kernel's netem would take less CPU time, but many virtual machines have kernels without it.
"""

from __future__ import annotations

import os
import select
import socket
import sys
from collections import deque
from time import monotonic

STANDARD_INPUT = 0


def carry(delay_s: float, devices: dict[bytes, int]) -> None:
    under_way: deque[tuple[float, int, bytes]] = deque()  # when each packet is due, and at which device
    watched = [STANDARD_INPUT, *devices.values()]
    while True:
        # Only select() takes a timeout that is finer than a millisecond.
        readable = select.select(watched, [], [], max(under_way[0][0] - monotonic(), 0) if under_way else None)[0]
        if STANDARD_INPUT in readable:
            return
        for source in readable:
            try:
                while True:
                    packet = os.read(source, 65536)
                    if packet[0] >> 4 == 4 and (target := devices.get(packet[16:20])):
                        under_way.append((monotonic() + delay_s, target, packet))
            except BlockingIOError:
                pass
        now = monotonic()
        while under_way and under_way[0][0] <= now:
            _, target, packet = under_way.popleft()
            os.write(target, packet)


def main() -> None:
    # A packet that waits for a core takes longer than it should.
    os.nice(-10)
    pairs = (argument.split("=") for argument in sys.argv[2:])
    carry(float(sys.argv[1]), {socket.inet_aton(address): int(descriptor) for address, descriptor in pairs})


if __name__ == "__main__":
    main()
