#!/usr/bin/env python3
"""Times the search for ten keys by prefix in a small and a large database; see "Prefixes" in
bench/README.md. Needs an idle machine.

Exit codes: 0 done, 1 a reply is wrong or the large database takes over twice as long, 2 usage.
"""
import argparse
import socket
import statistics
import sys
import time

import shards
from commands import connect, encode, expect

FEW_KEYS = 1000
ROUNDS = 2000
RATIO_MAX = 2


def filled(connection: socket.socket, database: int, keys: int) -> socket.socket:
    connection.sendall(encode("SELECT", database))
    expect(connection, b"+OK\r\n")
    for first in range(0, keys, FEW_KEYS):
        pairs = (word for i in range(first, first + FEW_KEYS) for word in (f"k{i:09}", "v" * 256))
        connection.sendall(encode("MSET", *pairs))
        expect(connection, b"+OK\r\n")
    return connection


def search(connection: socket.socket, command: str, first: int) -> float:
    """Returns microseconds. One call must return all ten keys, and end the search."""
    prefix = f"k{first // 10:08}"
    found = encode(*(f"{prefix}{digit}" for digit in range(10)))
    request, reply = {
        "SCAN": (encode("SCAN", 0, "MATCH", f"{prefix}*", "COUNT", 100),
                 b"*2\r\n$1\r\n0\r\n" + found),
        "KEYS": (encode("KEYS", f"{prefix}*"), found),
        "OSTRAKA.RANGE": (encode("OSTRAKA.RANGE", f"[{prefix}", f"({prefix}:"),
                          b"*2\r\n$-1\r\n" + found)}[command]
    began = time.perf_counter()
    connection.sendall(request)
    expect(connection, reply)
    return (time.perf_counter() - began) * 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--thousands", type=shards.above_zero(int), default=1000,
                        help="of keys in the large database (1000)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    sizes, too_slow = (FEW_KEYS, args.thousands * FEW_KEYS), []
    with shards.cluster(args) as system:
        databases = [(filled(connect(system), i, keys), keys) for i, keys in enumerate(sizes)]
        for command in ("SCAN", "KEYS", "OSTRAKA.RANGE"):
            rounds = [[search(connection, command, keys * i // ROUNDS)
                       for connection, keys in databases] for i in range(ROUNDS)]
            small, large = (statistics.median(each[i] for each in rounds) for i in (0, 1))
            print(f"{command}: one call; {small:.0f} µs among {sizes[0]:,} keys, {large:.0f} µs "
                  f"among {sizes[1]:,}; ratio {large / small:.2f}", flush=True)
            if large > RATIO_MAX * small:
                too_slow.append(command)
    if too_slow:
        sys.exit(f"over {RATIO_MAX} times as long in the large database: {', '.join(too_slow)}")


if __name__ == "__main__":
    main()
