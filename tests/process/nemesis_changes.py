"""Transfers between accounts during a nemesis run, and a consumer that rebuilds their keyspace from
its change stream."""

import contextlib
import json
import subprocess
import tempfile
import threading

from harness import RedisError
from keyspace_kinds import attempt, connect
from nemesis_cluster import MEMBER, Violation
from program import FAILED, UNREACHABLE
from rebuilt_keyspace import Copy

# An absent account counts as 0, so the total is always 0.
ACCOUNTS = [f"{letter}:account".encode() for letter in "adhkorvy"]
TRANSFER_PAUSE = 0.15
RESTART_PAUSE = 0.5


class Bank:
    """`may_expire` says whether a resharding or a recovery can have restarted the stream."""

    def __init__(self, cluster, checks, keyspace, may_expire):
        self.cluster, self.checks, self.keyspace = cluster, checks, keyspace
        self.may_expire = may_expire
        self.copy = Copy()
        self.copies = 0  # complete scans
        self.totals = 0  # checks of the total after a transfer from the stream
        self.has_transfer = False  # since the last marked change

    def set_up(self):
        self.checks.insist("keyspace", "alter", self.keyspace.name, "--changes", "1h")
        self.checks.wait(self.catch_up, f"{self.keyspace.name} is copied")

    @staticmethod
    def transfer(rng, client):
        source, target = rng.sample(ACCOUNTS, 2)
        amount = rng.randint(1, 1000)
        return attempt(client, ("MULTI",), ("DECRBY", source, amount), ("INCRBY", target, amount),
                       ("EXEC",))[0] == "ok"

    def run_transfers(self, rng, ending):
        while not ending.wait(TRANSFER_PAUSE):
            with contextlib.suppress(OSError, RedisError), \
                    connect(self.cluster.any_member(rng), self.keyspace.database) as client:
                self.transfer(rng, client)

    def run_consumer(self, rng, ending):
        """The consumer is killed every few seconds, and resumes on another node."""
        while not ending.wait(RESTART_PAUSE):
            members = self.cluster.in_state(MEMBER)
            self.consume(rng.sample(members, len(members)), rng.uniform(1, 6))

    def catch_up(self):
        return self.consume(self.cluster.members(), self.checks.patience, "--until-now")

    def consume(self, nodes, seconds, *flags):
        """Runs `ostraka changes` for at most `seconds`. Returns why it did not finish, or None."""
        if self.copy.cursor is None:
            self.copy = Copy()
        start = ("--from", self.copy.cursor) if self.copy.cursor else ("--initial", "--lease", "1m")
        words = [self.cluster.program, "changes", self.keyspace.name, *start, *flags,
                 "--wait-timeout", "5", "--endpoint",
                 ",".join(f"{node.host}:{node.redis}" for node in nodes)]
        with tempfile.TemporaryFile() as errors:
            with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=errors) as process:
                killer = threading.Timer(seconds, process.kill)
                killer.daemon = True
                killer.start()
                try:
                    for line in process.stdout:
                        if line.endswith(b"\n"):  # the kill may cut a line
                            self.apply(json.loads(line))
                    process.wait()
                finally:
                    killer.cancel()
                    process.kill()
            errors.seek(0)
            return self.judge_exit(process.returncode, errors.read().decode().strip())

    def apply(self, line):
        self.copy.apply(line)
        self.copies += line["op"] == "initial_end"
        self.has_transfer |= line["op"] == "put" and line["key"].encode() in ACCOUNTS
        if line.get("last"):
            balances = [int(self.copy.data.get(account, 0)) for account in ACCOUNTS]
            if sum(balances) != 0:
                raise Violation(f"the copy of {self.keyspace.name} has a partial transfer at "
                                f"{line['id']}: {balances}")
            self.totals += self.has_transfer
            self.has_transfer = False

    def judge_exit(self, code, said):
        if code == 0:
            return None
        story = f"changes {self.keyspace.name} after {self.copy.cursor} -> {code} {said[-300:]}"
        has_expired = "CURSOREXPIRED" in said
        if code not in (FAILED, UNREACHABLE, -9) or (has_expired and not self.may_expire):
            raise Violation(story)
        if code > 0:
            self.cluster.note(story)
        if has_expired:
            self.copy = Copy()
        return story

    def check(self, rng):
        """A new scan alone would say nothing about the stream, so a transfer must follow it."""
        node, name = rng.choice(self.cluster.members()), self.keyspace.name
        self.checks.wait(self.catch_up, f"the consumer of {name} catches up")
        before = self.totals
        self.checks.through(node, self.keyspace, lambda client: (
            not self.transfer(rng, client) and "the transfer failed" or self.catch_up() or
            self.totals == before and "no total was checked"), "streams a transfer")
        self.checks.through(node, self.keyspace,
                            lambda client: self.catch_up() or self.copy.differences(client),
                            "equals the copy from its stream")
        self.cluster.note(f"the copy of {name} has all {len(self.copy.data)} keys, after "
                          f"{self.copies} scans and {self.totals} checks of the total")
