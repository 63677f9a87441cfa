#!/usr/bin/env python3
"""Makes data directories and a backup with every kind of keyspace, as test data for later releases.

    tests/released/make_keyspaces.py --binary PATH/ostraka --release 0.3.0

writes tests/released/RELEASE/ENGINE.tar.xz and backup.tar.xz. README.md says what is in them;
tests/process/released_keyspaces_test.py opens them.
"""

import argparse
import json
import os
import pathlib
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

import harness  # noqa: E402: found by the line above
from backups import ask, create, wait_for_backups  # noqa: E402
from make_data import YEAR_2100_MS, pack  # noqa: E402
from program import end, order  # noqa: E402
from released_keyspaces_test import answers, merge_first_shards, shards_of  # noqa: E402

ENGINES = ("raft", "multi-paxos", "zab")
# The membership is stored with its addresses; make_data.py uses 127.77.58.x.
HOSTS = ("127.77.59.1", "127.77.59.2", "127.77.59.3")
BY_HAND = "--split-ops 0 --split-bytes 0"
WHOLE, CUT = 0, 1
WITH_A_LOG = {
    16: f"ranges --partition range --split-at c,k,t --history 1h {BY_HAND}",
    17: f"slots --shards 2 --reads latency --commit-wait 2ms {BY_HAND}",
    18: "protected --replication primary-backup --replicas 3 --sync 1 --shards 1",
    19: "available --replication primary-backup --mode availability --shards 1",
    20: "fast --replication primary-backup --mode performance --shards 1",
    21: "chained --replication chain --shards 2",
}
LEADERLESS = {
    22: "siblings --replication leaderless",
    23: "latest --replication leaderless --conflict last-writer-wins",
}
LIBRARY = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"
MANY = 130  # elements; too many to be stored inline in the key's record

Command = tuple[object, ...]


def strings(part: str) -> tuple[list[Command], list[Command]]:
    """Writes that every kind of keyspace takes, and the reads that show their results."""
    values = {f"{letter}:{part}": f"{part} {letter}" for letter in "adgjmpsvy"}
    values |= {f"empty:{part}": "", f"large:{part}": part * 20_000}
    writes: list[Command] = [("SET", key, value) for key, value in values.items()]
    writes += [("SET", f"late:{part}", "x", "PXAT", YEAR_2100_MS), ("INCRBY", "counter", 3),
               ("SET", f"deleted:{part}", "x"), ("DEL", f"deleted:{part}")]
    reads: list[Command] = [("GET", key) for key in (*values, "counter", f"deleted:{part}")]
    return writes, [*reads, ("PEXPIRETIME", f"late:{part}")]


def collections(part: str) -> tuple[list[Command], list[Command]]:
    writes: list[Command] = []
    reads: list[Command] = []
    for count in (3, MANY):
        h, li, s, z, x = (f"{kind}:{count}:{part}" for kind in "hlszx")
        names = [f"e{i}" for i in range(count)]
        writes += [("HSET", h, *(word for name in names for word in (name, name.upper()))),
                   ("RPUSH", li, *names), ("SADD", s, *names),
                   ("ZADD", z, *(word for i, name in enumerate(names) for word in (i / 2, name))),
                   *(("XADD", x, f"{i + 1}-0", "field", name) for i, name in enumerate(names[:5])),
                   ("XGROUP", "CREATE", x, "group", 0),
                   ("XREADGROUP", "GROUP", "group", "reader", "COUNT", 2, "STREAMS", x, ">")]
        reads += [("HLEN", h), ("HMGET", h, *names), ("LRANGE", li, 0, -1), ("SMEMBERS", s),
                  ("ZRANGE", z, 0, -1, "WITHSCORES"), ("XRANGE", x, "-", "+"),
                  ("XPENDING", x, "group")]
    both = f"a:both:{part}", f"z:both:{part}"  # a cross-shard transaction
    writes += [("PFADD", f"p:sketch:{part}", *range(50)), ("SETBIT", f"bits:{part}", 1000, 1),
               ("MSET", both[0], 1, both[1], 2)]
    return writes, [*reads, ("PFCOUNT", f"p:sketch:{part}"), ("BITPOS", f"bits:{part}", 1),
                    ("MGET", *both)]


