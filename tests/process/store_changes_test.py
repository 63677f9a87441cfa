"""A cluster that is its own chunk store is recovered, moved and restored. An encrypted node uploads
no plaintext without consent."""

import sys
import tempfile

from backup_faults_test import break_restore
from backups import ask, at, create, create_keyspace, restore, running, wait_for_backups
from harness import Cluster, wait_until
from nemesis_store import Store, store_warnings
from program import FAILED, begin, end, order, tool
from shared_storage_test import (ARCHIVE, SHARED, metric, refused, wait_for_warning,
                                 wait_until_flushed)

CHUNKS = 30
FLAGS = ("--store-flush-after", "1s", "--store-cache-mb", "0")


def url_at(node):
    return f"ostraka://127.0.0.1:{node.redis}/{CHUNKS}/tables"


def add_own_store(cluster):
    create_keyspace(cluster, "chunks", CHUNKS, "--replication", "chain", "--shards", 1)
    order(cluster.nodes[0], "store", "add", "cold", url_at(cluster.nodes[-1]))


def check_chunk_keyspace_is_protected(node):
    refused(node, "holds the tables of the store 'cold'", "keyspace", "drop", "chunks", "--yes")
    with node.client() as client:
        client.select(CHUNKS)
        reply = client.pipeline([("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")])[0]
        assert "cannot evict keys" in str(reply), reply
        for command in (("FLUSHDB",), ("FLUSHALL",), ("SWAPDB", 0, CHUNKS),
                        ("EVAL", "return redis.call('FLUSHDB')", 0)):
            for commands in ([command], [("MULTI",), command, ("EXEC",)]):
                replies = client.pipeline(commands)
                assert "cannot be flushed or swapped" in str(replies), (commands, replies)
    assert ask(node, 0, ("FLUSHALL",)) == ["OK"]
    assert ask(node, CHUNKS, ("GET", "note")) == [b"not a chunk"]


def check_recovery(cluster):
    """The last write needs a table, and the store's only address is that of the lost node."""
    survivor, lost = cluster.nodes
    # A replica drops flushed rows a moment after their flush, and so before the next flush. With
    # the counter's row, the increment would not need the store.
    ask(survivor, ARCHIVE, ("SET", "later", 1))
    wait_until_flushed(cluster.nodes)
    for node in cluster.nodes:  # the checkpoint has no row, and no later flush brings one back
        node.stop()
        node.flags[node.flags.index("--store-flush-after") + 1] = "1h"
    cluster.start_all()
    assert ask(survivor, ARCHIVE, ("GET", "counter")) == [b"1"]
    assert ask(survivor, ARCHIVE, ("INCR", "counter")) == [2]
    survivor.kill()
    lost.kill()
    end(begin("recover", "--data-dir", survivor.folder, "--yes"), 0, "waits for its store")
    survivor.flags = [*FLAGS, "--peer", f"127.0.0.1:{survivor.peer}"]
    survivor.start()
    wait_for_warning(survivor, "cannot recover 1 shard")
    assert ask(survivor, CHUNKS, ("GET", "note")) == [b"not a chunk"]
    refused(survivor, "waits: ", "shard", "recover", "--yes")
    refused(survivor, "no recovery waits for a missing", "shard", "recover", "--skip-unreadable")
    order(survivor, "store", "alter", "cold", url_at(survivor))
    assert ask(survivor, ARCHIVE, ("GET", "counter")) == [b"2"]


def check_fork_waits_for_its_addresses(node):
    node.stop()
    end(begin("fork", "--cluster-name", "rehearsal", "--data-dir", node.folder))
    node.start()
    wait_for_warning(node, "names the original of this fork")
    ask(node, ARCHIVE, ("SET", "timer", 1, "EX", 3))
    wait_until(lambda: ask(node, ARCHIVE, ("EXISTS", "timer")) == [0], "a flush is overdue")
    assert metric(node, "ostraka_unflushed_bytes")
    order(node, "store", "alter", "cold", url_at(node))
    wait_until_flushed([node])


