"""`ostraka recover` on a survivor with a damaged table completes, and reports the loss."""

import os
import re
import sys

from backups import ask
from harness import Cluster
from program import FAILED, run
from repair_test import KEYS, damage_largest_table


def check_recovery_reports_damage():
    """The appends are only in the log, and need the values in the damaged table."""
    with Cluster(2) as cluster:
        (node, lost), keys = cluster.nodes, [f"key{i}" for i in range(KEYS)]
        cluster.start_all()
        ask(node, 0, *(("SET", key, os.urandom(300)) for key in keys))
        assert node.stop() == 0, node.last_line()
        node.start()
        ask(node, 0, *(("APPEND", key, "x") for key in keys))
        node.kill()
        lost.kill()
        damage_largest_table(node)
        done = run("recover", "--data-dir", node.folder, "--yes")
        assert done.returncode == FAILED, done
        assert re.search(r"shard \d+: \d+ log entries needed damaged data", done.stderr), done
        node.flags = ["--peer", f"127.0.0.1:{node.peer}"]
        node.start()
        assert ask(node, 1, ("SET", "after", 1)) == ["OK"]


def main():
    check_recovery_reports_damage()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
