#!/usr/bin/env python3
"""Compares the commands and options that Redis 8 and Valkey 9 added with those servers.

Usage: newer_differential.py --server PROGRAM [--seed N] [--count SEQUENCES]

OSTRAKA_NEWER_REDIS names a redis-server 8.8 or later, and OSTRAKA_VALKEY a valkey-server 9.1 or
later. Random commands run alone, in MULTI and in scripts, in database 0 and in a database where
each key has its own shard. Replies, the keys' contents and keyspace notifications are compared, and
so are the descriptions from COMMAND. Exit code: 0 equal, 1 different, 77 skipped.
"""

import argparse
import collections
import os
import random
import re
import subprocess
import sys
import time

from command_table import description, plain
from covered import commands_of, has_found
from differential import start_ours, start_redis
from event_differential import Listener
from resp_client import Connection

STEPS = 80
SHARDED = 16
STRINGS, STREAMS, OTHERS = ("a", "b", "c"), ("s", "t"), ("g", "h", "y", "z")
VALUES = ("1", "7", "-3", "2.5", "", "text", "\xff\x00\xf0", "9223372036854775807")
GROUPS = ("g1", "g2")
REFERENCES = ([], ["KEEPREF"], ["DELREF"], ["ACKED"], ["acked"])
HOUR_MS = 3_600_000
FAR = 4102444800  # 2100
SCRIPT = "return redis.pcall(unpack(ARGV))"
TYPE_GROUPS = b"string bitmap hash list set sorted-set geo stream generic hyperloglog".split()
LEFT_OUT = {b"waitaof", b"xcfgset", b"xidmprecord", b"xnack"}  # docs/redis/newer-commands.md


class Commands:
    """What both servers have. A method whose name is in upper case draws that kind of command."""

    def __init__(self, seed, reference):
        self.random = random.Random(seed)
        self.pick = self.random.choice
        self.reference = reference
        self.last_id = 0
        self.kinds = [name for name in dir(self) if name.split("_")[0].isupper()]

    def key(self, keys):
        return self.pick(keys if self.random.random() < 0.93 else STRINGS + STREAMS + OTHERS)

    def some(self, *options):
        chosen = [option for option in options if self.random.random() < 0.4]
        self.random.shuffle(chosen)
        return [word for option in chosen for word in option]

    def expiry(self, *others):
        return self.pick([["EX", 5000], ["px", 9_000_000], ["EXAT", FAR], ["PXAT", FAR * 1000 + 1],
                          ["EX", self.pick((0, "x"))], *others])

    def compared(self, key):
        current = self.reference.ask("GET", key)
        matches = current.kind == "$" and current.content is not None and self.pick((True, False))
        return current.content if matches else self.pick(VALUES)

    def SET(self):
        return ["SET", self.pick(STRINGS), self.pick(VALUES), *self.some(["EX", 7000])]

    def DEL(self):
        return ["DEL", self.pick(STRINGS + OTHERS)]

    def SET_IFEQ(self):
        key = self.key(STRINGS)
        return ["SET", key, self.pick(VALUES), "IFEQ", self.compared(key),
                *self.some(["GET"], self.expiry(["KEEPTTL"]))]

    def MSETEX(self):
        keys = [self.key(STRINGS) for _ in range(self.random.randint(1, 3))]
        return ["MSETEX", len(keys), *(word for key in keys for word in (key, self.pick(VALUES))),
                *self.some(self.pick((["NX"], ["xx"], ["XX"], ["NX", "XX"], ["GET"])),
                           self.expiry(["KEEPTTL"]))]

    def ZADD(self):
        return ["ZADD", self.pick("yz"), self.pick((1, 2.5, "inf")), self.pick("mno")]

    def ZRANK_WITHSCORE(self):
        return [self.pick(("ZRANK", "ZREVRANK")), self.key("yz"), self.pick("mno"), "WITHSCORE"]


