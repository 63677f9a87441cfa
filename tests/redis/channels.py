#!/usr/bin/env python3
"""Compares pub/sub and client tracking with Redis: which client gets which message, and when.

Usage: channels.py --server PROGRAM [--seed N] [--count SEQUENCES] [--length STEPS]

Starts a node of PROGRAM and a redis-server, and runs the same steps on RESP2 and RESP3 connections.
After each step every client must have the same replies and messages. Exit code: 0 equal, 1
different, 77 Redis 7.0 is not installed.
"""

import argparse
import collections
import itertools
import random
import socket
import sys
from typing import Any

from differential import show, start_ours, start_reference
from resp_client import Connection, Reply, encode

Words = list[bytes]

PROTOCOLS = (2, 2, 3, 3)
WRITER = len(PROTOCOLS)  # the client that writes keys; it never subscribes
CHANNELS = [b"a", b"ab", b"b", b"a*", b"\x00\xff", b""]
PATTERNS = [b"*", b"a*", b"?", b"[^a]*", b"a\\*", b"a", b""]
KEYS = [b"k1", b"k2", b"other"]
STALE = b"__redis__:invalidate"
# A placeholder for the first client's ID, which differs between the servers.
FIRST = b"<first>"
END = b"end of the step"
MESSAGES = (b"message", b"pmessage", b"smessage", b"invalidate")
LEAVING = (b"unsubscribe", b"punsubscribe", b"sunsubscribe")
CALL = b"return redis.call(unpack(ARGV))"


def kind_of(frame: Reply) -> Any:
    return frame.content[0].content if frame.kind in "*>" and frame.content else None


def is_message(frame: Reply) -> bool:
    return kind_of(frame) in MESSAGES


def is_end(frame: Reply) -> bool:
    return bool(frame.raw.endswith(END + b"\r\n"))


def comparable_reply(words: Words, reply: Reply) -> Any:
    if reply.kind == "*" and {b"CHANNELS", b"SHARDCHANNELS"} & set(words):
        return sorted(item.raw for item in reply.content)
    if reply.kind in "*%" and words[0] == b"HELLO":
        return reply.kind  # client-list
    return reply.raw


def comparable(commands: list[Words], frames: list[Reply]) -> tuple[list[Any], list[Any]]:
    """Normalises the orders that Redis takes from its hash tables: channel lists, bulk
    unsubscribes, and the patterns that match one message."""
    messages = [sorted(frame.raw for frame in same) for _, same in itertools.groupby(
        filter(is_message, frames), lambda frame: (kind_of(frame), frame.content[-1].raw))]
    replies, words = [frame for frame in frames if not is_message(frame)], commands[-1]
    if len(words) == 1 and replies and all(kind_of(reply) in LEAVING for reply in replies):
        return [sorted(reply.content[1].raw for reply in replies),
                [(reply.kind, kind_of(reply), reply.content[2].raw) for reply in replies]], messages
    if words == [b"EXEC"] and replies and replies[-1].kind == "*":
        done = replies.pop().content
        return [[reply.raw for reply in replies], len(done),
                list(map(comparable_reply, commands[1:], done))], messages
    return [comparable_reply(words, reply) for reply in replies], messages


def mend_nulls(frames: list[Reply]) -> None:
    """When a RESP3 client redirects to a RESP2 client, Redis sends the RESP3 null."""
    for frame in frames:
        if frame.kind == "*" and is_message(frame) and frame.content[-1].kind == "_":
            frame.content[-1].raw = b"$-1\r\n"
            frame.raw = frame.raw.removesuffix(b"_\r\n") + frame.content[-1].raw


class Side:
    """One server and its clients."""

    def __init__(self, endpoint: str) -> None:
        self.clients = [Connection(endpoint) for _ in range(WRITER + 1)]
        self.clients[WRITER].ask("FLUSHALL")
        self.first = b"%d" % self.clients[0].ask("CLIENT", "ID").content
        for client, protocol in zip(self.clients, PROTOCOLS):
            client.ask("HELLO", protocol)

    def tell(self, number: int, commands: list[Words], messages: int = 0) -> list[Reply]:
        """Everything received for these commands. Waits for the given number of messages, because
        their order relative to replies is not guaranteed."""
        client, frames = self.clients[number], []
        client.socket.sendall(b"".join(
            encode([self.first if word == FIRST else word for word in words])
            for words in [*commands, [b"PING", END]]))
        has_ended = False
        try:
            while not has_ended or sum(map(is_message, frames)) < messages:
                frame = client.read()
                if is_end(frame):
                    has_ended = True
                else:
                    frames.append(frame)
        except socket.timeout:
            frames.append(Reply(b"nothing more", "-", None))
        if commands and commands[0][-1] in (b"GETREDIR", b"TRACKINGINFO"):
            for frame in frames:
                frame.raw = frame.raw.replace(b":%s\r\n" % self.first, FIRST)
        return frames

    def close(self) -> None:
        """Waits until the server notices the disconnect; until then it would count the client."""
        for number, client in enumerate(self.clients):
            self.tell(number, [[b"RESET"]])
            client.close()


