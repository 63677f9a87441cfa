#!/usr/bin/env python3
"""Reports throughput, latency, the consistency window, availability under faults and repair time,
for clusters of several sizes; see "All measures in one run" in bench/README.md. Needs an idle
machine.

Exit codes: 0 done, 1 a measurement is void or failed or a write was lost, 2 usage.
"""
import argparse
import contextlib
import sys
import time
from collections.abc import Iterator
from typing import Any

import reshape
import shards
import systems
from shards import DATABASE, Report

NODES_MIN = 4  # three replicas, and a node to repair them on
FAULT_SECONDS = 2
PERIOD_SECONDS = 6      # from one fault to the next
DEAD_AFTER_SECONDS = 5  # longer than a fault, so that only a lost node is replaced
WINDOW_KEYS = 100
LOADS: dict[str, tuple[object, ...]] = {
    "GET": ("--read-ratio", 1), "SET": (),
    "transactions": ("--command", "MSET a__key__ __value__ b__key__ __value__")}
QUICK = dict(clusters=[(4, 4)], keys=5000, seconds=0.5, faults=2)


@contextlib.contextmanager
def loaded(args: argparse.Namespace, nodes: int, count: int) -> Iterator[Any]:
    with shards.cluster(args, nodes, flags=("--dead-after", str(DEAD_AFTER_SECONDS))) as system:
        system.create_keyspace(DATABASE, count)
        shards.end(shards.begin(system.ports, DATABASE, "--load", "--pipeline", 4, keys=args.keys))
        yield system


def busiest(system: Any) -> int:
    """The index of the node that leads most shards."""
    nodes = reshape.Operator(system).ask("nodes")["nodes"]
    return int(max(nodes, key=lambda node: int(node["leads"]))["name"][1:]) - 1


def judge_faults(load: Report, faults: int) -> Report:
    """Exits unless every acknowledged write was read back."""
    if load["lost"] or load["unchecked"] or load["checked"] == 0:
        sys.exit(f"FAILED: {load['checked']} acknowledged writes were read back, {load['lost']} of "
                 f"them are lost, and {load['unchecked']} could not be read")
    outage = load["write_outage_ms"] / 1000
    return {"faults": faults, "seconds": load["seconds"], "outage_seconds": outage,
            "availability": 1 - outage / load["seconds"],
            "longest_outage_ms": load["longest_write_gap_ms"],
            "refused": load["errors"] + load["busy"], "checked": load["checked"]}


def under_faults(args: argparse.Namespace, system: Any) -> Report:
    """Kills and pauses the busiest node in turn, while clients at all nodes write new keys."""
    load = shards.begin(system.ports, DATABASE, "--check-writes", "--duration",
                        args.faults * PERIOD_SECONDS, keys=args.keys)
    began = time.monotonic()
    try:
        for number in range(args.faults):
            time.sleep(max(began + 1 + number * PERIOD_SECONDS - time.monotonic(), 0))
            victim = busiest(system)
            if number % 2 == 0:
                system.end(victim)
                time.sleep(FAULT_SECONDS)
                system.restart_seconds(victim)
            else:
                system.pause(victim, True)
                time.sleep(FAULT_SECONDS)
                system.pause(victim, False)
        if time.monotonic() > began + args.faults * PERIOD_SECONDS:
            sys.exit("VOID: the faults outlasted the load")
        return judge_faults(shards.report_of(load), args.faults)
    finally:
        load.kill()


def repair(system: Any) -> Report:
    """Kills a node for good, and waits until every shard has all of its replicas again."""
    operator = reshape.Operator(system)
    victim = max(operator.ask("nodes")["nodes"][1:], key=lambda node: int(node["copies"]))

    def is_repaired() -> bool:
        with contextlib.suppress(OSError):  # the meta shard may have lost its leader
            told = operator.ask("nodes")
            left = sum(node["copies"] for node in told["nodes"] if node["name"] == victim["name"])
            return bool(left == told["under_replicated"] == told["copying"] == 0)
        return False

    system.end(int(victim["name"][1:]) - 1)
    began = time.monotonic()
    operator.wait(is_repaired)
    return {"replicas": victim["copies"], "seconds": time.monotonic() - began}


