"""Sharded keyspaces are written through every node while two nodes join, one is lost and declared
dead, one is drained and removed, and the lost node returns. Every acknowledged write is read back
from each node."""

import json
import random
import sys
import threading

from harness import HANG_SECONDS, Cluster, RedisError, wait_until
from shards_test import ostraka
from workload import seeded

KEYSPACES = {17: "orders", 18: "sessions"}


class Writers:
    """Threads that write each key once, to either keyspace, through any node that runs."""

    def __init__(self, cluster, rng, threads=4):
        self.cluster = cluster
        self.written = {17: {}, 18: {}}
        self.unknown = {17: [], 18: []}  # keys whose write perhaps took effect
        self.refused = {}
        self.ending = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(n, random.Random(rng.random())),
                                         daemon=True) for n in range(threads)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.threads:
            thread.join(HANG_SECONDS)
            assert not thread.is_alive(), "a client gets no reply"

    def run(self, thread, rng):
        count = 0
        while not self.ending.is_set():
            node = rng.choice([n for n in self.cluster.nodes if n.is_running()])
            database = rng.choice(list(self.written))
            key = None
            try:
                with node.client() as client:
                    client.call("SELECT", database)
                    for _ in range(20):
                        count += 1
                        key, value = f"{rng.choice('agntz')}{thread}-{count}", str(rng.random())
                        client.call("SET", key, value)
                        self.written[database][key] = value
            except RedisError as error:
                self.refused[str(error)] = self.refused.get(str(error), 0) + 1
                self.unknown[database].append(key)
            except OSError:  # the node was killed
                self.unknown[database].append(key)

    def count(self):
        return sum(len(keys) for keys in self.written.values())

    def wait_for_progress(self):
        before = self.count()
        wait_until(lambda: self.count() > before + 100, "writes go on")


def rows(node, what):
    status, body = node.get(f"/admin/{what}")
    return json.loads(body)[what] if status == 200 else []


def copies(node):
    return {row["name"]: row["copies"] for row in rows(node, "nodes")}


def is_even(node, nodes):
    """The planner also weighs load, and stops at a threshold, so a node may be one replica off."""
    listed = rows(node, "nodes")
    return len(listed) == nodes and all(
        abs(row["copies"] - 36 / nodes) < 2 and row["leads"] > 0 for row in listed)


def print_balance(node, when):
    print(f"{when}:", flush=True)
    for row in rows(node, "nodes"):
        print(f"  {row['name']}  {'#' * row['copies']:<26} {row['copies']:>2} copies, leads "
              f"{row['leads']}", flush=True)


def create(node):
    for body in ({"name": "orders", "database": 17, "partition": "range",
                  "split_at": ["g", "n", "t"]},
                 {"name": "sessions", "database": 18, "partition": "slots", "shards": 8}):
        status, answer = node.post("/admin/keyspace/create", body)
        assert status == 200, answer


def join(cluster, name):
    node = cluster.add_node(name)
    node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join",
                  f"127.0.0.1:{cluster.nodes[0].peer}", "--dead-after", "5"]
    node.start()


def is_whole(node, without):
    """Each shard has three replicas, none on the given nodes."""
    shards = rows(node, "shards")
    return len(shards) == 12 and all(
        len(shard["copies"]) == 3 and not set(shard["copies"]) & without for shard in shards)


def check_written(node, writers):
    for database, keys in writers.written.items():
        with node.client() as client:
            client.select(database)
            names = list(keys)
            for start in range(0, len(names), 500):
                part = names[start:start + 500]
                for key, value in zip(part, client.pipeline([("GET", key) for key in part])):
                    assert value == keys[key].encode(), f"{database}/{key} through {node.name}"
            perhaps = {key for key in writers.unknown[database] if key and key not in keys}
            also = sum(client.call("EXISTS", key) for key in perhaps)
            assert client.call("DBSIZE") == len(keys) + also, KEYSPACES[database]


def main():
    with Cluster(3, flags=["--dead-after", "5"]) as cluster:
        cluster.start_all()
        first = cluster.nodes[0]
        cluster.wait_for_leader()
        create(first)
        for node in cluster.nodes:
            with node.client() as client:
                for database in KEYSPACES:
                    client.select(database)
        print_balance(first, "three nodes")
        with Writers(cluster, seeded()) as writers:
            writers.wait_for_progress()
            join(cluster, "n4")
            join(cluster, "n5")
            wait_until(lambda: is_even(first, 5), "the new nodes take their share")
            print_balance(first, "two nodes more")
            writers.wait_for_progress()

            assert all("has just started" in error for error in list(writers.refused)), (
                f"while nodes entered: {writers.refused}")
            cluster.nodes[1].kill()
            wait_until(lambda: is_whole(first, {"n2"}), "the lost copies are made good")
            print_balance(first, "n2 lost for good")
            writers.wait_for_progress()

            before_drain = dict(writers.refused)
            assert "replicas left on n3: 0" in ostraka(first, "node", "drain", "n3")
            assert "sessions" not in ostraka(first, "shard", "list", "--node", "n3")
            assert "sessions" in ostraka(first, "shard", "list", "--node", "n4")
            print_balance(first, "n3 drained")
            assert writers.refused == before_drain, f"while n3 was drained: {writers.refused}"
            writers.wait_for_progress()

            # The node's replicas are stale: it deletes them and rejoins.
            cluster.nodes[1].start()
            wait_until(lambda: copies(first).get("n2", 0) >= 6, "n2 takes its share again")
            print_balance(first, "n2 came back")
            writers.wait_for_progress()
            assert "shards: 12" in ostraka(first, "status")
            assert "zone=b" in ostraka(first, "node", "label", "n4", "zone=b")
            assert "no node is named" in ostraka(first, "node", "remove", "n9", code=1)
        assert "n3 was removed" in ostraka(first, "node", "remove", "n3")
        cluster.nodes[2].kill()
        for node in cluster.nodes:
            if node.is_running():
                check_written(node, writers)
        print(f"{writers.count()} acknowledged writes are there; refused: {writers.refused}",
              flush=True)
        passing = {"UNKNOWN", "NOLEADER", "NOQUORUM", "TRYAGAIN"}  # while n2 died
        assert {error.split()[0] for error in writers.refused} <= passing, writers.refused


if __name__ == "__main__":
    sys.exit(main())
