"""Key ranges and prefix scans on real servers: against Redis and etcd, on cold and shared storage,
at a standby and a Redis Cluster address, and from the command line."""

import os
import pathlib
import random
import shutil
import subprocess
import sys

from backups import ask, at, create_keyspace, running, wait_for_backups
from etcd_redis_test import select_etcd
from etcd_servers import EtcdCluster, RealEtcd
from harness import Cluster, Redis, die_with_parent, free_ports, skip, wait_until
from program import FAILED, USAGE, order, run
from shared_storage_test import SHARED, metric, wait_until_flushed
from standbys import follow

RANGES, SLOTS, ARCHIVE = 20, 21, 22
# Everything that is special in a pattern, a hash tag or the end of a prefix.
KEY_PARTS = (b"a", b"b", b"{a}", b"{", b"}", b"*", b"[", b"\\", b"\0", b"\xff")
PATTERN_PARTS = (*KEY_PARTS, b"{a}", b"\\*", b"\\{", b"\\\\", b"?", b"[ab]", b"[^a]")


def drawn(rng, parts, least=1):
    return b"".join(rng.choices(parts, k=rng.randint(least, 3)))


def scanned(client, *options):
    cursor, keys = 0, []
    while cursor != b"0":
        cursor, page = client.call("SCAN", cursor, *options)
        keys += page
    return keys


def pages(client, command, low, high, *options):
    """The second element of each reply, up to the end of the range."""
    bounds = [low, high]
    while None not in bounds:
        bounds["REV" in options], result = client.call(command, *bounds, *options)
        yield result


def in_range(client, low, high, *options):
    return [entry for page in pages(client, "OSTRAKA.RANGE", low, high, *options) for entry in page]


def connect_when_up(port):
    def attempt():
        try:
            return Redis(port)
        except OSError:
            return None
    return wait_until(attempt, f"port {port} accepts connections")


def check_patterns_against_redis(node, cluster_port, rng):
    [port] = free_ports(1)
    server = subprocess.Popen(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save",
                               ""], stdout=subprocess.DEVNULL, preexec_fn=die_with_parent)
    try:
        with connect_when_up(port) as redis, Redis(cluster_port) as by_slots:
            writes = [("SET", key, 1) for key in {drawn(rng, KEY_PARTS) for _ in range(600)}]
            redis.pipeline(writes)
            clients = {"the Redis Cluster address": by_slots}
            for database in (1, RANGES, SLOTS):
                ask(node, database, *writes)
                clients[f"database {database}"] = client = node.client()
                client.select(database)
            matched = 0
            for _ in range(300):
                pattern = drawn(rng, PATTERN_PARTS, 0) + rng.choice((b"", b"*", b"*"))
                expected = sorted(redis.call("KEYS", pattern))
                matched += bool(expected)
                for name, client in clients.items():
                    assert sorted(client.call("KEYS", pattern)) == expected, (name, pattern)
                    found = scanned(client, "MATCH", pattern, "COUNT", rng.choice((7, 100)))
                    assert sorted(found) == expected, (name, pattern)
            assert matched > 100, matched
            tagged = sorted(redis.call("KEYS", "{a}*"))
            assert in_range(by_slots, "[{a}", "({a~", "LIMIT", 7) == tagged
            longer_than_any_key = b"[{a}" + b"\0" * 300_000
            assert in_range(by_slots, longer_than_any_key, "({a~") == [
                key for key in tagged if key > longer_than_any_key[1:]]
            assert sum(pages(by_slots, "OSTRAKA.DELRANGE", "[{a}", "({a~")) == len(tagged)
    finally:
        server.kill()
        server.wait()


def check_ranges_against_etcd(node, rng):
    with RealEtcd() as real, real.gateway() as etcd, node.client() as client:
        select_etcd(node, client)
        listed = deleted = 0
        for step in range(200):
            for _ in range(3):
                key, value = drawn(rng, KEY_PARTS), b"%d" % step
                etcd.put(key, value)
                client.call("SET", key, value)
            low, high = sorted((drawn(rng, KEY_PARTS), drawn(rng, KEY_PARTS) + b"\1"))
            bounds, limit = (b"[" + low, b"(" + high), ("LIMIT", rng.randint(1, 20))
            for sort_order, options in (("ASCEND", limit), ("DESCEND", (*limit, "REV"))):
                found = etcd.call("kv/range", key=low, range_end=high, sort_order=sort_order)
                expected = [[kv["key"], b"string", kv["value"]] for kv in found.get("kvs", [])]
                assert in_range(client, *bounds, "WITHVALUES", *options) == expected, bounds
                listed += len(expected)
            if step % 25 == 24:
                count = etcd.call("kv/deleterange", key=low, range_end=high).get("deleted", 0)
                assert sum(pages(client, "OSTRAKA.DELRANGE", *bounds, *limit)) == count, bounds
                deleted += count
        assert listed and deleted