def measure(args: argparse.Namespace, nodes: int, count: int) -> Report:
    print(f"== {nodes} nodes, {count} shards, {args.keys:,} keys", flush=True)
    row: Report = {"nodes": nodes, "shards": count}
    with loaded(args, nodes, count) as system:
        for name, flags in LOADS.items():
            row[name] = shards.end(shards.begin(system.ports, DATABASE, "--duration", args.seconds,
                                                *flags, keys=args.keys), finds_all=True)
            print(name + ": {throughput:,.0f}/s; mean {mean_ms:.2f}, p50 {p50_ms:.2f}, p99 "
                  "{p99_ms:.2f}, p99.9 {p999_ms:.2f} ms".format(**row[name]), flush=True)
        row["window"] = shards.end(shards.begin(
            system.ports, DATABASE, "--duration", args.seconds, "--read-ratio", 0.9, "--staleness",
            "--consistency", "any", keys=WINDOW_KEYS))["age"]
        print("consistency window of local reads: p99 {p99_ms:.1f}, p99.9 {p999_ms:.1f}, longest "
              "{max_ms:.1f} ms".format(**row["window"]), flush=True)
        row["faults"] = under_faults(args, system)
        print("availability: {availability:.2%} of {seconds:.0f} s with {faults} faults; longest "
              "outage {longest_outage_ms:.0f} ms; {refused:,} requests refused; none of "
              "{checked:,} acknowledged writes lost".format(**row["faults"]), flush=True)
    # A new cluster, because the data that the loads have added depends on their speed.
    with loaded(args, nodes, count) as system:
        row["repair"] = repair(system)
    print("repair: {replicas} replicas in {seconds:.1f} s".format(**row["repair"]) +
          f", including {DEAD_AFTER_SECONDS} s of --dead-after", flush=True)
    return row


def table(rows: list[Report]) -> str:
    lines = ["| Nodes | Shards | GET/s | SET/s | Transactions/s | SET p99 | Window p99.9 | "
             "Availability | Repair |", "|" + "---|" * 9]
    for row in rows:
        rates = " | ".join(f"{row[name]['throughput']:,.0f}" for name in LOADS)
        lines.append(f"| {row['nodes']} | {row['shards']} | {rates} | "
                     f"{row['SET']['p99_ms']:.1f} ms | {row['window']['p999_ms']:.1f} ms | "
                     f"{row['faults']['availability']:.1%} | {row['repair']['seconds']:.1f} s |")
    return "\n".join(lines)


def cluster_size(text: str) -> tuple[int, int]:
    nodes, count = map(int, text.split(":"))
    if nodes < NODES_MIN or count < 1:
        raise argparse.ArgumentTypeError(f"'{text}': repair needs {NODES_MIN} nodes and a shard")
    return nodes, count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clusters", nargs="+", type=cluster_size, metavar="NODES:SHARDS",
                        default=[(4, 8), (4, 64), (6, 64)], help="(4:8 4:64 6:64)")
    parser.add_argument("--keys", type=shards.above_zero(int), default=200_000,
                        help="with 256-byte values (200000)")
    parser.add_argument("--seconds", type=shards.above_zero(float), default=5,
                        help="of each load without faults (5)")
    parser.add_argument("--faults", type=shards.above_zero(int), default=4,
                        help=f"kills and pauses of {FAULT_SECONDS} s, one every {PERIOD_SECONDS} s "
                             "(4)")
    parser.add_argument("--json", metavar="FILE", help="write the measurements to this file")
    shards.add_common_options(parser)
    if parser.parse_args().quick:
        parser.set_defaults(**QUICK)
    args = parser.parse_args()
    systems.use_programs(args)
    rows = [measure(args, nodes, count) for nodes, count in args.clusters]
    print(f"\n{table(rows)}")
    shards.write_json(args, rows)


if __name__ == "__main__":
    main()
