"""The rate limit of snapshots does not apply to a voter that has fallen behind."""

import os
import sys

from backups import ask, create_keyspace, running
from encryption_test import snapshots_installed
from harness import HANG_SECONDS, wait_until

DATABASE = 17
MIB = 1 << 20
# At 1 MiB per second, the snapshot of these keys would outlast the wait.
KEYS = HANG_SECONDS + 20
WRITES = 330  # more MiB than the log retains


def replica_has(node, key):
    with node.client() as client:
        return client.pipeline([("SELECT", DATABASE), ("READONLY", "ANY"), ("EXISTS", key)])[2] == 1


def check_voter_is_exempt():
    with running(3, ("--snapshot-rate-mb", "1")) as cluster:
        node, _, voter = cluster.nodes
        create_keyspace(cluster, "large", DATABASE, "--shards", 1, "--split-ops", 0,
                        "--split-bytes", 0)
        ask(node, DATABASE, ("SET", "first", 1))
        wait_until(lambda: replica_has(voter, "first"), "the voter has the first write")
        voter.kill()
        for i in range(WRITES):
            ask(node, DATABASE, ("SET", i % KEYS, os.urandom(MIB)))
        ask(node, DATABASE, ("SET", "last", 1))
        voter.start()
        wait_until(lambda: replica_has(voter, "last"), "the voter has the last write")
        assert snapshots_installed(voter) > 0, "the voter received only log entries"


def main():
    check_voter_is_exempt()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