class Steps:
    def __init__(self, source: random.Random) -> None:
        self.random = source
        self.published = 0
        self.ended: set[int] = set()  # clients that have turned tracking off

    def some(self, names: list[bytes], least: int) -> Words:
        return self.random.choices(names, k=self.random.randint(least, 3))

    def subscribing(self) -> Words:
        way, names = self.random.choice([(b"", CHANNELS), (b"P", PATTERNS), (b"S", CHANNELS)])
        if self.random.random() < 0.6:
            return [way + b"SUBSCRIBE", *self.some(names, 1)]
        return [way + b"UNSUBSCRIBE", *self.some(names, 0)]

    def publishing(self) -> Words:
        self.published += 1
        pick = self.random.choice
        return [pick([b"PUBLISH", b"PUBLISH", b"SPUBLISH"]), pick(CHANNELS), b"%d" % self.published]

    def asking(self) -> Words:
        pick = self.random.choice
        return [b"PUBSUB", *pick([
            [pick([b"CHANNELS", b"SHARDCHANNELS"]), *pick([[], [pick(PATTERNS)]])],
            [pick([b"NUMSUB", b"SHARDNUMSUB"]), *self.some(CHANNELS, 0)], [b"NUMPAT"]])]

    def telling(self) -> Words:
        """Commands also used in transactions and scripts; not the SUBSCRIBE family (scan-in-multi).
        """
        words = self.random.choice([self.publishing, self.publishing, self.asking])()
        return [b"EVAL", CALL, b"0", *words] if self.random.random() < 0.25 else words

    def tracking(self, number: int) -> list[Words]:
        """Tracking stays off: if re-enabled, Redis would invalidate keys that were read earlier."""
        pick = self.random.choice
        way = pick([[], [], [b"OPTIN"], [b"OPTOUT"], [b"NOLOOP"], [b"BCAST"],
                    [b"BCAST", b"PREFIX", b"k"], [b"PREFIX", b"k"], [b"OPTIN", b"OPTOUT"]])
        start = [b"CLIENT", b"TRACKING", b"ON", *way, *pick([[], [], [b"REDIRECT", FIRST]])]
        read = [b"GET", pick(KEYS)]
        if self.random.random() < 0.05:
            self.ended.add(number)
            return [[b"CLIENT", b"TRACKING", b"OFF"]]
        starts = [] if number in self.ended else [[start, read]] * 2
        return pick([*starts, [read], [[b"MGET", *KEYS]],
                     [[b"CLIENT", b"CACHING", pick([b"YES", b"NO"])], read],
                     [[b"CLIENT", pick([b"GETREDIR", b"TRACKINGINFO"])]]])

    def of_channels(self) -> tuple[int, list[Words]]:
        pick, dice = self.random.choice, self.random.random()
        listener, anybody = self.random.randrange(WRITER), pick([WRITER, *range(WRITER + 1)])
        if dice < 0.35:
            return listener, [self.subscribing()]
        if dice < 0.75:
            return anybody, [self.telling()]
        if dice < 0.9:
            inside = [self.telling() for _ in range(self.random.randint(1, 3))]
            wrong = pick([[]] * 5 + [[[b"PUBLISH", b"a"]]])
            return WRITER, [[b"MULTI"], *inside, *wrong, pick([[b"EXEC"]] * 4 + [[b"DISCARD"]])]
        return listener, [pick([
            [b"PING"], [b"RESET"], [b"HELLO", pick([b"2", b"3"])], [b"GET", b"k1"], [b"SUBSCRIBE"],
            [b"PUBSUB", b"NUMPAT", b"a"], [b"PUBSUB", b"NONE"],
            [b"EVAL", CALL, b"0", b"SUBSCRIBE", b"a"]])]

    def of_copies(self) -> tuple[int, list[Words]]:
        """Only a non-tracking client writes, because invalidations for a client's own writes
        differ."""
        pick, dice = self.random.choice, self.random.random()
        if dice < 0.1:
            return 0, [[pick([b"SUBSCRIBE"] * 3 + [b"UNSUBSCRIBE"]), STALE]]
        if dice < 0.65:
            number = self.random.randrange(1, WRITER)
            return number, self.tracking(number)
        return WRITER, [pick([[b"SET", pick(KEYS), b"1"], [b"INCR", pick(KEYS)]] * 4 + [
            [b"DEL", pick(KEYS)], [b"FLUSHALL"]])]


def play(endpoints: list[str], seed: str, length: int, of_copies: bool,
         told: collections.Counter[bytes]) -> list[str]:
    """Returns the steps up to a difference and the difference, or nothing."""
    steps, played = Steps(random.Random(seed)), []
    ours, redis = map(Side, endpoints)
    try:
        for _ in range(length):
            actor, commands = steps.of_copies() if of_copies else steps.of_channels()
            played += ["client %d: %s" % (actor, show(words)) for words in commands]
            for number in [actor, *(n for n in range(WRITER) if n != actor)]:
                sent = commands if number == actor else []
                expected = redis.tell(number, sent)
                mend_nulls(expected)
                kinds = [kind_of(frame) for frame in expected if is_message(frame)]
                told.update(kinds)
                one, other = (comparable(commands, frames)
                              for frames in (ours.tell(number, sent, len(kinds)), expected))
                if one != other:
                    return [*played, "client %d has" % number, "ours:  %r" % (one,),
                            "redis: %r" % (other,)]
    finally:
        ours.close()
        redis.close()
    return []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--server", metavar="PROGRAM", required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=24, help="sequences")
    parser.add_argument("--length", type=int, default=50, help="steps of a sequence")
    arguments = parser.parse_args()
    started = [start_reference()]
    if started[0] is None:
        return 77
    told: collections.Counter[bytes] = collections.Counter()
    try:
        started.insert(0, start_ours(arguments.server))
        for sequence in range(arguments.count):
            found = play([server.endpoint for server in started],
                         "%s/%s" % (arguments.seed, sequence), arguments.length, sequence % 3 == 2,
                         told)
            if found:
                print("sequence %d:\n  %s" % (sequence, "\n  ".join(found)))
                return 1
    finally:
        for server in started:
            server.stop()
    print("%d sequences are equal, with %s" % (
        arguments.count, ", ".join("%d %s" % (told[kind], kind.decode()) for kind in MESSAGES)))
    return 0 if all(told[kind] for kind in MESSAGES) else 1


if __name__ == "__main__":
    sys.exit(main())
