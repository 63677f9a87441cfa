"""A standby cluster of one node in a nemesis run. It is paired only from the middle of the faults
until the checks end, because a primary refuses resharding and restores. The pairing ends after a
switchover and back, or with a promotion."""

import contextlib

from etcd_client import EtcdError, Gateway
from harness import Node, RedisError, free_ports
from keyspace_kinds import KEYSPACES, connect
from nemesis_changes import ACCOUNTS
from nemesis_cluster import Violation
from standbys import differences

AUDIT_PAUSE = 0.1
KILLS_PER_AUDIT = 0.02


class Standby:
    """Its node runs in the clients' network namespace, inside the `with` block."""

    def __init__(self, cluster, checks, banks):
        self.cluster, self.checks, self.banks = cluster, checks, banks
        self.node = Node(cluster.program, cluster.folder, "standby", free_ports(3))
        self.node.host = host = cluster.network.CLIENT_HOST  # the cluster calls its standby too
        self.node.flags = ["--peer", f"{host}:{self.node.peer}", "--cache-mb", "16", "--insecure"]
        self.node.flags += cluster.store.key_flags if cluster.store else []
        self.etcd = free_ports(1)[0]
        if cluster.serves_etcd:
            self.node.flags += ["--etcd", f"{host}:{self.etcd}"]
        self.is_paired = False
        self.audits = 0

    def __enter__(self):
        self.start()

    def __exit__(self, *_):
        self.node.kill()

    def start(self):
        self.cluster.starter.submit(self.node.start, wait=False).result()

    def check_running(self):
        if self.node.has_ended():
            raise Violation(f"the standby ended with {self.node.process.returncode}:\n"
                            f"{self.node.output()[-1500:].decode(errors='replace')}")

    def follow(self):
        """Returns the refusal, or None. Repeating the command only updates the addresses."""
        self.check_running()
        if self.cluster.store and not self.is_paired:
            code, output = self.cluster.admin(self.node, *self.cluster.store.add_command)
            if code:
                return output
        members = ",".join(f"{node.host}:{node.redis}" for node in self.cluster.members())
        code, output = self.cluster.admin(
            self.node, "standby", "follow", "--of", members, "--skip-unsupported", "--no-wait",
            *(() if self.is_paired else ("--discard",)))
        self.is_paired |= code == 0
        return output if code else None

    def audit(self):
        self.check_running()
        for bank in self.banks:
            with contextlib.suppress(OSError, RedisError), \
                    connect(self.node, bank.keyspace.database) as client:
                balances = [int(each or 0) for each in client.call("MGET", *ACCOUNTS)]
                if sum(balances) != 0:
                    raise Violation(f"{bank.keyspace.name} has a partial transfer on the standby: "
                                    f"{balances}")
                self.audits += any(balances)

    def run(self, rng, ending, after_seconds):
        ending.wait(after_seconds)
        while not ending.wait(AUDIT_PAUSE):
            if not self.is_paired:
                self.follow()
                continue
            self.audit()
            if rng.random() < KILLS_PER_AUDIT:
                self.cluster.note("fault: kill the standby")
                self.node.kill()
                self.start()

    def lag(self, member):
        self.audit()
        status = self.node.admin("standby")
        if status["state"] == "stopped":
            raise Violation(f"the standby has stopped: {status}")
        return status if status["state"] != "following" else self.difference(member)

    def difference(self, member):
        followed = [keyspace.database for keyspace in KEYSPACES if keyspace.linearizable]
        return differences(member, self.node, followed) or self.etcd_difference(member)

    def etcd_difference(self, member):
        def state(port, host):
            with Gateway(port, host, 10) as gateway:
                found = gateway.call("kv/range", key=b"\0", range_end=b"\0", serializable=True)
            return found["header"]["revision"], found.get("kvs")
        if not self.cluster.serves_etcd:
            return None
        try:
            original, copy = state(member.etcd, member.host), state(self.etcd, self.node.host)
        except (OSError, EtcdError) as error:
            return repr(error)
        return original != copy and f"the etcd keyspace is {copy} instead of {original}"

    def transfer(self, rng, node):
        for bank in self.banks:
            self.checks.through(node, bank.keyspace, lambda client, each=bank: not each.transfer(
                rng, client), "takes a transfer")

    def take_over(self, node, *words):
        """Repeats the command until the node's cluster is the primary."""
        def refusal():
            if node.admin("standby")["role"] != "primary":
                return self.cluster.admin(node, "standby", *words)
            return None
        self.checks.wait(refusal, f"standby {words[0]} makes {node.name} a primary")

    def check_refuses_writes(self, node):
        for bank in self.banks:
            with contextlib.suppress(OSError, RedisError), \
                    connect(node, bank.keyspace.database) as client:
                client.call("INCRBY", ACCOUNTS[0], 0)
                raise Violation(f"{node.name} accepts writes although it is not the primary")

    def switch_over_and_back(self, rng, member):
        """The checks of the next round then also cover what the cluster has applied."""
        for old, new in ((member, self.node), (self.node, member)):
            self.take_over(new, "switchover")
            self.check_refuses_writes(old)
            self.transfer(rng, new)
            self.checks.wait(lambda: self.difference(member), f"{old.name} follows {new.name}")
        self.checks.insist("standby", "detach")

    def promote(self, rng, member):
        """The fenced cluster is opened again by force, so that the run can continue on it."""
        self.take_over(self.node, "promote", "--yes", "--force")
        self.checks.wait(lambda: member.admin("standby")["state"] != "fenced",
                         "the old primary is fenced")
        if not (lost := member.admin("standby")["lost_writes"])["complete"]:
            raise Violation(f"the lost writes are incomplete: {lost}")
        self.check_refuses_writes(member)
        self.transfer(rng, self.node)
        self.checks.insist("standby", "detach", "--force")

    def check(self, rng):
        """Transfers follow the copy, in case the copy was only completed after the faults."""
        member = rng.choice(self.cluster.members())
        self.checks.wait(self.follow, "the standby is paired")
        self.checks.wait(lambda: self.lag(member), "the standby equals the primary")
        self.transfer(rng, member)
        self.checks.wait(lambda: self.lag(member), "the standby follows the primary")
        self.cluster.note(f"the standby equals the primary, after {self.audits} checks of a total")
        rng.choice((self.switch_over_and_back, self.promote))(rng, member)
        self.is_paired = False
