"""Commands on very large collections succeed, and the node keeps turning while they run: each of
them spans many turns of the event loop, instead of one turn that outlasts the election timeout."""

import concurrent.futures
import time

from backups import ask, wait_for_backups
from harness import Cluster

FIELDS, MEMBERS, STEP = 400_000, 300_000, 5000
COMMANDS = (
    (("COPY", "h", "copy"), 1),
    (("EVAL", "return redis.call('COPY', KEYS[1], KEYS[2])", 2, "h", "scripted"), 1),
    (("ZINTERCARD", 2, "z", "z"), MEMBERS),
    (("ZREMRANGEBYRANK", "z", 1, -1), MEMBERS - 1))


def longest_wait_share(node, command, expected):
    """Runs the command. Returns the largest share of its time that one PING has waited."""
    with node.client() as client, node.client() as other, \
            concurrent.futures.ThreadPoolExecutor(1) as pool:
        reply = pool.submit(client.call, *command)
        waits = []
        while not reply.done():
            began = time.monotonic()
            other.call("PING")
            waits.append(time.monotonic() - began)
        assert reply.result() == expected, (command, reply.result())
        return max(waits) / sum(waits)


def main():
    with Cluster(1) as cluster:
        cluster.start_all()
        wait_for_backups(cluster)
        node = cluster.nodes[0]
        for first in range(0, FIELDS, STEP):
            pairs = [word for number in range(first, first + STEP) for word in (number, number)]
            ask(node, 0, ("HSET", "h", *pairs))
            if first < MEMBERS:
                ask(node, 0, ("ZADD", "z", *pairs))
        for command, expected in COMMANDS:
            share = longest_wait_share(node, command, expected)
            print(f"{command[0]}: the longest turn took {share:.0%} of the command", flush=True)
            assert share < 0.4
        node.kill()
        node.start()
        cluster.wait_for_leader()
        assert ask(node, 0, ("HLEN", "copy"), ("HLEN", "scripted"), ("ZCARD", "z")) == [
            FIELDS, FIELDS, 1]
    print("ok")


if __name__ == "__main__":
    main()
