"""What ends after ten minutes, on servers whose clocks are moved forward."""

import shutil
import sys

from backups import create_keyspace, wait_for_backups
from clock_shift import ClockShift
from harness import HANG_SECONDS, Cluster, wait_until
from program import tool

# Real time passes too, so the earlier moment leaves room for a slow machine.
BEFORE, AFTER = 480, 601
HOUR = 3600


def advance(clocks, seconds):
    for clock in clocks:
        clock.set_monotonic(seconds)
        clock.set_wall(seconds)


def check_merge_fails():
    """No merge begins while a replica is missing."""
    with Cluster(3) as cluster:
        clocks = [ClockShift(node) for node in cluster.nodes]
        cluster.start_all()
        wait_for_backups(cluster)
        node, _, missing = cluster.nodes
        create_keyspace(cluster, "orders", 17, "--shards", 2)
        left = node.listed("shards")[-2]["id"]
        missing.kill()
        wait_until(lambda: (status := node.status()) and status["leader"] != missing.name
                   and not status["nodes"][2]["reachable"], "the node is missed")
        wait_until(lambda: tool(node, "shard", "merge", left).returncode == 0, "a merge is ordered")

        def has_failed():
            listed = wait_until(lambda: tool(node, "shard", "list").stdout, "the shards are listed")
            return "within ten minutes" in listed
        advance(clocks, BEFORE)
        assert not has_failed()
        advance(clocks, AFTER)
        wait_until(has_failed, "the merge is listed as failed")
        advance(clocks, BEFORE + HOUR)
        assert has_failed()
        advance(clocks, AFTER + HOUR)
        wait_until(lambda: not has_failed(), "the reason is forgotten")


def check_copy_warning_ends():
    with Cluster(2) as original, Cluster(2) as copies:
        node, copy = original.nodes[0], copies.nodes[0]
        clocks = [ClockShift(each) for each in original.nodes]
        original.start_all()
        wait_for_backups(original)
        assert node.stop() == 0, node.last_line()
        shutil.copytree(node.folder, copy.folder)
        node.start()
        copy.start(wait=False)
        copy.process.wait(HANG_SECONDS)

        def warns():
            return "duplicate of" in " ".join(wait_until(node.status, "a status")["warnings"])
        wait_until(warns, "the copy is reported")
        advance(clocks, BEFORE)
        assert warns()
        advance(clocks, AFTER)
        assert not warns()


def main():
    check_merge_fails()
    check_copy_warning_ends()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
