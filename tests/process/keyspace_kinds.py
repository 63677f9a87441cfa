"""A keyspace of every kind, and a ledger of the write outcomes that clients saw."""

import collections
import threading
import time

from harness import RedisError

Keyspace = collections.namedtuple("Keyspace", "name database flags linearizable")

# Automatic splits and merges are off: with this little data the cluster would only merge.
BY_HAND = ("--split-ops", 0, "--split-bytes", 0)
HOME = Keyspace("0", 0, (), True)
RANGES = Keyspace("ranges", 16, ("--partition", "range", "--split-at", "g,n,t", *BY_HAND), True)
SLOTS = Keyspace("slots", 17, ("--shards", 3, *BY_HAND), True)
KEYSPACES = (
    HOME, RANGES, SLOTS,
    Keyspace("mirrored", 18, ("--replication", "primary-backup", "--mode", "availability",
                              "--replicas", 3, "--shards", 1), True),
    Keyspace("chained", 19, ("--replication", "chain", "--shards", 1), True),
    Keyspace("ring", 20, ("--replication", "leaderless"), False),
    Keyspace("loose", 21, ("--replication", "leaderless", "--read", 1, "--write", 1), False),
)
LETTERS = "abcdefghijklmnopqrstuvwxyz"
TIMEOUT = 8  # seconds; every command is answered within five


def connect(node, database):
    """A client that has selected the database. Raises OSError or RedisError."""
    client = node.client(TIMEOUT)
    try:
        client.call("SELECT", database)
    except (OSError, RedisError):
        client.close()
        raise
    return client


def attempt(client, *commands):
    """The outcome of the last command (ok, fail or info, as in workload.py), and its reply."""
    try:
        reply = client.pipeline(commands)[-1]
    except OSError as error:
        return "info", error
    if isinstance(reply, RedisError):
        return ("info" if reply.unknown else "fail"), reply
    return "ok", reply


class Ledger:
    """Tracks one keyspace's write-once keys and one counter. Thread-safe."""

    def __init__(self, keyspace):
        self.keyspace = keyspace
        self.lock = threading.Lock()
        self.written = 0
        self.acknowledged = {}  # key -> when, and through which node
        self.refused = {}       # key -> the error, which promised that nothing was done
        self.increments = collections.Counter()  # by outcome

    def write(self, client, node):
        with self.lock:
            self.written += 1
            key = f"{LETTERS[self.written * 7 % len(LETTERS)]}:once:{self.written}"
        outcome, reply = attempt(client, ("SET", key, key))
        with self.lock:
            if outcome == "ok":
                self.acknowledged[key] = time.monotonic(), node.name
            elif outcome == "fail":
                self.refused[key] = f"{reply} (at {node.name})"
        return outcome, reply

    def increment(self, client):
        outcome, reply = attempt(client, ("INCR", "counter"))
        with self.lock:
            self.increments[outcome] += 1
        return outcome, reply

    def compare(self, client, before=None):
        """What is wrong with the data, or None. Raises RedisError if a key cannot be read.

        With `before`, the data is a backup that began at that time."""
        expected = {key: key.encode() for key, (when, _) in self.acknowledged.items()
                    if before is None or when < before}
        expected |= dict.fromkeys(self.refused)
        found = read_all(client, list(expected))
        if wrong := [key for key in expected if found[key] != expected[key]]:
            key = wrong[0]
            story = (f"was refused with {self.refused[key]}" if key in self.refused else
                     f"was acknowledged by {self.acknowledged[key][1]}")
            return f"{len(wrong)} of {len(expected)} keys are wrong: {key} {story}: {found[key]}"
        count = int(client.call("GET", "counter") or 0)
        done, unknown = self.increments["ok"], self.increments["info"]
        if not (done if before is None else 0) <= count <= done + unknown:
            return f"the counter is {count} after {done} increments and {unknown} unknown ones"
        return None


def read_all(client, keys):
    found = {}
    for begin in range(0, len(keys), 100):
        part = keys[begin:begin + 100]
        for key, reply in zip(part, client.pipeline([("GET", key) for key in part])):
            if isinstance(reply, RedisError):
                raise RedisError(f"GET {key}: {reply}")
            found[key] = reply
    return found
