"""Commands that compute for long leave the event loop free, so leaders keep their heartbeats. The
checks compare CPU times and count turns, so they do not depend on the machine's load."""

import pathlib
import re

from backups import ask, create_keyspace, running
from harness import RedisError

SHARDED = 16  # keys from "m" on are in the second shard
MEMBERS = 40_000


def loop_seconds(node, database, *commands):
    """The CPU time of the main event loop for the commands, and their replies."""
    def seconds():
        task = pathlib.Path(f"/proc/{node.process.pid}/task/{node.process.pid}")
        user, system = (task / "stat").read_text().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / 100
    before = seconds()
    replies = ask(node, database, *commands)
    return seconds() - before, replies


def add_members(node, key, numbers):
    for first in range(0, len(numbers), 2000):
        ask(node, SHARDED, ("ZADD", key, *(word for number in numbers[first:first + 2000]
                                           for word in (number % 7 / 10, number))))


def check_combinations_equal_those_of_one_shard(node):
    for key in ("b", "y"):
        add_members(node, key, range(0, 6000, 2))
        ask(node, SHARDED, ("SADD", key + "-set", *range(0, 6000, 5)))
    add_members(node, "c", range(0, 6000, 3))
    ask(node, SHARDED, ("SADD", "c-set", *range(0, 6000, 3)))

    def replies(other):
        keys = ("c", other, other + "-set")
        sets = ("c-set", other + "-set")
        stores = [("ZUNIONSTORE", "d", 3, *keys, "WEIGHTS", 3, "-inf", 0.1),
                  ("ZINTERSTORE", "d", 3, *keys, "AGGREGATE", "MIN"), ("ZDIFFSTORE", "d", 3, *keys),
                  ("ZRANGESTORE", "d", other, 5, -5), ("ZRANGESTORE", "d", other, 5, 1)]
        return ask(node, SHARDED, ("ZUNION", 4, *keys, "c", "WITHSCORES"),
                   ("ZINTER", 3, *keys, "WEIGHTS", 0.1, 0.7, 3, "WITHSCORES"),
                   ("ZDIFF", 3, *keys, "WITHSCORES"), ("ZINTERCARD", 3, *keys, "LIMIT", 9),
                   ("SUNION", *sets), ("SINTER", *sets), ("SDIFF", *sets), ("SINTERCARD", 2, *sets),
                   ("SUNIONSTORE", "d", *sets), ("SMEMBERS", "d"),
                   *(each for store in stores
                     for each in (store, ("ZRANGE", "d", 0, -1, "WITHSCORES"))))
    unordered = range(4, 10)  # the replies for sets
    for number, (apart, together) in enumerate(zip(replies("y"), replies("b"))):
        if isinstance(apart, list) and number in unordered:
            apart, together = sorted(apart), sorted(together)
        assert apart == together, (number, str(apart)[:99], str(together)[:99])


def check_large_combinations(node):
    add_members(node, "a", range(MEMBERS))
    add_members(node, "z", range(MEMBERS, 2 * MEMBERS))
    reading, _ = loop_seconds(node, SHARDED, *(("ZRANGE", key, 0, -1) for key in "az"))
    uniting, [members] = loop_seconds(node, SHARDED, ("ZUNION", 2, "a", "z"))
    assert len(members) == 2 * MEMBERS and uniting < 3 * reading + 0.1, (uniting, reading)


def turns(node):
    return int(re.search(r'ostraka_reactor_turns_total{reactor="0"} (\d+)',
                         str(node.get("/metrics")[1]))[1])


def check_many_sorts(node):
    """Each SORT takes longer than a turn may. A slow machine may end the transaction early."""
    count = 40
    ask(node, 0, ("RPUSH", "list", *range(MEMBERS, 0, -1)))
    plain = ("SORT", "list", "LIMIT", 0, 1)
    script = f"for i = 1, {count} do redis.call('SORT', KEYS[1], 'LIMIT', 0, 1) end return 1"
    for commands in ([("MULTI",), *[(*plain, "GET", "#")] * count, ("EXEC",)],
                     [("MULTI",), *[plain] * count, ("EXEC",)], [("EVAL", script, 1, "list")]):
        with node.client() as client:
            before = turns(node)
            reply = client.pipeline(commands)[-1]
            taken = turns(node) - before
        if isinstance(reply, RedisError):
            assert reply.unknown or "was ended" in str(reply), reply
        else:
            assert reply in (1, [[b"1"]] * count) and taken >= count, (commands[-2:], taken, reply)


def check_repeated_keys(node):
    count = 10_000
    for database in (0, SHARDED):
        ask(node, database, ("SET", "short", 1), ("SET", "long", b"v" * (1 << 20)),
            ("PFADD", "few", 1), ("PFADD", "many", *range(20_000)))
    assert node.stop() == 0  # the values must leave the write buffer
    node.start()
    for database in (0, SHARDED):
        short, _ = loop_seconds(node, database, ("EXISTS", *["short"] * count))
        for command in ("EXISTS", "TOUCH"):
            keys = ["long", "none"] * count + ["few"]
            long, replies = loop_seconds(node, database, (command, *keys))
            assert replies == [count + 1] and long < 4 * short + 0.2, (replies, long, short)
        merging, replies = loop_seconds(node, database, ("PFCOUNT", *["many"] * count),
                                        ("PFCOUNT", "many"))
        assert replies[0] == replies[1] and merging < 4 * short + 0.2, (replies, merging, short)


def main():
    with running(1) as cluster:
        node = cluster.nodes[0]
        create_keyspace(cluster, "ranges", SHARDED, "--partition", "range", "--split-at", "m",
                        "--replicas", 1, "--split-ops", 0)
        check_combinations_equal_those_of_one_shard(node)
        check_large_combinations(node)
        check_many_sorts(node)
        check_repeated_keys(node)
    print("ok")


if __name__ == "__main__":
    main()
