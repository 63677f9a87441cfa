"""Changes to users during a nemesis run. Each change to the lasting user adds a key pattern of its
own, so a lost update shows as a missing pattern."""

import itertools

from harness import RedisError
from nemesis_cluster import eventually

SECONDS_MAX = 60


class UserChanges:
    def __init__(self, cluster):
        self.cluster = cluster
        self.numbers = itertools.count()
        self.acknowledged = []

    def change(self, rng):
        pattern = f"~change:{next(self.numbers)}:"
        words = rng.choice([("SETUSER", "lasting", pattern), ("SETUSER", "lasting", pattern),
                            ("SETUSER", "temporary", "on", ">pw"), ("DELUSER", "temporary")])
        try:
            with self.cluster.any_member(rng).client(15) as client:
                client.call("ACL", *words)
        except (OSError, RedisError) as error:
            self.cluster.note(f"ACL {words} -> {error}")
            return False
        if pattern in words:
            self.acknowledged.append(pattern)
        return True

    def disagreement(self):
        lists = {}
        for node in self.cluster.members():
            try:
                with node.client(15) as client:
                    lists[node.name] = b"; ".join(client.call("ACL", "LIST")).decode()
            except (OSError, RedisError) as error:
                return f"{node.name}: {error}"
        if len(set(lists.values())) > 1:
            return f"the nodes differ: {lists}"
        return [pattern for pattern in self.acknowledged
                if not all(pattern in each for each in lists.values())]

    def check(self):
        eventually(self.disagreement, SECONDS_MAX, "every node has every acknowledged user rule")
        self.acknowledged.clear()  # a later unsafe recovery may lose them
