#!/usr/bin/env python3
"""Measures data that is larger than the caches; see "Data larger than memory" in
bench/README.md. Needs an idle machine. Values have 1,000 random bytes.

  cold     GET of data in no cache by 64 clients, against the disk's random-read rate (needs fio),
           and the p99 of a cached key meanwhile, against its p99 on the idle node
  ycsb     YCSB's core workloads A to F, with data ten times the caches
  steady   a long run of writes: rate, p99, stalls, disk use and write amplification over time

Exit codes: 0 done, 1 a measurement is void or failed, 2 usage.
"""
import argparse
import contextlib
import glob
import json
import math
import multiprocessing
import os
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import commands
import reshape
import shards
import systems
from shards import Report

VALUE_BYTES = 1000  # of a YCSB record
RECORD_BYTES = 16 + VALUE_BYTES
MEBIBYTE = 1 << 20
BLOCK_CACHE_MB = 64  # of the storage engine, beside --cache-mb
PAGE_BYTES = 4096
CLIENTS = 64
CACHED_KEYS = 2000
EVICT_SECONDS = 0.05
PROBE_SECONDS = 0.001
CACHED_SHARE_MAX = 0.1
STEADY_CHANGE_MAX = 0.1
YCSB_SHARDS = 6
# In the order that YCSB recommends: the workloads that add keys come last.
WORKLOADS = {"a": "50 % reads, 50 % updates", "b": "95 % reads, 5 % updates", "c": "only reads",
             "f": "50 % reads, 50 % read-modify-writes",
             "d": "95 % reads of recent keys, 5 % inserts", "e": "95 % scans, 5 % inserts"}
DEFAULTS: dict[str, dict[str, float]] = {
    "cold": dict(nodes=1, cache_mb=32, data_mb=1500),
    "ycsb": dict(nodes=3, cache_mb=32, data_mb=10 * (32 + BLOCK_CACHE_MB)),
    "steady": dict(nodes=3, cache_mb=320, data_mb=1500)}
QUICK = dict(nodes=1, cache_mb=4, data_mb=200, seconds=1.0, warmup=0.2, rounds=1, minutes=0.05,
             interval=1.0)


