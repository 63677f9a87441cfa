"""A stock redis-server follows unsharded databases and a sharded keyspace with REPLICAOF, under
random commands, a split, lost connections and a killed node, and then becomes a master.

The replica is OSTRAKA_NEWER_REDIS, if that is set."""

import contextlib
import os
import pathlib
import random
import re
import signal
import socket
import sys
import tempfile
import threading

import differential
import stream_differential
import workload
from backups import ask, create_keyspace, enable_changes, wait_for_backups
from harness import HANG_SECONDS, Cluster, Redis, skip, wait_until
from program import order

ORDERS = 17
NEWER_REDIS = os.environ.get("OSTRAKA_NEWER_REDIS") or None
FAR = 4102444800000  # 2100
USERS = """user default on nopass ~* &* +@all
user copy on >pw %R~* +psync +replconf +ping +select|17
user some on >pw ~a* +@all
"""
# These change the connection, block, or write to a database that is not followed.
LEFT_OUT = re.compile(rb"hello|client|reset|quit|select|auth|multi|exec|discard|watch|config|"
                      rb"b[lrz].*(pop|move).*|xread$|.*subscribe|wait|flushall|swapdb|move")
LIBRARY = "#!lua name=lib\nredis.register_function{function_name='f', " \
          "callback=function() return %d end, flags={'no-writes'}}"


class Gate:
    """Forwards one connection to a node, but holds the copy back until it is opened."""

    def __init__(self, node):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.is_holding, self.is_open = threading.Event(), threading.Event()
        threading.Thread(target=self.serve, args=(node,), daemon=True).start()

    def serve(self, node):
        with self.listener, self.listener.accept()[0] as replica, socket.socket() as master:
            master.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
            master.connect(("127.0.0.1", node.redis))
            threading.Thread(target=self.forward, args=(replica, master), daemon=True).start()
            self.forward(master, replica)

    def forward(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if b"$EOF:" in data:
                    self.is_holding.set()
                    self.is_open.wait()
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)


class Replica:
    def __init__(self, folder):
        self.log = pathlib.Path(folder, "redis.log")
        self.server = differential.start_redis("--dir", folder, "--logfile", str(self.log),
                                               program=NEWER_REDIS)
        if self.server is None:
            skip("redis-server is not installed")
        self.client = Redis(int(self.server.endpoint.rsplit(":", 1)[1]))

    def follow(self, port, user="", password=""):
        self.client.call("CONFIG", "SET", "masteruser", user, "masterauth", password)
        self.client.call("REPLICAOF", "127.0.0.1", port)

    def logged(self, text):
        return self.log.read_text(errors="replace").count(text)

    def copies(self):
        return self.logged("Full resync from master")

    def read(self, database, *command):
        return self.client.pipeline([("SELECT", database), command])[1]


def write_randomly(node, databases, rng, count):
    """Errors do not matter, because the replica is compared with the data."""
    sources = [workload.Workload(rng), stream_differential.Streams(rng)]
    commands = []
    while len(commands) < count:
        words = rng.choice(sources).command()
        if not LEFT_OUT.fullmatch(words[0].lower()) \
                and not {b"BLOCK", b"DB"} & set(map(bytes.upper, words)) \
                and (words[0].lower() != b"flushdb" or rng.random() < 0.1):
            commands.append(words)
    with node.client() as client:
        for first in range(0, count, 100):
            client.select(rng.choice(databases))
            client.pipeline(commands[first:first + 100])


def stream_of(client, key, compares_deleted_id):
    """Without what depends on the encoding, and what no command can set: the consumers' seen times
    and the pending IDs of deleted entries."""
    def fields(words):
        return dict(zip(words[::2], words[1::2]))
    stream = fields(client.insist("XINFO", "STREAM", key, "FULL", "COUNT", 0))
    groups = [fields(group) for group in stream[b"groups"]]
    ids = {entry[0] for entry in stream[b"entries"]}
    if not compares_deleted_id:
        stream[b"max-deleted-entry-id"] = None
    return ([stream[name] for name in (b"entries", b"last-generated-id", b"max-deleted-entry-id",
                                       b"entries-added")],
            [(group[b"name"], group[b"last-delivered-id"], group[b"entries-read"],
              [each for each in group[b"pending"] if each[0] in ids],
              [fields(each)[b"name"] for each in group[b"consumers"]])
             for group in groups])


