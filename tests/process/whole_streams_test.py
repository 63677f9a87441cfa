"""A read of a stream returns all that was asked for, or an error without effect. A copy
of a stream has all of its pending entries."""

import os

from backups import ask, at, create, create_keyspace, restore, running
from program import begin, end

ENTRIES = 12_000
SHARDED = 16
READ = ("XREADGROUP", "GROUP", "g", "c")


def refusal(node, database, *words):
    with node.client() as client:
        client.select(database)
        return str(client.pipeline([words])[0])[:99]


def check_many_entries(node):
    for first in range(1, ENTRIES, 1000):
        ask(node, 0, *(("XADD", "s", number, "f", "v") for number in range(first, first + 1000)))
    ask(node, 0, ("XGROUP", "CREATE", "s", "g", 0))
    for start in (">", 0):
        [[(_, entries)]] = ask(node, 0, (*READ, "STREAMS", "s", start))
        assert len(entries) == ENTRIES, (start, len(entries))


def check_many_bytes(node):
    """The streams `a` and `z` are in different shards."""
    ask(node, SHARDED, ("XADD", "a", 1, "f", "v"), ("XGROUP", "CREATE", "a", "g", 0),
        ("XGROUP", "CREATE", "z", "g", 0, "MKSTREAM"))
    ask(node, SHARDED, ("XADD", "z", 1, "f", b"v" * (1 << 20)))
    assert "too large" in refusal(node, SHARDED, "XREAD", "STREAMS", *["z"] * 200, *[0] * 200)
    assert "too large" in refusal(node, SHARDED, "XCLAIM", "z", "g", "c", 0, *[1] * 200, "FORCE")

    # Each pending entry repeats its key, so a long key reaches the limit with small entries.
    key = b"z" * (256 << 10)
    ask(node, SHARDED, *(("XADD", "z2", number, "f", "v") for number in range(1, 301)),
        ("XGROUP", "CREATE", "z2", "g", 0), ("RENAME", "z2", key))
    assert "too large" in refusal(node, SHARDED, *READ, "STREAMS", "a", key, ">", ">")
    pending = ask(node, SHARDED, *(("XPENDING", each, "g") for each in ("a", "z", key)))
    assert [summary[0] for summary in pending] == [0, 0, 0]
    [[_, (_, entries)]] = ask(node, SHARDED, (*READ, "COUNT", 5, "STREAMS", "a", key, ">", ">"))
    assert len(entries) == 5


def state_of(node, database, key):
    info, groups, pending, entries = ask(
        node, database, ("XINFO", "STREAM", key), ("XINFO", "GROUPS", key),
        ("XPENDING", key, "g", "-", "+", 99), ("XRANGE", key, "-", "+"))
    return info, groups, [(id, owner, times) for id, owner, _, times in pending], entries


def check_absent_pending_entries(node, folder):
    """A stream above 1 MB is loaded in parts, and a smaller one with RESTORE."""
    removals = {"trimmed": [("XTRIM", "MAXLEN", 6)], "emptied": [("XTRIM", "MAXLEN", 0)],
                "deleted": [("XTRIM", "MAXLEN", 8), ("XDEL", 5, 9)]}
    states = {}
    for name, commands in removals.items():
        for size in (1, 300_000):
            key = f"{name}{size}"
            ask(node, 1, *(("XADD", key, n, "f", os.urandom(size)) for n in range(1, 10)),
                ("XGROUP", "CREATE", key, "g", 0), (*READ, "STREAMS", key, ">"),
                ("XACK", key, "g", 2, 7), *((word, key, *rest) for word, *rest in commands))
            states[key] = state_of(node, 1, key)
            assert len(states[key][2]) == 7
            [payload] = ask(node, 1, ("DUMP", key))
            ask(node, SHARDED, ("RESTORE", key, 0, payload))
            assert state_of(node, SHARDED, key) == states[key], key
    end(begin("export", f"{folder}/dump.rdb", "--db", 1, *at(node)))
    end(create(f"{folder}/backup", node, "--rate-mb", 0))
    for load in (lambda: begin("import", f"{folder}/dump.rdb", *at(node)),
                 lambda: restore(f"{folder}/backup", node, "--db", 1)):
        ask(node, 1, ("FLUSHDB",))
        end(load())
        assert [key for key in states if state_of(node, 1, key) != states[key]] == []


def check_claim_of_many_pending(node):
    fill = "for i = 1, 5000 do redis.call('XADD', KEYS[1], '*', 'f', 'v') end"
    ask(node, 0, ("XGROUP", "CREATE", "p", "g", 0, "MKSTREAM"), ("XADD", "p", 1, "f", "v"))
    while ask(node, 0, ("XPENDING", "p", "g"))[0][0] <= 100_000:
        ask(node, 0, ("EVAL", fill, 1, "p"), (*READ, "STREAMS", "p", ">"))
    for options in (("CLAIM", 0, "COUNT", 1), ("CLAIM", 3_600_000, "BLOCK", 10)):
        assert "use XAUTOCLAIM" in refusal(node, 0, *READ, *options, "STREAMS", "p", ">")


def check_exact_trimming(node):
    """With 1,000 groups, DELREF and ACKED examine at most 1,000 entries."""
    ask(node, 0, *(("XADD", "t", number, "f", "v") for number in range(1, 1501)),
        *(("XGROUP", "CREATE", "t", number, "$") for number in range(1000)))
    for words in (("XTRIM", "t", "MAXLEN", 499, "DELREF"), ("XTRIM", "t", "MINID", 1002, "DELREF"),
                  ("XADD", "t", "MAXLEN", 500, "DELREF", "*", "f", "v")):
        assert "trim in steps" in refusal(node, 0, *words), words
    assert ask(node, 0, ("XLEN", "t"), ("XTRIM", "t", "MAXLEN", 1498, "ACKED"),
               ("XTRIM", "t", "MINID", 5, "DELREF"),
               ("XTRIM", "t", "MAXLEN", 0)) == [1500, 2, 2, 1496]


def main():
    with running(1) as cluster:
        create_keyspace(cluster, "ranges", SHARDED, "--partition", "range", "--split-at", "m",
                        "--replicas", 1)
        check_absent_pending_entries(cluster.nodes[0], cluster.folder)
        check_many_entries(cluster.nodes[0])
        check_many_bytes(cluster.nodes[0])
        check_claim_of_many_pending(cluster.nodes[0])
        check_exact_trimming(cluster.nodes[0])
    print("ok")


if __name__ == "__main__":
    main()
