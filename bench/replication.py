#!/usr/bin/env python3
"""Compares the kinds of replication on the same nodes, and the other systems that are installed;
see "Kinds of replication" in bench/README.md. Needs an idle machine. repair.py measures repair.

  many   SET of 64 clients
  one    SET of one client
  kill   the longest time without an acknowledged write when a node is killed under load
"""
import argparse
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import reshape
import shards
import systems
from shards import Report

ONE_SHARD = ("--partition", "slots", "--shards", "1")
LEADERLESS = ("--replication", "leaderless")
PRIMARY_BACKUP = ("--replication", "primary-backup", *ONE_SHARD)
KEYSPACES = {
    "consensus": (),  # two shards for each node
    "consensus-one-shard": (*ONE_SHARD, *shards.NEVER_CUT),
    "leaderless-1-1": (*LEADERLESS, "--read", "1", "--write", "1"),
    "leaderless-2-2": (*LEADERLESS, "--read", "2", "--write", "2"),
    "protection": (*PRIMARY_BACKUP, "--mode", "protection"),
    "performance": (*PRIMARY_BACKUP, "--mode", "performance"),
    "chain": ("--replication", "chain", *ONE_SHARD),
}
LOAD_SECONDS_OF_KILL = {"etcd": 9, "zookeeper": 9}  # they take longer to go on
KEYS_OF_KILL = 10**7  # each kill writes new ones, above those of the kill before


