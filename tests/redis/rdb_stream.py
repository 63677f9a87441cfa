"""`redis-cli --rdb` gets a consistent snapshot from any node, and Redis loads the file. An
interrupted transfer leaves nothing that Redis would accept as complete."""

import os
import subprocess
import sys
import tempfile

import differential
import transfer
from harness import HANG_SECONDS, Cluster, skip, wait_until
from resp_client import Connection

ITEMS = 1_100_000  # more than one command may look at


def fetch(node, file, flag="--rdb"):
    return subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(node.redis), flag, file],
                          capture_output=True, text=True, timeout=HANG_SECONDS)


def load(redis):
    reply = redis.ask("DEBUG", "RELOAD", "NOSAVE")
    assert reply.raw == b"+OK\r\n", reply.raw


def begin_fetch(node):
    """Starts a transfer, which stalls until its output is read."""
    words = ["redis-cli", "-h", "127.0.0.1", "-p", str(node.redis), "--rdb", "-"]
    process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert process.stdout.read(5) == b"REDIS", process.communicate()[1]
    return process


def end_fetch(process, file):
    with open(file, "wb") as out:
        out.write(b"REDIS" + process.stdout.read())
    return process.wait()


def from_each_node(cluster, ours, redis, file):
    for node in cluster.nodes:
        ours.ask("SET", "just before", node.redis)
        done = fetch(node, file)
        assert done.returncode == 0, done.stderr
        load(redis)
        transfer.assert_same(ours, redis)
    assert fetch(cluster.nodes[0], file, "--functions-rdb").returncode == 0
    load(redis)
    assert [redis.ask("DBSIZE").content, redis.ask("FCALL", "answer", 0).content] == [0, 42]


def while_it_changes(node, ours, redis, file):
    for first in range(0, ITEMS, 10_000):
        ours.ask("RPUSH", "long", *(b"%032d" % i for i in range(first, first + 10_000)))
    ours.ask("LREM", "long", 1, b"%032d" % 1)  # no item is found by its index any more
    process = begin_fetch(node)
    assert ours.ask("RPUSH", "long", "too late").content == ITEMS
    assert ours.ask("DEL", "stream").content == 1
    assert end_fetch(process, file) == 0
    load(redis)
    assert redis.ask("LLEN", "long").content == ITEMS - 1
    for index in (1, ITEMS // 2, ITEMS - 2):
        assert redis.ask("LINDEX", "long", index).content == b"%032d" % (index + 1)
    assert redis.ask("EXISTS", "stream").content == 1


def when_nodes_go(leader, followers, file):
    for node, end in ((followers[0], followers[0].stop), (leader, leader.kill)):
        process = begin_fetch(node)
        end()
        assert end_fetch(process, file) != 0
        assert subprocess.run(["redis-check-rdb", file], capture_output=True).returncode != 0
    os.remove(file)
    # On a busy machine this node may have become the leader and still hold its lease.
    wait_until(lambda: followers[1].get("/ready")[0] != 200, "the last node has no leader")
    done = fetch(followers[1], file)  # it cannot know whether its replica is current
    assert done.returncode != 0 and "failed: -" in done.stderr, done.stderr
    assert not os.path.exists(file)


def main():
    with tempfile.TemporaryDirectory() as folder:
        server = differential.start_redis("--dir", folder, "--enable-debug-command", "yes",
                                          "--sanitize-dump-payload", "yes")
        if server is None:
            skip("redis-server is not installed")
        try:
            with Cluster(3) as cluster:
                cluster.start_all()
                # On a busy machine the large writes outlast the default timeout, and a node
                # without a leader refuses a transfer.
                cluster.nodes[0].admin("cluster/set", {"election_timeout_ms": 5000})
                leader = cluster.wait_for_leader()
                followers = [node for node in cluster.nodes if node is not leader]
                ours, redis = Connection(f"127.0.0.1:{leader.redis}"), Connection(server.endpoint)
                wait_until(lambda: ours.ask("SCARD", "none").kind == ":", "there are sets")
                transfer.fill(ours)
                file = f"{folder}/dump.rdb"
                from_each_node(cluster, ours, redis, file)
                while_it_changes(followers[0], ours, redis, file)
                when_nodes_go(leader, followers, file)
        finally:
            server.stop()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
