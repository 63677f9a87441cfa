"""The store alone recovers a shard without replicas, and then a cluster without nodes."""

import json
import pathlib
import shutil
import sys
import tempfile

import redis_py
from backups import ask, create_keyspace, running
from harness import wait_until
from program import FAILED, order, tool
from shared_storage_test import ARCHIVE, SHARED, metric, refused

FLAGS = ("--store-flush-after", "1s", "--store-collect-every", "1s")


def write_data(client):
    client.mset({f"key{i}": i for i in range(100)})
    client.hset("hash", mapping={f"field{i}": i for i in range(1000)})
    client.rpush("list", *range(1000))
    client.set("volatile", 1, ex=3600)


def check_data(node, counter):
    ask(node, ARCHIVE, ("EXISTS", "counter"))  # waits until the node serves the keyspace
    client = redis_py.connect(node.redis, db=ARCHIVE)
    assert client.mget(f"key{i}" for i in range(100)) == [b"%d" % i for i in range(100)]
    assert len(client.hgetall("hash")) == 1000
    assert client.lrange("list", 0, -1) == [b"%d" % i for i in range(1000)]
    assert 0 < client.ttl("volatile") <= 3600
    assert client.incr("counter") == counter


def wait_for_checkpoint(node):
    """Call it while nothing is written. `node` leads the only shard."""
    wait_until(lambda: not metric(node, "ostraka_unflushed_bytes") and
               metric(node, "ostraka_store_checkpoints_total") and
               not metric(node, "ostraka_store_checkpoint_age_seconds"), "the store has all writes")


def holder_of(cluster, node):
    return cluster.node(node.listed("shards")[-1]["leader"])


def check_lost_shard(url):
    with running(3, FLAGS) as cluster:
        node = cluster.nodes[0]
        wait_until(lambda: tool(node, "store", "add", "cold", url).returncode == 0, "cold is added")
        create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--partition", "range",
                        "--replicas", 1)
        write_data(redis_py.connect(node.redis, db=ARCHIVE))
        lost = holder_of(cluster, node)
        wait_until(lambda: metric(lost, "ostraka_table_bytes"), "the writes are flushed")
        wait_for_checkpoint(lost)
        assert "oldest checkpoint: " in order(node, "status")
        lost.kill()
        node = next(each for each in cluster.nodes if each is not lost)
        wait_until(lambda: "--from-store" in tool(node, "shard", "recover", "--dry-run").stdout,
                   "the shard is reported")
        assert tool(node, "shard", "recover", "--force", "--yes").returncode == FAILED
        declined = tool(node, "shard", "recover", "--from-store", "--force", text="no\n")
        assert declined.returncode == FAILED and "UTC may be lost" in declined.stdout, declined
        order(node, "shard", "recover", "--from-store", "--force", text="yes\n")
        check_data(node, 1)
        holder = holder_of(cluster, node)
        wait_until(lambda: metric(holder, "ostraka_table_flushes_total"), "the counter is flushed")
        wait_for_checkpoint(holder)


def contents_of(top):
    return {path: path.read_bytes() for path in top.rglob("*") if path.is_file()}


def check_rehearsal(top):
    before = contents_of(top)
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        refused(node, "no checkpoint", "store", "attach", f"file://{top}", "--folder", "ostraka-0")
        order(node, "store", "attach", f"file://{top}", "--read-only", "--yes")
        check_data(node, 2)
        assert "read-only" in order(node, "store", "list")
    assert contents_of(top) == before


def check_new_cluster(top):
    (old_folder,) = top.glob("ostraka-*")
    with running(3, FLAGS) as cluster:
        node = cluster.nodes[0]
        declined = tool(node, "store", "attach", f"file://{top}", text="no\n")
        assert declined.returncode == FAILED and "UTC may be lost" in declined.stdout, declined
        attached = json.loads(order(node, "store", "attach", f"file://{top}", "--name", "warm",
                                    "--yes", "--json"))
        assert [each["name"] for each in attached["keyspaces"]] == ["archive"], attached
        check_data(node, 2)
        wait_until(lambda: not node.listed("stores")[0]["copying_from"], "the tables are copied")
        shutil.rmtree(old_folder)
        for each in cluster.nodes:
            each.kill()
        cluster.start_all()
        check_data(node, 3)


def main():
    with tempfile.TemporaryDirectory() as top:
        check_lost_shard(f"file://{top}")
        check_rehearsal(pathlib.Path(top))
        check_new_cluster(pathlib.Path(top))
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