def keyspaces() -> dict[int, str]:
    """Only consensus keyspaces depend on the engine, so the other kinds are kept once."""
    return {database: words for database, words in (WITH_A_LOG | LEADERLESS).items()
            if harness.ENGINE == ENGINES[0] or "--replication" not in words}


def write(node: harness.Node, part: str, reads: dict[int, list[Command]]) -> None:
    for database in (WHOLE, CUT, *keyspaces()):
        writes, shown = strings(part)
        if database in LEADERLESS:
            writes += [("OSTRAKA.PUT", f"cart:{part}", item, "") for item in ("milk", "eggs")]
            shown += [("OSTRAKA.GET", f"cart:{part}")]
        else:
            more = collections(part)
            writes, shown = writes + more[0], shown + more[1]
        ask(node, database, ("DBSIZE",))  # waits until it serves: the writes must not be repeated
        with node.client() as client:
            for command in [("SELECT", database), *writes]:
                client.call(*command)
        reads.setdefault(database, [("KEYS", "*")]).extend(shown)


def reshape(node: harness.Node) -> None:
    """Leaves the records of a merge, a split and a pin."""
    merge_first_shards(node, "ranges")
    order(node, "shard", "split", shards_of(node, "slots")[0]["id"], "--at", 4000)
    harness.wait_until(lambda: len(shards_of(node, "slots")) == 3, "the shard is split")
    shard = shards_of(node, "ranges")[-1]
    order(node, "shard", "transfer", shard["id"], "--to", shard["leader"], "--pin")


def fill(cluster: harness.Cluster, backup: pathlib.Path) -> dict[str, object]:
    """The first half is in a checkpoint and a full backup, the second in the log and an
    incremental backup."""
    node = cluster.nodes[0]
    reads: dict[int, list[Command]] = {}
    cluster.start_all()
    wait_for_backups(cluster)
    for database, words in keyspaces().items():
        order(node, "keyspace", "create", *words.split(), "--db", database)
    write(node, "first", reads)
    ask(node, WHOLE, ("FUNCTION", "LOAD", "REPLACE", LIBRARY))
    reads[WHOLE].append(("FCALL", "answer", 0))
    order(node, "keyspace", "alter", CUT, "--partition", "slots", "--shards", 2)
    end(create(backup, node))
    for each in cluster.nodes:
        assert each.stop() == 0, each.last_line()
    cluster.start_all()
    cluster.wait_for_leader()
    write(node, "second", reads)
    reshape(node)
    end(create(backup, node))
    content = {"cluster_version": node.status()["cluster_version"],
               "keyspaces": json.loads(node.get("/admin/keyspaces")[1])["keyspaces"],
               "reads": {database: list(zip(commands, answers(node, database, commands)))
                         for database, commands in reads.items()}}
    cluster.wait_until_whole()
    time.sleep(0.5)  # followers learn what is committed, and logs seal their last batch
    for each in cluster.nodes:
        each.kill()
    return content


def make(engine: str, out: pathlib.Path) -> None:
    harness.ENGINE = engine
    with harness.Cluster(3) as cluster:
        folder = pathlib.Path(cluster.folder)
        members = ",".join(f"{n.name}={host}:7379" for n, host in zip(cluster.nodes, HOSTS))
        for node in cluster.nodes:
            node.flags = ["--cluster", members]
        content = fill(cluster, folder / "backup")
        (folder / "content.json").write_text(json.dumps({**content, "members": members}))
        pack(folder, ["content.json", *(n.name for n in cluster.nodes)], out / f"{engine}.tar")
        if engine == ENGINES[0]:
            pack(folder, ["content.json", "backup"], out / "backup.tar")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--binary", required=True, help="the program of the release")
    parser.add_argument("--release", required=True, help="its version")
    arguments = parser.parse_args()
    os.environ["OSTRAKA_BINARY"] = os.path.abspath(arguments.binary)
    (HERE / arguments.release).mkdir(exist_ok=True)
    for engine in ENGINES:
        make(engine, HERE / arguments.release)
    return 0


if __name__ == "__main__":
    sys.exit(main())
