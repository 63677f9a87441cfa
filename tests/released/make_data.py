#!/usr/bin/env python3
"""Makes small data directories with a given program, as test data for every later release.

    tests/released/make_data.py --binary PATH/ostraka --release 586ae10

writes tests/released/RELEASE.KIND.tar.xz for each kind of KINDS. README.md beside it says what is
in them; tests/process/released_data_test.py opens them.
"""

import argparse
import json
import pathlib
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

import harness  # noqa: E402: found by the line above

# Name, replication engine, nodes.
KINDS = (("raft-1", "raft", 1), ("raft-3", "raft", 3), ("multi-paxos-3", "multi-paxos", 3),
         ("zab-3", "zab", 3))
YEAR_2100_MS = 4_102_444_800_000
LARGE_BYTES = 100_000  # values above 64 KiB go into blob files
# The membership is stored with its addresses, so they must be free on every machine: nobody else
# listens on these loopback addresses.
HOSTS = ("127.77.58.1", "127.77.58.2", "127.77.58.3")


class Content:
    """Writes, and remembers what must be there."""

    def __init__(self) -> None:
        self.databases: dict[str, dict[str, list[object]]] = {}

    def write(self, client: harness.Redis, database: int, part: str) -> None:
        client.call("SELECT", database)
        keys = self.databases.setdefault(str(database), {})
        for i in range(40):
            self.set(client, keys, f"{part}:{i:02}", f"value {i} of {part} in {database}")
        self.set(client, keys, f"{part}:large", f"{part}{database}" * (LARGE_BYTES // 10))
        self.set(client, keys, f"{part}:empty", "")
        self.set(client, keys, f"{part}:late", "until 2100", YEAR_2100_MS)
        client.call("SET", f"{part}:gone", "for an hour", "PX", 3_600_000)
        client.call("SET", f"{part}:deleted", "x")
        client.call("DEL", f"{part}:deleted")
        for _ in range(3):
            count = client.call("INCR", "counter")
        keys["counter"] = [str(count), -1]

    @staticmethod
    def set(client: harness.Redis, keys: dict[str, list[object]], key: str, value: str,
            until_ms: int = -1) -> None:
        client.call("SET", key, value, *([] if until_ms < 0 else ["PXAT", until_ms]))
        keys[key] = [value, until_ms]

    def flush(self, client: harness.Redis, database: int) -> None:
        client.call("SELECT", database)
        client.call("FLUSHDB")
        self.databases[str(database)] = {}


def fill(cluster: harness.Cluster) -> Content:
    """Leaves a checkpoint with all data, followed by a log with similar writes."""
    content = Content()
    cluster.start_all()
    with cluster.wait_for_leader().client() as client:
        for database in (0, 1, 15):
            content.write(client, database, "first")
        content.flush(client, 1)
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
    cluster.start_all()
    with cluster.wait_for_leader().client() as client:
        for database in (0, 1):
            content.write(client, database, "second")
    cluster.wait_until_whole()
    time.sleep(0.5)  # followers learn what is committed, and logs seal their last batch
    for node in cluster.nodes:
        node.kill()
    return content


def pack(folder: pathlib.Path, names: list[str], archive: pathlib.Path) -> None:
    """Writes `archive` with the extension .xz."""
    # Log segments are mostly zeroes. A sparse copy turns them into holes, which tar omits.
    packed = folder / f"packed-{archive.name}"
    packed.mkdir()
    subprocess.run(["cp", "-r", "--sparse=always", *(str(folder / n) for n in names), str(packed)],
                   check=True)
    subprocess.run(["tar", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
                    "-C", str(packed), "-cf", str(archive), *names], check=True)
    subprocess.run(["xz", "-9e", "--force", str(archive)], check=True)
    size = archive.with_suffix(".tar.xz").stat().st_size
    print(f"{archive.name}.xz: {size / 1024:.0f} KB", flush=True)


def make(binary: str, release: str, kind: str, engine: str, nodes: int,
         out: pathlib.Path) -> None:
    harness.ENGINE = engine
    with harness.Cluster(nodes, program=binary) as cluster:
        members = ",".join(f"{n.name}={host}:7379" for n, host in zip(cluster.nodes, HOSTS))
        for node in cluster.nodes:
            node.flags = ["--cluster", members]
        content = fill(cluster)
        folder = pathlib.Path(cluster.folder)
        (folder / "content.json").write_text(json.dumps(
            {"made_ms": int(time.time() * 1000), "members": members,
             "databases": content.databases}))
        pack(folder, ["content.json", *(n.name for n in cluster.nodes)],
             out / f"{release}.{kind}.tar")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--binary", required=True, help="the program of the release")
    parser.add_argument("--release", required=True, help="short name of its commit")
    parser.add_argument("--out", type=pathlib.Path, default=HERE, help="folder of the archives")
    arguments = parser.parse_args()
    for kind, engine, nodes in KINDS:
        make(arguments.binary, arguments.release, kind, engine, nodes, arguments.out)
    return 0


if __name__ == "__main__":
    sys.exit(main())
