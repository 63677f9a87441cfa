"""What clients find in a cluster that has taken over, as a standby or through a restore."""

import json
import sys
import tempfile

from backups import ask, at, create, create_keyspace, enable_changes, restore, running
from harness import RedisError, wait_until
from program import end, run
from standbys import follow, standby_order, wait_for_status, wait_until_equal

MIRRORED = 17
STREAM = "ostraka:changes:0"


def setting(cluster, name):
    return ask(cluster.nodes[0], 0, ("CONFIG", "GET", name))[0][1]


def configure(cluster, *words):
    ask(cluster.nodes[0], 0, ("CONFIG", "SET", *words))


def switch_to(standby, primary):
    standby_order(standby, "switchover")
    wait_for_status(primary, role="standby", state="following")


def check_settings_follow(primary, standby):
    def follows(source, copy, value):
        configure(source, "slowlog-max-len", value)
        wait_until(lambda: setting(copy, "slowlog-max-len") == value, "the setting follows")
    configure(standby, "latency-monitor-threshold", 900)
    configure(primary, "notify-keyspace-events", "Ex", "latency-monitor-threshold", 800)
    follows(primary, standby, b"5")
    assert setting(standby, "notify-keyspace-events") == b"xE"
    switch_to(standby, primary)
    follows(standby, primary, b"6")
    switch_to(primary, standby)
    follows(primary, standby, b"7")
    assert setting(standby, "latency-monitor-threshold") == b"900"


def write(cluster, *values):
    ask(cluster.nodes[0], 0, *[("SET", "k", value) for value in values])


def values_in(entries):
    return [fields[fields.index(b"new") + 1] for _, fields in entries]


def read_after(cluster, cursor):
    return ask(cluster.nodes[0], 0, ("XREAD", "BLOCK", 0, "STREAMS", STREAM, cursor))[0][0][1]


def last_id(cluster):
    return ask(cluster.nodes[0], 0, ("XRANGE", STREAM, "-", "+"))[0][-1][0]


def assert_refused(cluster, cursor):
    with cluster.nodes[0].client() as client:
        for reply in client.pipeline([("XREAD", "STREAMS", STREAM, cursor),
                                      ("XRANGE", STREAM, b"(" + cursor, "+"),
                                      ("XGROUP", "CREATE", STREAM, "moved", cursor)]):
            assert isinstance(reply, RedisError) and str(reply).startswith("CURSOREXPIRED"), reply


def check_cursors_stay_with_their_cluster(primary, standby):
    for _ in range(2):
        write(primary, "before")
        wait_until_equal(primary, standby, [0])
        cursors = {each: last_id(each) for each in (primary, standby)}
        switch_to(standby, primary)
        write(standby, "after")
        wait_until_equal(standby, primary, [0])
        for own, other in ((primary, standby), (standby, primary)):
            assert_refused(other, cursors[own])
            assert_refused(other, last_id(own))
            assert values_in(read_after(own, cursors[own])) == [b"after"]
        primary, standby = standby, primary


def check_own_ids(cluster):
    """Every source of IDs gives those that the cluster accepts."""
    node = cluster.nodes[0]
    copied = run("changes", 0, "--initial", "--until-now", *at(node))
    _, stream, groups = ask(node, 0, ("XGROUP", "CREATE", STREAM, "g", "$"),
                            ("XINFO", "STREAM", STREAM), ("XINFO", "GROUPS", STREAM))
    write(cluster, "own")
    for cursor in (json.loads(copied.stdout.splitlines()[-1])["id"], groups[0][7],
                   stream[stream.index(b"last-generated-id") + 1]):
        assert values_in(read_after(cluster, cursor)) == [b"own"]
    group = ("XREADGROUP", "GROUP", "g", "c", "STREAMS", STREAM)
    new, again, acknowledged = ask(node, 0, (*group, ">"), (*group, 0),
                                   ("XACK", STREAM, "g", last_id(cluster)))
    assert new == again and values_in(new[0][1]) == [b"own"] and acknowledged == 1


def check_promotion(primary, standby):
    write(primary, "kept")
    wait_until_equal(primary, standby, [0])
    cursor = last_id(primary)
    primary.nodes[0].kill()
    standby_order(standby, "promote", "--yes")
    assert_refused(standby, cursor)
    check_own_ids(standby)


def replication_of(cluster):
    (row,) = (each for each in cluster.nodes[0].listed("keyspaces") if each["name"] == "mirrored")
    return row.get("replication"), row.get("mode"), row["replicas"]


def check_failback_restores_protection_mode():
    with running(2) as primary, running(1) as small:
        create_keyspace(primary, "mirrored", MIRRORED, "--replication", "primary-backup",
                        "--mode", "protection", "--shards", 1)
        ask(primary.nodes[0], MIRRORED, ("SET", "k", "v"))
        original = replication_of(primary)
        follow(small, primary)
        assert replication_of(small) != original
        for node in primary.nodes:
            node.kill()
        standby_order(small, "promote", "--yes")
        for node in primary.nodes:
            node.start(wait=False)
        for node in primary.nodes:
            node.wait_until_ready()
        wait_for_status(primary, role="fenced", state="fenced")
        follow(primary, small, "--discard")
        switch_to(primary, small)
        assert replication_of(primary) == original
        assert ask(primary.nodes[0], MIRRORED, ("APPEND", "k", "w")) == [2]


def check_restore(source):
    with tempfile.TemporaryDirectory() as folder, running(1) as target:
        end(create(folder, source.nodes[0]))
        configure(target, "slowlog-max-len", 99)
        end(restore(folder, target.nodes[0]), 0, "setting notify-keyspace-events is restored")
        assert setting(target, "notify-keyspace-events") == b"xE"
        assert setting(target, "slowlog-max-len") == b"99"
        write(source, "unsaved")
        write(target, "restored")
        assert_refused(target, last_id(source))
        check_own_ids(target)


def main():
    with running(1) as primary, running(1) as standby:
        enable_changes(primary.nodes[0], "0")
        follow(standby, primary)
        check_settings_follow(primary, standby)
        check_cursors_stay_with_their_cluster(primary, standby)
        check_restore(primary)
        check_promotion(primary, standby)
    check_failback_restores_protection_mode()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
