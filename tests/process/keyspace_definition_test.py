"""The options of `keyspace create` are stored unchanged or rejected."""

import os
import sys

from harness import Cluster
from shards_test import ostraka


def main():
    with Cluster(1) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        node = cluster.nodes[0]

        def create(name, *flags, code=0):
            return ostraka(node, "keyspace", "create", name, "--db", "17", *flags, code=code)

        assert "'replicas' must be" in create("a", "--replicas", "0", code=1)
        assert "'shards' must be" in create("a", "--shards", "0", code=1)
        assert "from 0 to 15" in create("0", code=1)
        create("a", "--partition", "range", "--split-at", os.fsdecode(b"g,m\xff"))
        shown = ostraka(node, "keyspace", "show", "a")
        assert "[g, m\\xff)" in shown and "pipeline order: connection" in shown, shown
        assert "pipeline order: per-key" in ostraka(node, "keyspace", "alter", "a",
                                                    "--pipeline-order", "per-key")


if __name__ == "__main__":
    sys.exit(main())
