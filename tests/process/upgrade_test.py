"""A rolling upgrade from a release to the current program under load. A leader is killed at each
step, and one node is downgraded midway. Once the cluster version is raised, the released program is
rejected and reports why, and the new features work.

OSTRAKA_RELEASED names the released programs, separated by ':'. If a release has keyspaces, clients
write to a keyspace of every kind meanwhile.
"""

import contextlib
import itertools
import os
import random
import subprocess
import sys
import threading

from harness import Cluster, RedisError, binary, skip, wait_until
from keyspace_kinds import KEYSPACES, Ledger, connect
from program import run
from workload import Load, seeded

FIRST_VERSION_WITH_ALL_KINDS = 3
FIRST_VERSION_WITH_SITES = 5
SHARED_DATABASE = 40


def released_programs():
    text = os.environ.get("OSTRAKA_RELEASED", "")
    if not all(os.access(path, os.X_OK) for path in text.split(":")):
        skip(f"OSTRAKA_RELEASED='{text}' names no programs: scripts/test --full builds them")
    return text.split(":")


class KeyspaceWriters:
    """Creates the keyspaces with the cluster's program, and writes to each from a thread."""

    def __init__(self, cluster, rng, keyspaces):
        self.cluster = cluster
        self.ledgers = [Ledger(keyspace) for keyspace in keyspaces]
        self.ending = threading.Event()
        for name, database, flags, _ in keyspaces:
            subprocess.run([cluster.program, "keyspace", "create", name, "--db", str(database),
                            *map(str, flags), "--endpoint", f"127.0.0.1:{cluster.nodes[0].http}"],
                           check=True)
        self.threads = [threading.Thread(target=self.write, daemon=True,
                                         args=(ledger, random.Random(rng.random())))
                        for ledger in self.ledgers]
        for thread in self.threads:
            thread.start()

    def write(self, ledger, rng):
        while not self.ending.wait(0.05):
            node = rng.choice(self.cluster.nodes[:3])
            with contextlib.suppress(OSError, RedisError), \
                    connect(node, ledger.keyspace.database) as client:
                ledger.write(client, node)
                ledger.increment(client)

    def wait_for_progress(self):
        for ledger in self.ledgers:
            before = len(ledger.acknowledged)
            wait_until(lambda: len(ledger.acknowledged) > before,
                       f"{ledger.keyspace.name} takes writes")

    def judge(self):
        self.wait_for_progress()
        self.ending.set()
        for thread in self.threads:
            thread.join()
        for ledger in self.ledgers:
            def is_read():
                with contextlib.suppress(RedisError), \
                        connect(self.cluster.nodes[0], ledger.keyspace.database) as client:
                    if not ledger.keyspace.linearizable:
                        client.call("OSTRAKA.CONSISTENCY", "all")
                    wrong = ledger.compare(client)
                    # A leaderless keyspace may still have hints to hand off.
                    assert not wrong or not ledger.keyspace.linearizable, wrong
                    return not wrong
            wait_until(is_read, f"{ledger.keyspace.name} has every acknowledged write")
            print(f"  {ledger.keyspace.name}: {len(ledger.acknowledged)} keys", flush=True)


def replace(cluster, load, node, program):
    """Restarts the node with another program, then kills and restarts the leader."""
    assert node.stop() == 0, node.last_line()
    node.program = program
    node.start()
    load.wait_for_progress()
    leader = cluster.wait_for_leader()
    leader.kill()
    load.wait_for_progress()
    leader.start()
    cluster.wait_for_leader()
    load.wait_for_progress()


def version(cluster):
    status = cluster.nodes[0].status()
    return status.get("cluster_version", 1) if status else None


def upgrade(cluster, load, writers, rng, programs):
    old, new = programs
    before = version(cluster)
    first, second, third = rng.sample(cluster.nodes, len(cluster.nodes))
    # One node is downgraded after two are upgraded, and another after all are.
    for node, program in ((first, new), (second, new), (first, old), (first, new), (third, new),
                          (second, old), (second, new)):
        replace(cluster, load, node, program)
        writers.wait_for_progress()
        assert version(cluster) == before, "the way back is open"


def end_the_way_back(cluster, load):
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
        node.flags += ["--raise-version-after", "0"]
        node.start()
        load.wait_for_progress()

    def is_raised():
        nodes = (cluster.nodes[0].status() or {}).get("nodes")
        return bool(nodes) and all(node["reachable"] and node["cluster_version"] ==
                                   node["cluster_version_known"] for node in nodes)
    wait_until(is_raised, "the cluster version is raised")


