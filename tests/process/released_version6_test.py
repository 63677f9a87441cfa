"""The current program opens released data with the stored state of cluster version 6
(tests/released): the data directories, the encrypted store on its own, and the backup."""

import contextlib
import os
import sys
import time

import released_version6 as kept
from backups import ask
from harness import HANG_SECONDS, wait_until
from program import begin, end
from released_data_test import ARCHIVES, restart, unpack, version
from released_features import check_user
from released_features_test import set_clocks
from released_keyspaces_test import as_text

PARTS = ["first", "second"]
OUTDATED_COPY = 6  # exit code
LIMITS = {"priority": "high", "max_ops": 50_000, "max_connections": 100,
          "max_bandwidth": 500 << 20, "max_size": 20 << 30}
SETTINGS = {"limited": LIMITS, "orders": {"replication": "chain", "partition": "range"},
            "replaced": {"partition": "range"}, "quorums": {"read_quorum": 1, "write_quorum": 3},
            "layered": {"storage": "shared", "log_replicas": 2}}


@contextlib.contextmanager
def opened(archive):
    """The cluster of the archive, not yet started."""
    with kept.Version6Cluster() as cluster:
        content = unpack(archive, cluster.folder)
        content["offset"] = content["made"] + 60 - time.time()
        set_clocks(cluster.nodes, content["offset"], cluster.folder)
        yield cluster, content


@contextlib.contextmanager
def new_cluster(archive):
    """An empty cluster beside the archive's store and backup."""
    with opened(archive) as (old, content), kept.Version6Cluster(old.folder) as cluster:
        set_clocks(cluster.nodes, content["offset"], old.folder)
        cluster.start_all()
        yield cluster


def check_data(cluster, parts):
    for database in kept.DATABASES:
        kept.check_keys(cluster.nodes[-1], database, parts)
    with cluster.gateway() as gateway:
        found = {each["key"].decode(): (each["value"].decode(), "lease" in each)
                 for each in gateway.list(b"/")}
    assert found == {"/last": (parts[-1], False), **{f"/{p}": (p, True) for p in parts}}, found
    for name, settings in SETTINGS.items():
        shown = cluster.shown(name)
        assert {field: shown.get(field) for field in settings} == settings, shown
    check_user(cluster)


def check_groups(cluster, *databases):
    for database in databases:
        command = ("XINFO", "GROUPS", kept.STREAMS[database])
        (groups,) = as_text(ask(cluster.nodes[0], database, command))
        assert [group[:2] for group in groups] == [["name", "indexer"]], (database, groups)


def check_histories(cluster, content, parts):
    """Cursors from before the changes by copy return each write once, and so does an etcd watch."""
    check_groups(cluster, *kept.STREAMS)
    for database, stream in kept.STREAMS.items():
        def changed_keys(database=database, stream=stream):
            after = content["cursors"][str(database)]
            (entries,) = as_text(ask(cluster.nodes[0], database,
                                     ("XRANGE", stream, f"({after}", "+")))
            return [dict(zip(fields[::2], fields[1::2]))["key"] for _, fields in entries]
        wait_until(lambda: f"text:{parts[-1]}" in changed_keys(), "the stream has the last write")
        # The writes of this test may have been repeated.
        texts = [key for key in changed_keys() if key != "last"]
        assert texts[:len(PARTS)] == [f"text:{part}" for part in PARTS], texts
        assert list(dict.fromkeys(texts)) == [f"text:{part}" for part in parts], texts
    with cluster.gateway() as gateway, \
            gateway.watch(key=b"/last", start_revision=content["revision"]) as watch:
        values = [event["kv"]["value"].decode() for event in watch.events(len(PARTS))]
    assert values[:len(PARTS)] == PARTS, values


