"""The etcd clients of a nemesis run, and their checks.

Two watchers follow all keys and resume on any node. Their events are the history against which
every write and read is checked, so a lost write, a lost event and a wrong read all show as a
difference."""

import collections
import contextlib
import itertools
import time

from etcd_client import EtcdError, Gateway
from etcd_snapshot_file import download
from nemesis_cluster import LEAVING, MEMBER, REMOVED, Violation

PAUSE = 0.05  # seconds between a client's requests, to leave CPU for the servers
TIMEOUT = 2
LEASE_SECONDS = 8
JUMP_MIN = 10**6  # of the revision, after a forced recovery
KEYS = [b"key/%d" % number for number in range(8)]
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
NOT_EXECUTED = ("etcdserver: no leader", "etcdserver: too many requests",
                "etcdserver: mvcc: database space exceeded")

# `floor` is the highest revision that any client had seen when the request was sent.
Write = collections.namedtuple("Write", "revision floor time")
Read = collections.namedtuple("Read", "revision floor kvs")


def require(condition, text):
    if not condition:
        raise Violation(f"etcd: {text}")


class Watcher:
    """`revisions[r]` has the events of revision r. An empty keyspace is at revision 1."""

    def __init__(self):
        self.revisions = {}
        self.add(1, [])

    def add(self, revision, events):
        self.revisions[revision] = events
        self.last = revision  # other threads read it, and must not iterate over the dictionary

    def position(self):
        return self.last

    def follow(self, gateway, is_done):
        create = {**ALL_KEYS, "start_revision": self.position() + 1, "prev_kv": True}
        with gateway.stream("watch", {"create_request": create},
                            {"progress_request": {}}) as stream:
            while not is_done():
                if message := stream.poll(PAUSE):
                    self.accept(message)

    def accept(self, message):
        require("compact_revision" not in message, f"compacted after {self.position()}: {message}")
        if message.get("canceled"):
            raise OSError(f"the watch was canceled: {message}")
        for revision, events in itertools.groupby(message.get("events", []),
                                                  lambda event: event["kv"]["mod_revision"]):
            require(revision == self.position() + 1, f"revision {revision} follows "
                    f"{self.position()} in a watch: {message}")
            self.add(revision, list(events))
        if not message.get("created") and "events" not in message:
            require(message["header"]["revision"] <= self.position(),
                    f"early progress after revision {self.position()}: {message}")


