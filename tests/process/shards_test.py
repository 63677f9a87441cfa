"""Manual shard and keyspace operations through the CLI on five nodes, while clients write: moving
replicas and leaders, adding replicas, and unsafe recovery of the shards that lose their majority
when two nodes die at once."""

import itertools
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import HANG_SECONDS, Cluster, RedisError, binary, wait_until

REFUSED = 1


class Writer:
    """Writes keys of one database sequentially, through the surviving nodes."""

    def __init__(self, nodes, database):
        self.nodes, self.database = nodes, database
        self.written, self.perhaps = {}, {}
        self.count = 0
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        self.thread.join(HANG_SECONDS)
        assert not self.thread.is_alive(), "a client gets no reply"

    def run(self):
        while not self.ending.is_set():
            self.count += 1
            key = f"k{self.count}"
            try:
                with self.nodes[self.count % len(self.nodes)].client() as client:
                    client.call("SELECT", self.database)
                    client.call("SET", key, key)
                self.written[key] = key
            except (RedisError, OSError) as error:
                self.perhaps[key] = str(error)

    def wait_for_progress(self, keys=50):
        before = len(self.written)
        wait_until(lambda: len(self.written) > before + keys, "writes go on")


def ostraka(node, *arguments, code=0, typed=None, harmless=None):
    done = subprocess.run([binary(), *arguments, "--endpoint", f"127.0.0.1:{node.http}"],
                          capture_output=True, text=True, timeout=90, input=typed or "",
                          check=False)
    print(f"  $ ostraka {' '.join(arguments)}\n" + "".join(
        f"    {line}\n" for line in (done.stdout + done.stderr).splitlines()), end="", flush=True)
    if harmless and done.returncode == REFUSED and harmless in done.stderr:
        return done.stderr
    assert done.returncode == code, f"code {done.returncode} in place of {code}"
    return done.stdout if code == 0 else done.stderr


def transfer(node, number, name):
    """The balancer may have made the target the leader since the caller looked."""
    ostraka(node, "shard", "transfer", number, "--to", name, harmless="already leads")


def shards(node, keyspace):
    return [row for row in node.listed("shards") if row["keyspace"] == keyspace]


def wait_until_whole(node, keyspace):
    wait_until(lambda: "no problems found" in ostraka(node, "keyspace", "show", keyspace),
               f"no problems found with {keyspace}")


def check_moves(cluster):
    first = cluster.nodes[0]
    wait_until_whole(first, "orders")
    shard = shards(first, "orders")[0]
    number, leader = str(shard["id"]), shard["leader"]
    others = [node.name for node in cluster.nodes if node.name not in shard["copies"]]
    heir = next(name for name in shard["copies"] if name != leader)
    # Two concurrent moves: the second waits for the first.
    with ThreadPoolExecutor() as hands:
        list(hands.map(lambda name: transfer(first, number, name),
                       [name for name in shard["copies"] if name != leader]))
    transfer(first, number, leader)
    transfer(first, number, heir)
    # The leader must transfer leadership first.
    said = ostraka(first, "shard", "move", number, "--from", heir, "--to", others[0], "--pin")
    assert f"is now on {others[0]}" in said, said
    wait_until(lambda: set(shards(first, "orders")[0]["copies"]) ==
               set(shard["copies"]) - {heir} | {others[0]}, "the list says where it is")
    assert "unpinned" in ostraka(first, "shard", "unpin", number)
    assert "already" in ostraka(first, "shard", "move", number, "--from", leader, "--to",
                                others[0], code=REFUSED)
    assert "no node is named 'n9'" in ostraka(first, "shard", "transfer", number, "--to", "n9",
                                              code=REFUSED)


def check_alter(cluster):
    first = cluster.nodes[0]
    wait_until_whole(first, "sessions")
    ostraka(first, "keyspace", "alter", "sessions", "--replicas", "5", "--split-ops", "0")
    wait_until(lambda: all(len(shard["copies"]) == 5 for shard in shards(first, "sessions")),
               "five copies of each")
    ostraka(first, "keyspace", "alter", "sessions", "--replicas", "3")
    wait_until(lambda: all(len(shard["copies"]) == 3 for shard in shards(first, "sessions")),
               "three again")
    assert "'partition'" in ostraka(first, "keyspace", "alter", "sessions", "--partition", "whole",
                                    code=REFUSED)


