"""Range commands in a nemesis run, while shards split, merge and move and database 0 is resharded.
"""

import contextlib

from harness import RedisError
from keyspace_kinds import HOME, RANGES, SLOTS, attempt, connect
from nemesis_cluster import Violation

# The tag allows ranges in a keyspace with slots. It is not leading, so a range shard may split it.
PREFIX = "p{paged}"
KEYS = [f"{PREFIX}{number:02}" for number in range(60)]
PAUSE = 0.05


class RangeClient:
    """The only writer of its keys. A write with an unknown outcome may take effect at any time."""

    def __init__(self, cluster, checks):
        self.cluster, self.checks = cluster, checks
        self.present = {keyspace: set() for keyspace in (HOME, RANGES, SLOTS)}
        self.may_appear = {keyspace: set() for keyspace in self.present}
        self.may_vanish = {keyspace: set() for keyspace in self.present}

    def write(self, client, keyspace, rng):
        key = rng.choice(KEYS)
        outcome, _ = attempt(client, ("SET", key, key))
        if outcome != "fail":
            (self.present if outcome == "ok" else self.may_appear)[keyspace].add(key)

    def delete(self, client, keyspace, rng):
        first = rng.randrange(len(KEYS))
        keys = KEYS[first:first + 4]
        outcome, reply = attempt(client, ("OSTRAKA.DELRANGE", f"[{keys[0]}", f"[{keys[-1]}"))
        if outcome == "ok":
            self.present[keyspace] -= {key for key in keys
                                       if reply[0] is None or key.encode() < reply[0][1:]}
        elif outcome == "info":
            self.may_vanish[keyspace].update(keys)

    def compare(self, client, keyspace, rng):
        is_reverse = rng.random() < 0.5
        bounds, found = [f"[{KEYS[0]}", f"[{KEYS[-1]}"], []
        while None not in bounds:
            bounds[is_reverse], page = client.call("OSTRAKA.RANGE", *bounds, "LIMIT",
                                                   rng.randint(1, 20), *["REV"] * is_reverse)
            found += [key.decode() for key in page]
        missing = self.present[keyspace] - self.may_vanish[keyspace] - set(found)
        extra = set(found) - self.present[keyspace] - self.may_appear[keyspace]
        if missing or extra or found != sorted(set(found), reverse=is_reverse):
            raise Violation(f"a range of {keyspace.name} lacks {missing}, has {extra} too many, or "
                            f"is out of order: {found}")

    def run(self, rng, ending):
        while not ending.wait(PAUSE):
            keyspace = rng.choice(list(self.present))
            with contextlib.suppress(OSError, RedisError), \
                    connect(self.cluster.any_member(rng), keyspace.database) as client:
                (self.delete if rng.random() < 0.2 else self.write)(client, keyspace, rng)
                self.compare(client, keyspace, rng)

    def check(self, rng):
        for keyspace in self.present:
            self.checks.through(rng.choice(self.cluster.members()), keyspace,
                                lambda client, k=keyspace: self.compare(client, k, rng),
                                "lists its range")
        self.cluster.note(f"the ranges have their {sum(map(len, self.present.values()))} keys")
