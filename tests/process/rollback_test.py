"""Backups, `ostraka changes` and Redis replicas notice that a node runs on a copy of its data."""

import contextlib
import pathlib
import shutil
import sys

from backups import ask, at, create, enable_changes, restore, running, wait_for_backups
from changes_test import printed
from harness import Cluster
from program import FAILED, begin, end

COMPARED = "reading all keys (the cluster was rolled back or copied"
STREAMED = "database 0: reading only the changed keys"


@contextlib.contextmanager
def stopped(cluster):
    cluster.nodes[0].kill()
    yield cluster.nodes[0].folder
    cluster.start_all()
    wait_for_backups(cluster)


def psync(node, *position):
    with node.client() as client:
        client.call("REPLCONF", "capa", "eof", "capa", "psync2")
        return client.insist("PSYNC", *position).split()


def assert_restores(folder, node):
    with running(1) as target:
        end(restore(folder, target.nodes[0]))
        restored, present = (ask(each, 0, ("KEYS", "*"))[0] for each in (target.nodes[0], node))
        assert sorted(restored) == sorted(present), (len(restored), len(present))


def roll_back(cluster, folder):
    node, snapshot = cluster.nodes[0], folder.with_name("snapshot")
    enable_changes(node, "0")
    ask(node, 0, *(("SET", number, 1) for number in range(101)))
    end(create(folder, node))
    with stopped(cluster) as data:
        shutil.copytree(data, snapshot)
    ask(node, 0, ("DEL", *range(50)))
    end(create(folder, node), 0, STREAMED)
    lost = printed(node, 0, "--from", 0)[-1]["id"]
    _, replication, offset = psync(node, "?", -1)
    with stopped(cluster) as data:
        node.wipe()
        snapshot.rename(data)
    ask(node, 0, ("SET", "new", 1))
    output = end(create(folder, node))
    assert_restores(folder, node)
    assert COMPARED in output, output
    end(create(folder, node), 0, STREAMED)
    end(begin("changes", 0, "--from", lost, "--until-now", *at(node)), FAILED, "older copy")
    assert psync(node, replication, int(offset) + 1)[0] == "FULLRESYNC"


def run_beside_a_copy(cluster, folder):
    """Both run at the time of the copy's restore point, so only its timeline tells them apart."""
    node = cluster.nodes[0]
    with Cluster(1) as copy:
        twin = copy.nodes[0]
        twin.flags = ["--peer", f"127.0.0.1:{twin.peer}"]
        with stopped(cluster) as data:
            shutil.copytree(data, twin.folder)
        twin.start()
        ask(node, 0, ("SET", "original", 1))
        ask(twin, 0, ("DEL", *range(50)))
        end(create(folder, twin), 0, STREAMED)
    end(create(folder, node), 0, COMPARED)
    assert_restores(folder, node)


def main():
    with running(1) as cluster:
        folder = pathlib.Path(cluster.folder, "backups")
        roll_back(cluster, folder)
        run_beside_a_copy(cluster, folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
