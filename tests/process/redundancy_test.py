"""Redundancy is not lower than asked while a node is down, nor after a copy."""

import sys

from harness import Cluster, wait_until
from program import order, tool

KEYS = 60
DATABASES = {"db0": 0, "orders": 17, "converted": 18, "chained": 19}


def shards(node, keyspace):
    return [row for row in node.listed("shards") if row["keyspace"] == keyspace]


def write(node, database):
    with node.client() as client:
        client.select(database)
        for key in range(KEYS):
            client.insist("SET", key, key)


def check_shards_created_while_a_node_is_down():
    with Cluster(3) as cluster:
        cluster.start_all()
        n1, n2, n3 = cluster.nodes
        cluster.wait_for_leader()
        order(n1, "keyspace", "create", "converted", "--db", 18, "--shards", 1)
        write(n1, 0)
        write(n1, 18)
        n3.kill()
        cluster.wait_for_leader(other_than="n3")
        wait_until(lambda: not all(node["reachable"] for node in n1.listed("nodes")),
                   "the controller misses n3")
        order(n1, "keyspace", "alter", 0, "--partition", "slots")
        order(n1, "keyspace", "alter", "converted", "--shards", 2)
        order(n1, "keyspace", "create", "orders", "--db", 17)
        order(n1, "keyspace", "create", "chained", "--db", 19, "--replication", "chain")
        order(n1, "keyspace", "create", "ringed", "--db", 21, "--replication", "leaderless")
        ring = n1.admin("keyspace/show", {"name": "ringed"})["ring"]
        assert [row["place"] for row in ring["nodes"]] == ["owner"] * 3, ring
        write(n1, 21)
        refused = tool(n1, "keyspace", "create", "protected", "--db", 20, "--replicas", 3,
                       "--replication", "primary-backup")
        assert refused.returncode != 0 and "needs 3 nodes" in refused.stderr, refused
        for keyspace in DATABASES:
            rows = shards(n1, keyspace)
            assert rows and all(sorted(row["copies"]) == ["n1", "n2", "n3"] for row in rows), rows
        write(n1, 17)
        write(n1, 19)

        n2.kill()
        n2.wipe()
        n3.start()
        for database in (*DATABASES.values(), 21):
            with n3.client() as client:
                client.select(database)
                for key in range(KEYS):
                    assert client.insist("GET", key) == b"%d" % key, (database, key)


def check_a_copy_with_too_few_nodes():
    with Cluster(3) as cluster:
        cluster.start_all()
        n1 = cluster.nodes[0]
        n1.admin("node/change", {"name": "n3", "labels": {"witness": "true"}})
        refused = tool(n1, "keyspace", "alter", 0, "--partition", "slots")
        assert refused.returncode != 0 and "could have only 1" in refused.stderr, refused
        order(n1, "keyspace", "alter", 0, "--partition", "slots", "--replicas", 1)


def main():
    check_shards_created_while_a_node_is_down()
    check_a_copy_with_too_few_nodes()


if __name__ == "__main__":
    sys.exit(main())
