#!/usr/bin/env python3
"""Runs random command sequences against Ostraka and Redis and compares the raw replies.

Usage: differential.py --ours HOST:PORT | --server PROGRAM [--redis HOST:PORT] [--seed N]
                       [--count SEQUENCES] [--length COMMANDS] [--keep-going] [--covers TEST]

--server starts a single node of this program on free loopback ports, with a fresh data
directory. Without --redis, a redis-server is started likewise, without persistence; unless
it is Redis 7.0, the test is skipped. The first difference is reduced to the commands that are
needed for it. With --covers more sequences follow until each command that covered.py gives to
this test has been compared on data, and it fails if one never is.
Exit code: 0 equal, 1 different, 2 wrong use, 77 skipped.
"""

import argparse
import os
import random
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time

import deviations
from covered import Covered, command_name
from resp_client import Connection
from workload import Workload

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "process"))
from harness import HANG_SECONDS, free_ports

CONNECTIONS = 2
COVERED = Covered()
COVERED_TIMES = 3
SEQUENCES_TO_COVER = 500


class Pair:
    """The same connections to both servers, and what is known of their state."""

    def __init__(self, ours, redis):
        self.ours = [Connection(ours) for _ in range(CONNECTIONS)]
        self.redis = [Connection(redis) for _ in range(CONNECTIONS)]
        self.queued = [None] * CONNECTIONS  # words of the commands between MULTI and EXEC
        self.history = set()
        self.slowest = 0.0  # seconds of one step on both servers
        for connection in (self.ours[0], self.redis[0]):
            connection.ask("FLUSHALL")

    def close(self):
        for connection in self.ours + self.redis:
            connection.close()

    def step(self, index, words):
        """Returns (ours, redis, verdict); verdict is equal, different, stop."""
        name = command_name(words)
        began = time.monotonic()
        ours = self.ours[index].ask(*words)
        redis = self.redis[index].ask(*words)
        self.slowest = max(self.slowest, time.monotonic() - began)
        verdict = self.compare(index, words, name, ours, redis)
        popped = name == b"spop" and redis.kind != "-" and self.queued[index] is None
        if popped and verdict == "equal":
            self.take_the_same(index, words[1], ours, redis)
        self.note(index, words, name, redis)
        return ours, redis, verdict

    def skew_ms(self):
        """The servers run a command at different times: once to set a time, and once to read it."""
        return int(2000 * self.slowest)

    def take_the_same(self, index, key, ours, redis):
        """Both have popped members at random: Redis gets its own back and loses ours."""
        one, other = ([c.content for c in r.content] if isinstance(r.content, list) else
                      [r.content] if r.kind == "$" and r.content is not None else []
                      for r in (ours, redis))
        if sorted(one) != sorted(other):
            self.redis[index].ask("SADD", key, *other)
            self.redis[index].ask("SREM", key, *one)

    def note(self, index, words, name, redis):
        if name == b"multi" and redis.kind == "+":
            self.queued[index] = []
        elif name in (b"exec", b"discard", b"reset"):
            self.queued[index] = None
        elif self.queued[index] is not None and redis.raw == b"+QUEUED\r\n":
            self.queued[index].append(words)
        self.history.add(name)
        COVERED.note(words, redis)

    def compare(self, index, words, name, ours, redis):
        if ours.raw == redis.raw:
            return "equal"
        if name == b"exec" and ours.kind == "*" and (redis.kind == "_" or redis.content is None):
            return "different"
        if name == b"exec" and ours.kind == "*" and redis.kind == "*" and ours.content is not None:
            return self.compare_exec(index, ours, redis)
        return self.compare_one(words, name, ours, redis)

    def compare_exec(self, index, ours, redis):
        queued = self.queued[index] or []
        if redis.content is None or len(ours.content) != len(redis.content):
            return "different"
        if len(queued) != len(ours.content):
            return "different"
        for words, one, other in zip(queued, ours.content, redis.content):
            if one.raw != other.raw:
                if self.compare_one(words, command_name(words), one, other) != "equal":
                    return "different"
        return "equal"

    def compare_one(self, words, name, ours, redis):
        ours_raw, redis_raw = (deviations.KEPT_ESTIMATE.sub(rb"\1", r.raw) for r in (ours, redis))
        if ours_raw == redis_raw:
            return "equal"
        if ours.kind == redis.kind and name in deviations.TYPE_ONLY and ours.kind != "-":
            return "equal"
        if name == b"object|freq" and redis.raw.startswith(b"-ERR An LFU maxmemory policy"):
            refusal = b"-ERR OBJECT FREQ is not supported"  # object-idletime
            return "equal" if ours.raw.startswith(refusal) else "different"
        if name == b"object|idletime" and redis.kind == ":":
            refusal = b"-ERR OBJECT IDLETIME is not supported"  # object-idletime
            return "equal" if ours.raw.startswith(refusal) else "different"
        if name == b"hello" and {ours.kind, redis.kind} == {"%"}:
            return "equal"
        if name in deviations.TOLERANCE and ours.kind == redis.kind == ":":
            skew = self.skew_ms() // (1 if name.startswith(b"p") else 1000)
            close = abs(ours.content - redis.content) <= deviations.TOLERANCE[name] + skew
            return "equal" if close and (ours.content < 0) == (redis.content < 0) else "different"
        if name in (b"object|encoding", b"object|refcount") and ours.kind == redis.kind:
            # A hash or a set that was larger once is kept as a large one.
            if redis.content == b"hashtable" and ours.content in (b"listpack", b"intset"):
                return "equal"
            if redis.content == b"skiplist" and ours.content == b"listpack":
                return "equal"
            # Transactions count: what they ran is in the history too.
            if self.history & deviations.ENCODING_HISTORY:
                return "equal"
        if name in deviations.UNORDERED and ours.kind == redis.kind and ours.kind in "*%~":
            return self.compare_unordered(deviations.UNORDERED[name], ours, redis)
        if name in deviations.DRAWING and ours.kind == redis.kind and ours.kind in "*~$":
            sizes = [r.content is None or len(r.content) if ours.kind != "$" else r.content is None
                     for r in (ours, redis)]
            return "equal" if sizes[0] == sizes[1] else "different"
        if name in (b"hscan", b"sscan", b"zscan") and ours.kind == redis.kind == "*":
            return self.compare_scan(ours, redis)
        if name in (b"sort", b"sort_ro") and b"ALPHA" in words:
            # sort-order: for Redis a text ends at its first zero byte
            one, other = (r.raw.replace(b"$1\r\n\0\r\n", b"$0\r\n\r\n") for r in (ours, redis))
            return "equal" if one == other else "different"
        if name == b"keys" and ours.kind == redis.kind and ours.content is not None:
            same = sorted(c.raw for c in ours.content) == sorted(c.raw for c in redis.content)
            return "equal" if same else "different"
        if name == b"scan" and ours.kind == redis.kind == "*":
            return self.compare_scan(ours, redis)
        if name == b"config|get" and ours.kind == redis.kind and ours.kind in "*%":
            # Redis walks a hash table that is seeded anew in each process: the order means nothing.
            pairs = [sorted(zip((c.raw for c in r.content[::2]), (c.raw for c in r.content[1::2])))
                     for r in (ours, redis)]
            return "equal" if pairs[0] == pairs[1] else "different"
        refused = b"-ERR CONFIG SET failed "
        if name == b"config|set" and ours.raw.startswith(refused) and redis.raw.startswith(refused):
            return "equal"  # config: which values a name takes
        if name in deviations.SEVERAL_MISTAKES and ours.kind == redis.kind == "-":
            return "equal" if redis.raw.startswith(b"-WRONGTYPE") else "different"
        if name == b"command|info":
            return self.compare_command_info(ours, redis)
        return "different"

    @staticmethod
    def compare_unordered(together, ours, redis):
        items = [sorted(b"".join(c.raw for c in r.content[i:i + together])
                        for i in range(0, len(r.content), together)) for r in (ours, redis)]
        return "equal" if items[0] == items[1] else "different"

    @staticmethod
    def compare_scan(ours, redis):
        # The test's databases fit into one page of 100; smaller pages depend on the order.
        complete = ours.content[0].content == redis.content[0].content == b"0"
        if not complete:
            return "equal"
        same = sorted(c.raw for c in ours.content[1].content) == sorted(
            c.raw for c in redis.content[1].content)
        return "equal" if same else "different"

    @staticmethod
    def compare_command_info(ours, redis):
        for one, other in zip(ours.content, redis.content):
            if one.content is None or other.content is None:
                if one.raw != other.raw:
                    return "different"
                continue
            if [c.raw for c in one.content[:7]] != [c.raw for c in other.content[:7]]:
                return "different"
        return "equal"


