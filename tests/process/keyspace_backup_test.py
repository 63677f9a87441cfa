"""Backups of single keyspaces, and their restore under another name into the same cluster."""

import json
import os
import sys
import tempfile

from backup_test import contents, fill, pad
from backups import ask, create, create_keyspace, enable_changes, restore, running
from harness import wait_until
from program import FAILED, USAGE, begin, end, order

ORDERS, CARTS = 16, 17
FAST = ("--rate-mb", 0)


def database_of(node, name):
    return next(each["database"] for each in node.listed("keyspaces") if each["name"] == name)


def check_selection(folder, node):
    for name in ("absent", "0"):
        end(create(folder, node, "--keyspace", name), FAILED, f"there is no keyspace '{name}'")
    end(create(folder, node, *FAST, "--keyspace", "orders"), 0, "point 1")
    first = contents(node, ORDERS)
    ask(node, ORDERS, ("DEL", "large:hash"), ("SET", "new", 1))
    end(create(folder, node, *FAST, "--keyspace", "orders"), 0, "only the changed keys (2)")
    end(create(folder, node), FAILED, "holds backups of --keyspace orders")
    end(create(folder, node, "--keyspace", "carts"), FAILED, "holds backups of --keyspace orders")
    points = json.loads(end(begin("backup", "list", folder, "--json")))["points"]
    assert [part["keyspace"] for part in points[0]["parts"]] == ["orders"], points
    assert points[0]["bytes"] < 1_000_000, "database 0 is in the backup"
    assert "last_backup" not in node.status()
    return first


def check_new_names(folder, node, first):
    end(restore(folder, node), FAILED, "database 16 has keys")
    for flags in (("--db", 0), ("--keyspace", "carts")):
        end(restore(folder, node, *flags), USAGE, "has only --keyspace orders")
    end(restore(folder, node, "--as", 3), USAGE, "not a number")
    end(restore(folder, node, "--as", "carts"), FAILED, "database 17 has keys")
    end(restore(folder, node, "--as", "orders"), FAILED, "database 16 has keys")
    second = contents(node, ORDERS)
    end(restore(folder, node, "--point", 1, "--as", "yesterday"), 0,
        "the data is in keyspace 'yesterday' (database 18)")
    assert contents(node, 18) == first and contents(node, ORDERS) == second
    assert sum(shard["keyspace"] == "yesterday" for shard in node.listed("shards")) == 2
    end(restore(folder, node, "--as", "yesterday"), FAILED, "database 18 has keys")
    order(node, "keyspace", "drop", "orders", "--yes")
    end(restore(folder, node, "--as", "copy"), 0, "(database 19)")
    end(restore(folder, node), 0, "restored point 2")
    assert contents(node, 19) == contents(node, ORDERS) == second


def check_other_kinds(folder, node):
    """From a backup of the whole cluster."""
    order(node, "keyspace", "create", "config", "--api", "etcd", "--replicas", 1)
    end(create(folder, node))
    end(restore(folder, node, "--as", "both"), USAGE, "exactly one keyspace")
    for name in ("carts", "config"):
        end(restore(folder, node, "--keyspace", name, "--as", f"{name}-old"), 0, f"'{name}-old'")
    assert ask(node, database_of(node, "carts-old"), ("GET", "cart")) == [b"full"]


def main():
    with running(1) as cluster, tempfile.TemporaryDirectory() as top:
        node = cluster.nodes[0]
        wait_until(lambda: node.status()["cluster_version"] >= 5, "cluster version 5")
        create_keyspace(cluster, "orders", ORDERS, "--replicas", 1, "--partition", "range",
                        "--split-at", "m")
        create_keyspace(cluster, "carts", CARTS, "--replication", "leaderless", "--replicas", 1)
        enable_changes(node, "orders")
        fill(node, ORDERS, 500)
        pad(node, 0, 30_000)
        ask(node, 0, *(("RPUSH", "list", os.urandom(1000)) for _ in range(1500)))
        ask(node, CARTS, ("SET", "cart", "full"))
        first = check_selection(f"{top}/orders", node)
        check_new_names(f"{top}/orders", node, first)
        check_other_kinds(f"{top}/all", node)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