def start_without_full_replica(cluster, content):
    """The other nodes know that an earlier copy of its directory is outdated. They have only the
    log of `layered`, which they apply to the checkpoint in the store."""
    absent = cluster.node(content["full_replica"])
    others = [node for node in cluster.nodes if node is not absent]
    for node in others:
        node.start()
    current, absent.folder = absent.folder, absent.folder.with_suffix(".outdated")
    absent.start(wait=False)
    assert absent.process.wait(HANG_SECONDS) == OUTDATED_COPY, absent.last_line()
    assert ask(others[0], kept.LAYERED, ("GET", "unflushed")) == [b"only in the logs"]
    ask(others[0], kept.LAYERED, ("DEL", "unflushed"))
    absent.folder = current
    absent.start()
    cluster.wait_until_served()


def undo_replacement(cluster):
    (former,) = (each["name"] for each in cluster.nodes[0].admin("keyspaces")["hidden_keyspaces"]
                 if each["name"].startswith("replaced~"))
    cluster.order("keyspace", "replace", "replaced", "--with", former, "--yes")
    assert as_text(ask(cluster.nodes[0], kept.REPLACED, ("MGET", "mistake", "last"))) == \
        [["kept", "first"]]


def check_directories(archive):
    with opened(archive) as (cluster, content):
        start_without_full_replica(cluster, content)
        check_data(cluster, PARTS)
        check_histories(cluster, content, PARTS)
        cluster.write("opened")
        wait_until(lambda: cluster.shown("moving").get("engine") == "zab" and
                   "move" not in cluster.shown("moving"), "the conversion ends")
        assert len(cluster.shown("moving")["shards"]) == 2

        restart(cluster, "--raise-version-after", "0")
        newest = cluster.nodes[0].status()["nodes"][0]["cluster_version_known"]
        wait_until(lambda: version(cluster) == newest, "the cluster version is raised")
        cluster.write("raised")
        cluster.kill()
        cluster.start_all()
        parts = [*PARTS, "opened", "raised"]
        check_data(cluster, parts)
        check_histories(cluster, content, parts)
        cluster.order("backup", "create", *kept.BACKUP, redis=True)
        end(begin("backup", "verify", *kept.BACKUP, prefix=("env", "-C", cluster.home)), 0,
            *(f"point {number} is intact" for number in (1, 2, 3)))
        undo_replacement(cluster)


def check_store(archive):
    """The store has the writes until its checkpoints: at least the first part."""
    with new_cluster(archive) as cluster:
        cluster.order("store", "attach", kept.STORE_URL, "--yes")
        stored = {}
        for database in (kept.ARCHIVE, kept.LAYERED):
            (last,) = as_text(ask(cluster.nodes[0], database, ("GET", "last")))
            stored[database] = PARTS[:PARTS.index(last) + 1]
            kept.check_keys(cluster.nodes[0], database, stored[database])
            kept.write_keys(cluster.nodes[1], database, "attached")
        cluster.kill()
        cluster.start_all()
        for database, parts in stored.items():
            kept.check_keys(cluster.nodes[2], database, [*parts, "attached"])


def check_backup(archive):
    with new_cluster(archive) as cluster:
        os.mkdir(f"{cluster.home}/empty")
        cluster.order("store", "add", "cold", "file:///proc/self/cwd/empty")
        cluster.order("backup", "restore", *kept.BACKUP,
                      "--http", f"127.0.0.1:{cluster.nodes[0].http}", redis=True)
        check_data(cluster, PARTS)
        check_groups(cluster, kept.RESHARDED)  # a restore omits those of a converted keyspace
        cluster.write("restored")
        cluster.kill()
        cluster.start_all()
        check_data(cluster, [*PARTS, "restored"])


def main():
    archives = sorted(ARCHIVES.glob("*/version6.tar.xz"))
    assert archives, f"{ARCHIVES} holds no data of cluster version 6"
    for archive in archives:
        for check in (check_directories, check_store, check_backup):
            check(archive)
            print(f"  {archive.relative_to(ARCHIVES)}: {check.__name__}", flush=True)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
