#!/usr/bin/env python3
"""Measures what clients notice while a keyspace on three nodes is copied into new shards; see
"Changing a keyspace" in bench/README.md. Needs an idle machine.

Exit codes: 0 done, 1 a measurement is void or failed, 2 usage.
"""
import argparse
import concurrent.futures
import math
import statistics
import subprocess
import sys
import time

import shards
import systems

VALUE_BYTES = 1000
LEAD_IN_SECONDS = 2


def measure(args: argparse.Namespace, megabytes: int) -> str:
    keys = megabytes * 1_000_000 // VALUE_BYTES
    with shards.cluster(args) as system:
        def begin(*flags: object) -> subprocess.Popen[str]:
            return shards.begin(system.ports, shards.DATABASE, "--value-size", VALUE_BYTES,
                                "--random-values", *flags, keys=keys)

        system.create_keyspace(shards.DATABASE, 6, *shards.NEVER_CUT)
        shards.end(begin("--load", "--pipeline", 16))
        rate = int(shards.end(begin("--warmup", args.seconds, "--duration", args.seconds))[
            "throughput"] * args.share)
        duration = LEAD_IN_SECONDS + 10 + megabytes * args.seconds_per_gb / 1000
        load = begin("--rate", rate, "--duration", duration)
        # The load's latency includes its backlog, so an unpaced client measures the pause.
        probe = begin("--clients", 1, "--duration", duration)
        time.sleep(LEAD_IN_SECONDS)
        began, resident = time.monotonic(), [system.resident_mb()]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            change = pool.submit(lambda: subprocess.run([
                systems.OSTRAKA, "keyspace", "alter", systems.KEYSPACE, "--shards", "12",
                "--endpoint", f"127.0.0.1:{system.http[0]}"], check=True, capture_output=True))
            while concurrent.futures.wait([change], timeout=0.5).not_done:
                resident.append(system.resident_mb())
            change.result()
        took = time.monotonic() - began
        report, probed = shards.end(load), shards.end(probe)
    if LEAD_IN_SECONDS + took + 1 > duration:
        sys.exit(f"VOID: the copy took {took:.0f} s and outlasted the load; raise --seconds-per-gb")
    during = slice(LEAD_IN_SECONDS, LEAD_IN_SECONDS + math.ceil(took) + 1)
    served = statistics.mean(second["operations"] for second in report["per_second"][during])
    waits = probed["per_second"][during]
    return (f"{megabytes:,} MB at {rate:,} SET/s: copied in {took:.0f} s; clients kept "
            f"{served / rate:.2f} of their rate; a single client had a median p99 of "
            f"{statistics.median(second['p99_ms'] for second in waits):.0f} ms, and waited at most "
            f"{max(second['max_ms'] for second in waits):.0f} ms, and "
            f"{max(second['max_ms'] for second in waits[-3:]):.0f} ms around the cutover; "
            f"{report['busy']} refused; resident memory {resident[0]:.0f} MB before, at most "
            f"{max(resident):.0f} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mb", type=shards.above_zero(int), nargs="+", default=[100, 1000],
                        help="sizes of the keyspace (100 1000)")
    parser.add_argument("--share", type=shards.above_zero(float), default=0.5,
                        help="of the write capacity that clients use (0.5)")
    parser.add_argument("--seconds", type=shards.above_zero(float), default=5,
                        help="in which the capacity is measured (5)")
    parser.add_argument("--seconds-per-gb", type=shards.above_zero(float), default=220,
                        help="for which the load runs (220)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    for megabytes in args.mb:
        print(measure(args, megabytes), flush=True)


if __name__ == "__main__":
    main()
