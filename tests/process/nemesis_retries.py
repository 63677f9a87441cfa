"""A client of a nemesis run that repeats each increment with OSTRAKA.ONCE until it has a reply."""

import contextlib

from harness import RedisError
from keyspace_kinds import SLOTS, attempt, connect
from nemesis_cluster import Violation

PAUSE = 0.05
KEEP_SECONDS = 3600


class RetryingClient:
    """Request n must return n. Most requests' keys are in another shard than the counter."""

    def __init__(self, cluster, checks):
        self.cluster, self.checks = cluster, checks
        self.request = 1

    def send(self, client):
        """Returns what kept the current request from getting its reply, or None."""
        outcome, reply = attempt(client, ("OSTRAKA.ONCE", f"request:{self.request}", KEEP_SECONDS,
                                          "INCR", "retried"))
        if outcome != "ok":
            return repr(reply)
        if reply != self.request:
            raise Violation(f"increment {self.request} with OSTRAKA.ONCE returned {reply}")
        return None

    def run(self, rng, ending):
        while not ending.wait(PAUSE):
            with contextlib.suppress(OSError, RedisError), \
                    connect(self.cluster.any_member(rng), SLOTS.database) as client:
                # Half of the replies count as lost, so that a calm run also has repetitions.
                if self.send(client) is None and rng.random() < 0.5:
                    self.request += 1

    def check(self, rng):
        for _ in range(2):  # the second request shows that the first was applied once
            self.checks.through(rng.choice(self.cluster.members()), SLOTS, self.send,
                                "answers OSTRAKA.ONCE")
            self.request += 1
        self.cluster.note(f"{self.request - 1} repeated increments were applied once each")
