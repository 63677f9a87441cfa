#!/usr/bin/env python3
"""Measures throughput against the number of nodes, each with the same CPU quota; see "Scale-out"
in bench/README.md. Needs root, the cgroup controller `cpu`, and an idle machine.

  sharded        a default keyspace with three replicas; any client at any node
  ostraka        the same, with Redis Cluster clients
  redis-cluster  Redis Cluster; each node runs a primary and two replicas of other primaries

Exit codes: 0 done, 1 a measurement is void or failed, 2 usage.
"""
import argparse
import collections
import contextlib
import itertools
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import counts
import picture
import reshape
import shards
import systems
from shards import DATABASE, Report

TITLES = {"sharded": "Ostraka, any client at any node", "ostraka": "Ostraka, cluster clients",
          "redis-cluster": "Redis Cluster, cluster clients"}
LOADS = {"SET": 0, "GET": 1}  # with their --read-ratio
CGROUPS = pathlib.Path("/sys/fs/cgroup")
COPIES = 3
SATURATED_SHARE = 0.85  # of the quota, on average
PROGRAM_LIMIT = 0.8     # of a core: above it, the client is the bottleneck
QUICK = dict(seconds=1, rounds=1, nodes=[3, 4], keys_per_node=1000)
Drawing: Callable[[], Any] = picture.Drawing
RedisCluster: Any = systems.RedisCluster


class Quota:
    """A cgroup of version 1 or 2 that stands for one machine."""

    def __init__(self, name: str, args: argparse.Namespace) -> None:
        self.is_v1 = (CGROUPS / "cpu/cpu.cfs_quota_us").exists()
        self.parent = CGROUPS / "cpu" if self.is_v1 else CGROUPS
        self.folder = self.parent / f"ostraka-bench-{os.getpid()}-{name}"
        self.period = args.period_ms * 1000
        self.quota = round(self.period * args.quota)

    def __enter__(self) -> "Quota":
        self.folder.mkdir()
        return self

    def __exit__(self, *_: object) -> None:
        for pid in (self.folder / "cgroup.procs").read_text().split():
            with contextlib.suppress(ProcessLookupError):
                (self.parent / "cgroup.procs").write_text(pid)
        self.folder.rmdir()

    def limit(self, pids: list[int]) -> None:
        if self.is_v1:
            (self.folder / "cpu.cfs_period_us").write_text(str(self.period))
            (self.folder / "cpu.cfs_quota_us").write_text(str(self.quota))
        else:
            (self.folder / "cpu.max").write_text(f"{self.quota} {self.period}")
        for pid in pids:
            (self.folder / "cgroup.procs").write_text(str(pid))

    def count(self, name: str) -> int:
        lines = (self.folder / "cpu.stat").read_text().splitlines()
        return int(dict(line.split() for line in lines)[name])


