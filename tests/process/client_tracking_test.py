"""Client-side caching (CLIENT TRACKING) with python3-redis on three nodes, while other clients
write through another node and the leader is killed.

Every overwritten value is invalidated, reads never go back in time, and subscribers get each
keyspace notification once. BCAST clients hear of writes in every kind of sharded keyspace.
"""

import itertools
import random
import sys
import threading
import time
from collections import Counter
from typing import Optional

import backups
from harness import HANG_SECONDS, Cluster, Node, Redis, wait_until
from program import order
from redis_py import connect, redis

KEYS = [f"key:{i}" for i in range(20)]
STALE = "__redis__:invalidate"
WHOLE, CUT = 0, 16  # databases


class Reader(threading.Thread):
    """Serves reads from its cache until an invalidation arrives."""

    def __init__(self, node: Node, database: int) -> None:
        super().__init__(daemon=True)
        self.listener = connect(node.redis, decode_responses=True,
                                client_name=f"reader-{database}").pubsub()
        self.listener.subscribe(STALE)
        self.listener.get_message(timeout=HANG_SECONDS)
        redirect = next(c["id"] for c in connect(node.redis).client_list()
                        if c["name"] == f"reader-{database}")
        self.client = connect(node.redis, db=database, single_connection_client=True,
                              socket_timeout=HANG_SECONDS)
        self.client.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", redirect)
        self.copies: dict[str, Optional[int]] = {}
        self.newest: Counter[str] = Counter()
        self.hits = self.told = 0
        self.ends = False
        self.failure: Optional[str] = None

    def hear(self) -> None:
        while message := self.listener.get_message():
            if message["type"] != "message":
                continue
            self.told += 1
            if message["data"] is None:
                self.copies.clear()
            else:
                for key in message["data"]:
                    self.copies.pop(key, None)

    def get(self, key: str) -> int:
        self.hear()
        value = self.copies.get(key)
        if value is not None:
            self.hits += 1
        else:
            self.copies[key] = None  # in flight: an invalidation now applies to the reply
            value = int(self.client.get(key) or 0)
            self.hear()
            if key in self.copies:
                self.copies[key] = value
        assert value >= self.newest[key], f"{key} was {self.newest[key]} and is {value}"
        self.newest[key] = value
        return value

    def run(self) -> None:
        try:
            while not self.ends:
                try:
                    self.get(random.choice(KEYS))
                except redis.RedisError:
                    time.sleep(0.02)  # there is no leader
        except Exception as error:  # reported by the test
            self.failure = repr(error)


class Writer(threading.Thread):
    """Increments keys, so that each write has a unique value and its own notification."""

    def __init__(self, node: Node, database: int) -> None:
        super().__init__(daemon=True)
        self.client = connect(node.redis, db=database, socket_timeout=HANG_SECONDS)
        self.writes = 0
        self.ends = False

    def run(self) -> None:
        while not self.ends:
            try:
                self.client.incr(random.choice(KEYS))
                self.writes += 1
            except redis.RedisError:
                time.sleep(0.02)


class Listener:
    """Counts the keyspace notifications from its node."""

    def __init__(self, node: Node) -> None:
        self.events: Counter[str] = Counter()
        self.channel = connect(node.redis, decode_responses=True).pubsub()
        self.channel.subscribe("__keyevent@0__:incrby")
        self.channel.get_message(timeout=HANG_SECONDS)

    def count(self) -> Counter[str]:
        while message := self.channel.get_message():
            self.events[message["data"]] += 1
        return self.events


