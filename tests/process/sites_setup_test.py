"""Setting up multi-leader keyspaces on loopback: from a backup, and up to the limits."""

import socket
import sys

from backups import ask, create, create_keyspace, restore, running
from harness import wait_until
from program import end, order, tool
from standbys import addresses

DATABASE = 20
MULTI_LEADER = ("--replication", "multi-leader", "--shards", 1)


def create_carts(cluster, other_name, other):
    order(cluster.nodes[0], "site", "add", other_name, addresses(other))
    create_keyspace(cluster, "carts", DATABASE, *MULTI_LEADER, "--sites", "eu,us")


def contents(node):
    values, members, fields, count = ask(node, DATABASE, ("MGET", "visits", "cart"),
                                         ("SMEMBERS", "seen"), ("HGETALL", "user"), ("DBSIZE",))
    return values, sorted(members), fields, count


def check_restore_after_all_sites_are_lost():
    with running(1) as eu, running(1) as us:
        folder, first, second = f"{eu.folder}/backup", eu.nodes[0], us.nodes[0]
        with running(1) as lost:
            create_carts(lost, "us", us)
            ask(lost.nodes[0], DATABASE, ("INCRBY", "visits", 5), ("SET", "cart", "milk"),
                ("SADD", "seen", "a", "b"), ("HSET", "user", "f", "v"), ("SET", "deleted", 1),
                ("DEL", "deleted"))
            end(create(folder, lost.nodes[0]))
        create_carts(eu, "us", us)
        end(restore(folder, first))
        assert contents(first) == ([b"5", b"milk"], [b"a", b"b"], [b"f", b"v"], 4)
        create_carts(us, "eu", eu)
        wait_until(lambda: contents(second) == contents(first), "the other site has the data")
        ask(second, DATABASE, ("INCR", "visits"), ("SREM", "seen", "a"), ("DEL", "cart"))
        wait_until(lambda: contents(first) == ([b"6", None], [b"b"], [b"f", b"v"], 3),
                   "the other site's writes change the restored values")


def check_limits():
    with running(1) as cluster, socket.create_server(("127.0.0.1", 0)) as silent:
        node, sites = cluster.nodes[0], [f"s{i}" for i in range(9)]

        def attempt(name, count):
            return tool(node, "keyspace", "create", name, *MULTI_LEADER, "--site", sites[0],
                        "--sites", ",".join(sites[:count]))
        for site in sites[1:]:
            order(node, "site", "add", site, f"127.0.0.1:{silent.getsockname()[1]}")
        done = attempt("nine", 9)
        assert done.returncode != 0 and "1 to 8 sites" in done.stderr, done
        for i in range(16):
            done = attempt(f"k{i}", 8 if i == 0 else 2)
            assert done.returncode == 0, done
        done = attempt("k16", 2)
        assert done.returncode != 0 and "at most 16 multi-leader" in done.stderr, done


def main():
    check_restore_after_all_sites_are_lost()
    check_limits()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