def content(client, database, compares_deleted_id):
    readers = {
        "string": lambda key: client.insist("GET", key),
        "list": lambda key: client.insist("LRANGE", key, 0, -1),
        "set": lambda key: sorted(client.insist("SMEMBERS", key)),
        "hash": lambda key: sorted(zip(*[iter(client.insist("HGETALL", key))] * 2)),
        "zset": lambda key: [(member, float(score)) for member, score in zip(
            *[iter(client.insist("ZRANGE", key, 0, -1, "WITHSCORES"))] * 2)],
        "stream": lambda key: stream_of(client, key, compares_deleted_id)}
    client.select(database)
    return {key: (readers[client.insist("TYPE", key)](key), client.insist("PEXPIRETIME", key))
            for key in client.insist("KEYS", "*")}


def assert_follows(node, replica, targets):
    """`targets` maps the node's databases to those of the replica."""
    mark = os.urandom(8).hex().encode()
    for database, target in targets.items():
        ask(node, database, ("SET", "zz:mark", mark))
        wait_until(lambda at=target: replica.read(at, "GET", "zz:mark") == mark, "the mark arrives")
    assert not replica.logged("CRITICAL"), replica.log.read_text(errors="replace")
    # In later versions, a stream's highest deleted ID is lowered with its last ID.
    is_redis_7_0 = b"redis_version:7.0." in replica.client.insist("INFO", "server")
    with node.client() as client:
        for database, target in targets.items():
            ours = content(client, database, is_redis_7_0)
            theirs = content(replica.client, target, is_redis_7_0)
            for key in ours.keys() | theirs.keys():
                assert ours.get(key) == theirs.get(key), \
                    (database, key, str(ours.get(key))[:3000], str(theirs.get(key))[:3000])


def replication(node):
    with node.client() as client:
        return client.call("INFO", "replication").decode()


def copy_during_writes(node, replica, targets, rng, *login):
    """The large list fills the socket buffers, so the later keys are read after the writes."""
    databases = list(targets)
    write_randomly(node, databases, rng, 600)
    ask(node, databases[0], *[("RPUSH", "!large", *[os.urandom(32_000)] * 32)] * 8)
    rewind_streams(node, databases[0])
    gate = Gate(node)
    replica.follow(gate.port, *login)
    assert gate.is_holding.wait(HANG_SECONDS)
    ask(node, databases[0], ("LSET", "!large", 255, "changed"))
    write_randomly(node, databases, rng, 600)
    assert "state=send_bulk" in replication(node)
    gate.is_open.set()
    assert_follows(node, replica, targets)
    ask(node, databases[0], ("DEL", "!large"))
    replica.follow(node.redis, *login)


def edit_in_place(node, replica, database, target):
    """What the random commands rarely do."""
    ask(node, database, ("RPUSH", "{e}one", "x"), ("PEXPIREAT", "{e}one", FAR),
        ("LMOVE", "{e}one", "{e}one", "LEFT", "RIGHT"), ("RPUSH", "{e}many", *"abab" * 600),
        ("LINSERT", "{e}many", "AFTER", "b", "a"), ("LREM", "{e}many", -500, "a"),
        ("LREM", "{e}many", 300, "b"), ("LTRIM", "{e}many", 5, -7), ("RENAME", "{e}many", "{e}to"),
        ("SETRANGE", "{e}text", 5000, "x"), ("SETBIT", "{e}text", 9, 1),
        ("SETBIT", "{e}bits", 900_000, 1), ("APPEND", "{e}bits", "x"), ("COPY", "{e}bits", "{e}2"),
        ("PFADD", "{e}count", *range(3000)), ("SET", "{e}short", 1, "PX", 1))
    wait_until(lambda: replica.read(target, "EXISTS", "{e}count"), "the HyperLogLog arrives")
    replica.read(target, "PFCOUNT", "{e}count")  # caches its result in the replica's value
    ask(node, database, ("PFADD", "{e}count", *range(3000, 3300)))


def rewind_streams(node, database):
    """Redis 7.0 lets the last ID fall below a deleted ID, and later versions do not."""
    for key, rewind, added in (("{r}low", ["2-0"], "3-0"), ("{r}zero", ["0-0"], "0-1"),
                               ("{r}both", ["2-0", "MAXDELETEDID", "1-0"], "3-0")):
        ask(node, database, ("XADD", key, "5-0", "f", "v"), ("PEXPIREAT", key, FAR),
            ("XGROUP", "CREATE", key, "g", "4-0"), ("XGROUP", "CREATECONSUMER", key, "g", "c"),
            ("XDEL", key, "5-0"), ("XSETID", key, *rewind), ("XADD", key, added, "f", "w"))


