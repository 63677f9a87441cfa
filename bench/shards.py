#!/usr/bin/env python3
"""Measures sharded keyspaces; see "Shards" in bench/README.md. The rows `reshape` and `growth`
of bench/compare also cover them. Needs an idle machine.

  hop      a forwarded command against one sent to the leader's --redis-cluster address
  host     one node against two on this machine
  hot      a zipfian load on one shard, before and after the cluster has split and spread it
  window   how long an acknowledged write takes to become visible at a follower, at 70 % load
  idle     the cost of 1,000 idle shards, and the startup time of a node with them
  busy     database 0 and a one-shard keyspace against database 0 of another build
  cpu      the CPU time per SET with each of --shards, against one shard
  builds   SET in each of --shards, with this build against others
  reactors one node with --reactors event loops against one loop, with and without pipelines
  redis    SET and GET of three nodes against one Redis that syncs every write, by redis-benchmark

Exit codes: 0 done, 1 a measurement is void or failed, 2 usage.
"""
import argparse
import contextlib
import csv
import glob
import json
import os
import shutil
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
Redis: Callable[[str], Any] = systems.Redis
free_ports: Callable[[int], list[int]] = systems.free_ports
metric: Callable[[str, str], float] = systems.metric

DATABASE = systems.DATABASE
KEYS = 100_000
IDLE_SHARDS = 1000
NEVER_CUT = systems.NEVER_CUT
REACTOR_SHARDS = 8
QUIESCE_SECONDS = 3
# A client's cost is per system call, so it sends many small commands with each.
CHEAP_CLIENT = ("--clients", 8, "--pipeline", 128, "--value-size", 16)
REDIS_REQUESTS = 50_000  # for each of --seconds; redis-benchmark takes no duration
QUICK = dict(seconds=0.3, rounds=1, keys=5000, shards=[6], reactors=[2])
LOADS = {"GET, 1 client": ("--clients", 1, "--read-ratio", 1),
         "GET, 64 clients": ("--read-ratio", 1), "SET, 1 client": ("--clients", 1),
         "SET, 64 clients": ()}


@contextlib.contextmanager
def cluster(args: argparse.Namespace, nodes: int = 3,
            prepare: Callable[[Any], None] = lambda _: None,
            flags: tuple[str, ...] = ()) -> Iterator[Any]:
    with tempfile.TemporaryDirectory(dir=args.data) as folder:
        system = Nodes(os.path.join(folder, "nodes"), nodes)
        system.add_flags(*flags)
        prepare(system)
        system.start()
        try:
            yield system
        finally:
            system.stop()


def above_zero(kind: Callable[[str], Any]) -> Callable[[str], Any]:
    def number(text: str) -> Any:
        if not kind(text) > 0:
            raise argparse.ArgumentTypeError(f"'{text}' is not above zero")
        return kind(text)
    return number


def add_common_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--data", metavar="FOLDER",
                        help="on the disk that is to be measured (the temporary directory)")
    parser.add_argument("--quick", action="store_true",
                        help="small sizes, to see that everything works; no record")
    systems.add_program_options(parser)


def write_json(args: argparse.Namespace, rows: list[Report]) -> None:
    if args.json:
        with open(args.json, "w", encoding="utf-8") as file:
            json.dump({"arguments": vars(args), "rows": rows}, file, indent=1)


