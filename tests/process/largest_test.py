"""The largest documented commands and replies, through each of three nodes. They transfer several
gigabytes, so this test runs alone."""

import sys

from harness import Cluster, RedisError, wait_until

MEGA = 1 << 20
SECONDS = 400  # on a slow disk one attempt takes half a minute


def insist(client, *words):
    """On a busy machine the largest commands may take longer than their five seconds."""
    def attempt():
        reply = client.pipeline([words])[0]
        if isinstance(reply, RedisError) and not str(reply).startswith("ERR"):
            return None
        return [reply]
    return wait_until(attempt, f"an answer to {words[0]}", SECONDS)[0]


def write_largest(cluster, client, one, two):
    """After an unknown outcome, checks the result as the manual advises. Resending every five
    seconds would keep a slow disk from ever finishing the command in time."""
    def is_written():
        reply = client.pipeline([("MSET", "a", one, "b", two)])[0]
        if not isinstance(reply, RedisError):
            return reply == "OK"
        assert not str(reply).startswith("ERR"), reply
        cluster.wait_until_whole()
        return insist(client, "STRLEN", "b") == len(two)
    wait_until(is_written, "MSET is done", SECONDS)


def check_largest_of_all(cluster):
    """A command of 96 MB and answers of up to 256 MB, through each node."""
    value = b"v" * (48 * MEGA - 16)
    for number, node in enumerate(cluster.nodes):
        with node.client() as client:
            one, two = value[number:], value[number + 1:]
            write_largest(cluster, client, one, two)
            assert insist(client, "MGET", "a", "b", "a", "b", "a") == [one, two, one, two, one]
            refused = insist(client, "MGET", *["a"] * 9)
            assert isinstance(refused, RedisError) and "limit" in str(refused), "432 MB"


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        wait_until(lambda: cluster.nodes[0].status()["cluster_version"] >= 2, "version 2")
        check_largest_of_all(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