def handshake(node, *login):
    client = node.client()
    replies = client.pipeline([*login, ("REPLCONF", "capa", "eof"), ("PSYNC", "?", -1)])
    return client, str(replies[-1])


def check_refusals(node):
    for user, said in (("default", "needs a replica of its own"),
                       ("default/replicate=0,orders", "needs a replica of its own"),
                       ("default/replicate=5", "ostraka keyspace alter 5 --changes"),
                       ("default/replicate=typo", "'typo': no keyspace has this name"),
                       ("default/replicate=0,0:1", "selected twice"),
                       ("default/replicate=0,2:0", "two databases"),
                       ("default/replicate=0:x", "NAME:NUMBER"),
                       ("some/replicate=0", "NOPERM"), ("copy/replicate=1", "NOPERM")):
        client, reply = handshake(node, ("AUTH", user, "pw"))
        with client:
            assert said in reply and len(reply) < 250 and client.call("PING") == "PONG", reply
    with contextlib.ExitStack() as idle:
        wait_until(lambda: "ostraka_redis_replicas:0" in replication(node), "no replica is left")
        for number in range(9):
            client, reply = handshake(node, ("AUTH", "default/replicate=0", "pw"))
            idle.enter_context(client)
            assert reply.startswith("FULLRESYNC" if number < 8 else "LOADING"), reply


def follow_unsharded(cluster, replica, rng):
    node, targets = cluster.nodes[0], {0: 0, 1: 1, 2: 2}
    ask(node, 1, ("SET", "k", 1), ("FUNCTION", "LOAD", LIBRARY % 1))
    enable_changes(node, "0")
    replica.follow(node.redis)
    wait_until(lambda: replica.logged("database 1 has keys but no change stream"), "the refusal")
    replica.client.call("REPLICAOF", "NO", "ONE")
    for database in "12":
        enable_changes(node, database)
    copy_during_writes(node, replica, targets, rng)
    assert replica.client.call("FCALL", "f", 0) == 1
    edit_in_place(node, replica, 2, 2)
    rewind_streams(node, 2)
    assert_follows(node, replica, targets)
    ask(node, 0, ("FUNCTION", "LOAD", "REPLACE", LIBRARY % 2), ("MULTI",), ("SET", "n", 0),
        ("SWAPDB", 0, 1), ("SET", "n", 1), ("SWAPDB", 2, 1), ("SWAPDB", 2, 2), ("MOVE", "n", 1),
        ("SWAPDB", 1, 0), ("EXEC",))
    write_randomly(node, list(targets), rng, 600)
    with node.client() as client:
        assert client.call("CLIENT", "KILL", "TYPE", "replica") == 1
    write_randomly(node, list(targets), rng, 600)
    assert_follows(node, replica, targets)
    wait_until(lambda: replica.client.call("FCALL", "f", 0) == 2, "the library is replaced")
    assert replica.copies() == 1 and replica.logged("Successful partial resynchronization") == 2
    assert re.search(r"slave0:ip=127.0.0.1,port=\d+,state=online,.*databases=0\+1\+2",
                     replication(node))

    ask(node, 3, ("SET", "left", "out"))
    wait_until(lambda: "database 3 has keys" in replication(node), "the replica is disconnected")
    replica.client.call("REPLICAOF", "NO", "ONE")
    ask(node, 3, ("FLUSHDB",))


def follow_field_ttls(cluster, replica):
    """The replica has the same TTLs, or is refused."""
    node, fields = cluster.nodes[0], ("kept", "ended", "added", "persisted", "goes")
    query = ("HPEXPIRETIME", "h", "FIELDS", len(fields), *fields)
    refusal = "a hash field has a TTL"
    enable_changes(node, "6")
    ask(node, 6, ("HSET", "h", *[word for field in fields for word in (field, 1)]),
        ("HPEXPIREAT", "h", FAR, "FIELDS", 3, "kept", "ended", "persisted"))
    replica.follow(node.redis, "default/replicate=6:3", "unused")
    if re.search(rb"redis_version:7\.(?!.*valkey_version:9)", replica.client.insist("INFO"), re.S):
        wait_until(lambda: refusal in replication(node), "the copy is refused")
        ask(node, 6, ("HPERSIST", "h", *query[2:]))
        assert_follows(node, replica, {6: 3})
        ask(node, 6, ("HPEXPIREAT", "h", FAR, "FIELDS", 1, "kept"))
        wait_until(lambda: b"master_link_status:down" in replica.client.insist("INFO"),
                   "the replica is disconnected")
    else:
        assert_follows(node, replica, {6: 3})
        assert replica.read(3, *query) == [FAR, FAR, -1, FAR, -1]
        ask(node, 6, ("HINCRBY", "h", "kept", 1), ("HSET", "h", "ended", 2),
            ("HPEXPIREAT", "h", FAR + 1, "FIELDS", 1, "added"), ("COPY", "h", "copied"),
            ("HPERSIST", "h", "FIELDS", 1, "persisted"), ("HPEXPIRE", "h", 1, "FIELDS", 1, "goes"))
        wait_until(lambda: not ask(node, 6, ("HEXISTS", "h", "goes"))[0], "the field expires")
        assert_follows(node, replica, {6: 3})
        assert replica.read(3, *query) == [FAR, -1, FAR + 1, -1, -2]
        assert replica.read(3, query[0], "copied", *query[2:]) == [FAR, -1, FAR + 1, FAR, -1]
    replica.client.call("REPLICAOF", "NO", "ONE")