def begin(ports: list[int], database: int, *flags: object,
          keys: int = KEYS) -> subprocess.Popen[str]:
    endpoints = ",".join(f"127.0.0.1:{port}" for port in ports)
    return subprocess.Popen([systems.CLIENT, "bench", "--redis", endpoints, "--db", str(database),
                             "--keys", str(keys), "--json", *map(str, flags)],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def report_of(load: subprocess.Popen[str]) -> Report:
    """Waits for a load that may have had errors."""
    printed, complaint = load.communicate()
    if not printed:
        sys.exit(complaint)
    return {**json.loads(printed), "complaint": complaint}


def end(load: subprocess.Popen[str], finds_all: bool = False) -> Report:
    report = report_of(load)
    complaint = report.pop("complaint")
    if report["errors"]:
        sys.exit(f"a load had errors: {report['first_error']}")
    if load.returncode != 0:
        sys.exit(complaint)
    if finds_all and report["absent"]:
        sys.exit(f"VOID: {report['absent']} reads found nothing")
    return report


def measure(system: Any, begin_loads: Callable[[], list[subprocess.Popen[str]]],
            finds_all: bool = False) -> Report:
    before = sum(system.cpu_seconds())
    reports = [end(load, finds_all) for load in begin_loads()]
    operations = sum(each["operations"] for each in reports)
    return {"rate": sum(each["throughput"] for each in reports),
            "p50_ms": statistics.mean(each["p50_ms"] for each in reports),
            "client_us": statistics.mean(each["client_cpu_us_per_op"] for each in reports),
            "cpu_us": (sum(system.cpu_seconds()) - before) * 1e6 / operations}


def turn_lines(names: list[str], rounds: list[dict[str, Report]]) -> list[str]:
    """Ratios are those within a round: the machine's speed drifts between them."""
    def median(name: str, field: str) -> float:
        return float(statistics.median(each[name][field] for each in rounds))

    def against_first(name: str, field: str) -> str:
        ratios = [each[name][field] / each[names[0]][field] for each in rounds
                  if each[names[0]][field]]
        return (f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
                if ratios else "–")

    def client(name: str) -> str:
        is_known = "client_us" in rounds[0][name]
        return f" (client {median(name, 'client_us'):.1f})" if is_known else ""

    def busiest(name: str) -> str:
        is_known = "busiest" in rounds[0][name]
        return f"; busiest thread {median(name, 'busiest'):.0%}" if is_known else ""

    return [f"  {name}: {median(name, 'rate'):,.0f}/s, p50 {median(name, 'p50_ms'):.2f} ms, "
            f"{median(name, 'cpu_us'):.1f} CPU-µs{client(name)}; rate against the first "
            f"{against_first(name, 'rate')}, p50 {against_first(name, 'p50_ms')}, "
            f"CPU {against_first(name, 'cpu_us')}{busiest(name)}" for name in names]


def in_turn(args: argparse.Namespace, title: str, ways: dict[str, Callable[[], Report]]) -> None:
    print(title, flush=True)
    names = list(ways)
    rounds = []
    for number in range(args.rounds):
        print(f"  round {number + 1} of {args.rounds}", file=sys.stderr, flush=True)
        first = number % len(names)
        rounds.append({name: ways[name]() for name in names[first:] + names[:first]})
    print("\n".join(turn_lines(names, rounds)), flush=True)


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


def thread_seconds(pid: int) -> dict[str, float]:
    """The CPU time of each thread, finer than the ticks of cpu_seconds()."""
    def of_thread(path: str) -> float:
        with open(path, encoding="ascii") as counters:
            return int(counters.read().split()[0]) / 1e9
    return {path: of_thread(path) for path in glob.glob(f"/proc/{pid}/task/*/schedstat")}


def running_seconds(system: Any) -> list[float]:
    return [sum(thread_seconds(process.pid).values()) for process in system.processes]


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
            command[0] = args.against[-1]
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


def fill(args: argparse.Namespace, system: Any, shards: int, *flags: str) -> None:
    print(f"loading {args.keys:,} keys into {shards:,} shard(s)", file=sys.stderr, flush=True)
    system.create_keyspace(DATABASE, shards, *NEVER_CUT, *flags)
    end(begin(system.ports, DATABASE, "--load", "--pipeline", 4, keys=args.keys))


def spread_load(args: argparse.Namespace, system: Any, ports: list[int],
                *flags: object) -> Callable[[], Report]:
    """One load whose clients are spread over the ports."""
    return lambda: measure(system, lambda: [
        begin(ports, DATABASE, "--duration", args.seconds, *flags, keys=args.keys)], finds_all=True)


def cpu(args: argparse.Namespace) -> None:
    """With clients at all nodes, two of three commands are forwarded, whatever the shard count."""
    with contextlib.ExitStack() as stack:
        clusters = {count: stack.enter_context(cluster(args))
                    for count in sorted({1, *args.shards})}
        ways = {}
        for count, system in clusters.items():
            fill(args, system, count)
            ways[f"{count:,} shard(s)"] = spread_load(args, system, system.ports)
        leader = int(reshape.Operator(clusters[1]).shards()[0]["leader"][1:]) - 1
        ways["1 shard, clients at its leader"] = spread_load(args, clusters[1],
                                                             [clusters[1].ports[leader]])
        in_turn(args, "SET, 64 clients at all nodes", ways)


def builds(args: argparse.Namespace) -> None:
    def run_with(program: str) -> Callable[[Any], None]:
        def prepare(system: Any) -> None:
            for command in system.commands:
                command[0] = program
        return prepare

    def alone(system: Any) -> Callable[[], Report]:
        def load() -> Report:
            report = spread_load(args, system, system.ports)()
            time.sleep(QUIESCE_SECONDS)  # or its heartbeats would slow down the next build
            return report
        return load

    if args.against is None:
        sys.exit("builds needs --against PROGRAM")
    for count in args.shards:
        with contextlib.ExitStack() as stack:
            ways = {}
            for program in (*args.against, systems.OSTRAKA):
                system = stack.enter_context(cluster(args, prepare=run_with(program)))
                fill(args, system, count)
                ways[program] = alone(system)
            in_turn(args, f"SET in {count:,} shard(s), 64 clients at all nodes", ways)


def with_busiest_thread(node: Any, load: Callable[[], Report]) -> Callable[[], Report]:
    def run() -> Report:
        pid = node.processes[0].pid
        before, report = thread_seconds(pid), load()
        used = [now - before.get(thread, 0) for thread, now in thread_seconds(pid).items()]
        return {**report, "busiest": max(used) / sum(used)}
    return run


def reactors(args: argparse.Namespace) -> None:
    def compare(title: str, *flags: object) -> None:
        in_turn(args, title, {
            f"{count} reactor(s)": with_busiest_thread(node, spread_load(args, node, node.ports,
                                                                         *flags))
            for count, node in nodes.items()})

    with contextlib.ExitStack() as stack:
        nodes = {}
        for count in (1, *args.reactors):
            nodes[count] = stack.enter_context(cluster(args, 1, flags=("--reactors", str(count))))
            fill(args, nodes[count], max(REACTOR_SHARDS, *args.reactors))
            end(begin(nodes[count].ports, DATABASE, "--load", *CHEAP_CLIENT, keys=args.keys))
        for clients, flags in (("8 clients with 128 in flight each", CHEAP_CLIENT),
                               ("64 clients", ("--value-size", 16))):
            for title, reads in (("GET", 1), ("SET", 0)):
                compare(f"{title}, {clients}", "--read-ratio", reads, *flags)
        for node in nodes.values():
            reshape.Operator(node).order("keyspace", "alter", systems.KEYSPACE, "--pipeline-order",
                                         "per-key")
        compare("SET, 8 clients with 128 in flight each, pipeline order per-key", *CHEAP_CLIENT)


def read_csv(text: str) -> Report:
    row = next(csv.DictReader(line for line in text.splitlines() if line.startswith('"')))
    return {"rate": float(row["rps"]), "p50_ms": float(row["p50_latency_ms"])}


def redis_benchmark(args: argparse.Namespace, system: Any, database: int,
                    test: str, depth: int) -> Callable[[], Report]:
    def run() -> Report:
        requests, before = int(REDIS_REQUESTS * args.seconds), sum(system.cpu_seconds())
        words = ("-h", "127.0.0.1", "-p", system.ports[system.leader()], "--dbnum", database, "-t",
                 test, "-c", 64, "-d", 256, "-r", args.keys, "-n", requests, "-P", depth, "--csv")
        done = subprocess.run([systems.peer_program("redis-benchmark"), *map(str, words)],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:  # it stops at the first error reply
            sys.exit(f"redis-benchmark failed: {done.stderr}{done.stdout}")
        return {**read_csv(done.stdout),
                "cpu_us": (sum(system.cpu_seconds()) - before) * 1e6 / requests}
    return run


def redis(args: argparse.Namespace) -> None:
    for program in map(systems.peer_program, ("redis-server", "redis-benchmark")):
        if shutil.which(program) is None:
            sys.exit(f"{program} is not installed (scripts/install-deps --bench)")
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir=args.data))
        peer = Redis(os.path.join(folder, "redis"))
        peer.start()
        stack.callback(peer.stop)
        nodes = stack.enter_context(cluster(args))
        nodes.create_keyspace(DATABASE, 6)
        targets = {peer.version(): (peer, 0), "database 0, at its leader": (nodes, 0),
                   "6 shards, at one node": (nodes, DATABASE)}
        for system, database in targets.values():
            with commands.connect(system) as client:
                for first in range(0, args.keys, 1000):  # the keys that redis-benchmark draws
                    pairs = (word for n in range(first, min(first + 1000, args.keys))
                             for word in (f"key:{n:012}", "v" * 256))
                    client.sendall(commands.encode("SELECT", database) +
                                   commands.encode("MSET", *pairs))
                    commands.expect(client, b"+OK\r\n+OK\r\n")
        for test, depth in (("set", 1), ("get", 1), ("set", 16)):
            in_turn(args, f"{test.upper()}, 64 clients with {depth} in flight each", {
                name: redis_benchmark(args, system, database, test, depth)
                for name, (system, database) in targets.items()})


