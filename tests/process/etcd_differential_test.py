"""Sends the same seeded requests to Ostraka and to a real etcd, through their JSON gateways.
Responses, errors and watch events must be equal, except for IDs, terms and remaining lease time.

OSTRAKA_SEED selects the requests, and OSTRAKA_PROCESS_ROUNDS lengthens the run."""

import collections
import contextlib
import os
import random
import sys

from etcd_client import UNAVAILABLE, EtcdError
from etcd_requests import ALL_KEYS, Requests, requests_at_limits
from etcd_servers import EtcdCluster, RealEtcd

SEED = int(os.environ.get("OSTRAKA_SEED", 1))
ROUNDS = int(os.environ.get("OSTRAKA_PROCESS_ROUNDS", 10))
REQUESTS_PER_ROUND = 100
ATTEMPTS = 3

# Ostraka follows the newer behavior. Each exception applies only to an etcd before this version.
SINCE_DELETES_AT_COMPACTED_REVISION = (3, 5, 16)  # before, a watch from that revision lost them
SINCE_HTTP_400_FOR_PRECONDITIONS = (3, 5, 0)      # before, 412
SINCE_HEADER_IN_ALARM_RESPONSE = (3, 5, 0)
SINCE_TXN_ERRORS_IN_ORDER = (3, 6, 0)  # before, a put's error came before an earlier range's error
PUT_ERRORS = ("etcdserver: key not found", "etcdserver: requested lease not found")

Watch = collections.namedtuple("Watch", "request streams")


class UnknownOutcome(Exception):
    """A server timed out on a loaded machine, so the two states may differ from now on."""


def comparable(message):
    """Keeps of each ID and term only that it is present, and sorts what etcd takes from maps."""
    if isinstance(message, list):
        return [comparable(item) for item in message]
    if not isinstance(message, dict):
        return message
    result = {name: name in ("cluster_id", "member_id", "raft_term") or comparable(value)
              for name, value in message.items()}
    if "grantedTTL" in result:
        result["TTL"] = result["grantedTTL"] - 1800 < result["TTL"] <= result["grantedTTL"]
    for name in result.keys() & {"keys", "leases"}:
        result[name].sort(key=repr)
    return result


def expect_equal(what, ours, theirs):
    assert ours == theirs, (f"seed {SEED}: {str(what)[:3000]}\n"
                            f"Ostraka: {str(ours)[:3000]}\netcd:    {str(theirs)[:3000]}")


def events_through(stream, revision):
    """Servers may group revisions into messages differently, but must not divide a revision."""
    events = []
    while not events or events[-1]["kv"]["mod_revision"] < revision:
        more = stream.events(1)
        assert not events or events[-1]["kv"]["mod_revision"] < more[0]["kv"]["mod_revision"], more
        events += more
    return events


