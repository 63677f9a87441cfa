"""`ostraka import` from a Redis Cluster takes the keys of all masters, or fails."""

import contextlib
import shutil
import subprocess
import tempfile
import types

from backups import ask, running
from follow_transfer import PLACE, end, following
from harness import die_with_parent, free_ports, skip, wait_until
from program import order
from resp_client import Connection
from transfer import FAR, run

KEYS = [f"key:{i}" for i in range(90)]
SHOP = 18


@contextlib.contextmanager
def cluster_node(port, bus):
    def connect():
        with contextlib.suppress(OSError):
            return Connection(server.endpoint)

    program = shutil.which("redis-server") or skip("redis-server is not installed")
    server = types.SimpleNamespace(endpoint=f"127.0.0.1:{port}")
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [program, "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--dir", folder,
             "--cluster-enabled", "yes", "--cluster-port", str(bus),
             "--repl-diskless-sync-delay", "0"],
            stdout=subprocess.DEVNULL, preexec_fn=die_with_parent) as process:
        try:
            yield server, wait_until(connect, "redis-server listens")
        finally:
            process.kill()


class RedisCluster:
    def __init__(self, stack):
        ports, buses = free_ports(3), free_ports(3)
        self.servers, self.masters = zip(*(stack.enter_context(cluster_node(port, bus))
                                           for port, bus in zip(ports, buses)))
        self.url = f"redis://{self.servers[0].endpoint}"
        for i, slots in enumerate(((0, 5000), (5001, 11000), (11001, 16383))):
            self.masters[i].ask("CLUSTER", "SET-CONFIG-EPOCH", i + 1)
            self.masters[i].ask("CLUSTER", "ADDSLOTSRANGE", *slots)
            for server, bus in zip(self.servers[:i], buses):
                self.masters[i].ask("CLUSTER", "MEET", *server.endpoint.split(":"), bus)
        wait_until(lambda: all(b"cluster_state:ok" in master.ask("CLUSTER", "INFO").content
                               for master in self.masters), "the Redis Cluster is formed")

    def write(self, *words):
        replies = [master.ask(*words) for master in self.masters]
        assert sum(reply.kind != "-" for reply in replies) == 1, replies


def check_copy(source, ours, endpoint):
    run("import", source.url, "--endpoint", endpoint)
    assert ours.ask("DBSIZE").content == len(KEYS)
    ours.ask("FLUSHALL")
    run("import", source.url, "--endpoint", endpoint, "--one-node")
    assert ours.ask("DBSIZE").content == source.masters[0].ask("DBSIZE").content < len(KEYS)
    ours.ask("FLUSHALL")


def check_follow_into_keyspace(source, node, endpoint):
    order(node, "keyspace", "create", "shop", "--db", SHOP, "--shards", 3)
    ask(node, SHOP, ("DBSIZE",))
    with following(source.servers[1], endpoint, "--db", str(SHOP)) as importing:
        for key in KEYS:
            source.write("INCR", key)
        source.write("PEXPIREAT", KEYS[0], FAR + 1)
        assert "bytes behind: 0" in end(importing)
    assert ask(node, SHOP, ("MGET", *KEYS), ("PEXPIRETIME", KEYS[0]), ("PEXPIRETIME", KEYS[1]),
               ("EXISTS", PLACE)) == [[b"2"] * len(KEYS), FAR + 1, FAR, 0]
    assert ask(node, 0, ("DBSIZE",)) == [0]


def check_refusals(source, ours, endpoint):
    first, second, _ = source.masters
    second.ask("CLUSTER", "SETSLOT", 6000, "MIGRATING", first.ask("CLUSTER", "MYID").content)
    assert "being moved" in run("import", source.url, "--endpoint", endpoint, code=1)
    second.ask("CLUSTER", "SETSLOT", 6000, "STABLE")
    first.ask("ACL", "SETUSER", "default", "-cluster")
    assert "CLUSTER NODES" in run("import", source.url, "--endpoint", endpoint, code=1)
    first.ask("ACL", "SETUSER", "default", "+cluster")
    assert ours.ask("DBSIZE").content == 0
    with following(source.servers[0], endpoint) as importing:
        second.ask("FLUSHALL")
        assert importing.wait(60) == 1 and "was flushed" in importing.stdout.read()
    assert ours.ask("DBSIZE").content == len(KEYS)


def main():
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(running(1)).nodes[0]
        source = RedisCluster(stack)
        for key in KEYS:
            source.write("SET", key, 1, "PXAT", FAR)
        endpoint = f"127.0.0.1:{node.redis}"
        ours = Connection(endpoint)
        check_copy(source, ours, endpoint)
        check_follow_into_keyspace(source, node, endpoint)
        check_refusals(source, ours, endpoint)
    print("ok")


if __name__ == "__main__":
    main()