def key_count(args: argparse.Namespace) -> int:
    return int(args.data_mb * MEBIBYTE // RECORD_BYTES)


def begin(system: Any, database: int, keys: int, *flags: object) -> subprocess.Popen[str]:
    ports = system.ports if database else [system.ports[system.leader()]]
    return shards.begin(ports, database, "--value-size", VALUE_BYTES, "--random-values",
                        "--clients", CLIENTS, *flags, keys=keys)


@contextlib.contextmanager
def loaded(args: argparse.Namespace, database: int = 0,
           create: Callable[[Any], None] = lambda _: None) -> Iterator[Any]:
    with shards.cluster(args, args.nodes, flags=("--cache-mb", str(args.cache_mb))) as system:
        create(system)
        print(f"loading {key_count(args):,} keys into {args.nodes} node(s): {args.data_mb} MiB, "
              f"{args.data_mb / (args.cache_mb + BLOCK_CACHE_MB):.1f} times a node's caches",
              flush=True)
        load = shards.end(begin(system, database, key_count(args), "--load", "--pipeline", 4))
        print(f"loaded in {load['seconds']:.0f} s", flush=True)
        if not args.quick:
            print(f"compaction ended within {system.rest()} s", flush=True)
        yield system


def tables(folder: str) -> list[str]:
    return glob.glob(os.path.join(glob.escape(folder), "d*", "engine", "*.sst"))


def evict_tables(folder: str) -> None:
    for path in tables(folder):
        with contextlib.suppress(FileNotFoundError), open(path, "rb", buffering=0) as table:
            os.posix_fadvise(table.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def evict_until(folder: str, stop: Any, parent: int) -> None:
    while not stop.wait(EVICT_SECONDS) and os.getppid() == parent:
        evict_tables(folder)


@contextlib.contextmanager
def without_page_cache(folder: str) -> Iterator[None]:
    """Evicting once is not enough, because a few seconds of reads bring the data back. A memory
    limit would need privileges."""
    evict_tables(folder)
    stop = multiprocessing.Event()
    process = multiprocessing.Process(target=evict_until, args=(folder, stop, os.getpid()))
    process.start()
    try:
        yield
    finally:
        stop.set()
        process.join()
    if process.exitcode != 0:
        sys.exit("VOID: the tables could not be kept out of the page cache")


def counters(system: Any) -> dict[str, float]:
    """Sums over the nodes."""
    sums = {"cpu": sum(system.cpu_seconds()), "read_bytes": 0.0, "write_bytes": 0.0,
            "hits": 0.0, "misses": 0.0}
    for process, port in zip(system.processes, system.http):
        with open(f"/proc/{process.pid}/io", encoding="ascii") as lines:
            io = dict(line.split(":") for line in lines)
        page = systems.fetch(port, "/metrics")
        for name in ("read_bytes", "write_bytes"):
            sums[name] += int(io[name])
        for name in ("hits", "misses"):
            sums[name] += shards.metric(page, f"ostraka_record_cache_{name}_total")
    return sums


def since(system: Any, before: dict[str, float]) -> dict[str, float]:
    return {name: value - before[name] for name, value in counters(system).items()}


def disk_reads_per_second(folder: str, seconds: float) -> float:
    """Random direct reads of one page of the node's own tables, one in flight for each client."""
    names = [os.path.relpath(path, folder) for path in tables(folder)
             if os.path.getsize(path) >= MEBIBYTE]
    if not names:
        sys.exit("VOID: the data is still in the memtables; raise --data-mb")
    done = subprocess.run(
        ["fio", "--readonly", "--name=disk", f"--filename={':'.join(names)}", "--rw=randread",
         f"--bs={PAGE_BYTES}", "--direct=1", "--ioengine=libaio", f"--iodepth={CLIENTS}",
         "--file_service_type=random", "--norandommap", "--randrepeat=0", "--allow_file_create=0",
         "--time_based", f"--runtime={1000 * seconds:.0f}ms", "--output-format=json"],
        cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"fio failed: {done.stderr or done.stdout}")
    return float(json.loads(done.stdout[done.stdout.index("{"):])["jobs"][0]["read"]["iops"])


def quantile(values: list[float], share: float) -> float:
    return sorted(values)[math.ceil(share * len(values)) - 1]


def cached_p99_ms(system: Any, seconds: float) -> float:
    """Of one client that pauses between its reads, so that it takes little CPU from the load."""
    request, waits = commands.encode("GET", "cached"), []
    with commands.connect(system) as client:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            began = time.perf_counter()
            client.sendall(request)
            commands.expect(client, b"$1\r\nv\r\n")
            waits.append(1000 * (time.perf_counter() - began))
            time.sleep(PROBE_SECONDS)
    return quantile(waits, 0.99)


def judge_cold(load: Report, used: dict[str, float], disk: float, idle_ms: float,
               busy_ms: float) -> Report:
    """Exits if the reads were served from a cache."""
    reads = load["operations"]
    # The hits include those of the cached key, so the share is derived from the misses.
    cached, read_bytes = 1 - min(used["misses"] / reads, 1), used["read_bytes"] / reads
    if cached > CACHED_SHARE_MAX or read_bytes < PAGE_BYTES:
        sys.exit(f"VOID: the data is not cold: {cached:.0%} of the reads hit the record cache, and "
                 f"a read took {read_bytes:.0f} bytes from the disk; raise --data-mb")
    return {"rate": load["throughput"], "disk_rate": disk, "share": load["throughput"] / disk,
            "p99_ms": load["p99_ms"], "read_kib": read_bytes / 1024,
            "cpu_us": 1e6 * used["cpu"] / reads,
            "cores": (used["cpu"] + reads * load["client_cpu_us_per_op"] / 1e6) / load["seconds"],
            "idle_p99_ms": idle_ms, "cached_p99_ms": busy_ms, "cached_ratio": busy_ms / idle_ms}


def cold_line(row: Report) -> str:
    return ("{rate:,.0f} GET/s, {share:.2f} of the disk's {disk_rate:,.0f}/s; p99 {p99_ms:.1f} ms, "
            "{read_kib:.1f} KiB and {cpu_us:.1f} CPU-µs per GET, {cores:.2f} cores with the client;"
            " a cached key: p99 {cached_p99_ms:.2f} ms, {cached_ratio:.1f} times its idle "
            "{idle_p99_ms:.2f} ms").format(**row)


def cold_against_cached(args: argparse.Namespace, system: Any, row: Report, seed: int) -> Report:
    """A saturated reactor queues every read, so the p99 is also taken at half of the capacity."""
    reads = ("--read-ratio", 1, "--duration", args.seconds, "--seed", seed)
    load = begin(system, 0, key_count(args), *reads, "--rate", round(row["rate"] / 2))
    half_ms = cached_p99_ms(system, 0.9 * args.seconds)
    shards.end(load, finds_all=True)
    cached = shards.measure(system, lambda: [begin(system, 0, CACHED_KEYS, *reads)], finds_all=True)
    return {"half_ratio": half_ms / row["idle_p99_ms"],
            "cpu_ratio": row["cpu_us"] / cached["cpu_us"]}


def cold(args: argparse.Namespace) -> list[Report]:
    rounds = []
    with loaded(args) as system, without_page_cache(system.folder):
        for number in range(1, args.rounds + 1):
            with commands.connect(system) as client:
                client.sendall(commands.encode("SET", "cached", "v"))
                commands.expect(client, b"+OK\r\n")
            disk = disk_reads_per_second(system.folder, args.seconds)
            idle_ms = cached_p99_ms(system, args.seconds)
            before = counters(system)
            # A new seed, or the round would read what the previous round has left in the caches.
            load = begin(system, 0, key_count(args), "--read-ratio", 1, "--duration", args.seconds,
                         "--seed", number)
            time.sleep(0.1 * args.seconds)
            busy_ms = cached_p99_ms(system, 0.85 * args.seconds)
            report = shards.end(load, finds_all=True)
            rounds.append(judge_cold(report, since(system, before), disk, idle_ms, busy_ms))
            rounds[-1].update(cold_against_cached(args, system, rounds[-1], args.rounds + number))
            print(f"round {number}: {cold_line(rounds[-1])}", flush=True)
    medians = {name: statistics.median(row[name] for row in rounds) for name in rounds[0]}
    print(f"median: {cold_line(medians)}")
    print("{cpu_ratio:.1f} times the CPU time of a cached GET; at half of that rate, a cached "
          "key's p99 is {half_ratio:.1f} times its idle value".format(**medians))
    return rounds


def ycsb(args: argparse.Namespace) -> list[Report]:
    keys, rows = key_count(args), []

    def create(system: Any) -> None:
        cuts = [f"k{keys * i // YCSB_SHARDS:015}" for i in range(1, YCSB_SHARDS)]
        operator = reshape.Operator(system)
        operator.order("keyspace", "create", systems.KEYSPACE, "--db", shards.DATABASE,
                       "--partition", "range", "--split-at", *cuts)
        operator.wait(lambda: all(system.keyspace(i) for i in range(args.nodes)))

    with loaded(args, shards.DATABASE, create) as system, contextlib.ExitStack() as stack:
        if not args.page_cache:
            stack.enter_context(without_page_cache(system.folder))
        for seed, name in enumerate(each for each in WORKLOADS if each in args.workloads):
            report = shards.end(begin(system, shards.DATABASE, keys, "--ycsb", name, "--duration",
                                      args.seconds, "--warmup", args.warmup, "--seed", seed),
                                finds_all=True)
            if name == "d":
                keys += report["writes"]  # so that workload E inserts new keys
            rows.append({"workload": name, **report})
            print(f"{name.upper()}, {WORKLOADS[name]}: {report['throughput']:,.0f}/s, p50 "
                  f"{report['p50_ms']:.2f} ms, p99 of reads {report['read_p99_ms']:.1f} ms and of "
                  f"writes {report['write_p99_ms']:.1f} ms, {report['busy']} busy", flush=True)
    return rows


def disk_bytes(folder: str) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += 512 * os.stat(os.path.join(parent, name)).st_blocks
    return total


def judge_interval(load: Report, written: float, stored: float, nodes: int) -> Report:
    """`written` and `stored` are bytes on the disks of all nodes, which each hold every key."""
    return {"rate": load["throughput"], "p99_ms": load["p99_ms"], "max_ms": load["max_ms"],
            "stalled_s": load["write_outage_ms"] / 1000, "busy": load["busy"],
            "disk_mib": stored / nodes / MEBIBYTE,
            "amplification": written / nodes / (load["writes"] * RECORD_BYTES)}


def steady_lines(rows: list[Report]) -> list[str]:
    """Compares the last third of a run with the middle third; the first third is its warm-up."""
    third = len(rows) // 3
    middle, last = ({name: statistics.mean(row[name] for row in part)
                     for name in ("rate", "disk_mib", "amplification")}
                    for part in (rows[-2 * third:-third], rows[-third:]))
    rate, disk = (last[name] / middle[name] - 1 for name in ("rate", "disk_mib"))
    verdict = "steady" if max(abs(rate), abs(disk)) <= STEADY_CHANGE_MAX else "NOT STEADY"
    return [f"last third: {last['rate']:,.0f} SET/s, {last['disk_mib']:,.0f} MiB per node, write "
            f"amplification {last['amplification']:.1f}",
            f"{verdict}: against the middle third, rate {rate:+.0%} and disk use {disk:+.0%}",
            f"whole run: worst p99 {max(row['p99_ms'] for row in rows):.1f} ms, stalled for "
            f"{sum(row['stalled_s'] for row in rows):.1f} s, "
            f"{sum(row['busy'] for row in rows):,} busy"]


def steady(args: argparse.Namespace) -> list[Report]:
    rows = []
    with loaded(args) as system:
        print("seconds    SET/s  p99 ms  max ms  stalled s     busy  MiB/node  amplification")
        for number in range(1, round(60 * args.minutes / args.interval) + 1):
            before = counters(system)
            load = shards.end(begin(system, 0, key_count(args), "--duration", args.interval,
                                    "--seed", number))
            rows.append({"seconds": number * args.interval, **judge_interval(
                load, since(system, before)["write_bytes"], disk_bytes(system.folder), args.nodes)})
            print("{seconds:7.0f} {rate:8,.0f} {p99_ms:7.1f} {max_ms:7.0f} {stalled_s:10.2f} "
                  "{busy:8,} {disk_mib:9,.0f} {amplification:14.1f}".format(**rows[-1]), flush=True)
    print("\n".join(steady_lines(rows)))
    return rows


FIGURES = {figure.__name__: figure for figure in (cold, ycsb, steady)}


def arguments(words: list[str]) -> argparse.Namespace:
    def by_figure(name: str) -> str:
        return ", ".join(f"{figure} {values[name]}" for figure, values in DEFAULTS.items())

    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    count, span = shards.above_zero(int), shards.above_zero(float)
    parser.add_argument("figure", choices=FIGURES)
    parser.add_argument("--nodes", type=int, choices=(1, 3), help=f"({by_figure('nodes')})")
    parser.add_argument("--data-mb", type=count,
                        help=f"MiB of keys and values ({by_figure('data_mb')})")
    parser.add_argument("--cache-mb", type=count,
                        help=f"each node's record cache ({by_figure('cache_mb')})")
    parser.add_argument("--seconds", type=span, default=10, help="cold, ycsb: of each load (10)")
    parser.add_argument("--rounds", type=count, default=3, help="cold: repetitions (3)")
    parser.add_argument("--warmup", type=span, default=3, help="ycsb: seconds before a load (3)")
    parser.add_argument("--workloads", nargs="+", choices=sorted(WORKLOADS),
                        default=list(WORKLOADS), help="ycsb: the workloads to run (all)")
    parser.add_argument("--page-cache", action="store_true",
                        help="ycsb: let the kernel cache the data")
    parser.add_argument("--minutes", type=span, default=30, help="steady: duration (30)")
    parser.add_argument("--interval", type=span, default=60, help="steady: seconds per line (60)")
    parser.add_argument("--json", metavar="FILE", help="write the measurements to this file")
    shards.add_common_options(parser)
    given = parser.parse_args(words)
    parser.set_defaults(**{**DEFAULTS[given.figure], **(QUICK if given.quick else {})})
    args = parser.parse_args(words)
    if args.figure == "steady" and round(60 * args.minutes / args.interval) < 3:
        parser.error("--minutes must be at least three times --interval")
    return args


def main() -> None:
    args = arguments(sys.argv[1:])
    systems.use_programs(args)
    if args.figure == "cold" and shutil.which("fio") is None:
        sys.exit("fio is not installed (scripts/install-deps --bench)")
    shards.write_json(args, FIGURES[args.figure](args))


if __name__ == "__main__":
    main()
