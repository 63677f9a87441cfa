"""The first block of a table inside a level is damaged. RocksDB before 8.7 then ends an iteration
early and reports success. KEYS, a backup and an export must fail instead of omitting keys."""

import os
import pathlib
import random
import sys

from backups import at, create, running
from corruption_test import flip
from harness import RedisError, wait_until
from program import begin, end

KEYS = 48_000
VALUE_BYTES = 4000
LARGE_TABLE_BYTES = 8 << 20
COMPACTION_SECONDS = 400  # compactions run at the lowest CPU priority
FAILED = 1


def load(node):
    order = list(range(KEYS))
    random.Random(1).shuffle(order)  # flushes overlap, so compaction writes a level of tables
    with node.client() as client:
        for first in range(0, KEYS, 200):
            commands = [("SET", f"key{i:05}", os.urandom(VALUE_BYTES))
                        for i in order[first:first + 200]]
            # Writes stall while other processes starve the compaction thread.
            wait_until(lambda: set(client.pipeline(commands)) == {"OK"},
                       "the keys are written", COMPACTION_SECONDS)


def large_tables(node):
    tables = sorted((node.folder / "engine").glob("*.sst"))
    return [table for table in tables if table.stat().st_size >= LARGE_TABLE_BYTES]


def load_until_compacted(node):
    """Returns with the node stopped. RocksDB reads each table of level 0 by its own iterator."""
    load(node)
    oldest = large_tables(node)[0]
    load(node)
    wait_until(lambda: not oldest.exists(), "the oldest table is compacted", COMPACTION_SECONDS)
    assert node.stop() == 0, node.last_line()


def main():
    with running(1) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(cluster.folder)
        load_until_compacted(node)
        tables = large_tables(node)
        flip(tables[1], 100)
        node.start()
        with node.client() as client:
            wait_until(lambda: client.pipeline([("EXISTS", "absent")]) == [0], "it serves")
            (keys,) = client.pipeline([("KEYS", "*")])
        assert isinstance(keys, RedisError), f"KEYS returned {len(keys)} of {KEYS} keys"
        assert "damaged" in str(keys), keys
        end(begin("export", folder / "dump.rdb", *at(node)), FAILED, "no file was written")
        end(create(folder / "backup", node), FAILED, "damaged")
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
