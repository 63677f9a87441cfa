"""A stock redis-server that follows a bank's keyspace with REPLICAOF during a nemesis run."""

import contextlib
import pathlib
import random
import shutil
import subprocess
import threading
from typing import Any

from harness import Redis, RedisError, die_with_parent, free_ports
from keyspace_kinds import TIMEOUT
from nemesis_changes import ACCOUNTS, Bank
from nemesis_cluster import Violation
from rebuilt_keyspace import differences, strings_and_lists

PROGRAM = shutil.which("redis-server")
AUDIT_PAUSE = 0.1
MOVES_PER_AUDIT = 0.01  # to another node, which costs a new copy


class RedisReplica:
    """The server runs in the clients' network namespace, inside the `with` block."""

    def __init__(self, bank: Bank) -> None:
        self.bank, self.cluster, self.checks = bank, bank.cluster, bank.checks
        self.name = f"the Redis replica of {bank.keyspace.name}"
        self.folder = pathlib.Path(self.cluster.folder, f"redis-{bank.keyspace.name}")
        self.log = self.folder / "redis.log"
        self.port = free_ports(1)[0]
        self.master: Any = None
        self.audits = 0

    def __enter__(self) -> None:
        self.folder.mkdir()
        self.process = subprocess.Popen(
            [str(PROGRAM), "--port", str(self.port), "--bind", "127.0.0.1", "--save", "",
             "--dir", self.folder, "--logfile", self.log, "--masterauth", "any",
             "--masteruser", f"default/replicate={self.bank.keyspace.name}"],
            stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def follow(self, node: Any) -> None:
        with Redis(self.port, TIMEOUT) as client:
            client.call("REPLICAOF", node.host, node.redis)
        self.master = node

    def audit(self) -> None:
        # Redis only logs the error of a replicated command.
        if self.process.poll() is not None or b"CRITICAL" in self.log.read_bytes():
            raise Violation(f"{self.name} has failed: {self.log.read_bytes()[-1500:]!r}")
        with Redis(self.port, TIMEOUT) as client:
            balances = [int(each or 0) for each in client.call("MGET", *ACCOUNTS)]
        if sum(balances) != 0:
            raise Violation(f"{self.name} has a partial transfer: {balances}")
        self.audits += any(balances)

    def run(self, rng: random.Random, ending: threading.Event) -> None:
        while not ending.wait(AUDIT_PAUSE):
            with contextlib.suppress(OSError, RedisError):
                if self.master not in self.cluster.members() or rng.random() < MOVES_PER_AUDIT:
                    self.follow(self.cluster.any_member(rng))
                self.audit()

    def difference(self, client: Redis) -> list[str]:
        self.audit()
        with Redis(self.port, TIMEOUT) as replica:
            return differences(strings_and_lists(replica), strings_and_lists(client))

    def check(self, rng: random.Random) -> None:
        """It keeps its node if it can, because a new copy would hide what it has missed."""
        if self.master not in self.cluster.members():
            self.follow(self.cluster.any_member(rng))
        node, keyspace = rng.choice(self.cluster.members()), self.bank.keyspace
        self.checks.through(node, keyspace, self.difference, "equals its Redis replica")
        self.checks.through(node, keyspace, lambda client: not self.bank.transfer(rng, client),
                            "takes a transfer")
        self.checks.through(node, keyspace, self.difference, "is followed by its Redis replica")
        copies = self.log.read_bytes().count(b"Full resync from master")
        self.cluster.note(f"{self.name} equals it, after {copies} copies and {self.audits} checks "
                          "of the total")
