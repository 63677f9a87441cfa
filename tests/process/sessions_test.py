"""Users send each request to any node with the previous request's session token. They read from any
replica and from a leaderless keyspace at level one, while nodes are paused and killed and shards
split and merge. `ostraka check` must find the history sequentially consistent. Also tests how the
program reports a keyspace's replication."""

import functools
import itertools
import json
import pathlib
import random
import re
import subprocess
import sys
import threading

from harness import HANG_SECONDS, Cluster, RedisError, binary, wait_until
from shards_test import REFUSED, ostraka, shards
from workload import History, seeded

CUT = 17
RING = 23
KEYS = [(0, "a"), (0, "b"), (CUT, "a"), (CUT, "n"), (CUT, "z"), (RING, "a"), (RING, "b")]
LEVELS = ("sequential", "causal", "read-your-writes", "monotonic-reads", "monotonic-writes",
          "writes-follow-reads", "eventual")
USERS = 4


class Users:
    def __init__(self, cluster, rng):
        self.cluster = cluster
        self.history = History("register")
        self.values = itertools.count(1)
        self.at_copies = self.on_ring = 0
        self.faults = []
        self.ending = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(user, random.Random(rng.random())),
                                         daemon=True) for user in range(USERS)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.threads:
            thread.join(HANG_SECONDS)
        assert not self.faults, self.faults[:3]

    def run(self, user, rng):
        token = b""
        try:
            while not self.ending.wait(0.002):
                token = self.request(user, rng, token)
        except Exception as error:  # reported by the main thread
            self.faults.append(repr(error))

    def request(self, user, rng, token):
        database, key = rng.choice(KEYS)
        value = next(self.values) if rng.random() < 0.2 else None
        called = ("read" if value is None else "write", f"{database}/{key}")
        try:
            client = rng.choice(self.cluster.nodes).client(timeout=0.3)
        except OSError:
            return token
        with client:
            try:
                if client.pipeline([("SELECT", database), ("READONLY", "ANY"),
                                    ("OSTRAKA.SESSION", "SET", token)]) != ["OK"] * 3:
                    return token
            except OSError:
                return token
            self.history.add(user, "invoke", *called, value)
            try:
                reply, last, token = client.pipeline([
                    ("GET", key) if value is None else ("SET", key, value),
                    ("OSTRAKA.LAST",), ("OSTRAKA.SESSION", "GET")])
            except OSError:
                self.history.add(user, "info", *called, value)
                return b""
        if isinstance(reply, RedisError):
            self.history.add(user, "info" if str(reply).startswith("UNKNOWN") else "fail", *called,
                             value)
        else:
            self.history.add(user, "ok", *called, value or (reply and int(reply)))
            is_of_session = isinstance(last, list) and b"session" in last
            self.at_copies += is_of_session and database != RING
            self.on_ring += is_of_session and database == RING
        return token if isinstance(token, bytes) else b""

    def go_on(self):
        at_copies, on_ring = self.at_copies + 60, self.on_ring + 20
        wait_until(lambda: self.faults or (self.at_copies >= at_copies and self.on_ring >= on_ring),
                   "copies answer sessions")

    def read_final_values(self):
        """A write whose client timed out may still take effect between two of these reads, so they
        are repeated until all nodes agree. Only the last round counts as final."""
        for database, key in KEYS:
            reads = wait_until(functools.partial(self.agreeing_reads, database, key),
                               f"all nodes read the same value of {database}/{key}")
            for invocation in reads:
                invocation["final"] = True

    def agreeing_reads(self, database, key):
        """Reads the key through every node. Returns the invocations if the values are equal."""
        invocations, values = [], set()
        for process, node in enumerate(self.cluster.nodes, USERS):
            with node.client() as client:
                client.pipeline([("SELECT", database), ("READONLY", 0),
                                 ("OSTRAKA.CONSISTENCY", "all")])
                self.history.add(process, "invoke", "read", f"{database}/{key}", None)
                invocations.append(self.history.events[-1])
                reply = answered(client, "GET", key)
                self.history.add(process, "ok", "read", f"{database}/{key}", reply and int(reply))
                values.add(reply)
        return len(values) == 1 and invocations


def answered(client, *command):
    """The first reply that is not an error. On a busy machine a replica may appear to be down."""
    def attempt():
        replies = client.pipeline([command])
        return not isinstance(replies[0], RedisError) and replies

    return wait_until(attempt, "all copies answer")[0]


