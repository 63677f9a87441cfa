"""The longest keys and members, and Redis' member order, go through a cross-shard rename, a split,
a killed node, a backup and its restore, and a standby."""

import pathlib
import tempfile

from backups import ask, create, restore, running
from harness import RedisError, wait_until
from program import end, order, tool
from standbys import follow

KEY = b"k" * (256 << 10)
JOB = b"j" * (1 << 20)
FIELDS = [b"field %d" % (number * 7919 % 300) for number in range(300)]  # too many for one record
NUMBERS = [b"%d" % number for number in range(-150, 150)]


def fill(node):
    ask(node, 0,
        ("SET", KEY, "value", "EX", 3600), ("ZADD", KEY[1:], 2, JOB, 1, JOB[:70_000]),
        ("HSET", "jobs", JOB, "queued"), ("SADD", "numbers", *reversed(NUMBERS)),
        ("HSET", "a small", "z", 1, "a", 2), ("RENAME", "a small", "small"),
        ("HSET", "a large", *(word for field in FIELDS for word in (field, "value"))),
        ("RENAME", "a large", "large"))


def check(node, where):
    wait_until(lambda: ask(node, 0, ("DBSIZE",)) == [6], where)
    expected = {
        ("GET", KEY): b"value",
        ("ZRANGE", KEY[1:], 0, -1): [JOB[:70_000], JOB],
        ("ZRANK", KEY[1:], JOB): 1,
        ("HGETALL", "jobs"): [JOB, b"queued"],
        ("HGETALL", "small"): [b"z", b"1", b"a", b"2"],
        ("HKEYS", "large"): FIELDS,
        ("SMEMBERS", "numbers"): NUMBERS,
    }
    for (command, reply), got in zip(expected.items(), ask(node, 0, *expected)):
        assert got == reply, (where, command[0], command[1][:10])
    cursor, keys = None, set()
    while cursor != b"0":
        cursor, page = ask(node, 0, ("SCAN", cursor or 0, "COUNT", 1))[0]
        keys.update(page)
    assert {KEY, KEY[1:]} <= keys, where


def check_refusals(node):
    with node.client() as client:
        for reply in client.pipeline([("SET", KEY + b"k", 1), ("SADD", "set", JOB + b"j")]):
            assert isinstance(reply, RedisError) and "is longer than" in str(reply), reply
    done = tool(node, "keyspace", "create", "carts", "--db", 20, "--replication", "leaderless",
                "--member-order", "redis")
    assert done.returncode != 0 and "member_order" in done.stderr, done


def main():
    with running(3) as cluster, running(1) as other, tempfile.TemporaryDirectory() as top:
        node, target, folder = cluster.nodes[0], other.nodes[0], pathlib.Path(top)
        order(node, "keyspace", "alter", 0, "--partition", "range", "--split-at", "b",
              "--member-order", "redis")
        fill(node)
        check_refusals(node)
        check(node, "at first")

        order(node, "shard", "split", node.listed("shards")[-1]["id"], "--at", "l")
        cluster.nodes[2].kill()
        check(node, "after a split and a crash")
        cluster.nodes[2].start()

        end(create(folder / "backup", node))
        end(restore(folder / "backup", target))
        check(target, "after a restore")

        follow(other, cluster, "--discard")
        check(target, "in the standby")
        ask(node, 0, ("HSET", "small", "m", 3, "b", 4))
        wait_until(lambda: ask(target, 0, ("HKEYS", "small")) == [[b"z", b"a", b"m", b"b"]],
                   "the standby appends fields in order")
    print("ok")


if __name__ == "__main__":
    main()
