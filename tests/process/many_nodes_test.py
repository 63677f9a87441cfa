"""Twenty-five processes with 500 shards lose three nodes, the controller's among them, and
re-replicate their shards. Prints what an idle node costs. Part of `scripts/test --full`."""

import os
import pathlib
import time

from harness import Cluster, Node, wait_until
from shards_test import ostraka

NODES = 25
SHARDS = 500
KEYS = 2000
IDLE_SECONDS = 10


def cpu_seconds(nodes: list[Node]) -> float:
    ticks = 0
    for node in nodes:
        stat = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text(encoding="ascii")
        ticks += sum(map(int, stat.rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def is_replicated(node: Node, running: set[str]) -> bool:
    rows = node.listed("shards")
    return len(rows) == SHARDS and all(
        row["leader"] in running and len(row["copies"]) == 3 and set(row["copies"]) <= running
        and not row["doing"] for row in rows)


def main() -> None:
    with Cluster(3, flags=["--dead-after", "10"]) as cluster:
        cluster.start_all()
        first = cluster.wait_for_leader()
        for number in range(4, NODES + 1):
            node = cluster.add_node(f"n{number}")
            node.flags = ["--join", f"127.0.0.1:{first.peer}", "--dead-after", "10",
                          "--peer", f"127.0.0.1:{node.peer}"]
            node.start()
        last = cluster.nodes[-1]
        cluster.wait_until_whole()
        ostraka(last, "keyspace", "create", "wide", "--db", "17", "--shards", str(SHARDS))
        running = {node.name for node in cluster.nodes}
        wait_until(lambda: is_replicated(last, running), "all shards have their replicas", 300)
        with last.client() as client:
            client.select(17)
            for key in range(KEYS):
                client.insist("SET", key, key)

        time.sleep(IDLE_SECONDS)  # until the shards have quiesced; only the figure depends on it
        before = cpu_seconds(cluster.nodes)
        time.sleep(IDLE_SECONDS)
        share = (cpu_seconds(cluster.nodes) - before) / IDLE_SECONDS / NODES
        print(f"an idle node of {NODES} uses {share:.2%} of a core")

        for node in (cluster.wait_for_leader(), *cluster.nodes[10:12]):
            began = time.monotonic()
            node.kill()
            running.discard(node.name)
            wait_until(lambda: is_replicated(last, running), f"{node.name} is replaced", 300)
            print(f"the replicas of {node.name} were replaced in {time.monotonic() - began:.0f} s")
        with last.client() as client:
            client.select(17)
            assert [int(client.insist("GET", key)) for key in range(KEYS)] == list(range(KEYS))


if __name__ == "__main__":
    main()
