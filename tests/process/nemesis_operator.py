"""The operator of a nemesis run. Each method is one operation; they run concurrently with each
other and with the faults. Any of them may be refused or fail, but none may lose data. Each returns
whether the cluster accepted it."""

import itertools
import random
import time

from harness import RedisError
from keyspace_kinds import BY_HAND, KEYSPACES, LETTERS, RANGES, SLOTS, Keyspace, Ledger, connect
from nemesis_cluster import GONE, HOSTS, LEAVING, MEMBER, REMOVED, ZONES, Violation
from nemesis_log_replicas import TWO_LAYERS, TWO_SITES, draw_change
from nemesis_users import UserChanges
from program import UNREACHABLE

OPERATIONS = ("split", "merge", "reshard", "move", "pin", "transfer", "drain", "join", "remove",
              "rotate", "users", "convert", "replace", "rules", "protect",
              "promote", "alter", "cut", "drop", "backup", "restore", "timeouts", "zones",
              "log_replicas", "limits")
MEMBERS_MIN, MEMBERS_MAX = 3, 5
SHARDS_MAX = 8  # of one keyspace
SLOT_COUNT = 16384


def inside(rng, shard):
    """A split point within the shard, or None. Ranges are only ever split at single letters."""
    if shard["range"].startswith("slots "):
        first, last = map(int, shard["range"].removeprefix("slots ").split("-"))
        return rng.randint(first + 1, last) if first < last else None
    lower, upper = shard["range"][1:-1].split(", ")
    points = [letter for letter in LETTERS if (lower == "first key" or lower < letter) and
              (upper == "end" or letter < upper)]
    return rng.choice(points) if points else None


