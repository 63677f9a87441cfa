"""A hot shard is detected, split and spread across the nodes automatically. A single hot key is
reported."""

import contextlib
import itertools
import sys
import threading
import time

from harness import Cluster, RedisError, wait_until
from shards_test import ostraka, shards
from workload import seeded

SPLIT_OPS = 300
RATE, PAUSE_SECONDS = 1800, 0.05  # a few times SPLIT_OPS, without saturating the machine


@contextlib.contextmanager
def load(node, database, next_command):
    ending, errors = threading.Event(), []

    def run():
        last = time.monotonic()
        with node.client() as client:
            while not ending.wait(PAUSE_SECONDS):
                # Slow replies must not lower the rate, or no shard would be hot.
                before, last = last, time.monotonic()
                count = int(RATE * min(last - before, 1))
                commands = [("SELECT", database)] + [next_command() for _ in range(count)]
                errors.extend(r for r in client.pipeline(commands) if isinstance(r, RedisError))

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
        assert thread.is_alive(), "the client's connection broke"
    finally:
        ending.set()
        thread.join()
    assert not errors, errors[:3]


def loads(node, figure="operations"):
    return [row.get(figure, 0) for row in node.listed("nodes")]


def check_spread(node, name, database, next_command, share_max=0.7):
    """At first one node has all of the load; in the end none has more than `share_max`."""
    ostraka(node, "keyspace", "create", name, "--db", str(database), "--partition", "range",
            "--split-ops", str(SPLIT_OPS))
    kind = "writes" if next_command()[0] == "SET" else "reads"
    with load(node, database, next_command):
        wait_until(lambda: len({shard["leader"] for shard in shards(node, name)} - {None}) == 3,
                   f"{name} is led by all nodes")
        wait_until(lambda: 0 < max(now := loads(node)) <= share_max * sum(now),
                   f"the load of {name} is spread")
        wait_until(lambda: max(loads(node, kind)) > 0 and max(loads(node, "processor_percent")) > 0,
                   f"the nodes tell of {kind} and their processors")
        print(f"{name}: commands a second by node: {loads(node)}")
    listed = ostraka(node, "shard", "list", "--keyspace", name)
    ostraka(node, "keyspace", "drop", name, "--yes")
    return listed


def do_all_report(node):
    return all(min(loads(node, figure)) > 0
               for figure in ("memory_bytes", "disk_used_bytes", "disk_free_bytes", "sent_bytes"))


def check_hot_key(node, rng):
    ostraka(node, "keyspace", "create", "one", "--db", "20", "--partition", "slots", "--shards",
            "1", "--split-ops", str(SPLIT_OPS))
    with load(node, 20, lambda: ("GET", "famous\n" if rng.random() < 0.98 else rng.random())):
        wait_until(lambda: any(shard["hot_key"] for shard in shards(node, "one")), "a hot key")
        assert "famous\\x0a" in ostraka(node, "shard", "list")
        wait_until(lambda: do_all_report(node), "each node tells what it uses")
        assert "cpu_percent" in ostraka(node, "node", "list", "--load")
        assert len(shards(node, "one")) == 1
    refusal = ostraka(node, "node", "remove", "n3", code=1)
    assert "no other node can take" in refusal and "--replicas" in refusal, refusal


def main():
    rng, counter = seeded(), itertools.count()
    with Cluster(3) as cluster:
        cluster.start_all()
        node = cluster.wait_for_leader()
        # The probability of a rank is inversely proportional to the rank.
        check_spread(node, "zipfian", 17, lambda: ("GET", f"{int(10 ** (5 * rng.random())):06}"))
        listed = check_spread(node, "prefix", 18, lambda: (
            "SET", f"{'hot:' if rng.random() < 0.9 else ''}{rng.randrange(1000)}", 1))
        assert "[hot:" in listed
        # The newest keys are always in one shard, so the load rotates among the nodes.
        check_spread(node, "sequential", 19, lambda: ("SET", f"{next(counter):09}", 1), share_max=1)
        check_hot_key(node, rng)


if __name__ == "__main__":
    sys.exit(main())
