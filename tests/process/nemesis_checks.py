"""What must hold when the faults of a nemesis run have ended."""

import collections
import contextlib
import re

from harness import RedisError
from keyspace_kinds import HOME, LETTERS, connect
from nemesis_cluster import GONE, LEAVING, MEMBER, REMOVED, Violation, eventually
from nemesis_store import store_warnings
from program import run

TABLES_PER_SHARD_MAX = 6  # one in each run


class Checks:
    """`patience` is how many seconds the cluster gets for each step of its repair."""

    def __init__(self, cluster, clients, patience):
        self.cluster, self.clients, self.patience = cluster, clients, patience

    def wait(self, objection, what):
        def checked():
            self.cluster.check_nodes()
            return objection()
        eventually(checked, self.patience, what)

    def listed(self, what):
        """A list of the admin API that cannot be empty; asks again while no node answers."""
        found = []

        def is_missing():
            found.extend(self.cluster.listed(what))
            return not found
        self.wait(is_missing, f"the {what} are listed")
        return found

    def insist(self, *words):
        """Repeats an admin command until it succeeds, and returns its output. A leaving member may
        have exited already."""
        output = None

        def refusal():
            nonlocal output
            code, output = self.cluster.admin(self.cluster.in_state(MEMBER)[0], *words)
            return code != 0 and f"exit code {code}: {output}"
        self.wait(refusal, " ".join(map(str, words)))
        return output

    def settle(self):
        """Every accepted operation has finished or failed, and every shard is repaired."""
        self.wait(self.reconcile_members, "the members are the nodes that run")
        self.wait(self.unfinished_drain, "every drain has finished")
        for node in self.cluster.members():
            if node.draining:
                self.insist("node", "undrain", node.name)
                node.draining = False
        self.wait(self.trouble, "every operation has ended and every shard is healthy")
        self.cluster.note("the cluster has settled")

    def reconcile_members(self):
        """Learns the outcome of removals, and removes members that are stopped for good."""
        names = {member["name"] for member in self.cluster.listed("members")}
        if not names:
            return "no node lists the members"
        for node in self.cluster.in_state(LEAVING):
            node.state = MEMBER if node.name in names else REMOVED
        if missing := [n.name for n in self.cluster.in_state(MEMBER) if n.name not in names]:
            return f"{missing} were not removed, and are no members"
        for node in self.cluster.in_state(GONE):
            if node.name in names:
                words = (self.cluster.members()[0], "member", "remove", node.name)
                code, output = self.cluster.admin(*words)
                if code != 0 and "--force" in output:
                    code, output = self.cluster.admin(*words, "--force")
                return f"member remove {node.name}: {output}"
        return None

    def all_keyspaces(self):
        """Includes former shards, which need repair and placement like any others."""
        view = self.cluster.view("keyspaces") or {}
        return view.get("keyspaces", []) + view.get("hidden_keyspaces", [])

    def unfinished_drain(self):
        nodes, keyspaces = self.cluster.listed("nodes"), self.all_keyspaces()
        if not nodes or not keyspaces:
            return "no node lists the nodes and keyspaces"
        if sum(not node["draining"] for node in nodes) < max(k["replicas"] for k in keyspaces):
            return None  # some replicas have nowhere to go
        return [f"{node['name']} has {node['copies']} replicas" for node in nodes
                if node["draining"] and node["copies"]]

    def trouble(self):
        members = self.cluster.members()
        status = members[0].status()
        if not status or not all(node["reachable"] and node["disk"] == "ok"
                                 for node in status["nodes"]):
            return f"status: {status}"
        shards, keyspaces = self.cluster.listed("shards"), self.all_keyspaces()
        if not shards or not keyspaces:
            return "no node lists the shards and keyspaces"
        found = [f"shard {shard['id']} is {shard['doing']}" for shard in shards if shard["doing"]]
        for keyspace in keyspaces:
            view = self.cluster.view("keyspace/show", {"name": keyspace["name"]})
            if view is None or "move" in view:
                found.append(f"{keyspace['name']}: {view and view['move']}")
                continue
            lacks_nodes = keyspace["replicas"] > len(members)
            for shard in view.get("shards", []):
                found += [f"shard {shard['id']}: {text}" for text in shard["troubles"]
                          if not (lacks_nodes and re.fullmatch(r"[34] of 5 replicas", text))]
        return found

    def through(self, node, keyspace, action, what):
        """Repeats action(client) until it neither raises an error nor returns a problem."""
        def objection():
            try:
                with connect(node, keyspace.database) as client:
                    return action(client)
            except (OSError, RedisError) as error:
                return repr(error)
        self.wait(objection, f"{keyspace.name} {what} through {node.name}")

    def check_ledger(self, node, ledger, before=None):
        def compare(client):
            if not ledger.keyspace.linearizable:
                # Waits for hinted handoff, and brings every owner up to date.
                client.call("OSTRAKA.CONSISTENCY", "all")
                return ledger.compare(client, before)
            if wrong := ledger.compare(client, before):
                raise Violation(f"{ledger.keyspace.name} through {node.name}: {wrong}")
            return None
        self.through(node, ledger.keyspace, compare, "has every acknowledged write")

    def check_writable(self, node, keyspace):
        def write(client):
            keys = [f"{letter}:probe:{i}" for letter in LETTERS for i in range(2)]
            replies = client.pipeline([("SET", key, "x") for key in keys])
            return [f"SET {key}: {reply}" for key, reply in zip(keys, replies) if reply != "OK"][:1]
        self.through(node, keyspace, write, "is writable")

    def write_to_removed_nodes(self):
        """A removed node should refuse these writes. What it acknowledges must not be lost."""
        for node in self.cluster.in_state(REMOVED):
            for keyspace, ledger in self.clients.ledgers.items():
                if not keyspace.linearizable:
                    with contextlib.suppress(OSError, RedisError), \
                            connect(node, keyspace.database) as client:
                        ledger.write(client, node)
            self.cluster.kill(node)
            self.cluster.retire(node)

    def check_data(self, rng):
        self.write_to_removed_nodes()
        members = self.cluster.members()
        for keyspace, ledger in self.clients.ledgers.items():
            for node in members:
                self.check_writable(node, keyspace)
            self.check_ledger(rng.choice(members), ledger)
            self.through(rng.choice(members), keyspace,
                         lambda client, k=keyspace: self.clients.read_histories(client, k),
                         "is readable")
        self.through(members[0], HOME, self.check_no_stray_key, "is readable")
        self.cluster.note("every key is readable and writable")

    def check_replicas(self):
        """The replicas of each shard are equal. One that differed is rebuilt by the cluster, but
        leaves its data in quarantine."""
        if "verify" not in run("shard", "--help").stdout:
            self.cluster.note("replicas are not compared: this release has no 'shard verify'")
            return
        self.insist("shard", "verify")
        for node in self.cluster.members():
            if kept := list(node.folder.glob("quarantine/*")):
                raise Violation(f"a replica of {node.name} differed from the others: {kept}")

    def check_tables(self):
        """Unused tables are deleted. The checks of the data have read those that are in use."""
        store = self.cluster.store
        self.wait(lambda: not store.tables(), "the store has tables")

        def excess():
            # A merged shard keeps the tables of its parts, and the standby has shards of its own.
            tables = store.tables()
            writers = {(table.parent, table.name.split("-")[0]) for table in tables}
            return (len(tables) > TABLES_PER_SHARD_MAX * max(len(writers), shards)
                    and f"{len(tables)} tables of {len(writers)} shards")

        shards = max(
            collections.Counter(shard["keyspace"] for shard in self.listed("shards")).values())
        self.wait(excess, "unused tables are deleted")
        self.wait(lambda: store_warnings(self.cluster.members()[0]), "all tables are readable")

    def check_no_stray_key(self, client):
        for key, replies in self.clients.forbidden.items():
            if client.call("EXISTS", key):
                raise Violation(f"a write behind a failed SELECT went to database 0: {replies}")
