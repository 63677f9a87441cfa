"""redis-py, which uses only database 0 here, works in leaderless and multi-leader keyspaces through
--redis-keyspace addresses, also when a node is killed. `keyspace show` prints the ring's shares."""

import json
import subprocess
import sys

from harness import HANG_SECONDS, Cluster, binary, free_ports, wait_until
from redis_py import connect, redis
from shards_test import ostraka

KEYS = 200


def outcome(call):
    try:
        return call()
    except redis.RedisError as error:
        return str(error)


def serve(node, keyspace):
    [port] = free_ports(1)
    node.flags += ["--redis-keyspace", f"{keyspace}=127.0.0.1:{port}"]
    return port


def check_wrong_flags():
    with Cluster(1) as cluster:
        [port] = free_ports(1)
        for value, expected in (("carts", "KEYSPACE=HOST:PORT"), ("carts=nowhere", "HOST:PORT"),
                                (f"a=127.0.0.1:{port},a=127.0.0.1:1", "twice"),
                                (f"a=127.0.0.1:{port},b=127.0.0.1:{port}", str(port))):
            done = subprocess.run(
                [binary(), "server", "--data-dir", f"{cluster.folder}/data", "--redis-keyspace",
                 value], capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
            assert done.returncode == 2 and "--redis-keyspace" in done.stderr, done
            assert expected in done.stderr, done.stderr


def check_leaderless():
    with Cluster(4) as cluster:
        ports = [serve(node, "carts") for node in cluster.nodes]
        cluster.start_all()
        cluster.wait_for_leader()
        first, last = cluster.nodes[0], cluster.nodes[-1]
        own = next(node for node in first.status()["nodes"] if node["name"] == first.name)
        assert own["redis_keyspace"] == {"carts": f"127.0.0.1:{ports[0]}"}, own
        apps = [connect(port) for port in ports]
        wait_until(lambda: "keyspace 'carts', which does not exist" in
                   str(outcome(lambda: apps[0].set("early", 1))), "the missing keyspace is named")

        ostraka(first, "keyspace", "create", "carts", "--db", "23", "--replication", "leaderless")
        wait_until(lambda: ostraka(first, "keyspace", "show", "carts").count(" 25.0% ") == 4,
                   "four nodes have equal shares")
        shown = json.loads(ostraka(first, "keyspace", "show", "carts", "--json"))
        assert [node["share"] for node in shown["ring"]["nodes"]] == [0.25] * 4, shown
        assert all(apps[i % 4].set(f"cart:{i}", i) for i in range(KEYS))
        assert "out of range" in outcome(connect(ports[0], db=1).ping)
        assert connect(first.redis, db=23).get("cart:7") == b"7"
        assert connect(first.redis).dbsize() == 0

        expected = [b"%d" % i for i in range(KEYS)]
        keys = [f"cart:{i}" for i in range(KEYS)]
        last.kill()
        wait_until(lambda: outcome(lambda: apps[0].set("meanwhile", 1)) is True, "a write succeeds")
        assert apps[1].mget(keys) == expected
        last.start()
        wait_until(lambda: outcome(lambda: apps[-1].mget(keys)) == expected, "its client is back")

        ostraka(first, "keyspace", "drop", "carts", "--yes")
        wait_until(lambda: "does not exist" in str(outcome(lambda: apps[1].get("cart:7"))),
                   "the drop is reported")
        assert connect(first.redis).dbsize() == 0


def check_multi_leader():
    with Cluster(1) as eu, Cluster(1) as us:
        ports = [serve(site.nodes[0], "carts") for site in (eu, us)]
        for site in (eu, us):
            site.start_all()
        for site, database, name, other in ((eu, "20", "us", us), (us, "21", "eu", eu)):
            ostraka(site.nodes[0], "site", "add", name, f"127.0.0.1:{other.nodes[0].redis}")
            ostraka(site.nodes[0], "keyspace", "create", "carts", "--db", database,
                    "--replication", "multi-leader", "--sites", "eu,us")
        apps = [connect(port) for port in ports]
        for app, item in zip(apps, ("milk", "eggs")):
            wait_until(lambda: isinstance(outcome(lambda: app.sadd("cart", item)), int), "it adds")
        wait_until(lambda: all(app.smembers("cart") == {b"milk", b"eggs"} for app in apps),
                   "the sites converge")
        assert connect(eu.nodes[0].redis).dbsize() == 0


def main():
    check_wrong_flags()
    check_leaderless()
    check_multi_leader()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
