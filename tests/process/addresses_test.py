"""Data survives a restart without --cluster, and an address change of one node or of all nodes."""

import json
import sys

from harness import HANG_SECONDS, Cluster, free_ports, wait_until


def addresses(node):
    status, body = node.get("/admin/members")
    return {m["name"]: m["address"] for m in json.loads(body)["members"]} if status == 200 else {}


def expect_value(node, value):
    with node.client() as client:
        assert client.insist("GET", "k") == value, node.name


def restart(cluster):
    cluster.wait_until_whole()  # every node has stored the newest addresses
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
    cluster.start_all()
    cluster.wait_for_leader()


def check_stored_addresses(cluster):
    """The name, folder, Redis address and HTTP address are enough for a restart."""
    for node in cluster.nodes:
        node.flags = []
    restart(cluster)
    for node in cluster.nodes:
        assert f"peers 127.0.0.1:{node.peer}," in node.output(node.log_start).decode()
        expect_value(node, b"v1")


def check_one_moved(cluster):
    moved = next(n for n in cluster.nodes if n is not cluster.wait_for_leader())
    assert moved.stop() == 0
    moved.peer = free_ports(1)[0]
    here = f"127.0.0.1:{moved.peer}"
    moved.flags = ["--peer", here]
    moved.start()
    wait_until(lambda: addresses(cluster.wait_for_leader()).get(moved.name) == here,
               "the membership has the new address")
    with moved.client() as client:
        assert client.insist("SET", "k", "v2") == "OK"
    moved.flags = []
    restart(cluster)
    for node in cluster.nodes:
        expect_value(node, b"v2")


def check_all_moved(cluster):
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
    for node, port in zip(cluster.nodes, free_ports(len(cluster.nodes))):
        node.peer = port
    there = {n.name: f"127.0.0.1:{n.peer}" for n in cluster.nodes}
    for node in cluster.nodes:
        node.flags = ["--cluster", ",".join(f"{name}={at}" for name, at in there.items())]
    cluster.start_all()
    leader = cluster.wait_for_leader()
    wait_until(lambda: addresses(leader) == there, "the membership has the new addresses")
    for node in cluster.nodes:
        expect_value(node, b"v2")
        node.flags = []
    restart(cluster)
    expect_value(cluster.nodes[0], b"v2")


def check_contradiction(cluster):
    """A contradictory member list is rejected, without advice to discard data."""
    node = cluster.nodes[0]
    assert node.stop() == 0
    node.flags = ["--cluster", f"n1=127.0.0.1:{node.peer},n9=127.0.0.1:1"]
    node.start(wait=False)
    assert node.process.wait(HANG_SECONDS) == 1, node.last_line()
    line = node.last_line()
    assert "--cluster differs from the stored membership" in line and "n2=" in line, line
    assert "empty" not in line and "delete" not in line, line
    print(f"  {line}")


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        with cluster.nodes[0].client() as client:
            assert client.call("SET", "k", "v1") == "OK"
        check_stored_addresses(cluster)
        check_one_moved(cluster)
        check_all_moved(cluster)
        check_contradiction(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
