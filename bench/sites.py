#!/usr/bin/env python3
"""Measures a multi-leader keyspace of two sites; see "Multi-leader keyspaces" in
bench/README.md. Needs an idle machine.

The sites have three nodes and one node, and both run on this machine. Their link passes through TCP
proxies that delay each direction by half of the round trip.

  rate       SET by 64 clients, against a consensus keyspace of the same cluster, in turns. The link
             is cut, because the other site would share the cores
  lag        from sending a write until a read at the other site finds it, under load
  partition  from healing a partition until each site has the other's writes, under load
"""
import argparse
import contextlib
import socket
import sys
import time
from collections.abc import Callable
from typing import Any

import figure_flags
import reshape
import shards
import standby

CONSENSUS_DATABASE = shards.DATABASE + 1


class CutProxy(standby.DelayingProxy):
    """While it is cut, it resets its connections and accepts no others."""

    def __init__(self, port: int, delay: float) -> None:
        self.is_cut = False
        self.connections: set[socket.socket] = set()
        super().__init__(port, delay)

    def finish_request(self, request: Any, client_address: Any) -> None:
        self.connections.add(request)
        if not self.is_cut:
            super().finish_request(request, client_address)
        self.connections.discard(request)

    def set_cut(self, is_cut: bool) -> None:
        self.is_cut = is_cut
        for connection in list(self.connections) if is_cut else ():
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class Sites(contextlib.ExitStack):
    def __init__(self, args: argparse.Namespace) -> None:
        super().__init__()
        self.args = args
        self.systems: dict[str, Any] = {}
        self.proxies: list[CutProxy] = []

    def start(self) -> None:
        for name, nodes in (("a", 3), ("b", 1)):
            self.systems[name] = self.enter_context(shards.cluster(self.args, nodes))
        for name, other in (("a", "b"), ("b", "a")):
            proxies = [self.enter_context(CutProxy(port, self.args.round_trip_ms / 2e3))
                       for port in self.systems[other].ports]
            for proxy in proxies:
                self.callback(proxy.shutdown)
            self.proxies += proxies
            operator = reshape.Operator(self.systems[name])
            operator.order("keyspace", "create", "consensus", "--db", CONSENSUS_DATABASE,
                           "--shards", 1, *shards.NEVER_CUT)
            operator.order("site", "add", other,
                           ",".join(f"127.0.0.1:{proxy.server_address[1]}" for proxy in proxies))
            self.systems[name].create_keyspace(shards.DATABASE, 1, *shards.NEVER_CUT,
                                               "--replication", "multi-leader", "--sites", "a,b")
        time.sleep(1)  # until each node's clients may select it

    def set_cut(self, is_cut: bool) -> None:
        for proxy in self.proxies:
            proxy.set_cut(is_cut)

    def catch_up(self) -> None:
        mark = str(time.time_ns())
        with standby.Probe(self.systems["a"]) as a, standby.Probe(self.systems["b"]) as b:
            a.call(f"SET from_a {mark}")
            b.call(f"SET from_b {mark}")
            while not a.call("GET from_b") == b.call("GET from_a") == mark.encode():
                time.sleep(0.05)


def rate(args: argparse.Namespace, sites: Sites) -> None:
    sites.set_cut(True)
    system = sites.systems["a"]

    def load(database: int, size: int) -> Callable[[], shards.Report]:
        return lambda: shards.measure(system, lambda: [
            shards.begin(system.ports, database, "--duration", args.seconds, "--value-size", size)])

    for size in (16, 256):
        shards.in_turn(args, f"SET of {size} bytes", {"consensus": load(CONSENSUS_DATABASE, size),
                                                      "multi-leader": load(shards.DATABASE, size)})
    sites.set_cut(False)


def lag(args: argparse.Namespace, sites: Sites) -> None:
    standby.lag(args, standby.Pair(sites.systems["a"], sites.systems["b"], args.rate))


def partition(args: argparse.Namespace, sites: Sites) -> None:
    sites.set_cut(True)
    loads = [shards.begin(system.ports, shards.DATABASE, "--rate", args.rate // 2, "--duration",
                          args.partition_seconds) for system in sites.systems.values()]
    writes = sum(shards.end(load)["throughput"] for load in loads) * args.partition_seconds
    sites.set_cut(False)
    healed = time.monotonic()
    sites.catch_up()
    print(f"after a partition of {args.partition_seconds:g} s with {writes:,.0f} writes, the sites "
          f"converge in {time.monotonic() - healed:.1f} s")


FIGURES = {"lag": lag, "partition": partition, "rate": rate}


def main() -> None:
    parser = figure_flags.make_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="of rate; lag lasts as long (3)")
    parser.add_argument("--round-trip-ms", type=float, default=80, help="of the link (80)")
    parser.add_argument("--rate", type=int, default=5000,
                        help="SET/s of both sites together, during lag and partition (5000)")
    parser.add_argument("--partition-seconds", type=float, default=300, help="(300)")
    args = figure_flags.parse(parser, FIGURES)
    with Sites(args) as sites:
        sites.start()
        for name in args.figures:
            sites.catch_up()
            FIGURES[name](args, sites)
            sys.stdout.flush()


if __name__ == "__main__":
    main()
