"""etcd keyspaces under an operator's commands: two keyspaces are isolated; a node without a replica
serves them; a watch and a lease outlast a replica move and a restart of all nodes; unsafe recovery
raises the revision and marks the history as compacted."""

import json
import sys

from etcd_client import EtcdError, Gateway
from etcd_servers import EtcdCluster, wait_until_served
from harness import free_ports, wait_until
from program import order, run, tool

LEASE_SECONDS = 600


def insist(action):
    """Repeats a request while a loaded machine causes elections. Returns its result."""
    results = []

    def succeeds():
        try:
            results.append(action())
        except (OSError, EtcdError) as error:
            print(error)
        return bool(results)
    wait_until(succeeds, "a request succeeds")
    return results[0]


def shard_of(node, keyspace):
    code, body = node.get("/admin/shards")
    shards = json.loads(body)["shards"] if code == 200 else []
    return next((shard for shard in shards if shard["keyspace"] == keyspace), None)


def check_isolation(cluster, port):
    order(cluster.nodes[0], "keyspace", "create", "second", "--api", "etcd", "--replicas", 1)
    wait_until_served(port)
    with cluster.gateway() as first, Gateway(port) as second:
        lease = insist(lambda: first.grant(LEASE_SECONDS))
        for value in (b"1", b"2", b"3"):
            revision = insist(lambda v=value: first.put(b"k", v, lease=lease))
        insist(lambda: first.call("kv/compaction", revision=revision))
        assert second.revision() == 1 and second.get(b"k") is None
        assert second.header()["cluster_id"] != first.header()["cluster_id"]
        assert second.call("lease/timetolive", ID=lease)["TTL"] == -1
        assert second.put(b"k", b"other") == 2 and second.get(b"k", revision=1) is None
        assert insist(lambda: first.get(b"k")) == b"3"
    return lease


def check_move(cluster):
    """The keyspace `second` has one replica, so two nodes serve it without a replica. Its replica
    then moves from one watcher's node to another's."""
    first = cluster.nodes[0]

    def led_shard():
        found = shard_of(first, "second")
        return found if found and found["leader"] else None
    shard = wait_until(led_shard, "the shard is listed")
    source = cluster.node(shard["leader"])
    target = next(node for node in cluster.nodes if node is not source)
    gateways = [Gateway(node.second) for node in cluster.nodes]
    for node in cluster.nodes:
        wait_until_served(node.second)
    watches = [gateway.watch(key=b"moved", start_revision=1) for gateway in gateways]
    lease = gateways[0].grant(LEASE_SECONDS)

    def write_through_each():
        return [insist(lambda g=each: g.put(b"moved", b"x", lease=lease)) for each in gateways][-1]

    def has_moved():
        write_through_each()
        return (shard_of(first, "second") or {}).get("copies") == [target.name]
    write_through_each()
    wait_until(lambda: tool(first, "shard", "move", shard["id"], "--from", source.name, "--to",
                            target.name, "--no-wait").returncode == 0, "the move starts")
    wait_until(has_moved, "the replica has moved")
    last = write_through_each()
    for gateway, watch in zip(gateways, watches):
        with gateway, watch:
            assert [event["kv"]["mod_revision"] for event in watch.events(last - 2)] == list(
                range(3, last + 1))
            assert insist(lambda g=gateway: g.get(b"moved", revision=3)) == b"x"
            assert insist(lambda g=gateway: g.call("lease/timetolive", ID=lease))["TTL"] > 0


def check_restart(cluster, lease):
    def state():
        with cluster.gateway() as gateway:
            return (insist(gateway.header), insist(lambda: gateway.list(b"k")),
                    insist(lambda: gateway.call("lease/timetolive", ID=lease, keys=True)))
    with cluster.gateway() as gateway:
        revision = insist(lambda: gateway.put(b"k2", b"last"))
    header, kvs, before = state()
    for node in cluster.nodes:
        node.kill()
    cluster.start_all()
    *same, after = state()
    assert same == [header, kvs], (same, header, kvs)
    assert 0 < after["TTL"] <= before["TTL"] and after["keys"] == [b"k"], (before, after)
    with cluster.gateway() as gateway, gateway.watch(key=b"k2", start_revision=revision) as watch:
        assert watch.events(1)[0]["kv"]["value"] == b"last"
    cluster.etcdctl().refused("has been compacted", "get", "k", "--rev", 2)


def check_recovery(cluster):
    """The survivor misses a write, so a client has seen a revision that the survivor lacks."""
    survivor, *lost = cluster.nodes
    with cluster.gateway(survivor) as gateway:
        wait_until(lambda: insist(lambda: gateway.get(b"k2", serializable=True)) == b"last",
                   "the survivor has the last write")
    assert survivor.stop() == 0, survivor.last_line()
    with cluster.gateway(lost[0]) as gateway:
        seen = insist(lambda: gateway.call("kv/put", key=b"k2", value=b"lost"))["header"]
    for node in lost:
        node.kill()
    done = run("recover", "--data-dir", survivor.folder, "--yes")
    assert done.returncode == 0, done
    survivor.flags[:2] = ["--peer", f"127.0.0.1:{survivor.peer}"]  # in place of --cluster
    survivor.start()
    cluster.wait_until_served()
    with cluster.gateway() as gateway:
        now = gateway.header()
        assert now["revision"] > seen["revision"] + 1_000_000, (now, seen)
        assert now["cluster_id"] != seen["cluster_id"] or now["raft_term"] >= seen["raft_term"]
        assert gateway.get(b"k2") == b"last"
        with gateway.watch(key=b"k2", start_revision=seen["revision"] + 1) as watch:
            assert watch.next()["compact_revision"] > seen["revision"]
        assert gateway.put(b"k2", b"new") == now["revision"] + 1


def check_load_generator(cluster):
    """`ostraka bench` compares revisions and receives events. On a loaded machine, a short run may
    end before the first event."""
    def succeeds():
        done = run("bench", "--etcd", f"127.0.0.1:{cluster.nodes[0].etcd}", "--clients", 1,
                   "--keys", 1, "--compare", "--watchers", 2, "--duration", 0.3, "--json")
        report = json.loads(done.stdout) if done.returncode == 0 else {}
        return report.get("events") and report["writes"] > 1 >= report["conflicts"]
    wait_until(succeeds, "the load generator writes and watches")


def main():
    with EtcdCluster(3) as cluster:
        for node in cluster.nodes:
            node.second = free_ports(1)[0]
            node.flags[-1] += f",second=127.0.0.1:{node.second}"  # the list of --etcd
        cluster.start_all()
        lease = check_isolation(cluster, cluster.nodes[0].second)
        check_load_generator(cluster)
        check_move(cluster)
        check_restart(cluster, lease)
        check_recovery(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
