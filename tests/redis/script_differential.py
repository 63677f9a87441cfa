#!/usr/bin/env python3
"""Runs scripts on Ostraka and on Redis and compares the raw replies, and what is left behind.

Usage: script_differential.py --ours HOST:PORT | --server PROGRAM [--redis HOST:PORT] [--seed N]
                              [--count SCRIPTS]

The known scripts (known_scripts.py) first, then random ones. Servers are started as by
differential.py. Exit code: 0 equal, 1 different, 2 wrong use, 77 skipped.
"""

import argparse
import hashlib
import random
import sys

from covered import Covered
from differential import start_ours, start_reference
from known_scripts import BEFORE, FUNCTIONS, KNOWN, SINGLE
from resp_client import Connection

KEYS = ["a", "b", "c"]
VALUES = ["0", "1", "-7", "3.5", "x", "", "long " * 20, "\\0\\255"]
# Commands whose replies do not depend on server-specific order or time.
COMMANDS = [
    "'GET', {k}", "'SET', {k}, {v}", "'SET', {k}, {v}, 'NX', 'GET'", "'INCR', {k}",
    "'INCRBY', {k}, {i}", "'INCRBYFLOAT', {k}, {v}", "'APPEND', {k}, {v}", "'STRLEN', {k}",
    "'DEL', {k}, {k}", "'EXISTS', {k}, {k}", "'TYPE', {k}", "'MGET', {k}, {k}",
    "'MSETNX', {k}, {v}, {k}, {v}", "'RENAME', {k}, {k}", "'COPY', {k}, {k}", "'PERSIST', {k}",
    "'HSET', {k}, {v}, {v}", "'HGET', {k}, {v}", "'HMGET', {k}, {v}, {v}",
    "'HINCRBY', {k}, {v}, {i}",
    "'HINCRBYFLOAT', {k}, {v}, {v}", "'HDEL', {k}, {v}", "'HLEN', {k}",
    "'SADD', {k}, {v}, {v}", "'SREM', {k}, {v}", "'SCARD', {k}", "'SISMEMBER', {k}, {v}",
    "'ZADD', {k}, {i}, {v}", "'ZSCORE', {k}, {v}", "'ZRANGE', {k}, 0, -1, 'WITHSCORES'",
    "'ZINCRBY', {k}, {i}, {v}", "'ZPOPMIN', {k}", "'ZRANGEBYSCORE', {k}, '-inf', {i}",
    "'RPUSH', {k}, {v}, {v}", "'LPOP', {k}", "'LRANGE', {k}, 0, -1",
    "'LMOVE', {k}, {k}, 'LEFT', 'RIGHT'",
    "'LLEN', {k}", "'PING'", "'ECHO', {v}", "'DBSIZE'",
]
EXPRESSIONS = ["v{n}", "type(v{n}) == 'table' or tostring(v{n})", "type(v{n})", "{{v{n}, v{m}}}",
               "v{n} == v{m}",
               "type(v{n}) == 'table' and #v{n}", "v{n} and 1 or 2"]


class Writer:
    """Writes a random script: some calls, some conditions, one value."""

    def __init__(self, chosen):
        self.random = chosen

    def command(self):
        text = self.random.choice(COMMANDS)
        while "{" in text:
            text = text.replace("{k}", self.random.choice(["KEYS[1]", "KEYS[2]", "KEYS[3]"]), 1)
            text = text.replace("{v}", "'%s'" % self.random.choice(VALUES), 1)
            text = text.replace("{i}", str(self.random.choice([0, 1, -3, 2.5, 1e15])), 1)
        return text

    def script(self):
        lines = ["redis.setresp(3)"] if self.random.random() < 0.2 else []
        count = self.random.randint(1, 5)
        for number in range(1, count + 1):
            call = "pcall" if self.random.random() < 0.7 else "call"
            line = "local v%d = redis.%s(%s)" % (number, call, self.command())
            lines.append(line)
            if self.random.random() < 0.3:
                lines.append("if v%d then redis.pcall(%s) end" % (number, self.command()))
        value = self.random.choice(EXPRESSIONS)
        lines.append("return " + value.format(n=self.random.randint(1, count),
                                              m=self.random.randint(1, count)))
        return "\n".join(lines)