def check_command_line(node):
    def tool(*words):
        return run(*words, *at(node), "--db", 2)

    ask(node, 2, *(("SET", f"log:{i:04}", i) for i in range(2500)), ("SET", "log;", "kept"),
        ("HSET", "log:hash", "f", "v"))
    assert tool("scan", "--from", "log:0998", "--to", "log:1000").stdout == "log:0998\nlog:0999\n"
    assert tool("scan", "--reverse", "--limit", 3, "--values").stdout == (
        "log;\tkept\nlog:hash\nlog:2499\t2499\n")
    assert len(tool("scan", "--to", "log:2400", "--limit", 1500).stdout.split()) == 1500
    assert tool("scan", "--to", "log:2400", "--reverse").stdout.split() == [
        f"log:{i:04}" for i in reversed(range(2400))]
    for words in (("scan", "*", "--reverse"), ("del",), ("del", "--prefix", ""),
                  ("del", "key", "--prefix", "log:")):
        assert tool(*words).returncode == USAGE, words
    refused = run("del", "--prefix", "a", *at(node), "--db", SLOTS)
    assert refused.returncode == FAILED and "{tag}" in refused.stderr, refused

    ask(node, 2, ("ACL", "SETUSER", "half", "on", "nopass", "+@all", "~log:[01]*"))
    partial = tool("del", "--prefix", "log:", "--user", "half", "--password", "any")
    [left] = ask(node, 2, ("DBSIZE",))
    assert (partial.returncode, partial.stdout) == (FAILED, ""), partial
    assert "NOPERM" in partial.stderr and f"after {2502 - left} deleted" in partial.stderr, partial
    assert tool("del", "--prefix", "log:").stdout == f"{left - 1}\n"
    assert tool("scan").stdout == "log;\n"


def check_cold_data_and_tombstones(cluster):
    """Both directions wait for the disk or the store in the background, and cross a deleted range
    in bounded steps."""
    node, store = cluster.nodes[0], pathlib.Path(cluster.folder, "store")
    store.mkdir()
    order(node, "store", "add", "cold", f"file://{store}")
    create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--partition", "range")
    entries = [[b"k%05d" % i, b"string", b"%d" % i * 20] for i in range(30_000)]
    for database in (3, ARCHIVE):
        for first in range(0, len(entries), 1000):
            ask(node, database, ("MSET", *(x for e in entries[first:first + 1000] for x in e[::2])))
    wait_until_flushed([node])
    for options, expected in (((), entries), (("REV",), entries[::-1])):
        node.stop()
        shutil.rmtree(node.folder / "table-cache", ignore_errors=True)
        node.start()
        for database in (3, ARCHIVE):
            ask(node, database, ("EXISTS", "a"))
            with node.client() as client:
                client.select(database)
                blocked = metric(node, "ostraka_engine_blocking_reads_total")
                assert in_range(client, "-", "+", "WITHVALUES", "LIMIT", 999, *options) == expected
                assert metric(node, "ostraka_engine_blocking_reads_total") == blocked, database
    for database in (3, ARCHIVE):
        with node.client() as client:
            client.select(database)
            assert sum(pages(client, "OSTRAKA.DELRANGE", "(k00000", "(k29999")) == 29_998
            assert in_range(client, "-", "+", "LIMIT", 1) == [b"k00000", b"k29999"]
            assert in_range(client, "-", "+", "LIMIT", 1, "REV") == [b"k29999", b"k00000"]


def check_standby():
    with running(1) as primary, running(1) as standby:
        ask(primary.nodes[0], 0, ("MSET", "a", 1, "b", 2, "c", 3))
        follow(standby, primary)
        with standby.nodes[0].client() as client:
            assert in_range(client, "-", "+", "REV") == [b"c", b"b", b"a"]
            [refusal] = client.pipeline([("OSTRAKA.DELRANGE", "-", "+")])
            assert str(refusal).startswith("READONLY"), refusal
            assert ask(primary.nodes[0], 0, ("OSTRAKA.DELRANGE", "-", "[b")) == [[None, 2]]
            wait_until(lambda: in_range(client, "-", "+") == [b"c"], "the standby has the deletes")


def main():
    if shutil.which("redis-server") is None:
        skip("redis-server is not installed")
    seed = int(os.environ.get("OSTRAKA_SEED", 1))
    print(f"seed {seed}", flush=True)
    [port] = free_ports(1)
    with EtcdCluster(1, flags=("--redis-cluster", f"slots=127.0.0.1:{port}")) as cluster:
        cluster.start_all()
        create_keyspace(cluster, "ranges", RANGES, "--partition", "range", "--split-at",
                        "a,a{,b,{a}")
        create_keyspace(cluster, "slots", SLOTS, "--shards", 3)
        check_patterns_against_redis(cluster.nodes[0], port, random.Random(seed))
        check_ranges_against_etcd(cluster.nodes[0], random.Random(seed))
        check_command_line(cluster.nodes[0])
    with Cluster(1, flags=("--store-flush-after", "1s", "--cache-mb", "0")) as cluster:
        cluster.start_all()
        wait_for_backups(cluster)
        check_cold_data_and_tombstones(cluster)
    check_standby()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
