"""A client of a nemesis run that learns its node only from SENTINEL, as Sentinel clients do."""

import contextlib

from harness import RedisError
from keyspace_kinds import Keyspace, Ledger, connect
from nemesis_cluster import SENTINEL_NAME, Violation

DATABASE = Keyspace("2", 2, (), True)
PAUSE = 0.1
SENTINEL_TIMEOUT = 1  # seconds; a paused sentinel must not hold up the client


class SentinelClient:
    def __init__(self, cluster, checks):
        self.cluster, self.checks = cluster, checks
        self.ledger = Ledger(DATABASE)
        self.masters = set()  # the names of the nodes that have acknowledged a write
        self.faults = 0  # after which a write has succeeded

    def named_by(self, sentinel):
        """The node that the sentinel names, or None."""
        try:
            with sentinel.client(SENTINEL_TIMEOUT) as client:
                address = client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", SENTINEL_NAME)
        except (OSError, RedisError):
            return None
        if address is None:
            return None
        for node in reversed(self.cluster.nodes):  # a later node may reuse an address
            if address == [node.host.encode(), b"%d" % node.redis]:
                return node
        raise Violation(f"{sentinel.name} names {address}, which is no node's address")

    def discover(self, rng):
        """Believes the first sentinel that names a master, and tries them in random order."""
        sentinels = self.cluster.members()
        return next(filter(None, map(self.named_by, rng.sample(sentinels, len(sentinels)))), None)

    def write(self, client, master):
        """Returns what kept the write from succeeding, or None."""
        outcome, reply = self.ledger.write(client, master)
        if outcome != "ok":
            return f"{master.name}: {reply!r}"
        self.masters.add(master.name)
        return None

    def run(self, rng, ending):
        """Stays with a master until a write fails."""
        while not ending.wait(PAUSE):
            if master := self.discover(rng):
                with contextlib.suppress(OSError, RedisError), \
                        connect(master, DATABASE.database) as client:
                    while not ending.wait(PAUSE) and self.write(client, master) is None:
                        pass

    def check_after_fault(self, fault, rng):
        def objection():
            master = self.discover(rng)
            if master is None:
                return "no sentinel names a master"
            try:
                with connect(master, DATABASE.database) as client:
                    return self.write(client, master)
            except (OSError, RedisError) as error:
                return f"{master.name}: {error!r}"
        self.checks.wait(objection, f"a Sentinel client writes after the fault '{fault}'")
        with self.cluster.lock:
            self.faults += 1

    def disagreement(self):
        members = self.cluster.members()
        leader = (members[0].status() or {}).get("leader")
        named = {node.name: getattr(self.named_by(node), "name", None) for node in members}
        if leader is None or set(named.values()) != {leader}:
            return f"the leader is {leader}, and the sentinels name {named}"
        return None

    def check(self, rng):
        self.checks.wait(self.disagreement, "all sentinels name the leader of the meta shard")
        self.checks.check_ledger(rng.choice(self.cluster.members()), self.ledger)
        self.cluster.note(f"the Sentinel client found a master after {self.faults} faults, and "
                          f"wrote {len(self.ledger.acknowledged)} keys at {sorted(self.masters)}")
