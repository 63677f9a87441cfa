"""Two data centres and a witness: either data centre is lost under load, without an operator and
without the loss of an acknowledged write. Retries with an idempotency key apply once."""

import concurrent.futures
import itertools
import json
import threading

from harness import Cluster, Node, RedisError, wait_until
from shards_test import REFUSED, ostraka, shards

ZONES = {"n1": "a", "n2": "b", "n3": "w", "n4": "a", "n5": "b"}
USAGE = 2
MARK = b"a value that the witness must never store"


def configure(cluster: Cluster) -> None:
    first = cluster.nodes[0]
    ostraka(first, "cluster", "set", "--round-trip", "80ms", "--prefer-leader", "zone=a")
    assert json.loads(ostraka(first, "cluster", "show", "--json"))["lease_ms"] == 470
    assert "lease" in ostraka(first, "cluster", "set", "--lease", "11s", code=REFUSED)
    ostraka(first, "keyspace", "create", "bad", "--db", "17", "--zone-replicas", "a", code=USAGE)
    ostraka(first, "keyspace", "alter", "0", "--partition", "slots", "--shards", "2",
            "--replication", "primary-backup", "--mode", "availability",
            "--zone-replicas", "a=2,b=2")
    assert "a=2" in ostraka(first, "keyspace", "show", "0")


def count_until(nodes: list[Node], done: threading.Event, numbers: "itertools.count[int]") -> int:
    """Increments `total`, repeating each increment at the next node until it is acknowledged."""
    acknowledged, turns = 0, itertools.cycle(nodes)

    def increment(number: int) -> bool:
        try:
            with next(turns).client(8) as client:
                client.call("OSTRAKA.ONCE", f"request:{number}", 600, "INCR", "total")
        except (OSError, RedisError):
            return False
        return True

    while not done.is_set():
        number = next(numbers)
        wait_until(lambda n=number: increment(n), f"increment {number} is acknowledged")
        acknowledged += 1
    return acknowledged


def total_at(node: Node) -> int:
    with node.client() as client:
        return int(client.insist("GET", "total") or 0)


def is_whole(node: Node) -> bool:
    return all(len(row["copies"]) == 4 and row["leader"] and not row["doing"]
               for row in shards(node, "db0"))


def lose_and_restore(cluster: Cluster, zone: str) -> None:
    lost = [node for node in cluster.nodes if ZONES[node.name] == zone]
    witness = cluster.node("n3")
    wait_until(lambda: is_whole(witness), "both data centres have all shards")
    for node in lost:
        node.kill()
    before = total_at(witness)
    wait_until(lambda: total_at(witness) > before + 20, f"writes go on without zone {zone}")
    for node in lost:
        node.start()
    cluster.wait_until_whole()


def main() -> None:
    with Cluster(len(ZONES)) as cluster:
        for node in cluster.nodes:
            witness = ",witness=true" if ZONES[node.name] == "w" else ""
            node.flags += ["--label", f"zone={ZONES[node.name]}{witness}"]
        cluster.start_all()
        first = cluster.wait_for_leader()
        wait_until(lambda: all(row["labels"] for row in first.listed("nodes")), "all have labels")
        configure(cluster)
        with first.client() as client:
            client.insist("SET", "mark", MARK)

        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            counting = pool.submit(count_until, cluster.nodes, done, itertools.count())
            try:
                lose_and_restore(cluster, "a")
                lose_and_restore(cluster, "b")
            finally:
                done.set()
        assert total_at(first) == counting.result()

        def stores_mark(name: str) -> bool:
            files = cluster.node(name).folder.rglob("*")
            return any(MARK in file.read_bytes() for file in files if file.is_file())

        for node in cluster.nodes:
            node.kill()
        assert not stores_mark("n3")
        assert any(stores_mark(name) for name in ZONES)


if __name__ == "__main__":
    main()
