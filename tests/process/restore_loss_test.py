"""Nodes are lost for good during a restore. An operator who follows the printed advice gets all
keys, and no restore succeeds with fewer."""

import pathlib
import re

from backup_faults_test import break_restore
from backups import ask, at, create, create_keyspace, restore, running
from harness import wait_until
from program import FAILED, begin, end, order, tool

SHOP, LATER = 17, 18
KEYS = [f"key{number:02}" for number in range(40)]


def back_up(folder, cluster):
    create_keyspace(cluster, "shop", SHOP, "--shards", 1)
    create_keyspace(cluster, "later", LATER, "--shards", 1)
    for database in (0, SHOP):
        ask(cluster.nodes[0], database, *(("RPUSH", key, key) for key in KEYS))
    ask(cluster.nodes[0], LATER, ("RPUSH", "last", "item"))
    end(create(folder, cluster.nodes[0]))


def check_complete(node):
    for database in (0, SHOP):
        assert ask(node, database, *(("LRANGE", key, 0, -1) for key in KEYS)) == [
            [key.encode()] for key in KEYS], database
    assert ask(node, LATER, ("DBSIZE",)) == [1]


def holders(cluster, keyspace):
    """The nodes of the keyspace's first shard."""
    shard = wait_until(lambda: next((
        each for each in cluster.nodes[0].listed("shards")
        if each["keyspace"] == keyspace and each["leader"] and not each["doing"]), None), "a shard")
    return [cluster.node(name) for name in shard["copies"]]


def survivor(cluster):
    return next(node for node in cluster.nodes if node.is_running())


def advice(node, keyspace):
    def listed():
        text = tool(node, "shard", "recover", "--dry-run").stdout
        return re.search(rf"\({keyspace} .*\n(.*)", text)
    return wait_until(listed, f"a shard of {keyspace} is listed as lost")[1]


def insist(node, *words):
    """The cluster refuses some commands until the lost node has been silent for a while."""
    wait_until(lambda: tool(node, *words).returncode == 0, f"{words} succeeds")


def restore_again(folder, node):
    end(restore(folder, node), FAILED, "may have lost restored keys", "ostraka backup abandon")
    end(begin("backup", "abandon", *at(node)), 0, "empty and open")
    end(restore(folder, node))
    check_complete(node)


def check_loss_of_the_endpoint(folder, cluster):
    lost = cluster.wait_for_leader()
    break_restore(folder, lost, "key20")
    lost.kill()
    end(restore(folder, survivor(cluster)))
    check_complete(survivor(cluster))


def check_loss_of_a_keyspace(folder, cluster):
    create_keyspace(cluster, "shop", SHOP, "--shards", 3, "--replicas", 1)
    break_restore(folder, cluster.nodes[0], "last")
    holders(cluster, "shop")[0].kill()
    node = survivor(cluster)
    said = advice(node, "shop")
    assert "'ostraka keyspace drop shop', and then the restore" in said, said
    order(node, "keyspace", "drop", "shop", "--yes")
    end(restore(folder, node), 0, "resuming")
    check_complete(node)


def check_loss_of_a_default_database(folder, cluster):
    order(cluster.nodes[0], "keyspace", "alter", 0, "--partition", "slots", "--shards", 3,
          "--replicas", 1, "--yes")
    break_restore(folder, cluster.nodes[0], "last")
    lost = holders(cluster, "db0")[0]
    lost.kill()
    node = survivor(cluster)
    said = advice(node, "db0")
    assert "empty keyspace" in said and "ostraka keyspace replace db0 --with" in said, said
    insist(node, "node", "remove", lost.name, "--force")
    order(node, "keyspace", "create", "empty", "--db", 30, "--replicas", 1)
    order(node, "keyspace", "replace", "db0", "--with", "empty", "--yes")
    restore_again(folder, node)


def check_recovery_from_an_outdated_replica(folder, cluster):
    create_keyspace(cluster, "shop", SHOP, "--shards", 1, "--replicas", 3)
    create_keyspace(cluster, "later", LATER, "--shards", 1, "--replicas", 5)
    outdated, *lost = holders(cluster, "shop")
    node = next(each for each in cluster.nodes if each not in (outdated, *lost))
    break_restore(folder, node, "key20", "--db", f"{SHOP},{LATER}")
    outdated.kill()
    break_restore(folder, node, "last", "--db", f"{SHOP},{LATER}")
    for each in lost:
        each.kill()
    outdated.start()
    wait_until(lambda: f"recover from the replica on {outdated.name}" in advice(node, "shop"),
               "the survivor is found")
    order(node, "shard", "recover", "--force", "--yes")
    end(restore(folder, node, "--db", f"{SHOP},{LATER}"), FAILED, "may have lost restored keys")
    restore_again(folder, node)


def main():
    with running(1) as source:
        folder = pathlib.Path(source.folder) / "backup"
        back_up(folder, source)
        for count, check in ((5, check_recovery_from_an_outdated_replica),
                             (3, check_loss_of_the_endpoint), (3, check_loss_of_a_keyspace),
                             (3, check_loss_of_a_default_database)):
            with running(count) as cluster:
                check(folder, cluster)
    print("ok")


if __name__ == "__main__":
    main()