def admin(node, *words):
    return run(*words, "--endpoint", f"127.0.0.1:{node.http}")


def check_new_features_wait(cluster):
    """A downgraded node could not read what they store."""
    for words in (("cluster", "set", "--lease", "500ms"), ("site", "add", "other", "127.0.0.1:1"),
                  ("user", "set", "app", "on")):
        done = admin(cluster.wait_for_leader(), *words)
        assert done.returncode != 0 and "version" in done.stderr, done


def use_replicated_users(cluster):
    rules = ("on", ">pw", "~*", "+acl|whoami", "db=0")
    leader = cluster.wait_for_leader()
    wait_until(lambda: admin(leader, "user", "set", "app", *rules).returncode == 0, "a user is set")
    for node in cluster.nodes:
        def logs_in():
            with contextlib.suppress(OSError, RedisError), node.client() as client:
                client.call("AUTH", "app", "pw")
                return client.call("ACL", "WHOAMI") == b"app"
        wait_until(logs_in, f"the user logs in at {node.name}")


def use_new_features(cluster, load):
    use_replicated_users(cluster)
    node = cluster.wait_for_leader()
    wait_until(lambda: admin(node, "cluster", "set", "--lease", "500ms").returncode == 0,
               "the lease is changed")
    with Cluster(1) as other:
        other.start_all()
        sites = {"upgraded": node, "new": other.nodes[0]}
        for (_, local), (name, remote) in itertools.permutations(sites.items()):
            for words in (("site", "add", name, f"127.0.0.1:{remote.redis}"),
                          ("keyspace", "create", "shared", "--db", SHARED_DATABASE,
                           "--replication", "multi-leader", "--sites", ",".join(sites))):
                wait_until(lambda: admin(local, *words).returncode == 0, f"{words} is accepted")

        def increment_once():
            counts = []
            for name, local in sites.items():
                with contextlib.suppress(OSError, RedisError), \
                        connect(local, SHARED_DATABASE) as client:
                    client.call("OSTRAKA.ONCE", f"request:{name}", 600, "INCR", "count")
                    counts.append(client.call("GET", "count"))
            return counts == [b"2", b"2"]
        wait_until(increment_once, "both sites have each increment once")
    load.wait_for_progress()


def check_refusal(cluster, load, old, new):
    """The released program cannot come back, neither with the data nor as a new node."""
    node = cluster.nodes[0]
    assert node.stop() == 0, node.last_line()
    flags, node.program, node.flags = node.flags, old, node.flags[:2]
    node.start(wait=False)
    wait_until(node.has_ended, "the released program gives up")
    print(f"  {node.last_line()}", flush=True)
    assert "a format that this version does not know" in node.last_line(), node.last_line()
    node.program, node.flags = new, flags
    node.start()
    stranger = cluster.add_node("n9")
    stranger.program = old
    stranger.flags = ["--peer", f"127.0.0.1:{stranger.peer}", "--join", f"127.0.0.1:{node.peer}"]
    stranger.start(wait=False)
    wait_until(stranger.has_ended, "the released program is not admitted")
    print(f"  {stranger.last_line()}", flush=True)
    assert "the cluster is at version" in stranger.last_line(), stranger.last_line()
    assert b"the cluster is at version" in node.output(node.log_start)
    cluster.nodes.remove(stranger)
    load.wait_for_progress()


def check_release(old, new, rng):
    print(old, flush=True)
    with Cluster(3, program=old) as cluster:
        cluster.start_all()
        with cluster.wait_for_leader().client() as client:
            client.call("SET", "first", "x")  # a new cluster has its version before its first write
        has_all = version(cluster) >= FIRST_VERSION_WITH_ALL_KINDS
        writers = KeyspaceWriters(cluster, rng, KEYSPACES[1:] if has_all else ())
        with Load(cluster, rng, elements=has_all) as load:
            load.wait_for_progress(200)
            upgrade(cluster, load, writers, rng, (old, new))
            if version(cluster) < FIRST_VERSION_WITH_SITES:
                check_new_features_wait(cluster)
            end_the_way_back(cluster, load)
            use_new_features(cluster, load)
            check_refusal(cluster, load, old, new)
        writers.judge()
        cluster.wait_until_whole()
        cluster.program = new  # provides the checker, which a release may lack
        load.judge()


def main():
    rng = seeded()
    for old in released_programs():
        check_release(old, binary(), rng)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
