"""Hashes, lists and sets on three nodes while the leader is killed, with python3-redis.

Acknowledged writes are present, other writes apply at most once, sizes are exact, and all nodes end
with the same elements. Runs in database 0 and in a sharded keyspace.
"""

import sys
import threading

from harness import HANG_SECONDS, Cluster, wait_until
from redis_py import connect, redis

WORKERS = 6
KILLS = 3
CUT = 17  # the sharded keyspace's database


class Worker(threading.Thread):
    """Adds to its own set, list and hash, and increments a field."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.turn = number
        self.database = CUT if number % 2 else 0
        self.set, self.hash, self.list = f"set:{number}", f"hash:{number}", f"list:{number}"
        self.tried, self.done = 0, set()
        self.unknown, self.counted = 0, 0
        self.ends = False
        self.failure = None

    def connect(self):
        self.turn += 1
        node = self.cluster.nodes[self.turn % len(self.cluster.nodes)]
        return connect(node.redis, db=self.database, socket_timeout=HANG_SECONDS)

    def run(self):
        client = self.connect()
        while not self.ends:
            self.tried += 1
            member = f"m{self.tried}"
            try:
                added = client.sadd(self.set, member, member)
                client.rpush(self.list, member)
                client.hset(self.hash, mapping={member: self.tried, "last": member})
                counted = client.hincrby(self.hash, "count")
                if added != 1 or not self.counted < counted <= self.counted + self.unknown + 1:
                    self.failure = f"added {added}, counted {counted} after {self.counted}"
                    return
                self.done.add(member)
                self.unknown -= counted - self.counted - 1
                self.counted = counted
            except redis.RedisError:
                self.unknown += 1
                client = self.connect()

    def judge(self, client):
        members = {m.decode() for m in client.smembers(self.set)}
        fields = client.hgetall(self.hash)
        items = [m.decode() for m in client.lrange(self.list, 0, -1)]
        acknowledged = [m for m in items if m in self.done]
        assert acknowledged == sorted(self.done, key=lambda m: int(m[1:])), f"order of {self.list}"
        assert len(set(items)) == len(items) == client.llen(self.list)
        assert self.done <= members, f"{self.set} has lost {sorted(self.done - members)[:5]}"
        assert members <= {f"m{i}" for i in range(1, self.tried + 1)}
        assert client.scard(self.set) == len(members)
        assert client.hlen(self.hash) == len(fields)
        assert all(fields[m.encode()] == m[1:].encode() for m in self.done)
        assert self.counted <= int(fields[b"count"]) <= self.counted + self.unknown
        return members, fields, items


def create_keyspace(cluster):
    wait_until(lambda: (cluster.nodes[0].status() or {}).get("cluster_version", 0) >= 3,
               "cluster version 3 or later")
    body = {"name": "cut", "partition": "slots", "database": CUT, "shards": 3}
    status, answer = cluster.nodes[0].post("/admin/keyspace/create", body)
    assert status == 200, answer
    wait_until(lambda: all(can_write(node) for node in cluster.nodes), "the keyspace")


def can_write(node):
    try:
        return connect(node.redis, db=CUT).set("probe", 1)
    except redis.RedisError:
        return False


def stored_here(node, worker):
    """Reads this node's local replica, whether or not it leads."""
    client = connect(node.redis, db=worker.database, single_connection_client=True)
    client.execute_command("READONLY", "ANY")
    return ({m.decode() for m in client.smembers(worker.set)}, client.hgetall(worker.hash),
            [m.decode() for m in client.lrange(worker.list, 0, -1)])


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        create_keyspace(cluster)
        workers = [Worker(cluster, i) for i in range(WORKERS)]
        for worker in workers:
            worker.start()
        for _ in range(KILLS):
            before = [len(w.done) for w in workers]
            wait_until(lambda b=before: all(len(w.done) > n + 100 or w.failure
                                            for w, n in zip(workers, b)), "every client writes")
            leader = cluster.wait_for_leader()
            leader.kill()
            cluster.wait_for_leader(other_than=leader.name)
            leader.start()
        for worker in workers:
            worker.ends = True
        for worker in workers:
            worker.join(HANG_SECONDS)
            assert worker.failure is None, worker.failure
        cluster.wait_until_whole()
        for worker in workers:
            client = worker.connect()
            found = worker.judge(client)
            for node in cluster.nodes:
                wait_until(lambda n=node, w=worker, f=found: stored_here(n, w) == f,
                           f"{node.name} has what the others have")
        done = sum(len(w.done) for w in workers)
        print(f"  {done} members and fields, {KILLS} leaders killed", flush=True)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