class Broadcast(Redis):
    """A BCAST client that never reads a key. With RESP2 it is the target of a REDIRECT."""

    def __init__(self, node: Node, protocol: int = 3) -> None:
        super().__init__(node.redis)
        self.told: list[Optional[bytes]] = []  # None: all keys
        tracking = ("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "user:")
        if protocol == 3:
            self.call("HELLO", 3)
            self.call(*tracking)
        else:
            self.source = node.client()
            redirect = self.call("CLIENT", "ID")
            self.call("SUBSCRIBE", STALE)
            self.source.call(*tracking, "REDIRECT", redirect)

    def read(self):
        kind = self.stream.peek(1)[:1]
        if kind not in (b">", b"%", b"_"):
            return super().read()
        count = self.stream.readline()[1:-2]
        if kind == b"_":
            return None
        return [self.read() for _ in range(int(count) * (2 if kind == b"%" else 1))]

    def hear(self) -> list[Optional[bytes]]:
        self.socket.sendall(self.encode("PING"))
        while (message := self.read()) not in ("PONG", [b"pong", b""]):
            self.told += message[-1] or [None]
        return self.told


def has_setting(node: Node) -> bool:
    return connect(node.redis, decode_responses=True).config_get(
        "notify-keyspace-events")["notify-keyspace-events"] == "$E"


def can_write(node: Node) -> bool:
    try:
        return connect(node.redis, db=CUT).set("a", 1) is True
    except redis.RedisError:
        return False


def create_keyspace(cluster: Cluster) -> None:
    wait_until(lambda: (cluster.nodes[0].status() or {}).get("cluster_version", 0) >= 3,
               "cluster version 3 or later")
    body = {"name": "cut", "partition": "slots", "database": CUT, "shards": 3}
    status, answer = cluster.nodes[0].post("/admin/keyspace/create", body)
    assert status == 200, answer
    wait_until(lambda: all(can_write(node) for node in cluster.nodes), "the keyspace")


def check(cluster: Cluster, database: int) -> None:
    leader = cluster.wait_for_leader()
    near, far = (node for node in cluster.nodes if node is not leader)
    listeners = [Listener(near), Listener(far)] if database == WHOLE else []
    reader, writer = Reader(near, database), Writer(far, database)
    reader.start()
    writer.start()

    def goes_on() -> None:
        hits, told, writes = reader.hits, reader.told, writer.writes
        wait_until(lambda: reader.failure or (reader.hits > hits + 50 and reader.told > told + 50
                                              and writer.writes > writes + 50),
                   "copies are used and called stale")

    goes_on()
    leader.kill()
    cluster.wait_for_leader(other_than=leader.name)
    goes_on()
    writer.ends = reader.ends = True
    writer.join(HANG_SECONDS)
    reader.join(HANG_SECONDS)
    assert reader.failure is None, reader.failure
    values = {key: int(writer.client.get(key) or 0) for key in KEYS}
    wait_until(lambda: {key: reader.get(key) for key in KEYS} == values,
               "no old copy is left")
    for listener in listeners:
        wait_until(lambda heard=listener: heard.count() == Counter(values),
                   "each write has its event")
    leader.start()
    cluster.wait_until_whole()
    print(f"  database {database}: {writer.writes} writes, {reader.hits} answers from copies, "
          f"{reader.told} times told", flush=True)


def check_script_is_seen(cluster: Cluster) -> None:
    """A follower applies a script after the client has received the reply."""
    leader = cluster.wait_for_leader()
    reader = Reader(next(node for node in cluster.nodes if node is not leader), WHOLE)
    redirect = reader.client.execute_command("CLIENT", "GETREDIR")
    for number in range(1, 21):
        # The previous script may be applied only now and invalidate the new cache entry.
        wait_until(lambda: reader.get("own") >= 0 and "own" in reader.copies, "a copy")
        reader.client.eval("redis.call('INCR', KEYS[1])", 1, "own")
        reader.listener.ping()
        told = list(iter(lambda: reader.listener.get_message(timeout=HANG_SECONDS)["type"], "pong"))
        assert "message" in told, f"its copy of {number - 1} is still good"
        reader.copies.clear()
    close(reader, redirect)


def close(reader: Reader, redirect: int) -> None:
    """Waits for the disconnect, because the next reader is looked up by the same name."""
    reader.listener.close()
    wait_until(lambda: all(c["id"] != redirect for c in reader.client.client_list()), "closed")


def check_own_script(cluster: Cluster) -> None:
    """A rueidis lock: the holder renews it by script and must be notified when it is taken over."""
    leader = cluster.wait_for_leader()
    holder = Reader(next(node for node in cluster.nodes if node is not leader), WHOLE)
    redirect = holder.client.execute_command("CLIENT", "GETREDIR")
    holder.client.execute_command("CLIENT", "TRACKING", "OFF")
    holder.client.execute_command("CLIENT", "TRACKING", "ON", "REDIRECT", redirect, "NOLOOP")
    other = connect(leader.redis)
    holder.get("later")
    holder.client.eval("redis.call('SET', KEYS[1], 1) return redis.call('GET', KEYS[1])", 1, "lock")
    other.set("later", 1)
    wait_until(lambda: holder.get("later") == 1, "the holder's node has applied the script")
    assert holder.told == 1, "it was told of its own script"
    other.delete("lock")
    wait_until(lambda: holder.hear() or holder.told == 2, "it hears that its lock is gone")
    close(holder, redirect)


def hear_keys(clients: list[Broadcast], writer: Node, database: int) -> None:
    """Writes until all clients are told the key itself. A null invalidation may stand in for it
    while a node subscribes or a shard changes its leader."""
    numbers = itertools.count()

    def is_named() -> bool:
        key = f"user:{database}:{writer.name}:{next(numbers)}".encode()
        for client in clients:
            client.hear().clear()
        backups.ask(writer, database, ("SET", key, 1))
        wait_until(lambda: all({key, None} & set(client.hear()) for client in clients),
                   f"every client is told of {key!r} or of all keys")
        return all(key in client.told for client in clients)
    wait_until(is_named, f"the keys of database {database} are named")


def leader_of(node: Node, keyspace: str) -> Optional[str]:
    return next(each["leader"] for each in node.listed("shards") if each["keyspace"] == keyspace)


def check_broadcast(reactors: int) -> None:
    with Cluster(3, flags=["--reactors", str(reactors)]) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        first = cluster.nodes[0]
        # Tracking is on before any keyspace exists.
        clients = [Broadcast(node, protocol) for node in cluster.nodes for protocol in (2, 3)]
        for database, kind in enumerate(("consensus", "primary-backup", "chain"), CUT):
            backups.create_keyspace(cluster, kind, database, "--replication", kind, "--shards", 1)
            for node in cluster.nodes:
                hear_keys(clients, node, database)

        leader = cluster.node(wait_until(lambda: leader_of(first, "consensus"), "a leader"))
        survivor = next(node for node in cluster.nodes if node is not leader)
        clients = [client for client in clients if client.socket.getpeername()[1] != leader.redis]
        for client in clients:
            client.hear().clear()
        leader.kill()
        wait_until(lambda: all(None in client.hear() for client in clients), "all keys are stale")
        hear_keys(clients, survivor, CUT)


def check_broadcast_at_once() -> None:
    """The write comes before the client's node has subscribed at the shard's leader."""
    with Cluster(3) as cluster:
        cluster.start_all()
        first = cluster.wait_for_leader()
        backups.wait_for_backups(cluster)
        order(first, "keyspace", "alter", 2, "--partition", "slots", "--shards", 1)
        connect(first.redis).config_set("notify-keyspace-events", "E$")
        for node in cluster.nodes:
            wait_until(lambda n=node: has_setting(n), f"{node.name} knows the setting")
            backups.ask(node, 2, ("SET", "warm", 1))
        for node in cluster.nodes:
            with Broadcast(node) as client, node.client() as subscriber:
                subscriber.call("SUBSCRIBE", "__keyevent@2__:set")
                backups.ask(node, 2, ("SET", "user:1", 1))
                wait_until(client.hear, f"the client of {node.name} is told")
                while subscriber.read()[-1] != b"user:1":
                    pass


def main() -> None:
    with Cluster(3) as cluster:
        cluster.start_all()
        leader = cluster.wait_for_leader()
        create_keyspace(cluster)
        connect(leader.redis).config_set("notify-keyspace-events", "E$")
        for node in cluster.nodes:
            wait_until(lambda n=node: has_setting(n), f"{node.name} knows the setting")
        check_script_is_seen(cluster)
        check_own_script(cluster)
        check(cluster, WHOLE)
        check(cluster, CUT)
    check_broadcast(reactors=1)
    check_broadcast(reactors=3)
    check_broadcast_at_once()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
