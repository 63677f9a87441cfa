#!/usr/bin/env python3
"""Measures sharded keyspaces; see "Shards" in docs/benchmarks.md. The rows `reshape` and `growth`
of bench/compare also cover them. Needs an idle machine.

  hop      a forwarded command against one sent to the leader's --redis-cluster address
  host     one node against two on this machine
  hot      a zipfian load on one shard, before and after the cluster has split and spread it
  window   how long an acknowledged write takes to become visible at a follower, at 70 % load
  idle     the cost of 1,000 idle shards, and the startup time of a node with them
  busy     database 0 and a one-shard keyspace against database 0 of another build
"""
import argparse
import contextlib
import glob
import json
import os
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import commands
import reshape
import systems

Report = dict[str, Any]
Nodes: Callable[[str, int], Any] = systems.Ostraka
free_ports: Callable[[int], list[int]] = systems.free_ports
metric: Callable[[str, str], float] = systems.metric

DATABASE = 18
KEYS = 100_000
IDLE_SHARDS = 1000
NEVER_CUT = ("--split-ops", "0", "--split-bytes", "0")
LOADS = {"GET, 1 client": ("--clients", 1, "--read-ratio", 1),
         "GET, 64 clients": ("--read-ratio", 1), "SET, 1 client": ("--clients", 1),
         "SET, 64 clients": ()}


@contextlib.contextmanager
def cluster(args: argparse.Namespace, nodes: int = 3,
            prepare: Callable[[Any], None] = lambda _: None) -> Iterator[Any]:
    with tempfile.TemporaryDirectory(dir=args.data) as folder:
        system = Nodes(os.path.join(folder, "nodes"), nodes)
        prepare(system)
        system.start()
        try:
            yield system
        finally:
            system.stop()


