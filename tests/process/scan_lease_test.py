"""The lease of a parallel scan: an export renews it, and an unsafe recovery ends it."""

import sys
import threading

from backups import ask, at, create_keyspace, running
from harness import HANG_SECONDS, wait_until
from program import FAILED, begin, end, run, tool
from relay import Relay

DATABASE = 17
LEASE_SECONDS = 30  # renewed after a third, which leaves time for an overloaded machine


def check_export_renews_and_releases():
    """The first read is held back until the export asks for a renewal."""
    is_renewing = threading.Event()

    def hold(send):
        assert is_renewing.wait(HANG_SECONDS / 2), "the lease is not renewed"
        return send()

    def renew(send):
        is_renewing.set()
        reply = send()
        assert reply == b"+OK\r\n", reply
        return reply
    with running(1) as cluster:
        ask(cluster.nodes[0], 0, ("SET", "k", "v"))
        with Relay(cluster.nodes[0], ("READ",), hold) as reading, \
                Relay(reading, ("RENEW", 0), lambda send: send()) as release, \
                Relay(release, ("RENEW", LEASE_SECONDS * 1000), renew) as renewal:
            end(begin("export", f"{cluster.folder}/export", "--format", "jsonl", "--parallel", 1,
                      "--lease", f"{LEASE_SECONDS}s", *at(renewal)), 0, "1 keys")


def check_unsafe_recovery_ends_scan_and_pin():
    """With five nodes, the meta shard keeps its quorum."""
    with running(5) as cluster:
        node = cluster.nodes[0]
        create_keyspace(cluster, "orders", DATABASE, "--shards", 1, "--replicas", 3)
        ask(node, DATABASE, ("SET", "k", "v"))
        shard = node.listed("shards")[-1]
        node, *lost = map(cluster.node, shard["copies"])
        wait_until(lambda: tool(node, "shard", "transfer", shard["id"], "--to", node.name,
                                "--pin").returncode == 0, "the shard is pinned")
        wait_until(lambda: node.listed("shards")[-1]["pinned"], "the pin is listed")
        (token,) = run("scan", "--plan", 1, "--db", DATABASE, *at(node)).stdout.split()
        end(begin("scan", token, *at(node)), 0, '"k"')

        for each in lost:
            each.kill()
        wait_until(lambda: tool(node, "shard", "recover", "--yes", "--force")
                   and node.listed("shards")[-1]["id"] != shard["id"], "the shard has a new ID")
        assert ask(node, DATABASE, ("GET", "k")) == [b"v"]
        done = run("scan", token, *at(node))
        assert done.returncode == FAILED and "SCANEXPIRED" in done.stderr, done
        assert not node.listed("shards")[-1]["pinned"]


def main():
    check_export_renews_and_releases()
    check_unsafe_recovery_ends_scan_and_pin()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
