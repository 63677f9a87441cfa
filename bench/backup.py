#!/usr/bin/env python3
"""What clients notice of `ostraka backup create`: their p99 at a fixed rate with and without it,
and how long a full backup and its restore take. With --incremental: how long an incremental backup
takes through a change stream, relative to a full one. Needs a machine that does nothing else.
"""
import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

import shards
import systems

SLICE_SECONDS = 5  # of each load
IDLE_CORES = 0.15  # of all nodes together
CHANGE_RATE = 10_000  # writes a second between incremental backups
INCREMENTAL_ROUNDS = 3


def tool(system: Any, *words: object) -> subprocess.Popen[str]:
    return subprocess.Popen([systems.OSTRAKA, "backup", *map(str, words), "--endpoint",
                             f"127.0.0.1:{system.ports[0]}"], stdout=subprocess.PIPE, text=True)


def said(process: subprocess.Popen[str]) -> str:
    printed = process.communicate()[0]
    if process.returncode != 0:
        sys.exit("the tool failed")
    return printed.strip()


def load(args: argparse.Namespace, system: Any, *flags: object) -> shards.Report:
    endpoints = ",".join(f"127.0.0.1:{port}" for port in system.ports)
    return shards.end(subprocess.Popen(
        [systems.OSTRAKA, "bench", "--redis", endpoints, "--db", str(args.db), "--keys",
         str(args.keys), "--json", *map(str, flags)],
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))


def p99_ms(args: argparse.Namespace, system: Any) -> float:
    return float(load(args, system, "--rate", args.rate, "--read-ratio", args.read_ratio,
                      "--duration", SLICE_SECONDS, "--seed", time.time_ns() % 10**9)["p99_ms"])


def show(title: str, slices: list[float]) -> float:
    median = statistics.median(slices)
    print(f"{title}: p99 {median:.2f} ms ({min(slices):.2f} to {max(slices):.2f} in {len(slices)} "
          f"times {SLICE_SECONDS} s)", flush=True)
    return median


def settle(system: Any) -> None:
    """The engines merge what was loaded, for minutes; that would be measured instead."""
    before = -1.0
    while (now := sum(system.cpu_seconds())) - before > IDLE_CORES * SLICE_SECONDS:
        before = now
        time.sleep(SLICE_SECONDS)


def create(args: argparse.Namespace, system: Any, folder: str) -> subprocess.Popen[str]:
    pace = () if args.rate_mb is None else ("--rate-mb", args.rate_mb)
    return tool(system, "create", folder, "--lease", SLICE_SECONDS, *pace)


def in_turn(args: argparse.Namespace, system: Any) -> None:
    """Backups that are broken off: during a whole one the machine's speed drifts by more than the
    backup costs."""
    without, during = [p99_ms(args, system)], []
    for _ in range(args.rounds):
        with tempfile.TemporaryDirectory(dir=args.data) as folder:
            backup = create(args, system, os.path.join(folder, "backup"))
            time.sleep(1)  # the pause that fixes its moment comes once in minutes, not in each load
            during.append(p99_ms(args, system))
            if backup.poll() is not None:
                sys.exit("the backup was over too soon: take more --keys")
            backup.kill()
            backup.communicate()
        p99_ms(args, system)  # the lease ends, and former values are removed
        without.append(p99_ms(args, system))
    show("without", without)
    show("with a backup", during)
    ratios = [each / statistics.mean(without[i:i + 2]) for i, each in enumerate(during)]
    print(f"against the loads before and after: {statistics.median(ratios):.2f} "
          f"({min(ratios):.2f} to {max(ratios):.2f})", flush=True)


def whole(args: argparse.Namespace, system: Any, folder: str) -> None:
    began = time.monotonic()
    backup = create(args, system, folder)
    during = []
    while backup.poll() is None:
        during.append(p99_ms(args, system))
    print(f"{said(backup)}; within {time.monotonic() - began:.0f} s")
    show("during a whole backup", during)


def timed_create(args: argparse.Namespace, system: Any, folder: str, *flags: object) -> float:
    began = time.monotonic()
    printed = said(tool(system, "create", folder, "--rate-mb", args.rate_mb or 0, *flags))
    seconds = time.monotonic() - began
    print(f"{printed}; in {seconds:.2f} s", flush=True)
    return seconds


def change_random_keys(args: argparse.Namespace, system: Any) -> None:
    """A timed load ends early on a slow machine, so it is repeated until enough writes are done."""
    left = round(args.keys * args.changed_percent / 100)
    while left > 0:
        seconds = max(left / CHANGE_RATE, 0.05)
        left -= load(args, system, "--rate", CHANGE_RATE, "--read-ratio", 0, "--duration", seconds,
                     "--warmup", 0, "--seed", time.time_ns() % 10**9)["operations"]


def incremental(args: argparse.Namespace, system: Any, folder: str) -> None:
    """The backups are not paced, unless --rate-mb is given."""
    subprocess.run([systems.OSTRAKA, "keyspace", "alter", systems.KEYSPACE if args.db else "0",
                    "--changes", "1d", "--endpoint", f"127.0.0.1:{system.http[0]}"], check=True)
    full = timed_create(args, system, folder)
    ratios = []
    for _ in range(INCREMENTAL_ROUNDS):
        change_random_keys(args, system)
        ratios.append(timed_create(args, system, folder) / full)
    change_random_keys(args, system)
    compared = timed_create(args, system, folder, "--compare") / full
    print(f"{args.changed_percent} % of {args.keys} keys, relative to the full backup: "
          f"{statistics.median(ratios):.3f} through the stream ({min(ratios):.3f} to "
          f"{max(ratios):.3f}), {compared:.3f} with --compare")


def measure(args: argparse.Namespace, folder: str) -> None:
    with shards.cluster(args) as system:
        if args.db != 0:
            system.create_keyspace(args.db, 6)
        load(args, system, "--load", "--pipeline", 16)
        settle(system)
        if args.incremental:
            incremental(args, system, folder)
            return
        in_turn(args, system)
        if not args.whole:
            return
        whole(args, system, folder)
    with shards.cluster(args) as system:
        began = time.monotonic()
        print(said(tool(system, "restore", folder, "--http", f"127.0.0.1:{system.http[0]}")) +
              f"; in {time.monotonic() - began:.0f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=10_000_000, help="(10,000,000)")
    parser.add_argument("--db", type=int, default=shards.DATABASE,
                        help="0, or the number of a keyspace of six shards (18)")
    parser.add_argument("--rate", type=int, default=2_000, help="commands a second (2,000)")
    parser.add_argument("--read-ratio", type=float, default=0.5, help="(0.5)")
    parser.add_argument("--rate-mb", type=float, help="of the backup (its default)")
    parser.add_argument("--rounds", type=int, default=10, help="with and without a backup (10)")
    parser.add_argument("--whole", action="store_true", help="then a whole one, and its restore")
    parser.add_argument("--incremental", action="store_true",
                        help="instead, time incremental backups against a full one")
    parser.add_argument("--changed-percent", type=float, default=1,
                        help="of the keys, before each incremental backup (1)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=args.data) as folder:
        measure(args, os.path.join(folder, "backup"))


if __name__ == "__main__":
    main()
