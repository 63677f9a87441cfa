"""`keyspace alter` by copy and `keyspace replace`, through the tool and stock clients: under load,
with a killed node, beside a Redis Cluster address, and with backups from before the change."""

import json
import tempfile

import redis_py
from backups import (ask, create, create_keyspace, empty, enable_changes, moment_after_writes,
                     restore, running, wait_for_backups)
from harness import HANG_SECONDS, Cluster, free_ports, wait_until
from program import FAILED, end, order, tool

ORDERS = 17


def alter(node, *flags, name="orders"):
    return order(node, "keyspace", "alter", name, *flags)


def shown(node):
    return json.loads(tool(node, "keyspace", "show", "orders", "--json").stdout or "{}")


def fill(node, keys):
    for first in range(0, keys, 500):
        ask(node, ORDERS, *(("SET", f"k{i}", "v" * 500) for i in range(first, first + 500)))


def check_clients_and_faults():
    with Cluster(3) as cluster:
        ports = free_ports(3)
        for node, port in zip(cluster.nodes, ports):
            node.flags += ["--redis-cluster", f"orders=127.0.0.1:{port}"]
        cluster.start_all()
        wait_for_backups(cluster)
        leader = cluster.wait_for_leader()
        node = next(each for each in cluster.nodes if each is not leader)
        create_keyspace(cluster, "orders", ORDERS, "--shards", 2)
        fill(node, 4000)
        clients = [redis_py.connect(node.redis, db=ORDERS, socket_timeout=HANG_SECONDS),
                   redis_py.redis.RedisCluster("127.0.0.1", ports[0], socket_timeout=HANG_SECONDS)]

        refused = tool(node, "keyspace", "alter", "orders", "--partition", "range")
        assert refused.returncode == FAILED and "Redis Cluster address" in refused.stderr, refused
        weaker = ("--replication", "primary-backup", "--mode", "availability")
        said = alter(node, *weaker, "--dry-run")
        assert "the copy needs about" in said and "weaker: " in said, said
        assert tool(node, "keyspace", "alter", "orders", *weaker).returncode == FAILED

        alter(node, "--replication", "chain", "--shards", 4, "--no-wait", "--yes")
        count = 0
        while "move" in shown(node) or count == 0:
            for client in clients:
                count += 1
                assert client.incr("count") == count
        assert (shown(node)["replication"], len(shown(node)["shards"])) == ("chain", 4)

        alter(node, "--replication", "consensus", "--copy-rate", "10KB", "--no-wait", "--yes")
        refused = tool(node, "keyspace", "alter", "orders", "--maxmemory", "1gb")
        assert refused.returncode == FAILED and "being resharded" in refused.stderr, refused
        assert "queue" not in refused.stderr, refused
        assert "is sharded by slots" in alter(node, "--cancel")
        assert shown(node)["replication"] == "chain"

        alter(node, "--replication", "consensus", "--copy-rate", "1MB", "--no-wait", "--yes")
        wait_until(lambda: shown(node).get("move", {"keys": 1})["keys"] > 0, "the copy has begun")
        leader.kill()
        wait_until(lambda: shown(node).get("replication") == "consensus", "the copy ends")
        assert ask(node, ORDERS, ("DBSIZE",), ("GET", "count")) == [4001, b"%d" % count]


def check_restores_before_the_change(top, *flags):
    """The flags of the backups, or else the history, retain the versions."""
    folder = f"{top}/{len(flags)}"
    with running(1) as cluster, running(1) as other:
        node, target = cluster.nodes[0], other.nodes[0]
        create_keyspace(cluster, "orders", ORDERS, *(() if flags else ("--history", "1h")))
        enable_changes(node, "orders")
        end(create(folder, node, "--rate-mb", 0, *flags))
        times = []
        for value, change in enumerate((("--partition", "range"), ("--replication", "consensus",
                                                                   "--engine", "zab"), ())):
            ask(node, ORDERS, ("SET", "k", value), ("RPUSH", "list", value))
            times.append(moment_after_writes())
            if change:
                alter(node, *change, "--yes")
        end(create(folder, node, "--rate-mb", 0, *flags))
        ask(node, ORDERS, ("SET", "k", 3))
        end(create(folder, node, "--rate-mb", 0, *flags))
        for value, at_ms in enumerate(times):
            end(restore(folder, target, "--keyspace", "orders", "--at", at_ms))
            assert ask(target, ORDERS, ("GET", "k"), ("LLEN", "list")) == [b"%d" % value, value + 1]
            assert shown(target)["partition"] == ("range" if value else "slots")
            order(target, "keyspace", "drop", "orders", "--yes")
        end(restore(folder, target))
        assert ask(target, ORDERS, ("GET", "k")) == [b"3"]
        assert [each["name"] for each in target.listed("keyspaces")] == ["orders"]
        if flags:
            wait_until(lambda: "kept for backups" not in order(node, "keyspace", "list"),
                       "the archived shards delete their keys")