def begin(ports: list[int], database: int, *flags: object) -> subprocess.Popen[str]:
    endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
    return subprocess.Popen([systems.OSTRAKA, "bench", "--redis", endpoints, "--db", str(database),
                             "--keys", str(KEYS), "--json", *map(str, flags)],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def end(load: subprocess.Popen[str]) -> Report:
    printed, complaint = load.communicate()
    if not printed:
        sys.exit(complaint)
    report: Report = json.loads(printed)
    if report["errors"]:
        sys.exit(f"a load had errors: {report['first_error']}")
    return report


def measure(system: Any, begin_loads: Callable[[], list[subprocess.Popen[str]]]) -> Report:
    before = sum(system.cpu_seconds())
    reports = [end(load) for load in begin_loads()]
    operations = sum(each["operations"] for each in reports)
    return {"rate": sum(each["throughput"] for each in reports),
            "p50_ms": statistics.mean(each["p50_ms"] for each in reports),
            "cpu_us": (sum(system.cpu_seconds()) - before) * 1e6 / operations}


def in_turn(args: argparse.Namespace, title: str, ways: dict[str, Callable[[], Report]]) -> None:
    """Ratios are those within a round: the machine's speed drifts between them."""
    names = list(ways)
    rounds = []
    for number in range(args.rounds):
        first = number % len(names)
        rounds.append({name: ways[name]() for name in names[first:] + names[:first]})
    print(title)
    for name in names:
        rate, p50, cpu = (statistics.median(each[name][field] for each in rounds)
                          for field in ("rate", "p50_ms", "cpu_us"))
        ratios = [each[name]["rate"] / each[names[0]]["rate"] for each in rounds]
        waits = [each[name]["p50_ms"] / each[names[0]]["p50_ms"] for each in rounds]
        print(f"  {name}: {rate:,.0f}/s, p50 {p50:.2f} ms, {cpu:.1f} CPU-µs; rate against the "
              f"first {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}), "
              f"p50 {statistics.median(waits):.2f} ({min(waits):.2f} to {max(waits):.2f})")


def way(args: argparse.Namespace, system: Any, ports: list[int], database: int,
        *flags: object) -> Callable[[], Report]:
    """A load at each of the ports, side by side."""
    return lambda: measure(system, lambda: [
        begin([port], database, "--duration", args.seconds, *flags) for port in ports])


def one_shard(system: Any, *flags: str) -> int:
    """Creates and fills it; the index of the node that leads it."""
    system.create_keyspace(DATABASE, 1, *NEVER_CUT, *flags)
    time.sleep(1)  # until each node's clients may select it
    end(begin(system.ports, DATABASE, "--load", "--pipeline", 4))
    return int(reshape.Operator(system).shards()[0]["leader"][1:]) - 1


def hop(args: argparse.Namespace) -> None:
    direct = free_ports(3)

    def prepare(system: Any) -> None:
        for command, port in zip(system.commands, direct):
            command.extend(("--redis-cluster", f"{systems.KEYSPACE}=127.0.0.1:{port}"))

    with cluster(args, prepare=prepare) as system:
        leader = one_shard(system)
        for title, flags in LOADS.items():
            in_turn(args, title, {
                "forwarded": way(args, system, [system.ports[leader - 1]], DATABASE, *flags),
                "at the leader": way(args, system, [direct[leader]], 0, *flags)})


def host(args: argparse.Namespace) -> None:
    """Each node has a keyspace of one shard with one copy, and its own clients."""
    def side_by_side(system: Any, clients: int, reads: int) -> Callable[[], Report]:
        leaders = [int(shard["leader"][1:]) - 1 for shard in reshape.Operator(system).shards()]
        if len(set(leaders)) != len(system.ports):
            sys.exit(f"the nodes do not have a shard each: {leaders}")
        return lambda: measure(system, lambda: [
            begin([system.ports[node]], DATABASE + i, "--duration", args.seconds, "--clients",
                  clients, "--read-ratio", reads) for i, node in enumerate(leaders)])

    with cluster(args, 1) as one, cluster(args, 2) as two:
        for system in (one, two):
            operator = reshape.Operator(system)
            for i in range(len(system.ports)):
                operator.order("keyspace", "create", f"k{i}", "--db", DATABASE + i, "--partition",
                               "slots", "--shards", 1, "--replicas", 1, *NEVER_CUT)
                time.sleep(2)  # until the planner has heard of it
                end(begin(system.ports, DATABASE + i, "--load", "--pipeline", 4))
        for title, reads in (("SET", 0), ("GET", 1)):
            in_turn(args, title, {"one node, 64 clients": side_by_side(one, 64, reads),
                                  "two nodes, 64 each": side_by_side(two, 64, reads),
                                  "two nodes, 32 each": side_by_side(two, 32, reads)})


def hot(args: argparse.Namespace) -> None:
    with cluster(args) as system:
        operator = reshape.Operator(system)
        operator.order("keyspace", "create", "hot", "--db", DATABASE, "--partition", "range",
                       *NEVER_CUT)
        time.sleep(2)  # until each node has heard of it
        end(begin(system.ports, DATABASE, "--load", "--pipeline", 4))
        for when, seconds in (("before", 8), ("after", 40)):
            load = begin(system.ports, DATABASE, "--distribution", "zipfian", "--read-ratio", 0.9,
                         "--rate", 20_000, "--duration", seconds)
            time.sleep(seconds - 1)
            led = [node["operations"] for node in operator.ask("nodes")["nodes"]]
            shares = ", ".join(f"{100 * each / sum(led):.0f}" for each in sorted(led, reverse=True))
            p99 = statistics.median(each["p99_ms"] for each in end(load)["per_second"][-5:])
            print(f"{when}: {len(operator.shards())} shards, the nodes lead {shares} % of the "
                  f"load, p99 {p99:.1f} ms")
            operator.order("keyspace", "alter", "hot", "--split-ops", 5000)


def window(args: argparse.Namespace) -> None:
    def connect(port: int, *first: object) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", port), commands.PATIENCE_SECONDS)
        connection.sendall(commands.encode("SELECT", DATABASE) + commands.encode(*first))
        commands.expect(connection, b"+OK\r\n+OK\r\n")
        return connection

    with cluster(args) as system:
        leader = one_shard(system)
        capacity = end(begin(system.ports, DATABASE, "--duration", args.seconds))["throughput"]
        writer = connect(system.ports[leader], "SET", "window", "000000")
        reader = connect(system.ports[leader - 1], "READONLY", 60_000)
        load = begin(system.ports, DATABASE, "--rate", int(0.7 * capacity), "--pipeline", 16,
                     "--duration", args.seconds * args.rounds)
        missing_ms: list[float] = []
        while load.poll() is None:
            value = f"{len(missing_ms) + 1:06}"
            writer.sendall(commands.encode("SET", "window", value))
            commands.expect(writer, b"+OK\r\n")
            acknowledged = time.monotonic()
            while True:
                reader.sendall(commands.encode("GET", "window"))
                if value.encode() in reader.recv(256):
                    break
            missing_ms.append((time.monotonic() - acknowledged) * 1000)
        end(load)
        print(f"{len(missing_ms)} writes at {0.7 * capacity:,.0f} SET/s were read at a follower "
              f"after: p50 {statistics.median(missing_ms):.1f} ms, p99 "
              f"{statistics.quantiles(missing_ms, n=100)[-1]:.1f}, longest {max(missing_ms):.1f}")


def running_seconds(system: Any) -> list[float]:
    """Of each node, finer than the ticks of cpu_seconds()."""
    def of_thread(path: str) -> float:
        with open(path, encoding="ascii") as counters:
            return int(counters.read().split()[0]) / 1e9
    return [sum(map(of_thread, glob.glob(f"/proc/{process.pid}/task/*/schedstat")))
            for process in system.processes]


def idle(args: argparse.Namespace) -> None:
    def is_asleep(system: Any, copies: int) -> bool:
        pages = (systems.fetch(port, "/metrics") for port in system.http)
        return all(metric(page, "ostraka_shards_asleep") == copies for page in pages)

    for shards in (1, IDLE_SHARDS):
        with cluster(args) as system:
            system.create_keyspace(DATABASE, shards, *NEVER_CUT)
            reshape.Operator(system).wait(lambda: is_asleep(system, shards))
            seconds = args.seconds * args.rounds
            before = running_seconds(system)
            time.sleep(seconds)
            most = max(now - then for now, then in zip(running_seconds(system), before))
            memory = system.resident_mb()
            system.end(2, signal.SIGKILL)
            print(f"{shards} shards: the busiest node uses {100 * most / seconds:.2f} % of a core, "
                  f"the largest {memory:.0f} MB; a killed one answers "
                  f"{system.restart_seconds(2):.2f} s after its start")


def busy(args: argparse.Namespace) -> None:
    def prepare(system: Any) -> None:
        for command in system.commands:
            command[0] = args.against
            del command[-2:]  # --engine: the first release has one

    if args.against is None:
        sys.exit("busy needs --against PROGRAM")
    with cluster(args, prepare=prepare) as other, cluster(args) as home, cluster(args) as cut:
        ports = [[system.ports[system.leader()]] for system in (other, home)]
        for port in ports:
            end(begin(port, 0, "--load", "--pipeline", 4))
        ports.append([cut.ports[one_shard(cut)]])
        for title, flags in LOADS.items():
            in_turn(args, title, {"the other program": way(args, other, ports[0], 0, *flags),
                                  "database 0": way(args, home, ports[1], 0, *flags),
                                  "one shard": way(args, cut, ports[2], DATABASE, *flags)})


FIGURES = {figure.__name__: figure for figure in (hop, host, hot, window, idle, busy)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("figures", nargs="+", choices=FIGURES)
    parser.add_argument("--seconds", type=float, default=2, help="of each load (2)")
    parser.add_argument("--rounds", type=int, default=5, help="in which loads take turns (5)")
    parser.add_argument("--against", metavar="PROGRAM", help="an `ostraka` of another version")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    for name in args.figures:
        print(f"== {name}", flush=True)
        FIGURES[name](args)


if __name__ == "__main__":
    main()
