"""Permanent losses of nodes, and the operator's recovery from them.

They strike a settled cluster without clients. Then every replica has every write, so nothing may be
lost; in the middle of other faults the loss of acknowledged writes would be allowed. Only `attach`
may lose the newest writes.
"""

import json
import shutil
import time

from keyspace_kinds import HOME, RANGES, SLOTS
from nemesis_cluster import Violation
from nemesis_log_replicas import PLAIN, TWO_LAYERS

DISASTERS = ("lose", "wipe", "recover", "attach", "rebuild")


class Disasters:
    def __init__(self, cluster, operator, checks):
        self.cluster, self.operator, self.checks = cluster, operator, checks
        self.ledgers = checks.clients.ledgers

    def grow_to(self, count):
        while len(self.cluster.members()) < count:
            if not self.cluster.join(self.cluster.members()[0]):
                raise Violation("a node cannot join although there is no fault")

    def prepare(self, rng, replicas):
        for keyspace in (RANGES, SLOTS):
            self.checks.insist("keyspace", "alter", keyspace.name, "--replicas", replicas)
        self.checks.settle()
        self.checks.check_data(rng)
        self.checks.settle()

    def destroy(self, nodes):
        self.cluster.note(f"lost for good: {' '.join(node.name for node in nodes)}")
        for node in nodes:
            self.cluster.kill(node)
        for node in nodes:
            self.cluster.retire(node)

    def recover_shards(self):
        self.cluster.admin(self.cluster.members()[0], "shard", "recover", "--yes", "--force")

    def lose(self, rng):
        """One or two nodes are lost, perhaps while they receive a replica, and are replaced."""
        count = rng.choice([1, 2])
        self.grow_to(3 + count)
        if count == 2 and TWO_LAYERS in self.cluster.keyspaces:
            # Without its full replica and one log, only the checkpoint would be left.
            self.checks.insist("keyspace", "alter", TWO_LAYERS.name, *PLAIN)
        self.prepare(rng, rng.choice([3, 5]) if count == 2 else 3)
        victims = self.minority(rng, count)
        target = victims[0].name
        shards = [shard for shard in self.checks.listed("shards") if target not in shard["copies"]]
        if shards and rng.random() < 0.7:
            shard = rng.choice(shards)
            self.operator.order(rng, "shard", "move", shard["id"], "--from", shard["copies"][0],
                                "--to", target, "--no-wait")
            time.sleep(rng.uniform(0, 1))
        self.destroy(victims)
        self.checks.wait(self.shards_without_leader, "every shard has a leader")
        self.checks.wait(self.checks.reconcile_members, "the lost nodes are removed")
        # A leader that had lost its majority may not have noticed that at the first look.
        self.checks.wait(self.shards_without_leader, "every shard has a leader")
        self.grow_to(3 + count)
        self.checks.settle()
        self.checks.check_data(rng)

    def wipe(self, rng):
        """A node loses its disk and replaces itself with --discover. It and another node crash
        while it does. No operator is involved."""
        self.grow_to(3)
        # After a removal there may be two voters for a while, and neither may lose its disk.
        self.checks.wait(self.missing_voters, "the cluster has three voters")
        self.prepare(rng, 3)
        members = self.cluster.members()
        victim, other = rng.sample(members, 2)
        old_id = self.id_of(victim)
        self.cluster.note(f"{victim.name} loses its disk")
        self.cluster.kill(victim)
        for entry in victim.folder.iterdir():
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
        seeds = ",".join(f"{node.name}={node.host}:{node.peer}" for node in members)
        victim.flags[-2:] = ["--discover", seeds]  # in place of --cluster or --join
        self.cluster.launch(victim)
        for node, pause in ((other, rng.uniform(0, 3)), (victim, rng.uniform(28, 36))):
            time.sleep(pause)
            self.cluster.kill(node)
            self.cluster.launch(node)
        self.checks.wait(lambda: victim.get("/ready", 2)[0] != 200
                         and (victim.last_line() or "no output"), f"{victim.name} replaces itself")
        self.checks.wait(lambda: self.id_of(victim) == old_id and f"it is still node {old_id}",
                         f"{victim.name} is a new member")
        self.checks.wait(self.missing_voters, "the cluster has three voters again")
        self.checks.settle()
        self.checks.check_data(rng)

    def id_of(self, node):
        return next(each["id"] for each in self.checks.listed("members")
                    if each["name"] == node.name)

    def missing_voters(self):
        members = self.checks.listed("members")
        return sum(member["role"] == "voter" for member in members) < 3 and members

    def minority(self, rng, count):
        """At most `count` nodes, without which the meta shard still has a majority."""
        voters = {member["name"] for member in self.checks.listed("members")
                  if member["role"] == "voter"}
        members, victims = self.cluster.members(), []
        for node in rng.sample(members, len(members)):
            lost = {each.name for each in (*victims, node)}
            if len(victims) < count and 2 * len(voters - lost) > len(voters):
                victims.append(node)
        return victims

    def shards_without_leader(self):
        alive = {node.name for node in self.cluster.members()}
        shards = self.cluster.listed("shards")
        stuck = [shard for shard in shards if shard["leader"] not in alive]
        if stuck:
            self.recover_shards()
        return stuck if shards else "no node lists the shards"

    def recover(self, rng):
        """All nodes but one are lost. After `ostraka recover` the survivor serves every keyspace
        of which it held all shards. Returns those keyspaces."""
        self.prepare(rng, 3)
        # One node alone could not serve in protection mode.
        self.checks.wait(lambda: self.cluster.admin(
            self.cluster.any_member(rng), "keyspace", "alter", "mirrored", "--mode", "availability",
            "--yes")[0], "mirrored is in availability mode")
        # A new controller lists a node that has left a shard for a while, with its outdated data.
        self.checks.wait(lambda: [s for s in self.checks.listed("shards") if len(s["copies"]) > 3],
                         "no shard lists a former replica")
        shards = self.checks.listed("shards")
        names = {each["database"]: each["name"] for each in self.checks.listed("keyspaces")}

        def held_by(node):
            return [keyspace for keyspace in self.ledgers if keyspace.linearizable and all(
                node.name in set(shard["copies"]) - set(shard.get("log_only", ()))
                for shard in shards if shard["keyspace"] == names.get(keyspace.database))]
        survivor = max(self.cluster.members(), key=lambda node: len(held_by(node)))
        held = held_by(survivor)
        assert set(held) - {HOME}, f"no node holds a whole keyspace: {shards}"
        self.destroy([node for node in self.cluster.members() if node is not survivor])
        self.cluster.kill(survivor)
        store_key = self.cluster.store.key_flags if self.cluster.store else []
        code, output = self.cluster.tool("recover", "--data-dir", survivor.folder, "--yes",
                                         *store_key,
                                         *self.cluster.encryption.flags(survivor.folder))
        if code != 0:
            raise Violation(f"ostraka recover: {output}")
        survivor.flags = survivor.flags[:-2]  # without --cluster or --join
        self.cluster.launch(survivor)
        own = {shard["keyspace"] for shard in shards} & {names.get(k.database) for k in held}

        def unserved():
            self.recover_shards()
            now = [shard for shard in self.cluster.listed("shards") if shard["keyspace"] in own]
            return [s for s in now if s["leader"] != survivor.name] if now else "no shard is listed"
        self.checks.wait(unserved, f"{survivor.name} serves the replicas that it held")
        # An old cursor waits for the change logs of former shards until those are dropped.
        for name in {shard["keyspace"] for shard in self.checks.listed("shards")
                     if "~" in shard["keyspace"] and shard["leader"] != survivor.name}:
            self.checks.insist("keyspace", "drop", name, "--yes")
        for keyspace in held:
            self.checks.check_ledger(survivor, self.ledgers[keyspace])
            self.checks.check_writable(survivor, keyspace)
        self.cluster.note(f"{survivor.name} alone serves {[keyspace.name for keyspace in held]}")
        return held

    def attach(self, rng):
        """All nodes are lost just after a write. A new cluster attaches the store, and has every
        write that was acknowledged before the time that it reports."""
        folder = self.checks.listed("stores")[0]["folder"]
        shared = {each["name"] for each in self.checks.listed("keyspaces") if each.get("store")}
        ledgers = [ledger for each, ledger in self.ledgers.items() if each.name in shared]
        end = time.monotonic() + rng.uniform(3, 6)  # so that several checkpoints are written
        while time.monotonic() < end:
            self.operator.write_some(rng, rng.choice(ledgers))
        self.destroy(self.cluster.members())
        lost_at = time.time()
        self.cluster.found(adds_store=False)
        answer = self.checks.insist("store", "attach", self.cluster.store.url, "--folder", folder,
                                    "--allow-plaintext", "--yes", "--json")
        lost_after = {each["name"]: each["lost_after_ms"] / 1000
                      for each in json.loads(answer.splitlines()[-1])["keyspaces"]}
        for ledger in ledgers:
            name = ledger.keyspace.name
            before = lost_after[name] - time.time() + time.monotonic()
            if not any(when < before for when, _ in ledger.acknowledged.values()):
                raise Violation(f"the checkpoints of {name} are older than all of its writes")
            self.checks.check_ledger(rng.choice(self.cluster.members()), ledger, before=before)
            self.checks.check_writable(rng.choice(self.cluster.members()), ledger.keyspace)
            self.cluster.note(f"{name} has every write until {lost_at - lost_after[name]:.1f} s "
                              "before the loss")

    def rebuild(self, rng):
        """All nodes are lost. A new cluster gets the last backup, which has every write that was
        acknowledged before it began."""
        folder, began = self.operator.backups[-1]
        self.destroy(self.cluster.members())
        self.cluster.found()
        if not self.operator.restore_from(rng, folder):
            raise Violation(f"{folder} cannot be restored into a new cluster")
        for keyspace, ledger in self.ledgers.items():
            self.checks.check_ledger(rng.choice(self.cluster.members()), ledger, before=began)
            self.checks.check_writable(rng.choice(self.cluster.members()), keyspace)
        self.cluster.note("the restored cluster has every write from before the backup")