def check_backup_after_unsharding(folder):
    """The stream has no change for the copied keys, so the backup must not rely on it."""
    with running(1) as cluster, running(1) as other:
        node = cluster.nodes[0]
        enable_changes(node, "0")
        ask(node, 0, *(("SET", f"k{i}", "v" * 1000) for i in range(1000)))
        alter(node, "--partition", "range", name=0)
        alter(node, "--partition", "whole", "--copy-rate", "200KB", "--no-wait", name=0)
        end(create(folder, node))
        alter(node, "--partition", "whole", name=0)
        end(create(folder, node))
        end(restore(folder, other.nodes[0]), 0, "1000 keys")


def check_replacement(folder):
    with running(1) as cluster, running(1) as other:
        node = cluster.nodes[0]
        create_keyspace(cluster, "orders", ORDERS, "--history", "1h")
        client = redis_py.connect(node.redis, db=ORDERS, socket_timeout=HANG_SECONDS)
        client.set("k", "good")
        end(create(folder, node))
        client.set("k", "bad")
        while_bad = moment_after_writes()
        end(restore(folder, node, "--keyspace", "orders", "--as", "orders-restored"))
        said = order(node, "keyspace", "replace", "orders", "--with", "orders-restored")
        assert "kept until you drop it" in said, said
        assert client.get("k") == b"good"
        assert [each["name"] for each in node.listed("keyspaces")] == ["orders"]
        end(create(folder, node))
        for flags, value in (((), b"good"), (("--at", while_bad), b"bad")):
            end(restore(folder, other.nodes[0], "--keyspace", "orders", *flags))
            assert ask(other.nodes[0], ORDERS, ("GET", "k")) == [value]
            empty(other.nodes[0], ORDERS)


def check_settings_of_the_former_kind():
    with running(3) as cluster:
        node = cluster.nodes[0]
        for each, zone in zip(cluster.nodes, "abw"):
            order(node, "node", "label", each.name, f"zone={zone}")
        create_keyspace(cluster, "orders", ORDERS, "--shards", 1, "--split-tags", "--engine",
                        "raft", "--zone-replicas", "a=1,b=1", "--log-replicas", "w=1")
        fill(node, 1)
        assert "weaker: " in alter(node, "--replication", "chain", "--dry-run")
        for _ in range(2):
            alter(node, "--replication", "chain", "--log-replicas", "", "--yes")
        now = shown(node)
        assert (now["replication"], now["zone_replicas"]) == ("chain", {"a": 1, "b": 1}), now
        assert not now.keys() & {"log_replicas", "split_tags", "engine"}, now
        assert ask(node, ORDERS, ("DBSIZE",)) == [500]


def check_refusals_and_help():
    with running(1) as cluster:
        node = cluster.nodes[0]
        create_keyspace(cluster, "sessions", ORDERS)
        example = next(line.split()[1:] for line in order(node, "keyspace", "alter", "--help")
                       .splitlines() if "--replication chain" in line)
        order(node, *example, "--dry-run")
        order(node, "keyspace", "create", "config", "--api", "etcd")
        for words, said in ((("alter", "config", "--engine", "zab"), "no change that needs a copy"),
                            (("alter", "config", "--replication", "chain"), "to or from it"),
                            (("replace", "sessions", "--with", "config"), "cannot replace")):
            refused = tool(node, "keyspace", *words)
            assert refused.returncode == FAILED and said in refused.stderr, refused


def main():
    check_settings_of_the_former_kind()
    check_refusals_and_help()
    check_clients_and_faults()
    with tempfile.TemporaryDirectory() as top:
        check_restores_before_the_change(top)
        check_restores_before_the_change(top, "--continuous", "1h")
        check_backup_after_unsharding(f"{top}/unsharded")
        check_replacement(f"{top}/replaced")
    print("ok")


if __name__ == "__main__":
    main()