class Operator:
    def __init__(self, cluster, ending):
        self.cluster, self.ending = cluster, ending
        self.databases = itertools.count(30)
        self.user_changes = UserChanges(cluster)
        self.backups = []   # folder, and when the backup began
        self.restored = []  # ledgers of the temporary keyspaces that must keep their writes

    def order(self, rng, *words):
        """Like a person, it tries another node when one has no leader or does not answer."""
        for _ in range(3):
            code = self.cluster.admin(self.cluster.any_member(rng), *words)[0]
            if code != UNREACHABLE:
                break
            time.sleep(0.5)
        return code == 0

    def any_shard(self, rng):
        shards = self.cluster.listed("shards")
        return rng.choice(shards) if shards else None

    def shards_to_reshape(self, rng):
        name = rng.choice([RANGES, RANGES, SLOTS, TWO_SITES, TWO_LAYERS]).name
        return [shard for shard in self.cluster.listed("shards") if shard["keyspace"] == name]

    def split(self, rng):
        shards = self.shards_to_reshape(rng)
        if not 0 < len(shards) < SHARDS_MAX:
            return False
        shard = rng.choice(shards)
        point = inside(rng, shard)
        return point is not None and self.order(rng, "shard", "split", shard["id"], "--at", point)

    def merge(self, rng):
        shards = self.shards_to_reshape(rng)[:-1]
        return bool(shards) and self.order(rng, "shard", "merge", rng.choice(shards)["id"])

    def reshard(self, rng):
        """Merges two neighbours and splits both within milliseconds. Starting the command-line
        tool would take longer than the merge, so these go straight to the admin API."""
        shards = self.shards_to_reshape(rng)
        if len(shards) < 2:
            return False
        pairs = list(itertools.pairwise(shards))
        # A merge begins at once only if both shards have the same replicas and leader.
        together = [(a, b) for a, b in pairs if sorted(a["copies"]) == sorted(b["copies"])]
        left, right = rng.choice(together or pairs)
        node = self.cluster.any_member(rng)
        if together and left["leader"] and left["leader"] != right["leader"]:
            node.post("/admin/shard/transfer", {"shard": right["id"], "to": left["leader"]})
            time.sleep(0.2)  # until the controller has the new leader's report
        requests = [("merge", {"shard": left["id"]})]
        requests += [("split", {"shard": shard["id"], "at": point}) for shard in (right, left)
                     if (point := inside(rng, shard)) is not None]
        if len(shards) >= SHARDS_MAX:
            del requests[1:]
        codes = []
        for verb, body in requests:
            codes.append(node.post(f"/admin/shard/{verb}", body)[0])
            time.sleep(rng.choice([0, 0, 0.002, 0.005, 0.02]))
        self.cluster.note(f"{requests} -> {codes}")
        return 200 in codes

    def move(self, rng):
        shard = self.any_shard(rng)
        free = [node.name for node in self.cluster.members()
                if shard and node.name not in shard["copies"]]
        if not free or not shard["copies"]:
            return False
        return self.order(rng, "shard", "move", shard["id"], "--from", rng.choice(shard["copies"]),
                          "--to", rng.choice(free), "--no-wait")

    def pin(self, rng):
        shard = self.any_shard(rng)
        if not shard or not shard["copies"]:
            return False
        done = self.order(rng, "shard", "transfer", shard["id"], "--to",
                          rng.choice(shard["copies"]), "--pin")
        self.ending.wait(rng.uniform(1, 5))
        if rng.random() < 0.8:
            self.order(rng, "shard", "unpin", shard["id"])
        return done

    def transfer(self, rng):
        """Transfers the meta shard's leadership, and the controller with it."""
        return self.order(rng, "leader", "transfer", "--to",
                          rng.choice(self.cluster.members()).name)

    def spare_node(self, rng):
        """Marks a node as draining, if enough others stay to hold three replicas."""
        with self.cluster.lock:
            staying = [node for node in self.cluster.in_state(MEMBER) if not node.draining]
            if len(staying) <= MEMBERS_MIN:
                return None
            node = rng.choice(staying)
            node.draining = True
            return node

    def drain(self, rng):
        node = self.spare_node(rng)
        if node is None:
            return False
        done = self.order(rng, "node", "drain", node.name, "--no-wait")
        if not self.ending.wait(rng.uniform(1, 5)) and self.order(rng, "node", "undrain",
                                                                  node.name):
            node.draining = False
        return done

    def join(self, rng):
        hosts_used = len(self.cluster.nodes) - len(self.cluster.in_state(GONE))
        if len(self.cluster.members()) >= MEMBERS_MAX or hosts_used >= HOSTS:
            return False
        return self.cluster.join(self.cluster.any_member(rng))

    def remove(self, rng):
        node = self.spare_node(rng)
        if node is None:
            return False
        node.state = LEAVING
        if not self.order(rng, "node", "remove", node.name):
            return False
        node.state = REMOVED
        return True

    def promote(self, rng):
        learners = [member["name"] for member in self.cluster.listed("members")
                    if member["role"] == "learner"]
        return bool(learners) and self.order(rng, "member", "promote", rng.choice(learners))

    def alter(self, rng):
        change = rng.choice([("--replicas", 1), ("--replicas", 3), ("--replicas", 5),
                             ("--history", rng.choice(["1m", "off"]))])
        return self.order(rng, "keyspace", "alter", rng.choice([RANGES, SLOTS]).name, *change)

    def convert(self, rng):
        """Copies a keyspace into new shards, and sometimes cancels that."""
        name = rng.choice([RANGES, SLOTS]).name
        change = rng.choice([("--engine", "raft"), ("--engine", "zab"), ("--engine", "multi-paxos"),
                             ("--split-tags",), ("--split-tags=false",)])
        done = self.order(rng, "keyspace", "alter", name, *change, "--yes", "--no-wait")
        if done and rng.random() < 0.25:
            self.order(rng, "keyspace", "alter", name, "--cancel", "--no-wait")
        return done

    def replace(self, rng):
        """The replaced keyspace's number must then serve the writes of its replacement."""
        old, new = (self.temporary_keyspace(rng, ("--shards", 1, *BY_HAND)) for _ in range(2))
        if not (old and new and self.order(rng, "keyspace", "replace", old.keyspace.name, "--with",
                                           new.keyspace.name, "--yes")):
            return False
        new.keyspace = old.keyspace
        self.write_some(rng, new)
        self.restored.append(new)
        return True

    def rules(self, rng):
        """Keeps what the clients check: no failover loses a write, and quorums overlap."""
        read, write = rng.choice([(2, 2), (1, 3), (3, 1)])
        change = rng.choice([
            ("mirrored", "--mode", rng.choice(["protection", "availability"]),
             "--sync-backups", rng.choice([0, 1])),
            ("ring", "--read-quorum", read, "--write-quorum", write),
            ("loose", "--read-quorum", rng.choice([1, 2]), "--write-quorum", rng.choice([1, 2]))])
        return self.order(rng, "keyspace", "alter", *change, "--yes")

    def protect(self, rng):
        """A keyspace leaves performance mode. Writes after the command's success must survive."""
        database = next(self.databases)
        name = f"temporary{database}"
        if not self.order(rng, "keyspace", "create", name, "--db", database, "--shards", 1,
                          "--replication", "primary-backup", "--replicas", 3,
                          "--mode", "performance"):
            return False
        if not self.order(rng, "keyspace", "alter", name, "--mode", "availability"):
            self.order(rng, "keyspace", "drop", name, "--yes")
            return False
        ledger = Ledger(Keyspace(name, database, (), True))
        self.write_some(rng, ledger)
        self.restored.append(ledger)
        return True

    def timeouts(self, rng: random.Random) -> bool:
        return bool(self.order(rng, "cluster", "set", "--lease", rng.choice(["250ms", "600ms"])))

    def limits(self, rng):
        keyspace = rng.choice(self.cluster.keyspaces[1:])
        settings = "--max-ops", rng.choice([0, 300]), "--priority", rng.choice(["low", "high"])
        return self.order(rng, "keyspace", "alter", keyspace.name, *settings)

    def users(self, rng):
        return self.user_changes.change(rng)

    def zones(self, rng):
        first, second, third = rng.sample(ZONES, 3)
        setting = rng.choice([
            ("--prefer-leader", f"zone={first}"),
            ("--zone-replicas", f"{first}=2,{second}=1", "--read-replicas", f"{third}=1")])
        return self.order(rng, "keyspace", "alter", rng.choice([RANGES, SLOTS]).name, *setting)

    def log_replicas(self, rng):
        return self.order(rng, "keyspace", "alter", *draw_change(rng, self.cluster.keyspaces))

    def cut(self, rng):
        """Shards or unshards database 0."""
        is_cut = any(each["database"] == 0 for each in self.cluster.listed("keyspaces"))
        how = ("whole",) if is_cut else rng.choice([("range", "--split-at", "k"),
                                                    ("slots", "--shards", 2)])
        return self.order(rng, "keyspace", "alter", 0, "--partition", *how, "--no-wait")

    def temporary_keyspace(self, rng, flags):
        """Creates a keyspace and writes to it; returns its ledger, or None."""
        database = next(self.databases)
        ledger = Ledger(Keyspace(f"temporary{database}", database, flags, True))
        if not self.order(rng, "keyspace", "create", ledger.keyspace.name, "--db", database,
                          *flags):
            return None
        self.write_some(rng, ledger)
        return ledger

    def write_some(self, rng, ledger):
        for _ in range(10):
            node = self.cluster.any_member(rng)
            try:
                with connect(node, ledger.keyspace.database) as client:
                    if all(ledger.write(client, node)[0] == "ok" for _ in range(10)):
                        break
            except (OSError, RedisError):
                time.sleep(0.2)

    def drop(self, rng):
        ledger = self.temporary_keyspace(rng, rng.choice(KEYSPACES[1:]).flags)
        return ledger is not None and self.order(rng, "keyspace", "drop", ledger.keyspace.name,
                                                 "--yes")

    def rotate(self, rng):
        return self.cluster.encryption.rotate(rng)

    def add_restore_point(self, rng, folder, *flags):
        """Returns when it began, or None if it failed."""
        node, began = self.cluster.any_member(rng), time.monotonic()
        code = self.cluster.tool("backup", "create", folder, "--patience", 15, "--endpoint",
                                 f"{node.host}:{node.redis}", *flags,
                                 *self.cluster.encryption.flags(folder))[0]
        return began if code == 0 else None

    def backup(self, rng, *selection):
        """Returns the folder or URL of a new backup, or None. Its second restore point is usually
        incremental, and follows the change streams of the keyspaces that have them."""
        top = self.cluster.s3_url if rng.random() < 0.5 else None
        folder = f"{top or self.cluster.folder}/backup{next(self.databases)}"
        began = self.add_restore_point(rng, folder, *selection)
        if began is None:
            return None
        self.ending.wait(rng.uniform(0, 2))
        full = ("--full",) if rng.random() < 0.3 else ()
        began = self.add_restore_point(rng, folder, *selection, *full, "--keep-last", 1) or began
        code, output = self.cluster.tool("backup", "verify", folder,
                                         *self.cluster.encryption.flags(folder))
        if code != 0:
            raise Violation(f"a finished backup is damaged: {output}")
        if not selection:
            self.backups.append((folder, began))
        return folder

    def restore(self, rng):
        """Backs up a keyspace, drops it, and restores it into the running cluster."""
        ledger = self.temporary_keyspace(rng, ("--shards", 2, *BY_HAND))
        selection = ("--keyspace", ledger.keyspace.name) if ledger and rng.random() < 0.5 else ()
        folder = ledger and self.backup(rng, *selection)
        if not folder or not self.order(rng, "keyspace", "drop", ledger.keyspace.name, "--yes"):
            return False
        if not self.restore_from(rng, folder, "--keyspace", ledger.keyspace.name):
            return False
        self.restored.append(ledger)
        return True

    def restore_from(self, rng, folder, *flags):
        """An interrupted restore continues when it is run again."""
        uses_all = rng.random() < 0.5
        flags += ("--all-endpoints",) if uses_all else ()
        flags += tuple(self.cluster.encryption.flags(folder))
        for _ in range(5):
            node = self.cluster.any_member(rng)
            others = [other for other in self.cluster.in_state(MEMBER)
                      if uses_all and other is not node and not other.killed]
            endpoints = ",".join(f"{each.host}:{each.redis}" for each in (node, *others))
            if self.cluster.tool("backup", "restore", folder, *flags, "--endpoint", endpoints,
                                 "--http", f"{node.host}:{node.http}")[0] == 0:
                return True
            time.sleep(1)
        return False
