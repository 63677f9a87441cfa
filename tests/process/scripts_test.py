"""Locks and scripts of python3-redis on three nodes while the leader is killed.

A lock has one holder at a time, writes under it are never lost, and a script runs once per
successful reply. Every node knows the loaded scripts, also after restarts.
"""

import concurrent.futures
import contextlib
import sys
import threading
import time

from backups import create_keyspace
from harness import HANG_SECONDS, Cluster, wait_until
from redis_py import connect, redis
from redis.lock import Lock

WORKERS = 8
KILLS = 3
LOCK_SECONDS = 20

UNLOCK_IF_MINE = """
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0
"""
# Idempotent: counts each number once, even if the request is repeated.
COUNT_ONCE = """
if redis.call('HSETNX', KEYS[1], ARGV[1], 1) == 1 then return redis.call('INCR', KEYS[2]) end
return -1
"""


class Worker(threading.Thread):
    """Acquires the lock, increments a number by read-modify-write, and releases the lock."""

    holders = 0  # of the lock, as this process sees it

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.number = self.turn = number
        self.sections = self.tickets = 0
        self.counted = set()
        self.ends = False
        self.failure = None
        self.client = self.connect()

    def connect(self):
        self.turn += 1
        node = self.cluster.nodes[self.turn % len(self.cluster.nodes)]
        return connect(node.redis, socket_timeout=HANG_SECONDS)

    def insist(self, action):
        """Retries until there is a reply, so `action` may run more than once."""
        while True:
            try:
                return action(self.client)
            except redis.RedisError:
                time.sleep(0.05)
                self.client = self.connect()

    def run(self):
        try:
            while not self.ends:
                self.ticket()
                self.section()
        except Exception as error:  # reported by the test
            self.failure = repr(error)

    def ticket(self):
        self.tickets += 1
        name = f"{self.number}:{self.tickets}"
        counted = self.insist(lambda c: c.register_script(COUNT_ONCE)(["tickets", "count"], [name]))
        if counted != -1:
            assert counted not in self.counted, f"{counted} was given twice"
            self.counted.add(counted)

    def section(self):
        token = f"{self.number}:{self.sections}:{time.monotonic()}"
        unlock = [1, "lock", token]
        try:
            if not Lock(self.client, "lock", LOCK_SECONDS).acquire(token=token, blocking_timeout=1):
                return
        except redis.RedisError:
            # The lock may have been acquired, and no other client would release it.
            self.client = self.connect()
            self.insist(lambda c: c.eval(UNLOCK_IF_MINE, *unlock))
            return
        taken = time.monotonic()
        Worker.holders += 1
        assert Worker.holders == 1, "the lock has two holders"
        value = int(self.insist(lambda c: c.get("number")) or 0)
        self.insist(lambda c: c.set("number", value + 1))
        assert Worker.holders == 1, "the lock has two holders"
        Worker.holders -= 1
        assert time.monotonic() - taken < LOCK_SECONDS, "the machine is too slow for this test"
        self.sections += 1
        self.insist(lambda c: c.eval(UNLOCK_IF_MINE, *unlock))


def check_loaded(cluster):
    digest = connect(cluster.nodes[0].redis).script_load("return 'loaded'")
    for node in cluster.nodes:
        client = connect(node.redis)
        assert client.script_exists(digest) == [True]
        assert client.evalsha(digest, 0) == b"loaded"
    return digest


def check_counted(cluster):
    connect(cluster.nodes[0].redis).execute_command(
        "FUNCTION", "LOAD", "#!lua name=two\nredis.register_function('a', function() end)\n"
        "redis.register_function('b', function() end)")

    def counts(node):
        info = connect(node.redis).info("memory")
        return [info[f"number_of_{name}"] for name in ("cached_scripts", "functions", "libraries")]
    for node in cluster.nodes:
        wait_until(lambda n=node: counts(n) == [1, 2, 1], f"INFO of {node.name} counts them")


def runs_scripts(node):
    try:
        return connect(node.redis).eval("return 1", 0)
    except redis.RedisError:
        return False