class EtcdWorkload:
    def __init__(self, cluster, checks):
        self.cluster, self.checks = cluster, checks
        self.numbers = itertools.count(1)
        self.watchers = [Watcher(), Watcher()]
        self.acknowledged = {}  # unique value -> Write
        self.refused = set()    # unique values
        self.reads = []
        self.compactions = set()  # requested revisions, whatever the outcome
        self.recovered = {}  # revision after a forced recovery -> KeyValues
        self.highest = 1
        self.renewals = 0

    def clients(self):
        """Name -> function of a random generator and of the event that ends the faults."""
        return {"etcd client 1": self.run_client, "etcd client 2": self.run_client,
                "etcd lease": self.run_lease,
                "etcd watcher 1": lambda *args: self.run_watcher(self.watchers[0], *args),
                "etcd watcher 2": lambda *args: self.run_watcher(self.watchers[1], *args)}

    @contextlib.contextmanager
    def any_gateway(self, rng):
        """Ends the block at the first error."""
        node = rng.choice(self.cluster.in_state(MEMBER, LEAVING, REMOVED))
        with contextlib.suppress(OSError, EtcdError), \
                Gateway(node.etcd, node.host, TIMEOUT) as gateway:
            yield gateway

    def through(self, node, action, what):
        """Repeats action(gateway) until it neither raises an error nor returns a problem."""
        def objection():
            try:
                with Gateway(node.etcd, node.host, 10) as gateway:
                    return action(gateway)
            except (OSError, EtcdError) as error:
                return repr(error)
        self.checks.wait(objection, f"the etcd keyspace {what} through {node.name}")

    def set_up(self):
        self.through(self.cluster.members()[0], lambda gateway: not gateway.put(
            b"abandoned", b"", lease=gateway.grant(LEASE_SECONDS)), "takes its first key")

    def run_client(self, rng, ending):
        while not ending.wait(PAUSE):
            with self.any_gateway(rng) as gateway:
                for step in rng.choices([self.write, self.read, self.compact, self.snapshot],
                                        [18, 9, 3, 1], k=10):
                    step(rng, gateway)
                    ending.wait(PAUSE)

    def write(self, rng, gateway):
        written, deleted = rng.sample(KEYS, 2)
        value, floor = b"%d" % next(self.numbers), self.highest
        try:
            response = gateway.call("kv/txn", success=[
                {"request_delete_range": {"key": deleted}},
                {"request_put": {"key": written, "value": value}}])
        except EtcdError as error:
            if error.text in NOT_EXECUTED:
                self.refused.add(value)
            raise
        revision = response["header"]["revision"]
        self.acknowledged[value] = Write(revision, floor, time.monotonic())
        self.highest = max(self.highest, revision)

    def read(self, _rng, gateway):
        floor = self.highest
        response = gateway.call("kv/range", **ALL_KEYS)
        self.reads.append(Read(response["header"]["revision"], floor, response.get("kvs", [])))
        self.highest = max(self.highest, response["header"]["revision"])

    def snapshot(self, _rng, gateway):
        """A node without a leader may send an old state."""
        revision, kvs = download(gateway)
        self.reads.append(Read(revision, 0, kvs))

    def compact(self, _rng, gateway):
        """Compacts as far as the slower watcher allows: at the revision that it needs next."""
        revision = min(watcher.position() for watcher in self.watchers) + 1
        if revision <= self.highest and revision not in self.compactions:
            self.compactions.add(revision)
            gateway.call("kv/compaction", revision=revision)

    def run_watcher(self, watcher, rng, ending):
        while not ending.wait(rng.uniform(0, 0.5)):
            end = time.monotonic() + rng.uniform(0.2, 3)
            with self.any_gateway(rng) as gateway:
                watcher.follow(gateway, lambda: ending.is_set() or time.monotonic() > end)

    def run_lease(self, rng, ending):
        """A lease may expire if the faults prevent its renewal for a whole TTL, but not before."""
        lease = renewed = None
        while not ending.wait(0.2):
            with self.any_gateway(rng) as gateway:
                sent = time.monotonic()
                if lease is None:
                    lease, renewed = gateway.grant(LEASE_SECONDS), sent
                    gateway.put(b"renewed", b"", lease=lease)
                elif gateway.call("lease/keepalive", ID=lease).get("TTL"):
                    renewed = sent
                    self.renewals += 1
                else:
                    age = time.monotonic() - renewed
                    require(age >= LEASE_SECONDS, f"a lease ended {age:.1f} s after its renewal")
                    lease = None

    def check(self, rng):
        members = self.cluster.members()
        self.through(members[0], lambda gateway: gateway.get(b"abandoned") is not None,
                     "expires a lease that is not renewed")
        for node in members:
            self.through(node, lambda gateway: self.snapshot(rng, gateway)
                         or self.write(rng, gateway) or self.read(rng, gateway), "is writable")
        for watcher in self.watchers:
            self.through(rng.choice(members), lambda gateway, w=watcher: self.catch_up(w, gateway),
                         "delivers every event")
        states = self.replay(self.watchers[0])
        other = self.replay(self.watchers[1])
        require(all(states[revision] == other[revision] for revision in states.keys() & other),
                "the watchers saw different events")
        self.check_writes()
        for read in self.reads:
            require(read.revision >= read.floor, f"a stale read: {read}")
            require(read.kvs == states[read.revision], f"{read} is not {states[read.revision]}")
        self.cluster.note(f"etcd: {len(self.acknowledged)} writes, {len(self.reads)} reads, "
                          f"{len(self.compactions)} compactions and {self.renewals} renewals")

    def resume_after_recovery(self):
        """A forced recovery raises the revision and compacts the history, so clients list again."""
        def list_again(gateway):
            response = gateway.call("kv/range", **ALL_KEYS)
            revision = response["header"]["revision"]
            if revision >= self.highest + JUMP_MIN:
                self.cluster.note(f"etcd: the recovery has raised the revision to {revision}")
                self.recovered[revision], self.highest = response.get("kvs", []), revision
                for watcher in self.watchers:
                    watcher.add(revision, [])
                self.replay(self.watchers[0])
        self.through(self.cluster.members()[0], list_again, "is readable")

    def catch_up(self, watcher, gateway):
        end = time.monotonic() + 10
        watcher.follow(gateway,
                       lambda: watcher.position() >= self.highest or time.monotonic() > end)
        return watcher.position() < self.highest and f"at {watcher.position()} of {self.highest}"

    def replay(self, watcher):
        """Checks each event against those before it. Returns the KeyValues at each revision."""
        state, states = {}, {}
        for revision, events in watcher.revisions.items():
            if revision in self.recovered:
                # Only the key with a lease may have ended since the last event.
                before, state = state, {kv["key"]: kv for kv in self.recovered[revision]}
                require(all(before.get(key) == state.get(key) for key in KEYS),
                        f"the recovery has changed {before} to {state}")
            for event in events:
                new = event["kv"]
                old = state.pop(new["key"], None)
                is_compacted = "prev_kv" not in event and revision in self.compactions
                require(is_compacted or event.get("prev_kv") == old, f"{event} follows {old}")
                if event.get("type") == "DELETE":
                    require(old is not None, f"{event} deletes nothing")
                    continue
                expected = (old["create_revision"], old["version"] + 1) if old else (revision, 1)
                require((new["create_revision"], new["version"]) == expected,
                        f"{event} follows {old}")
                state[new["key"]] = new
            states[revision] = [state[key] for key in sorted(state)]
        return states

    def check_writes(self):
        committed = {}
        for event in itertools.chain.from_iterable(self.watchers[0].revisions.values()):
            if value := event["kv"].get("value"):
                require(value not in committed, f"a write took effect twice: {event}")
                require(value not in self.refused, f"a refused write took effect: {event}")
                committed[value] = event["kv"]["mod_revision"]
        for value, write in self.acknowledged.items():
            require(committed.get(value) == write.revision > write.floor,
                    f"{value} was acknowledged as {write}, and seen at {committed.get(value)}")

    def check_restored(self, before):
        """A restored keyspace has a state from after the backup began, at a higher revision."""
        def values(kvs):
            return {kv["key"]: kv["value"] for kv in kvs if kv["key"] in KEYS}
        oldest = max((write.revision for write in self.acknowledged.values()
                      if write.time < before), default=1)
        allowed = [values(kvs) for revision, kvs in self.replay(self.watchers[0]).items()
                   if revision >= oldest]

        def compare(gateway):
            require(values(gateway.list(b"key/")) in allowed, "the restored keys are wrong")
            require(gateway.revision() > self.highest, "the restore lowered the revision")
        self.through(self.cluster.members()[0], compare, "is restored")
