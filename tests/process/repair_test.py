"""One damaged table holds keys of several shards. The node fetches all of them again, without a
restart, and then has the same data as the others."""

import contextlib
import os
import sys

from corruption_test import flip
from harness import Cluster, wait_until
from shards_test import ostraka
from verify_test import verify_all

DATABASE = 17
KEYS = 3000


def damage_largest_table(node):
    """Many data blocks, but not the index and the footer at the end of the file. A node that
    was killed during a compaction has the table twice, and either copy may be the live one."""
    sizes = {path: path.stat().st_size for path in (node.folder / "engine").glob("*.sst")}
    for path, size in sizes.items():
        if size > max(sizes.values()) * 0.9:
            for offset in range(0, size * 3 // 4, 20_000):
                flip(path, offset, 16)


def check_single_node():
    with Cluster(1) as cluster:
        node, values = cluster.nodes[0], {f"key{i}": os.urandom(300) for i in range(3000)}
        node.start()
        node.wait_until_serving()
        with node.client() as client:
            assert set(client.pipeline([("SET", *pair) for pair in values.items()])) == {"OK"}
        assert node.stop() == 0, node.last_line()
        damage_largest_table(node)
        node.start()
        node.wait_until_serving()
        with node.client() as client:
            found = dict(zip(values, client.pipeline([("GET", key) for key in values])))
            damaged = [key for key in values if found[key] != values[key]]
            assert 0 < len(damaged) < len(values), len(damaged)
            assert all("stored data is damaged" in str(found[key]) for key in damaged)
            with contextlib.suppress(OSError):
                client.pipeline([("APPEND", damaged[0], "x")])
        wait_until(node.has_ended, "the node stops")
        assert node.process.returncode == 5 and ".sst" in node.last_line(), node.last_line()


def main():
    check_single_node()
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        first, _, victim = cluster.nodes
        ostraka(first, "keyspace", "create", "six", "--db", str(DATABASE), "--shards", "6")
        values = {f"key{i}": os.urandom(300) for i in range(KEYS)}
        with first.client() as client:
            client.call("SELECT", DATABASE)
            assert set(client.pipeline([("SET", *pair) for pair in values.items()])) == {"OK"}
        verify_all(first)  # the victim has applied everything
        assert victim.stop() == 0, victim.last_line()
        damage_largest_table(victim)
        victim.start()

        def read_own_replicas():
            with victim.client() as client:
                client.pipeline([("SELECT", DATABASE), ("READONLY", "ANY")])
                return client.pipeline([("GET", key) for key in list(values)[::100]])

        def is_repaired():
            read_own_replicas()  # hits the corruption
            return b"damaged data was replaced" in victim.output(victim.log_start)

        wait_until(is_repaired, f"{victim.name} replaces its damaged data")
        cluster.wait_until_whole()
        verify_all(first)
        assert read_own_replicas() == list(values.values())[::100]
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
