"""With --sentinel-roles, ROLE, INFO and HELLO agree with SENTINEL: after leader changes, without a
quorum, on a single node and in a standby. ioredis reads from replicas with its default settings."""

import contextlib
import shutil

from harness import Cluster, Redis, free_ports, skip, wait_until
from program import USAGE, run
from sentinel_clients import (PASSWORD, ROLE_FLAGS, check_client_that_checks_roles, check_switch,
                              connect, wait_for_master)
from sentinel_test import IOREDIS
from standbys import follow

FIELDS = ("role", "master_host", "master_port", "master_link_status", "slave_read_only",
          "connected_slaves", "slave0", "slave1", "slave2")


def told_by(client):
    """ROLE, the fields of INFO that depend on the role, and the role in HELLO."""
    role, info, hello = client.pipeline([("ROLE",), ("INFO", "replication"), ("HELLO", "2")])
    fields = dict(line.split(":", 1) for line in info.decode().splitlines()[1:])
    return (role, {name: fields[name] for name in FIELDS if name in fields},
            hello[hello.index(b"role") + 1])


def told(node):
    """None if the node closes the connection, as it does after three seconds without a master."""
    with contextlib.suppress(OSError), connect(node) as client:
        return told_by(client)
    return None


def as_master(*replicas):
    lines = {f"slave{i}": f"ip=127.0.0.1,port={node.redis},state=online,offset=0,lag=0"
             for i, node in enumerate(replicas)}
    return ([b"master", 0, [[b"127.0.0.1", b"%d" % node.redis, b"0"] for node in replicas]],
            {"role": "master", "connected_slaves": str(len(replicas)), **lines}, b"master")


def as_replica(host, port, state=b"connected", read_only="0"):
    return ([b"slave", host.encode(), port, state, 0],
            {"role": "slave", "master_host": host, "master_port": str(port),
             "master_link_status": "up" if state == b"connected" else "down",
             "slave_read_only": read_only, "connected_slaves": "0"}, b"replica")


def wait_for_roles(cluster):
    def agree():
        master = wait_for_master(cluster)
        others = [node for node in cluster.nodes if node.is_running() and node is not master]
        return (told(master) == as_master(*others) and
                all(told(node) == as_replica("127.0.0.1", master.redis) for node in others) and
                master)
    return wait_until(agree, "each node reports the role that SENTINEL gives it")


def check_roles():
    with Cluster(3, flags=ROLE_FLAGS) as cluster:
        keyspace_ports = dict(zip(cluster.nodes, free_ports(3)))
        for node, port in keyspace_ports.items():
            node.flags += ["--redis-keyspace", f"1=127.0.0.1:{port}"]
        cluster.start_all()
        wait_for_roles(cluster)
        for node, port in keyspace_ports.items():
            with connect(node) as client, Redis(port, password=PASSWORD) as without_sentinel:
                assert client.insist("SET", "key", node.name) == "OK", "replicas take writes"
                assert without_sentinel.insist("ROLE") == [b"master", 0, []]
        check_switch(cluster, [])
        wait_for_roles(cluster).kill()
        survivor = wait_for_roles(cluster)
        next(node for node in cluster.nodes if node.is_running() and node is not survivor).kill()
        wait_until(lambda: told(survivor) == as_replica("", 0, b"connect"),
                   "a node without a quorum is no master")
        next(node for node in cluster.nodes if not node.is_running()).start()
        wait_for_roles(cluster)


def check_single_node_and_standby():
    flags = ("--sentinel-name", "mymaster", "--sentinel-roles", "on")
    with Cluster(1, flags=flags) as primary, Cluster(1, flags=flags) as standby:
        def reports(cluster, expected):
            with contextlib.suppress(OSError), cluster.nodes[0].client() as client:
                return told_by(client) == expected
        for cluster in (primary, standby):
            cluster.start_all()
            wait_until(lambda each=cluster: reports(each, as_master()), "one node is the master")
            wait_until(lambda node=cluster.nodes[0]: node.status()["cluster_version"] >= 5,
                       "the cluster version allows a standby")
        follow(standby, primary)
        source = as_replica("127.0.0.1", primary.nodes[0].redis, read_only="1")
        wait_until(lambda: reports(standby, source), "a standby is a read-only replica")
        wait_until(lambda: reports(primary, as_master()), "the primary is still the master")


def check_flags():
    for flags, words in ((["--sentinel-roles", "on"], "requires --sentinel-name"),
                         (["--sentinel-name", "a", "--sentinel-roles", "yes"], "on or off")):
        done = run("server", "--data-dir", "/dev/null/unused", *flags)
        assert done.returncode == USAGE and words in done.stderr, (flags, done.stderr)


def main():
    check_flags()
    check_roles()
    check_single_node_and_standby()
    if not (shutil.which("node") and (IOREDIS / "node_modules" / "ioredis").is_dir()):
        skip("the replies are right, but ioredis is not installed (npm ci in its folder)")
    check_client_that_checks_roles("ioredis", ["node", IOREDIS / "sentinel.js", "--check-roles"])
    print("ok")


if __name__ == "__main__":
    main()
