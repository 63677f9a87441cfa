"""The peer secret is changed by SIGHUP while the cluster serves."""

import pathlib

from harness import Cluster, wait_until
from tls_caller import read_files_again


def write_through(node):
    with node.client() as client:
        assert client.insist("SET", "k", node.name) == "OK"


def main():
    with Cluster(2) as cluster:
        first, second = cluster.nodes
        files = [pathlib.Path(cluster.folder, f"{node.name}.secret") for node in cluster.nodes]
        for node, file in zip(cluster.nodes, files):
            file.write_text("the first peer secret\n")
            node.flags = [*node.flags, "--peer-secret", str(file)]
        cluster.start_all()
        for node in cluster.nodes:
            write_through(node)

        files[0].write_text("the second peer secret\n")
        read_files_again(first, "SIGHUP")
        write_through(first)  # needs both nodes, so their connections have stayed open
        second.kill()
        second.start(wait=False)
        wait_until(lambda: b"--peer-secret" in second.output(), "the old secret is refused")

        files[1].write_text(files[0].read_text())
        read_files_again(second, "SIGHUP")
        write_through(first)
    print("ok")


if __name__ == "__main__":
    main()