@dataclass
class Subject:
    """A keyspace, or a peer."""
    name: str
    system: Any
    database: int = 0

    def leader(self) -> int | None:
        if self.name not in KEYSPACES:
            return int(self.system.leader())
        leaders = [shard["leader"] for shard in reshape.Operator(self.system).shards()
                   if shard["keyspace"] == self.name]
        return int(leaders[0][1:]) - 1 if leaders else None

    def begin(self, nodes: list[int], clients: int, *flags: object) -> subprocess.Popen[str]:
        endpoints = ",".join(f"127.0.0.1:{self.system.ports[node]}" for node in nodes)
        connections, in_flight = self.system.shape(clients, clients)
        if connections < len(nodes) <= clients:  # else a node would have no client
            connections, in_flight = len(nodes), clients // len(nodes)
        return subprocess.Popen(
            [systems.CLIENT, "bench", self.system.flag, endpoints, "--clients", str(connections),
             "--pipeline", str(in_flight), "--json", *map(str, flags),
             *(("--db", str(self.database)) if self.database else ())],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def all_nodes(self) -> list[int]:
        return list(range(len(self.system.ports)))

    def best_nodes(self) -> list[int]:
        """The leader, where there is one: no hop is paid that a client could save."""
        leader = self.leader()
        return self.all_nodes() if leader is None or self.name == "consensus" else [leader]


@contextlib.contextmanager
def subjects(args: argparse.Namespace, names: list[str]) -> Iterator[list[Subject]]:
    with contextlib.ExitStack() as stack:
        nodes = stack.enter_context(shards.cluster(args))
        chosen = [Subject(name, nodes, shards.DATABASE + i) for i, name in enumerate(names)]
        for subject in chosen:
            reshape.Operator(nodes).order("keyspace", "create", subject.name, "--db",
                                          subject.database, *KEYSPACES[subject.name])
        time.sleep(3)  # until each node has heard of them
        for name in args.peers:
            kind: Any = systems.PEERS[name]
            if shutil.which(kind.program) is None:
                print(f"skipped: {name} is not installed (scripts/install-deps --bench)")
                continue
            folder = stack.enter_context(tempfile.TemporaryDirectory(dir=args.data))
            peer = kind(os.path.join(folder, name))
            peer.start()
            stack.callback(peer.stop)
            chosen.append(Subject(name, peer))
        yield chosen


def spread(values: list[float], digits: int = 2) -> str:
    return (f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to "
            f"{max(values):.{digits}f})")


def set_once(args: argparse.Namespace, subject: Subject, clients: int, all_nodes: bool) -> Report:
    nodes = subject.all_nodes() if all_nodes else subject.best_nodes()
    before = sum(subject.system.cpu_seconds())
    report = shards.end(subject.begin(nodes[:clients], clients, "--keys", shards.KEYS,
                                      "--duration", args.seconds))
    used = sum(subject.system.cpu_seconds()) - before
    return {**report, "cpu_us": used * 1e6 / report["operations"]}


def sets_in_turn(args: argparse.Namespace, chosen: list[Subject], clients: int,
                 all_nodes: bool) -> None:
    """Ratios are those within a round: the machine's speed drifts between them."""
    reports: list[list[Report]] = [[] for _ in chosen]
    for number in range(args.rounds):
        for step in range(len(chosen)):
            i = (number + step) % len(chosen)
            reports[i].append(set_once(args, chosen[i], clients, all_nodes))
    print(f"{clients} at {'all nodes' if all_nodes else 'the leader, where there is one'}")
    for subject, own in zip(chosen, reports):
        rate, p50, p99, cpu = (statistics.median(each[field] for each in own)
                               for field in ("throughput", "p50_ms", "p99_ms", "cpu_us"))
        print(f"  {subject.name}: {rate:,.0f}/s, p50 {p50:.2f} ms, p99 {p99:.2f} ms, {cpu:.0f} "
              "CPU-µs")
        for other, theirs in zip(chosen, reports):
            if other.name.startswith("consensus") and other is not subject:
                rates, p99s = ([each[field] / base[field] for each, base in zip(own, theirs)]
                               for field in ("throughput", "p99_ms"))
                print(f"    against {other.name}: rate {spread(rates)}, p99 {spread(p99s)}")


def many(args: argparse.Namespace) -> None:
    names = ["consensus", "consensus-one-shard", "leaderless-1-1", "leaderless-2-2", "protection",
             "performance", "chain"]
    with subjects(args, names) as chosen:
        for subject in chosen:
            shards.end(subject.begin(subject.best_nodes(), 256, "--keys", shards.KEYS, "--load"))
        sets_in_turn(args, chosen, 64, all_nodes=True)


def one(args: argparse.Namespace) -> None:
    names = ["consensus-one-shard", "performance", "protection", "chain", "leaderless-1-1",
             "leaderless-2-2"]
    with subjects(args, names) as chosen:
        sets_in_turn(args, chosen, 1, all_nodes=False)


def kill_once(subject: Subject, number: int) -> Report:
    """The leader, where there is one; the clients are at the other nodes."""
    leader = subject.leader()
    victim = number % len(subject.system.ports) if leader is None else leader
    seconds = LOAD_SECONDS_OF_KILL.get(subject.name, 4)
    load = subject.begin([node for node in subject.all_nodes() if node != victim], 64, "--keys",
                         (number + 1) * KEYS_OF_KILL, "--duration", seconds, "--check-writes")
    time.sleep(1.5)
    subject.system.end(victim)
    printed, complaint = load.communicate()
    if not printed:
        sys.exit(complaint)
    subject.system.restart(victim)
    time.sleep(3)  # it catches up
    report: Report = json.loads(printed)
    return report


def kill(args: argparse.Namespace) -> None:
    with subjects(args, ["leaderless-2-2", "consensus-one-shard"]) as chosen:
        for subject in (each for each in chosen if each.system.replicated):
            reports = [kill_once(subject, number) for number in range(args.kills)]
            gaps = [each["longest_write_gap_ms"] for each in reports]
            errors, checked, lost = (sum(each[field] for each in reports)
                                     for field in ("errors", "checked", "lost"))
            print(f"  {subject.name}: {spread(gaps, 0)} ms without a write, {errors} errors; "
                  f"{lost} of {checked:,} acknowledged writes are lost", flush=True)


FIGURES = {figure.__name__: figure for figure in (many, one, kill)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("figures", nargs="+", choices=FIGURES)
    parser.add_argument("--peers", nargs="*", choices=systems.PEERS, default=list(systems.PEERS),
                        help="(all)")
    parser.add_argument("--seconds", type=float, default=2, help="of each load (2)")
    parser.add_argument("--rounds", type=int, default=7, help="in which loads take turns (7)")
    parser.add_argument("--kills", type=int, default=5, help="of each system (5)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    for name in args.figures:
        print(f"== {name}", flush=True)
        FIGURES[name](args)


if __name__ == "__main__":
    main()