class Comparison:
    def __init__(self, ours, redis):
        self.ours, self.redis = Connection(ours), Connection(redis)
        self.differences = 0
        self.asked = 0
        self.covered = Covered()

    def ask(self, what, *words):
        self.asked += 1
        expected = self.redis.ask(*words)
        self.covered.note([str(word).encode() for word in words[:2]], expected)
        ours, redis = self.ours.ask(*words).raw, expected.raw
        if ours != redis:
            self.differences += 1
            print("%s:\n  %s\n  ours:  %r\n  redis: %r" % (what, words[:3], ours, redis))
        return ours == redis

    def state(self, what):
        for key in KEYS:
            self.ask(what, "TYPE", key)
            for words in (("GET", key), ("LRANGE", key, 0, -1), ("SCARD", key), ("HLEN", key),
                          ("ZRANGE", key, 0, -1, "WITHSCORES")):
                self.ask(what, *words)


def run_known(comparison):
    for words in BEFORE:
        comparison.ask("before", *words)
    for name, (text, calls) in KNOWN.items():
        digest = hashlib.sha1(text.encode()).hexdigest()
        comparison.ask(name, "SCRIPT", "LOAD", text)
        for keys, arguments in calls:
            comparison.ask(name, "EVALSHA", digest, len(keys), *keys, *arguments)
    for key in ("waiting", "jobs"):
        comparison.ask("after", "TYPE", key)
    comparison.ask("after", "LRANGE", "waiting", 0, -1)
    for text in SINGLE:
        comparison.ask("single", "EVAL", text, 0)
    for words in FUNCTIONS:
        comparison.ask("function", *words)
    exchange_libraries(comparison)
    for text in ("return redis.call('TYPE', 'jobs')", "return redis.call('DEL', 'jobs')"):
        digest = hashlib.sha1(text.encode()).hexdigest()
        for words in (("SCRIPT", "LOAD", text), ("SCRIPT", "EXISTS", digest, "none"),
                      ("EVALSHA_RO", digest, 0), ("EVAL_RO", text, 0), ("SCRIPT", "FLUSH"),
                      ("SCRIPT", "EXISTS", digest), ("EVALSHA_RO", digest, 0)):
            comparison.ask("read-only", *words)


def exchange_libraries(comparison):
    """The dumps differ in their bytes, so both servers restore both dumps."""
    for server in (comparison.ours, comparison.redis):
        dump = server.ask("FUNCTION", "DUMP")
        comparison.covered.note([b"function", b"dump"], dump)
        for words in (("FLUSH",), ("RESTORE", dump.content), ("STATS",),
                      ("LIST", "LIBRARYNAME", "r", "WITHCODE")):
            comparison.ask("exchange", "FUNCTION", *words)


def run_random(comparison, seed, count):
    for number in range(count):
        writer = Writer(random.Random("%s/%s" % (seed, number)))
        if number % 10 == 0:
            comparison.ask("flush", "FLUSHALL", "SYNC")
        what = "script %d of seed %s" % (number, seed)
        if writer.random.random() < 0.1:
            for words in (("MULTI",), ("INCR", "a"), ("EVAL", writer.script(), 3, *KEYS),
                          ("EXEC",)):
                comparison.ask(what, *words)
        comparison.ask(what, "EVAL", writer.script(), 3, *KEYS)
        if number % 10 == 9:
            comparison.state(what)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    where = parser.add_mutually_exclusive_group(required=True)
    where.add_argument("--ours", metavar="HOST:PORT")
    where.add_argument("--server", metavar="PROGRAM")
    parser.add_argument("--redis", metavar="HOST:PORT")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=500, help="random scripts")
    arguments = parser.parse_args()
    started = []
    try:
        if arguments.redis is None:
            redis = start_reference()
            if redis is None:
                return 77
            started.append(redis)
            arguments.redis = redis.endpoint
        if arguments.ours is None:
            started.append(start_ours(arguments.server))
            arguments.ours = started[-1].endpoint
        comparison = Comparison(arguments.ours, arguments.redis)
        for protocol in (2, 3):
            comparison.ours.ask("HELLO", protocol)
            comparison.redis.ask("HELLO", protocol)
            comparison.ask("flush", "FLUSHALL", "SYNC")
            run_known(comparison)
            run_random(comparison, "%s/%s" % (arguments.seed, protocol), arguments.count)
    finally:
        for server in started:
            server.stop()
    print("%d commands, seed %d: %d differences" %
          (comparison.asked, arguments.seed, comparison.differences))
    return 1 if not comparison.covered.report("scripts") or comparison.differences else 0


if __name__ == "__main__":
    sys.exit(main())
