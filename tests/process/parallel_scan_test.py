"""Parallel scans on real servers: redis-py workers, `ostraka scan` and `ostraka export`, while the
data changes and a node is killed. src/node/tests/txn/parallel_scans_test.cc has the other faults.
"""

import base64
import concurrent.futures
import json
import pathlib
import sys

from backups import ask, at, create_keyspace, running
from harness import wait_until
from program import FAILED, UNREACHABLE, USAGE, begin, end, run
from redis_py import connect
from relay import Relay

RANGES, ETCD, LEADERLESS = 17, 18, 19
FAR = 4_000_000_000_000  # an expiry time
BINARY = b"\xff\x00\n"
STRINGS = {b"key:%04d" % i: b"v%d" % i for i in range(600)} | {BINARY: BINARY, b"": b'"\n'}
ITEMS = [b"%d" % i for i in range(2500)]


def fill(cluster):
    node = cluster.nodes[0]
    create_keyspace(cluster, "ranges", RANGES, "--partition", "range", "--split-at", "key:0300")
    create_keyspace(cluster, "k8s", ETCD, "--api", "etcd")
    create_keyspace(cluster, "carts", LEADERLESS, "--replication", "leaderless")
    ask(node, RANGES, ("MSET", *(word for pair in STRINGS.items() for word in pair)))
    # A transaction, so that a repetition never finds half of an earlier attempt.
    ask(node, RANGES, ("MULTI",), ("DEL", "list", "stream"), ("RPUSH", "list", *ITEMS),
        ("HSET", "hash", "f", "v"), ("HPEXPIREAT", "hash", FAR, "FIELDS", 1, "f"),
        ("ZADD", "zset", 1.5, "a", "inf", "b"), ("SADD", "set", "m"), ("PEXPIREAT", "set", FAR),
        ("XADD", "stream", "1-1", "f", "v"), ("EXEC",))
    for database in (ETCD, LEADERLESS):
        ask(node, database, ("SET", "k", "v"))


def endpoints(nodes):
    return "--endpoint", ",".join(f"127.0.0.1:{node.redis}" for node in nodes)


def export(cluster, name, database, *flags, nodes=None):
    folder = pathlib.Path(cluster.folder, name)
    return folder, begin("export", folder, "--format", "jsonl", "--db", database, *flags,
                         *endpoints(nodes or cluster.nodes))


def lines_of(folder):
    """Checks the files against the manifest."""
    assert folder.stat().st_mode & 0o077 == 0
    lines = []
    for file in json.loads((folder / "_manifest.json").read_text())["files"]:
        data = (folder / file["name"]).read_bytes()
        part = [json.loads(line) for line in data.splitlines()]
        assert (len(data), sum(e.get("last", True) for e in part)) == (file["bytes"], file["keys"])
        lines += part
    return lines


def stored(line, field):
    return base64.b64decode(line[field]) if f"{field}_encoding" in line else line[field].encode()


def check_lines(lines):
    strings = [(stored(e, "key"), stored(e, "value")) for e in lines if e["type"] == "string"]
    assert sorted(strings) == sorted(STRINGS.items())
    chunks = [line for line in lines if line["key"] == "list"]
    assert [(e["chunk"], e["last"]) for e in chunks] == [(0, False), (1, False), (2, True)]
    assert [item.encode() for chunk in chunks for item in chunk["value"]] == ITEMS
    assert [line for line in lines if line["type"] not in ("string", "list")] == [
        {"key": "hash", "type": "hash", "expires_at_ms": None, "value": {"f": "v"},
         "field_expires_at_ms": {"f": FAR}},
        {"key": "set", "type": "set", "expires_at_ms": FAR, "value": ["m"]},
        {"key": "stream", "type": "stream", "expires_at_ms": None,
         "value": [{"id": "1-1", "fields": ["f", "v"]}]},
        {"key": "zset", "type": "zset", "expires_at_ms": None, "value": {"a": 1.5, "b": "inf"}}]