class RedisCommands(Commands):
    def first(self):
        return [["XGROUP", "CREATE", key, group, 0, "MKSTREAM"]
                for key in STREAMS for group in GROUPS[:self.random.randint(1, 2)]]

    def comparison(self, key):
        name = self.pick(("IFEQ", "IFNE", "IFDEQ", "ifdne"))
        if name in ("IFEQ", "IFNE"):
            return [name, self.compared(key)]
        digest = self.reference.ask("DIGEST", key)
        own = digest.content if digest.kind == "$" and digest.content else b"f" * 16
        return [name, self.pick((own, own.upper(), b"0" * 16))]

    def ids(self):
        ids = [self.random.randint(max(1, self.last_id - 8), self.last_id + 1)
               for _ in range(self.random.randint(1, 4))]
        return ["IDS", len(ids), *ids]

    def trimming(self):
        bound = self.pick((["MAXLEN", self.random.randrange(5)],
                           ["MINID", max(0, self.last_id - self.random.randrange(6))]))
        return self.pick((bound + self.pick(REFERENCES), self.pick(REFERENCES) + bound))

    def SET_COMPARED(self):
        key = self.key(STRINGS)
        return ["SET", key, self.pick(VALUES), *self.comparison(key),
                *self.some(["GET"], self.expiry(["KEEPTTL"]))]

    def DELEX(self):
        key = self.key(STRINGS)
        return ["DELEX", key, *self.pick([[], ["IFEQ"]] + [self.comparison(key)] * 8)]

    def DIGEST(self):
        return ["DIGEST", self.key(STRINGS)]

    def INCREX(self):
        numbers = (-5, 0, 1, 3, 8, 2 ** 63 - 1, -2 ** 63, self.pick((2, 2, "x")))
        by = self.pick(([], ["BYINT", self.pick(numbers)], ["BYFLOAT", self.pick((0.25, -1.5))]))
        return ["INCREX", self.key(STRINGS), *by,
                *self.some(["SATURATE"], ["LBOUND", self.pick(numbers)],
                           ["UBOUND", self.pick(numbers)],
                           self.expiry(["PERSIST"]) + self.some(["ENX"]))]

    def BITOP_RELATING(self):
        return ["BITOP", self.pick(("DIFF", "diff1", "ANDOR", "ONE")), self.pick(STRINGS),
                *(self.key(STRINGS) for _ in range(self.random.randint(1, 4)))]

    def AGGREGATE_COUNT(self):
        name = self.pick(("ZUNION", "ZINTER", "ZUNIONSTORE", "ZINTERSTORE"))
        options = [2, "y", "z", *self.some(["WEIGHTS", 2, 0.5]), "AGGREGATE", "COUNT"]
        return [name, self.pick("yz"), *options] if "STORE" in name else [
            name, *options, "WITHSCORES"]

    def XADD(self):
        self.last_id += 1
        return ["XADD", self.pick(STREAMS), self.last_id, "f", self.pick(VALUES)]

    XADD_MORE = XADD_EVEN_MORE = XADD

    def XADD_TRIMMING(self):
        words = self.XADD()
        return words[:2] + self.trimming() + words[2:]

    def XTRIM(self):
        return ["XTRIM", self.key(STREAMS), *self.trimming()]

    def XDELEX(self):
        return ["XDELEX", self.key(STREAMS), *self.pick(REFERENCES), *self.ids()]

    def XACKDEL(self):
        return ["XACKDEL", self.key(STREAMS), self.pick(GROUPS), *self.pick(REFERENCES),
                *self.ids()]

    def XREAD_LAST(self):
        return ["XREAD", *self.some(["COUNT", 2]), "STREAMS", *STREAMS, "+", self.pick("+$")]

    def XREADGROUP(self):
        return ["XREADGROUP", "GROUP", self.pick(GROUPS), "anna",
                "STREAMS", self.pick(STREAMS), ">"]

    def XCLAIM(self):
        """Makes an entry idle for longer than CLAIM asks, and never as long as another entry."""
        delivered = int(time.time() * 1000) - self.random.randrange(2, 90_000) * HOUR_MS
        return ["XCLAIM", self.pick(STREAMS), "g1", "ben", 0, self.ids()[2], "TIME", delivered,
                "FORCE", "JUSTID"]

    def XREADGROUP_CLAIM(self):
        keys = self.random.sample(STREAMS, self.random.randint(1, 2))
        return ["XREADGROUP", "GROUP", "g1", "carl", *self.some(["COUNT", 2], ["NOACK"]),
                "CLAIM", HOUR_MS, "STREAMS", *keys, *[self.pick(">>>0")] * len(keys)]


