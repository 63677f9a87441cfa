"""Nodes act as Redis Sentinels: the replies, redis-py and ioredis with a killed master, a node
without a quorum, TLS, announced addresses and a standby."""

import contextlib
import pathlib
import shutil
import ssl

from harness import HANG_SECONDS, Cluster, Redis, RedisError, free_ports, skip, wait_until
from program import USAGE, run
from redis_py import redis
from sentinel_clients import (FLAGS, PASSWORD, ClientProcess, check_kill, check_switch, connect,
                              named_port, wait_for_master, wait_for_writes)
from standbys import follow

IOREDIS = pathlib.Path(__file__).resolve().parent / "ioredis"


class RedisPy:
    name = "redis-py"

    def __init__(self, ports):
        self.sentinel = redis.Sentinel([("127.0.0.1", port) for port in ports], password=PASSWORD,
                                       sentinel_kwargs={"password": PASSWORD},
                                       min_other_sentinels=1)
        self.master = self.sentinel.master_for("mymaster")
        self.replica = self.sentinel.slave_for("mymaster")

    def write(self, key):
        try:
            self.master.set(key, self.name)
            assert self.replica.get(key) == self.name.encode()
            return str(self.master.info("server")["tcp_port"])
        except redis.RedisError as error:
            return repr(error)


def states(client, *words):
    return [{name.decode(): value.decode() for name, value in zip(state[::2], state[1::2])}
            for state in client.call("SENTINEL", *words)]


def flags_by_port(client, subcommand):
    return {int(state["port"]): state["flags"] for state in states(client, subcommand, "jobs")}


def error_of(client, *words):
    reply = client.pipeline([words])[0]
    assert isinstance(reply, RedisError), reply
    return str(reply)


def check_replies(cluster):
    node = cluster.nodes[0]
    ports = {each.redis for each in cluster.nodes}
    with node.client() as anonymous:
        assert error_of(anonymous, "SENTINEL", "masters").startswith("NOAUTH")
    with connect(node) as client, connect(cluster.nodes[1]) as second:
        wait_until(lambda: flags_by_port(client, "sentinels") ==
                   dict.fromkeys(ports - {node.redis}, "sentinel"), "the others are sentinels")
        for subcommand in ("replicas", "slaves"):
            wait_until(lambda name=subcommand: flags_by_port(client, name) ==
                       dict.fromkeys(ports - {named_port(node)}, "slave"), "the rest are replicas")
        assert [state["name"] for state in states(client, "masters")] == ["mymaster", "jobs"]
        assert client.call("SENTINEL", "master", "jobs")[:2] == [b"name", b"jobs"]
        wait_until(lambda: str(client.pipeline([("SENTINEL", "ckquorum", "jobs")])[0]).startswith(
            "OK 3 usable"), "the quorum check succeeds")
        identifiers = {int(each["port"]): each["runid"]
                       for each in states(client, "sentinels", "jobs")}
        assert second.call("SENTINEL", "myid").decode() == identifiers[cluster.nodes[1].redis]
        assert client.call("ROLE") == second.call("ROLE") == [b"master", 0, []]
        assert client.call("SENTINEL", "get-master-addr-by-name", "other") is None
        assert "No such master" in error_of(client, "SENTINEL", "replicas", "other")
        assert "unknown subcommand" in error_of(client, "SENTINEL", "failover", "jobs")


def check_brief_masters():
    """A client may learn of a master that is replaced again at once. It must be told so."""
    with Cluster(3, flags=FLAGS[:2]) as cluster:
        cluster.start_all()
        with cluster.nodes[0].client() as asker, cluster.nodes[0].client() as subscriber:
            def named():
                address = asker.call("SENTINEL", "get-master-addr-by-name", "mymaster")
                return address and int(address[1])

            def make_master(node):
                wait_until(lambda: named() == node.redis or node.post(
                    "/admin/leader/transfer", {"to": node.name}) is None, f"{node.name} leads")

            def follow_events(master):
                reply = subscriber.call("PING")
                while reply[0] == b"message":
                    master, reply = int(reply[2].split()[-1]), subscriber.read()
                return master
            subscriber.call("SUBSCRIBE", "+switch-master")
            for _ in range(4):
                make_master(cluster.nodes[1])
                follow_events(None)
                believed = [named()]
                make_master(cluster.nodes[2])

                def is_told(believed=believed):
                    believed[0] = follow_events(believed[0])
                    return believed[0] in (None, named())
                wait_until(is_told, "the subscriber knows the master")


def check_event(cluster, clients):
    with connect(cluster.nodes[0]) as subscriber:
        subscriber.call("SUBSCRIBE", "+switch-master")
        check_switch(cluster, clients)
        words = subscriber.read()[2].decode().split(" ")
        assert words[0] == "mymaster" and words[1] == words[3] == "127.0.0.1", words
        assert len({words[2], words[4]} & {str(node.redis) for node in cluster.nodes}) == 2, words


