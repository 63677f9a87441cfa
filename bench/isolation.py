#!/usr/bin/env python3
"""Measures what a light keyspace notices while another overloads its node; see "Isolation" in
bench/README.md. Needs an idle machine.

Exit codes: 0 done, 1 an error, an expired lease or a missed rate limit, 2 usage.
"""
import argparse
import concurrent.futures
import json
import subprocess
import sys
import time
import urllib.request
from typing import Any

import shards
import systems

LIGHT, HEAVY = 17, shards.DATABASE
LIMIT = 5000
SCRIPT = "for\ti=1,20000\tdo\tend"  # `ostraka bench` splits its command at spaces
LOADS: dict[str, tuple[object, ...]] = {
    "pipelines": ("--pipeline", 256),
    "scripts": ("--pipeline", 4, "--command", f"EVAL {SCRIPT} 1 __key__"),
    "scans": ("--command", "SCAN 0 COUNT 500"),
    "large values": ("--value-size", 256 << 10, "--random-values"),
}


def tool(system: Any, *words: object) -> None:
    subprocess.run([systems.OSTRAKA, *map(str, words), "--endpoint",
                    f"127.0.0.1:{system.http[0]}"], check=True, capture_output=True)


def keep_lease(port: int, seconds: float) -> None:
    def call(path: str, **fields: object) -> Any:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/lease/{path}",
                                    json.dumps(fields).encode()) as reply:
            return json.load(reply)
    lease = call("grant", TTL=2)["ID"]
    for _ in range(int(2 * seconds)):
        time.sleep(0.5)
        if "TTL" not in call("keepalive", ID=lease)["result"]:
            sys.exit("the lease has expired")


def measure(system: Any, etcd: int, seconds: float, flags: tuple[object, ...] | None) -> str:
    node = system.ports[:1]
    heavy = None if flags is None else shards.begin(node, HEAVY, "--duration", seconds + 3, *flags)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        renewals = pool.submit(keep_lease, etcd, seconds)
        light = shards.end(shards.begin(node, LIGHT, "--clients", 8, "--rate", 200, "--read-ratio",
                                        0.5, "--warmup", 2, "--duration", seconds))
        renewals.result()
    if light["busy"]:
        sys.exit("the light keyspace got BUSY")
    text = f"p50 {light['p50_ms']:.2f} ms, p99 {light['p99_ms']:.2f} ms"
    if heavy is not None and flags is not None:
        beside = shards.report_of(heavy)["throughput"]
        time.sleep(5)  # until the light keyspace no longer counts as a competitor
        alone = shards.report_of(shards.begin(node, HEAVY, "--duration", seconds, *flags))
        text += f"; the heavy keyspace has {beside:,.0f}/s, and {alone['throughput']:,.0f}/s alone"
    return text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=shards.above_zero(float), default=10,
                        help="of each measurement (10)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    etcd = shards.free_ports(1)[0]

    def serve_etcd(system: Any) -> None:
        system.commands[0] += ["--etcd", f"127.0.0.1:{etcd}"]
    with shards.cluster(args, prepare=serve_etcd) as system:
        system.create_keyspace(HEAVY, 3, *shards.NEVER_CUT)
        tool(system, "keyspace", "create", "light", "--db", LIGHT, "--shards", 3)
        shards.end(shards.begin(system.ports, HEAVY, "--load", "--pipeline", 16))
        print(f"idle: {measure(system, etcd, args.seconds, None)}", flush=True)
        for name, flags in LOADS.items():
            print(f"{name}: {measure(system, etcd, args.seconds, flags)}", flush=True)
        tool(system, "keyspace", "alter", systems.KEYSPACE, "--priority", "high")
        print("pipelines with a high priority:",
              measure(system, etcd, args.seconds, LOADS["pipelines"]), flush=True)
        tool(system, "keyspace", "alter", systems.KEYSPACE, "--max-ops", LIMIT)
        rate = shards.end(shards.begin(system.ports[:1], HEAVY, "--pipeline", 16, "--warmup", 2,
                                       "--duration", args.seconds))["throughput"]
        print(f"--max-ops {LIMIT}: {rate:,.0f}/s")
        if abs(rate - LIMIT) > LIMIT / 10:
            sys.exit("the limit is missed by over 10 %")


if __name__ == "__main__":
    main()
