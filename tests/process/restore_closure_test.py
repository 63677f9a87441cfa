"""No client sees or changes a database while a restore loads it."""

import json
import pathlib

from backup_faults_test import break_restore
from backups import ask, at, create, create_keyspace, empty, restore, running
from harness import RedisError, wait_until
from program import FAILED, USAGE, begin, end, order, tool
from relay import Relay

SHOP, CARTS = 17, 30


def replies(node, database, *commands):
    with node.client() as client:
        return client.pipeline([("SELECT", database), *commands])[1:]


def is_loading(reply):
    return isinstance(reply, RedisError) and "LOADING" in str(reply)


def abandon(node, *said):
    end(begin("backup", "abandon", *at(node)), 0, *said)


def check_whole_cluster(folder, cluster):
    first, second, third = cluster.nodes
    assert third.stop() == 0
    break_restore(folder, first, "counter")
    third.start()
    for node in cluster.nodes:
        for command in (("GET", "counter"), ("INCRBY", "counter", 5), ("DBSIZE",), ("FLUSHALL",)):
            (reply,) = replies(node, 2, command)
            assert isinstance(reply, RedisError), (node.name, command, reply)
        wait_until(lambda node=node: is_loading(replies(node, 2, ("GET", "counter"))[0]), "LOADING")
        assert node.get("/ready")[0] == 503
    wait_until(lambda: "ostraka backup abandon" in second.get("/admin/health")[1], "a finding")
    end(restore(folder, second), 0, "resuming", "4 keys")
    assert replies(second, 2, ("INCRBY", "counter", 5)) == [105]
    for node in cluster.nodes:
        wait_until(lambda node=node: node.get("/ready")[0] == 200, "it is ready")
    empty(first, 1, 2, SHOP)


def check_other_databases_stay_in_service(folder, node):
    ask(node, 0, ("SET", "own", 1))
    with node.client() as blocked:
        blocked.call("SELECT", 2)
        blocked.socket.sendall(b"BLPOP list 0\r\n")
        break_restore(folder, node, "counter", "--db", "1,2")
        assert blocked.stream.readline().startswith(b"-LOADING")
    assert node.get("/ready")[0] == 200 and replies(node, 0, ("GET", "own")) == [b"1"]
    for commands in ([("MOVE", "own", 2)], [("COPY", "own", "k", "DB", 2)], [("SWAPDB", 0, 1)],
                     [("FLUSHALL",)], [("MULTI",), ("SELECT", 2), ("INCR", "counter"), ("EXEC",)],
                     [("EVAL", "redis.call('SELECT', 2) return redis.call('INCR', 'counter')", 0)]):
        assert is_loading(replies(node, 0, *commands)[-1]), commands
    end(restore(folder, node, "--db", 3), FAILED, "a different restore has not finished")

    # A backup from this time does not have the databases either.
    during = folder.with_name("during")
    end(create(during, node))
    abandon(node, "abandoned")
    assert [replies(node, each, ("DBSIZE",)) for each in (0, 1, 2)] == [[1], [0], [0]]
    assert "unfinished_restore" not in node.status()
    abandon(node, "no unfinished restore")
    end(restore(during, node, "--db", 1), USAGE, "database 1 is incomplete")


def check_unfinished_copy_replaces_nothing(folder, node):
    break_restore(folder, node, "item", "--keyspace", "shop", "--as", "copy")
    number = json.loads(order(node, "keyspace", "show", "copy", "--json"))["database"]
    assert is_loading(replies(node, number, ("GET", "item"))[0])
    done = tool(node, "keyspace", "replace", "shop", "--with", "copy", "--yes")
    assert done.returncode != 0 and "has not finished" in done.stderr, done
    abandon(node)


def check_leaderless_keyspace(folder, cluster):
    node = cluster.nodes[0]
    create_keyspace(cluster, "carts", CARTS, "--replication", "leaderless", "--replicas", 1,
                    "--read-quorum", 1, "--write-quorum", 1)
    ask(node, CARTS, ("SET", "cart", 1))
    end(create(folder, node))
    order(node, "keyspace", "drop", "carts", "--yes")
    break_restore(folder, node, "cart", "--db", CARTS, runs=True)
    assert is_loading(replies(node, CARTS, ("GET", "cart"))[0])
    end(begin("backup", "abandon", *at(node)), FAILED, "ostraka keyspace drop carts")
    order(node, "keyspace", "drop", "carts", "--yes")
    abandon(node, "abandoned")


def check_rejected_write(folder, node):
    """The progress marker stays in database 1, and the restore goes on to database 2."""
    ask(node, 1, ("RPUSH", "queue", "a"))
    ask(node, 2, ("RPUSH", "list", "a"))
    end(create(folder, node))
    empty(node, 1, 2)

    def fail():
        with Relay(node, ["queue"], lambda _: b"-ERR rejected\r\n") as relay:
            end(restore(folder, relay, "--db", "1,2"), FAILED, "rejected 1 writes")
    fail()
    abandon(node, "empty")
    assert replies(node, 2, ("DBSIZE",)) == [0]
    fail()
    end(restore(folder, node, "--db", "1,2"), 0, "resuming")
    assert replies(node, 1, ("LRANGE", "queue", 0, -1)) == [[b"a"]]
    assert replies(node, 2, ("LRANGE", "list", 0, -1)) == [[b"a"]]
    empty(node, 1, 2)


def check_abandoned_restore_fails(folder, node):
    def abandon_first(send):
        abandon(node)
        return send()
    with Relay(node, ["counter"], abandon_first) as relay:
        end(restore(folder, relay, "--db", "1,2"), FAILED, "abandoned")


def main():
    with running(1) as one, running(3) as three:
        source, folder = one.nodes[0], pathlib.Path(one.folder) / "backup"
        create_keyspace(one, "shop", SHOP, "--shards", 1)
        ask(source, 1, ("SET", "loaded", 1))
        ask(source, 2, ("SET", "counter", 100), ("RPUSH", "list", "a"))
        ask(source, SHOP, ("SET", "item", 1))
        end(create(folder, source))
        create_keyspace(three, "shop", SHOP, "--shards", 1)
        check_whole_cluster(folder, three)
        empty(source, 1, 2)
        check_other_databases_stay_in_service(folder, source)
        check_unfinished_copy_replaces_nothing(folder, source)
        check_leaderless_keyspace(folder.with_name("carts"), one)
        check_rejected_write(folder.with_name("rejected"), source)
        check_abandoned_restore_fails(folder, source)
    print("ok")


if __name__ == "__main__":
    main()
