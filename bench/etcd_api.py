#!/usr/bin/env python3
"""Measures the etcd API of three Ostraka nodes beside three etcd members; see
docs/benchmarks/etcd.md. Prints a Markdown table, and exits with 1 if a row failed. Needs an idle
machine.

Rows that use `ostraka bench`:
  put64, put256   puts by 64 and 256 clients
  cas64, cas256   Kubernetes' compare-and-put
  get64           linearizable gets
  prefix          events per second for 1,000 watchers on one prefix
  keys            the same for 10,000 watchers on single keys
  prefix-delay, keys-delay
                  the delay of these events at a fixed rate of puts
Rows that use etcd's `benchmark`:
  tool-put64, tool-put256, tool-get64, tool-prefix, tool-keys
                  as above, but all watchers of tool-prefix watch one key
  tool-cas64      a get followed by a compare-and-put
  list            a paged list of --list-keys keys, and of a tenth of them
Only on request, and only for Ostraka:
  large           a keyspace of --large-gb, and a new replica that catches up under load
"""
import argparse
import base64
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

import systems

Report = dict[str, Any]
Row = Callable[[argparse.Namespace, Any], Report]
Nodes: Callable[[str, int], Any] = systems.Ostraka
Members: Callable[[str], Any] = systems.Etcd
free_ports: Callable[[int], list[int]] = systems.free_ports

KEYS = 10_000
VALUE_BYTES = 256
WARMUP_SECONDS = 2
PATIENCE_SECONDS = 3600
TXN_OPERATIONS = 128  # etcd's limit
# All values are equal. Each fills a block of the storage engine, so compression cannot merge them.
LARGE_VALUE_BYTES = 8000
PREFIX_WATCHERS = ("--watchers", 1000, "--watch-prefix")
KEY_WATCHERS = ("--watchers", KEYS)


class RowFailed(Exception):
    pass


def call(port: int, path: str, request: Report) -> Report:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/{path}",
                                json.dumps(request).encode(), timeout=60) as response:
        return dict(json.load(response))


def leads(port: int) -> bool:
    status = call(port, "maintenance/status", {})
    return bool(status.get("leader") == status["header"]["member_id"])


def ostraka(folder: str, nodes: int = 3) -> Any:
    """Its `ports` are the etcd addresses, and its leader is that of the etcd keyspace."""
    system = Nodes(folder, nodes)
    system.ports = free_ports(nodes)
    for command, port in zip(system.commands, system.ports):
        command += ["--etcd", f"127.0.0.1:{port}"]
    system.serves = lambda i: bool(systems.fetch(system.ports[i], "/readyz"))
    system.leads = lambda i: leads(system.ports[i])
    return system


def etcd(folder: str, program: str) -> Any:
    system = Members(folder)
    for command in system.commands:
        command[0] = program
    return system


def etcd_shard(system: Any) -> Report:
    shards = json.loads(systems.fetch(system.http[0], "/admin/shards"))["shards"]
    return dict(next(shard for shard in shards if shard["keyspace"] == "etcd"))


@contextlib.contextmanager
def running(system: Any) -> Iterator[Any]:
    system.start()
    try:
        deadline = time.monotonic() + systems.START_SECONDS
        while hasattr(system, "http") and len(etcd_shard(system)["copies"]) < len(system.ports):
            if time.monotonic() > deadline:
                raise RowFailed("the keyspace does not get a replica on each node")
            time.sleep(0.2)
        yield system
    finally:
        system.stop()


def client_seconds() -> float:
    """The CPU time of the child processes that have ended, so not of the running servers."""
    times = os.times()
    return times.children_user + times.children_system


