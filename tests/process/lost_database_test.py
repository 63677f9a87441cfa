"""Every connection starts in database 0. The tools must reach another keyspace without it."""

import json
import sys
import tempfile

from backups import ask, at, create_keyspace, enable_changes, running
from harness import wait_until
from program import run, tool

ORDERS, HIDDEN = 17, 18
USERS = "user default on nopass ~* &* +@all\nuser narrow on >pw %R~* +xread +xinfo +@connection"


def changed_keys(node, name, *flags):
    done = run("changes", name, "--until-now", *flags, *at(node))
    assert done.returncode == 0, (flags, done.stderr)
    return {json.loads(line).get("key") for line in done.stdout.splitlines()} - {None}


def check_fallbacks(node):
    """These consumers cannot read the stream in the keyspace's own database."""
    assert changed_keys(node, "hidden", "--from", 0) == {"k"}
    narrow = ("--user", "narrow", "--password", "pw")
    assert changed_keys(node, "orders", "--from", 0, *narrow) == {"k"}


def lose_database_0(cluster):
    """Returns a surviving node."""
    first = cluster.nodes[0]

    def only_replica():
        tool(first, "keyspace", "alter", 0, "--partition", "slots", "--shards", 1, "--replicas", 1)
        shown = tool(first, "keyspace", "show", 0, "--json")
        view = json.loads(shown.stdout) if shown.returncode == 0 else {}
        if view.get("partition") != "slots" or "move" in view:
            return None
        shards = [each for each in first.listed("shards") if each["keyspace"] == view["name"]]
        return len(shards) == 1 and len(shards[0]["copies"]) == 1 and shards[0]["copies"][0]
    cluster.node(wait_until(only_replica, "database 0 has one replica")).kill()
    survivor = next(node for node in cluster.nodes if node.is_running())
    assert run("get", "k", *at(survivor)).returncode != 0
    ask(survivor, ORDERS, ("SET", "later", "v"))
    return survivor


def check_tools(node):
    for words in (("put", "k", "w"), ("get", "k"), ("scan",), ("del", "none")):
        wait_until(lambda: run(*words, "--db", ORDERS, *at(node)).returncode == 0, words[0])
    for name, start in (("orders", ("--from", 0)), (ORDERS, ("--initial",))):
        assert changed_keys(node, name, *start) == {"k", "later"}, start
    with tempfile.TemporaryDirectory() as folder:
        for words in (("export", f"{folder}/keys", "--format", "jsonl", "--db", ORDERS),
                      ("backup", "create", f"{folder}/backup", "--keyspace", "orders")):
            done = run(*words, *at(node))
            assert done.returncode == 0, (words, done.stderr)


def main():
    with tempfile.NamedTemporaryFile("w") as users:
        print(USERS, file=users, flush=True)
        with running(3, ("--aclfile", users.name)) as cluster:
            first = cluster.nodes[0]
            for name, database in (("orders", ORDERS), ("hidden", HIDDEN)):
                create_keyspace(cluster, name, database, "--partition", "range")
            ask(first, HIDDEN, ("XADD", "ostraka:changes:hidden", "*", "f", "v"))
            enable_changes(first, "orders")
            enable_changes(first, "hidden")
            for database in (0, ORDERS, HIDDEN):
                ask(first, database, ("SET", "k", "v"))
            check_fallbacks(first)
            check_tools(lose_database_0(cluster))
    return 0


if __name__ == "__main__":
    sys.exit(main())
