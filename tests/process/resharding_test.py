"""The tool shards and unshards database 0 on three nodes: under redis-py load without errors, while
the controller is killed, and in a data directory of the first release."""

import json
import sys
import threading
import time

import redis_py
import released_data_test as released
from harness import HANG_SECONDS, Cluster, wait_until
from program import order, tool

KEYS = 20_000
MEMBERS = 10_000


def alter(node, *words):
    return order(node, "keyspace", "alter", 0, *words)


def shown(node):
    return json.loads(tool(node, "keyspace", "show", "0", "--json").stdout or "{}")


def fill(node):
    with node.client() as client:
        for first in range(0, KEYS, 1000):
            names = (f"k{i}" for i in range(first, first + 1000))
            client.call("MSET", *(word for name in names for word in (name, "v" * 99)))
        client.call("ZADD", "ranks", *(w for i in range(MEMBERS) for w in (i, f"m{i}")))
        client.call("SET", "timed", 1, "PXAT", 4_000_000_000_000)


def check_filled(node):
    with node.client() as client:
        assert len(client.call("KEYS", "k*")) == KEYS
        assert client.call("GET", f"k{KEYS - 1}") == b"v" * 99
        assert client.call("ZRANK", "ranks", f"m{MEMBERS - 1}") == MEMBERS - 1
        assert client.call("PEXPIRETIME", "timed") == 4_000_000_000_000


class Load(threading.Thread):
    """Increments a counter and pushes each value. Acknowledged values appear once and in order."""

    def __init__(self, node, bears_errors):
        super().__init__(daemon=True)
        self.client = redis_py.connect(node.redis, socket_timeout=HANG_SECONDS)
        self.name = f"{node.name}:{bears_errors}"
        self.bears_errors = bears_errors
        self.ending = threading.Event()
        self.count = 0
        self.longest = 0.0
        self.fault = None
        self.start()

    def step(self):
        with self.client.pipeline() as both:
            count, length = both.incr("a" + self.name).rpush("z" + self.name, "x").execute()
        assert count == length, (count, length)
        assert count > self.count if self.bears_errors else count == self.count + 1, count
        self.count = count
        assert int(self.client.get("a" + self.name)) >= count

    def run(self):
        while not self.ending.is_set() and self.fault is None:
            began = time.monotonic()
            try:
                self.step()
            except redis_py.redis.RedisError as error:
                self.fault = None if self.bears_errors else error
                self.ending.wait(0.02)
            except Exception as error:
                self.fault = error
            self.longest = max(self.longest, time.monotonic() - began)

    def end(self):
        seen = self.count
        wait_until(lambda: self.count > seen or self.fault, f"{self.name} goes on")
        self.ending.set()
        self.join()
        assert self.fault is None, repr(self.fault)


def export(node, folder):
    """The output, or nothing if a read passed its deadline on a busy machine."""
    done = tool(node, "export", f"{folder}/dump.rdb")
    assert done.returncode == 0 or "the deadline passed" in done.stderr, done
    return done.returncode == 0 and done.stdout


def under_load(cluster):
    loads = [Load(node, bears_errors=False) for node in cluster.nodes]
    said = alter(cluster.nodes[0], "--partition", "range", "--split-at", "k3,k6")
    assert shown(cluster.nodes[0])["pipeline_order"] == "connection"
    assert "pipelined reads keep their order only" in said, said
    assert "SWAPDB" in said and "is sharded by range" in said, said
    assert len(shown(cluster.nodes[1])["shards"]) >= 3
    check_filled(cluster.nodes[2])
    exported = wait_until(lambda: export(cluster.nodes[0], cluster.folder), "an export")
    assert int(exported.split()[1]) >= KEYS + 2, exported
    assert "is unsharded" in alter(cluster.nodes[1], "--partition", "whole")
    for load in loads:
        load.end()
    print(f"  the longest that a client waited: {max(one.longest for one in loads) * 1000:.0f} ms")


def with_a_killed_controller(cluster):
    for partition in ("slots", "whole"):
        leader = cluster.wait_for_leader()
        others = [node for node in cluster.nodes if node is not leader]
        load = Load(others[0], bears_errors=True)
        assert "copying" in alter(leader, "--partition", partition, "--no-wait")
        leader.kill()
        cluster.wait_for_leader(other_than=leader.name)
        leader.start()
        wait_until(lambda: shown(others[1]).get("partition") == partition
                   and "move" not in shown(others[1]), f"database 0 is {partition}")
        load.end()
        cluster.wait_until_whole()
        check_filled(leader)


def wrong_inputs(node):
    for words, expected in ((["0", "--partition", "hash"], "'range', 'slots' or 'whole'"),
                            (["16", "--partition", "range"], "no keyspace is named '16'"),
                            (["0", "--partition", "slots", "--split-at", "m"], "applies to ranges"),
                            (["0", "--partition", "range", "--as", "a b"], "letters"),
                            (["0", "--as", "main"], "--partition")):
        done = tool(node, "keyspace", "alter", *words)
        assert done.returncode in (1, 2) and expected in done.stderr, (words, done.stderr)


def after_an_upgrade():
    with Cluster(3) as cluster:
        content = released.unpack(released.ARCHIVES / "586ae10.raft-3.tar.xz", cluster.folder)
        for node in cluster.nodes:
            node.flags = ["--cluster", content["members"]]
        cluster.start_all()
        cluster.wait_for_leader()
        early = tool(cluster.nodes[0], "keyspace", "alter", "0", "--partition", "range")
        assert early.returncode == 1 and "--raise-version-after" in early.stderr, early.stderr
        released.restart(cluster, "--raise-version-after", "0")
        wait_until(lambda: (released.version(cluster) or 0) >= 3, "the version is raised")
        alter(cluster.nodes[0], "--partition", "slots")
        released.write(cluster, content, "cut")
        released.restart(cluster)
        released.check(cluster, content)
        alter(cluster.nodes[0], "--partition", "whole")
        released.check(cluster, content)


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        wait_until(lambda: (released.version(cluster) or 0) >= 3, "the version is raised")
        fill(cluster.nodes[0])
        wrong_inputs(cluster.nodes[0])
        under_load(cluster)
        with_a_killed_controller(cluster)
    after_an_upgrade()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