def is_loaded(node, digest):
    try:
        return connect(node.redis).evalsha(digest, 0) == b"loaded"
    except redis.exceptions.NoScriptError:
        raise AssertionError(f"{node.name} does not know a loaded script") from None
    except redis.RedisError:
        return False  # no leader yet


def check_endless(cluster):
    """Reads continue, SCRIPT KILL through a follower stops the script, and it has no effect."""
    leading = cluster.wait_for_leader()
    leader = connect(leading.redis)
    follower = connect(next(node for node in cluster.nodes if node is not leading).redis)

    def is_killed():
        """On a busy machine the script may reach its own limit first."""
        killed = False
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            endless = pool.submit(connect(cluster.nodes[0].redis).eval,
                                  "while true do redis.call('INCR', 'endless') end", 0)
            while not killed and concurrent.futures.wait([endless], 0.02).not_done:
                assert leader.get("endless") is None
                with contextlib.suppress(redis.RedisError):  # it has not begun
                    killed = follower.script_kill()
        print(f"  {endless.exception()}", flush=True)
        return killed and "nothing of it was done: it was killed" in str(endless.exception())

    wait_until(is_killed, "the script is killed")
    assert leader.get("endless") is None
    leader.set("endless", 1)


def check_function_names(cluster):
    """A function in a sharded database runs as a cross-shard script."""
    create_keyspace(cluster, "sharded", 16, "--shards", 2)
    library = ("#!lua name=counting\nredis.register_function('addOne', "
               "function(keys) return redis.call('INCR', keys[1]) end)")
    with cluster.nodes[0].client() as client:
        client.insist("FUNCTION", "LOAD", "REPLACE", library)
        client.select(16)
        counts = [client.insist("FCALL", name, 1, "n") for name in ("addOne", "ADDONE", "addone")]
        assert counts == sorted(set(counts)), counts
        assert "Function not found" in str(client.pipeline([("FCALL", "add", 1, "n")])[0])

        def in_transaction():
            replies = client.pipeline([("OSTRAKA.BEGIN", "CONNECTION"), ("FCALL", "add", 1, "n"),
                                       ("FCALL", "ADDONE", 1, "n"), ("OSTRAKA.COMMIT",)])
            assert not str(replies[-1]).startswith("ERR"), replies
            return replies[-1] == "OK" and replies
        _, missing, count, _ = wait_until(in_transaction, "the transaction commits")
        assert "Function not found" in str(missing) and count > counts[-1], (missing, count)


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        for node in cluster.nodes:
            wait_until(lambda n=node: runs_scripts(n), f"{node.name} knows the cluster version")
        digest = check_loaded(cluster)
        check_counted(cluster)
        check_endless(cluster)
        check_function_names(cluster)
        workers = [Worker(cluster, i) for i in range(WORKERS)]
        for worker in workers:
            worker.start()
        for _ in range(KILLS):
            before = sum(w.sections for w in workers)
            wait_until(lambda b=before: sum(w.sections for w in workers) > b + 50 or
                       any(w.failure for w in workers), "the lock goes round")
            leader = cluster.wait_for_leader()
            leader.kill()
            cluster.wait_for_leader(other_than=leader.name)
            leader.start()
            wait_until(lambda n=leader: is_loaded(n, digest), "a restarted node has the script")
        for worker in workers:
            worker.ends = True
        for worker in workers:
            worker.join(60)
            assert worker.failure is None, worker.failure
        client = connect(cluster.nodes[0].redis)
        sections = sum(w.sections for w in workers)
        assert int(client.get("number")) == sections, f"{client.get('number')} of {sections}"
        tickets = sum(w.tickets for w in workers)
        assert int(client.get("count")) == client.hlen("tickets") == tickets
        numbers = [number for w in workers for number in w.counted]
        assert len(numbers) == len(set(numbers)), "a number was given twice"
        print(f"  {sections} sections under the lock, {tickets} tickets, {KILLS} leaders killed",
              flush=True)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