@contextlib.contextmanager
def usage(system: Any) -> Iterator[Report]:
    """Fills in the CPU time of all servers and of the client, and the peak resident memory of the
    largest server."""
    used = {"peak_mb": system.resident_mb()}
    ended = threading.Event()

    def sample() -> None:
        while not ended.wait(0.1):
            used["peak_mb"] = max(used["peak_mb"], system.resident_mb())

    sampler = threading.Thread(target=sample)
    before, client_before = sum(system.cpu_seconds()), client_seconds()
    sampler.start()
    try:
        yield used
    finally:
        ended.set()
        sampler.join()
    used["cpu_seconds"] = sum(system.cpu_seconds()) - before
    used["client_seconds"] = client_seconds() - client_before


def output_of(*command: object) -> str:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False,
                          timeout=PATIENCE_SECONDS)
    if done.returncode != 0:
        raise RowFailed(f"{command[0]} exited with {done.returncode}: "
                        f"{done.stdout[:300]} {done.stderr[-300:]}")
    return done.stdout


def bench(system: Any, *flags: object, who: str = "leader") -> Report:
    report: Report = json.loads(output_of(systems.OSTRAKA, "bench", "--etcd", system.endpoints(who),
                                          "--json", *flags))
    for problem in ("absent", "disconnects"):
        if report[problem]:
            raise RowFailed(f"{problem}: {report[problem]}")
    return report


def shape(clients: int) -> tuple[object, ...]:
    """Clients share two connections, which gives etcd its best rate."""
    return "--clients", 2, "--pipeline", clients // 2, "--keys", KEYS


def requests(clients: int, *flags: object) -> Row:
    def run(args: argparse.Namespace, system: Any) -> Report:
        # A new client must first learn the revision of each key, by a comparison that fails.
        warmup = WARMUP_SECONDS * (3 if "--compare" in flags else 1)
        with usage(system) as used:
            report = bench(system, *shape(clients), "--warmup", warmup, "--duration", args.seconds,
                           *flags)
        if report["conflicts"] > report["operations"] / 100:
            raise RowFailed(f"{report['conflicts']} comparisons failed")
        cores = used["cpu_seconds"] / (warmup + args.seconds)
        return {"rate": report["throughput"], "p99_ms": report["p99_ms"],
                "cpu_us": cores * 1e6 / report["throughput"]}
    return run


def events(watchers: tuple[object, ...], *flags: object) -> Row:
    """Writers and watchers use all members. Without a rate, events may lag without bound, so their
    delay says nothing."""
    def run(args: argparse.Namespace, system: Any) -> Report:
        with usage(system) as used:
            report = bench(system, "--clients", 3, "--keys", KEYS, "--duration", args.seconds,
                           *watchers, *flags, who="all")
        puts = report["writes"] + report["unsent"]
        expected = puts * (1000 if watchers == PREFIX_WATCHERS else 1)
        is_paced = "--rate" in flags
        if report["events"] == 0 or (is_paced and report["events"] < 0.9 * expected):
            raise RowFailed(f"{report['events']} of {expected} events arrived")
        return {"rate": report["events"] / report["seconds"],
                "cpu_us": used["cpu_seconds"] * 1e6 / report["events"],
                **({"p99_ms": report["event_p99_ms"]} if is_paced else {})}
    return run


def tool(args: argparse.Namespace, system: Any, *words: object, who: str = "leader") -> Report:
    """The figures of the last summary that etcd's benchmark prints."""
    printed = output_of(args.benchmark, "--endpoints", system.endpoints(who), "--precise", *words)
    summary = printed.rpartition("Summary:")[2]
    rate = re.search(r"Requests/sec:\s+(\S+)", summary)
    if rate is None or "Error distribution" in printed:
        raise RowFailed(printed[-300:])
    p99 = re.search(r"99% in (\S+) secs", summary)
    return {"rate": float(rate[1]), **({"p99_ms": float(p99[1]) * 1e3} if p99 else {})}


def tool_costs(used: Report, count: float) -> Report:
    """The tool shares the machine with the servers, so its CPU time also limits the rate."""
    return {"cpu_us": used["cpu_seconds"] * 1e6 / count,
            "tool_us": used["client_seconds"] * 1e6 / count}


