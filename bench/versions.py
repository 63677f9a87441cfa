#!/usr/bin/env python3
"""Whether this program has lost some per cent of the headline rates against another version of it,
in database 0 and in a keyspace of one shard. Needs a machine that does nothing else.

One load scatters by far more than that, and so do two clusters of the same program. So short loads
take turns on a pair of clusters, then on a fresh pair; the margin is that of the pairs' ratios.
"""
import argparse
import contextlib
import math
import statistics
from typing import Any

import shards

LOADS: dict[str, tuple[int, tuple[object, ...]]] = {
    "GET, 64 clients": (0, ("--read-ratio", 1)),
    "SET, 1 client": (0, ("--clients", 1)),
    "SET, 64 clients": (0, ()),
    "GET, 64 clients, one shard": (shards.DATABASE, ("--read-ratio", 1)),
    "SET, 64 clients, one shard": (shards.DATABASE, ())}
PAIRS_MIN = 10  # with fewer, twice the standard error is no margin of about 95 %


def fill(system: Any) -> dict[int, int]:
    """The port of the leader, by database."""
    ports = {0: system.ports[system.leader()],
             shards.DATABASE: system.ports[shards.one_shard(system)]}
    shards.end(shards.begin([ports[0]], 0, "--load", "--pipeline", 4))
    return ports


def compare_pair(args: argparse.Namespace, number: int) -> dict[str, float]:
    """Of each load, this program's rate by the other's."""
    def use_other(system: Any) -> None:
        for command in system.commands:
            command[0] = args.against

    order = ["this", "other"][::1 if number % 2 == 0 else -1]
    ratios = {}
    with contextlib.ExitStack() as stack:
        ports = {name: fill(stack.enter_context(
            shards.cluster(args, prepare=use_other) if name == "other" else shards.cluster(args)))
            for name in order}
        for title, (database, flags) in LOADS.items():
            rates = dict.fromkeys(order, 0.0)
            for name in (order + order[::-1]) * (args.rounds // 2):
                load = shards.begin([ports[name][database]], database, "--duration", args.seconds,
                                    *flags)
                rates[name] += shards.end(load)["throughput"]
            ratios[title] = rates["this"] / rates["other"]
    return ratios


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("against", metavar="PROGRAM", help="an `ostraka` that knows keyspaces")
    parser.add_argument("--pairs", type=int, default=24, help="of clusters (24)")
    parser.add_argument("--rounds", type=int, default=16, help="of each load on a pair (16)")
    parser.add_argument("--seconds", type=float, default=0.25, help="of each load (0.25)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    if args.pairs < PAIRS_MIN or args.rounds < 2:
        parser.error(f"at least {PAIRS_MIN} pairs and 2 rounds")
    pairs = []
    for number in range(args.pairs):
        pairs.append(compare_pair(args, number))
        print(f"pair {number + 1} of {args.pairs}:",
              *(f"{ratio:.3f}" for ratio in pairs[-1].values()), flush=True)
    for title in LOADS:
        logs = [math.log(pair[title]) for pair in pairs]
        mean = statistics.mean(logs)
        margin = 2 * statistics.stdev(logs) / math.sqrt(len(logs))
        print(f"{title}: {math.exp(mean):.3f} of the other's rate "
              f"({math.exp(mean - margin):.3f} to {math.exp(mean + margin):.3f})")


if __name__ == "__main__":
    main()
