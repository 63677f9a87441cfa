"""Nodes with several reactors group pipelines by shard in a multi-leader keyspace, but not with
shared storage or on a standby. The replies are the same in each case."""

import os
import re

from backups import ask, create_keyspace, running
from harness import Node, RedisError, wait_until
from program import order
from standbys import follow, standby_order, wait_until_equal

FLAGS = ("--reactors", "3")
PER_KEY = ("--shards", 3, "--pipeline-order", "per-key")
LOCAL, SHARED, SITES = 17, 18, 19
KEYS = [f"key{i}" for i in range(40)]
# A connection's first pipeline is never grouped, and neither is one that takes two reads.
ROUNDS = 10


def count_grouped(node: Node) -> int:
    page = node.get("/metrics")[1]
    return int(re.search(r"\nostraka_redis_grouped_pipelines_total (\d+)", page)[1])


def run_pipelines(node: Node, database: int, writes: bool = True) -> int:
    """Leaves each key as its own value. Returns the number of grouped pipelines."""
    before = count_grouped(node)
    with node.client() as client:
        client.select(database)
        for suffix in (*range(ROUNDS), ""):
            values = [f"{key}{suffix if writes else ''}".encode() for key in KEYS]
            replies = client.pipeline([("SET", *pair) for pair in zip(KEYS, values)])
            if writes:
                assert replies == ["OK"] * len(KEYS), replies
            else:
                assert all(isinstance(reply, RedisError) and str(reply).startswith("READONLY")
                           for reply in replies), replies
            assert client.pipeline([("GET", key) for key in KEYS]) == values
    return count_grouped(node) - before


def expect_grouping(node: Node, database: int) -> None:
    wait_until(lambda: run_pipelines(node, database) > ROUNDS + 1,
               f"reads and writes of database {database} are grouped")


def check_kinds_of_keyspace() -> None:
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        create_keyspace(cluster, "carts", SITES, *PER_KEY, "--replication", "multi-leader",
                        "--sites", "eu", "--site", "eu")
        expect_grouping(node, SITES)
        os.mkdir(f"{cluster.folder}/store")
        order(node, "store", "add", "cold", f"file://{cluster.folder}/store")
        create_keyspace(cluster, "archive", SHARED, *PER_KEY, "--storage", "shared", "--store",
                        "cold")
        assert run_pipelines(node, SHARED) == 0


def check_standby() -> None:
    with running(1, FLAGS) as primary, running(1, FLAGS) as standby:
        create_keyspace(primary, "orders", LOCAL, *PER_KEY)
        follow(standby, primary)
        expect_grouping(primary.nodes[0], LOCAL)
        wait_until_equal(primary, standby, [LOCAL])
        assert run_pipelines(standby.nodes[0], LOCAL, writes=False) == 0
        standby_order(standby, "promote", "--yes", "--force")
        ask(standby.nodes[0], LOCAL, ("MSET", *(word for key in KEYS for word in (key, key))))
        expect_grouping(standby.nodes[0], LOCAL)


def main() -> None:
    check_kinds_of_keyspace()
    check_standby()
    print("ok")


if __name__ == "__main__":
    main()
