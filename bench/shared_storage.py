#!/usr/bin/env python3
"""Measures keyspaces with shared storage; see "Shared storage" in bench/README.md. The store is
SeaweedFS behind a proxy that adds 20 ms to each request. Needs an idle machine.

  cached   GET and SET of cached keys, against a keyspace with local storage
  large    for each of --gb, with a disk cache of a tenth of the data: the requests and the space
           that loading takes, cold GETs, and the time until a new node serves its share
  attach   for each of --gb, the time until a new cluster serves the keyspace of a lost one
  log-only the cluster's CPU time for a pipelined SET with one full and two log-only replicas,
           against three full replicas
"""
import argparse
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import figure_flags
import shards
import standby
import systems

sys.path.append(str(pathlib.Path(__file__).parents[1] / "tests/process"))
import s3_server  # noqa: E402

ADDED_SECONDS = 0.020
URL = f"s3://{s3_server.BUCKET}/bench"
SHARED = ("--storage", "shared", "--store", "cold")
SECOND_DATABASE = shards.DATABASE + 1
VALUE_BYTES = 16 << 10
SHARDS = 8
MB = 1 << 20
fetch: Callable[[int, str], str] = systems.fetch


def wait_for(condition: Callable[[], object]) -> None:
    while not condition():
        time.sleep(0.1)


def total(system: Any, name: str) -> float:
    """`name` may include the labels."""
    return sum(shards.metric(fetch(port, "/metrics"), name) for port in system.http)


def requests(system: Any, method: str) -> float:
    return total(system, f'ostraka_store_requests_total{{store="cold",method="{method}"}}')


def admin(system: Any, *words: object) -> None:
    """Repeats the command, which is refused until the cluster version has risen."""
    command = [systems.OSTRAKA, *map(str, words), "--endpoint", f"127.0.0.1:{system.http[0]}"]
    for _ in range(100):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode == 0:
            return
        time.sleep(0.3)
    sys.exit(done.stderr)


@contextlib.contextmanager
def store() -> Iterator[None]:
    with s3_server.S3Server(volume_mb=1024) as server, \
            standby.DelayingProxy(server.ports["s3"], ADDED_SECONDS / 2) as proxy:
        os.environ["AWS_ENDPOINT_URL"] = f"http://127.0.0.1:{proxy.server_address[1]}"
        yield


@contextlib.contextmanager
def cluster(args: argparse.Namespace, shard_count: int, *flags: str) -> Iterator[Any]:
    with shards.cluster(args, args.nodes, flags=(*flags, "--store-flush-after", "5s")) as system:
        admin(system, "store", "add", "cold", URL)
        system.create_keyspace(shards.DATABASE, shard_count, *shards.NEVER_CUT, *SHARED,
                               "--replicas", str(args.nodes))
        time.sleep(1)  # until each node's clients may select it
        yield system


def wait_until_idle(system: Any) -> None:
    """Until no flush or compaction is left."""
    wait_for(lambda: total(system, "ostraka_unflushed_bytes") == 0)
    puts = -1.0
    while puts != (puts := requests(system, "put") + requests(system, "get")):
        time.sleep(4)


def cached(args: argparse.Namespace) -> None:
    with store(), cluster(args, 1) as system:
        admin(system, "keyspace", "create", "local", "--db", SECOND_DATABASE, "--shards", 1,
              "--replicas", args.nodes, *shards.NEVER_CUT)
        databases = {"local": SECOND_DATABASE, "shared": shards.DATABASE}
        for shard in json.loads(fetch(system.http[0], "/admin/shards"))["shards"]:
            admin(system, "shard", "transfer", shard["id"], "--to", "n1", "--pin")
        for database in databases.values():
            shards.end(shards.begin(system.ports, database, "--load", "--pipeline", 4))
        wait_until_idle(system)
        for title, flags in (("GET", ("--read-ratio", 1)), ("SET", ())):
            shards.in_turn(args, f"{title}, 64 clients", {
                name: shards.way(args, system, system.ports[:1], database, *flags)
                for name, database in databases.items()})


def first_shard(system: Any, keyspace: str) -> Any:
    command = [systems.OSTRAKA, "keyspace", "show", keyspace, "--json", "--endpoint",
               f"127.0.0.1:{system.http[0]}"]
    return json.loads(subprocess.check_output(command))["shards"][0]


def log_only(args: argparse.Namespace) -> None:
    with store(), cluster(args, 1) as system:
        admin(system, "keyspace", "create", "thin", "--db", SECOND_DATABASE, "--shards", 1,
              "--replicas", 1, "--log-replicas", args.nodes - 1, *SHARED, *shards.NEVER_CUT)
        for shard in json.loads(fetch(system.http[0], "/admin/shards"))["shards"]:
            admin(system, "shard", "transfer", shard["id"], "--to", "n1", "--pin")
        wait_for(lambda: len(first_shard(system, "thin").get("log_only", ())) == args.nodes - 1)

        def load(database: int) -> shards.Report:
            """Includes the flushes and compactions that follow it, or the next load would pay."""
            before = sum(system.cpu_seconds())
            report = shards.end(shards.begin(system.ports[:1], database, "--pipeline", 16,
                                             "--duration", args.seconds))
            wait_until_idle(system)
            return {"rate": report["throughput"], "p50_ms": report["p50_ms"],
                    "cpu_us": (sum(system.cpu_seconds()) - before) * 1e6 / report["operations"]}
        shards.in_turn(args, "SET, 64 clients, pipelines of 16; the goal for CPU is 0.6", {
            "full replicas": lambda: load(shards.DATABASE),
            "one full replica": lambda: load(SECOND_DATABASE)})


