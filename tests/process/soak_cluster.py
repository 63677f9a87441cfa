"""The cluster of a soak run, its standby and its second site: on loopback and on the real disk,
with default settings except for retention periods and the sizes of caches."""

import pathlib
import time
import types

from harness import free_ports
from keyspace_kinds import KEYSPACES, Keyspace, attempt, connect
from nemesis_cluster import GONE, JOINING, NemesisCluster
from nemesis_sites import COUNTERS, DATABASE, SecondSite
from nemesis_standby import Standby
from nemesis_store import NAME as STORE_NAME, Store
from standbys import addresses, differences

RETENTION = "5m"  # of everything that has one, so that the warm-up reaches it
SCHEDULE = ("--backup-every", "1m", "--backup-keep", RETENTION, "--backup-continuous", RETENTION)
# A light load takes days to fill the default caches, and until then they grow as a leak does.
CACHES = ("--cache-mb", "4", "--block-cache-mb", "8", "--store-cache-mb", "8",
          "--store-memory-mb", "8")
COLD = Keyspace("cold", 22, ("--storage", "shared", "--store", STORE_NAME, "--shards", 2), True)
# Nobody compacts this one. The clients of nemesis_etcd.py have the keyspace `etcd` to themselves.
BULK_ETCD = "bulk"


class SoakStore(Store):
    add_command = property(lambda self: ("store", "add", STORE_NAME, self.url,
                                         "--keep-unused", RETENTION))


class SoakCluster(NemesisCluster):
    def __init__(self, seed):
        super().__init__(types.SimpleNamespace(CLIENT_HOST="127.0.0.1"), True, seed)
        self.keyspaces = (*KEYSPACES, COLD)
        self.store = SoakStore(self.folder)
        self.backups = pathlib.Path(self.folder, "backups")

    @property
    def steady(self):
        """The node that is never restarted, because a restart hides a leak."""
        return self.nodes[0]

    def new_node(self):
        node = self.add_node(f"n{len(self.nodes) + 1}")
        node.etcd, node.bulk_etcd = free_ports(2)
        node.flags = ["--etcd", f"{node.host}:{node.etcd},{BULK_ETCD}={node.host}:{node.bulk_etcd}",
                      "--backup-dir", str(self.backups), *SCHEDULE, *CACHES]
        node.state, node.killed, node.draining = JOINING, True, False
        return node

    def retire(self, node):
        if node.is_running():
            node.kill()
        node.state, node.killed = GONE, True

    def note(self, text):
        """Only into the journal, because two hours of commands would bury the progress."""
        with self.lock, open(f"{self.folder}/journal.log", "a", encoding="utf-8") as journal:
            print(time.strftime("%T"), text, file=journal)

    def say(self, text):
        self.note(text)
        print(time.strftime("%T"), text, flush=True)


def shrink_caches(node):
    at = node.flags.index("--cache-mb")
    node.flags[at:at + 2] = CACHES


class SoakStandby(Standby):
    def follow(self):
        """Returns the refusal, or None."""
        if refusal := super().follow():
            return refusal
        code, output = self.cluster.admin(self.node, "standby", "follow", "--retention", RETENTION,
                                          "--of", addresses(self.cluster), "--no-wait")
        return output if code else None

    def difference(self, member):
        return super().difference(member) or differences(member, self.node, [COLD.database])


class SoakSite(SecondSite):
    def insist(self, node, *words):
        retention = ("--site-retention", RETENTION) if words[0] == "keyspace" else ()
        super().insist(node, *words, *retention)

    def write(self, rng, client):
        """The set stays small, but each of its members is new and leaves a tombstone."""
        counter = rng.choice(COUNTERS)
        self.increments[counter][attempt(client, ("INCR", counter))[0]] += 1
        attempt(client, ("SADD", "members", next(self.serials)))
        outcome, members = attempt(client, ("SMEMBERS", "members"))
        if outcome == "ok" and len(members) > 50:
            attempt(client, ("SREM", "members", *members[50:]))

    def write_anywhere(self, rng):
        with connect(rng.choice((self.node, self.cluster.any_member(rng))), DATABASE) as client:
            self.write(rng, client)
