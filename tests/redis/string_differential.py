#!/usr/bin/env python3
"""Runs random commands on strings that are stored in chunks against Ostraka and Redis, and compares
the raw replies.

Usage: as differential.py. Most offsets are near the boundaries of chunks.
"""

import sys
from random import Random
from typing import Union

import differential

Words = list[Union[bytes, int]]

KEYS = [b"a", b"b", b"c"]
CHUNK_BYTES = 4096


class LongStrings:
    """A workload for differential.py."""

    def __init__(self, random: Random) -> None:
        self.random = random

    def key(self) -> bytes:
        return self.random.choice(KEYS)

    def offset(self, unit: int = 1) -> int:
        return self.random.randint(7, 13) * CHUNK_BYTES * unit + self.random.randint(-9, 9)

    def span(self, unit: int = 1) -> Words:
        first, last = sorted((self.offset(unit), self.offset(unit)))
        return [self.random.choice([first, first, 0, -first]), self.random.choice([last, -1])]

    def bit_span(self) -> Words:
        spans: list[Words] = [[], self.span(), [*self.span(8), b"BIT"]]
        return self.random.choice(spans)

    def value(self) -> bytes:
        return self.random.choice([b"\0", b"\xff", b"x\0"]) * self.random.choice([0, 1, 7, 5000])

    def field(self) -> Words:
        place: Words = [self.random.choice([b"u8", b"i13", b"i64", b"u63"]), self.offset(8)]
        change = self.random.choice([b"GET", b"SET", b"INCRBY"])
        return [change, *place] + ([] if change == b"GET" else [self.random.randint(-3, 3)])

    def command(self) -> list[bytes]:
        pick, key = self.random.choice, self.key()
        edits: list[Words] = [
            [b"SETRANGE", key, self.offset(), self.value()],
            [b"SETBIT", key, self.offset(8), pick([0, 1])],
            [b"APPEND", key, self.value()],
            [b"BITFIELD", key, *self.field(), *self.field()],
            [b"GETRANGE", key, *self.span()],
            [b"BITCOUNT", key, *self.bit_span()],
            [b"BITPOS", key, pick([0, 1]), *self.bit_span()],
            [b"GET", key]]
        others: list[Words] = [
            [b"BITOP", pick([b"AND", b"OR", b"XOR"]), key, self.key(), self.key()],
            [b"BITOP", b"NOT", key, self.key()],
            [b"BITPOS", key, pick([0, 1]), self.offset()],
            [b"GETBIT", key, self.offset(8)],
            [b"BITFIELD_RO", key, b"GET", b"i64", self.offset(8)],
            [pick([b"STRLEN", b"TYPE", b"INCR", b"GETDEL", b"PFCOUNT", b"LLEN"]), key],
            [pick([b"RENAME", b"MGET", b"COPY"]), key, self.key()],
            [b"GETSET", key, self.value()],
            [b"GETEX", key, b"PERSIST"],
            [b"EVAL", b"return redis.call('APPEND', KEYS[1], 'lua')", 1, key],
            [pick([b"MULTI", b"EXEC", b"EXEC"])]]
        return [word if isinstance(word, bytes) else b"%d" % word
                for word in pick(edits * 2 + others)]


if __name__ == "__main__":
    sys.exit(differential.main(LongStrings))
