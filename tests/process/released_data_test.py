"""The current program opens the data directories of every release (tests/released). All data is
readable, new writes succeed, and both survive restarts and a cluster version raise."""

import json
import pathlib
import subprocess
import sys
import time

from harness import Cluster, wait_until
from program import begin, end

ARCHIVES = pathlib.Path(__file__).resolve().parent.parent / "released"
HOUR_MS = 3_600_000


def unpack(archive, folder):
    subprocess.run(["tar", "-xJf", str(archive), "-C", folder], check=True)
    return json.loads((pathlib.Path(folder) / "content.json").read_text())


def check_database(client, database, keys, made_ms):
    client.call("SELECT", database)
    there = {key.decode() for key in client.call("KEYS", "*")}
    if time.time() * 1000 < made_ms + HOUR_MS:
        there = {key for key in there if not key.endswith(":gone")}
    assert there == set(keys), f"database {database}: {sorted(there ^ set(keys))[:5]}"
    names = list(keys)
    values = client.pipeline([("GET", name) for name in names])
    deadlines = client.pipeline([("PEXPIRETIME", name) for name in names])
    for name, value, deadline in zip(names, values, deadlines):
        assert [value.decode(), deadline] == keys[name], f"{database} {name}: {value!r:.80}"


def check(cluster, content):
    cluster.wait_for_leader()
    for node in cluster.nodes:
        with node.client() as client:
            for database, keys in content["databases"].items():
                check_database(client, database, keys, content["made_ms"])


def write(cluster, content, step):
    with cluster.nodes[-1].client() as client:
        for database, keys in content["databases"].items():
            client.call("SELECT", database)
            assert client.call("SET", f"after:{step}", step) == "OK"
            keys[f"after:{step}"] = [step, -1]
            count = client.call("INCR", "counter")
            assert count == int(keys.get("counter", ["0"])[0]) + 1
            keys["counter"] = [str(count), -1]


def restart(cluster, *flags):
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
        node.flags = [*node.flags, *flags]
    cluster.start_all()


def version(cluster):
    status = cluster.nodes[0].status()
    return status and status["cluster_version"]


def check_archive(archive):
    nodes = int(archive.name.split(".")[1].rsplit("-", maxsplit=1)[1])
    with Cluster(nodes) as cluster:
        content = unpack(archive, cluster.folder)
        for node in cluster.nodes:
            node.flags = ["--cluster", content["members"]]
        cluster.start_all()
        check(cluster, content)
        write(cluster, content, "opened")
        assert version(cluster) == 1, "the way back is open"
        restart(cluster, "--raise-version-after", "0")
        check(cluster, content)
        wait_until(lambda: version(cluster) > 1, "the cluster version is raised")
        write(cluster, content, "raised")
        restart(cluster)
        check(cluster, content)
        assert version(cluster) > 1
    print(f"  {archive.name}: {sum(map(len, content['databases'].values()))} keys", flush=True)


def check_copy_of_one_directory():
    """What docs/guides/upgrade.md advises at cluster version 1, which has no backups: a copy of one
    stopped node's directory becomes a new cluster."""
    with Cluster(1) as cluster:
        old = pathlib.Path(cluster.folder) / "old"
        old.mkdir()
        content = unpack(ARCHIVES / "586ae10.raft-3.tar.xz", old)
        node = cluster.nodes[0]
        subprocess.run(["cp", "-a", old / node.name, node.folder], check=True)
        end(begin("recover", "--data-dir", node.folder, "--yes"))
        node.flags = ["--peer", f"127.0.0.1:{node.peer}"]
        node.start()
        check(cluster, content)
        write(cluster, content, "copied")


def main():
    archives = sorted(ARCHIVES.glob("*.tar.xz"))
    assert archives, f"{ARCHIVES} holds no data directory"
    for archive in archives:
        check_archive(archive)
    check_copy_of_one_directory()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