def lost_with(node, keyspace, names):
    """The shards that have no majority without these nodes. A shard with a fourth replica is being
    moved, and the list does not say which three vote."""
    return [row["id"] for row in shards(node, keyspace)
            if len(row["copies"]) == 3 and len(set(row["copies"]) & names) > 1]


def check_recovery(cluster, sessions):
    """Two nodes die simultaneously and permanently."""
    home = cluster.wait_for_leader()
    assert "every shard" in ostraka(home, "shard", "recover")
    pairs = itertools.combinations([node for node in cluster.nodes if node is not home], 2)
    # Picks the pair that loses the fewest shards, because each write to a lost shard takes five
    # seconds.
    gone, lost = min(((pair, lost) for pair in pairs
                      if (lost := lost_with(home, "sessions", {n.name for n in pair}))),
                     key=lambda choice: len(choice[1]))
    sessions.nodes = [node for node in cluster.nodes if node not in gone]
    for node in gone:
        node.kill()
    written = len(sessions.written)

    def are_listed():
        asked = ostraka(home, "shard", "recover", "--dry-run")
        return all(f"shard {number} (sessions" in asked for number in lost)
    wait_until(are_listed, "the shards that lost their majority are listed")
    assert "last seen" in ostraka(home, "shard", "recover", "--yes", code=REFUSED), "too early"
    # Only now, because that refusal ends after 30 s and each write to a lost shard takes 5 s.
    wait_until(lambda: len(sessions.written) > written + 3, "the other shards take writes")
    assert "nothing was changed" in ostraka(home, "shard", "recover", "--force", code=REFUSED,
                                            typed="no\n")
    said = ostraka(home, "shard", "recover", "--force", typed="yes\n")
    assert said.count("recover from the") >= len(lost), said
    names = {node.name for node in gone}

    def is_each_led():
        """A shard that was moving when the two nodes died may be detected as lost a little later.
        """
        leaders = {row["leader"] for row in shards(home, "sessions")}
        if leaders and not leaders & {None, "", *names}:
            return True
        if "recover from the" in ostraka(home, "shard", "recover", "--dry-run"):
            ostraka(home, "shard", "recover", "--force", typed="yes\n")
        return False
    wait_until(is_each_led, "each shard has a leader again")
    # A replica that was moving to one of the dead nodes is still listed.
    wait_until(lambda: all(row["leader"] and len(row["copies"]) >= 3
                           for row in shards(home, "sessions")), "each has three copies again")
    sessions.wait_for_progress()
    # The returning nodes no longer have any authority over those shards.
    for node in gone:
        node.start()
    sessions.nodes = cluster.nodes
    sessions.wait_for_progress(200)


def read_back(node, writer):
    with node.client() as client:
        client.select(writer.database)
        keys = list(writer.written)
        return [key for start in range(0, len(keys), 500)
                for key, value in zip(keys[start:start + 500], client.pipeline(
                    [("GET", key) for key in keys[start:start + 500]])) if value != key.encode()]


def main():
    with Cluster(5, flags=["--dead-after", "1h"]) as cluster:
        cluster.start_all()
        first = cluster.wait_for_leader()
        ostraka(first, "keyspace", "create", "orders", "--db", "17", "--partition", "range")
        ostraka(first, "keyspace", "create", "sessions", "--db", "18", "--partition", "slots")
        with Writer(cluster.nodes, 17) as orders, Writer(cluster.nodes, 18) as sessions:
            orders.wait_for_progress()
            check_moves(cluster)
            check_alter(cluster)
            orders.wait_for_progress()
            sessions.wait_for_progress()
            orders.ending.set()
            orders.thread.join(HANG_SECONDS)
            before = set(sessions.written)
            check_recovery(cluster, sessions)
        assert not read_back(first, orders)
        missing = read_back(first, sessions)
        # Only writes in flight when the two nodes died may be lost.
        print(f"  {len(sessions.written)} keys written, {len(missing)} lost with the two nodes")
        assert len(missing) < 20 and not set(missing) & before, missing
    return 0


if __name__ == "__main__":
    sys.exit(main())
