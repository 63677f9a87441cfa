"""With 20 ms added to every read of the disk, no command or background task reads the disk on the
reactor, and cached keys are served while other commands wait for the disk.

The test counts reads instead of timing them. The simulated nodes of
src/node/tests/replication/slow_disk_test.cc show the latency, and that no leader changes."""

import contextlib
import select
import sys
from collections.abc import Iterator

from harness import Cluster, Node, Redis, skip, wait_until
from program import order
from slow_disk import SlowDisk, slow_disk_library

SHARDED, LEADERLESS = 16, 17
KEYS = 2000
PADDING = "x" * 1000  # a few keys per block
DELAY = 0.02
SCRIPT = """
local bytes = 0
for i, key in ipairs(KEYS) do
  bytes = bytes + (i % 2 == 0 and redis.call('append', key, '!') or #redis.call('get', key))
end
return bytes"""


def key(number: int) -> str:
    return f"k{number:04}"


def value(number: int) -> bytes:
    return f"{number:04}{PADDING}".encode()


def load(node: Node) -> None:
    node.admin("keyspace/create", {"name": "sharded", "database": SHARDED, "partition": "range",
                                   "split_at": ["k1800"]})
    node.admin("keyspace/create", {"name": "ring", "database": LEADERLESS,
                                   "replication": "leaderless"})
    with node.client() as client:
        for database in (LEADERLESS, SHARDED):
            client.select(database)
            for number in range(0, KEYS, 100):
                writes = [("SET", key(n), value(n)) for n in range(number, number + 100)]
                wait_until(lambda w=writes: client.pipeline(w) == ["OK"] * len(w), "keys are set")
        for name in ("hash", "hash-to-delete"):
            client.insist("HSET", name, *(word for n in range(500) for word in (n, PADDING)))


class Run:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.disks = [SlowDisk(node) for node in cluster.nodes]
        cluster.start_all()
        self.clients = {}
        for database in (SHARDED, LEADERLESS):
            client = self.clients[database] = cluster.nodes[0].client()
            client.select(database)
            for number in (0, KEYS - 1):  # one in each shard
                client.insist("APPEND" if database == SHARDED else "GET", key(number),
                              *([""] if database == SHARDED else []))
        cluster.wait_until_whole()

    def set_delay(self, seconds: float) -> None:
        for disk in self.disks:
            disk.set_delay(seconds)

    @contextlib.contextmanager
    def off_the_reactor(self, what: str) -> Iterator[None]:
        """The enclosed commands need the disk, but no reactor waits for it."""
        for disk in self.disks:
            disk.drop_page_cache()
        before = [(disk.reactor_waits(), disk.other_waits()) for disk in self.disks]
        yield
        on_reactor = sum(disk.reactor_waits() - b[0] for disk, b in zip(self.disks, before))
        elsewhere = sum(disk.other_waits() - b[1] for disk, b in zip(self.disks, before))
        print(f"  {what}: {elsewhere} reads of the disk, {on_reactor} on a reactor", flush=True)
        assert on_reactor == 0 and elsewhere > 0, what

    def serve_cached_key_while_disk_is_held(self, database: int) -> None:
        client = self.clients[database]
        with self.cluster.nodes[0].client() as waiting:
            waiting.select(database)
            waits = sum(disk.other_waits() for disk in self.disks)
            for disk in self.disks:
                disk.hold()
            waiting.socket.sendall(Redis.encode("GET", key(50)))
            wait_until(lambda: sum(d.other_waits() for d in self.disks) > waits, "a read waits")
            for _ in range(20):
                assert client.insist("GET", key(0)) == value(0)
            assert not select.select([waiting.socket], [], [], 0)[0], "the cold key was answered"
            self.set_delay(DELAY)
            assert waiting.read() == value(50)

    def use_shards(self) -> None:
        client = self.clients[SHARDED]
        with self.off_the_reactor("a cached key beside a cold key"):
            self.serve_cached_key_while_disk_is_held(SHARDED)
        with self.off_the_reactor("reads"):
            numbers = range(100, 200, 10)
            assert client.insist("MGET", *map(key, numbers)) == [value(n) for n in numbers]
            assert client.insist("HGET", "hash", 250) == PADDING.encode()
        with self.off_the_reactor("apply"):
            for number in range(200, 300, 20):
                assert client.insist("APPEND", key(number), "!") == len(value(0)) + 1
            assert client.insist("HSET", "hash", 400, "v") == 0
            assert client.insist("DEL", "hash-to-delete") == 1
        with self.off_the_reactor("a script"):
            keys = [key(n) for n in range(300, 500, 20)]
            assert client.insist("EVAL", SCRIPT, len(keys), *keys) == 10 * len(value(0)) + 5
        with self.off_the_reactor("a scan"):
            assert len(client.insist("KEYS", "k*")) == KEYS

    def use_leaderless(self) -> None:
        client = self.clients[LEADERLESS]
        with self.off_the_reactor("a cached leaderless key beside a cold key"):
            self.serve_cached_key_while_disk_is_held(LEADERLESS)
        with self.off_the_reactor("leaderless reads and writes"):
            for number in range(100, 110):
                assert client.insist("GET", key(number)) == value(number)
                assert client.insist("SET", key(number + 100), "new") == "OK"
        with self.off_the_reactor("a leaderless scan"):
            assert len(client.insist("KEYS", "k*")) == KEYS

    def verify_replicas(self) -> None:
        """Only the leaders have scanned their shards, so the followers' rows are still cold."""
        node = self.cluster.nodes[0]
        with self.off_the_reactor("consistency checks"):
            order(node, "shard", "verify")


def main() -> int:
    if not slow_disk_library():
        skip("OSTRAKA_SLOW_DISK_LIBRARY does not name the library that slows down reads")
    # The library cannot slow down or count the reads that go through io_uring.
    with Cluster(3, flags=("--log-io", "thread")) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        load(cluster.nodes[0])
        cluster.wait_until_whole()
        for node in cluster.nodes:
            assert node.stop() == 0  # its last checkpoint puts all data into tables
        run = Run(cluster)
        run.set_delay(DELAY)
        run.use_shards()
        run.use_leaderless()
        run.verify_replicas()
    print("ok")
    return 0


if __name__ == "__main__":
    sys.exit(main())
