"""BullMQ and Socket.IO's Redis adapter, with default settings, on three nodes whose leader is
killed, and BullMQ while its keyspace is converted. The programs in node_apps/ do the checks; this
script performs the cluster actions that they request (node_apps/cluster.js)."""

import os
import pathlib
import shutil
import subprocess

from harness import Cluster, die_with_parent, skip

FOLDER = pathlib.Path(__file__).resolve().parent / "node_apps"

CONVERSIONS = ("--partition range", "--partition slots --shards 3", "--replication chain",
               "--replication consensus --engine zab")


def run(cluster, program, expected=("kill", "restart")):
    leader = cluster.wait_for_leader()
    ports = [leader.redis] + [node.redis for node in cluster.nodes if node is not leader]
    orders = []
    with subprocess.Popen(["node", FOLDER / program, *map(str, ports)], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          env={**os.environ, "CONVERSIONS": ";".join(CONVERSIONS)},
                          preexec_fn=die_with_parent) as application:
        for line in map(str.strip, application.stdout):
            if line == "kill":
                leader.kill()
                cluster.wait_for_leader(other_than=leader.name)
            elif line == "restart":
                leader.start()
                cluster.wait_until_whole()
            elif line in CONVERSIONS:
                subprocess.run([cluster.program, "keyspace", "alter", "0", *line.split(), "--yes",
                                "--endpoint", f"127.0.0.1:{leader.http}"], check=True,
                               stdin=subprocess.DEVNULL)
            else:
                print(" ", line, flush=True)
                continue
            orders.append(line)
            print("done", file=application.stdin, flush=True)
    assert application.returncode == 0 and orders == list(expected), (program, orders)


def main():
    if shutil.which("node") is None:
        skip("Node.js is not installed")
    if not (FOLDER / "node_modules").is_dir():
        skip("BullMQ and Socket.IO are not installed (npm ci in tests/process/node_apps)")
    with Cluster(3) as cluster:
        cluster.start_all()
        run(cluster, "bullmq.js")
        run(cluster, "socket_io.js")
        run(cluster, "bullmq_conversion.js", CONVERSIONS)
    print("ok")


if __name__ == "__main__":
    main()
