"""Four nodes in three zones: replicas are spread across zones, leaders follow their preferences,
and `status` reports the constraints that cannot be met when nodes are down."""

import sys

from harness import Cluster, wait_until
from shards_test import REFUSED, ostraka, shards

ZONES = {"n1": "a", "n2": "b", "n3": "c", "n4": "c"}


def is_placed(node, count):
    rows = shards(node, "orders")
    return len(rows) == count and all(
        row["leader"] == "n1" and sorted(ZONES[name] for name in row["copies"]) == ["a", "b", "c"]
        for row in rows)


def wait_for_status(node, words):
    wait_until(lambda: words in ostraka(node, "status"), f"status says '{words}'")


def check_pin(node, number):
    ostraka(node, "shard", "transfer", number, "--to", "n2", "--pin")
    assert [row["pinned"] for row in shards(node, "orders")] == [True, False]
    assert " yes " in ostraka(node, "shard", "list")
    ostraka(node, "shard", "unpin", number)
    assert "not pinned" in ostraka(node, "shard", "unpin", number, code=REFUSED)
    wait_until(lambda: is_placed(node, 2), "it is led from a again")


def check_expiry_is_counted(node):
    with node.client() as client:
        client.call("SELECT", 17)
        client.call("SET", "brief", 1, "PX", 1)
        wait_until(lambda: b"expired_keys:1\r" in client.call("INFO", "stats"),
                   "INFO counts what expires in a keyspace")


def main():
    with Cluster(4, flags=["--dead-after", "3"]) as cluster:
        for node in cluster.nodes:
            node.flags += ["--label", f"zone={ZONES[node.name]},host={node.name}"]
        cluster.start_all()
        first = cluster.nodes[0]
        cluster.wait_for_leader()
        ostraka(first, "keyspace", "create", "orders", "--db", "17", "--partition", "range",
                "--replicas", "3", "--spread", "zone,host", "--prefer-leader", "zone=a",
                "--split-bytes", "256MB", "--split-ops", "5000", "--reads", "latency")
        assert "orders" in ostraka(first, "keyspace", "list")
        shown = ostraka(first, "keyspace", "show", "orders")
        assert "zone=a" in shown and "latency" in shown
        wait_until(lambda: is_placed(first, 1), "one copy in each zone, led from a")

        number = str(shards(first, "orders")[0]["id"])
        ostraka(first, "shard", "split", number, "--at", "m")
        wait_until(lambda: is_placed(first, 2), "so are both parts")
        ostraka(first, "shard", "split", number, "--at", "x", code=REFUSED)
        check_expiry_is_counted(first)
        check_pin(first, number)

        assert "maximum imbalance" in ostraka(first, "status")
        cluster.node("n2").kill()
        wait_for_status(first, "2 under-replicated")
        wait_for_status(first, "some replicas of a shard share a zone")
        wait_until(lambda: [sorted(row["copies"]) for row in shards(first, "orders")] ==
                   [["n1", "n3", "n4"]] * 2, "two in one zone are better than one too few")
        wait_for_status(first, "shards 2 and 3 have two replicas with the same zone")
        ostraka(first, "keyspace", "alter", "orders", "--replicas", "5")
        wait_for_status(first, "5 replicas are wanted, there are 3 nodes")


if __name__ == "__main__":
    sys.exit(main())
