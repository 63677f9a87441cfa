"""The current program opens released data directories and backups with every kind of keyspace
(tests/released) without loss, before and after the cluster version is raised."""

import json
import pathlib
import sys

from backups import ask, restore, running
from harness import Cluster, wait_until
from program import begin, end, tool
from released_data_test import ARCHIVES, restart, unpack, version

NAMES = ("raft", "multi-paxos", "zab", "backup")
DEFINITION = ("name", "database", "partition", "replicas", "replication", "mode", "sync",
              "read_quorum", "write_quorum", "conflict", "history_ms", "commit_wait_ms", "reads")


def as_text(reply):
    if isinstance(reply, list):
        return [as_text(each) for each in reply]
    return reply.decode() if isinstance(reply, bytes) else reply


def answers(node, database, commands):
    """The replies, without what may differ between two reads of the same data."""
    replies = as_text(ask(node, database, *commands))
    return [sorted(reply) if command[0] in ("KEYS", "SMEMBERS") else
            reply[1:] if command[0] == "OSTRAKA.GET" else reply
            for command, reply in zip(commands, replies)]


def listed(node, what):
    def answer():
        code, body = node.get(f"/admin/{what}")
        return json.loads(body)[what] if code == 200 else None
    return wait_until(answer, f"the {what} are listed")


def shards_of(node, keyspace):
    return [shard for shard in listed(node, "shards") if shard["keyspace"] == keyspace]


def merge_first_shards(node, keyspace):
    before = shards_of(node, keyspace)

    def is_merged():
        now = shards_of(node, keyspace)
        if len(now) == len(before) and not now[1]["doing"]:
            tool(node, "shard", "merge", now[0]["id"])  # refused while a shard has no leader
        return len(now) < len(before)
    wait_until(is_merged, f"two shards of {keyspace} are merged")


def check(node, content):
    def definitions(keyspaces):
        return {each["database"]: [each.get(field) for field in DEFINITION] for each in keyspaces}
    found = definitions(listed(node, "keyspaces"))
    assert found == definitions(content["keyspaces"]), found
    for database, reads in content["reads"].items():
        replies = answers(node, database, [command for command, _ in reads])
        for (command, expected), reply in zip(reads, replies):
            assert reply == expected, f"database {database}: {command[:2]}: {reply!r:.200}"


def overwrite(node, content, value):
    for database, reads in content["reads"].items():
        read = next(read for read in reads if read[0] == ["GET", "a:first"])
        ask(node, database, ("SET", "a:first", value))
        read[1] = value


def check_directories(archive):
    with Cluster(3) as cluster:
        first, second, third = cluster.nodes
        content = unpack(archive, cluster.folder)
        for node in cluster.nodes:
            node.flags = ["--cluster", content["members"]]
        cluster.start_all()
        check(first, content)
        assert shards_of(first, "ranges")[-1]["pinned"]
        overwrite(second, content, "opened")
        merge_first_shards(first, "slots")
        assert version(cluster) == content["cluster_version"], "the way back is open"

        restart(cluster, "--raise-version-after", "0")
        newest = first.status()["nodes"][0]["cluster_version_known"]
        wait_until(lambda: version(cluster) == newest, "the cluster version is raised")
        check(second, content)
        overwrite(third, content, "raised")
        merge_first_shards(first, "ranges")  # refused until both shards have the new version

        for node in cluster.nodes:
            node.kill()
        cluster.start_all()
        check(third, content)


def check_backup(archive):
    with running(3) as cluster:
        content = unpack(archive, cluster.folder)
        folder = pathlib.Path(cluster.folder) / "backup"
        end(begin("backup", "verify", folder), 0, "point 1 is intact", "point 2 is intact")
        end(restore(folder, cluster.nodes[0]), 0, "restored point 2")
        check(cluster.nodes[1], content)
        overwrite(cluster.nodes[2], content, "restored")


def is_quick(archive):
    """Whether the default run has time for it. released_keyspaces_full_test.py opens the others."""
    return archive.parent.name == "193cafaf" or archive.name == "raft.tar.xz"


def main(quick=True):
    archives = sorted(each for name in NAMES for each in ARCHIVES.glob(f"*/{name}.tar.xz")
                      if is_quick(each) == quick)
    assert archives, f"{ARCHIVES} holds no data with keyspaces"
    for archive in archives:
        (check_backup if archive.name == "backup.tar.xz" else check_directories)(archive)
        print(f"  {archive.relative_to(ARCHIVES)}", flush=True)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
