#!/usr/bin/env python3
"""Counts what an operation costs real nodes with default settings; see "Counts per operation" in
bench/README.md. The CPU times and rates need an idle machine; the counts vary less.

  shards     SET on three nodes, in each of --shards
  pipelines  pipelined SET in six shards, with uniform and with zipfian keys
  orders     pipelined SET with uniform keys in both pipeline orders, in each of --shards
  splits     the shards of a default keyspace after an even, saturating load
  large      GET of 100-byte keys from the page cache of a restarted node, at each of --data-mb

Exit codes: 0 done, 1 a measurement is void or failed, 2 usage.
"""
import argparse
import contextlib
import glob
import mmap
import re
import signal
import statistics
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import shards
import systems
from shards import DATABASE, Report

METRICS = {"entries": "ostraka_entries_proposed_total", "messages": "ostraka_peer_messages_total",
           "syncs": "ostraka_log_syncs_total", "log_bytes": "ostraka_log_bytes_written_total",
           "conflicts": "ostraka_router_conflicts_total",
           "index_reads": "ostraka_engine_index_reads_total",
           "fetches": "ostraka_engine_fetches_total"}
COLUMNS = ("rate", "cpu_us", "entries", "messages", "packets", "syncs", "log_bytes", "conflicts",
           "read_bytes", "index_reads", "fetches", "shards")
KEYS = 1_000_000
# A stalled machine completes so few operations in one load that a single conflict changes a count.
OPERATIONS_MIN = 2000
LOADS_MAX = 30
DEFAULT_SHARDS = 6
PIPELINED = ("--clients", 18, "--pipeline", 16)
LONG_KEY = "k" * 84 + "__key__"
LARGE_VALUE_BYTES = 1000
FETCHES_MAX = 0.05
MAP_LOCKED = 0x2000  # Linux; the module mmap does not name it
QUICK = dict(seconds=1, split_seconds=5, shards=[6], data_mb=[60])


def packets(system: Any) -> int:
    """TCP segments that the nodes have sent to each other, bare ACKs included."""
    command = system.commands[0]
    ports = re.findall(r":(\d+)", command[command.index("--cluster") + 1])
    either_end = " or ".join(f"sport = :{port} or dport = :{port}" for port in ports)
    sockets = subprocess.run(["ss", "-Htin", either_end], capture_output=True, text=True,
                             check=True).stdout
    return sum(int(count) for count in re.findall(r"\bsegs_out:(\d+)", sockets))


def read_bytes(pid: int) -> int:
    with open(f"/proc/{pid}/io", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("rchar:"))


def totals(system: Any) -> dict[str, float]:
    """Summed over the nodes, since their start."""
    texts = [systems.fetch(port, "/metrics") for port in system.http]
    return {**{name: sum(shards.metric(text, metric) for text in texts)
               for name, metric in METRICS.items()},
            "cpu_us": sum(system.cpu_seconds()) * 1e6, "packets": packets(system),
            "read_bytes": sum(read_bytes(process.pid) for process in system.processes)}


def count(system: Any, database: int, seconds: float, *flags: object, keys: int = KEYS) -> Report:
    """Runs a load once to warm up, and then until there are enough operations to count."""
    def run(duration: float, seed: int) -> Report:
        return shards.end(shards.begin(system.ports, database, "--duration", duration, "--warmup",
                                       0, "--seed", seed, *flags, keys=keys))
    run(min(seconds, 2), 1)
    before = totals(system)
    loads: list[Report] = []
    while (operations := sum(load["operations"] for load in loads)) < OPERATIONS_MIN:
        if len(loads) == LOADS_MAX:
            sys.exit(f"VOID: only {operations} operations completed in {LOADS_MAX} loads")
        loads.append(run(seconds, 2 + len(loads)))
    after = totals(system)
    row = {name: (after[name] - before[name]) / operations for name in after}
    if database == DATABASE:
        row["shards"] = system.keyspace()["shards"]
    return {"rate": statistics.mean(load["throughput"] for load in loads), **row}


def measure_shards(args: argparse.Namespace) -> Iterator[Report]:
    for number in args.shards:
        with shards.cluster(args) as system:
            # The number of shards is the subject, so it must not change.
            system.create_keyspace(DATABASE, number, *shards.NEVER_CUT)
            yield {"load": f"SET, {number} shards", **count(system, DATABASE, args.seconds)}


def measure_pipelines(args: argparse.Namespace) -> Iterator[Report]:
    for keys in ("uniform", "zipfian"):
        with shards.cluster(args) as system:
            system.create_keyspace(DATABASE, DEFAULT_SHARDS)
            yield {"load": f"pipelined SET, {keys}",
                   **count(system, DATABASE, args.seconds, *PIPELINED, "--distribution", keys)}