class ValkeyCommands(Commands):
    def first(self):
        return [self.GEOADD()]

    def point(self):
        return round(self.random.uniform(-20, 30), 4), round(self.random.uniform(20, 60), 4)

    def GEOADD(self):
        return ["GEOADD", "g", *(word for i in range(40) for word in (*self.point(), i))]

    def BYPOLYGON(self):
        count = self.random.randint(3, 7)
        polygon = ["BYPOLYGON", count, *(word for _ in range(count) for word in self.point())]
        if self.random.random() < 0.3:
            return ["GEOSEARCHSTORE", "h", "g", *polygon, *self.some(["COUNT", 3])]
        return ["GEOSEARCH", "g", *polygon, self.pick(("ASC", "DESC")),
                *self.some(["WITHDIST"], ["WITHHASH"], ["COUNT", 4])]

    def DELIFEQ(self):
        key = self.key(STRINGS)
        return ["DELIFEQ", key, self.compared(key)]

    def BITCOUNT_START(self):
        return ["BITCOUNT", self.key(STRINGS), self.random.randint(-3, 3)]

    def HSETEX_KEY_CONDITION(self):
        return ["HSETEX", self.key("h"), self.pick(("NX", "XX")),
                *self.some([self.pick(("FNX", "FXX"))], ["EX", 5000]),
                "FIELDS", 1, self.pick(("nx", "f")), self.pick(VALUES)]

    def ZSCAN_NOSCORES(self):
        return ["ZSCAN", self.pick("yz"), 0, "MATCH", self.pick("mno"), "NOSCORES"]


def contents(connection, key):
    def ask(*words):
        return plain(connection.ask(*words))

    kind = ask("TYPE", key)
    if kind == b"stream":
        return [ask("XRANGE", key, "-", "+")] + [
            [(entry[0], entry[1], entry[3])
             for entry in ask("XPENDING", key, group[b"name"], "-", "+", 1000)]
            for group in ask("XINFO", "GROUPS", key)]
    read = {b"string": ("GET", key), b"hash": ("HGETALL", key),
            b"zset": ("ZRANGE", key, 0, -1, "WITHSCORES")}.get(kind)
    value, ttl = read and ask(*read), ask("TTL", key)
    if kind == b"zset":
        value = [(member, float(score)) for member, score in value]
    return value, ttl if ttl < 0 else round(ttl / 1000) if ttl < 10_000 else ask("PEXPIRETIME", key)


def without_clock(raw):
    """Rounds the idle times of claimed entries to hours."""
    return re.sub(rb":(\d{7,12})(\r\n:\d+\r\n)",
                  lambda found: b":%d%s" % (round(int(found[1]) / HOUR_MS), found[2]), raw)


def run_in(way, connection, words):
    if way == "script":
        keys = STRINGS + STREAMS + OTHERS
        return connection.ask("EVAL", SCRIPT, len(keys), *keys, *words)
    if way == "multi":
        for queued in (["MULTI"], ["EXISTS", *STRINGS], words):
            connection.ask(*queued)
        reply = connection.ask("EXEC")
        return reply.content[1] if reply.kind == "*" else reply
    return connection.ask(*words)


