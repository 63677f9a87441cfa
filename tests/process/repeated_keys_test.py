"""Small commands that would repeat a long key in too many rows are refused without effect, within
a shard and across shards. What was accepted can be backed up and restored."""

import pathlib
import tempfile

from backups import ask, create, create_keyspace, restore, running
from harness import RedisError
from program import end

KEY = b"z" * (256 << 10)
ROWS_MAX = (1 << 30) // len(KEY)
MEMBERS = [b"%d" % number for number in range(ROWS_MAX + 1)]
STRING_BYTES = (ROWS_MAX + 1) * 4096
SHARDED = 16  # KEY and the short keys are in different shards


def fill(node, database):
    """Returns the DUMP of each key."""
    ask(node, database, ("SADD", "set", *MEMBERS), ("RPUSH", "list", *MEMBERS),
        ("GEOADD", "geo", *(word for member in MEMBERS for word in (1, 1, member))),
        ("SET", "string", b"s" * STRING_BYTES), ("SET", KEY, "old"),
        *(("XADD", "stream", "*", "field", 1) for _ in range(ROWS_MAX // 2)),
        ("XGROUP", "CREATE", "stream", "group", 0),
        ("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">"))
    names = ("set", "list", "geo", "string", "stream")
    return dict(zip(names, ask(node, database, *(("DUMP", name) for name in names))))


def check_refusals(node, database):
    dumps = fill(node, database)
    commands = [
        *(("COPY", name, KEY, "REPLACE") for name in dumps),
        *(("RESTORE", KEY, 0, dump, "REPLACE") for dump in dumps.values()),
        *(("RENAME", name, KEY) for name in dumps if database == SHARDED),
        ("SUNIONSTORE", KEY, "set"), ("ZUNIONSTORE", KEY, 1, "set"),
        ("ZRANGESTORE", KEY, "geo", 0, -1), ("BITOP", "NOT", KEY, "string"),
        ("SORT", "list", "STORE", KEY),
        ("GEOSEARCHSTORE", KEY, "geo", "FROMLONLAT", 1, 1, "BYRADIUS", 1, "km"),
        ("EVAL", "return redis.call('COPY', KEYS[1], KEYS[2], 'REPLACE')", 2, "set", KEY)]
    with node.client() as client:
        client.select(database)
        for command in commands:
            while isinstance(reply := client.pipeline([command])[0], RedisError) and (
                    reply.unknown or str(reply).startswith("TRYAGAIN")):
                pass
            assert "too large for a key of this length" in str(reply), (command[0], str(reply)[:99])
        assert "a key is longer" in str(client.pipeline([("SORT", "list", "STORE", KEY + b"z")])[0])
    assert ask(node, database, ("GET", KEY), ("EXISTS", *dumps)) == [b"old", len(dumps)]
    assert ask(node, database, ("ZRANGESTORE", KEY, "geo", 0, 9),
               ("COPY", "set", KEY[:2000])) == [10, 1]


def check_restore(node, target, folder):
    """A rename in database 0 moves no rows, so it gives a long key a value of any size."""
    rows = 260  # the restore writes more than 256 rows of this key in parts
    field = b"f" * STRING_BYTES
    string = b"s" * (rows * 4096)
    ask(node, 0, ("FLUSHALL",), ("RPUSH", "list", *MEMBERS[:rows]), ("RENAME", "list", KEY),
        ("HSET", "hash", "field", field), ("RENAME", "hash", KEY[1:]),
        ("SET", "string", string), ("RENAME", "string", KEY[2:]))
    end(create(folder / "backup", node))
    end(restore(folder / "backup", target))
    assert ask(target, 0, ("LRANGE", KEY, 0, -1), ("HGET", KEY[1:], "field"),
               ("GET", KEY[2:])) == [MEMBERS[:rows], field, string]


def main():
    with running(1) as cluster, running(1) as other, tempfile.TemporaryDirectory() as top:
        node = cluster.nodes[0]
        check_restore(node, other.nodes[0], pathlib.Path(top))
        create_keyspace(cluster, "ranges", SHARDED, "--partition", "range", "--split-at", "y",
                        "--replicas", 1)
        for database in (0, SHARDED):
            check_refusals(node, database)
    print("ok")


if __name__ == "__main__":
    main()
