#!/usr/bin/env python3
"""Makes test data with the stored state that cluster version 6 adds, for later releases.

    tests/released/make_version6.py --binary PATH/ostraka --release 0.3.0

writes tests/released/RELEASE/version6.tar.xz. README.md says what is in it;
tests/process/released_version6_test.py opens it.
"""

import argparse
import json
import os
import pathlib
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

import released_version6 as kept  # noqa: E402: found by the line above
from backups import ask  # noqa: E402
from harness import wait_until  # noqa: E402
from make_data import pack  # noqa: E402
from released_features import KEY_FILE, stream_end  # noqa: E402
from shared_storage_test import metric, wait_until_flushed  # noqa: E402

SHARED = "--storage shared --store cold --shards 1"
KEYSPACES = {
    kept.ORDERS: "orders --shards 2 --changes 24h",
    kept.MOVING: "moving --shards 1",
    kept.REPLACED: "replaced --shards 1",
    kept.LIMITED: "limited --shards 1 --priority high --max-ops 50000 --max-bandwidth 500mb "
                  "--max-connections 100 --max-size 20gb",
    kept.ARCHIVE: f"archive {SHARED}",
    kept.LAYERED: f"layered {SHARED} --replicas 1 --log-replicas 2",
    kept.QUORUMS: "quorums --replication leaderless",
}
REPLACEMENT = 30


def key(cluster: kept.Version6Cluster, command: str, key_file: str, *words: str) -> None:
    subprocess.run([cluster.program, "key", command, "--encryption-key-file", key_file, *words],
                   cwd=cluster.home, check=True, stdout=subprocess.DEVNULL)


def create(cluster: kept.Version6Cluster) -> None:
    os.mkdir(f"{cluster.home}/store")
    key(cluster, "generate", KEY_FILE)
    key(cluster, "generate", kept.STORE_KEY_FILE)
    key(cluster, "init", kept.STORE_KEY_FILE, kept.STORE_URL)
    for node in cluster.nodes:
        node.flags += ["--store-flush-after", "1s"]
    cluster.start_all()
    cluster.order("store", "add", "cold", kept.STORE_URL)
    for database, words in KEYSPACES.items():
        cluster.order("keyspace", "create", *words.split(), "--db", database)
    cluster.order("keyspace", "alter", kept.RESHARDED, "--changes", "24h")
    ask(cluster.nodes[0], kept.MOVING, *(("SET", *each) for each in kept.BALLAST.items()))
    # A user that is created again has a new generation.
    cluster.order("user", "set", "app", "on", ">former")
    with cluster.nodes[0].client() as client:
        client.insist("ACL", "DELUSER", "app")
    cluster.order("user", "set", "app", "on", ">secret", "~*", "+@read", "+@connection",
                  "keyspace=orders")
    for database, stream in kept.STREAMS.items():
        ask(cluster.nodes[0], database, ("XGROUP", "CREATE", stream, "indexer", "$"))


def change_keyspaces(cluster: kept.Version6Cluster) -> None:
    cluster.order("keyspace", "alter", kept.RESHARDED, "--partition", "slots", "--shards", 2)
    cluster.order("keyspace", "alter", "orders", "--replication", "chain", "--partition", "range",
                  "--split-at", "m", "--yes")
    cluster.order("keyspace", "alter", "quorums", "--read-quorum", 1, "--write-quorum", 3, "--yes")
    cluster.order("keyspace", "create", "replacement", "--db", REPLACEMENT, "--partition", "range")
    kept.write_keys(cluster.nodes[0], REPLACEMENT, "first")
    ask(cluster.nodes[0], kept.REPLACED, ("SET", "mistake", "kept"))
    cluster.order("keyspace", "replace", "replaced", "--with", "replacement", "--yes")


def stop_flushing(cluster: kept.Version6Cluster) -> None:
    """Restarts the nodes once the store has all writes, and keeps a copy of each directory."""
    wait_until_flushed(cluster.nodes)
    wait_until(lambda: not any(metric(node, "ostraka_store_checkpoint_age_seconds")
                               for node in cluster.nodes), "the checkpoints are stored")
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
        node.flags[-1] = "1h"
        subprocess.run(["cp", "-r", "--sparse=always", node.folder, f"{node.folder}.outdated"],
                       check=True)
    cluster.start_all()


def fill(cluster: kept.Version6Cluster) -> dict[str, object]:
    """The first part is in checkpoints, the store and a full backup. The second follows the changes
    of the keyspaces and keys, and is in the logs and an incremental backup."""
    node = cluster.nodes[0]
    create(cluster)
    cursors = {database: stream_end(cluster, database, stream)
               for database, stream in kept.STREAMS.items()}
    revision = cluster.write("first")
    cluster.order("backup", "create", *kept.BACKUP, redis=True)
    for key_file, place in ((KEY_FILE, "backup"), (kept.STORE_KEY_FILE, kept.STORE_URL)):
        key(cluster, "rotate", key_file)
        key(cluster, "rewrap", key_file, place)
        key(cluster, "retire", key_file, place, "--yes")
    change_keyspaces(cluster)
    stop_flushing(cluster)
    cluster.write("second")
    cluster.order("backup", "create", *kept.BACKUP, redis=True)
    cluster.wait_until_whole()
    cluster.order("keyspace", "alter", "moving", "--engine", "zab", "--shards", 2,
                  "--copy-rate", "200KB", "--no-wait", "--yes")
    wait_until(lambda: cluster.shown("moving")["move"]["keys"], "the copy has begun")
    ask(node, kept.LAYERED, ("SET", "unflushed", "only in the logs"))
    time.sleep(0.5)  # followers learn what is committed, and logs seal their last batch
    (layered,) = cluster.shown("layered")["shards"]
    assert len(layered["log_only"]) == 2, layered
    assert cluster.shown("moving")["move"]["keys"] < len(kept.BALLAST), "the copy is in progress"
    cluster.kill()
    assert list(node.folder.glob("engine/*.blob")), "a large value is in a blob file"
    return {"cursors": cursors, "revision": revision, "full_replica": layered["leader"],
            "made": time.time()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--binary", required=True, help="the program of the release")
    parser.add_argument("--release", required=True, help="its version")
    arguments = parser.parse_args()
    os.environ["OSTRAKA_BINARY"] = os.path.abspath(arguments.binary)
    (HERE / arguments.release).mkdir(exist_ok=True)
    with kept.Version6Cluster() as cluster:
        folder = pathlib.Path(cluster.folder)
        content = fill(cluster)
        (folder / "content.json").write_text(json.dumps(content))
        names = ["content.json", KEY_FILE, kept.STORE_KEY_FILE, "backup", "store",
                 *(node.name for node in cluster.nodes), f"{content['full_replica']}.outdated"]
        pack(folder, names, HERE / arguments.release / "version6.tar")
    return 0


if __name__ == "__main__":
    sys.exit(main())
