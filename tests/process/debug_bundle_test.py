"""`ostraka debug bundle` collects all nodes without secrets or data, also without a quorum, and
names what is missing."""

import base64
import hashlib
import itertools
import json
import pathlib
import tarfile

from harness import Cluster, Redis, free_ports, wait_until
from program import FAILED, UNREACHABLE, run

PASSWORD = "classified-password"
USER_PASSWORD = "classified-user-password"
PEER_SECRET = "classified-peer-secret"
NODE_FILES = ("metrics.txt", "flags.json", "status.json")
NUMBERS = itertools.count()


def forbidden_texts():
    yield b"classified"
    for secret in (PASSWORD, USER_PASSWORD, PEER_SECRET):
        yield hashlib.sha256(secret.encode()).hexdigest().encode()
        yield base64.b64encode(secret.encode())
        yield secret.encode().hex().encode()


class Bundle:
    def __init__(self, cluster, endpoint, *flags):
        self.path = pathlib.Path(cluster.folder) / f"bundle{next(NUMBERS)}.tar"
        self.done = run("debug", "bundle", "--endpoint", endpoint, "--output", self.path, *flags)
        self.files = {}
        if not self.path.exists():
            return
        assert self.path.stat().st_mode & 0o777 == 0o600
        with tarfile.open(self.path, "r:") as archive:
            self.files = {member.name.removeprefix("ostraka-debug/"):
                          archive.extractfile(member).read() for member in archive}
        for text in forbidden_texts():
            assert text not in self.path.read_bytes(), (text, self.path)
        is_complete = not self.json("summary.json")["problems"]
        assert self.done.returncode == (0 if is_complete else FAILED), self.done

    def json(self, name):
        return json.loads(self.files[name])

    def has_node(self, node):
        return all(f"nodes/{node.name}/{name}" in self.files for name in NODE_FILES)


def address(node):
    return f"127.0.0.1:{node.http}"


def admin(node, *words):
    return run(*words, "--endpoint", address(node), "--password", PASSWORD)


def bundle_when(cluster, endpoint, condition):
    """On a loaded machine, a running node can miss the deadline of a request."""
    def attempt():
        bundle = Bundle(cluster, endpoint, "--password", PASSWORD)
        print(bundle.done.stdout, bundle.done.stderr, sep="", end="", flush=True)
        return condition(bundle) and bundle
    return wait_until(attempt, "the bundle has what is available")


def store_data(node):
    """Returns when the admin API quotes keys, so that the search can fail."""
    def quotes_keys():
        admin(node, "keyspace", "create", "orders", "--db", 20, "--partition", "range",
              "--split-at", "classified-bound")
        return "classified-bound" in admin(node, "shard", "list", "--json").stdout
    wait_until(quotes_keys, "the keyspace exists")
    with Redis(node.redis, password=PASSWORD) as client:
        client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
        client.select(20)
        client.insist("SET", "classified-key", "classified-value")

        def is_hot():
            client.pipeline([("GET", "classified-key")] * 2000)
            shards = json.loads(admin(node, "shard", "list", "--json").stdout or "{}")
            return any(shard["hot_key"] for shard in shards.get("shards", []))
        wait_until(is_hot, "the key is reported as hot")


def check_complete(cluster):
    first = cluster.nodes[0]
    bundle = bundle_when(cluster, address(first), lambda each: each.done.returncode == 0)
    for node in cluster.nodes:
        assert f'node="{node.name}"'.encode() in bundle.files[f"nodes/{node.name}/metrics.txt"]
        flags = bundle.json(f"nodes/{node.name}/flags.json")
        assert (flags["name"], flags["cache-mb"]) == (node.name, 77), flags
        assert flags["requirepass"] == "(redacted)"
        assert len(bundle.json(f"nodes/{node.name}/status.json")["nodes"]) == 3
    assert bundle.json("cluster/keyspaces.json")["keyspaces"][0]["name"] == "orders"
    assert bundle.json("cluster/shards.json")["shards"][0]["range"] == "(redacted)"

    before = bundle.path.read_bytes()
    again = admin(first, "debug", "bundle", "--output", bundle.path)
    assert again.returncode == FAILED and bundle.path.read_bytes() == before
    assert first.get("/admin/flags")[0] == 401
    anonymous = Bundle(cluster, address(first))
    assert anonymous.done.returncode != 0 and "nodes/n1/flags.json" not in anonymous.files


def check_long_shard_list(cluster):
    """A few shards with long bounds make a list as long as that of 10,000 shards."""
    def create(name, database, key_bytes):
        splits = [word for i in range(3) for word in ("--split-at", str(i) + "\x01" * key_bytes)]

        def exists():
            admin(cluster.nodes[0], "keyspace", "create", name, "--db", database, "--partition",
                  "range", *splits)
            return name in admin(cluster.nodes[0], "keyspace", "list").stdout
        wait_until(exists, "the keyspace exists")

    def follower():
        leader = cluster.wait_for_leader()
        return next(node for node in cluster.nodes if node is not leader)

    create("wide", 30, 50_000)
    wait_until(lambda: len(admin(follower(), "shard", "list", "--json").stdout) > 1 << 20,
               "a follower lists the shards")
    bundle_when(cluster, address(follower()), lambda each: "cluster/shards.json" in each.files)


def check_missing_nodes(cluster):
    first, second, third = cluster.nodes
    third.kill()
    bundle = bundle_when(cluster, address(first), lambda each: each.has_node(second))
    assert bundle.done.returncode == FAILED and "node n3 did not answer" in bundle.done.stderr

    second.kill()
    wait_until(lambda: first.status()["leader"] is None, "the quorum is lost")
    bundle = bundle_when(cluster, f"{address(second)},{address(first)}",
                         lambda each: each.has_node(first))
    assert bundle.done.returncode == FAILED and bundle.json("summary.json")["nodes"] == ["n1"]
    for said in ("node n2 did not answer", "node n3 did not answer", "no leader"):
        assert said in bundle.done.stderr and said.encode() in bundle.files["summary.json"]

    nothing = Bundle(cluster, address(third))
    assert nothing.done.returncode == UNREACHABLE and not nothing.path.exists()


def main():
    with Cluster(3) as cluster:
        folder = pathlib.Path(cluster.folder)
        (folder / "secret").write_text(PEER_SECRET)
        (folder / "users").write_text(f"user app on >{USER_PASSWORD} ~classified-* +@all\n")
        for words in (["ca"], ["node", "any", "--host", "127.0.0.1"]):
            assert run("cert", *words, "--dir", folder).returncode == 0
        https = free_ports(3)
        for node, port in zip(cluster.nodes, https):
            node.flags += ["--requirepass", PASSWORD, "--peer-secret", folder / "secret",
                           "--aclfile", folder / "users", "--cache-mb", "77",
                           "--http-tls", f"127.0.0.1:{port}", "--tls-key-file", folder / "any.key",
                           "--tls-cert-file", folder / "any.crt"]
        cluster.start_all()
        store_data(cluster.wait_for_leader())
        check_complete(cluster)
        wait_until(lambda: Bundle(cluster, f"https://127.0.0.1:{https[0]}", "--password", PASSWORD,
                                  "--cacert", folder / "ca.crt").done.returncode == 0,
                   "a bundle over HTTPS is complete")
        check_long_shard_list(cluster)
        check_missing_nodes(cluster)
    print("ok")


if __name__ == "__main__":
    main()