class ReplicatedRedis(RedisCluster):  # type: ignore[misc]
    """Member i runs on node i % nodes. The first members are the primaries."""

    def __init__(self, folder: str, nodes: int) -> None:
        self.nodes, self.members = nodes, nodes * COPIES
        super().__init__(folder)
        self.add_flags("--repl-diskless-sync-delay", "0")

    def set_up(self) -> None:
        for i in range(self.nodes):
            first, end = (self.SLOTS * n // self.nodes for n in (i, i + 1))
            self.wait_for(i, f"CLUSTER ADDSLOTSRANGE {first} {end - 1}", "+OK\r\n+OK")
        for i in range(self.members):
            self.wait_for(i, f"CLUSTER MEET 127.0.0.1 {self.ports[0]} {self.bus[0]}", "+OK\r\n+OK")
        for i in range(self.members):
            self.wait_for(i, "CLUSTER INFO", "cluster_state:ok")
        for i in range(self.nodes, self.members):
            primary = self.ask((i + i // self.nodes) % self.nodes, "CLUSTER MYID").split()[1]
            self.wait_for(i, f"CLUSTER REPLICATE {primary}", "+OK\r\n+OK")
        for i in range(self.nodes):
            self.wait_for(i, "WAIT 2 1000", ":2")


def await_even_leaders(system: Any) -> None:
    for _ in range(systems.START_SECONDS):
        led = collections.Counter(shard["leader"] for shard in reshape.Operator(system).shards())
        if len(led) == len(system.ports) and len(set(led.values())) == 1:
            return
        time.sleep(1)
    sys.exit(f"VOID: the leaders are uneven: {dict(led)}")


class Cluster:
    """A filled cluster under its quotas. `clients` has, for each of its TITLES, the ports, the
    database and the flags of a load."""

    cgroup_ids = itertools.count()  # shared by all clusters, whose cgroups need distinct names

    def __init__(self, stack: contextlib.ExitStack, args: argparse.Namespace, nodes: int,
                 is_redis: bool) -> None:
        self.args, self.nodes, self.is_redis = args, nodes, is_redis
        self.keys = args.keys_per_node * nodes
        self.quotas = [stack.enter_context(Quota(str(next(self.cgroup_ids)), args))
                       for _ in range(nodes)]
        self.clients: dict[str, tuple[list[int], int, tuple[str, ...]]] = {}
        self.system: Any = self.start_redis(stack) if is_redis else self.start_ostraka(stack)
        shards.end(self.begin(next(iter(self.clients)), nodes, "--load"))
        for i, quota in enumerate(self.quotas):
            quota.limit([process.pid for process in self.system.processes[i::nodes]])

    def start_redis(self, stack: contextlib.ExitStack) -> Any:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir=self.args.data))
        system = ReplicatedRedis(os.path.join(folder, "nodes"), self.nodes)
        system.start()
        stack.callback(system.stop)
        self.clients["redis-cluster"] = (system.ports[:self.nodes], 0, ("--cluster",))
        return system

    def start_ostraka(self, stack: contextlib.ExitStack) -> Any:
        direct = shards.free_ports(self.nodes)

        def prepare(system: Any) -> None:
            for command, port in zip(system.commands, direct):
                command.extend(("--redis-cluster", f"{systems.KEYSPACE}=127.0.0.1:{port}"))

        system = stack.enter_context(shards.cluster(self.args, self.nodes, prepare))
        system.create_keyspace(DATABASE, 2 * self.nodes)
        await_even_leaders(system)
        self.clients["sharded"] = (system.ports, DATABASE, ())
        self.clients["ostraka"] = (direct, 0, ("--cluster",))
        return system

    def begin(self, name: str, nodes: int, *flags: object) -> subprocess.Popen[str]:
        """One program with the clients of that many nodes."""
        ports, database, routing = self.clients[name]
        clients = self.args.clients_per_node * nodes
        return shards.begin(ports, database, "--clients", clients, *routing, *flags, keys=self.keys)

    def begin_load(self, name: str, load: str) -> list[subprocess.Popen[str]]:
        """A larger cluster gets more client programs, because one would delay its own clients."""
        programs = self.nodes // min(self.args.nodes)
        nodes_per_program = [(self.nodes + i) // programs for i in range(programs)]
        return [self.begin(name, nodes, "--seed", seed, "--duration", self.args.seconds,
                           "--read-ratio", LOADS[load])
                for seed, nodes in enumerate(nodes_per_program, 1)]

    def totals(self) -> dict[str, float]:
        own = ({"cpu_us": sum(self.system.cpu_seconds()) * 1e6} if self.is_redis
               else counts.totals(self.system))
        return {**own, **{name: sum(quota.count(name) for quota in self.quotas)
                          for name in ("nr_periods", "nr_throttled")}}

    def leaders(self) -> set[object]:
        if self.is_redis:
            return {i for i in range(self.system.members)
                    if "role:master" in self.system.ask(i, "INFO replication")}
        return {(shard["id"], shard["leader"]) for shard in reshape.Operator(self.system).shards()}

    def measure(self, name: str, load: str, neighbours: list["Cluster"]) -> Report:
        """The neighbours get the same load meanwhile."""
        leaders, before = self.leaders(), self.totals()
        own = self.begin_load(name, load)
        others = [each for cluster in neighbours for each in cluster.begin_load(name, load)]
        reports = [shards.end(each, finds_all=True) for each in own + others][:len(own)]
        used = {field: value - before[field] for field, value in self.totals().items()}
        quota_us = reports[0]["seconds"] * 1e6 * self.args.quota * self.nodes
        operations = sum(report["operations"] for report in reports)
        return {"system": name, "load": load, "nodes": self.nodes,
                "rate": sum(report["throughput"] for report in reports),
                "quota_used": used["cpu_us"] / quota_us,
                "new_leaders": len(self.leaders() - leaders),
                "throttled": used["nr_throttled"] / max(used["nr_periods"], 1),
                "client_cores": sum(report["throughput"] * report["client_cpu_us_per_op"]
                                    for report in reports) / 1e6,
                **{field: used[field] / operations
                   for field in ("cpu_us", "entries", "packets") if field in used}}


def measure(args: argparse.Namespace, is_redis: bool) -> Iterator[Report]:
    """All sizes run at the same time and take turns, because the machine's speed drifts. A node
    is slower when more processes share its core's caches, so further clusters of the smallest size
    keep the number of busy nodes equal."""
    def count_neighbours(nodes: int) -> int:
        return int(max(args.nodes) - nodes) // int(min(args.nodes))

    with contextlib.ExitStack() as stack:
        clusters = [Cluster(stack, args, nodes, is_redis) for nodes in args.nodes]
        neighbours = [Cluster(stack, args, min(args.nodes), is_redis)
                      for _ in range(count_neighbours(min(args.nodes)))]
        for number in range(args.rounds):
            print(f"round {number + 1} of {args.rounds}", file=sys.stderr, flush=True)
            for name in (name for name in clusters[0].clients if name in args.systems):
                for load in LOADS:
                    for cluster in clusters:
                        yield cluster.measure(name, load,
                                              neighbours[:count_neighbours(cluster.nodes)])


def summarize(rows: list[Report]) -> list[Report]:
    """The medians of the rounds. A ratio is that to the smallest cluster in the same round."""
    groups: dict[tuple[str, str, int], list[Report]] = collections.defaultdict(list)
    for row in rows:
        groups[row["load"], row["system"], row["nodes"]].append(row)
    summary = []
    for (load, name, _), rounds in sorted(groups.items()):
        smallest = groups[min(key for key in groups if key[:2] == (load, name))]
        ratios = [row["rate"] / base["rate"] for row, base in zip(rounds, smallest)]
        medians = {field: statistics.median(row[field] for row in rounds)
                   for field, value in rounds[0].items() if isinstance(value, float)}
        summary.append({**rounds[0], **medians, "ratios": ratios,
                        "new_leaders": sum(row["new_leaders"] for row in rounds)})
    return summary


def table(summary: list[Report]) -> str:
    def optional(row: Report, field: str) -> str:
        return f"{row[field]:.2f}" if field in row else ""

    lines = ["| Load | System | Nodes | Rate | Against the smallest | CPU µs | Quota used | "
             "Periods throttled | Entries | Packets | New leaders |", "|---|---|" + "--:|" * 9]
    for row in summary:
        ratios = row["ratios"]
        lines.append(
            f"| `{row['load']}` | {TITLES[row['system']]} | {row['nodes']} | {row['rate']:,.0f} | "
            f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) | "
            f"{row['cpu_us']:.0f} | {row['quota_used']:.0%} | {row['throttled']:.0%} | "
            f"{optional(row, 'entries')} | {optional(row, 'packets')} | "
            f"{row['new_leaders']} |")
    return "\n".join(lines)


def void_reasons(summary: list[Report]) -> Iterator[str]:
    for row in summary:
        what = f"{row['load']}, {row['system']}, {row['nodes']} nodes"
        if row["quota_used"] < SATURATED_SHARE:
            yield f"{what}: the nodes used only {row['quota_used']:.0%} of their quotas"
        if row["client_cores"] > PROGRAM_LIMIT:
            yield f"{what}: the client used {row['client_cores']:.2f} cores"


def draw_load(drawing: Any, x: float, load: str, rows: list[Report]) -> None:
    """Both axes start at zero, so linear scaling is a straight line through the origin."""
    height, top = 220, drawing.y + 24
    left, right = x + picture.AXIS_WIDTH, x + picture.HALF - 56
    most_nodes, best = max(row["nodes"] for row in rows), max(row["rate"] for row in rows)

    def place(nodes: int, rate: float) -> tuple[float, float]:
        return left + (right - left) * nodes / most_nodes, top + height * (1 - rate / best)

    drawing.text(x, drawing.y, f"{load} per second", "ink head")
    for rate in (0, best / 2, best):
        drawing.add(f'<path class="line-rule" d="M{left} {place(0, rate)[1]:.1f}H{right}"/>')
        drawing.text(left - 6, place(0, rate)[1] + 4, f"{rate:,.0f}", "faint", "end")
    for nodes in sorted({row["nodes"] for row in rows}):
        drawing.text(place(nodes, 0)[0], top + height + 16, f"{nodes} nodes", "faint", "middle")
    label_y = 0.0  # the labels go from top to bottom, a line apart at least
    for last in sorted((row for row in rows if row["nodes"] == most_nodes),
                       key=lambda row: -float(row["rate"])):
        name = last["system"]
        line = [row for row in rows if row["system"] == name]
        points = [place(row["nodes"], row["rate"]) for row in line]
        for at, y in points:
            drawing.add(f'<circle class="{name}" cx="{at:.1f}" cy="{y:.1f}" r="3"/>')
        path = "L".join(f"{at:.1f},{y:.1f}" for at, y in points)
        drawing.add(f'<path class="line-{name}" d="M{path}"/>')
        label_y = max(points[-1][1] + 4, label_y + 14)
        drawing.text(right + 8, label_y, f"{statistics.median(last['ratios']):.1f} ×", name)


def chart(summary: list[Report], quota: float) -> str:
    drawing = Drawing()
    title = f"Throughput against nodes, with {quota:.0%} of a core for each node"
    drawing.text(picture.MARGIN, drawing.y + 8, title, "ink title")
    for i, name in enumerate(TITLES):
        drawing.text(picture.MARGIN + 260 * i, drawing.y + 32, f"● {TITLES[name]}", name)
    drawing.y += 64
    for i, load in enumerate(LOADS):
        draw_load(drawing, picture.MARGIN + i * (picture.HALF + picture.GAP), load,
                  [row for row in summary if row["load"] == load])
    drawing.y += 256
    return str(drawing.svg(title))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    whole, real = shards.above_zero(int), shards.above_zero(float)
    parser.add_argument("--systems", nargs="+", choices=TITLES, default=list(TITLES),
                        metavar="NAME", help="from the list above (all)")
    parser.add_argument("--nodes", type=whole, nargs="+", default=[3, 6, 9], metavar="N",
                        help="cluster sizes (3 6 9)")
    parser.add_argument("--quota", type=real, default=0.12, help="cores of each node (0.12)")
    parser.add_argument("--period-ms", type=whole, default=20,
                        help="the period over which a quota is enforced (20)")
    parser.add_argument("--clients-per-node", type=whole, default=24, help="(24)")
    parser.add_argument("--keys-per-node", type=whole, default=10_000, help="(10000)")
    parser.add_argument("--seconds", type=real, default=4, help="duration of each load (4)")
    parser.add_argument("--rounds", type=whole, default=3, help="(3)")
    parser.add_argument("--json", metavar="FILE", help="also write every round to this file")
    parser.add_argument("--svg", metavar="FILE", help="also draw a chart")
    shards.add_common_options(parser)
    if parser.parse_args().quick:
        parser.set_defaults(**QUICK)
    args = parser.parse_args()
    if min(args.nodes) < COPIES:
        parser.error(f"--nodes: three replicas need at least {COPIES} nodes")
    if max(args.nodes) * args.quota > len(os.sched_getaffinity(0)) - PROGRAM_LIMIT:
        parser.error("--nodes times --quota leaves too little CPU for the client")
    return args


def main() -> None:
    args = parse_arguments()
    systems.use_programs(args)
    try:
        with Quota("probe", args) as probe:
            probe.limit([])
    except OSError as error:
        sys.exit(f"cannot set a CPU quota, which needs root and the controller `cpu`: {error}")
    rows = [row for is_redis in sorted({name == "redis-cluster" for name in args.systems})
            for row in measure(args, is_redis)]
    summary = summarize(rows)
    print(table(summary))
    shards.write_json(args, rows)
    if args.svg:
        pathlib.Path(args.svg).write_text(chart(summary, args.quota), encoding="utf-8")
    if reasons := list(void_reasons(summary)):
        sys.exit("\n".join(f"VOID: {reason}" for reason in reasons))


if __name__ == "__main__":
    main()
