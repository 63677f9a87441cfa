#!/usr/bin/env python3
"""Runs the Redis comparisons in databases where nearly every key has its own shard.

Usage: shard_differential.py --server PROGRAM [--seed N] [--count SEQUENCES] [--keep-going]

Compares the replies of multi-key commands and transactions, and keyspace notifications. Exit code:
as for differential.py.
"""

import argparse
import os
import random
import subprocess
import sys
from typing import Any

import differential
from covered import command_name
from event_differential import EventPair
from resp_client import Connection
from stream_differential import StreamPair, Streams
from workload import COUNTED, KEYS, VALUES, Workload

# The workloads' commands use database 16 and some of databases 0 to 15.
SLOTS, RANGES = 16, 17
CUTS = {SLOTS: ["--partition", "slots", "--shards", "8"],
        RANGES: ["--partition", "range", "--split-at",
                 "a,b,c,counted:2,counted:3,geo,geo:2,key:1,key:2,large,s,t"]}
# Multi-key commands, grouped by the command that creates their input values.
FAMILIES = {
    "set": "bitop lcs mget mset msetnx pfcount pfmerge geosearchstore",
    "rpush": "blmove blmpop blpop brpop brpoplpush lmove lmpop rpoplpush sort",
    "sadd": "sdiff sdiffstore sinter sintercard sinterstore smove sunion sunionstore",
    "zadd": "bzmpop bzpopmax bzpopmin zdiff zdiffstore zinter zintercard zinterstore zmpop "
            "zrangestore zunion zunionstore",
}
OF_ANY_TYPE = "copy del exists move rename renamenx"


def not_compared(names: str) -> list[str]:
    return [name for name in names.split() if not differential.COVERED.times[name.encode()]]


class SeveralKeys(Workload):
    """Most keys are of one type, and most commands have several keys of that type."""

    def __init__(self, source: random.Random) -> None:
        super().__init__(source)
        filler = self.pick([name for name, family in FAMILIES.items() if not_compared(family)] or
                           list(FAMILIES))
        values = {"set": lambda: [self.pick(VALUES)],
                  "rpush": lambda: self.items() + self.items(),
                  "sadd": lambda: [b"f", *self.fields(), *self.fields()],
                  "zadd": lambda: [b"1", b"f", *self.scored()]}[filler]
        self.first = [[filler.encode(), key, *values()] for key in KEYS] + [
            [b"PFADD", key, *self.fields()] for key in COUNTED] + self.filling()[len(KEYS):]
        self.wanted = (FAMILIES[filler].split() * 3 + OF_ANY_TYPE.split() +
                       not_compared(FAMILIES[filler]) * 6 + [filler, "multi", "exec", "exec"])

    def command(self) -> list[bytes]:
        self.favoured = self.wanted
        while True:
            is_first = bool(self.first)
            words: list[bytes] = super().command()
            if is_first or words[0].lower().decode() in self.wanted or self.random.random() < 0.3:
                return words


class SeveralStreams(Streams):
    def command(self) -> list[bytes]:
        wanted = self.pick([b""] * 8 + [b"xread", b"xreadgroup", b"rename", b"copy"])
        while True:
            words: list[bytes] = super().command()
            if wanted in (b"", words[0].lower()):
                return words


class EventsByKeyPair(EventPair):
    """Shards send their notifications concurrently, and all but one shard after the reply."""

    def step(self, index: int, words: list[bytes]) -> tuple[Any, Any, str]:
        told, expected, verdict = super().step(index, words)
        if verdict != "different":
            return told, expected, verdict
        for database in CUTS:  # a scan waits until committed entries are applied
            self.listeners[0].speaker.ask("SELECT", database)
            self.listeners[0].speaker.ask("DBSIZE")
        told += self.listeners[0].events()
        one, other = (sorted(events, key=lambda event: (event[0].split(b":")[0], event[1]))
                      for events in (told, expected))
        return told, expected, "equal" if one == other else "different"


def in_database(pair_type: Any, database: int) -> Any:
    class CutPair(differential.Pair):
        def __init__(self, ours: str, redis: str) -> None:
            super().__init__(ours, redis)
            for number in CUTS:
                assert self.ours[0].ask("SELECT", number).kind == "+"
                assert self.ours[0].ask("FLUSHDB").kind == "+"
            for connection in self.ours + self.redis:
                connection.ask("SELECT", database)

        def step(self, index: int, words: list[bytes]) -> Any:
            name = command_name(words)
            differs = name == b"flushall" or (name == b"config|get" and b"databases" in words)
            return (None, None, "equal") if differs else super().step(index, words)

    # What the other pairs prepare goes into that database.
    return CutPair if pair_type is differential.Pair else type("Both", (pair_type, CutPair), {})


def cut(program: str, node: differential.Started) -> None:
    http = node.command[node.command.index("--http") + 1]
    for database, flags in CUTS.items():
        subprocess.run([os.path.abspath(program), "keyspace", "create", f"cut{database}", "--db",
                        str(database), *flags, "--split-ops", "0", "--split-bytes", "0",
                        "--endpoint", http], stdout=subprocess.DEVNULL, timeout=60, check=True)
        # A new leader wakes no waiters at first, and the workloads block for only a millisecond.
        connection = Connection(node.endpoint)
        connection.ask("SELECT", database)
        for key in KEYS:
            connection.ask("RPUSH", key, "item")
            connection.ask("BLPOP", key, 0)
        connection.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--server", metavar="PROGRAM", required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=10, help="sequences of each comparison")
    parser.add_argument("--keep-going", action="store_true", help="report every difference")
    arguments = parser.parse_args(namespace=argparse.Namespace(length=60, covers=None))
    redis = differential.start_reference("--databases", "18")
    if redis is None:
        return 77
    started, found = [redis], 0
    try:
        ours = differential.start_ours(arguments.server)
        started.append(ours)
        cut(arguments.server, ours)
        for workload, pair, database in ((SeveralKeys, differential.Pair, SLOTS),
                                         (SeveralKeys, differential.Pair, RANGES),
                                         (SeveralStreams, StreamPair, RANGES),
                                         (SeveralKeys, EventsByKeyPair, RANGES)):
            found += differential.differences(arguments, ours.endpoint, redis.endpoint, workload,
                                              in_database(pair, database))
            arguments.seed += 1000
    finally:
        for server in started:
            server.stop()
    missing = not_compared(" ".join([OF_ANY_TYPE, *FAMILIES.values()]))
    print(f"{found} differences; never compared on data: {' '.join(missing) or 'none'}")
    return 1 if found or missing else 0


if __name__ == "__main__":
    sys.exit(main())
