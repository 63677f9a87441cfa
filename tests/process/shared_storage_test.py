"""Keyspaces with shared storage on real nodes: their life in a cluster, and stores that fail."""

import os
import pathlib
import random
import shutil
import sys
import tempfile

from backups import ask, create, create_keyspace, restore, running
from harness import Cluster, RedisError, wait_until
from nemesis_store import Store, store_warnings
from program import FAILED, end, order, tool
from s3_server import BUCKET, MISSING, S3Server, weed

ARCHIVE = 20
FLAGS = ("--store-flush-after", "1s", "--store-collect-every", "1s",
         "--store-backlog-mb", "4", "--cache-mb", "0")
SHARED = ("--storage", "shared", "--store", "cold", "--split-ops", 0, "--split-bytes", 0)
VALUES = {f"key{i:04}": random.Random(i).randbytes(1500) for i in range(1000)}
DATA_BYTES = sum(map(len, VALUES.values()))


def metric(node, name):
    lines = node.get("/metrics")[1].splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(name))


def wait_until_flushed(nodes):
    wait_until(lambda: sum(metric(node, "ostraka_table_bytes") for node in nodes)
               and not any(metric(node, "ostraka_unflushed_bytes") for node in nodes),
               "all writes are in tables")


def create_archive(cluster, url, *flags):
    node = cluster.nodes[0]
    wait_until(lambda: tool(node, "store", "add", "cold", url).returncode == 0, "cold is added")
    order(node, "store", "alter", "cold", "--keep-unused", "0s")
    create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--partition", "range", *flags)
    ask(node, ARCHIVE, *(("SET", key, value) for key, value in VALUES.items()))
    wait_until_flushed(cluster.nodes)


def check_values(node, database=ARCHIVE):
    assert ask(node, database, *(("GET", key) for key in VALUES)) == list(VALUES.values())


def reply_to(node, *words):
    with node.client() as client:
        client.select(ARCHIVE)
        return client.pipeline([words])[0]


def restart(node):
    """Afterwards only the first keys are cached. The node replays its log, and so has some rows
    locally until it drops them again."""
    node.kill()
    node.start()
    wait_until(lambda: reply_to(node, "GET", "key0000") == VALUES["key0000"] and
               metric(node, "ostraka_table_cache_memory_bytes"), "a read needs a table")


def wait_for_warning(node, text):
    wait_until(lambda: text in store_warnings(node), f"the status has {text!r}")


def refused(node, said, *words):
    done = tool(node, *words)
    assert done.returncode != 0 and said in done.stderr, (words, done.stderr)


def check_wrong_input(node, top):
    refused(node, "must begin with", "store", "add", "other", "ftp://host/folder")
    refused(node, "does not work", "store", "add", "other", f"file://{top}/missing")
    refused(node, "the store 'cold' is", "store", "add", "cold", f"file://{top}")
    refused(node, "keyspace 'archive' has its data", "store", "remove", "cold")
    refused(node, "ostraka store add warm", "keyspace", "create", "k", "--storage", "shared",
            "--store", "warm")
    refused(node, "consensus", "keyspace", "create", "k", "--storage", "shared", "--store", "cold",
            "--replication", "chain")


def check_split_shares_tables(cluster, store):
    node, tables = cluster.nodes[0], store.tables()
    order(node, "shard", "split", node.listed("shards")[-1]["id"], "--at", "key0500")
    wait_until(lambda: len(node.listed("shards")) == 2, "the shard is split")
    check_values(node)
    assert all(table.exists() for table in tables)
    assert sum(table.stat().st_size for table in store.tables()) < 1.5 * DATA_BYTES


def check_new_node_reads_the_store(cluster):
    first = cluster.nodes[0]
    new = cluster.add_node("n4")
    new.flags = [*FLAGS, "--peer", f"127.0.0.1:{new.peer}", "--join", f"127.0.0.1:{first.peer}"]
    new.start()
    cluster.node("n3").kill()
    wait_until(lambda: tool(first, "member", "remove", "n3", "--force").returncode == 0,
               "the killed node is removed")
    for shard in first.listed("shards"):
        wait_until(lambda s=shard: tool(first, "shard", "transfer", s["id"], "--to", "n4",
                                        "--pin").returncode == 0, "the new node leads")
    wait_until(lambda: check_values(new) or
               metric(new, "ostraka_store_read_bytes_total") > DATA_BYTES, "n4 reads the store")
    stored = sum(path.stat().st_size for path in new.folder.glob("engine/**/*.sst"))
    assert stored < DATA_BYTES / 4, "the tables were copied"


def check_warning_ends_without_an_upload(cluster, store):
    """The node whose upload failed leads no shard when the store returns."""
    first, leader = cluster.nodes[0], cluster.node("n4")
    store.set_reachable(False)
    ask(first, ARCHIVE, ("SET", "key0000", VALUES["key0000"]))
    # A checkpoint may fail first, and no flush starts while the store is known to be down.
    wait_until(lambda: not metric(leader, "ostraka_store_up"), "the store counts as down")
    for shard in first.listed("shards"):
        order(first, "shard", "transfer", shard["id"], "--to", "n1", "--pin")
    store.set_reachable(True)
    wait_until(lambda: metric(leader, "ostraka_store_up"), "the store counts as up")


def check_garbage_collection(node, store):
    foreign = store.tables()[0].with_name("notes.txt")
    foreign.write_text("not a table")
    old = store.tables()
    ask(node, ARCHIVE, ("FLUSHDB",))
    wait_until(lambda: not any(table.exists() for table in old), "the old tables are deleted")
    ask(node, ARCHIVE, ("SET", "k", "v"))
    wait_until(store.tables, "there is a new table")
    order(node, "keyspace", "drop", "archive", "--yes")
    wait_until(lambda: tool(node, "store", "remove", "cold").returncode == 0, "cold is removed")
    assert not store.tables() and foreign.exists()


