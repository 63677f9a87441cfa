"""Members are replaced under load: a node is killed and wiped, another joins, and the lost node is
removed. In each phase some node is killed and restarted. There are never fewer than three voters,
every shard is re-replicated to three replicas, and no acknowledged write is lost."""

import os
import sys

from harness import Cluster, wait_until
from keyspaces_test import Writers, check_written, rows
from workload import Load, seeded

VOTERS = 3
ROUNDS = int(os.environ.get("OSTRAKA_PROCESS_ROUNDS", 2))  # 20 in scripts/test --full
GIVEN_UP_AFTER = "3"  # seconds


def members(cluster):
    """Each member's role and announcement, from the first running node."""
    node = next(node for node in cluster.nodes if node.is_running())
    return {each["name"]: each for each in node.listed("members")}


def voters(cluster):
    return [name for name, member in members(cluster).items() if member["role"] == "voter"]


def insist(cluster, path, name):
    """Retries until success, because leaders change and a membership change may be pending."""
    def is_done():
        node = next(n for n in cluster.nodes if n.is_running() and n.name != name)
        status, body = node.post(f"/admin/{path}", {"name": name})
        # A retry after a lost reply reports that the change was already made.
        return status == 200 or "already" in body or (path.endswith("remove") and status == 404)
    wait_until(is_done, f"{path} {name}")


def kill_one(cluster, rng, phase, besides=()):
    """Kills and restarts a voter. With the wiped voter gone, there is no majority meanwhile."""
    victim = rng.choice([n for n in cluster.nodes if n.is_running() and n.name not in besides])
    print(f"    {victim.name} is killed {phase}", flush=True)
    victim.kill()
    victim.start()


def replace(cluster, rng, number):
    old = rng.choice(cluster.nodes)
    print(f"  round {number}: {old.name} is wiped", flush=True)
    old.kill()
    old.wipe()
    kill_one(cluster, rng, "while one is missing")

    new = cluster.add_node(f"n{number + VOTERS}")
    contact = next(n for n in cluster.nodes if n.is_running())
    new.flags = ["--peer", f"127.0.0.1:{new.peer}", "--join", f"127.0.0.1:{contact.peer}",
                 "--dead-after", GIVEN_UP_AFTER]
    new.start(wait=False)
    kill_one(cluster, rng, "while one enters", besides={new.name})
    new.wait_until_ready()
    insist(cluster, "member/promote", new.name)
    # On a slow machine the leader may have replaced the wiped voter by itself meanwhile.
    assert new.name in voters(cluster), members(cluster)

    kill_one(cluster, rng, "before one is removed")
    insist(cluster, "member/remove", old.name)
    cluster.nodes.remove(old)
    left = voters(cluster)
    assert len(left) == VOTERS and old.name not in left, left


def is_whole(cluster):
    """Each shard has all its replicas, on live nodes."""
    there = {node.name for node in cluster.nodes}
    shards = rows(cluster.nodes[0], "shards")
    return shards and all(shard["leader"] and len(shard["copies"]) == VOTERS
                          and set(shard["copies"]) <= there for shard in shards)


def main():
    rng = seeded()
    with Cluster(VOTERS, flags=["--dead-after", GIVEN_UP_AFTER]) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        for body in ({"name": "orders", "database": 17, "partition": "range", "split_at": ["n"]},
                     {"name": "sessions", "database": 18, "partition": "slots", "shards": 2}):
            status, answer = cluster.nodes[0].post("/admin/keyspace/create", body)
            assert status == 200, answer
        # The membership must know a disk before it is wiped, or the loss goes unnoticed.
        wait_until(lambda: all(m["announced"] for m in members(cluster).values()),
                   "every member is announced")
        with Load(cluster, rng, threads=3) as load, Writers(cluster, rng, threads=2) as writers:
            for number in range(1, ROUNDS + 1):
                load.wait_for_progress()
                replace(cluster, rng, number)
                wait_until(lambda: is_whole(cluster), "every shard has its copies again")
                writers.wait_for_progress()
        cluster.wait_until_whole()
        load.judge()
        for node in cluster.nodes:
            check_written(node, writers)
        print(f"  {writers.count()} acknowledged writes to shards are there", flush=True)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
