#!/usr/bin/env python3
"""Runs random commands on hashes with expiring fields against Ostraka and Redis, and compares their
replies and keyspace notifications.

Usage: field_differential.py --server PROGRAM [--seed N] [--count N]

Needs redis-server 7.4 or later, named by OSTRAKA_NEWER_REDIS or on the PATH. With 8.0 or later,
HGETEX, HSETEX and HGETDEL are compared too. Exit code: 0 equal, 1 different, 77 skipped.
"""

import argparse
import os
import random
import re
import shutil
import sys

from covered import Covered
from differential import start_ours, start_redis
from event_differential import Listener
from resp_client import Connection

FAR = 4102444800  # 2100
STEPS = 200
# Seconds between any two relative times, so that clock differences cannot change their order.
APART = 1000
KEYS = ("a", "b", "c")
TELLING = {"HTTL": 1, "HPTTL": 1000, "HEXPIRETIME": 1, "HPEXPIRETIME": 1000}  # units in a second
SETTING = {"EX": "HEXPIRE", "PX": "HPEXPIRE", "EXAT": "HEXPIREAT", "PXAT": "HPEXPIREAT"}
WRONG = ("x", "-1", "", "1.5", "9223372036854775807", "70368744177664")
COUNT_ERRORS = {b"-ERR wrong number of arguments for 'hsetex' command\r\n",
                b"-ERR invalid number of fields\r\n"}


def start_newer_redis(*flags):
    """Returns the server and its version, or no server and prints why if it lacks field expiry. An
    explicitly named server that is unsuitable fails the test."""
    named = os.environ.get("OSTRAKA_NEWER_REDIS")
    program = named and shutil.which(named)
    if named and not program:
        sys.exit("OSTRAKA_NEWER_REDIS=%s is no program" % named)
    server, version = start_redis(*flags, program=program and os.path.abspath(program)), ()
    if server is not None:
        info = Connection(server.endpoint).ask("INFO", "server").content
        version = tuple(map(int, re.search(rb"redis_version:(\d+)\.(\d+)", info).groups()))
        if version >= (7, 4):
            return server, version
        server.stop()
    reason = "fields expire from Redis 7.4 on, and here is %s" % (
        ".".join(map(str, version)) or "none")
    if named:
        sys.exit("OSTRAKA_NEWER_REDIS=%s: %s" % (named, reason))
    print("skipped: %s; OSTRAKA_NEWER_REDIS names another redis-server" % reason)
    return None, version


