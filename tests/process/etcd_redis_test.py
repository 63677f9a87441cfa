"""Redis clients and etcd clients share the keys, locks and users of an etcd keyspace, through
different nodes. A token works on every node, and no password is stored in clear."""

import sys
import tempfile

from etcd_client import EtcdError
from etcd_servers import EtcdCluster
from harness import RedisError, wait_until

PASSWORD = "a password that no file contains"


def select_etcd(node, redis):
    keyspaces = node.listed("keyspaces")
    redis.select(next(each["database"] for each in keyspaces if each["name"] == "etcd"))


def refusal(action):
    try:
        action()
    except (EtcdError, RedisError) as error:
        return str(error)
    raise AssertionError("the request succeeded")


def check_keys(redis, gateway):
    with gateway.watch(key=b"k", range_end=b"l") as watch:
        revision = gateway.put(b"k1", b"41")
        assert redis.call("INCR", "k1") == 42
        redis.call("MSET", "k2", "b", "k3", "c")
        seen = [(event["kv"]["value"], event["kv"]["mod_revision"] - revision)
                for event in watch.events(4)]
    assert seen == [(b"41", 0), (b"42", 1), (b"b", 2), (b"c", 2)], seen
    assert "request is too large" in refusal(lambda: redis.call("SET", "k4", b"v" * (3 << 19)))


def check_contended_counter(cluster, redis):
    clients = [node.client() for node in cluster.nodes for _ in range(100)]
    database = next(each["database"] for each in cluster.nodes[0].listed("keyspaces")
                    if each["name"] == "etcd")
    for client in clients:
        client.select(database)
    for client in clients:
        client.socket.sendall(client.encode("INCRBY", "count", 2) * 2)
    replies = [client.read() for client in clients for _ in range(2)]
    assert set(replies) == set(range(2, 2 * len(replies) + 1, 2)), set(map(str, replies))
    for client in clients:
        client.close()
    redis.call("MSET", "count", (1 << 63) - 1, "word", "x")
    assert "overflow" in refusal(lambda: redis.call("INCR", "count"))
    assert "not an integer" in refusal(lambda: redis.call("DECR", "word"))
    assert redis.call("MGET", "count", "word") == [b"%d" % ((1 << 63) - 1), b"x"]


def check_lock(redis, gateway, etcdctl):
    lease = redis.call("OSTRAKA.LEASE", "GRANT", 600)
    first_token = redis.call("OSTRAKA.LOCK", "job", lease)
    with etcdctl.begin("lock", "job", "--ttl=600") as contender:
        wait_until(lambda: len(gateway.list(b"job/")) == 2, "etcdctl waits for the lock")
        assert redis.call("OSTRAKA.LOCK", "job", lease) == first_token and not contender.lines
        assert redis.call("OSTRAKA.UNLOCK", "job", lease) == 1
        wait_until(lambda: bool(contender.lines), "etcdctl has the lock")
        assert redis.call("OSTRAKA.LOCK", "job", lease, "QUEUE") is None
        assert redis.call("OSTRAKA.LEASE", "REVOKE", contender.lines[0].split("/")[1]) == 1
        assert redis.call("OSTRAKA.LOCK", "job", lease, "QUEUE") > first_token


def check_users(cluster, redis, gateway):
    gateway.call("auth/user/add", name="root", password=PASSWORD)
    gateway.call("auth/user/add", name="ann", options={"no_password": True})
    gateway.call("auth/role/add", name="app")
    gateway.call("auth/role/grant", name="app", perm={"permType": "READ", "key": b"k1"})
    gateway.call("auth/user/grant", user="root", role="root")
    gateway.call("auth/user/grant", user="ann", role="app")
    gateway.call("auth/enable")

    assert refusal(lambda: redis.call("GET", "k1")).startswith("NOPERM")
    redis.call("AUTH", "ann", "secret")
    assert redis.call("GET", "k1") == b"42"
    assert refusal(lambda: redis.call("DEL", "k1")).startswith("NOPERM")
    assert refusal(lambda: redis.call("INCR", "k1")).startswith("NOPERM")

    assert "authentication failed" in refusal(lambda: gateway.log_in("root", "wrong"))
    gateway.log_in("root", PASSWORD)
    with cluster.gateway(cluster.nodes[2]) as other:
        other.headers = gateway.headers
        assert other.get(b"k2") == b"b"
        cluster.etcdctl(f"--user=root:{PASSWORD}")("user", "passwd", "root",
                                                   "--interactive=false", text="new\n")
        assert "invalid auth token" in refusal(lambda: other.get(b"k2"))


def check_log(node):
    log = b"".join(path.read_bytes() for path in node.folder.rglob("*")
                   if path.is_file())
    assert b"job/" in log and PASSWORD.encode() not in log


def main():
    with tempfile.NamedTemporaryFile("w") as users:
        print("user ann on >secret ~* +@all", file=users, flush=True)
        with EtcdCluster(3, flags=["--aclfile", users.name]) as cluster:
            cluster.start_all()
            first, second, _ = cluster.nodes
            with first.client() as redis, cluster.gateway(second) as gateway:
                select_etcd(first, redis)
                check_keys(redis, gateway)
                check_contended_counter(cluster, redis)
                check_lock(redis, gateway, cluster.etcdctl())
                check_users(cluster, redis, gateway)
            first.kill()
            check_log(first)
    return 0


if __name__ == "__main__":
    sys.exit(main())