def is_excluded(pair, index, words):
    name = command_name(words)
    if name == b"scan" and pair.queued[index] is not None:
        return True  # scan-in-multi
    if name == b"spop" and pair.queued[index] is not None:
        return True  # random-members: what is left would differ
    if name == b"client|reply" and pair.queued[index] is not None:
        return True  # client-reply-in-multi
    if ((name == b"bitcount" and len(words) == 3) or (name == b"xread" and b"+" in words) or
            (name in (b"zrank", b"zrevrank") and len(words) > 3)):
        return True  # newer-commands
    return name in (b"readonly", b"readwrite", b"client|setinfo", b"cluster|keyslot",
                    b"cluster|help")


def run(ours, redis, steps, pair_type=Pair):
    """Plays the steps; returns the index of the first difference and both replies, or None."""
    pair = pair_type(ours, redis)
    try:
        for i, (index, words) in enumerate(steps):
            if is_excluded(pair, index, words):
                continue
            one, other, verdict = pair.step(index, words)
            if verdict == "different":
                return i, one, other
            if verdict == "stop":
                return None
    except (ConnectionError, socket.timeout) as error:
        return i, error, None
    finally:
        pair.close()
    return None


def reduced(ours, redis, steps, pair_type):
    """Drops every command without which the last one still differs."""
    i = len(steps) - 2
    while i >= 0:
        shorter = steps[:i] + steps[i + 1:]
        found = run(ours, redis, shorter, pair_type)
        if found is not None:
            steps = shorter[: found[0] + 1]
            i = min(i, len(steps) - 1)
        i -= 1
    return steps


