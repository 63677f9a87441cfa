"""The mode and the quorums of keyspaces change through the command line while redis-py writes."""

import json
import sys
import threading

from harness import Cluster, wait_until
from redis_py import connect, redis
from shards_test import REFUSED, ostraka, shards

UNKNOWN = 4  # the exit code


class Writer(threading.Thread):
    """Writes new keys through one node, and remembers those that were acknowledged."""

    def __init__(self, node, database):
        super().__init__(daemon=True)
        self.client = connect(node.redis, db=database)
        self.keys, self.errors, self.ending = [], [], threading.Event()

    def run(self):
        while not self.ending.wait(0.002):
            key = f"key{len(self.keys) + len(self.errors)}"
            try:
                self.client.set(key, key)
                self.keys.append(key)
            except redis.RedisError as error:
                self.errors.append(error)

    def advance(self):
        count = len(self.keys)
        wait_until(lambda: len(self.keys) > count + 20, "writes are acknowledged")

    def finish(self):
        self.ending.set()
        self.join()

    def check(self, node, database):
        def read():
            try:
                return connect(node.redis, db=database).mget(self.keys)
            except redis.RedisError:
                return None
        assert wait_until(read, "the keys can be read") == [key.encode() for key in self.keys]


def check_modes(cluster):
    ostraka(cluster.nodes[0], "keyspace", "create", "audit", "--db", "21", "--shards", "1",
            "--replication", "primary-backup", "--mode", "performance")
    row = shards(cluster.nodes[0], "audit")[0]
    primary, backup = cluster.node(row["primary"]), cluster.node(row["backups"][0])
    third = next(node for node in cluster.nodes if node not in (primary, backup))

    def alter(*flags, **options):
        return ostraka(third, "keyspace", "alter", "audit", *flags, **options)

    preview = alter("--mode", "protection", "--dry-run")
    assert "before: primary-backup (performance)" in preview, preview
    assert "after: primary-backup (protection)" in preview and "weaker" not in preview, preview
    assert "(performance)" in ostraka(third, "keyspace", "show", "audit")

    writer = Writer(third, 21)
    writer.start()
    writer.advance()
    alter("--mode", "protection")
    writer.advance()
    assert "weaker: " in alter("--mode", "availability", code=REFUSED)
    alter("--mode", "availability", typed="yes\n")
    writer.advance()
    assert not writer.errors, writer.errors

    backup.kill()
    cluster.wait_for_leader(other_than=backup.name)
    wait_until(lambda: not shards(third, "audit")[0]["backups"], "the primary is alone")
    assert "not in force yet" in alter("--mode", "protection", code=UNKNOWN)
    shown = ostraka(third, "keyspace", "show", "audit")
    assert "0 of 1 shards have the new rules; until then: availability" in shown, shown
    writer.advance()
    backup.start()
    alter("--mode", "protection")
    primary.kill()
    writer.finish()
    cluster.wait_for_leader(other_than=primary.name)
    alter("--mode", "availability", "--yes")
    writer.check(third, 21)
    primary.start()
    cluster.wait_until_whole()


def check_quorums(cluster):
    first, second, third = cluster.nodes
    ostraka(first, "keyspace", "create", "carts", "--db", "23", "--replication", "leaderless")
    assert "R + W <= N" in ostraka(first, "keyspace", "alter", "carts", "--read-quorum", "1",
                                   code=REFUSED)
    third.kill()
    writer = Writer(first, 23)
    writer.start()
    writer.advance()
    writer.finish()
    third.start()
    cluster.wait_for_leader()
    assert "R=1 W=3" in ostraka(first, "keyspace", "alter", "carts", "--read-quorum", "1",
                                "--write-quorum", "3")
    wait_until(lambda: 'ostraka_leaderless_ring_changing{keyspace="carts"} 0' in
               third.get("/metrics")[1], "the third node has the last epoch")
    first.kill()
    second.kill()
    writer.check(third, 23)


def check_omitted_flags(node):
    ostraka(node, "keyspace", "create", "tags", "--db", "24", "--split-tags")
    for flags, splits in ((("--replicas", "1"), True), (("--split-tags=false",), False)):
        preview = json.loads(ostraka(node, "keyspace", "alter", "tags", *flags, "--dry-run",
                                     "--json"))
        assert preview["after"].get("split_tags", False) == splits, preview


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        check_omitted_flags(cluster.nodes[0])
        check_modes(cluster)
        check_quorums(cluster)
    return 0


if __name__ == "__main__":
    sys.exit(main())
