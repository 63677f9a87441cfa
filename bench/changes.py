#!/usr/bin/env python3
"""Measures change streams on three nodes; see "Change streams" in bench/README.md. All figures
together take under three minutes. Needs an idle machine.

  cost      SET by 64 clients, in a keyspace with a stream against one without; nobody reads
  delay     from a change's timestamp to its line from `ostraka changes`, at half of the capacity
  reshape   the longest such delay across a split, a merge and the death of a shard's leader
  catch-up  the rate at which one `ostraka changes` prints retained changes
  idle      CPU time and log entries of idle shards, without and with a waiting consumer
"""
import argparse
import concurrent.futures
import contextlib
import os
import re
import select
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import figure_flags
import reshape
import shards
import systems

STREAM = ("--changes", "1h")
CHANGE_ID = re.compile(rb'^\{"id":"(\d+)-(\d+)"', re.MULTILINE)
RANKS_PER_MICROSECOND = 10**9
PATIENCE_SECONDS = 30


@contextlib.contextmanager
def consumer(port: int, *flags: str) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen([systems.OSTRAKA, "changes", systems.KEYSPACE, *flags, "--endpoint",
                           f"127.0.0.1:{port}"], stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def output(process: subprocess.Popen[bytes], seconds: float) -> Iterator[bytes]:
    """Yields whole lines as they arrive, until the consumer has finished or the time is over."""
    assert process.stdout is not None
    deadline, rest = time.monotonic() + seconds, b""
    # Stopping inside a line would lose that line for the next call.
    while (left := deadline - time.monotonic()) > 0 or rest:
        if not select.select([process.stdout], [], [], PATIENCE_SECONDS if rest else left)[0]:
            return
        if not (data := os.read(process.stdout.fileno(), 1 << 20)):
            if process.wait() != 0:
                sys.exit(f"the consumer exited with {process.returncode}")
            return
        lines, newline, rest = (rest + data).rpartition(b"\n")
        yield lines + newline


def delays_ms(lines: bytes) -> list[float]:
    """The nodes and the consumer share a clock. A timestamp is chosen before its write is
    replicated, so a delay includes the commit."""
    now_ms = time.time() * 1e3
    return [now_ms - int(ms) - int(number) // RANKS_PER_MICROSECOND / 1e3
            for ms, number in CHANGE_ID.findall(lines)]


def total(system: Any, name: str) -> float:
    return sum(shards.metric(systems.fetch(port, "/metrics"), name) for port in system.http)


def await_reader(system: Any) -> None:
    reshape.Operator(system).wait(lambda: total(system, "ostraka_changes_readers") > 0)


def cost(args: argparse.Namespace) -> None:
    with shards.cluster(args) as plain, shards.cluster(args) as streamed:
        shards.in_turn(args, "SET, 64 clients", {
            name: shards.way(args, system, [system.ports[shards.one_shard(system, *flags)]],
                             shards.DATABASE)
            for name, system, flags in (("no stream", plain, ()), ("a stream", streamed, STREAM))})


def delay(args: argparse.Namespace) -> None:
    with shards.cluster(args) as system:
        port = system.ports[shards.one_shard(system, *STREAM)]
        rate = int(shards.way(args, system, [port], shards.DATABASE)()["rate"] / 2)
        seconds = args.seconds * args.rounds
        delays: list[float] = []
        with consumer(port) as process:
            await_reader(system)
            load = shards.begin([port], shards.DATABASE, "--rate", rate, "--duration", seconds)

            def receive(limit: float, enough: float) -> None:
                for lines in output(process, limit):
                    delays.extend(delays_ms(lines))
                    if len(delays) >= enough:
                        return
            while load.poll() is None:
                receive(0.1, float("inf"))
            report = shards.end(load)
            # Leaving out the changes that are still under way would hide the longest delays.
            if len(delays) < report["operations"]:
                receive(PATIENCE_SECONDS, report["operations"])
    if len(delays) < max(report["operations"], 1):
        sys.exit(f"{len(delays)} of {report['operations']} changes arrived")
    delays.sort()
    print(f"delay at {report['throughput']:,.0f} SET/s ({rate:,} offered): "
          f"p50 {delays[len(delays) // 2]:.1f} ms, p99 {delays[len(delays) * 99 // 100]:.1f} ms, "
          f"maximum {delays[-1]:.1f} ms; p99 of SET {report['p99_ms']:.1f} ms")


def longest_delay(process: subprocess.Popen[bytes], act: Callable[[], None],
                  seconds: float) -> float:
    """From the start of `act` until the consumer has a change from `seconds` after its end."""
    longest, enough = 0.0, float("inf")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        acting = pool.submit(act)
        for lines in output(process, PATIENCE_SECONDS + seconds):
            delays = delays_ms(lines)
            longest = max([longest, *delays])
            if acting.done():
                acting.result()
                enough = min(enough, time.time() + seconds)
            if delays and time.time() - delays[-1] / 1e3 >= enough:
                return longest
    sys.exit("the stream has not resumed")


def across_reshaping(args: argparse.Namespace) -> None:
    """With two shards, the writes to one wait in the stream while the other is unavailable. The
    clients and the consumer use n1, and n3 is killed."""
    def lead(index: int, node: str) -> None:
        if (shard := operator.shards()[index])["leader"] != node:
            operator.order("shard", "transfer", shard["id"], "--to", node)

    def kill_leader() -> None:
        lead(0, "n3")  # in case the cluster has moved the leadership again
        system.end(2)
        operator.wait(lambda: operator.shards()[0]["leader"] not in (None, "n3"))

    with shards.cluster(args) as system:
        operator, port = reshape.Operator(system), system.ports[0]
        system.create_keyspace(shards.DATABASE, 2, *shards.NEVER_CUT, *STREAM)
        lead(0, "n2")
        lead(1, "n1")
        rate = int(shards.way(args, system, [port], shards.DATABASE)()["rate"] / 2)
        print(f"longest delay at {rate:,} SET/s offered")
        with consumer(port) as process:
            await_reader(system)
            load = shards.begin([port], shards.DATABASE, "--rate", rate, "--duration", 3600)
            try:
                for name, act in (("no event", lambda: None), ("split", operator.split),
                                  ("merge", operator.merge),
                                  ("leadership transfer", lambda: lead(0, "n3")),
                                  ("failover", kill_leader)):
                    print(f"  {name}: {longest_delay(process, act, args.seconds):,.0f} ms")
            finally:
                load.kill()
                load.communicate()


def catch_up(args: argparse.Namespace) -> None:
    with shards.cluster(args) as system:
        port = system.ports[shards.one_shard(system, *STREAM)]
        shards.way(args, system, [port], shards.DATABASE)()
        began, before = time.monotonic(), sum(system.cpu_seconds())
        with consumer(port, "--from", "0", "--until-now") as process:
            count = sum(lines.count(b"\n") for lines in output(process, PATIENCE_SECONDS))
        seconds, used = time.monotonic() - began, sum(system.cpu_seconds()) - before
    if count == 0:
        sys.exit("no change arrived")
    print(f"catch-up: {count:,} changes at {count / seconds:,.0f}/s, "
          f"{used * 1e6 / count:.1f} CPU-µs of the nodes each")


def idle(args: argparse.Namespace) -> None:
    def show(title: str) -> None:
        # Neither the creation nor the consumer's first request is part of the steady state.
        reshape.Operator(system).wait(
            lambda: total(system, "ostraka_shards_asleep") >= len(system.http) * args.shards)
        entries = total(system, "ostraka_entries_proposed_total")
        began, before = time.monotonic(), sum(shards.running_seconds(system))
        time.sleep(args.seconds * args.rounds)
        used, seconds = sum(shards.running_seconds(system)) - before, time.monotonic() - began
        entries = total(system, "ostraka_entries_proposed_total") - entries
        print(f"  {title}: all nodes use {100 * used / seconds:.2f} % of a core, "
              f"{entries / seconds:,.1f} log entries/s")

    with shards.cluster(args) as system:
        system.create_keyspace(shards.DATABASE, args.shards, *shards.NEVER_CUT, *STREAM)
        print(f"{args.shards:,} idle shards")
        show("no consumer")
        with consumer(system.ports[0]) as process:
            await_reader(system)
            time.sleep(args.seconds)
            show("a waiting consumer")
            if process.poll() is not None:
                sys.exit(f"the consumer exited with {process.returncode}")


FIGURES = {"cost": cost, "delay": delay, "reshape": across_reshaping, "catch-up": catch_up,
           "idle": idle}


def main() -> None:
    parser = figure_flags.make_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=5,
                        help="in which loads take turns; delay and idle last as long as all (5)")
    parser.add_argument("--shards", type=int, default=1000, help="of idle (1,000)")
    args = figure_flags.parse(parser, FIGURES)
    for name in args.figures:
        FIGURES[name](args)
        sys.stdout.flush()


if __name__ == "__main__":
    main()