def judged(events, folder, level, code, *flags):
    path = pathlib.Path(folder) / "history.jsonl"
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    done = subprocess.run([binary(), "check", "--level", level, *flags, path],
                          capture_output=True, text=True, timeout=100, check=False)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def check_a_read_that_goes_back_is_shown(events, folder):
    more = History("register")
    for function, value in (("write", -1), ("read", None)):
        more.add(0, "invoke", function, "other", value)
        more.add(0, "ok", function, "other", value)
    text = judged(events + more.events, folder, "causal", 1)
    assert "initial-read" in text and "process 0 wrote other = -1" in text, text
    verdict = json.loads(judged(events + more.events, folder, "read-your-writes", 1, "--json"))
    assert verdict["lines"] == [len(events) + 1, len(events) + 3], verdict
    assert "line 5: each write needs" in judged(more.events * 2, folder, "causal", 2)


def check_the_choice(node):
    ostraka(node, "keyspace", "create", "plain", "--db", "18", "--replication", "consensus")
    assert "consensus" in ostraka(node, "keyspace", "list")
    shown = ostraka(node, "keyspace", "show", "plain")
    assert "plain: slots" in shown and "2 of 3 replicas have it on disk" in shown, shown
    for words, reason in (
            (("create", "a", "--db", "19", "--mode", "performance"), "primary-backup"),
            (("create", "a", "--db", "19", "--replication", "leaderless", "--read", "4"), "only 3"),
            (("alter", "plain", "--replication", "leaderless"), "cannot change"),
            (("alter", "3", "--partition", "slots", "--replication", "primary-backup",
              "--mode", "performance"), "performance mode")):
        assert reason in ostraka(node, "keyspace", *words, code=REFUSED), words


def check_what_a_ring_shows(node):
    def shown_with_all_clocks():
        shown = ostraka(node, "keyspace", "show", "ring")
        return "no recent clock measurement" not in shown and shown

    shown = wait_until(shown_with_all_clocks, "all clocks are read")
    assert "Its reads wait for 2 and its writes for 2 of 3 replicas" in shown, shown
    assert re.search(r"^loss window: [1-9]\d* ms; ", shown, re.M), shown
    metrics = dict(re.findall(r'^ostraka_leaderless_(\w+)\{keyspace="ring"\} (\S+)$',
                              node.get("/metrics")[1], re.M))
    assert float(metrics["loss_window_seconds"]) > 0, metrics
    assert {"unmeasured_clocks", "unrepaired_seconds"} <= metrics.keys(), metrics


def check_linearizable_reads_have_no_age(cluster):
    done = subprocess.run(
        [binary(), "bench", "--redis", ",".join(f"127.0.0.1:{n.redis}" for n in cluster.nodes),
         "--age", "--read-ratio", "0.5", "--keys", "4", "--clients", "6", "--duration", "1",
         "--warmup", "0", "--db", "1", "--json"], capture_output=True, text=True, timeout=60,
        check=False)
    report = json.loads(done.stdout)
    assert report["age"]["histogram"][0] == {"up_to_ms": 0, "reads": report["reads"]}, report


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        first, second, third = cluster.nodes
        cluster.wait_for_leader()
        check_the_choice(first)
        check_linearizable_reads_have_no_age(cluster)
        ostraka(first, "keyspace", "create", "cut", "--db", str(CUT), "--partition", "range",
                "--split-at", "m")
        ostraka(first, "keyspace", "create", "ring", "--db", str(RING), "--replication",
                "leaderless", "--read", "1", "--write", "1", "--conflict", "last-writer-wins")
        with Users(cluster, seeded()) as users:
            users.go_on()
            left, right = (str(row["id"]) for row in shards(first, "cut"))
            ostraka(first, "shard", "split", right, "--at", "t")
            users.go_on()
            ostraka(first, "shard", "merge", left)
            users.go_on()
            third.pause()
            users.go_on()
            third.resume()
            users.go_on()
            second.kill()
            users.go_on()
            second.start()
            users.go_on()
        cluster.wait_until_whole()
        check_what_a_ring_shows(first)
        users.read_final_values()
        for level in LEVELS:
            print(" ", judged(users.history.events, cluster.folder, level, 0).strip(), flush=True)
        check_a_read_that_goes_back_is_shown(users.history.events, cluster.folder)


if __name__ == "__main__":
    sys.exit(main())