class Commands:
    def __init__(self, seed, version):
        self.random = random.Random(seed)
        self.version = version
        self.size = self.random.choice((4, 400))
        self.seconds = self.random.sample(range(APART, 1000 * APART, APART), STEPS)

    def names(self):
        count = self.random.choice((1, 2, self.size // 2))
        return ["f%d" % i for i in self.random.sample(range(self.size), count)]

    def time(self):
        way = self.random.choice(list(SETTING))
        seconds = FAR + self.random.randrange(3) if way.endswith("AT") else self.seconds.pop()
        number = seconds * 1000 + self.random.randrange(2) if way[0] == "P" else seconds
        return way, 0 if self.random.random() < 0.15 else number

    def draw(self):
        choice = self.random.choice
        key, names, (way, time) = choice(KEYS), self.names(), self.time()
        fields = ["FIELDS", len(names), *names]
        pairs = [word for name in names for word in (name, self.random.randrange(9))]
        timed = [[SETTING[way], key, time, *condition, *fields]
                 for condition in ([], [choice(("NX", "xx"))], [choice(("GT", "lt"))])]
        timed += [[choice(list(TELLING)), key, *fields]] * 2 + [["HPERSIST", key, *fields]]
        if self.version >= (8, 0):
            # Only Redis sends "new" for a hash that one command both creates and deletes.
            timed += [["HGETDEL", key, *fields],
                      ["HGETEX", key, *choice(([], ["PERSIST"], [way, time])), *fields],
                      ["HSETEX", key, *choice(([], ["FNX"], ["FXX"]) if time else (["FXX"],)),
                       *choice(([], ["KEEPTTL"], [way, time])), *fields[:2], *pairs]]
        if self.random.random() < 0.5:
            return self.perhaps_wrong(choice(timed))
        return choice([["HSET", key, *pairs]] * 4 + [
            ["HDEL", key, *names], ["HSETNX", key, *pairs[:2]], ["HINCRBY", key, names[0], 2],
            ["HINCRBYFLOAT", key, names[0], "0.5"], ["HMGET", key, *names],
            [choice(("HLEN", "HGETALL", "HKEYS", "TYPE", "TTL", "DEL")), key], ["DBSIZE"],
            choice((["RENAME", key, choice(KEYS)], ["COPY", key, choice(KEYS), "REPLACE"],
                    ["SET", "c", "text"]))])

    def perhaps_wrong(self, words):
        """Later versions accept the arguments in any order and word their errors differently."""
        if self.version < (8, 4) and self.random.random() < 0.15:
            at = self.random.randrange(2, words.index("FIELDS") + 2)
            words[at:at + 1] = self.random.choice(([], [self.random.choice(WRONG)]))
        return words


def are_alike(name, ours, redis):
    if ours.kind != "*" or redis.kind != "*" or len(ours.content) != len(redis.content):
        return ours.raw == redis.raw
    one, other = ([item.content for item in reply.content] for reply in (ours, redis))
    if name in TELLING:
        unit = TELLING[name]
        return all(abs(a - b) < APART * unit / 2 if 0 < b < FAR * unit else a == b
                   for a, b in zip(one, other))
    if name == "HGETALL":
        return sorted(zip(one[::2], one[1::2])) == sorted(zip(other[::2], other[1::2]))
    return sorted(one) == sorted(other) if name == "HKEYS" else one == other


def are_both_errors_valid(words, replies):
    """If HSETEX has both an invalid count and too few fields, a server may report either error.
    Redis 8.0 and 8.8 differ here too. See "mistakes" in docs/redis/differences.md."""
    if words[0] != "HSETEX" or {reply.raw for reply in replies} != COUNT_ERRORS:
        return False
    count, *pairs = map(str, words[words.index("FIELDS") + 1:])
    if count.isdigit() and int(count) > 0:
        return int(count) >= 2 ** 31
    return len(pairs) < 2


class Both:
    def __init__(self, endpoints, version):
        self.covered = Covered(version)
        self.servers = [Connection(endpoint) for endpoint in endpoints]
        self.listeners = [Listener(endpoint) for endpoint in endpoints]

    def compare(self, words):
        replies = [server.ask(*words) for server in self.servers]
        agree = are_alike(words[0], *replies) or are_both_errors_valid(words, replies)
        assert agree, (words, replies)
        self.covered.note([words[0].encode()], replies[1])
        self.compare_events(words)

    def compare_events(self, what):
        ours, redis = (listener.events() for listener in self.listeners)
        assert ours == redis, (what, ours, redis)

    def let_expire(self, key, name):
        """Waits until both servers have notified the field's expiry."""
        told = [[], []]
        for server, listener, events in zip(self.servers, self.listeners, told):
            if server.ask("HPEXPIRE", key, 1, "FIELDS", 1, name).raw == b"*1\r\n:1\r\n":
                while server.ask("HEXISTS", key, name).content == 1:
                    pass
                for _ in range(2):
                    events.append(listener.connection.read().content[2].content)
            events += [channel for channel, _ in listener.events()]
        ours, redis = ([event.split(b":")[1] for event in events] for events in told)
        if redis == [b"hexpire", b"del"]:  # 8.8, when a read is the first to miss the last field
            redis.insert(1, b"hexpired")
        assert ours == redis, (key, ours, redis)

    def exchange(self, key):
        """Swaps the value between the two servers."""
        payloads = [server.ask("DUMP", key).content for server in self.servers]
        for server, payload in zip(self.servers, reversed(payloads)):
            if any(payloads):
                reply = server.ask("RESTORE", key + ":new", 0, payload)
                assert reply.raw == b"+OK\r\n", (reply, payload)
                server.ask("RENAME", key + ":new", key)
        self.compare_events(("exchange", key))

    def run(self, commands):
        self.compare(["FLUSHALL"])
        for step in range(1, STEPS + 1):
            self.compare(commands.draw())
            if step % 40 == 0:
                self.let_expire(commands.random.choice(KEYS), commands.names()[0])
                self.exchange(commands.random.choice(KEYS))


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--server", metavar="PROGRAM", required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=20)
    arguments = parser.parse_args()
    redis, version = start_newer_redis()
    if redis is None:
        return 77
    started = [redis]
    try:
        started.insert(0, start_ours(arguments.server))
        both = Both([server.endpoint for server in started], version)
        for seed in range(arguments.seed, arguments.seed + arguments.count):
            both.run(Commands(seed, version))
    except AssertionError as difference:
        print("--seed %d differs, ours first: %s" % (seed, difference))
        return 1
    finally:
        for server in started:
            server.stop()
    print("%d commands as in Redis %d.%d" % (arguments.count * STEPS, *version))
    return 0 if both.covered.report("later") else 1


if __name__ == "__main__":
    sys.exit(main())
