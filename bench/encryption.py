#!/usr/bin/env python3
"""Measures the cost of encryption at rest; see "Encryption at rest" in bench/README.md. Two
clusters run side by side, one of them encrypted, and their loads take turns. Needs an idle machine
and about eight minutes.

  set      SET of 256-byte values by 64 clients
  get      GET by 64 clients, from the record cache
  engine   GET without a record cache, after a restart. Reads decrypt table blocks if the data
           is larger than the engine's block cache of 64 MiB, as it is with the default --keys
  large    SET of 128 KiB values by 8 clients, which go to blob files
"""
import argparse
import contextlib
import os
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

import figure_flags
import shards
import systems

LARGE_KEYS = 1000
READ = ("--read-ratio", 1)
LARGE = ("--value-size", 128 << 10, "--clients", 8)
FIGURES = {"set": "SET, 64 clients", "get": "GET, 64 clients",
           "engine": "GET without a record cache, 64 clients", "large": "SET of 128 KiB, 8 clients"}


@contextlib.contextmanager
def clusters(args: argparse.Namespace) -> Iterator[dict[str, Any]]:
    """Both are filled with --keys keys."""
    with tempfile.TemporaryDirectory() as folder:
        flags = ("--encryption-key-file", os.path.join(folder, "master.key"))
        subprocess.run([systems.OSTRAKA, "key", "generate", *flags], check=True,
                       stdout=subprocess.DEVNULL)
        with shards.cluster(args, args.nodes) as plain, \
                shards.cluster(args, args.nodes, flags=flags) as encrypted:
            for system in (plain, encrypted):
                shards.end(shards.begin(system.ports, 0, "--load", "--pipeline", 4, keys=args.keys))
            yield {"plaintext": plain, "encrypted": encrypted}


def restart_without_cache(system: Any) -> None:
    """A clean stop also moves the memtables to tables."""
    system.add_flags("--cache-mb", "0")
    for i in range(len(system.ports)):
        system.end(i, signal.SIGTERM)
        system.restart(i)


def load(args: argparse.Namespace, system: Any, figure: str) -> Callable[[], shards.Report]:
    flags = {"set": (), "large": LARGE}.get(figure, READ)
    keys = min(args.keys, LARGE_KEYS) if figure == "large" else args.keys

    def run() -> shards.Report:
        ports = [system.ports[system.leader()]]
        report = shards.measure(system, lambda: [shards.begin(
            ports, 0, "--duration", args.seconds, *flags, keys=keys)], finds_all=flags == READ)
        if flags != READ:
            system.rest()  # or its compactions would slow down the other cluster's load
        return report
    return run


def main() -> None:
    parser = figure_flags.make_parser(__doc__)
    parser.add_argument("--nodes", type=shards.above_zero(int), default=3,
                        help="of each cluster (3)")
    parser.add_argument("--keys", type=shards.above_zero(int), default=500_000, help="(500,000)")
    parser.add_argument("--rounds", type=shards.above_zero(int), default=5,
                        help="in which the loads take turns (5)")
    args = figure_flags.parse(parser, FIGURES)
    # Only `engine` changes the nodes' flags, so it gets clusters of its own.
    for figures in ([name for name in FIGURES if name != "engine"], ["engine"]):
        if chosen := [name for name in figures if name in args.figures]:
            with clusters(args) as both:
                for system in both.values():
                    if chosen == ["engine"]:
                        restart_without_cache(system)
                    system.rest()
                for figure in chosen:
                    shards.in_turn(args, FIGURES[figure],
                                   {name: load(args, each, figure) for name, each in both.items()})


if __name__ == "__main__":
    main()
