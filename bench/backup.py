#!/usr/bin/env python3
"""What clients notice of `ostraka backup create`: their p99 at a fixed rate before, during and
after a full backup, and how long that and its restore take. Needs a machine that does nothing else.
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

SLICE_SECONDS = 5  # of each load; the backup ends within the last one, which is not judged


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


def measure(args: argparse.Namespace, folder: str) -> None:
    with shards.cluster(args) as system:
        if args.db != 0:
            system.create_keyspace(args.db, 6, *shards.NEVER_CUT)
        load(args, system, "--load", "--pipeline", 16)
        p99_ms(args, system)  # the engine merges what was loaded
        without = [p99_ms(args, system) for _ in range(args.slices)]
        show("before", without)
        began = time.monotonic()
        pace = () if args.rate_mb is None else ("--rate-mb", args.rate_mb)
        backup = tool(system, "create", folder, "--lease", SLICE_SECONDS, *pace)
        during = []
        while backup.poll() is None:
            during.append(p99_ms(args, system))
        print(f"{said(backup)}; within {time.monotonic() - began:.0f} s")
        if len(during) < 2:
            sys.exit("the backup was over too soon: take more --keys")
        with_backup = show("during", during[:-1])
        p99_ms(args, system)  # the lease ends, and former values are removed
        after = [p99_ms(args, system) for _ in range(args.slices)]
        show("after", after)
        ratio = with_backup / statistics.median(without + after)
        print(f"during against before and after: {ratio:.2f}")
    with shards.cluster(args) as system:
        began = time.monotonic()
        print(said(tool(system, "restore", folder, "--http", f"127.0.0.1:{system.http[0]}")) +
              f"; in {time.monotonic() - began:.0f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=10_000_000, help="(10,000,000)")
    parser.add_argument("--db", type=int, default=shards.DATABASE,
                        help="0, or the number of a keyspace of six shards (18)")
    parser.add_argument("--rate", type=int, default=10_000, help="commands a second (10,000)")
    parser.add_argument("--read-ratio", type=float, default=0.5, help="(0.5)")
    parser.add_argument("--rate-mb", type=float, help="of the backup (its default)")
    parser.add_argument("--slices", type=int, default=4, help="loads before and after (4)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=args.data) as folder:
        measure(args, os.path.join(folder, "backup"))


if __name__ == "__main__":
    main()
