"""Primary-backup and chain keyspaces on three nodes under writes: the primary, backup, head, middle
and tail are killed, and no acknowledged write is lost."""

import sys

from backups import ask
from harness import Cluster, RedisError, wait_until
from program import tool
from shards_test import REFUSED, Writer, ostraka, shards

# Keyspace -> its database, and the number of in-sync replicas when it is healthy.
KEYSPACES = {"safe": (21, 2), "audit": (22, 2), "feed": (23, 3), "fast": (24, 2), "pair": (25, 2)}


def create(node, name, *flags):
    ostraka(node, "keyspace", "create", name, "--db", str(KEYSPACES[name][0]), "--partition",
            "range", "--replication", *flags)


def named(node, keyspace):
    """The primary, then the backups in their order."""
    rows = shards(node, keyspace)
    return [rows[0]["primary"], *rows[0]["backups"]] if rows else []


def wait_until_named(node, keyspace):
    def whole():
        names = named(node, keyspace)
        return names if len(names) == KEYSPACES[keyspace][1] else None
    return wait_until(whole, f"{keyspace} has its backups")


def check_written(node, writer):
    with node.client() as client:
        client.select(writer.database)
        found = client.pipeline([("GET", key) for key in writer.written])
    assert found == [value.encode() for value in writer.written.values()], "a write is lost"


def kill_while_writing(cluster, keyspace, place, while_dead=lambda node, dead: None):
    victim = cluster.node(wait_until_named(cluster.nodes[0], keyspace)[place])
    others = [node for node in cluster.nodes if node is not victim]
    with Writer(others, KEYSPACES[keyspace][0]) as writer:
        writer.wait_for_progress(10)
        victim.kill()
        wait_until(lambda: victim.name not in (named(others[0], keyspace) or [victim.name]),
                   f"{keyspace} goes on without {victim.name}")
        writer.wait_for_progress(10)
        while_dead(others[0], victim)
    check_written(others[0], writer)
    victim.start()
    cluster.wait_until_whole()


def check_alone(node, dead):
    for command, words in (("keyspace show audit", "alone: new writes are on"),
                           ("shard list", "alone"), ("status", "with too few in-sync backups")):
        wait_until(lambda: words in ostraka(node, *command.split()), f"{command}: {words}")
    wait_until(lambda: "\nostraka_shards_short_of_backups 0" not in node.get("/metrics")[1],
               f"the metrics miss {dead.name}")


def check_no_service_without_backup(cluster):
    create(cluster.nodes[0], "pair", "primary-backup", "--replicas", "2")
    primary, backup = map(cluster.node, wait_until_named(cluster.nodes[0], "pair"))
    with Writer([primary], 25) as writer:
        writer.wait_for_progress(10)
    backup.kill()
    cluster.wait_for_leader(other_than=backup.name)
    wait_until(lambda: "no service until" in ostraka(primary, "keyspace", "show", "pair"),
               "it says that it waits")
    with primary.client() as client:
        client.call("SELECT", 25)
        try:
            client.call("SET", "alone", 1)
            raise AssertionError("a write is answered that only one node has")
        except RedisError as error:
            print(f"  {error}")
    backup.start()
    cluster.wait_until_whole()
    with Writer([primary], 25) as later:
        later.wait_for_progress(10)
    check_written(backup, writer)


def check_recovery(cluster):
    """The primary continues alone and is lost. A forced recovery promotes the backup and loses
    writes."""
    primary, backup = map(cluster.node, wait_until_named(cluster.nodes[0], "audit"))
    with Writer([primary], 22) as kept:
        kept.wait_for_progress(10)
    backup.kill()
    ask(primary, 22, ("SET", "alone", 1))
    primary.kill()
    backup.start()
    wait_until(lambda: f"recover from the replica on {backup.name}" in
               tool(backup, "shard", "recover", "--dry-run").stdout, "it can be recovered")
    ostraka(backup, "shard", "recover", str(shards(backup, "audit")[0]["id"]), "--yes", "--force")
    assert ask(backup, 22, ("EXISTS", "alone")) == [0]
    check_written(backup, kept)


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        first = cluster.nodes[0]
        cluster.wait_for_leader()
        create(first, "safe", "primary-backup", "--replicas", "3", "--sync", "1")
        create(first, "audit", "primary-backup", "--mode", "availability", "--alone-after", "2s")
        create(first, "feed", "chain")
        create(first, "fast", "primary-backup", "--mode", "performance")
        number = str(shards(first, "feed")[0]["id"])
        assert "with consensus are split" in ostraka(first, "shard", "split", number, "--at", "m",
                                                     code=REFUSED)
        for place in (0, 1):
            kill_while_writing(cluster, "safe", place)
            kill_while_writing(cluster, "audit", place, check_alone)
        for place in (0, 1, 2):
            kill_while_writing(cluster, "feed", place)
        kill_while_writing(cluster, "fast", 1)
        check_no_service_without_backup(cluster)
        check_recovery(cluster)
    return 0


if __name__ == "__main__":
    sys.exit(main())