def tool_requests(clients: int, *words: object) -> Row:
    """The tool takes a count and no duration, so the warm-up's rate determines the count."""
    def run(args: argparse.Namespace, system: Any) -> Report:
        command = (*words, "--conns", 2, "--clients", clients, "--total")
        total = int(tool(args, system, *command, 5000)["rate"] * args.seconds)
        with usage(system) as used:
            report = tool(args, system, *command, total)
        return {**report, **tool_costs(used, total)}
    return run


def tool_events(watchers: int, keys: int, puts_per_second: int) -> Row:
    """The tool's latencies are those of its own loop, so they are left out."""
    def run(args: argparse.Namespace, system: Any) -> Report:
        puts = int(puts_per_second * args.seconds)
        with usage(system) as used:
            report = tool(args, system, "watch", "--conns", 12, "--clients", 64, "--streams",
                          watchers // 100, "--watched-key-total", keys, "--key-space-size", keys,
                          "--sequential-keys", "--put-total", puts, who="all")
        return {"rate": report["rate"], **tool_costs(used, puts * watchers / keys)}
    return run


def load_list(system: Any, count: int) -> None:
    """A tenth of the keys is under /list/0. Transactions load much faster than single puts."""
    port = system.ports[system.leader()]
    for first in range(0, count, TXN_OPERATIONS):
        keys = (f"/list/{i * 10 // count}/{i:08}" for i in
                range(first, min(first + TXN_OPERATIONS, count)))
        call(port, "kv/txn", {"success": [
            {"request_put": {"key": base64.b64encode(key.encode()).decode(),
                             "value": base64.b64encode(os.urandom(VALUE_BYTES)).decode()}}
            for key in keys]})


def paged_list(args: argparse.Namespace, system: Any) -> Report:
    load_list(system, args.list_keys)
    words = ("--prefix", "--paginate", "--total", 1)
    tenth = tool(args, system, "range", "/list/0", *words)
    before_mb = system.resident_mb()
    with usage(system) as used:
        whole = tool(args, system, "range", "/list/", *words)
    return {"rate": args.list_keys * whole["rate"],
            "cpu_us": used["cpu_seconds"] * 1e6 / args.list_keys,
            "note": f"{1 / whole['rate']:.1f} s (a tenth: {1 / tenth['rate']:.2f} s); "
                    f"{before_mb:,.0f} MB, at the peak {used['peak_mb']:,.0f} MB"}


def disk_gb(folder: str) -> float:
    # du fails if a file vanishes, but still prints the sum.
    printed = subprocess.run(["du", "-sk", folder], capture_output=True, text=True, check=False)
    return int(printed.stdout.split()[0]) * 1024 / 1e9


def check_space(args: argparse.Namespace, folder: str) -> None:
    """The replicas, the new replica and the leader's exported snapshot, plus a fifth for history,
    logs and the storage engine's compactions."""
    needed = args.large_gb * (args.large_nodes + 2) * 1.2 + args.keep_free_gb
    free = shutil.disk_usage(folder).free / 1e9
    if free < needed:
        raise RowFailed(f"{needed:.0f} GB must be free, but only {free:.0f} GB are")


def move_replica(system: Any, to: str) -> None:
    """Starts to move a replica, if possible a follower's. A new node is refused at first."""
    shard = etcd_shard(system)
    source = min(shard["copies"], key=lambda name: bool(name == shard["leader"]))
    for attempts_left in reversed(range(systems.START_SECONDS)):
        try:
            output_of(systems.OSTRAKA, "shard", "move", shard["id"], "--from", source, "--to", to,
                      "--force", "--no-wait", "--endpoint", f"127.0.0.1:{system.http[0]}")
            return
        except RowFailed:
            if attempts_left == 0:
                raise
            time.sleep(1)


def has_moved(system: Any, to: str) -> bool:
    copies = etcd_shard(system)["copies"]
    return to in copies and len(copies) == len(system.ports)


