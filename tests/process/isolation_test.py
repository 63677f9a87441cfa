"""Limits and accounting of keyspaces through the command line and redis-py. The simulator checks
rates and latencies; bench/isolation.py measures them on real nodes."""

import json

from backups import running
from harness import wait_until
from program import FAILED, USAGE, begin, order, tool
from redis_py import connect, redis

LIMITS = {"priority": "low", "max_ops": 500, "max_bandwidth": 50 << 20, "max_connections": 20,
          "max_size": 20 << 30}


def limits_of(node):
    shown = json.loads(order(node, "keyspace", "show", "batch", "--json"))
    return {field: shown.get(field) for field in LIMITS}


def check_settings(node):
    node.admin("keyspace/create", {"name": "batch", "database": 17, "shards": 2})
    order(node, "keyspace", "alter", "batch", "--priority", "low", "--max-ops", 500,
          "--max-bandwidth", "50mb", "--max-connections", 20, "--max-size", "20gb")
    assert limits_of(node) == LIMITS
    for flag, value in (("--priority", "urgent"), ("--max-ops", "-1"), ("--max-size", "big")):
        assert tool(node, "keyspace", "alter", "batch", flag, value).returncode in (FAILED, USAGE)
    assert limits_of(node) == LIMITS
    unsharded = tool(node, "keyspace", "alter", "0", "--max-ops", 5)
    assert unsharded.returncode != 0 and "is unsharded" in unsharded.stderr, unsharded


def check_top(node):
    with node.client() as client:
        client.select(17)
        client.insist("SET", "k", "v")
    load = begin("bench", "--redis", f"127.0.0.1:{node.redis}", "--db", 17, "--clients", 4,
                 "--pipeline", 50, "--duration", 100)
    home = connect(node.redis, db=0)

    def shows_both():
        try:
            home.get("k")
        except redis.RedisError:
            return False
        rows = {row["name"]: row for row in node.admin("usage")["keyspaces"]}
        # The first client can be throttled before the last one has selected the database.
        return (rows.keys() == {"batch", "0"} and rows["batch"]["throttled"] > 0
                and rows["batch"]["connections"] == 4)
    wait_until(shows_both, "the limited keyspace is throttled, and has its four connections")
    assert "batch" in order(node, "keyspace", "top")
    load.kill()
    load.wait()


def check_missing_node(cluster):
    cluster.nodes[2].kill()
    partial = tool(cluster.nodes[0], "keyspace", "top")
    assert partial.returncode == FAILED and "n3" in partial.stderr, partial


def main():
    with running(3) as cluster:
        node = cluster.nodes[0]
        wait_until(lambda: node.status()["cluster_version"] >= 6, "cluster version 6")
        check_settings(node)
        check_top(node)
        check_missing_node(cluster)
    print("ok")


if __name__ == "__main__":
    main()