def follow_a_selection(cluster, replica, rng):
    """A swap with another database causes a new copy, and a resharding causes none."""
    node, targets, before = cluster.nodes[0], {1: 7}, replica.copies()
    replica.follow(node.redis, "default/replicate=1:7", "unused")
    assert_follows(node, replica, targets)
    assert replica.read(0, "DBSIZE") == 0
    ask(node, 1, ("SWAPDB", 1, 2))
    assert_follows(node, replica, targets)
    assert replica.copies() == before + 2 and "SWAPDB" in replication(node)
    order(node, "keyspace", "alter", 1, "--partition", "slots", "--shards", 3)
    write_randomly(node, [1], rng, 100)
    assert_follows(node, replica, targets)
    ask(node, 1, ("MULTI",), ("FLUSHDB",), ("MSET", "a", 1, "b", 2, "c", 3), ("EXEC",))
    write_randomly(node, [1], rng, 300)
    assert_follows(node, replica, targets)
    assert replica.copies() == before + 2
    replica.client.call("REPLICAOF", "NO", "ONE")


def follow_sharded(cluster, replica, rng, users):
    first, second = cluster.nodes[:2]
    targets, login = {ORDERS: 0}, ("copy/replicate=orders", "pw")
    create_keyspace(cluster, "orders", ORDERS, "--partition", "range", "--split-at", "b,m",
                    "--changes", "1h")
    enable_changes(first, "orders")
    check_refusals(second)
    before = replica.copies()
    copy_during_writes(first, replica, targets, rng, *login)
    ask(first, ORDERS, ("MULTI",), ("SET", "a", 1), ("FLUSHDB",), ("SET", "aa", 2),
        ("SET", "z", 3), ("EXEC",))
    shard = [each for each in first.listed("shards") if each.get("keyspace") == "orders"][-1]
    order(first, "shard", "split", shard["id"], "--at", "t")
    write_randomly(second, [ORDERS], rng, 800)
    edit_in_place(first, replica, ORDERS, 0)
    assert_follows(first, replica, targets)
    assert replica.copies() == before + 1

    first.kill()
    replica.follow(second.redis, *login)
    ask(second, ORDERS, ("MSET", "a", 1, "c", 1, "n", 1, "z", 1))
    assert_follows(second, replica, targets)
    assert replica.copies() == before + 2

    users.write_text(USERS.replace(" +select|17", ""))
    second.process.send_signal(signal.SIGHUP)
    wait_until(lambda: replica.logged("NOPERM"), "the replica has lost its permission")
    replica.client.call("REPLICAOF", "NO", "ONE")
    assert replica.read(0, "INCR", "z") == 2 and ask(second, ORDERS, ("GET", "z")) == [b"1"]


def main():
    seed = int(os.environ.get("OSTRAKA_SEED", random.randrange(1 << 32)))
    print(f"OSTRAKA_SEED={seed}", flush=True)
    rng = random.Random(seed)
    with tempfile.TemporaryDirectory() as folder:
        users = pathlib.Path(folder, "users.acl")
        users.write_text(USERS)
        replica = Replica(folder)
        try:
            with Cluster(3, flags=("--aclfile", str(users))) as cluster:
                cluster.start_all()
                wait_for_backups(cluster)
                follow_unsharded(cluster, replica, rng)
                follow_a_selection(cluster, replica, rng)
                follow_field_ttls(cluster, replica)
                follow_sharded(cluster, replica, rng, users)
        finally:
            replica.server.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
