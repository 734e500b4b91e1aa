#!/usr/bin/env python3
"""The lines between the hosts of scripts/hosts.sh: tests/lines.py HOST...

Makes the interface lineN for the Nth host, and line254 for the backbone. Passes each IPv4 packet to the interface that
the last byte of its destination names, after the delays of both lines. Not every kernel has netem, and a chain of
programs for each line would take the processors from the nodes.
"""

import argparse
import fcntl
import heapq
import itertools
import os
import re
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
BACKBONE = 254
# A thin line drops packets that would wait longer than so many seconds.
QUEUE_MAX = 0.1
OUT, IN = 0, 1


class Line:
    """The line between a host and the backbone."""

    def __init__(self, number: int, word: str) -> None:
        found = re.fullmatch(r"(\d+)(?::([1-9]\d*)([km])bit)?", word)
        if not found:
            sys.exit(f"{word} is no host like 10 or 24:1mbit")
        self.delay = int(found[1]) / 1e3
        self.seconds_a_byte = 8 / int(found[2]) / {"k": 1e3, "m": 1e6}[found[3]] if found[2] else 0.0
        # For each direction, the time until which the line is busy.
        self.busy = [0.0, 0.0]
        self.file = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(self.file, TUNSETIFF, struct.pack("16sH22x", b"line%d" % number, IFF_TUN | IFF_NO_PI))

    def carry(self, direction: int, at: float, size: int) -> float | None:
        """Returns the time at which a packet reaches the other end, or None if it is dropped."""
        if self.seconds_a_byte:
            if self.busy[direction] > at + QUEUE_MAX:
                return None
            at = self.busy[direction] = max(at, self.busy[direction]) + size * self.seconds_a_byte
        return at + self.delay


def main(hosts: list[str]) -> None:
    if not 0 < len(hosts) < BACKBONE:
        sys.exit(f"there are addresses for 1 to {BACKBONE - 1} hosts")
    lines = {number: Line(number, word) for number, word in [*enumerate(hosts, 1), (BACKBONE, "0")]}
    by_file = {line.file: line for line in lines.values()}
    # The script sets the interfaces up after this line, and then answers.
    print("made", flush=True)
    sys.stdin.readline()
    poll = select.epoll()
    for file in by_file:
        poll.register(file, select.EPOLLIN)
    # Packets by the time of their next step, with their receiver, and True if they have still to enter its line.
    under_way: list[tuple[float, int, Line, bytes, bool]] = []
    order = itertools.count()
    while True:
        ready = poll.poll(max(0.0, under_way[0][0] - time.monotonic()) if under_way else -1)
        now = time.monotonic()
        for file, _ in ready:
            packet = os.read(file, 2048)
            to = lines.get(packet[19]) if packet[0] >> 4 == 4 else None
            if to and (at := by_file[file].carry(OUT, now, len(packet))):
                # A thin line must see packets in the order of their arrival.
                is_thin = to.seconds_a_byte > 0
                heapq.heappush(under_way, (at if is_thin else at + to.delay, next(order), to, packet, is_thin))
        while under_way and under_way[0][0] <= now:
            due, _, to, packet, enters = heapq.heappop(under_way)
            if not enters:
                os.write(to.file, packet)
            elif at := to.carry(IN, due, len(packet)):
                heapq.heappush(under_way, (at, next(order), to, packet, False))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("hosts", nargs="+", metavar="HOST", help="its delay, and perhaps its speed: 10 or 24:1mbit")
    main(parser.parse_args().hosts)