def large(args: argparse.Namespace, system: Any) -> None:
    check_space(args, system.folder)
    output_of(systems.OSTRAKA, "keyspace", "alter", "etcd", "--compact-after", "5s",
              "--endpoint", f"127.0.0.1:{system.http[0]}")
    keys = int(args.large_gb * 1e9 / LARGE_VALUE_BYTES)
    data = ("--keys", keys, "--value-size", LARGE_VALUE_BYTES, "--clients", 8, "--pipeline", 6)
    mixed = (*data, "--read-ratio", 0.5, "--rate", args.large_rate, "--duration", args.seconds)

    def show(step: str, used: Report, reports: list[Report]) -> None:
        seconds = sum(each["seconds"] for each in reports)
        print(f"| {step} | {seconds:.0f} s | "
              f"{sum(each['operations'] for each in reports) / seconds:,.0f}/s | "
              f"{max(each['p99_ms'] for each in reports):,.0f} ms | {used['peak_mb']:,.0f} MB | "
              f"{disk_gb(system.folder):.1f} GB |", flush=True)

    print("\n| Step | Time | Rate | Worst p99 | Peak memory of a node | Disk, all nodes |\n"
          "|---|---|---|---|---|---|")
    with usage(system) as used:
        reports = [bench(system, *data, "--load")]
    show(f"load {args.large_gb:g} GB", used, reports)
    with usage(system) as used:
        reports = [bench(system, *mixed, who="all")]
    show("serve", used, reports)
    system.join()
    new_node = f"n{args.large_nodes + 1}"
    move_replica(system, new_node)
    deadline = time.monotonic() + PATIENCE_SECONDS
    with usage(system) as used:
        reports = []
        while not reports or not has_moved(system, new_node):
            if time.monotonic() > deadline:
                raise RowFailed("the new replica does not catch up")
            reports.append(bench(system, *mixed, "--seed", len(reports) + 2, who="all"))
    show("serve while a new replica catches up", used, reports)


COMPARE = ("--compare", "--distribution", "sequential")
TOOL_PUT = ("put", "--key-size", 16, "--val-size", VALUE_BYTES, "--key-space-size", KEYS)
# Reads come first and the list last, so that neither runs beside the compactions of other rows.
ROWS: dict[str, Row] = {
    "get64": requests(64, "--read-ratio", 1),
    "tool-get64": tool_requests(64, "range", "k000000000000042"),
    "prefix-delay": events(PREFIX_WATCHERS, "--pipeline", 32, "--rate", 50),
    "keys-delay": events(KEY_WATCHERS, "--pipeline", 128, "--rate", 1000),
    "put64": requests(64),
    "put256": requests(256),
    "cas64": requests(64, *COMPARE),
    "cas256": requests(256, *COMPARE),
    "tool-put64": tool_requests(64, *TOOL_PUT),
    "tool-put256": tool_requests(256, *TOOL_PUT),
    "tool-cas64": tool_requests(64, "stm", "--keys", 100 * KEYS, "--txn-wr-percent", 100,
                                "--val-size", VALUE_BYTES),
    "keys": events(KEY_WATCHERS, "--pipeline", 21),
    "prefix": events(PREFIX_WATCHERS, "--pipeline", 21),
    "tool-keys": tool_events(KEYS, KEYS, 3000),
    "tool-prefix": tool_events(1000, 1, 100),
    "list": paged_list,
}
FAILURES = (RowFailed, OSError, subprocess.TimeoutExpired)


def measure(args: argparse.Namespace, system: Any, name: str) -> dict[str, Report]:
    """A failed row has no report."""
    reports = {}
    with running(system):
        bench(system, *shape(256), "--load")
        for row in (row for row in ROWS if row in args.rows):
            try:
                reports[row] = ROWS[row](args, system)
                print(f"{name} {row}: {cell(reports[row])}", file=sys.stderr)
            except FAILURES as failure:
                print(f"{name} {row} FAILED: {failure}", file=sys.stderr)
    return reports