def measure_orders(args: argparse.Namespace) -> Iterator[Report]:
    for number in args.shards:
        for order in ("connection", "per-key"):
            with shards.cluster(args) as system:
                system.create_keyspace(DATABASE, number, *shards.NEVER_CUT, "--pipeline-order",
                                       order)
                yield {"load": f"pipelined SET, {number} shards, {order}",
                       **count(system, DATABASE, args.seconds, *PIPELINED)}


def measure_splits(args: argparse.Namespace) -> Iterator[Report]:
    with shards.cluster(args) as system:
        system.create_keyspace(DATABASE, DEFAULT_SHARDS)
        yield {"load": "pipelined GET, even load",
               **count(system, DATABASE, args.split_seconds, *PIPELINED, "--read-ratio", 1)}


@contextlib.contextmanager
def tables_in_page_cache(folder: str) -> Iterator[None]:
    """Locks the pages if it may, because some virtual machines drop unused pages within seconds."""
    with contextlib.ExitStack() as maps:
        for path in glob.glob(f"{folder}/d1/engine/*.sst"):
            with open(path, "rb") as table:
                try:
                    maps.enter_context(mmap.mmap(table.fileno(), 0, mmap.MAP_SHARED | MAP_LOCKED,
                                                 mmap.PROT_READ))
                except OSError:
                    while table.read(1 << 20):
                        pass
        yield


def measure_large(args: argparse.Namespace) -> Iterator[Report]:
    for megabytes in args.data_mb:
        keys = megabytes * 10**6 // (100 + LARGE_VALUE_BYTES)
        # With the default record cache, a third of the reads of 1 GB would not reach a table.
        with shards.cluster(args, 1, flags=("--cache-mb", "8")) as system:
            print(f"loading {megabytes} MB", file=sys.stderr, flush=True)
            shards.end(shards.begin(
                system.ports, 0, "--load", "--pipeline", 8, "--random-values", "--value-size",
                LARGE_VALUE_BYTES, "--command", f"SET {LONG_KEY} __value__", keys=keys))
            if not args.quick:
                system.rest()
            system.end(0, signal.SIGTERM)
            with tables_in_page_cache(system.folder):
                system.restart(0)
                row = count(system, 0, args.seconds, "--command", f"GET {LONG_KEY}", keys=keys)
            if row["fetches"] > FETCHES_MAX and not args.quick:
                sys.exit(f"VOID: {row['fetches']:.0%} of the reads missed the page cache")
            if row["read_bytes"] < LARGE_VALUE_BYTES / 4:
                sys.exit(f"VOID: a GET read only {row['read_bytes']:.0f} bytes from the tables")
            yield {"load": f"GET, {megabytes} MB", **row}


CASES = {"shards": measure_shards, "pipelines": measure_pipelines, "orders": measure_orders,
         "splits": measure_splits, "large": measure_large}


def line_of(row: Report) -> str:
    def cell(value: float | None) -> str:
        return "" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.3g}"
    return f"| {row['load']} | " + " | ".join(cell(row.get(name)) for name in COLUMNS) + " |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="+", choices=CASES, metavar="CASE",
                        help=", ".join(CASES))
    parser.add_argument("--seconds", type=shards.above_zero(float), default=5,
                        help="duration of each load (5)")
    parser.add_argument("--split-seconds", type=shards.above_zero(float), default=60,
                        help="duration of the load of `splits` (60)")
    parser.add_argument("--shards", type=shards.above_zero(int), nargs="+", default=[1, 6, 64],
                        metavar="N", help="for `shards` and `orders` (1 6 64)")
    parser.add_argument("--data-mb", type=shards.above_zero(int), nargs="+", default=[1000, 10_000],
                        metavar="MB", help="for `large`; must fit in the page cache (1000 10000)")
    parser.add_argument("--json", metavar="FILE", help="also write the rows to this file")
    shards.add_common_options(parser)
    args = parser.parse_args()
    if args.quick:
        parser.set_defaults(**QUICK)
        args = parser.parse_args()
    systems.use_programs(args)
    print("| load | " + " | ".join(COLUMNS) + " |\n|---|" + "--:|" * len(COLUMNS), flush=True)
    rows = []
    for case in args.cases:
        for row in CASES[case](args):
            rows.append(row)
            print(line_of(row), flush=True)
    shards.write_json(args, rows)


if __name__ == "__main__":
    main()
