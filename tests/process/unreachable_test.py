"""Error messages for an unresponsive name server, a wrong join port and a lost quorum."""

import os

from harness import Cluster, skip, wait_until
from program import UNREACHABLE, begin, end, tool


def start_joining(cluster, name, address, prefix=()):
    node = cluster.add_node(name)
    node.flags, node.prefix = ["--peer", f"127.0.0.1:{node.peer}", "--join", address], prefix
    node.start(wait=False)
    return node


def expect_log(node, words):
    wait_until(lambda: words.encode() in node.output(), f"{node.name} logs '{words}'")


def check_no_quorum(survivor, others):
    for node in others:
        node.kill()
    wait_until(lambda: survivor.status()["leader"] is None, "the survivor has no leader")
    for words in ("member list", "keyspace list", "keyspace create k --db 17", "node list"):
        done = tool(survivor, *words.split())
        assert done.returncode == UNREACHABLE, done
        assert "no quorum" in done.stderr and "1 of 3 voters" in done.stderr, done
        assert all(node.name in done.stderr for node in others), done


def main():
    library = os.environ.get("OSTRAKA_RESOLVER_LIBRARY", "")
    if not os.path.exists(library):
        skip("OSTRAKA_RESOLVER_LIBRARY does not name the library that stalls name lookups")
    stalled = ["env", f"LD_PRELOAD={library}"]
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        first, *others = cluster.nodes
        # These wait for their timeouts concurrently.
        at_redis_port = start_joining(cluster, "j1", f"127.0.0.1:{first.redis}")
        by_name = start_joining(cluster, "j2", "stalled.test:1", stalled)
        tools = [begin(*words, "--endpoint", "timeout.test:1", prefix=stalled)
                 for words in (["get", "k"], ["status"])]
        check_no_quorum(first, others)
        for each in tools:
            end(each, UNREACHABLE, "timeout.test", "DNS lookup timed out")
        expect_log(at_redis_port, "--join takes a member's --peer address")
        expect_log(by_name, "DNS lookup of its name timed out")
    print("ok")


if __name__ == "__main__":
    main()
