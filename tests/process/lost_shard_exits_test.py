"""A change of a keyspace has an exit when a shard is lost, and the printed advice leads to it."""

import json
import re
import shlex
import tempfile

from backups import ask, create, create_keyspace, restore, running
from harness import wait_until
from program import end, order, tool
from shared_storage_test import SHARED
from store_attach_test import FLAGS, wait_for_checkpoint

ORDERS, RESTORED = 17, 40
KEYS = [f"k{i}" for i in range(40)]


def shown(node, name="orders"):
    return node.admin("keyspace/show", {"name": name})


def create_orders(cluster, *flags):
    """Returns the node that has the first shard."""
    node = cluster.nodes[0]
    create_keyspace(cluster, "orders", ORDERS, "--replicas", 1, *flags)
    ask(node, ORDERS, *(("SET", key, key * 3000) for key in KEYS))
    return cluster.node(wait_until(lambda: shown(node)["shards"][0]["leader"], "a leader"))


def lose(cluster, lost):
    """Returns a survivor once it reports the loss."""
    lost.kill()
    node = next(each for each in cluster.nodes if each is not lost)
    wait_until(lambda: "no replica" in tool(node, "shard", "recover", "--dry-run").stdout,
               "the loss is reported")
    return node


def check_keys(node, database):
    assert ask(node, database, ("MGET", *KEYS)) == [[key.encode() * 3000 for key in KEYS]]


def check_replacement_of_a_lost_shard(folder):
    with running(3, ("--dead-after", "3s")) as cluster:
        lost = create_orders(cluster, "--shards", 3)
        end(create(folder, lost))
        node = lose(cluster, lost)
        end(restore(folder, node, "--keyspace", "orders", "--as", "restored"))
        replace = ("keyspace", "replace", "orders", "--with", "restored")

        def advice():
            refused = tool(node, *replace)  # it is cancelled if the node's silence is still short
            assert refused.returncode != 0, "a shard that may be partitioned was left open"
            return re.search(r"for good and run 'ostraka ([^']*)'", refused.stderr)
        removal = shlex.split(wait_until(advice, "the advice")[1])
        wait_until(lambda: tool(node, *removal).returncode == 0, "30 s of silence", 120)
        said = order(node, *replace)
        check_keys(node, ORDERS)
        order(node, "keyspace", "drop", re.search(r"orders~\d+", said)[0], "--yes")
        check_keys(node, ORDERS)


def check_a_waiting_replacement_is_given_back():
    with running(3) as cluster:
        node = lose(cluster, create_orders(cluster, "--shards", 1))
        order(node, "keyspace", "create", "restored", "--db", RESTORED, "--shards", 1,
              "--replicas", 1)
        ask(node, RESTORED, *(("SET", key, key * 3000) for key in KEYS))
        for way_out in (("alter", "orders", "--cancel"), ("drop", "orders", "--yes")):
            node.admin("keyspace/replace", {"name": "orders", "with": "restored"})
            order(node, "keyspace", *way_out)
            assert shown(node, "restored")["database"] == RESTORED
            check_keys(node, RESTORED)


def check_recovery_from_the_store_during_a_copy(folder):
    with running(3, FLAGS) as cluster:
        wait_until(lambda: tool(cluster.nodes[0], "store", "add", "cold", f"file://{folder}")
                   .returncode == 0, "the store is added")
        lost = create_orders(cluster, "--shards", 1, *SHARED)
        ask(lost, ORDERS, ("SET", "ballast", "x" * 300_000), ("SET", "more", "x" * 300_000))
        wait_for_checkpoint(lost)
        order(lost, "keyspace", "alter", "orders", "--shards", 4, "--copy-rate", "1KB", "--no-wait")
        node = lose(cluster, lost)
        recover = ("shard", "recover", "--from-store", "--force", "--yes")
        advice = re.search(r"first run 'ostraka ([^']*)'", tool(node, *recover).stderr)[1]
        assert advice in wait_until(lambda: shown(node)["move"].get("waiting"), "the advice")
        assert "ostraka shard recover" in order(node, *shlex.split(advice))
        order(node, *recover)
        check_keys(node, ORDERS)
        wait_until(lambda: "move" not in shown(node), "the cancellation ends")
        listed = json.loads(order(node, "keyspace", "list", "--json"))
        assert "hidden_keyspaces" not in listed, listed


def main():
    with tempfile.TemporaryDirectory() as backups, tempfile.TemporaryDirectory() as store:
        check_replacement_of_a_lost_shard(backups)
        check_a_waiting_replacement_is_given_back()
        check_recovery_from_the_store_during_a_copy(store)
    print("ok")


if __name__ == "__main__":
    main()
