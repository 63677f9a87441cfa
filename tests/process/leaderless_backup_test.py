"""`ostraka backup` of a leaderless keyspace: a backup includes writes that only one replica had,
reports a missing member, and restores into a single node and over tombstones."""

import json
import sys
import tempfile

from backups import ask, at, create, restore, running
from harness import wait_until
from leaderless_test import DATABASE, carts
from program import FAILED, USAGE, begin, end, order, run
from relay import Relay

FAR = 4_000_000_000_000  # an expiry time
PADDING = {f"pad{i}".encode(): ([bytes([i % 256]) * 300], -1) for i in range(2000)}
BEFORE = {**PADDING, b"\x00\r\n": ([b""], -1), b"visits": ([b"10"], -1), b"gone": ([b"x"], -1)}
AFTER = {**PADDING, b"\x00\r\n": ([b""], -1), b"visits": ([b"13"], -1), b"only": ([b"here"], -1),
         b"cart": ([b"eggs", b"milk"], FAR)}


def make_keyspace(node, *flags):
    order(node, "keyspace", "create", "carts", "--db", DATABASE, *flags)


def write(node, level, *commands):
    with carts(node, level) as client:
        wait_until(lambda: client.pipeline([("EXISTS", "x")]) == [0], f"{level} answer")
        replies = client.pipeline(commands)
    assert not any(isinstance(reply, Exception) for reply in replies), replies


def contents(node):
    """Each key's values, newest first, and its expiry time."""
    keys = ask(node, DATABASE, ("KEYS", "*"))[0]
    values = ask(node, DATABASE, *(("OSTRAKA.GET", key) for key in keys))
    deadlines = ask(node, DATABASE, *(("PEXPIRETIME", key) for key in keys))
    return {key: (read[1:], deadline) for key, read, deadline in zip(keys, values, deadlines)}


def points(folder):
    return json.loads(end(begin("backup", "list", folder, "--json")))["points"]


def make_points(cluster, folder):
    """Backup 1: all replicas agree. 2: without the only node that has the last writes. 3: with it.
    """
    first, second, third = cluster.nodes
    write(first, "all", *(("SET", key, values[0]) for key, (values, _) in BEFORE.items()))
    end(create(folder, first))
    first.kill()
    second.kill()
    write(third, "one", ("SET", "only", "here"), ("SET", "cart", "milk"), ("INCR", "visits"),
          ("DEL", "gone"))
    third.kill()
    first.start()
    second.start()
    write(first, "quorum", ("SET", "cart", "eggs", "PXAT", FAR), ("INCRBY", "visits", 2))
    end(create(folder, second, "--skip-absent"), 0, "was read without", third.name)

    def is_refused():
        done = run("backup", "create", folder, *at(first), "--patience", 0)
        assert done.returncode != 0, done.stdout
        return done.returncode == FAILED and f"away: {third.name}. " in done.stderr
    wait_until(is_refused, "the member that is away is named")
    third.start()
    end(create(folder, second), 0, "resuming point 3", "incremental since point 2")
    full, without, whole = points(folder)
    assert third.name in without["parts"][-1]["absent"] and not whole["parts"][-1]["absent"]
    assert whole["bytes"] * 10 < full["bytes"], (whole, full)
    end(begin("backup", "verify", folder), 0, "point 3 is intact")
    end(restore(folder, first, "--at", whole["time_ms"], "--keyspace", "carts"), USAGE,
        "leaderless keyspaces do not support")


def check_beside_tombstones(cluster, folder):
    first = cluster.nodes[0]
    end(restore(folder, first, "--keyspace", "carts"), FAILED, f"database {DATABASE} has keys")
    write(first, "all", ("DEL", *BEFORE, *AFTER))
    with Relay(first, ("OSTRAKA.CONSISTENCY", "all"), lambda send: send()) as relay:
        end(restore(folder, relay, "--keyspace", "carts"))
    assert contents(cluster.nodes[2]) == AFTER
    order(first, "keyspace", "drop", "carts", "--yes")
    end(restore(folder, first, "--keyspace", "carts", "--point", 1))
    assert order(first, "keyspace", "show", "carts").count(" owner ") == 3
    assert contents(first) == BEFORE


def check_one_node(node, folder):
    said = end(restore(folder, node), USAGE, "requires 2 replicas")
    end(begin(*said.splitlines()[-1].split()[1:]))
    end(restore(folder, node), 0, f"{len(AFTER)} keys")
    assert contents(node) == AFTER
    assert ask(node, DATABASE, ("INCR", "visits")) == [14]
    order(node, "keyspace", "drop", "carts", "--yes")
    make_keyspace(node)
    end(restore(folder, node), 0, "the value that GET returned: 1")
    assert ask(node, DATABASE, ("GET", "cart"), ("PEXPIRETIME", "cart")) == [b"eggs", FAR]
    ask(node, DATABASE, ("FLUSHDB",))
    end(restore(folder, node, "--point", 2), 0, "was read without")
    assert ask(node, DATABASE, ("MGET", "only", "gone", "visits")) == [[None, b"x", b"12"]]


def main():
    with tempfile.TemporaryDirectory() as folder:
        with running(3) as cluster:
            make_keyspace(cluster.nodes[0], "--replication", "leaderless")
            make_points(cluster, folder)
            check_beside_tombstones(cluster, folder)
        with running(1) as cluster:
            check_one_node(cluster.nodes[0], folder)


if __name__ == "__main__":
    sys.exit(main())
