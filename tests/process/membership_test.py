"""Leadership handed over, a node joined and promoted, a member removed, a wiped voter refused."""

import sys

from harness import Cluster, wait_until

REFUSED = 6  # exit code of a server that its cluster refuses


def leader_is(cluster, name):
    wait_until(lambda: cluster.leader() == name, f"{name} leads")


def members(node):
    return {m["name"]: m for m in node.listed("members")}


def check_transfer(cluster):
    old = cluster.wait_for_leader()
    target = next(n for n in cluster.nodes if n is not old)
    asked = next(n for n in cluster.nodes if n not in (old, target))
    asked.admin("leader/transfer", {"to": target.name})
    leader_is(cluster, target.name)


def wait_for_announcements(cluster):
    """The disks of all members are known to the membership: from now on a wiped one is refused."""
    wait_until(lambda: all(m["announced"] for m in members(cluster.nodes[0]).values()),
               "every member is announced")


def check_join(cluster):
    node = cluster.add_node("n4")
    node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join",
                  f"127.0.0.1:{cluster.nodes[0].peer}"]
    node.start()
    assert members(cluster.nodes[0])["n4"]["role"] == "learner"
    wait_until(lambda: cluster.leader() is not None, "the learner follows the leader")
    cluster.nodes[1].admin("member/promote", {"name": "n4"})
    assert members(cluster.nodes[2])["n4"]["role"] == "voter"
    with node.client() as client:
        assert client.call("SET", "through", "n4") == "OK"
    node.stop()
    node.start()
    with node.client() as client:
        assert client.insist("GET", "through") == b"n4"


def check_refusals(cluster):
    """What would leave too few voters that answer is refused, and the cluster goes on."""
    leader = cluster.wait_for_leader()
    down, healthy = (n for n in cluster.nodes if n is not leader)
    down.kill()
    for path, name in (("member/remove", healthy.name), ("leader/transfer", down.name)):
        status, body = leader.post(f"/admin/{path}", {"to": name, "name": name})
        assert status != 200 and f"'{down.name}' does not" in body, body
        print(f"  {body.strip()}")
    down.start()
    cluster.wait_for_leader()


def check_wiped_voter(cluster):
    leader = cluster.wait_for_leader()
    victim = next(n for n in cluster.nodes[:3] if n is not leader)
    victim.kill()
    victim.wipe()
    victim.start(wait=False)
    wait_until(victim.has_ended, "the wiped voter gives up")
    assert victim.process.returncode == REFUSED, victim.process.returncode
    assert "node remove" in victim.last_line(), victim.last_line()
    print(f"  {victim.last_line()}")
    leader.admin("member/remove", {"name": victim.name})
    assert victim.name not in members(leader)
    victim.wipe()
    victim.flags = ["--peer", f"127.0.0.1:{victim.peer}", "--join", f"127.0.0.1:{leader.peer}"]
    victim.start()
    leader.admin("member/promote", {"name": victim.name})
    with victim.client() as client:
        assert client.insist("GET", "through") == b"n4"


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        check_transfer(cluster)
        wait_for_announcements(cluster)
        check_refusals(cluster)
        check_join(cluster)
        wait_for_announcements(cluster)
        check_wiped_voter(cluster)
        for node in cluster.nodes:
            assert node.stop() == 0, node.last_line()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