FIGURES = {figure.__name__: figure
           for figure in (hop, host, hot, window, idle, busy, cpu, builds, reactors, redis)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    count = above_zero(int)
    parser.add_argument("figures", nargs="+", choices=FIGURES)
    parser.add_argument("--seconds", type=above_zero(float), default=2, help="of each load (2)")
    parser.add_argument("--rounds", type=count, default=5, help="in which loads take turns (5)")
    parser.add_argument("--against", metavar="PROGRAM", action="append",
                        type=lambda path: os.path.abspath(path),
                        help="busy, builds: another build of `ostraka`; builds takes several")
    parser.add_argument("--keys", type=count, default=KEYS,
                        help=f"cpu, builds, reactors, redis: the number of keys ({KEYS})")
    parser.add_argument("--shards", type=count, nargs="+", default=[6, 64, 1024],
                        help="cpu, builds: the shard counts to measure (6 64 1024)")
    parser.add_argument("--reactors", type=count, nargs="+", default=[2, 4],
                        help="reactors: the numbers to compare with one (2 4)")
    add_common_options(parser)
    if parser.parse_args().quick:
        parser.set_defaults(**QUICK)
    args = parser.parse_args()
    if 1 in args.reactors:
        parser.error("--reactors must be at least 2")
    systems.use_programs(args)
    for name in args.figures:
        print(f"== {name}", flush=True)
        FIGURES[name](args)


if __name__ == "__main__":
    main()