def check_lost_quorum(cluster, dead, python):
    master = wait_for_master(cluster)
    with connect(master) as client:
        wait_until(lambda: "s_down" in flags_by_port(client, "replicas").get(dead.redis, ""),
                   "the killed node is down")
        next(node for node in cluster.nodes if node not in (master, dead)).kill()
        with contextlib.suppress(OSError):
            client.read()
        assert b"so that Sentinel clients fail over" in master.output(), "it disconnects clients"
    assert named_port(master) is None
    with connect(master) as client:
        assert error_of(client, "SENTINEL", "ckquorum", "jobs").startswith("NOQUORUM")
        assert "s_down" in states(client, "masters")[0]["flags"]
        assert states(client, "replicas", "jobs") == []
    assert "MasterNotFoundError" in python.write("lost")
    dead.start()
    wait_for_writes(cluster, python, "restored", at_master=False)


def check_failover(has_ioredis):
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start_all()
        wait_for_master(cluster)
        check_replies(cluster)
        clients = [RedisPy([node.redis for node in cluster.nodes])]
        if has_ioredis:
            clients.append(ClientProcess("ioredis", ["node", IOREDIS / "sentinel.js"],
                                         [node.redis for node in cluster.nodes]))
        for client in clients:
            wait_for_writes(cluster, client, "before", at_master=False)
        check_event(cluster, clients[1:])
        check_lost_quorum(cluster, check_kill(cluster, clients), clients[0])


def address_named(client):
    return client.call("SENTINEL", "get-master-addr-by-name", "m")


def check_tls_and_announced_hosts():
    with Cluster(2, flags=("--sentinel-name", "m")) as cluster:
        certs = cluster.folder
        assert run("cert", "ca", "--dir", certs).returncode == 0
        assert run("cert", "node", "any", "--dir", certs).returncode == 0
        tls_ports = dict(zip(cluster.nodes, free_ports(2)))
        for node, port in tls_ports.items():
            node.flags += ["--redis-tls", f"127.0.0.1:{port}", "--tls-key-file", f"{certs}/any.key",
                           "--tls-cert-file", f"{certs}/any.crt",
                           "--sentinel-announce", f"{node.name}.example"]
        cluster.start_all()
        context = ssl.create_default_context(cafile=f"{certs}/ca.crt")
        for node in cluster.nodes:
            with node.client() as plain, Redis(tls_ports[node]) as secure:
                secure.stream.close()
                secure.socket = context.wrap_socket(secure.socket, server_hostname="any")
                secure.stream = secure.socket.makefile("rb")

                def names_leader():
                    leader = cluster.wait_for_leader()
                    host = f"{leader.name}.example".encode()
                    return (address_named(plain) == [host, b"%d" % leader.redis] and
                            address_named(secure) == [host, b"%d" % tls_ports[leader]])
                wait_until(names_leader, f"{node.name} names the leader's port of the same kind")


def check_standby():
    flags = ("--sentinel-name", "m", "--sentinel-announce", "[::1]:7000")
    with Cluster(1) as primary, Cluster(1, flags=flags) as standby:
        primary.start_all()
        standby.start_all()
        with primary.nodes[0].client() as client:
            assert "--sentinel-name" in error_of(client, "SENTINEL", "masters")
        with standby.nodes[0].client(HANG_SECONDS) as client:
            wait_until(lambda: address_named(client) == [b"::1", b"7000"], "it names itself")
        for cluster in (primary, standby):
            wait_until(lambda node=cluster.nodes[0]: node.status()["cluster_version"] >= 5,
                       "the cluster version allows a standby")
        follow(standby, primary)

        def refuses():
            with contextlib.suppress(OSError), standby.nodes[0].client() as client:
                return "not the primary" in error_of(client, "SENTINEL", "ckquorum", "m")
        wait_until(refuses, "a standby names no master")


def check_flags():
    for flags in (["--sentinel-name", "a b"], ["--sentinel-name", "a,"], ["--sentinel-name", "a,a"],
                  ["--sentinel-announce", "host"],
                  ["--sentinel-name", "a", "--sentinel-announce", "host:port"]):
        done = run("server", "--data-dir", "/dev/null/unused", *flags)
        assert done.returncode == USAGE and flags[-2] in done.stderr, (flags, done.stderr)


def main():
    has_ioredis = shutil.which("node") and (IOREDIS / "node_modules" / "ioredis").is_dir()
    check_flags()
    check_failover(has_ioredis)
    check_brief_masters()
    check_tls_and_announced_hosts()
    check_standby()
    if not has_ioredis:
        skip("redis-py passed, but ioredis is not installed (npm ci in tests/process/ioredis)")
    print("ok")


if __name__ == "__main__":
    main()
