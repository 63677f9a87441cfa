#!/usr/bin/env python3
"""The contents of the files in testdata/, and how to regenerate a file with Redis.

Usage: sample_dumps.py REDIS-SERVER FILE
"""

import os
import shutil
import sys
from typing import Any

from differential import start_redis
from resp_client import Connection

FAR = 4102444800000  # 2100
# Low enough that a few elements trigger the large encodings.
LIMITS = {"hash-max-ziplist-entries": 12, "zset-max-ziplist-entries": 12,
          "set-max-intset-entries": 12, "list-max-ziplist-size": 12, "list-compress-depth": 1,
          "stream-node-max-entries": 3}
# Each width of a number in a ziplist, and texts with a short and a long length.
FEW = [b"", b"7", b"-100", b"30000", b"-8000000", b"2000000000", b"-9223372036854775808",
       b"\x00\xff", b"x" * 64]
MANY = [b"element %d" % i for i in range(40)]


def scored(names: list[bytes]) -> list[tuple[bytes, float]]:
    return list(zip(names, [float("-inf"), *(i / 4 - 1 for i in range(len(names)))]))


# Type, the encoding in Redis 5 and 6, content.
VALUES: dict[str, tuple[str, str, Any]] = {
    "text": ("string", "embstr", b"a\x00\xff"),
    "number": ("string", "int", b"-70000"),
    "compressed": ("string", "raw", b"abc" * 200),
    "list:small": ("list", "quicklist", [b"y" * 300, *FEW]),
    "list:large": ("list", "quicklist", MANY),
    "set:short": ("set", "intset", {b"-3", b"300"}),
    "set:wide": ("set", "intset", {b"1", b"-5000000000"}),
    "set:large": ("set", "hashtable", set(MANY)),
    "hash:small": ("hash", "ziplist", dict(zip(FEW, reversed(FEW)))),
    "hash:large": ("hash", "hashtable", dict(zip(MANY, reversed(MANY)))),
    "zset:small": ("zset", "ziplist", scored(FEW)),
    "zset:large": ("zset", "skiplist", scored(MANY)),
}
EXPIRING = {"text": FAR, "hash:small": FAR + 1, "stream": FAR + 2}
ENTRIES = {b"%d-1" % i: [b"odd" if i == 5 else b"f", b"%d" % i] for i in range(1, 9)}
DELETED = (b"6-1", b"8-1")


def fill(redis: Connection) -> None:
    def ask(*words: Any) -> Any:
        reply = redis.ask(*words)
        assert reply.kind != "-", (words, reply)
        return reply.content

    ask("FLUSHALL")
    for name, limit in LIMITS.items():
        ask("CONFIG", "SET", name, limit)
    for key, (kind, _, value) in VALUES.items():
        if kind == "string":
            ask("SET", key, value)
        elif kind == "hash":
            ask("HSET", key, *(word for pair in value.items() for word in pair))
        elif kind == "zset":
            ask("ZADD", key, *(word for name, score in value for word in (score, name)))
        else:
            ask("RPUSH" if kind == "list" else "SADD", key, *value)
    for entry, fields in ENTRIES.items():
        ask("XADD", "stream", entry, *fields)
    ask("XDEL", "stream", *DELETED)
    ask("XGROUP", "CREATE", "stream", "workers", 0)
    for consumer, first in (("anna", ">"), ("ben", ">"), ("ben", 0)):
        ask("XREADGROUP", "GROUP", "workers", consumer, "COUNT", 2, "STREAMS", "stream", first)
    ask("XACK", "stream", "workers", "1-1")
    for key, deadline in EXPIRING.items():
        ask("PEXPIREAT", key, deadline)
    ask("PFADD", "counted", *MANY[:5])
    ask("SELECT", 5)
    ask("SET", "other", "database")
    ask("SELECT", 0)


def plain(reply: Any) -> Any:
    return list(map(plain, reply.content)) if isinstance(reply.content, list) else reply.content


def assert_filled(ours: Connection) -> None:
    """Asserts that the server has exactly what fill() writes."""
    def ask(*words: Any) -> Any:
        return plain(ours.ask(*words))

    def pairs(*words: Any) -> list[tuple[Any, Any]]:
        items = ask(*words)
        return list(zip(items[::2], items[1::2]))

    keys = sorted([*VALUES, "stream", "counted"])
    assert sorted(key.decode() for key in ask("KEYS", "*")) == keys
    assert [ask("PEXPIRETIME", key) for key in keys] == [EXPIRING.get(key, -1) for key in keys]
    reads = {"string": lambda key: ask("GET", key), "list": lambda key: ask("LRANGE", key, 0, -1),
             "set": lambda key: set(ask("SMEMBERS", key)),
             "hash": lambda key: dict(pairs("HGETALL", key)),
             "zset": lambda key: [(name, float(score)) for name, score in
                                  pairs("ZRANGE", key, 0, -1, "WITHSCORES")]}
    for key, (kind, _, value) in VALUES.items():
        assert reads[kind](key) == value, (key, reads[kind](key))
    assert ask("PFCOUNT", "counted") == 5
    assert ask("XRANGE", "stream", "-", "+") == [
        [entry, fields] for entry, fields in ENTRIES.items() if entry not in DELETED]
    assert dict(pairs("XINFO", "STREAM", "stream"))[b"last-generated-id"] == b"8-1"
    pending = [(entry, owner, times) for entry, owner, _, times in
               ask("XPENDING", "stream", "workers", "-", "+", 9)]
    assert pending == [(b"2-1", b"anna", 1), (b"3-1", b"ben", 2), (b"4-1", b"ben", 2)], pending
    following = ask("XREADGROUP", "GROUP", "workers", "anna", "STREAMS", "stream", ">")[0][1]
    assert [entry for entry, _ in following] == [b"5-1", b"7-1"], following
    ask("SELECT", 5)
    assert [ask("DBSIZE"), ask("GET", "other")] == [1, b"database"]
    ask("SELECT", 0)


def main() -> None:
    program, file = sys.argv[1:]
    server = start_redis(program=os.path.abspath(program))
    try:
        redis = Connection(server.endpoint)
        fill(redis)
        for key, (_, encoding, _) in VALUES.items():
            assert redis.ask("OBJECT", "ENCODING", key).content == encoding.encode(), key
        assert redis.ask("SAVE").raw == b"+OK\r\n"
        shutil.copyfile(os.path.join(server.folder, "dump.rdb"), file)
    finally:
        server.stop()


if __name__ == "__main__":
    main()