class Comparison:
    def __init__(self, ours, theirs, version):
        self.gateways, self.version = (ours, theirs), version
        self.rng = random.Random(SEED)
        self.requests = Requests(self.rng)
        self.watches = []
        self.txn_revisions = set()
        self.seen = collections.Counter()

    def outcome(self, gateway, path, fields):
        try:
            return comparable(gateway.call(path, **fields))
        except EtcdError as error:
            if error.code == UNAVAILABLE or "deadline exceeded" in error.text:
                raise UnknownOutcome(f"{path}: {error}") from error
            is_old = gateway is self.gateways[1] and self.version < SINCE_HTTP_400_FOR_PRECONDITIONS
            status = 400 if is_old and error.status == 412 else error.status
            return {"error": error.text, "code": error.code, "status": status}

    def send(self, path, fields):
        ours, theirs = (self.outcome(gateway, path, fields) for gateway in self.gateways)
        if path == "maintenance/alarm" and self.version < SINCE_HEADER_IN_ALARM_RESPONSE:
            del ours["header"]
        if (path == "kv/txn" and self.version < SINCE_TXN_ERRORS_IN_ORDER and
                theirs.get("error") in PUT_ERRORS and "required revision" in ours.get("error", "")):
            ours = theirs
        expect_equal((path, fields), ours, theirs)
        self.seen[theirs.get("error", path)] += 1
        if theirs.get("header", {}).get("revision", 0) > self.requests.revision:
            self.requests.revision = theirs["header"]["revision"]
            if path == "kv/txn":
                self.txn_revisions.add(self.requests.revision)
        return theirs

    def next_message(self, watch):
        ours, theirs = (comparable(stream.next()) for stream in watch.streams)
        if "compact_revision" in theirs:  # etcd leaves the revision of this header at 0
            ours["header"].pop("revision", None)
        expect_equal(("watch", watch.request), ours, theirs)
        return theirs

    def open_watch(self, request):
        watch = Watch(request, [gateway.stream("watch", {"create_request": request})
                                for gateway in self.gateways])
        self.watches.append(watch)
        if self.next_message(watch).get("canceled"):
            self.seen["watch of an empty range"] += 1
            self.close_watch(watch)
        elif 0 < request.get("start_revision", 0) < self.requests.compacted:
            assert self.next_message(watch)["compact_revision"] == self.requests.compacted
            self.seen["watch of a compacted revision"] += 1
            self.close_watch(watch)

    def close_watch(self, watch):
        self.watches.remove(watch)
        for stream in watch.streams:
            stream.close()

    def compare_events(self, watch):
        """Causes one more event in the watch's range, and compares all events up to it."""
        key = {"key": watch.request["key"]}
        self.send("kv/put", key)
        while self.requests.revision < watch.request.get("start_revision", 0):
            self.send("kv/put", key)
        if "NOPUT" in watch.request.get("filters", []):
            self.send("kv/deleterange", key)
        ours, theirs = ([event for event in events_through(stream, self.requests.revision)
                         if not self.may_be_lost(event)] for stream in watch.streams)
        for index, pair in enumerate(zip(ours, theirs)):
            if self.follows_put_in_same_txn(pair[0]):
                for event in pair:
                    event.pop("prev_kv", None)
            expect_equal((f"event {index} of the watch", watch.request), *pair)
        expect_equal(("number of events", watch.request), len(ours), len(theirs))
        self.seen["events"] += len(theirs)

    def follows_put_in_same_txn(self, event):
        """A transaction may put a key and then delete an open range. Ostraka takes the delete's
        prev_kv from that put, and etcd takes it from the revision before."""
        revision = event["kv"]["mod_revision"]
        return ("type" in event and revision in self.txn_revisions and
                event.get("prev_kv", {}).get("mod_revision") == revision)

    def may_be_lost(self, event):
        return (self.version < SINCE_DELETES_AT_COMPACTED_REVISION and "type" in event and
                event["kv"]["mod_revision"] == self.requests.compacted)

    def compact(self):
        """A compaction may cancel a watch that lags, and take prev_kv from events that are not yet
        sent. So it stays below the events that the open watches have not yet received."""
        received = self.requests.revision
        for watch in list(self.watches):
            self.compare_events(watch)
            if self.rng.random() < 0.7:
                self.close_watch(watch)
        revision = self.rng.choice([received, self.rng.randint(self.requests.compacted, received)])
        if "error" not in self.send("kv/compaction", {"revision": max(revision, 1),
                                                      "physical": True}):
            self.requests.compacted = max(revision, 1)

    def run(self):
        self.send("kv/range", ALL_KEYS)
        for _ in range(ROUNDS):
            for _ in range(REQUESTS_PER_ROUND):
                if self.rng.random() < 0.05:
                    self.open_watch(self.requests.watch())
                else:
                    self.send(*self.requests.any_request())
            self.compact()
            for start in (self.requests.compacted - 1, self.requests.compacted):
                self.open_watch({**ALL_KEYS, "start_revision": start, "prev_kv": True})
        for watch in list(self.watches):
            self.compare_events(watch)
            self.close_watch(watch)
        for request in requests_at_limits():
            self.send(*request)


def compare():
    with EtcdCluster(1) as cluster, RealEtcd() as etcd:
        cluster.start_all()
        with cluster.gateway() as ours, etcd.gateway() as theirs:
            comparison = Comparison(ours, theirs, etcd.version)
            comparison.run()
    print(f"seed {SEED}, etcd {'.'.join(map(str, etcd.version))}")
    for what, count in sorted(comparison.seen.items()):
        print(f"{count:6} {what}")
    for what in ("events", "kv/txn", "kv/compaction", "watch of a compacted revision"):
        assert comparison.seen[what], f"the run has no {what}"


def main():
    for _ in range(ATTEMPTS - 1):
        with contextlib.suppress(UnknownOutcome):
            return compare()
    return compare()


if __name__ == "__main__":
    sys.exit(main())
