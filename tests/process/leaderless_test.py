"""A leaderless keyspace on three nodes keeps counting while the meta shard's leader is killed and
another node is paused, accepts writes on both sides of a partition, and converges automatically. A
node that continues alone keeps its data."""

import contextlib
import re
import sys
import threading

from backups import wait_for_backups
from harness import HANG_SECONDS, Cluster, RedisError, wait_until
from recover_test import recover
from shards_test import ostraka

DATABASE = 23
KEYS = 2000


@contextlib.contextmanager
def carts(node, level="default"):
    with node.client() as client:
        client.select(DATABASE)
        client.call("OSTRAKA.CONSISTENCY", level)
        yield client


def metric(node, name):
    found = re.search(rf"^ostraka_leaderless_{name}\S* (\S+)$", node.get("/metrics")[1], re.M)
    return float(found.group(1)) if found else 0


class Counter(threading.Thread):
    """Increments one key sequentially through one node."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.done, self.unknown = node, 0, 0
        self.ending = threading.Event()

    def run(self):
        with carts(self.node) as client:
            while not self.ending.is_set():
                reply = client.pipeline([("INCR", "visits")])[0]
                self.done += isinstance(reply, int)
                self.unknown += isinstance(reply, RedisError) and str(reply).startswith("UNKNOWN")

    def goes_on(self, when):
        target = self.done + 100
        wait_until(lambda: self.done >= target, f"writes are acknowledged {when}")


def check_losses(cluster):
    leader = cluster.wait_for_leader()
    staying, paused = (node for node in cluster.nodes if node is not leader)
    counter = Counter(staying)
    counter.start()
    counter.goes_on("at first")
    leader.kill()
    counter.goes_on("without the leader")
    wait_until(lambda: metric(staying, 'members{state="dead"}') == 1, "gossip finds it dead")
    leader.start()
    counter.goes_on("when it is back")
    wait_until(lambda: metric(staying, 'members{state="alive"}') == 3, "it is alive again")
    paused.pause()
    counter.goes_on("beside a node that hangs")
    paused.resume()
    counter.ending.set()
    counter.join(HANG_SECONDS)
    with carts(leader, "all") as client:
        seen = wait_until(lambda: next((reply for reply in client.pipeline([("GET", "visits")])
                                        if isinstance(reply, bytes)), None), "all answer")
    assert counter.done <= int(seen) <= counter.done + counter.unknown, (seen, counter.done)


def write_alone(node, item):
    with carts(node, "one") as client:
        commands = [("INCR", f"count{i}") for i in range(KEYS)]
        assert client.pipeline(commands) == [1] * KEYS
        client.call("SET", "cart", item)
        last = client.call("OSTRAKA.LAST")
        said = dict(zip(last[::2], last[1::2]))
        assert (said[b"quorum"], said[b"copies"]) == (b"owners", 1), said


def check_two_sides(cluster):
    first, second, third = cluster.nodes
    second.kill()
    third.kill()
    write_alone(first, "milk")
    with carts(first) as client:
        assert str(client.pipeline([("GET", "cart")])[0]).startswith("NOQUORUM")
    first.kill()
    second.start()
    write_alone(second, "eggs")
    first.start()
    third.start()
    for node in cluster.nodes:
        with carts(node, "one") as client:
            reads = [("GET", f"count{i}") for i in range(KEYS)]
            wait_until(lambda c=client, r=reads: c.pipeline(r) == [b"2"] * KEYS and
                       len(c.call("OSTRAKA.GET", "cart")) == 3, f"{node.name} has both sides")
    assert metric(third, "repair_records_total") >= KEYS
    with carts(third) as client:
        context, *values = client.call("OSTRAKA.GET", "cart")
        assert sorted(values) == [b"eggs", b"milk"], values
        client.call("OSTRAKA.PUT", "cart", "eggs, milk", context)
        assert client.call("OSTRAKA.GET", "cart")[1:] == [b"eggs, milk"]
        assert client.call("DBSIZE") == KEYS + 2


def check_survivor(cluster):
    survivor = cluster.nodes[0]
    with carts(survivor, "all") as client:
        wait_until(lambda: client.pipeline([("SET", "last", "word")]) == ["OK"], "all have it")
    for node in cluster.nodes:
        node.kill()
    done = recover(survivor, "--yes")
    assert done.returncode == 0, done.stderr
    survivor.flags = ["--peer", f"127.0.0.1:{survivor.peer}"]
    survivor.start()
    with carts(survivor, "one") as client:
        assert client.call("GET", "last") == b"word"
        assert client.call("DBSIZE") == KEYS + 3


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        first = cluster.nodes[0]
        wait_for_backups(cluster)
        ostraka(first, "keyspace", "create", "carts", "--db", str(DATABASE), "--replication",
                "leaderless", "--replicas", "3", "--read", "2", "--write", "2")
        assert ostraka(first, "keyspace", "show", "carts").count(" owner ") == 3
        check_losses(cluster)
        check_two_sides(cluster)
        check_survivor(cluster)


if __name__ == "__main__":
    sys.exit(main())
