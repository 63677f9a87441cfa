"""Stock Redis Cluster clients on three nodes: redis-cli -c and, if installed, redis-py. They find
every key and continue when a node fails."""

import importlib.util
import logging
import os
import shutil
import subprocess
import sys

from harness import HANG_SECONDS, Cluster, Redis, free_ports, skip, wait_until

KEYS = 400
SYSTEM_PYTHON = "/usr/bin/python3"  # sees the distribution's packages


def cli(port, *words):
    run = subprocess.run(["redis-cli", "-c", "-p", str(port), *words], capture_output=True,
                         text=True, timeout=HANG_SECONDS, check=True)
    return run.stdout.strip()


def create(node):
    """False while the directory is changing: each node writes its addresses into it."""
    status, body = node.post("/admin/keyspace/create", {
        "name": "sessions", "database": 18, "partition": "slots", "shards": 8})
    assert status == 200 or "busy" in body, body
    return status == 200


def slots_led(port):
    """The number of slots that each node serves, as reported to clients."""
    with Redis(port) as client:
        led = {}
        for first, last, leader, *_ in client.call("CLUSTER", "SLOTS"):
            led[leader[1]] = led.get(leader[1], 0) + last - first + 1
        return led


def agree(ports):
    """Every node reports the same slot map, in which each node leads some slots."""
    told = [slots_led(port) for port in ports]
    return all(t == told[0] for t in told) and set(told[0]) == set(ports)


def check_redis_cli(ports):
    for i in range(12):
        assert cli(ports[i % 3], "SET", f"key:{i}", str(i)) == "OK"
    for port in ports:
        assert [cli(port, "GET", f"key:{i}") for i in range(5)] == [str(i) for i in range(5)]
    checked = cli(ports[0], "--cluster", "check", f"127.0.0.1:{ports[0]}")
    assert "All 16384 slots covered" in checked, checked


def have_once(ports, expected):
    """Whether the nodes together return every key once. A leader change during the scan may break
    this."""
    seen = []
    for port in ports:
        with Redis(port) as client:
            cursor = None
            while cursor != b"0":
                cursor, page = client.call("SCAN", cursor or 0, "COUNT", 20)
                seen += page
    return sorted(seen) == sorted(expected)


def check_redis_py(port):
    from redis.cluster import RedisCluster
    logging.disable()  # it writes a traceback for each MOVED that it follows
    client = RedisCluster(host="127.0.0.1", port=port, decode_responses=True)
    assert all(client.set(f"key:{i}", i) for i in range(KEYS))
    assert all(client.get(f"key:{i}") == str(i) for i in range(KEYS))
    wait_until(lambda: len(list(client.scan_iter(count=50))) == KEYS, "SCAN gives every key")
    wait_until(lambda: client.dbsize(target_nodes=RedisCluster.PRIMARIES) == KEYS,
               "DBSIZE counts every key")
    pipe = client.pipeline()
    for i in range(KEYS):
        pipe.get(f"key:{i}")
    assert pipe.execute() == [str(i) for i in range(KEYS)]


def main():
    if shutil.which("redis-cli") is None:
        skip("redis-cli is not installed")
    has_redis_py = importlib.util.find_spec("redis") is not None
    if not has_redis_py and os.path.exists(SYSTEM_PYTHON) and "--here" not in sys.argv:
        os.execv(SYSTEM_PYTHON, [SYSTEM_PYTHON, __file__, "--here"])
    ports = free_ports(3)
    with Cluster(3) as cluster:
        for node, port in zip(cluster.nodes, ports):
            node.flags += ["--redis-cluster", f"sessions=127.0.0.1:{port}"]
        cluster.start_all()
        cluster.wait_for_leader()
        wait_until(lambda: create(cluster.nodes[0]), "the keyspace is made")
        wait_until(lambda: agree(ports), "every node tells who leads which slots")
        print(f"slots by port: {slots_led(ports[0])}", flush=True)
        check_redis_cli(ports)
        if not has_redis_py:
            print("redis-py is not installed: only redis-cli was tried")
            return
        check_redis_py(ports[1])
        wait_until(lambda: have_once(ports, [b"key:%d" % i for i in range(KEYS)]),
                   "SCAN of all nodes gives every key once")
        # A new client is not sent to a failed node, even before other nodes lead its slots.
        # (redis-py 4.3 itself cannot continue when a node that it knows fails.)
        cluster.nodes[2].kill()
        wait_until(lambda: ports[2] not in slots_led(ports[0]), "clients are not sent there")
        check_redis_py(ports[0])


if __name__ == "__main__":
    sys.exit(main())
