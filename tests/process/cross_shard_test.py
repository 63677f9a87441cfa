"""Cross-shard and cross-database commands on three nodes: blocking on several keys, also while a
split separates them; moving values between databases; and FLUSHALL. tests/redis compares the
replies of all such commands with Redis."""

import contextlib
import json
import subprocess
import sys

from harness import Cluster, binary, wait_until

RANGES, SLOTS = 17, 18


def command(node, *words):
    subprocess.run([binary(), *map(str, words), "--endpoint", f"127.0.0.1:{node.http}"],
                   stdout=subprocess.DEVNULL, timeout=60, check=True)


def shards(node):
    status, body = node.get("/admin/shards")
    return json.loads(body)["shards"] if status == 200 else []


def connect(node, database=RANGES):
    client = node.client()
    wait_until(lambda: client.pipeline([("SELECT", database)]) == ["OK"], "it has the database")
    return client


@contextlib.contextmanager
def waiting(node, *words):
    """Returns a blocked client that the leaders of all shards have registered."""
    with connect(node) as waiter, connect(node) as other:
        number = waiter.call("CLIENT", "ID")
        waiter.socket.sendall(waiter.encode(*words))
        wait_until(lambda: b" flags=b " in other.call("CLIENT", "LIST", "ID", number),
                   "it waits")
        for probe in ("a-probe", "m-probe", "z-probe"):  # a node registers its waiters in order
            other.call("RPUSH", probe, 1)
            other.call("BLPOP", probe, 0)
        yield waiter


def any_key_wakes(nodes, client):
    for node, key in zip(nodes, (b"a", b"m", b"z")):
        with waiting(node, "BLPOP", "a", "m", "z", 0) as waiter:
            client.call("RPUSH", key, "item")
            assert waiter.read() == [key, b"item"]
        with waiting(node, "BZMPOP", 0, 3, "a", "m", "z", "MAX") as waiter:
            client.call("ZADD", key, 1, "member")
            assert waiter.read() == [key, [[b"member", b"1"]]]
        with waiting(node, "XREAD", "BLOCK", 0, "STREAMS", "a", "m", "z", 1, 2, 3) as waiter:
            client.call("XADD", key, "4-0", "f", "v")
            assert waiter.read() == [[key, [[b"4-0", [b"f", b"v"]]]]]
        assert client.call("DEL", "a", "m", "z") == 1


def one_element_goes_to_one_waiter(nodes, client):
    with waiting(nodes[0], "BLPOP", "a", "z", 0) as first, \
            waiting(nodes[0], "BLMOVE", "z", "m", "LEFT", "LEFT", 0) as second:
        client.call("RPUSH", "z", "one")
        assert first.read() == [b"z", b"one"]
        client.call("RPUSH", "a", "stays")
        client.call("RPUSH", "z", "two")
        assert second.read() == b"two"
    assert client.pipeline([("LPOP", key) for key in "amz"]) == [b"stays", b"two", None]


def the_order_of_keys_counts(nodes, client):
    for node in nodes:
        with connect(node) as taker:
            for keys in ((b"a", b"z"), (b"z", b"a")):
                client.pipeline([("RPUSH", key, "item") for key in keys])
                assert [taker.call("BLPOP", *keys, 0)[0] for _ in keys] == list(keys)


def keys_of_other_types(nodes, client):
    with waiting(nodes[1], "BLPOP", "a", "z", 0) as waiter:
        client.call("SET", "a", "string")
        client.call("RPUSH", "z", "item")
        assert waiter.read() == [b"z", b"item"]
    assert str(client.pipeline([("BLPOP", "z", "a", 0)])[0]).startswith("WRONGTYPE")
    client.call("DEL", "a")


def a_split_parts_the_keys(nodes, client):
    before = shards(nodes[0])
    last = [shard["id"] for shard in before if shard["keyspace"] == "ranges"][-1]
    with waiting(nodes[1], "BLPOP", "u", "y", 0) as together, \
            waiting(nodes[2], "BLPOP", "a", "v", "z", 0) as apart:
        command(nodes[0], "shard", "split", last, "--at", "x")
        wait_until(lambda: len(shards(nodes[0])) > len(before), "it is split")
        for waiter, key in ((together, b"y"), (apart, b"z")):
            client.call("RPUSH", key, "item")
            assert waiter.read() == [key, b"item"]


