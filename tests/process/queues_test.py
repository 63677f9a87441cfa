"""Job queues on three nodes while the leader is killed, with python3-redis: blocking pops and
stream consumer groups.

Every job runs exactly once. Clients use the surviving nodes, because an element in flight to a
client of the killed node may be lost unless it was moved (docs/redis/blocking.md).
"""

import sys
import threading

from harness import HANG_SECONDS, Cluster, wait_until
from redis_py import connect, redis

KILLS = 3
CONSUMERS = 4  # of each kind
ENTRIES = 600


class Consumer(threading.Thread):
    """Blocks at one node until stopped. With `moves`, moves elements into a second list."""

    def __init__(self, node, moves):
        super().__init__(daemon=True)
        self.client = connect(node.redis, socket_timeout=HANG_SECONDS)
        self.moves = moves
        self.taken, self.ends, self.failure = [], False, None

    def run(self):
        try:
            while not self.ends:
                if self.moves:
                    job = self.client.blmove("moved", "done", 1, "LEFT", "RIGHT")
                else:
                    job = (self.client.brpop(["urgent", "jobs"], 1) or (None, None))[1]
                if job is not None:
                    self.taken.append(int(job))
        except redis.RedisError as error:
            self.failure = error


class GroupConsumer(threading.Thread):
    """Reads a stream as a member of a consumer group, through any available node."""

    def __init__(self, nodes, number):
        super().__init__(daemon=True)
        self.ports = [node.redis for node in nodes[number % 3:] + nodes[:number % 3]]
        self.name = f"consumer-{number}"
        self.taken, self.ends, self.failure = [], False, None

    def take(self, client, place):
        """Reads from a position; '0' gives the consumer's pending entries."""
        read = client.xreadgroup("group", self.name, {"stream": place}, count=5, block=500)
        entries = read[0][1] if read else []
        for entry, fields in entries:
            self.taken.append(int(fields[b"job"]))
            client.xack("stream", "group", entry)
        return bool(entries)

    def run(self):
        while not self.ends and len(self.ports) > 1:  # of three nodes one is killed
            client = connect(self.ports[0], socket_timeout=HANG_SECONDS)
            try:
                while self.take(client, "0"):
                    pass
                while not self.ends:
                    self.take(client, ">")
            except redis.ConnectionError:
                self.ports.pop(0)
            except redis.ResponseError as error:
                if not str(error).startswith(("UNKNOWN", "TRYAGAIN", "NOLEADER")):
                    self.failure = error
                    return


def check_group(cluster):
    """Every entry is delivered to one consumer and stays pending until acknowledged."""
    leader = cluster.wait_for_leader()
    stay = [node for node in cluster.nodes if node is not leader]
    client = connect(stay[0].redis, socket_timeout=HANG_SECONDS)
    client.xgroup_create("stream", "group", "$", mkstream=True)
    consumers = [GroupConsumer(cluster.nodes, i) for i in range(6)]
    for consumer in consumers:
        consumer.start()
    for number in range(ENTRIES):
        if number == ENTRIES // 3:
            leader.kill()
        client.xadd("stream", {"job": number})
    wait_until(lambda: client.xinfo_groups("stream")[0]["lag"] == 0 and
               client.xpending("stream", "group")["pending"] == 0, "everything acknowledged")
    for consumer in consumers:
        consumer.ends = True
    for consumer in consumers:
        consumer.join(HANG_SECONDS)
        assert consumer.failure is None, consumer.failure
    jobs = [job for consumer in consumers for job in set(consumer.taken)]
    assert sorted(jobs) == list(range(ENTRIES)), set(range(ENTRIES)) ^ set(jobs)
    leader.start()
    cluster.wait_until_whole()
    print(f"  {ENTRIES} entries of a stream for one consumer each, a leader killed", flush=True)


def has_lists(node):
    """A new cluster supports only strings until it knows its cluster version."""
    try:
        return connect(node.redis).llen("none") == 0
    except redis.RedisError:
        return False


def push_through(node, first, count):
    client = connect(node.redis, socket_timeout=HANG_SECONDS)
    for number in range(first, first + count):
        client.lpush("urgent" if number % 5 == 0 else "jobs", number)
        client.rpush("moved", number)


def check_consumers(cluster):
    pushed = 0
    for _ in range(KILLS):
        leader = cluster.wait_for_leader()
        stay = [node for node in cluster.nodes if node is not leader]
        consumers = [Consumer(stay[i % 2], i < CONSUMERS) for i in range(2 * CONSUMERS)]
        for consumer in consumers:
            consumer.start()
        push_through(stay[0], pushed, 200)
        pusher = threading.Thread(target=push_through, args=(stay[1], pushed + 200, 200))
        pusher.start()
        leader.kill()
        pusher.join()
        client = connect(stay[0].redis)
        wait_until(lambda c=client: c.exists("urgent", "jobs", "moved") == 0, "nothing is left")
        for consumer in consumers:
            consumer.ends = True
        for consumer in consumers:
            consumer.join(HANG_SECONDS)
            assert consumer.failure is None, consumer.failure
        expected = list(range(pushed, pushed + 400))
        for moves in (False, True):
            taken = sorted(job for c in consumers if c.moves == moves for job in c.taken)
            assert taken == expected, (moves, set(expected) ^ set(taken), len(taken))
        pushed += 400
        assert client.llen("done") == pushed
        leader.start()
        cluster.wait_until_whole()
    print(f"  {2 * pushed} elements taken once, {KILLS} leaders killed", flush=True)


def check_other_type(cluster):
    """A push wakes the waiter before the push is known to fail. The waiter must keep blocking."""
    port = cluster.wait_for_leader().redis
    writer = connect(port)
    writer.rpush("typed", "first")
    assert writer.blpop(["typed"], 0)  # from now on the leader wakes waiters eagerly
    waiter = redis.Connection(host="127.0.0.1", port=port, socket_timeout=HANG_SECONDS)
    for words, served in ((["BLPOP", "typed", 0], [b"typed", b"x"]),
                          (["BLMOVE", "typed", "other", "LEFT", "LEFT", 0], b"x")):
        waiter.send_command(*words)
        wait_until(lambda: writer.info("clients")["blocked_clients"] == 1, "it waits")
        both = writer.pipeline(transaction=False).set("typed", "string").rpush("typed", "fails")
        assert "WRONGTYPE" in str(both.execute(raise_on_error=False)[1])
        writer.delete("typed")
        writer.rpush("typed", "x")
        assert waiter.read_response() == served
    waiter.disconnect()


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        wait_until(lambda: all(has_lists(node) for node in cluster.nodes), "lists everywhere")
        check_other_type(cluster)
        check_group(cluster)
        check_consumers(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