def check_restore(folder, top):
    """The backup does not depend on the first cluster's store."""
    pathlib.Path(top, "second").mkdir()
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        wait_until(lambda: node.status()["cluster_version"] >= 5, "the version has stores")
        assert "ostraka store add cold" in restore(folder, node).communicate()[0]
        order(node, "store", "add", "cold", f"file://{top}/second")
        end(restore(folder, node))
        wait_until_flushed([node])
        check_values(node)


def check_life_cycle(top):
    store = Store(top)
    with running(3, FLAGS) as cluster:
        node = cluster.nodes[0]
        create_archive(cluster, store.url)
        assert "archive" in order(node, "store", "list")
        check_wrong_input(node, top)
        check_split_shares_tables(cluster, store)
        check_new_node_reads_the_store(cluster)
        check_warning_ends_without_an_upload(cluster, store)
        order(node, "shard", "verify")
        end(create(f"{top}/backup", node))
        check_garbage_collection(node, store)
    check_restore(f"{top}/backup", top)


def check_outage(node, set_reachable):
    restart(node)
    set_reachable(False)
    for command in (("GET", "key0999"), ("APPEND", "key0500", "x"), ("KEYS", "*")):
        assert str(reply := reply_to(node, *command)).startswith("STOREDOWN"), (command, reply)
    assert reply_to(node, "GET", "key0000") == VALUES["key0000"]
    wait_for_warning(node, "cannot use the store 'cold'")
    written = []

    def is_refused():
        reply = reply_to(node, "SET", f"new{len(written)}", "x" * 50_000)
        written.extend([f"new{len(written)}"] if reply == "OK" else [])
        return str(reply).startswith("STOREDOWN") and "--store-backlog-mb" in str(reply)
    wait_until(is_refused, "the backlog is full")
    assert 4 << 20 <= 50_100 * len(written) < 8 << 20, len(written)
    assert ask(node, 0, ("SET", "other", "keyspace")) == ["OK"]
    node.kill()
    node.start()
    set_reachable(True)
    wait_until(lambda: reply_to(node, "SET", "k", "v") == "OK", "writes are accepted again")
    wait_until_flushed([node])
    assert ask(node, ARCHIVE, ("EXISTS", *written, f"new{len(written)}")) == [len(written)]
    check_values(node)
    wait_until(lambda: not store_warnings(node), "the warning ends")


def check_damage(node, store):
    tables = {table: table.read_bytes() for table in store.tables()}
    for damage in (lambda table: table.write_bytes(os.urandom(len(tables[table]))),
                   pathlib.Path.unlink):
        node.stop()
        for table in tables:
            damage(table)
        node.start()
        wait_until(lambda: ".table" in str(reply_to(node, "GET", "key0001")), "a table is named")
        for command in (("EXISTS", "key0001"), ("SETNX", "key0001", "x"), ("KEYS", "*")):
            assert isinstance(reply_to(node, *command), RedisError), command
        wait_for_warning(node, "cannot read")
    end(create(store.objects.with_name("incomplete"), node), FAILED, ".table")
    for table, content in tables.items():
        table.write_bytes(content)
    check_values(node)


def check_copied_cluster(node):
    """A copy of the data directory must not delete the tables of the original."""
    with Cluster(0) as other:
        copy = other.add_node(node.name)
        copy.flags = [*FLAGS, "--peer", f"127.0.0.1:{copy.peer}"]
        node.stop()
        shutil.copytree(node.folder, copy.folder)
        node.start()
        copy.start()
        for each in (node, copy):
            wait_until(lambda n=each: b"a copy of the cluster" in n.output(), "the twin is noticed")
        ask(copy, ARCHIVE, ("FLUSHDB",))
        skipped = metric(copy, "ostraka_table_collections_skipped_total")
        wait_until(lambda: metric(copy, "ostraka_table_collections_skipped_total") > skipped + 2,
                   "three more rounds")
        assert not metric(copy, "ostraka_tables_deleted_total")
    order(node, "store", "alter", "cold", "--take-over")
    restart(node)
    check_values(node)


def check_failing_folder(top):
    store = Store(top)
    with running(1, FLAGS) as cluster:
        create_archive(cluster, store.url)
        check_damage(cluster.nodes[0], store)
        check_copied_cluster(cluster.nodes[0])
        check_outage(cluster.nodes[0], store.set_reachable)


def check_s3():
    with S3Server() as server, running(1, (*FLAGS, "--reactors", "2")) as cluster:
        create_archive(cluster, f"s3://{BUCKET}/shared")
        check_outage(cluster.nodes[0], lambda is_up: server.start() if is_up else server.stop())


def check_own_chunk_store():
    with running(3, FLAGS) as cluster:
        create_keyspace(cluster, "chunks", 30, "--replication", "chain", "--shards", 2)
        nodes = ",".join(f"127.0.0.1:{node.redis}" for node in cluster.nodes)
        create_archive(cluster, f"ostraka://{nodes}/30/tables")
        for node in cluster.nodes:
            node.kill()
        cluster.start_all()
        wait_until(lambda: reply_to(node, "GET", "key0000") == VALUES["key0000"], "the store is up")
        check_values(node)


def main():
    for check in (check_life_cycle, check_failing_folder):
        with tempfile.TemporaryDirectory() as top:
            check(top)
    check_own_chunk_store()
    if weed():
        check_s3()
    else:
        print(f"S3 is left out: {MISSING}")
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