def check_other_kinds(cluster):
    folder, process = export(cluster, "etcd", ETCD)
    end(process, 0, "1 keys", "revision")
    (line,) = lines_of(folder)
    assert (line["key"], line["value"], line["create_revision"]) == ("k", "v", 2), line
    folder, process = export(cluster, "carts", LEADERLESS, "--parallel", 2)
    end(process, 0, "without a common timestamp")
    assert [line["value"] for line in lines_of(folder)] == ["v"]
    assert json.loads((folder / "_manifest.json").read_text())["snapshot"] is False


def check_wrong_input(cluster, token):
    node = cluster.nodes[0]
    for words in (("scan", "--plan", 0), ("scan", "--plan", 2, "k*"), ("scan", token, "--values"),
                  ("scan", "--plan", 2, "--lease", "2d"), ("scan", "--renew", "1h"),
                  ("export", pathlib.Path(cluster.folder, "dump"), "--parallel", 2),
                  ("export", cluster.folder, "--format", "jsonl")):
        end(begin(*words, *at(node)), USAGE)
    end(begin("scan", token[:-1], *at(node)), FAILED, "invalid token")
    for lost in (1, 13, 30):
        end(begin("scan", token[lost:], *at(node)), FAILED, "invalid token")
    end(begin("scan", token[-20:], *at(node)), FAILED, "the end of a token")  # within its bounds
    assert end(begin("scan", "0123456789abcdef" * 5, *at(node))) == ""
    end(export(cluster, "absent", 99)[1], FAILED, "no such database")


def read_part(node, token):
    """The worker of docs/guides/parallel-scans.md."""
    client, cursor, entries = connect(node.redis), b"0", []
    while True:
        cursor, page = client.execute_command("OSTRAKA.SCAN", "READ", token, cursor, "COUNT", 50)
        entries += page
        if cursor == b"0":
            return entries


def check_workers(nodes, tokens):
    def attempt():
        with concurrent.futures.ThreadPoolExecutor() as pool:
            futures = [pool.submit(read_part, nodes[i % len(nodes)], token)
                       for i, token in enumerate(tokens)]
        return not any(each.exception() for each in futures) and [f.result() for f in futures]
    entries = [entry for part in wait_until(attempt, "all workers succeed") for entry in part]
    strings = [(key, value) for key, kind, _, _, _, value, _ in entries if kind == b"string"]
    assert sorted(strings) == sorted(STRINGS.items())


def check_export_through_a_failure(cluster):
    """Kills the first node during a read, so that the export has neither ended nor yet to begin."""
    first, *others = cluster.nodes

    def kill(_):
        first.kill()
        raise OSError("the node is dead")
    with Relay(first, ("READ",), kill) as relay:
        folder, process = export(cluster, "ranges", RANGES, "--parallel", 3, nodes=[relay, *others])
        end(process, 0, f"{len(STRINGS) + 5} keys", "as of")
    check_lines(lines_of(folder))


def check_release(cluster, tokens):
    def has_expired():
        done = run("scan", tokens[1], *endpoints(cluster.nodes))
        return done.returncode == FAILED and "SCANEXPIRED" in done.stderr
    end(begin("scan", tokens[0], "--renew", "0s", *endpoints(cluster.nodes)))
    # A plan that failed and was repeated retains the same versions for another 30 seconds.
    wait_until(has_expired, "the released scan has expired")


def main():
    with running(3) as cluster:
        first, second, third = cluster.nodes
        fill(cluster)
        check_other_kinds(cluster)
        tokens = run("scan", "--plan", 4, "--db", RANGES, *at(first)).stdout.split()
        assert len(tokens) == 4, tokens
        check_wrong_input(cluster, tokens[0])

        check_export_through_a_failure(cluster)

        ask(second, RANGES, ("SET", "key:0001", "later"), ("DEL", "key:0599"), ("DEL", "list"))
        check_workers([second, third], tokens)
        check_lines([json.loads(line) for token in tokens
                     for line in end(begin("scan", token, *endpoints(cluster.nodes))).splitlines()])
        check_release(cluster, tokens)

        # The dead member may have the latest write of a leaderless key.
        end(export(cluster, "failed", LEADERLESS, "--wait-timeout", 1)[1], UNREACHABLE)
        folder = pathlib.Path(cluster.folder)
        assert not [*folder.glob("failed*"), *folder.glob("absent*")]
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
