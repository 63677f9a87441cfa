"""Helpers for the `ostraka backup` tests: running the tool, and clusters that support backups."""

import contextlib
import time

from harness import Cluster, RedisError, wait_until
from program import begin, tool


def at(node):
    return "--endpoint", f"127.0.0.1:{node.redis}"


def create(folder, node, *flags):
    return begin("backup", "create", folder, *at(node), *(flags or ("--rate-mb", 0)))


def restore(folder, node, *flags):
    return begin("backup", "restore", folder, *at(node), "--http", f"127.0.0.1:{node.http}", *flags)


def ask(node, database, *commands):
    """Returns the replies. Retries while the node does not know the database or has no leader."""
    def replies():
        with node.client() as client:
            if isinstance(client.pipeline([("SELECT", database)])[0], RedisError):
                return None
            got = client.pipeline(commands)
        errors = [each for each in got if isinstance(each, RedisError)]
        assert not any(str(each).startswith(("ERR", "WRONG")) for each in errors), errors
        return not errors and [got]
    return wait_until(replies, f"database {database} answers")[0]


def create_keyspace(cluster, name, database, *flags):
    """Returns when every node serves the keyspace. A creation is refused until the cluster version
    has risen, and its outcome is unknown during an election, so it is repeated."""
    node = cluster.nodes[0]

    def exists():
        if any(each["name"] == name for each in node.listed("keyspaces")):
            return True
        done = tool(node, "keyspace", "create", name, "--db", database, *flags)
        print(done.stderr, end="", flush=True)
        return done.returncode == 0
    wait_until(exists, f"{name} is created")
    for each in cluster.nodes:
        ask(each, database, ("EXISTS", "k"))


def enable_changes(node, name):
    """Returns when every shard records its changes, which may be after the request has returned."""
    wait_until(lambda: node.admin("keyspace/alter", {"name": name, "changes_ms": 3_600_000})
               .get("changes_in_force"), f"{name} records its changes")


@contextlib.contextmanager
def running(count, flags=()):
    with Cluster(count, flags=flags) as cluster:
        cluster.start_all()
        wait_for_backups(cluster)
        yield cluster


def wait_for_backups(cluster):
    def knows(node):
        with node.client() as client:
            return client.pipeline([("OSTRAKA.BACKUP", "HISTORY")]) == [0]
    wait_until(lambda: all(map(knows, cluster.nodes)), "the cluster version has backups")


def moment_after_writes():
    """A millisecond that is later than all earlier writes, and earlier than all later ones."""
    at_ms = time.time_ns() // 1_000_000 + 2
    wait_until(lambda: time.time_ns() // 1_000_000 > at_ms + 1, "the clock advances")
    return at_ms


def empty(node, *databases):
    for database in databases:
        ask(node, database, ("FLUSHDB",))
