"""etcdctl against three nodes, over gRPC: its commands give etcd's output before and after the
leader is killed; a watch, a lock, an election and a lease survive; users and roles are enforced."""

import contextlib
import json
import sys
import time

from etcd_client import SECONDS
from etcd_servers import EtcdCluster
from harness import wait_until

LEASE_SECONDS = 600
TXN = 'value("{key}") = "1"\n\nput {key} 2\nget {key}\n\nput {key}-failed x\n\n'


def check_keys(ctl, key):
    first = ctl.json("put", key, "1")["header"]["revision"]
    assert ctl("txn", text=TXN.format(key=key)).split() == ["SUCCESS", "OK", key, "2"]
    assert ctl("txn", text=TXN.format(key=key)).split() == ["FAILURE", "OK"]
    assert ctl("get", "--prefix", key).split() == [key, "2", f"{key}-failed", "x"]
    assert ctl("get", key, "--rev", first, "--print-value-only") == "1\n"
    assert ctl("compaction", first + 1) == f"compacted revision {first + 1}\n"
    ctl.refused("required revision has been compacted", "get", key, "--rev", first)
    ctl.refused("required revision has been compacted", "watch", key, "--rev", first)
    assert ctl("del", "--prefix", key) == "2\n"


def check_maintenance(cluster):
    ctl = cluster.etcdctl()
    members = {member["name"]: member for member in ctl.members()}
    assert {name: member["clientURLs"] for name, member in members.items()} == {
        node.name: [f"http://127.0.0.1:{node.etcd}"] for node in cluster.nodes}, members
    ids = [members[node.name]["ID"] for node in cluster.nodes]
    statuses = [each["Status"] for each in ctl.json("endpoint", "status")]
    assert [status["header"]["member_id"] for status in statuses] == ids, statuses
    assert len({status["header"]["cluster_id"] for status in statuses}) == 1, statuses
    assert all(status.get("leader", ids[0]) in ids for status in statuses), statuses
    assert [each["health"] for each in ctl.json("endpoint", "health", "--cluster")] == [True] * 3

    def hashes():
        revision = ctl.json("put", "hashed", time.monotonic())["header"]["revision"]
        words = ("endpoint", "hashkv", "--rev", revision, "--write-out=json")
        # Each node hashes its own replica, which a linearizable read does not bring up to date.
        wait_until(lambda: "future revision" not in ctl.insist(*words).stderr,
                   "every node has applied the write")
        listed = json.loads(ctl(*words))
        return {each["HashKV"]["hash"] for each in listed}
    before, after = hashes(), hashes()
    assert len(before) == len(after) == 1 and before != after, (before, after)
    assert ctl("defrag").count("Finished defragmenting") == 3
    assert ctl("alarm", "list") == ctl("alarm", "disarm") == ""
    ctl.refused("ostraka node", "member", "remove", f"{ids[0]:x}")


def await_lines(command, count, what):
    wait_until(lambda: len(command.lines) >= count, what)
    return command.lines


def kill_leader(cluster):
    """The lease loses at most the time that has passed, and gains none."""
    ctl = cluster.etcdctl()
    lease = ctl("lease", "grant", LEASE_SECONDS).split()[1]
    ctl("put", "leased", "x", "--lease", lease)

    def remaining():
        return ctl.json("lease", "timetolive", lease)["ttl"]
    wait_until(lambda: remaining() <= LEASE_SECONDS - 3, "the lease's time passes")
    leader, began = cluster.etcd_leader(), time.monotonic()
    before = remaining()
    leader.kill()
    cluster.wait_until_served()
    after = remaining()
    assert before - (time.monotonic() - began) - 2 <= after <= before, (before, after)
    assert f"TTL({LEASE_SECONDS})" in ctl("lease", "keep-alive", "--once", lease)
    assert lease in ctl("lease", "list").split()
    ctl("lease", "revoke", lease)
    assert ctl("get", "leased") == ""
    return leader


def check_failover(cluster):
    """etcdctl chooses the node of each stream, so after the leader the other nodes are killed in
    turn."""
    ctl = cluster.etcdctl()
    start = ctl.json("put", "watched", "start")["header"]["revision"]
    with contextlib.ExitStack() as stack, cluster.gateway() as gateway:
        def begin(*words):
            return stack.enter_context(ctl.begin(*words))
        watch = begin("watch", "watched", "--rev", start)
        holder, elected = begin("lock", "--ttl", SECONDS, "lock"), begin("elect", "office", "a")
        await_lines(holder, 1, "the lock is taken")
        await_lines(elected, 2, "the first candidate is elected")
        waiter, candidate = begin("lock", "--ttl", SECONDS, "lock"), begin("elect", "office", "b")
        wait_until(lambda: gateway.serves() and len(gateway.list(b"lock/")) == 2 and
                   len(gateway.list(b"office/")) == 2, "two more clients wait")

        leader = kill_leader(cluster)
        for node in [leader] + [node for node in cluster.nodes if node is not leader]:
            if node.is_running():
                node.kill()
            cluster.wait_until_served()
            version = ctl.json("put", "watched", node.name, "--prev-kv")["prev_kv"]["version"] + 1
            assert await_lines(watch, 3 * version, "the watch goes on")[-1] == node.name
            node.start()
            cluster.wait_until_served()
        assert watch.lines[::3] == ["PUT"] * version, watch.lines

        assert not waiter.lines and not candidate.lines, (waiter.lines, candidate.lines)
        for command in (holder, elected):
            assert command.process.poll() is None, command.process.args
            command.process.terminate()
        assert await_lines(waiter, 1, "the lock passes on") != holder.lines
        assert await_lines(candidate, 2, "the second candidate is elected")[1] == "b"


def check_auth(cluster):
    ctl, leader = cluster.etcdctl(), cluster.etcd_leader()
    for command in ("user add root:secret", "user add app:word", "role add own",
                    "role grant-permission own --prefix readwrite app/", "user grant-role app own",
                    "auth enable"):
        ctl(*command.split())
    ctl.refused("user name is empty", "get", "app/k")
    cluster.etcdctl("--user=app:wrong").refused("authentication failed", "get", "app/k")
    leader.kill()
    cluster.wait_until_served()
    app, root = (cluster.etcdctl(f"--user={user}", nodes=cluster.running())
                 for user in ("app:word", "root:secret"))
    assert app("put", "app/k", "v") == "OK\n"
    app.refused("permission denied", "put", "other", "v")
    app.refused("permission denied", "auth", "disable")
    root("auth", "disable")
    assert ctl("get", "app/k", "--print-value-only") == "v\n"


def main():
    with EtcdCluster(3) as cluster:
        cluster.start_all()
        check_keys(cluster.etcdctl(), "before")
        check_maintenance(cluster)
        check_failover(cluster)
        check_keys(cluster.etcdctl(), "after")
        check_auth(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
