#!/usr/bin/env python3
"""Measures the traffic and time of anti-entropy repair in a leaderless keyspace; see "Kinds of
replication" in bench/README.md. Each of three nodes has its own network namespace, so this needs
root, `ip` and `nft`. Bytes are those of all packets between the nodes, as the kernel counts them.

  partition  one node is partitioned, both sides write, and the partition heals
  equal      a comparison of replicas that are already equal
"""
import argparse
import contextlib
import importlib
import os
import random
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import shards
import systems

sys.path.append(os.path.join(systems.ROOT, "tests", "process"))
os.environ.setdefault("OSTRAKA_BINARY", systems.OSTRAKA)
harness: Any = importlib.import_module("harness")
namespaces: Any = importlib.import_module("namespaces")
partition_test: Any = importlib.import_module("partition_test")

DATABASE = 18
KEY_BYTES, VALUE_BYTES = 16, 256
PATIENCE_SECONDS = 600
WATCHED_SECONDS = 20
ALONE = 2  # the node that is cut off


@dataclass
class Rig:
    network: Any
    nodes: list[Any]

    def metrics(self, name: str) -> list[float]:
        return [shards.metric(node.get("/metrics")[1], f"ostraka_leaderless_{name}")
                for node in self.nodes]

    def bytes_between_nodes(self) -> int:
        tables = (namespaces.run(*prefix, "nft", "list table ip traffic")
                  for prefix in self.network.prefixes)
        return sum(int(count) for table in tables for count in re.findall(r"bytes (\d+)", table))

    def wait_until_equal(self) -> float:
        """Seconds until each node has all that the others have now."""
        began = time.monotonic()

        def is_through() -> bool:
            asked_at = time.monotonic()
            return max(self.metrics("unrepaired_seconds")) < asked_at - began

        harness.wait_until(is_through, "each node has compared itself", PATIENCE_SECONDS)
        return time.monotonic() - began

    def client(self, node: int) -> Any:
        client = self.nodes[node].client()
        client.call("SELECT", DATABASE)
        return client


@contextlib.contextmanager
def filled(keys: int) -> Iterator[Rig]:
    network = namespaces.Network(3)
    for prefix in network.prefixes:
        namespaces.run(*prefix, "nft", "add table ip traffic; add chain ip traffic in { type "
                       "filter hook input priority 1; }; add rule ip traffic in ip saddr { "
                       + ", ".join(network.hosts) + " } counter")
    with partition_test.make_cluster(network) as cluster:
        cluster.start_all()
        first = cluster.wait_for_leader()
        create = [systems.OSTRAKA, "keyspace", "create", "carts", "--db", str(DATABASE),
                  "--replication", "leaderless", "--read", "1", "--write", "1", "--endpoint",
                  f"{first.host}:{first.http}"]
        harness.wait_until(  # refused while the members enter themselves
            lambda: subprocess.run(create, capture_output=True, check=False).returncode == 0,
            "the keyspace is made", PATIENCE_SECONDS)
        time.sleep(3)  # until each node has heard of it
        print(f"loading {keys:,} keys", flush=True)
        namespaces.run(systems.OSTRAKA, "bench", "--db", str(DATABASE), "--keys", str(keys),
                       "--load", "--pipeline", "8", "--redis",
                       ",".join(f"{node.host}:{node.redis}" for node in cluster.nodes))
        rig = Rig(network, cluster.nodes)
        rig.wait_until_equal()
        yield rig


def partition(args: argparse.Namespace) -> None:
    keys = args.keys or 10**6
    changed = [f"k{number:015}" for number in random.Random(1).sample(range(keys), keys // 100)]
    value = b"n" * VALUE_BYTES
    with filled(keys) as rig:
        for other in range(ALONE):
            rig.network.cut(other, ALONE)
            rig.network.cut(ALONE, other)
        began = time.monotonic()
        with rig.client(0) as many, rig.client(ALONE) as alone:
            for number, key in enumerate(changed):
                (alone if number % 2 else many).call("SET", key, value)
                time.sleep(max(0, began + args.seconds * number / len(changed) - time.monotonic()))
        before = rig.bytes_between_nodes()
        rig.network.heal()
        seconds = rig.wait_until_equal()
        sent = rig.bytes_between_nodes() - before
        for node in range(len(rig.nodes)):
            with rig.client(node) as client:  # with R = 1 a node reads its own copy alone
                if any(client.call("GET", key) != value for key in changed):
                    sys.exit(f"n{node + 1} lacks a write")
    differences = len(changed) * (KEY_BYTES + VALUE_BYTES)
    print(f"{len(changed):,} keys differed after {args.seconds:.0f} s: equal {seconds:.1f} s after "
          f"the healing, by {sent / 1e6:.1f} MB, {sent / differences:.2f} times their "
          f"{differences / 1e6:.2f} MB")


def equal(args: argparse.Namespace) -> None:
    with filled(args.keys or 10**7) as rig:
        def counts() -> list[float]:
            return [sum(rig.metrics("repair_rounds_total")),
                    sum(rig.metrics("repair_bytes_total")), rig.bytes_between_nodes()]

        before = counts()
        time.sleep(WATCHED_SECONDS)
        rounds, of_repair, of_all = (now - then for now, then in zip(counts(), before))
    print(f"{rounds:.0f} comparisons in {WATCHED_SECONDS} s: {of_repair / rounds:,.0f} bytes each; "
          f"{of_all / rounds:,.0f} with all else that the nodes sent")


FIGURES = {figure.__name__: figure for figure in (partition, equal)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("figure", choices=FIGURES)
    parser.add_argument("--keys", type=int, help="(partition 1000000, equal 10000000)")
    parser.add_argument("--seconds", type=float, default=300, help="of the partition (300)")
    args = parser.parse_args()
    namespaces.enter(network=True, tools=("ip", "nft"))
    FIGURES[args.figure](args)


if __name__ == "__main__":
    main()