def print_usage(system: Any) -> None:
    """Of the first node."""
    files = [path for path in pathlib.Path(system.folder, "d1").rglob("*") if path.is_file()]
    cache = sum(path.stat().st_size for path in files if "table-cache" in path.parts)
    status = pathlib.Path(f"/proc/{system.processes[0].pid}/status").read_text()
    print(f"  n1: {sum(path.stat().st_size for path in files) / MB:,.0f} MB on disk, of which "
          f"{cache / MB:,.0f} MB cache; peak memory "
          f"{int(status.split('VmHWM:')[1].split()[0]) / 1024:,.0f} MB", flush=True)


def read_at_random(args: argparse.Namespace, system: Any, keys: int, clients: int) -> None:
    before = requests(system, "get")
    flags = ("--read-ratio", 1, "--clients", clients, "--duration", args.seconds * 3,
             "--seed", time.time_ns() % 10**9)  # or each load would read the same keys
    report = shards.end(shards.begin(system.ports, shards.DATABASE, *flags, keys=keys),
                        finds_all=True)
    print(f"  GET, {clients} client(s): {report['throughput']:,.0f}/s, p50 {report['p50_ms']:.1f} "
          f"ms, {(requests(system, 'get') - before) / report['operations']:.2f} requests each",
          flush=True)


def time_new_node(args: argparse.Namespace, system: Any) -> None:
    name = f"n{args.nodes + 1}"

    def has_its_share() -> bool:
        listed = json.loads(fetch(system.http[0], "/admin/shards"))["shards"]
        replicas = sum(name in shard["copies"] and not shard["doing"] for shard in listed)
        return bool(replicas >= SHARDS * args.nodes // (args.nodes + 1) and
                    sum(shard["leader"] == name for shard in listed) >= SHARDS // (args.nodes + 1))
    began = time.monotonic()
    system.join()
    wait_for(has_its_share)
    print(f"  a new node has its replicas and leaders after {time.monotonic() - began:.1f} s",
          flush=True)


def load(system: Any, keys: int) -> None:
    shards.end(shards.begin(system.ports, shards.DATABASE, "--load", "--clients", 16,
                            "--value-size", VALUE_BYTES, "--random-values", keys=keys))


def attach(args: argparse.Namespace, gigabytes: float) -> None:
    keys = int(gigabytes * 1024 * MB / VALUE_BYTES)
    with store():
        with cluster(args, SHARDS) as system:
            load(system, keys)
            wait_until_idle(system)
            wait_for(lambda: total(system, "ostraka_store_checkpoint_age_seconds") == 0)
        with shards.cluster(args, args.nodes) as system:
            admin(system, "store", "attach", URL, "--dry-run")  # until the version has risen
            began = time.monotonic()
            admin(system, "store", "attach", URL, "--yes")
            print(f"{gigabytes:g} GB in {SHARDS} shards: every shard has a leader after "
                  f"{time.monotonic() - began:.1f} s", flush=True)
            read_at_random(args, system, keys, 64)


def large(args: argparse.Namespace, gigabytes: float) -> None:
    keys, megabytes = int(gigabytes * 1024 * MB / VALUE_BYTES), gigabytes * 1024
    print(f"{gigabytes:g} GB in {SHARDS} shards, --store-cache-mb {megabytes / 10:.0f}", flush=True)
    with store(), cluster(args, SHARDS, "--store-cache-mb", f"{megabytes / 10:.0f}",
                          "--store-memory-mb", "16", "--cache-mb", "16") as system:
        began = time.monotonic()
        load(system, keys)
        print(f"  loaded at {megabytes / (time.monotonic() - began):.0f} MB/s", flush=True)
        wait_until_idle(system)
        print(f"  per MB: {requests(system, 'put') / megabytes:.2f} PUT, "
              f"{requests(system, 'get') / megabytes:.2f} GET, "
              f"{total(system, 'ostraka_store_written_bytes_total') / MB / megabytes:.2f} MB "
              "uploaded", flush=True)
        for clients in (64, 1):  # the first load also caches the indexes
            read_at_random(args, system, keys, clients)
        print_usage(system)
        time_new_node(args, system)
        read_at_random(args, system, keys, 64)


def main() -> None:
    parser = figure_flags.make_parser(__doc__)
    parser.add_argument("--nodes", type=shards.above_zero(int), default=3,
                        help="and replicas, before the new node joins (3)")
    parser.add_argument("--gb", type=shards.above_zero(float), nargs="+", default=[1, 10],
                        help="sizes of the data; the store needs three times the space (1 10)")
    parser.add_argument("--rounds", type=shards.above_zero(int), default=5,
                        help="in which the loads of `cached` and `log-only` take turns (5)")
    args = figure_flags.parse(parser, ("cached", "large", "attach", "log-only"))
    if not s3_server.weed():
        sys.exit(s3_server.MISSING)
    if "cached" in args.figures:
        cached(args)
    if "log-only" in args.figures:
        log_only(args)
    for gigabytes in args.gb if "large" in args.figures else ():
        large(args, gigabytes)
    for gigabytes in args.gb if "attach" in args.figures else ():
        attach(args, gigabytes)


if __name__ == "__main__":
    main()
