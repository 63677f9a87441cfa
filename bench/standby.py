#!/usr/bin/env python3
"""Measures a primary of three nodes with a standby; see "Standby clusters" in bench/README.md.
All figures together take about two minutes. Needs an idle machine.

Both clusters run on this machine. Their link passes through TCP proxies that delay each direction
by half of the round trip, without loss or a bandwidth limit. Clients connect directly. Capacity is
the rate of SET by 64 clients before the primary has a standby.

  lag         from sending a write until a read at the standby finds it, at half of the capacity
  switchover  the longest time without an acknowledged write, at half of the capacity, for a client
              that tries the other cluster after a refusal
  sync        SET in synchronous mode against asynchronous mode
"""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import queue
import socket
import socketserver
import statistics
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

import figure_flags
import reshape
import shards

PROBE_PAUSE = 0.005
PATIENCE_SECONDS = 60


class DelayingProxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, port: int, delay: float) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.delay = port, delay
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with socket.create_connection(("127.0.0.1", self.port)) as onward, \
                concurrent.futures.ThreadPoolExecutor(4) as pool:
            for source, target in ((request, onward), (onward, request)):
                target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                line: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
                pool.submit(self.receive, source, line)
                pool.submit(self.deliver, line, target)

    def receive(self, source: socket.socket, line: queue.SimpleQueue[tuple[float, bytes]]) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                line.put((time.monotonic() + self.delay, data))
        line.put((time.monotonic() + self.delay, b""))

    @staticmethod
    def deliver(line: queue.SimpleQueue[tuple[float, bytes]], target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            for due, data in iter(line.get, None):
                time.sleep(max(0, due - time.monotonic()))
                if not data:
                    break
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


class Probe(contextlib.ExitStack):
    """A connection for commands on one key whose replies have one line."""

    def __init__(self, system: Any) -> None:
        super().__init__()
        address = ("127.0.0.1", system.ports[0])
        self.socket = self.enter_context(socket.create_connection(address, PATIENCE_SECONDS))
        self.replies = self.enter_context(self.socket.makefile("rb"))
        if (reply := self.call(f"SELECT {shards.DATABASE}")) != b"+OK":
            sys.exit(f"SELECT: {reply!r}")

    def call(self, command: str) -> bytes:
        self.socket.sendall(command.encode() + b"\r\n")
        reply = self.replies.readline().rstrip()
        if reply.startswith(b"$") and reply != b"$-1":
            return self.replies.readline().rstrip()
        return reply


@dataclasses.dataclass
class Pair:
    primary: Any
    standby: Any
    rate: int  # half of the capacity

    def catch_up(self) -> None:
        mark = str(time.time_ns())
        operator = reshape.Operator(self.standby)
        operator.wait(lambda: operator.ask("standby")["state"] == "following")
        with Probe(self.primary) as writer, Probe(self.standby) as reader:
            writer.call(f"SET mark {mark}")
            operator.wait(lambda: reader.call("GET mark") == mark.encode())

    def begin_load(self, seconds: float) -> Any:
        return shards.begin(self.primary.ports, shards.DATABASE, "--rate", self.rate,
                            "--duration", seconds)


@contextlib.contextmanager
def paired(args: argparse.Namespace) -> Iterator[Pair]:
    with contextlib.ExitStack() as stack:
        def delayed(system: Any) -> str:
            proxies = [stack.enter_context(DelayingProxy(port, args.round_trip_ms / 2e3))
                       for port in system.ports]
            for proxy in proxies:
                stack.callback(proxy.shutdown)
            return ",".join(f"127.0.0.1:{proxy.server_address[1]}" for proxy in proxies)

        primary = stack.enter_context(shards.cluster(args))
        standby = stack.enter_context(shards.cluster(args, args.standby_nodes))
        primary.create_keyspace(shards.DATABASE, 1, *shards.NEVER_CUT)
        time.sleep(1)  # until each node's clients may select it
        capacity = shards.end(shards.begin(primary.ports, shards.DATABASE, "--duration",
                                           args.seconds))["throughput"]
        reshape.Operator(standby).order("standby", "follow", "--of", delayed(primary),
                                        "--advertise", delayed(standby))
        pair = Pair(primary, standby, max(1, int(capacity / 2)))
        pair.catch_up()
        yield pair


def lag(args: argparse.Namespace, pair: Pair) -> None:
    sent: list[float] = []
    lags: list[float] = []

    def write() -> None:
        with Probe(pair.primary) as writer:
            while load.poll() is None:
                sent.append(time.monotonic())
                if (reply := writer.call(f"SET probe {len(sent)}")) != b"+OK":
                    sys.exit(f"SET: {reply!r}")
                time.sleep(4 * PROBE_PAUSE)

    seconds = args.seconds * args.rounds
    load, deadline = pair.begin_load(seconds), time.monotonic() + seconds + PATIENCE_SECONDS
    with concurrent.futures.ThreadPoolExecutor() as pool, Probe(pair.standby) as reader:
        writing = pool.submit(write)
        # Leaving out the writes that are still under way would hide the longest lags.
        while not writing.done() or len(lags) < len(sent):
            if time.monotonic() > deadline:
                sys.exit(f"{len(lags)} of {len(sent)} writes arrived")
            if (reply := reader.call("GET probe")).isdigit():
                lags.extend((time.monotonic() - at) * 1e3 for at in sent[len(lags):int(reply)])
            time.sleep(PROBE_PAUSE)
        writing.result()
    report = shards.end(load)
    lags.sort()
    print(f"lag at {report['throughput']:,.0f} SET/s ({pair.rate:,} offered): "
          f"p50 {lags[len(lags) // 2]:.0f} ms, p99 {lags[len(lags) * 99 // 100]:.0f} ms, "
          f"maximum {lags[-1]:.0f} ms")


def pause_ms(pair: Pair) -> float:
    """Switches over. Returns the longest gap until the new primary has acknowledged a write."""
    with concurrent.futures.ThreadPoolExecutor() as pool, \
            Probe(pair.primary) as old, Probe(pair.standby) as new:
        switching = pool.submit(reshape.Operator(pair.standby).order, "standby", "switchover")
        acknowledged = [time.monotonic()]
        for probe in itertools.cycle((old, new)):
            while probe.call("SET switch 1") == b"+OK":
                acknowledged.append(time.monotonic())
                if probe is new:
                    switching.result()
                    return max(b - a for a, b in zip(acknowledged, acknowledged[1:])) * 1e3
                if switching.done():
                    switching.result()  # exits if the switchover was refused or cancelled
                time.sleep(PROBE_PAUSE)
            if time.monotonic() > acknowledged[-1] + PATIENCE_SECONDS:
                break
            time.sleep(PROBE_PAUSE)
    sys.exit("writes have not resumed")


def switchover(args: argparse.Namespace, pair: Pair) -> None:
    pauses = []
    # An even number, so that the cluster of three nodes is the primary again.
    for _ in range(args.rounds + args.rounds % 2):
        load = pair.begin_load(3600)
        try:
            time.sleep(args.seconds)
            pauses.append(pause_ms(pair))
        finally:
            load.kill()
            load.communicate()
        pair.primary, pair.standby = pair.standby, pair.primary
        pair.catch_up()
    print(f"pause of {len(pauses)} switchovers at {pair.rate:,} SET/s offered: "
          f"median {statistics.median(pauses):,.0f} ms, maximum {max(pauses):,.0f} ms")


def sync(args: argparse.Namespace, pair: Pair) -> None:
    operator = reshape.Operator(pair.primary)
    for mode in ("sync", "async"):
        operator.order("standby", "mode", mode)
        operator.wait(lambda: operator.ask("standby")["mode"] == mode)
        for clients in (1, 64):
            report = shards.end(shards.begin(pair.primary.ports, shards.DATABASE, "--clients",
                                             clients, "--duration", args.seconds * args.rounds / 2))
            print(f"{mode}, SET by {clients}: {report['throughput']:,.0f}/s, "
                  f"p50 {report['p50_ms']:.1f} ms, p99 {report['p99_ms']:.1f} ms")


FIGURES = {"lag": lag, "switchover": switchover, "sync": sync}


def main() -> None:
    parser = figure_flags.make_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=6,
                        help="of switchover; lag and each mode of sync last as long as all (6)")
    parser.add_argument("--round-trip-ms", type=float, default=80, help="of the link (80)")
    parser.add_argument("--standby-nodes", type=int, default=1, help="(1)")
    args = figure_flags.parse(parser, FIGURES)
    with paired(args) as pair:
        print(f"round trip of {args.round_trip_ms:g} ms, standby nodes: {args.standby_nodes}")
        for name in args.figures:
            pair.catch_up()
            FIGURES[name](args, pair)
            sys.stdout.flush()


if __name__ == "__main__":
    main()