def cell(report: Report | None) -> str:
    if report is None:
        return "failed"
    p99 = f", p99 {report['p99_ms']:,.1f} ms" if "p99_ms" in report else ""
    tool_cpu = f" (tool: {report['tool_us']:,.1f} µs)" if "tool_us" in report else ""
    return f"{report.get('note') or format(report['rate'], ',.0f') + '/s'}{p99}, " \
           f"{report['cpu_us']:,.1f} µs{tool_cpu}"


def compare(args: argparse.Namespace, folder: str) -> bool:
    makers: dict[str, Callable[[str], Any]] = {
        "ostraka": ostraka, "etcd": lambda path: etcd(path, args.etcd)}
    results = [measure(args, makers[name](os.path.join(folder, name)), name)
               for name in args.systems]
    print(f"| Row | {' | '.join(args.systems)} | Ratio of rates |\n" +
          "|---" * (len(results) + 2) + "|")
    rows = [row for row in ROWS if row in args.rows]
    for row in rows:
        rates = [result[row]["rate"] for result in results if row in result]
        ratio = f"{rates[0] / rates[1]:.1f}" if len(rates) == 2 else "–"
        print(f"| `{row}` | {' | '.join(cell(each.get(row)) for each in results)} | {ratio} |")
    return all(len(result) == len(rows) for result in results)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW", help="(all except large)")
    parser.add_argument("--systems", nargs="+", choices=("ostraka", "etcd"),
                        default=["ostraka", "etcd"], help="to measure, in this order (both)")
    parser.add_argument("--etcd", default=systems.peer_program("etcd"), metavar="PROGRAM",
                        help="(from build/peers, otherwise from PATH)")
    parser.add_argument("--benchmark", default="benchmark", metavar="PROGRAM",
                        help="etcd's benchmark tool, 3.7 or later (benchmark, from PATH)")
    parser.add_argument("--seconds", type=float, default=10, help="of each load (10)")
    parser.add_argument("--list-keys", type=int, default=1_000_000, help="of list (1,000,000)")
    parser.add_argument("--large-gb", type=float, default=16, help="of values in large (16)")
    parser.add_argument("--large-nodes", type=int, choices=(1, 3), default=3,
                        help="with a replica in large; one replica then moves to a new node (3)")
    parser.add_argument("--large-rate", type=int, default=500,
                        help="gets and puts per second while large serves (500)")
    parser.add_argument("--keep-free-gb", type=float, default=15,
                        help="large refuses to start if it would leave less disk space (15)")
    parser.add_argument("--data", metavar="FOLDER",
                        help="on the disk that is to be measured (the temporary directory)")
    args = parser.parse_args()
    args.rows = args.rows or list(ROWS)
    if unknown := set(args.rows) - {*ROWS, "large"}:
        parser.error(f"unknown rows: {', '.join(sorted(unknown))}")
    needed = {"etcd": "etcd" in args.systems and set(args.rows) != {"large"},
              "benchmark": any(row.startswith(("tool-", "list")) for row in args.rows)}
    for option in (option for option, is_needed in needed.items() if is_needed):
        program = shutil.which(getattr(args, option))
        if program is None:
            parser.error(f"--{option}: {getattr(args, option)} is not a program")
        setattr(args, option, os.path.abspath(program))
    return args


def main() -> None:
    args = parse_arguments()
    with tempfile.TemporaryDirectory(dir=args.data) as folder:
        try:
            is_complete = set(args.rows) == {"large"} or compare(args, folder)
            if "large" in args.rows:
                with running(ostraka(os.path.join(folder, "large"), args.large_nodes)) as system:
                    large(args, system)
        except FAILURES as failure:
            sys.exit(f"FAILED: {failure}")
    sys.exit(0 if is_complete else 1)


if __name__ == "__main__":
    main()