def show(words):
    return " ".join(repr(w)[1:] for w in words)


def free_endpoint():
    return "127.0.0.1:%d" % free_ports(1)[0]


class Started:
    """A server of this test: its process, its folder, and where it listens."""

    def __init__(self, command, folder, endpoint):
        self.command = command
        self.folder = folder
        self.endpoint = endpoint
        self.process = subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL)
        deadline = time.monotonic() + HANG_SECONDS
        while not self.answers():
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.stop()
                raise SystemExit("did not start: %s" % " ".join(command))
            select.select([], [], [], 0.05)

    def answers(self):
        try:
            connection = Connection(self.endpoint)
            # A new cluster has only strings until it has learned its version.
            replies = [connection.ask("SET", "a", "1"), connection.ask("SCARD", "none")]
            connection.close()
            return [reply.raw for reply in replies] == [b"+OK\r\n", b":0\r\n"]
        except (OSError, ValueError):
            return False

    def stop(self):
        self.process.terminate()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:  # in a command without an end
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)


def start_redis(*flags, program=None):
    program = program or shutil.which("redis-server")
    if program is None:
        return None
    folder, endpoint = tempfile.mkdtemp(prefix="ostraka-redis-"), free_endpoint()
    command = [program, "--port", endpoint.rsplit(":", 1)[1], "--bind", "127.0.0.1", "--save", "",
               "--appendonly", "no", "--dir", folder, *flags]
    return Started(command, folder, endpoint)


def start_reference(*flags):
    """The Redis whose replies are compared byte for byte; nothing, and it says why, without one."""
    program = shutil.which("redis-server")
    found = program and subprocess.run([program, "--version"], stdout=subprocess.PIPE,
                                       universal_newlines=True).stdout
    if found and "v=7.0." in found:
        return start_redis(*flags)
    print("skipped: replies are those of Redis 7.0, and here is %s" % (
        " ".join(found.split()[:3]) if found else "none"))
    return None


def start_ours(program):
    folder, endpoint = tempfile.mkdtemp(prefix="ostraka-node-"), free_endpoint()
    command = [os.path.abspath(program), "server", "--data-dir", os.path.join(folder, "data"),
               "--redis", endpoint, "--http", free_endpoint(), "--peer", free_endpoint()]
    return Started(command, folder, endpoint)


def differences(arguments, ours, redis, workload_type, pair_type):
    found, asked = 0, arguments.count
    for sequence in range(max(arguments.count, SEQUENCES_TO_COVER)):
        missing = COVERED.missing(arguments.covers, COVERED_TIMES) if sequence >= asked else []
        if sequence >= asked and not missing:
            break
        arguments.count = max(arguments.count, sequence + 1)
        seed = "%s/%s" % (arguments.seed, sequence)
        workload = workload_type(random.Random(seed))
        workload.favoured = [name.split("|")[0] for name in missing]
        steps = [(workload.random.randrange(CONNECTIONS), workload.command())
                 for _ in range(arguments.length)]
        result = run(ours, redis, steps, pair_type)
        if result is None:
            continue
        found += 1
        steps = steps[: result[0] + 1]
        if not isinstance(result[1], socket.timeout):  # each attempt would take as long
            steps = reduced(ours, redis, steps, pair_type)
        _, one, other = run(ours, redis, steps, pair_type) or result
        print("difference in sequence %d of seed %s:" % (sequence, arguments.seed))
        for index, words in steps:
            print("  connection %d: %s" % (index, show(words)))
        print("  ours:  %r\n  redis: %r" % (one, other))
        if not arguments.keep_going:
            break
    return found


def main(workload_type=Workload, pair_type=Pair):
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    where = parser.add_mutually_exclusive_group(required=True)
    where.add_argument("--ours", metavar="HOST:PORT")
    where.add_argument("--server", metavar="PROGRAM")
    parser.add_argument("--redis", metavar="HOST:PORT")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=200, help="sequences")
    parser.add_argument("--length", type=int, default=60, help="commands of a sequence")
    parser.add_argument("--keep-going", action="store_true", help="report every difference")
    parser.add_argument("--covers", choices=("keys", "streams"))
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
        found = differences(arguments, arguments.ours, arguments.redis, workload_type,
                            pair_type)
    finally:
        for server in started:
            server.stop()
    print("%d sequences of %d commands, seed %d: %d differences" %
          (arguments.count, arguments.length, arguments.seed, found))
    is_whole = arguments.covers is None or COVERED.report(arguments.covers, COVERED_TIMES)
    return 1 if found or not is_whole else 0


if __name__ == "__main__":
    sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
    sys.exit(main())