def values_change_their_database(client):
    fields = [word for i in range(300) for word in (f"f{i}", i)]
    client.call("HSET", "a", *fields)
    client.call("HEXPIREAT", "a", 4102444800, "FIELDS", 1, "f7")
    client.call("EXPIREAT", "a", 4102444900)
    for database in (SLOTS, 3, RANGES):
        assert client.pipeline([("MOVE", "a", database), ("EXISTS", "a"), ("SELECT", database),
                                ("HLEN", "a"), ("HEXPIRETIME", "a", "FIELDS", 2, "f7", "f8"),
                                ("EXPIRETIME", "a")]) == [1, 0, "OK", 300, [4102444800, -1],
                                                          4102444900]


def a_value_larger_than_the_reads_that_may_wait(client):
    size = client.call("SETRANGE", "m", 9 << 20, "x")
    assert client.pipeline([("RENAME", "m", "z"), ("BITCOUNT", "z"), ("STRLEN", "z"),
                            ("DEL", "m", "z")]) == ["OK", 4, size, 1]


def sets_too_large_to_be_combined(client):
    for key in ("m", "z"):
        for first in range(0, 102_000, 2000):  # separately: a single entry would stall a node
            client.call("SADD", key, *range(first, first + 2000))
    refusal, stored, _ = client.pipeline([("SUNIONSTORE", "union", "m", "z"), ("EXISTS", "union"),
                                          ("DEL", "m", "z")])
    assert "more elements than one command may look at" in str(refusal) and stored == 0, refusal


def flushall_spares_keyspaces_that_are_not_selected(client):
    def left_by_flushall(selected):
        for database in (3, RANGES, SLOTS):
            client.pipeline([("SELECT", database), ("MSET", "a", 1, "z", 1)])
        assert client.pipeline([("SELECT", selected), ("FLUSHALL",)]) == ["OK", "OK"]
        return [client.pipeline([("SELECT", database), ("DBSIZE",)])[1]
                for database in (3, RANGES, SLOTS)]

    assert left_by_flushall(0) == [0, 2, 2]
    assert left_by_flushall(RANGES) == [0, 0, 2]
    assert client.pipeline([("MULTI",), ("DBSIZE",), ("FLUSHALL",), ("SET", "k", 1), ("DBSIZE",),
                            ("EXEC",)])[-1] == [2, "OK", "OK", 1]


def a_client_that_is_not_told_of_its_own_writes_flushes(node):
    with connect(node) as client, connect(node) as listener:
        client.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"), "NOLOOP")
        assert client.pipeline([("MSET", "a", 1, "z", 1), ("FLUSHDB",), ("DBSIZE",)]) == [
            "OK", "OK", 0]


def databases_are_swapped_unless_they_are_large(client):
    def fill(first, count):
        for at in range(first, first + count, 1000):
            client.call("MSET", *(word for i in range(at, at + 1000) for word in (f"k{i}", i)))

    client.pipeline([("SELECT", RANGES), ("FLUSHDB",), ("MSET", "a", 1, "z", 2),
                     ("SELECT", SLOTS), ("FLUSHDB",)])
    fill(0, 3000)
    assert client.pipeline([("SWAPDB", SLOTS, RANGES), ("DBSIZE",), ("GET", "z"),
                            ("SELECT", RANGES), ("DBSIZE",), ("GET", "k2999")]) == [
        "OK", 2, b"2", "OK", 3000, b"2999"]
    fill(3000, 18_000)
    refusal, size = client.pipeline([("SWAPDB", 3, RANGES), ("DBSIZE",)])
    assert "up to 20000 keys" in str(refusal) and size == 21_000, refusal
    client.call("FLUSHDB")


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        nodes = cluster.nodes
        with nodes[0].client() as client:
            wait_until(lambda: client.pipeline([("SCARD", "a")]) == [0], "it knows its version")
        fixed = ("--split-ops", 0, "--split-bytes", 0)
        command(nodes[0], "keyspace", "create", "ranges", "--db", RANGES, "--partition", "range",
                "--split-at", "g,t", *fixed)
        command(nodes[0], "keyspace", "create", "slots", "--db", SLOTS, "--partition", "slots",
                "--shards", 2, *fixed)
        connect(nodes[0], SLOTS).close()
        with connect(nodes[0]) as client:
            any_key_wakes(nodes, client)
            one_element_goes_to_one_waiter(nodes, client)
            the_order_of_keys_counts(nodes, client)
            keys_of_other_types(nodes, client)
            a_split_parts_the_keys(nodes, client)
            values_change_their_database(client)
            a_value_larger_than_the_reads_that_may_wait(client)
            sets_too_large_to_be_combined(client)
            flushall_spares_keyspaces_that_are_not_selected(client)
            databases_are_swapped_unless_they_are_large(client)
        a_client_that_is_not_told_of_its_own_writes_flushes(nodes[0])
    return 0


if __name__ == "__main__":
    sys.exit(main())
