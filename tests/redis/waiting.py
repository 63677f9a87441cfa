#!/usr/bin/env python3
"""Compares blocking commands with Redis: which client is served, with what, and in which order.

Usage: waiting.py --server PROGRAM [--seed N] [--count SEQUENCES] [--length STEPS]

Starts a node of PROGRAM and a redis-server, and runs the same steps on lists, sorted sets and
streams: some clients block and another writes. After each step the replies and the remaining data
must be equal. Exit code: 0 equal, 1 different, 77 Redis 7.0 is not installed.
"""

import argparse
import random
import select
import sys

from differential import show, start_ours, start_reference
from resp_client import Connection

WAITERS = 5
KEYS = [b"a", b"b", b"c"]
PATIENCE = 120.0  # for an answer that the other server has given


class Side:
    """One server: clients that may be waiting, and one that writes."""

    def __init__(self, endpoint):
        self.writer = Connection(endpoint)
        self.waiters = [Connection(endpoint) for _ in range(WAITERS)]
        self.ids = [waiter.ask("CLIENT", "ID").content for waiter in self.waiters]
        self.writer.ask("FLUSHALL")

    def answered(self, number, seconds):
        waiter = self.waiters[number]
        return bool(waiter.buffer) or bool(select.select([waiter.socket], [], [], seconds)[0])

    def contents(self):
        found = []
        for key in KEYS:
            kind = self.writer.ask("TYPE", key).content
            look = {b"list": ("LRANGE", key, 0, -1), b"zset": ("ZRANGE", key, 0, -1, "WITHSCORES"),
                    b"stream": ("XRANGE", key, "-", "+")}
            found.append(self.writer.ask(*look.get(kind, ("GET", key))).raw)
        return found

    def is_blocked(self, number):
        line = self.writer.ask("CLIENT", "LIST", "ID", self.ids[number]).content
        return b" flags=b " in line

    def close(self):
        for connection in [self.writer] + self.waiters:
            connection.close()


class Steps:
    def __init__(self, source):
        self.random = source
        self.pushed = 0

    def element(self):
        self.pushed += 1
        return b"%d" % self.pushed

    def waiting(self):
        pick = self.random.choice
        keys = self.random.sample(KEYS, self.random.randint(1, 3))
        sides = [pick([b"LEFT", b"RIGHT"]), pick([b"LEFT", b"RIGHT"])]
        return pick([
            [b"BLPOP"] + keys + [b"0"], [b"BRPOP"] + keys + [b"0"], [b"BZPOPMIN"] + keys + [b"0"],
            [b"BLMOVE", keys[0], pick(KEYS)] + sides + [b"0"],
            [b"BLMPOP", b"0", b"%d" % len(keys)] + keys + [sides[0], b"COUNT", b"2"],
            [b"BZMPOP", b"0", b"%d" % len(keys)] + keys + [b"MAX", b"COUNT", b"2"],
            [b"XREAD", b"BLOCK", b"0", b"STREAMS"] + keys + [b"%d" % self.pushed] * len(keys),
            [b"XREADGROUP", b"GROUP", b"g", pick([b"anna", b"ben"]), b"BLOCK", b"0", b"STREAMS",
             keys[0], b">"],
        ])

    def writing(self):
        pick, key = self.random.choice, self.random.choice(KEYS)
        push = [pick([b"RPUSH", b"LPUSH"]), key] + [self.element()
                                                    for _ in range(self.random.randint(1, 3))]
        add = [b"XADD", key, self.element(), b"f", b"v"]
        make = [b"XGROUP", b"CREATE", key, b"g", b"$", b"MKSTREAM"]
        return pick([
            [push], [push], [push], [add], [add],
            [make], [make], [[b"XGROUP", b"DESTROY", key, b"g"]],
            [[b"MULTI"], add, [b"XADD", key, self.element(), b"f", b"w"], [b"EXEC"]],
            [[b"ZADD", key, b"1", self.element(), b"2", self.element()]],
            [[b"DEL", key]], [[b"SET", key, b"string"]],
            [[b"RPUSH", b"other", self.element()], [b"RENAME", b"other", key]],
            [[b"MULTI"], push, [b"RPUSH", pick(KEYS), self.element()], [b"EXEC"]],
            [[b"MULTI"], push, [b"DEL", key], [b"EXEC"]],
        ])


def play(ours, redis, seed, length):
    """Returns what differs, or None."""
    steps, sides = Steps(random.Random(seed)), [Side(ours), Side(redis)]
    played, busy = [], []
    try:
        for _ in range(length):
            free = [n for n in range(WAITERS) if n not in busy]
            if free and steps.random.random() < 0.5:
                number, words = free[0], steps.waiting()
                played.append("waiter %d: %s" % (number, show(words)))
                for side in sides:
                    side.waiters[number].send(words)
                    while not side.answered(number, 0.0005) and not side.is_blocked(number):
                        pass
                busy.append(number)
            else:
                commands = steps.writing()
                played += ["writer: " + show(words) for words in commands]
                replies = [[side.writer.ask(*words).raw for words in commands] for side in sides]
                if replies[0] != replies[1]:
                    return played, replies
            # Redis serves all blocked clients before it answers this.
            sides[1].writer.ask("PING")
            for number in list(busy):
                if sides[1].answered(number, 0):
                    if not sides[0].answered(number, PATIENCE):
                        return played, "waiter %d has no answer" % number
                    one, other = (side.waiters[number].read().raw for side in sides)
                    if one != other:
                        return played, (one, other)
                    busy.remove(number)
            left = [side.contents() for side in sides]
            if left[0] != left[1]:
                return played, left
            early = [number for number in busy if sides[0].answered(number, 0)]
            if early:
                return played, "waiters %r have answers" % early
    finally:
        for side in sides:
            side.close()
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--server", metavar="PROGRAM", required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=50, help="sequences")
    parser.add_argument("--length", type=int, default=40, help="steps of a sequence")
    arguments = parser.parse_args()
    redis = start_reference()
    if redis is None:
        return 77
    ours = start_ours(arguments.server)
    try:
        for sequence in range(arguments.count):
            found = play(ours.endpoint, redis.endpoint, "%s/%s" % (arguments.seed, sequence),
                         arguments.length)
            if found is not None:
                print("sequence %d:\n  %s\n  %r" % (sequence, "\n  ".join(found[0]), found[1]))
                return 1
    finally:
        ours.stop()
        redis.stop()
    print("%d sequences are equal" % arguments.count)
    return 0


if __name__ == "__main__":
    sys.exit(main())
