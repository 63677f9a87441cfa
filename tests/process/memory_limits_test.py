"""A command that would return or copy gigabytes gets an error, and every replica survives it.
expensive_commands_test.py tries the whole command table."""

import itertools
import pathlib
import re

from backups import ask, create_keyspace, running, wait_for_backups
from harness import Cluster, RedisError, wait_until

MEGA = 1 << 20
# A node counts half of its address space as available, so this gives it 2 GiB.
CAPPED = ["sh", "-c", 'ulimit -v 4194304 && exec "$@"', "sh"]
SHARDED = 16


def peak_mega(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) >> 10


def outcome(node, database, *commands):
    """The last reply. A slow machine may need longer than a command's deadline."""
    def attempt():
        with node.client() as client:
            client.select(database)
            reply = client.pipeline(commands)[-1]
        return not (isinstance(reply, RedisError) and not str(reply).startswith("ERR")) and [reply]
    return wait_until(attempt, f"an answer to {commands[0][0]}")[0]


def check_reply_of_a_transaction():
    with Cluster(3) as cluster:
        for node in cluster.nodes:
            node.prefix = CAPPED
        cluster.start_all()
        wait_for_backups(cluster)
        first = cluster.nodes[0]
        ask(first, 0, ("HSET", "h", "f", b"v" * 5000))
        count, drawn = outcome(first, 0, ("MULTI",), ("INCR", "n"),
                               ("HRANDFIELD", "h", -1_000_000, "WITHVALUES"), ("EXEC",))
        assert "too large" in str(drawn), str(drawn)[:99]
        first.kill()
        first.start()
        for node in cluster.nodes:
            assert ask(node, 0, ("GET", "n")) == [b"%d" % count]


def check_one_node():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.prefix = CAPPED
        node.start()
        create_keyspace(cluster, "ranges", SHARDED, "--partition", "range", "--split-at", "m",
                        "--replicas", 1)
        ask(node, SHARDED, ("HSET", "h", "f", b"v" * MEGA), ("SET", "s", b"v" * MEGA))

        # Across shards, the limit applies when the transaction is prepared.
        replies = outcome(node, SHARDED, ("MULTI",), ("SET", "a", 1),
                          *[("GETEX", "s", "PERSIST")] * 3000, ("EXEC",))
        assert replies[:2] == ["OK", b"v" * MEGA] and "too large" in str(replies[-1])

        loop = "for i = 1, 3000 do redis.pcall('COPY', KEYS[1], 'copy' .. i) end"
        assert "nothing of it was done" in str(outcome(node, SHARDED, ("EVAL", loop, 1, "h")))
        assert ask(node, SHARDED, ("EXISTS", "copy1")) == [0]

        # Scripts that share a log entry do not fail because of each other.
        loop = "for i = 1, 60 do redis.call('COPY', KEYS[1], ARGV[1] .. i, 'REPLACE') end return 1"
        assert ask(node, SHARDED, *(("EVAL", loop, 1, "h", name) for name in "abc")) == [1, 1, 1]

        words = "local w = {} for i = 1, 7000 do w[i] = ARGV[1] end "
        for script, error in (
                (words + "return redis.call('RPUSH', 'l', unpack(w))", "arguments"),
                ("for i = 1, 7000 do redis.call('PUBLISH', 'c', ARGV[1]) end", "published")):
            assert error in str(outcome(node, 0, ("EVAL", script, 0, b"v" * MEGA)))

        long_key = b"k" * (256 << 10)
        assert "too large for a key" in str(outcome(node, 0, ("SADD", long_key, *range(4000))))
        assert ask(node, 0, ("EXISTS", long_key)) == [0]


def check_idempotency_key_in_a_full_cache():
    """The record's shard is full, and the command's is not."""
    with running(1) as cluster:
        node = cluster.nodes[0]
        create_keyspace(cluster, "quota", SHARDED, "--partition", "range", "--split-at", "m",
                        "--replicas", 1, "--maxmemory", "100k")
        with node.client() as client:
            client.select(SHARDED)
            keys = (f"a{number}" for number in itertools.count())
            wait_until(lambda: "OOM" in str(client.pipeline(
                [("SET", next(keys), b"v" * 5000) for _ in range(10)])[0]), "the shard is full")
            ask(node, SHARDED, ("DEL", "z"))
            replies = client.pipeline([("OSTRAKA.ONCE", "a-once", 600, "INCR", "z")] * 2)
        assert ask(node, SHARDED, ("GET", "z")) in ([None], [b"1"]), replies


def main():
    check_reply_of_a_transaction()
    check_one_node()
    check_idempotency_key_in_a_full_cache()
    print("ok")


if __name__ == "__main__":
    main()
