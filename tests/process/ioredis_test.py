"""The ioredis (Node.js) cluster client on three nodes finds every key, and continues when a node
fails during its writes."""

import pathlib
import shutil
import subprocess
import sys

from harness import Cluster, free_ports, skip, wait_until
from redis_cluster_test import agree, create, slots_led

FOLDER = pathlib.Path(__file__).resolve().parent / "ioredis"


def main():
    node = shutil.which("node")
    if node is None:
        skip("Node.js is not installed")
    if not (FOLDER / "node_modules" / "ioredis").is_dir():
        skip("ioredis is not installed (npm ci in tests/process/ioredis)")
    ports = free_ports(3)
    with Cluster(3) as cluster:
        for server, port in zip(cluster.nodes, ports):
            server.flags += ["--redis-cluster", f"sessions=127.0.0.1:{port}"]
        cluster.start_all()
        cluster.wait_for_leader()
        wait_until(lambda: create(cluster.nodes[0]), "the keyspace is made")
        wait_until(lambda: agree(ports), "every node tells who leads which slots")
        with subprocess.Popen([node, FOLDER / "cluster.js", str(ports[0])], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            assert client.stdout.readline() == "ready\n"
            cluster.nodes[2].kill()
            wait_until(lambda: set(slots_led(ports[0])) == set(ports[:2]),
                       "the others lead its slots")
            told, _ = client.communicate("enough\n", timeout=60)
            print(told, end="", flush=True)
            assert client.returncode == 0


if __name__ == "__main__":
    sys.exit(main())
