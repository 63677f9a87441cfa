"""A cache in a nemesis run. It shares the meta shard with database 0, whose checks show that an
eviction reaches no other database."""

import contextlib

from harness import RedisError
from keyspace_kinds import Keyspace, attempt, connect
from nemesis_cluster import Violation

CACHE = Keyspace("1", 1, (), True)
POLICIES = ("allkeys-lru", "allkeys-lfu", "allkeys-random")
PAUSE = 0.05
BATCH = 10


def value_of(key):
    return key.encode().ljust(500, b".")


class CacheClient:
    """Writes far more than the limit, and keeps changing the limit and the policy."""

    def __init__(self, cluster, checks):
        self.cluster, self.checks = cluster, checks
        self.written = 0

    @staticmethod
    def configure(client, rng):
        """Returns what kept the change from succeeding, or None."""
        outcome, reply = attempt(client, ("CONFIG", "SET", "maxmemory", rng.randint(10, 40) * 1000,
                                          "maxmemory-policy", rng.choice(POLICIES)))
        return None if outcome == "ok" else repr(reply)

    def write(self, client):
        keys = [f"cached:{self.written + number}" for number in range(BATCH)]
        self.written += BATCH
        for reply in client.pipeline([("SET", key, value_of(key)) for key in keys]):
            if isinstance(reply, RedisError) and str(reply).startswith("OOM"):
                raise Violation(f"a cache with an allkeys-* policy refused a write: {reply}")

    def run(self, rng, ending):
        while not ending.wait(PAUSE):
            with contextlib.suppress(OSError, RedisError), \
                    connect(self.cluster.any_member(rng), CACHE.database) as client:
                if self.written == 0 or rng.random() < 0.05:
                    self.configure(client, rng)
                self.write(client)
                key = f"cached:{rng.randrange(self.written)}"
                if client.call("GET", key) not in (None, value_of(key)):
                    raise Violation(f"{key} has a value that was never written")

    @staticmethod
    def size_problem(client):
        lines = client.call("INFO", "memory").decode().splitlines()
        info = dict(line.split(":", 1) for line in lines if ":" in line)
        keys = client.call("KEYS", "*")
        size = sum(len(key) + len(value_of(key.decode())) for key in keys)
        if info.get("used_memory_database") != str(size) or size > int(info["maxmemory"]):
            return f"{size} bytes, {info.get('used_memory_database')} in INFO, {info['maxmemory']}"
        return None

    def check(self, rng):
        node = rng.choice(self.cluster.members())
        self.checks.through(node, CACHE, lambda client: self.configure(client, rng), "gets a limit")
        self.checks.through(node, CACHE, self.size_problem, "knows its size and keeps its limit")
        self.cluster.note(f"the cache is within its limit after {self.written} writes")
