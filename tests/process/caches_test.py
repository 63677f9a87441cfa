"""A cache with redis-py: it keeps its limit and its hot keys when the leader is killed, a database
with `noeviction` answers OOM, and a restore brings the limits back."""

import pathlib
import tempfile

from backups import create, create_keyspace, restore, running
from harness import wait_until
from program import end, order, tool
from redis_py import connect, redis

LIMIT = 200 << 10
VALUE = b"v" * 1000
HOT = [f"hot:{number}" for number in range(20)]


def insist(action, what):
    def attempt():
        try:
            return [action()]
        except redis.RedisError as error:
            assert "maxmemory" not in str(error), error
            return None
    return wait_until(attempt, what)[0]


def churn(cache, name):
    for batch in range(20):
        pipeline = cache.pipeline(transaction=False)
        for number in range(25):
            pipeline.set(f"{name}:{batch}:{number}", VALUE)
        commands = list(pipeline.command_stack)

        def execute():
            pipeline.command_stack = list(commands)
            return pipeline.execute()
        insist(execute, "the cache takes writes")
        assert insist(lambda: cache.exists(*HOT), "the cache answers") == len(HOT), (name, batch)

    def is_within_limit():
        size = sum(len(key) + len(VALUE) for key in cache.keys())
        return LIMIT * 0.9 < size <= LIMIT and cache.info().get("used_memory_database") == size
    wait_until(is_within_limit, "the cache is full and within its limit")


def check_oom(node):
    store = connect(node.redis, db=18)
    with_oom = None
    for number in range(100):
        try:
            store.set(number, VALUE)
        except redis.ResponseError as error:
            with_oom = error
            break
    assert "command not allowed when used memory > 'maxmemory'" in str(with_oom), with_oom
    assert store.get(0) == VALUE and store.delete(0, 1) == 2
    assert store.set(0, VALUE)
    shown = order(node, "keyspace", "show", "quota")
    assert "size limit: 10000 bytes, policy noeviction; " in shown, shown
    refused = tool(node, "keyspace", "alter", "quota", "--maxmemory", "1.5gb")
    assert refused.returncode != 0 and "such as 500mb" in refused.stderr, refused


def check_restore(node, target, folder):
    end(create(folder, node))
    cache = connect(target.redis, db=0)
    assert cache.config_set("maxmemory", 5000)
    end(restore(folder, target), 1, "database 0 has a size limit")
    assert cache.config_set("maxmemory", 0)
    end(restore(folder, target))
    for database, limit, policy in ((0, 0, "noeviction"), (1, LIMIT, "allkeys-lru"),
                                    (18, 10000, "noeviction")):
        wanted = {"maxmemory": str(limit), "maxmemory-policy": policy}
        client = connect(target.redis, db=database)
        wait_until(lambda c=client, w=wanted: w.items() <= c.config_get("maxmemory*").items(),
                   f"database {database} has its limit again")


def main():
    with running(3) as cluster, running(1) as other, tempfile.TemporaryDirectory() as top:
        leader = cluster.wait_for_leader()
        node = next(each for each in cluster.nodes if each is not leader)
        durable, cache = connect(node.redis, db=0), connect(node.redis, db=1)
        insist(lambda: durable.mset({number: VALUE for number in range(300)}), "database 0 fills")
        insist(lambda: cache.config_set("maxmemory", "200kb", "maxmemory-policy", "allkeys-lru"),
               "the limit is set")
        insist(lambda: cache.mset(dict.fromkeys(HOT, VALUE)), "the hot keys are written")
        churn(cache, "before")

        leader.kill()
        # The new leader has not seen the reads.
        insist(lambda: cache.exists(*HOT), "there is a new leader")
        churn(cache, "after")
        assert cache.info("stats")["evicted_keys"] >= 800
        assert durable.dbsize() == 300
        metric = f'ostraka_cache_limit_bytes{{database="1"}} {LIMIT}'
        assert metric in str(cluster.wait_for_leader().get("/metrics")[1])
        leader.start()
        cluster.wait_until_whole()

        create_keyspace(cluster, "quota", 18, "--shards", 1, "--maxmemory", "10k")
        check_oom(node)
        check_restore(node, other.nodes[0], pathlib.Path(top) / "backup")
    print("ok")


if __name__ == "__main__":
    main()
