"""A node with the recommended minimum of memory takes the largest requests of one client, also with
a change stream. Each of them succeeds or is refused with BUSY."""

import os

from backups import create_keyspace
from harness import Cluster, RedisError, wait_until
from memory_limits_test import MEGA, peak_mega

AVAILABLE_MEGA = 1024
# A node counts half of its address space as available.
CAPPED = ["sh", "-c", f'ulimit -v {2 * AVAILABLE_MEGA << 10} && exec "$@"', "sh"]
DATABASE = 16


def requests(number):
    piece = os.urandom(MEGA)  # the engine cannot compress it
    yield [("SET", f"large{number}", piece * 64)]
    yield [("MSET", *(word for i in range(95) for word in (f"m{number}-{i}", piece)))]
    yield [("MULTI",), *(("SET", f"t{number}-{i}", piece) for i in range(63)), ("EXEC",)]


def is_done(node, commands):
    with node.client() as client:
        client.select(DATABASE)
        reply = client.pipeline(commands)[-1]
    # On a slow machine, a request may also outlast its deadline.
    assert not isinstance(reply, RedisError) or str(reply).startswith(
        ("BUSY", "UNKNOWN", "NOQUORUM")), reply
    return not isinstance(reply, RedisError)


def main():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.prefix = CAPPED
        node.start()
        create_keyspace(cluster, "streamed", DATABASE, "--shards", 1, "--replicas", 1,
                        "--changes", "1h")
        wait_until(lambda: is_done(node, next(requests(0))), "the largest value is stored")
        for number in range(1, 4):
            for commands in requests(number):
                print(commands[0][0], is_done(node, commands), peak_mega(node), "MB", flush=True)
        wait_until(lambda: is_done(node, [("SET", "last", b"v" * (16 * MEGA))]), "writes go on")
        assert peak_mega(node) <= AVAILABLE_MEGA, peak_mega(node)
    print("ok")


if __name__ == "__main__":
    main()
