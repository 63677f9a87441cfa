"""List commands on millions of items, in three nodes: they give Redis' results, and the leader
stays. `--items` sets the length of the lists."""

import argparse
import sys
import threading

from harness import Cluster, Node, Redis, RedisError, wait_until

CHUNK = 10_000
MARKS = 100  # items with the same value, spread over the list


def term(node: Node) -> float:
    return metric(node, "ostraka_raft_term")


def metric(node: Node, name: str) -> float:
    lines = node.get("/metrics")[1].splitlines()
    return max(float(line.split()[-1]) for line in lines if line.startswith(name))


def fill(client: Redis, key: str, items: list[bytes]) -> None:
    for first in range(0, len(items), CHUNK):
        client.insist("RPUSH", key, *items[first:first + CHUNK])


def check_searches(client: Redis, model: list[bytes]) -> None:
    size = len(model)
    assert client.insist("LREM", "l", 0, "absent") == 0
    for count, index in ((1, size - 7), (-1, 7), (0, size // 2 + 1)):
        assert client.insist("LREM", "l", count, model.pop(index)) == 1
    assert client.insist("LPOS", "l", model[-3]) == len(model) - 3
    assert client.insist("LPOS", "l", "mark", "COUNT", 0) == [
        index for index, item in enumerate(model) if item == b"mark"]
    assert client.insist("LINSERT", "l", "BEFORE", model[-9], "new") == len(model) + 1
    model.insert(-9, b"new")
    middle = len(model) // 2
    assert client.insist("LRANGE", "l", middle - 9, middle + 9) == model[middle - 9:middle + 10]
    assert client.insist("LSET", "l", middle + 3, "set") == "OK"
    model[middle + 3] = b"set"
    assert client.insist("LINDEX", "l", middle + 3) == b"set"


def check_transaction_and_script(client: Redis, model: list[bytes]) -> None:
    replies = client.pipeline([("MULTI",), ("LREM", "l", 0, "mark"), ("LREM", "l", 1, model[-2]),
                               ("LPOS", "l", model[-1]), ("EXEC",)])
    del model[-2]
    model[:] = [item for item in model if item != b"mark"]
    assert replies[-1] == [MARKS, 1, len(model) - 1], replies
    script = "return redis.call('lrem', KEYS[1], 0, ARGV[1])"
    assert client.insist("EVAL", script, 1, "l", model.pop(-5)) == 1


def check_busy_queue(node: Node, client: Redis, size: int) -> None:
    """The list is new, so the search reads all of it while another client rotates it."""
    fill(client, "queue", [b"x"] * (size // 2) + [b"job"] + [b"x"] * (size // 2))
    done = threading.Event()

    def rotate() -> None:
        with node.client() as other:
            while not done.is_set():
                other.insist("LMOVE", "queue", "queue", "LEFT", "RIGHT")
    thread = threading.Thread(target=rotate)
    thread.start()
    try:
        assert client.insist("LPOS", "queue", "absent") is None
        assert client.insist("LREM", "queue", 0, "absent") == 0
    finally:
        done.set()
        thread.join()
    assert client.insist("LREM", "queue", 0, "x") == size // 2 * 2
    assert client.insist("LRANGE", "queue", 0, -1) == [b"job"]


def check_refusal(client: Redis) -> None:
    size = 2_100_000
    fill(client, "halves", [b"a", b"b"] * (size // 2))
    refused = client.pipeline([("LREM", "halves", 0, "a")])[0]
    assert isinstance(refused, RedisError) and "in parts" in str(refused), refused
    assert client.insist("LREM", "halves", -100_000, "a") == 100_000
    assert client.insist("LLEN", "halves") == size - 100_000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--items", type=int, default=3_000_000)
    size = parser.parse_args().items
    model = [b"%d" % number for number in range(size)]
    for mark in range(MARKS):
        model[size // MARKS * mark + 20] = b"mark"
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        for node in cluster.nodes:
            wait_until(lambda n=node: n.status()["cluster_version"] >= 5, "version 5")
        with cluster.nodes[1].client() as client:
            fill(client, "l", model)
            cluster.wait_until_whole()
            before = term(cluster.wait_for_leader())
            check_searches(client, model)
            check_transaction_and_script(client, model)
            assert client.insist("LRANGE", "l", 0, -1) == model
            check_busy_queue(cluster.nodes[2], client, size)
            if size > 2_000_000:
                check_refusal(client)
        assert term(cluster.wait_for_leader()) == before, "the leader changed"
        longest = max(metric(n, "ostraka_reactor_longest_turn_seconds") for n in cluster.nodes)
        print(f"the longest turn of an event loop took {longest:.2f} s")
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
