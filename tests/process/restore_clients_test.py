"""What applications find after `ostraka backup restore`: their users and consumer groups, and the
data of one restore point, also if the restore was interrupted."""

import contextlib
import pathlib
import sys
import tempfile

from backup_test import passed_time
from backups import ask, create, create_keyspace, empty, enable_changes, restore, running
from harness import Redis, RedisError
from program import FAILED, USAGE, begin, end, order
from relay import Relay

STREAMS = {0: "ostraka:changes:0", 17: "ostraka:changes:orders"}


def logs_in(node, user, password):
    with Redis(node.redis) as client:
        return not isinstance(client.pipeline([("AUTH", user, password)])[0], RedisError)


def check_resumed_point(folder, source, target):
    def back_up(value, *said):
        for database in (1, 2):
            ask(source, database, ("SET", f"k{database}", value))
        end(create(folder, source, "--full", "--keep-last", 1), 0, *said)

    def interrupt(_):
        back_up("second", "point 1 stays: an unfinished restore")
        return b"-ERR interrupted\r\n"

    def after_first_key(send):
        relay.words, relay.act = {b"RESTORING"}, interrupt
        return send()
    back_up("first")
    with Relay(target, ("k1",), after_first_key) as relay:
        end(restore(folder, relay), FAILED, "run the same command")
    back_up("third", "deleted point 2", "point 1 stays")
    end(restore(folder, target), 0, "resuming", "restored point 1")
    assert ask(target, 1, ("GET", "k1")) + ask(target, 2, ("GET", "k2")) == [b"first"] * 2
    end(begin("backup", "prune", folder, "--keep-last", 1), 0, "deleted point 1")
    for node in (source, target):
        empty(node, 1, 2)


def check_keyspace_that_the_node_does_not_know_yet(folder, source, target):
    order(source, "keyspace", "create", "config", "--api", "etcd")
    end(create(folder, source))
    with Relay(target, ("ETCD",), lambda _: b"-ERR not found: the database was removed\r\n") as old:
        end(restore(folder, old), 0, "etcd keyspace 'config'")
    for node in (source, target):
        order(node, "keyspace", "drop", "config", "--yes")


def check_users_of_an_older_point(folder, source, target):
    """The relay answers as a cluster before version 6 does."""
    ask(source, 0, ("ACL", "SETUSER", "early", "on", ">e"))
    with Relay(source, ("VERSION",), lambda _: b"-ERR syntax error\r\n") as old:
        end(create(folder, old))
    end(restore(folder, target), 0, "only with --users")
    assert not logs_in(target, "early", "e")
    end(restore(folder, target, "--users"))
    assert logs_in(target, "early", "e")


def check_users_at_a_time(folder, source, target):
    order(source, "keyspace", "alter", 0, "--history", "1h")
    ask(source, 0, ("ACL", "SETUSER", "left", "on", ">l"), ("SET", "k", "before"))
    end(create(folder, source))
    moment = passed_time(source)
    ask(source, 0, ("ACL", "DELUSER", "left"), ("ACL", "SETUSER", "joined", "on", ">j"),
        ("SET", "k", "after"))
    end(create(folder, source))
    end(restore(folder, target, "--at", moment))
    assert ask(target, 0, ("GET", "k")) == [b"before"]
    assert logs_in(target, "joined", "j") and not logs_in(target, "left", "l")
    order(source, "keyspace", "alter", 0, "--history", "0s")
    for node in (source, target):
        empty(node, 0, 15)


def check_deleted_user_is_restored(folder, node):
    """The user can log in again, but a connection from before the deletion stays unusable."""
    ask(node, 0, ("ACL", "SETUSER", "back", "on", ">b", "~*", "+@all"))
    end(create(folder, node))
    with Redis(node.redis) as old:
        old.call("AUTH", "back", "b")
        ask(node, 0, ("ACL", "DELUSER", "back"))
        assert not logs_in(node, "back", "b")
        end(restore(folder, node))
        assert logs_in(node, "back", "b")
        with contextlib.suppress(OSError):
            old.pipeline([("SET", "k", "v")])
    assert ask(node, 0, ("EXISTS", "k")) == [0]


def check_target_with_an_acl_file(folder, acl):
    acl.write_text("user default on nopass ~* &* +@all\n")
    with running(1, ("--aclfile", str(acl))) as cluster:
        end(restore(folder, cluster.nodes[0], "--users"), 0, "user early is skipped")
        assert not logs_in(cluster.nodes[0], "early", "e")


def check_users_and_groups(top, cluster, target):
    source, folder, acl = cluster.nodes[0], f"{top}/users", pathlib.Path(top, "users.acl")
    create_keyspace(cluster, "orders", 17, "--shards", 2)
    for stream in STREAMS.values():
        enable_changes(source, stream.split(":")[-1])
        ask(source, 0, ("XGROUP", "CREATE", stream, "sink", "$"))
    acl.write_text("user app on >a ~* +@all -flushall -waitaof\nuser admin on >old ~* +@all\n"
                   "user probe on nopass +ping\nuser default off\n")
    order(source, "user", "import", acl, "--allow-nopass")
    end(create(folder, source, "--user", "admin", "--password", "old"))
    ask(target, 0, ("ACL", "SETUSER", "admin", "on", ">new", "~*", "+@all"))

    end(restore(folder, target, "--user", "admin", "--password", "new"), USAGE, "needs no password")
    for flags in (("--db", 0), ("--no-users",)):
        end(restore(folder, target, *flags))
        assert not logs_in(target, "app", "a")
    end(restore(folder, target), 0, "user admin exists in the target")
    assert logs_in(target, "admin", "new") and not logs_in(target, "admin", "old")
    assert not logs_in(target, "default", "any")
    with Redis(target.redis) as client:
        client.call("AUTH", "app", "a")
        assert client.call("OSTRAKA.BACKUP", "RESTORING") == b""
        assert str(client.pipeline([("FLUSHALL",)])[0]).startswith("NOPERM")
        for database, stream in STREAMS.items():
            client.select(database)
            client.insist("SET", "after", 1)
            read = client.insist("XREADGROUP", "GROUP", "sink", "c", "BLOCK", 0,
                                 "STREAMS", stream, ">")
            assert b"after" in read[0][1][0][1], read


def main():
    with tempfile.TemporaryDirectory() as top, running(1) as one, running(1) as other:
        source, target = one.nodes[0], other.nodes[0]
        check_users_of_an_older_point(f"{top}/older", source, target)
        check_target_with_an_acl_file(f"{top}/older", pathlib.Path(top, "own.acl"))
        check_resumed_point(f"{top}/resumed", source, target)
        check_keyspace_that_the_node_does_not_know_yet(f"{top}/etcd", source, target)
        check_users_at_a_time(f"{top}/at", source, target)
        check_deleted_user_is_restored(f"{top}/deleted", source)
        check_users_and_groups(top, one, target)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