def check_restore(backup):
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        add_own_store(cluster)
        ask(node, CHUNKS, ("SET", "note", "in use"))
        end(restore(backup, node), FAILED, "not empty")
        ask(node, CHUNKS, ("DEL", "note"))
        break_restore(backup, node, "note", runs=True)
        with node.client() as client:
            client.select(CHUNKS)
            for reply in client.pipeline([("GET", "note"), ("SET", "own", 1), ("DBSIZE",)]):
                assert str(reply).startswith("LOADING"), reply
        objects = ("ZCARD", "{objects}:index")
        assert ask(node, CHUNKS, objects) != [0]
        end(begin("backup", "abandon", *at(node)))
        note, count = ask(node, CHUNKS, ("GET", "note"), objects)
        assert note is None and count > 0
        end(restore(backup, node), 0, "left out")
        wait_until_flushed([node])
        node.stop()
        node.start()
        assert ask(node, ARCHIVE, ("GET", "counter")) == [b"2"]
        assert ask(node, CHUNKS, ("GET", "note")) == [b"not a chunk"]
        check_fork_waits_for_its_addresses(node)


def check_own_chunk_store(top):
    with running(2, FLAGS) as cluster:
        node = cluster.nodes[0]
        add_own_store(cluster)
        create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--shards", 1, "--replicas", 1)
        shard = next(each for each in node.listed("shards") if each["keyspace"] == "archive")
        if shard["copies"] != ["n1"]:
            order(node, "shard", "move", shard["id"], "--from", "n2", "--to", "n1")
        order(node, "shard", "transfer", shard["id"], "--to", "n1", "--pin")
        ask(node, ARCHIVE, ("SET", "counter", 1))
        ask(node, CHUNKS, ("SET", "note", "not a chunk"))
        wait_until_flushed(cluster.nodes)
        check_chunk_keyspace_is_protected(node)
        check_recovery(cluster)
        end(create(f"{top}/backup", node))
    check_restore(f"{top}/backup")


def check_plaintext_needs_consent(top):
    """The leader is not encrypted, and an encrypted node joins later."""
    store, key = Store(top), ("--encryption-key-file", f"{top}/key")
    end(begin("key", "generate", *key))
    with Cluster(0) as cluster:
        plain = cluster.add_node("n1")
        plain.flags = [*FLAGS, "--peer", f"127.0.0.1:{plain.peer}"]
        plain.start()
        wait_for_backups(cluster)
        order(plain, "store", "add", "cold", store.url)
        create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--shards", 1, "--replicas", 1)
        encrypted = cluster.add_node("n2")
        encrypted.flags = [*FLAGS, *key, "--peer", f"127.0.0.1:{encrypted.peer}",
                           "--join", f"127.0.0.1:{plain.peer}"]
        encrypted.start()
        wait_for_warning(plain, "--allow-plaintext")
        refused(plain, "n2 encrypts its data", "store", "add", "warm", store.url)
        shard = plain.listed("shards")[-1]["id"]
        wait_until(lambda: tool(plain, "shard", "move", shard, "--from", "n1", "--to", "n2")
                   and plain.listed("shards")[-1]["copies"] == ["n2"], "the shard is on n2")
        ask(plain, ARCHIVE, ("SET", "secret", "text"), ("SET", "timer", 1, "EX", 3))
        wait_until(lambda: ask(plain, ARCHIVE, ("EXISTS", "timer")) == [0], "a flush is overdue")
        assert metric(encrypted, "ostraka_unflushed_bytes") and not store.tables()
        order(plain, "store", "alter", "cold", "--allow-plaintext")
        wait_until(lambda: store.tables() and not store_warnings(plain), "n2 uploads")


def main():
    for check in (check_own_chunk_store, check_plaintext_needs_consent):
        with tempfile.TemporaryDirectory() as top:
            check(top)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
