"""A restore equals the cluster at its point, as clients saw it, after random writes, splits,
restarts and kinds of backup. Usage: restore_model_test.py [SEED]"""

import random
import sys
import tempfile

from backup_schedule_test import moment_after_writes
from backup_test import FAR, contents, fill
from backups import ask, create, create_keyspace, empty, enable_changes, restore, running
from nemesis_store import FLAGS, NAME, Store
from program import begin, end, order, tool
from relay import Relay

KEYSPACES = {17: ("--partition", "range"), 18: ("--shards", 2),
             19: ("--storage", "shared", "--store", NAME)}
DATABASES = (0, 1, *KEYSPACES)
POINTS = 6


def random_write(rng):
    kind, number, value = rng.choice("shlez"), rng.randrange(4), rng.randbytes(rng.choice((1, 900)))
    key, many = f"{kind}{number}", rng.sample(range(900), rng.choice((2, 400)))
    own = {"s": [("SET", key, value), ("APPEND", key, value)],
           "h": [("HSET", key, *many), ("HDEL", key, *many)],
           "l": [("RPUSH", key, *many), ("LPOP", key, len(many))],
           "e": [("SADD", key, *many), ("SREM", key, *many)],
           "z": [("ZADD", key, *many), ("ZREM", key, *many)]}[kind]
    if rng.random() < 0.005:
        return ("FLUSHDB",)
    return rng.choice(own * 3 + [("DEL", key), ("PEXPIREAT", key, FAR + number), ("PERSIST", key)])


def write(node, rng):
    for database in DATABASES:
        ask(node, database, *(random_write(rng) for _ in range(10)))


def observe(node):
    return {database: contents(node, database) for database in DATABASES}


def make_history(cluster, folder, key, rng):
    """Returns the flags of each restore, and what it must yield."""
    node, expected = cluster.nodes[0], {}

    def write_during_backup(send):
        write(node, rng)
        tool(node, "shard", "split", rng.choice(node.listed("shards"))["id"])  # may be refused
        return send()
    for database, flags in KEYSPACES.items():
        create_keyspace(cluster, f"k{database}", database, *flags)
    for name in rng.sample(["0", "1", *(f"k{database}" for database in KEYSPACES)], 3):
        enable_changes(node, name)
    fill(node, rng.choice(DATABASES), 200)
    for point in range(1, POINTS + 1):
        if point > 1:
            expected["--at", moment_after_writes()] = observe(node)
        write(node, rng)
        if rng.random() < 0.3:
            node.kill()
            node.start()
            end(begin("key", "rotate", *key))
        expected["--point", point] = observe(node)
        method = rng.choice(((), (), (), ("--full",), ("--compare",)))
        with Relay(node, ("ROWS",), write_during_backup) as relay:
            end(create(folder, relay, "--rate-mb", 0, "--continuous", "1h", *key, *method))
    return expected


def check_restores_equal_their_points(top, rng):
    folder, key = f"{top}/backups", ("--encryption-key-file", f"{top}/key")
    end(begin("key", "generate", *key))
    with running(1, FLAGS) as cluster:
        order(cluster.nodes[0], *Store(cluster.folder).add_command)
        expected = make_history(cluster, folder, key, rng)
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        order(node, *Store(cluster.folder).add_command)
        for flags, databases in expected.items():
            end(restore(folder, node, *key, *flags))
            for database, found in observe(node).items():
                assert found == databases[database], (flags, database)
            empty(node, *DATABASES)


def main():
    seed = int(sys.argv[1]) if len(sys.argv) > 1 else random.randrange(1 << 32)
    print(f"seed {seed}", flush=True)
    with tempfile.TemporaryDirectory() as top:
        check_restores_equal_their_points(top, random.Random(seed))
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