class Both:
    def __init__(self, endpoints):
        self.servers = [Connection(endpoint) for endpoint in endpoints]
        self.listeners = [Listener(endpoint) for endpoint in endpoints]
        self.found = collections.Counter()  # by kind of command, and by its name

    def events(self):
        # The order of the events of one command differs between the reference servers.
        return [sorted(event for event in listener.events()
                       if not event[0].endswith(b"createconsumer")) for listener in self.listeners]

    def compare(self, words, way, database):
        ours, reference = (run_in(way, server, words) for server in self.servers)
        replies = [without_clock(reply.raw) for reply in (ours, reference)]
        assert replies[0] == replies[1], (way, words, replies)
        events = self.events()
        # Shards notify after the reply.
        assert database == SHARDED or events[0] == events[1], (way, words, events)
        for key in set(words) & set(STRINGS + STREAMS + OTHERS):
            stored = [contents(server, key) for server in self.servers]
            assert stored[0] == stored[1], (way, words, key, stored)
        return has_found(reference)

    def run(self, commands, database):
        for server in self.servers:
            for words in (["HELLO", 3], ["SELECT", database], ["FLUSHDB"], ["DBSIZE"]):
                assert server.ask(*words).kind != "-", words
        self.events()
        for words in commands.first():
            self.compare(words, "alone", database)
        for _ in range(STEPS):
            kind = commands.pick(commands.kinds)
            words = getattr(commands, kind)()
            if self.compare(words, commands.pick(("alone", "alone", "multi", "script")), database):
                self.found.update((kind, words[0].lower()))

    def compare_descriptions(self, names):
        """Also fails if the reference has a command for the core types that nobody has noticed."""
        ours, reference = self.servers
        for name, docs in plain(reference.ask("COMMAND", "DOCS")).items():
            if docs[b"group"] in TYPE_GROUPS and name not in LEFT_OUT:
                assert description(ours, name), ("unknown command", name)
        for name in names:
            described = [description(server, name) for server in self.servers]
            assert described[0] == described[1], (name, described)


def start_named(variable, field, version_min):
    program = os.environ.get(variable)
    if not program:
        print(f"skipped: {variable} is not set")
        return None
    server = start_redis("--databases", str(SHARDED + 1), program=os.path.abspath(program))
    info = Connection(server.endpoint).ask("INFO", "server").content
    version = re.search(field + rb":(\d+)\.(\d+)", info)
    if not version or tuple(map(int, version.groups())) < version_min:
        server.stop()
        sys.exit("%s must name version %d.%d or later" % (variable, *version_min))
    return server


def create_sharded_database(program, node):
    subprocess.run([os.path.abspath(program), "keyspace", "create", "cut", "--db", str(SHARDED),
                    "--partition", "range", "--split-at", "b,c,g,h,s,t,y,z", "--split-ops", "0",
                    "--split-bytes", "0", "--endpoint",
                    node.command[node.command.index("--http") + 1]],
                   stdout=subprocess.DEVNULL, timeout=60, check=True)


def compare_with(reference, ours, commands_type, names, arguments):
    """Draws more sequences until each kind of command has found data."""
    both = Both([ours.endpoint, reference.endpoint])
    seed, missing = arguments.seed, True
    while missing or seed < arguments.seed + arguments.count:
        assert seed < arguments.seed + arguments.count + 100, ("never found data", missing)
        commands = commands_type(seed, both.servers[1])
        try:
            both.run(commands, SHARDED if seed % 2 else 0)
        except AssertionError as difference:
            raise AssertionError(f"--seed {seed}: {difference}") from None
        missing = [name for name in commands.kinds + [name.decode() for name in names]
                   if not both.found[name]]
        seed += 1
    both.compare_descriptions(names)
    print(f"{commands_type.__name__}: {(seed - arguments.seed) * STEPS} commands are equal")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--server", metavar="PROGRAM", required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=10, help="sequences for each server")
    arguments = parser.parse_args()
    of_redis = commands_of("newer", (8, 8))
    of_valkey = [name for name in commands_of("newer", (9, 1)) if name not in of_redis]
    started = []
    try:
        started.append(start_named("OSTRAKA_NEWER_REDIS", b"redis_version", (8, 8)))
        started.append(start_named("OSTRAKA_VALKEY", b"valkey_version", (9, 1)))
        if None in started:
            return 77
        started.append(start_ours(arguments.server))
        redis, valkey, ours = started
        create_sharded_database(arguments.server, ours)
        compare_with(redis, ours, RedisCommands, of_redis, arguments)
        compare_with(valkey, ours, ValkeyCommands, of_valkey, arguments)
    except AssertionError as difference:
        print(f"different, ours first: {difference}")
        return 1
    finally:
        for server in filter(None, started):
            server.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
