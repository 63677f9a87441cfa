"""Three sites in network namespaces share a multi-leader keyspace. They are partitioned, one loses
a node and later its quorum, and one is lost with its disk and replaced. No acknowledged increment
or addition is lost, and no deleted key returns. A backup restores the visible data."""

import itertools
import json

from harness import Cluster, RedisError, wait_until
from namespaces import Network, enter
from program import FAILED, run

DATABASE = 20
SITES = {"eu": 3, "us": 1, "ap": 1}  # and their numbers of nodes


def ostraka(node, *words, code=0, port=None):
    done = run(*words, "--endpoint", f"{node.host}:{port or node.http}")
    print(f"  {node.name}$ ostraka {' '.join(map(str, words))}\n{done.stdout}{done.stderr}", end="")
    assert done.returncode == code, done.returncode
    return done.stdout + done.stderr


def call(node, *words):
    with node.client() as client:
        client.select(DATABASE)
        return client.insist(*words)


class Sites:
    def __init__(self, cluster):
        self.network = Network(sum(SITES.values()))
        self.nodes = {site: [cluster.add_node(f"{site}{i + 1}") for i in range(count)]
                      for site, count in SITES.items()}
        for slot, node in enumerate(cluster.nodes):
            node.slot, node.host = slot, self.network.hosts[slot]
            node.prefix = self.network.prefixes[slot]
        for nodes in self.nodes.values():
            members = ",".join(f"{node.name}={node.host}:{node.peer}" for node in nodes)
            for node in nodes:
                node.flags = ["--insecure", "--cluster", members]
        cluster.start_all()

    def at(self, site):
        return next(node for node in self.nodes[site] if node.is_running())

    def create(self, site):
        node = self.at(site)
        wait_until(lambda: (node.status() or {}).get("cluster_version", 0) >= 5, f"{site} is ready")
        for other in SITES.keys() - {site}:
            ostraka(node, "site", "add", other,
                    ",".join(f"{each.host}:{each.redis}" for each in self.nodes[other]))
        ostraka(node, "keyspace", "create", "carts", "--db", DATABASE, "--shards", 2,
                "--replication", "multi-leader", "--sites", ",".join(SITES), "--history", "1h")

    def cut(self, one, other):
        for a, b in itertools.product(self.nodes[one], self.nodes[other]):
            self.network.cut(a.slot, b.slot)
            self.network.cut(b.slot, a.slot)

    def expect(self, reply, *words, sites=SITES):
        for site in sites:
            wait_until(lambda node=self.at(site): call(node, *words) == reply,
                       f"{words} gives {reply} at {site}")

    def write_everywhere(self, member):
        for site in SITES:
            call(self.at(site), "INCR", "visits")
            call(self.at(site), "SADD", "seen", f"{site}:{member}")


def check_conflict_during_partition(sites):
    eu, us = sites.at("eu"), sites.at("us")
    call(eu, "SET", "deleted", "soon")
    sites.expect(b"soon", "GET", "deleted")
    for one, other in itertools.combinations(SITES, 2):
        sites.cut(one, other)
    sites.write_everywhere("apart")
    call(eu, "SET", "cart", "milk")
    call(us, "SET", "cart", "eggs")
    call(us, "DEL", "deleted")
    assert call(eu, "MGET", "visits", "deleted") == [b"1", b"soon"]
    sites.network.heal()
    sites.expect([b"3", None], "MGET", "visits", "deleted")
    wait_until(lambda: len(call(eu, "OSTRAKA.CONFLICTS", "cart")) == 2, "the conflict is shown")
    assert [(each[2], each[5]) for each in call(eu, "OSTRAKA.CONFLICTS", "cart")] == [
        (b"eu", b"milk"), (b"us", b"eggs")]
    call(eu, "SET", "cart", "milk, eggs")
    assert call(eu, "OSTRAKA.RESOLVE", "cart") == "OK"
    sites.expect([], "OSTRAKA.CONFLICTS", "cart")
    assert "keyspace carts, site us:" in ostraka(eu, "status")


def check_lost_site(sites):
    """Only `us` gets the last writes of `ap`, and relays them."""
    ap = sites.at("ap")
    sites.cut("ap", "eu")
    sites.write_everywhere("before the loss")
    sites.expect(b"6", "GET", "visits", sites=["us"])
    sites.expect(6, "SCARD", "seen", sites=["us"])
    ap.kill()
    ap.wipe()
    sites.network.heal()
    sites.expect(b"6", "GET", "visits", sites=["eu"])
    ap.start()
    sites.create("ap")
    sites.write_everywhere("after the loss")
    sites.expect(b"9", "GET", "visits")


def check_unsafe_recovery(sites):
    """The survivor lacks a write of its own site, and gets it back from the others."""
    survivor, *others = sites.nodes["eu"]
    survivor.kill()
    wait_until(lambda: not isinstance(try_call(others[0], "SADD", "seen", "eu:lost"), RedisError),
               "the majority accepts a write")
    sites.expect(10, "SCARD", "seen", sites=["us"])
    for node in others:
        node.kill()
    assert run("recover", "--data-dir", survivor.folder, "--yes").returncode == 0
    survivor.flags = ["--insecure", "--peer", f"{survivor.host}:{survivor.peer}"]
    survivor.start()

    def is_served():
        run("shard", "recover", "--yes", "--force", "--endpoint",
            f"{survivor.host}:{survivor.http}")
        return all(shard["leader"] == survivor.name for shard in survivor.listed("shards"))
    wait_until(is_served, "the survivor leads all shards")
    sites.write_everywhere("after the recovery")
    sites.expect(13, "SCARD", "seen")
    sites.expect([b"12", None], "MGET", "visits", "deleted")


def try_call(node, *words):
    try:
        return call(node, *words)
    except RedisError as error:
        return error


def check_restore(cluster, source):
    folder = f"{cluster.folder}/backup"
    ostraka(source, "backup", "create", folder, port=source.redis)
    ostraka(source, "keyspace", "drop", "carts", "--yes")
    assert "was multi-leader" in ostraka(
        source, "backup", "restore", folder, "--keyspace", "carts", "--http",
        f"{source.host}:{source.http}", port=source.redis)
    assert sorted(call(source, "KEYS", "*")) == [b"cart", b"seen", b"visits"]
    assert call(source, "MGET", "cart", "visits") == [b"milk, eggs", b"12"]
    assert json.loads(ostraka(source, "keyspace", "show", "carts", "--json"))["replication"] == (
        "consensus")


def main():
    enter(network=True, tools=("ip", "nft"))
    with Cluster(0) as cluster:
        sites = Sites(cluster)
        for site in SITES:
            sites.create(site)
        assert "site add moon" in ostraka(
            sites.at("eu"), "keyspace", "create", "other", "--replication", "multi-leader",
            "--sites", "eu,moon", "--site", "eu", code=FAILED)
        assert "does not support lists" in str(try_call(sites.at("us"), "LPUSH", "jobs", 1))
        check_conflict_during_partition(sites)
        check_lost_site(sites)
        check_unsafe_recovery(sites)
        check_restore(cluster, sites.at("us"))


if __name__ == "__main__":
    main()
