"""Log-only replicas, with redis-py: a keyspace in two data centres loses one of them, and a
keyspace with shared storage loses its only full replica. Prints the time until writes resume, which
the simulator checks."""

import time

from backups import create_keyspace
from harness import Cluster, wait_until
from nemesis_store import NAME as STORE, Store
from program import tool
from redis_py import connect, redis
from shared_storage_test import metric
from two_sites import TWO_SITES, await_labels, await_placement, label_nodes, nodes_of

BILLING, ARCHIVE = 17, 18
TWO_LAYERS = ("--storage", "shared", "--store", STORE, "--replicas", 1, "--log-replicas", 2)
ONE_SHARD = ("--shards", 1, "--split-ops", 0, "--split-bytes", 0)


def insist(node, database, action):
    def attempt():
        try:
            with connect(node.redis, db=database, socket_timeout=8) as client:
                return [action(client)]
        except redis.RedisError:
            return None
    return wait_until(attempt, f"database {database} answers")[0]


def survive(victims, survivor, database, what):
    """The last writes are acknowledged just before the loss, so that no checkpoint has them."""
    values = {f"{what} {i}": b"%d" % i * 100 for i in range(200)}
    insist(survivor, database, lambda client: client.mset(values))
    began = time.monotonic()
    for node in victims:
        node.kill()
    insist(survivor, database, lambda client: client.set("after", what))
    print(f"writes resume {time.monotonic() - began:.1f} s after the loss of {what}", flush=True)
    assert insist(survivor, database, lambda client: client.mget(values)) == list(values.values())
    for node in victims:
        node.start()


def check_local_storage_needs_a_full_majority(node):
    done = tool(node, "keyspace", "create", "bad", "--db", 19, "--replicas", 1, "--log-replicas", 2)
    assert done.returncode != 0 and "shared" in done.stderr, done.stderr


def main():
    with Cluster(5, flags=("--store-flush-after", "1s")) as cluster:
        label_nodes(cluster)
        cluster.start_all()
        await_labels(cluster)
        witness, = nodes_of(cluster, "w")
        store = Store(cluster.folder)
        wait_until(lambda: tool(witness, *store.add_command).returncode == 0, "the store is added")
        create_keyspace(cluster, "billing", BILLING, *ONE_SHARD, *TWO_SITES)
        create_keyspace(cluster, "archive", ARCHIVE, *ONE_SHARD, *TWO_LAYERS)
        check_local_storage_needs_a_full_majority(witness)

        insist(witness, ARCHIVE, lambda client: client.set("early", "in a table"))
        wait_until(store.tables, "the first write is in a table")
        shard = await_placement(witness, "archive", voters=3, log_only=2)
        full = cluster.node(shard["leader"])
        wait_until(lambda: not any(metric(cluster.node(name), "ostraka_table_runs")
                                   for name in shard["log_only"]),
                   "the log-only replicas have dropped their data")
        survive([full], witness, ARCHIVE, "the only full replica")
        assert any(b"continues from the checkpoint" in node.output() for node in cluster.nodes)
        assert insist(witness, ARCHIVE, lambda client: client.get("early")) == b"in a table"

        shard = await_placement(witness, "billing", voters=5, log_only=1)
        assert shard["log_only"] == [witness.name], shard
        zone = cluster.node(shard["leader"]).zone
        survive(nodes_of(cluster, zone), witness, BILLING, "the leader's data centre")
        await_placement(witness, "archive", voters=3, log_only=2)
    print("ok")


if __name__ == "__main__":
    main()
