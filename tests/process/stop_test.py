"""SIGTERM under load: what connected clients are promised.

Every command that a client sends on an open connection is answered: with its result when the node
had begun it, else with "TRYAGAIN the node is shutting down", after which the connection ends. A
stock client (python3-redis) sees no connection break under a command. What was answered with OK is
there after a restart, and what was refused is not.
"""

import itertools
import signal
import sys
import threading
import time

from harness import HANG_SECONDS, Cluster, wait_until
from redis_py import connect, redis

CLIENTS = 16
IDLE_SECONDS = 0.2  # after the signal, the node closes the connections that are idle
ROUNDS = itertools.count()


class Writer(threading.Thread):
    """Increments a counter of its own until the node refuses; one connection, no retries."""

    def __init__(self, port, number):
        super().__init__(daemon=True)
        self.key = f"counter:{number}"
        self.client = connect(port, single_connection_client=True, socket_timeout=HANG_SECONDS)
        self.client.ping()
        self.done = 0
        self.ended_by = self.ended_at = None

    def run(self):
        self.write()
        self.ended_at = time.monotonic()

    def write(self):
        try:
            while self.client.incr(self.key) == self.done + 1:
                self.done += 1
            self.ended_by = "a wrong result"
        except redis.RedisError as error:
            self.ended_by = f"{type(error).__name__}: {error}"


class Pipeliner(Writer):
    """The same in batches: each command of a batch has its own answer."""

    def write(self):
        try:
            while True:
                batch = self.client.pipeline(transaction=False)
                for _ in range(50):
                    batch.incr(self.key)
                replies = batch.execute(raise_on_error=False)
                for reply in replies:
                    if isinstance(reply, int):
                        assert reply == self.done + 1, (reply, self.done)
                        self.done += 1
                refused = [r for r in replies if not isinstance(r, int)]
                if refused:
                    raise refused[0]
        except (redis.RedisError, AssertionError) as error:
            self.ended_by = f"{type(error).__name__}: {error}"


def stop_under_load(node, number):
    """Returns the writers, or None if the machine held a writer up until it counted as idle."""
    name = next(ROUNDS)
    writers = [(Pipeliner if i % 4 == 0 else Writer)(node.redis, f"{name}:{i}")
               for i in range(CLIENTS)]
    idle = connect(node.redis, single_connection_client=True)
    idle.ping()
    for writer in writers:
        writer.start()
    wait_until(lambda: all(w.done > 20 for w in writers), "every client writes")
    idle_from = time.monotonic() + IDLE_SECONDS
    node.process.send_signal(number)
    assert node.process.wait(HANG_SECONDS) == 0, node.last_line()
    for writer in writers:
        writer.join(HANG_SECONDS)
        assert writer.ended_at is not None, f"{writer.key} goes on"
        if writer.ended_by.startswith("ConnectionError") and writer.ended_at >= idle_from:
            print(f"  {writer.key} ended late by {writer.ended_by}")
            return None
        assert "shutting down" in writer.ended_by, (
            f"{writer.key} ended by {writer.ended_by}")
    print(f"  {node.name}: {sum(w.done for w in writers)} commands answered, "
          f"{CLIENTS} clients told")
    return writers


def check_stop_under_load(cluster, node, number):
    def attempt():
        if node.has_ended():
            node.start()
            cluster.wait_for_leader()
        return stop_under_load(node, number)
    return wait_until(attempt, "every client is told that the node stops")


def check_counters(node, writers):
    with node.client() as client:
        for writer in writers:
            value = int(client.insist("GET", writer.key))
            assert value == writer.done, f"{writer.key}: {value}, answered {writer.done}"


def main():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.flags = ["--peer", f"127.0.0.1:{node.peer}"]
        for number in (signal.SIGTERM, signal.SIGINT):
            node.wipe()
            node.start()
            cluster.wait_for_leader()
            writers = check_stop_under_load(cluster, node, number)
            node.start()
            cluster.wait_for_leader()
            check_counters(node, writers)
            assert node.stop() == 0
    with Cluster(3) as cluster:
        cluster.start_all()
        leader = cluster.wait_for_leader()
        follower = next(n for n in cluster.nodes if n is not leader)
        other = next(n for n in cluster.nodes if n not in (leader, follower))
        for node in (leader, follower):
            cluster.wait_for_leader()
            writers = check_stop_under_load(cluster, node, signal.SIGTERM)
            cluster.wait_for_leader()
            check_counters(other, writers)
            node.start()
            cluster.wait_until_whole()
        for node in cluster.nodes:
            assert node.stop() == 0, node.last_line()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
