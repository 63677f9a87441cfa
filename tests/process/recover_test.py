"""Two of three nodes are lost permanently. `ostraka recover` builds a cluster from the third node's
data: it has every write, including keyspaces, serves clients and admits new nodes. An old node is
rejected with a reason, until it contributes the shards that only it has."""

import subprocess
import sys

from harness import Cluster, wait_until

DONE, REFUSED = 0, 1
KEYS = 300
REPLICATED, SCATTERED = 17, 18  # databases with three replicas, and with one
KEYSPACES = ({"name": "all", "database": REPLICATED, "partition": "slots", "shards": 2},
             {"name": "one", "database": SCATTERED, "partition": "slots", "shards": 3,
              "replicas": 1})


def recover(node, *flags, answer=""):
    return subprocess.run(
        [node.program, "recover", "--data-dir", str(node.folder), *flags], input=answer,
        capture_output=True, text=True, timeout=60, check=False)


def check_refusals(survivor, folder):
    """Refused while a server runs, without data, with another engine, and when the user declines.
    """
    running = recover(survivor, "--yes")
    assert running.returncode == REFUSED and "is using the" in running.stderr, running.stderr
    other = "zab" if survivor.status()["engine"] != "zab" else "raft"
    survivor.kill()
    wrong = recover(survivor, "--yes", "--engine", other)
    assert wrong.returncode == REFUSED and "--engine" in wrong.stderr, wrong.stderr
    identity = (survivor.folder / "IDENTITY").read_bytes()
    unwilling = recover(survivor, answer="no\n")
    assert (survivor.folder / "IDENTITY").read_bytes() == identity
    assert any(survivor.folder.glob("wal/*")) and not (survivor.folder / "BARRED").exists()
    assert unwilling.returncode == REFUSED, unwilling.stdout
    assert "nothing was changed" in unwilling.stderr, unwilling.stderr
    empty = subprocess.run([survivor.program, "recover", "--data-dir", str(folder), "--yes"],
                           capture_output=True, text=True, timeout=60, check=False)
    assert empty.returncode == REFUSED and "--data-dir" in empty.stderr, empty.stderr


def check_values(node):
    node.wait_until_serving()
    with node.client() as client:
        values = client.pipeline([("GET", f"key{i}") for i in range(KEYS)])
        assert values == [b"value%d" % i for i in range(KEYS)], "an acknowledged write is missing"


def fill_keyspaces(cluster):
    first = cluster.nodes[0]
    for body in KEYSPACES:
        status, answer = first.post("/admin/keyspace/create", body)
        assert status == 200, answer
        with first.client() as client:
            wait_until(lambda: client.pipeline([("SELECT", body["database"])]) == ["OK"],
                       "the keyspace is known")
            replies = client.pipeline([("SET", f"key{i}", i) for i in range(KEYS)])
            assert replies == ["OK"] * KEYS, replies
    with first.client() as client:  # waits until the replicas of this node have every write
        client.pipeline([("SELECT", REPLICATED), ("READONLY",)])
        wait_until(lambda: has_keys(client), "the first node has every write")


def has_keys(client):
    values = client.pipeline([("GET", f"key{i}") for i in range(KEYS)])
    return values == [b"%d" % i for i in range(KEYS)]


def check_keyspace(node, database):
    with node.client() as client:
        wait_until(lambda: client.pipeline([("SELECT", database)]) == ["OK"] and has_keys(client),
                   f"database {database} has all its keys")


def contribute(node, survivor):
    done = recover(node, "--contribute", "--yes")
    assert done.returncode == DONE and "1 of 3 shards are on this node" in done.stdout, done
    node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join", f"127.0.0.1:{survivor.peer}"]
    node.start()


def check_old_member(old):
    """An old member returns with its data. It is rejected, and its operator is told what to do."""
    old.start()
    wait_until(lambda: b"start with --join and an empty directory" in old.output(old.log_start),
               "the old member is told what to do")
    old.kill()


def check_new_member(node, survivor):
    contribute(node, survivor)
    wait_until(lambda: survivor.post("/admin/member/promote", {"name": node.name})[0] == 200,
               "the new node is promoted")
    check_values(node)


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        survivor, *lost = cluster.nodes
        fill_keyspaces(cluster)
        with survivor.client() as client:
            replies = client.pipeline([("SET", f"key{i}", f"value{i}") for i in range(KEYS)])
            assert replies == ["OK"] * KEYS, replies
        cluster.wait_until_whole()
        for node in lost:
            node.kill()
        check_refusals(survivor, survivor.folder.parent / "nobody")

        done = recover(survivor, "--yes")
        assert done.returncode == DONE, done.stderr
        assert "all are kept" in done.stdout and "'n2'" in done.stdout, done.stdout
        print(done.stdout)
        survivor.flags = ["--peer", f"127.0.0.1:{survivor.peer}"]
        survivor.start()
        check_values(survivor)
        check_keyspace(survivor, REPLICATED)
        assert "loses all keys of the other 2 unless" in done.stdout, done.stdout
        with survivor.client() as client:
            assert client.call("SET", "after", "1") == "OK"
        check_old_member(lost[0])
        check_new_member(lost[0], survivor)
        contribute(lost[1], survivor)
        check_keyspace(survivor, SCATTERED)
        for node in cluster.nodes:
            assert node.stop() == 0, node.last_line()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
