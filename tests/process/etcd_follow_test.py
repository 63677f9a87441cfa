"""`ostraka import etcd://... --follow` from a real etcd, while both sides fail."""

import contextlib
import random
import signal
import sys
import threading

from etcd_backup_test import LEASE, check_leases, contents, empty, fill, import_from, refusal
from etcd_client import EtcdError
from etcd_servers import EtcdCluster, RealEtcd
from etcd_snapshot_test import add_users, check_users
from harness import wait_until
from program import FAILED, end


class Writer:
    """Puts and deletes a few keys, and uses short leases, inside the `with` block."""

    def __init__(self, etcd):
        self.etcd, self.writes, self.stopped = etcd, 0, threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.thread.join()

    def run(self):
        chance = random.Random(1)
        with self.etcd.gateway() as source:
            while not self.stopped.wait(0.002):
                key, kind = b"/k/%d" % chance.randrange(20, 60), chance.randrange(10)
                with contextlib.suppress(OSError, EtcdError):
                    if kind < 3:
                        source.call("kv/deleterange", key=key)
                    elif kind == 3:
                        lease = source.grant(600)
                        source.put(key, b"leased", lease=lease)
                        source.call("lease/revoke", ID=lease)
                    else:
                        source.put(key, chance.randbytes(chance.randrange(3000)))
                    self.writes += 1

    def await_writes(self):
        goal = self.writes + 100
        wait_until(lambda: self.writes >= goal, "the source is written")


def read_until(tool, words):
    while words not in (line := tool.stdout.readline()):
        assert line, f"the import ended before it said {words!r}"


def restart(etcd, source):
    etcd.kill()
    source.connection.close()
    etcd.start()


def check_cutover(cluster, etcd, source):
    fill(source)
    leader = cluster.etcd_leader()
    node = next(each for each in cluster.nodes if each is not leader)
    with cluster.gateway(node) as gateway:
        with Writer(etcd) as writer:
            writer.await_writes()
            tool = import_from(etcd.port, node, "--follow")
            read_until(tool, "press Ctrl-C")
            assert "has not finished" in refusal(gateway.get, b"/k/0")
            leader.kill()
            writer.await_writes()
            restart(etcd, source)
            writer.await_writes()
            # One revision that needs several fragments of a watch.
            for number in range(4):
                source.put(b"/big/%d" % number, bytes(1_000_000))
            source.call("kv/deleterange", key=b"/big/", range_end=b"/big/3")
            source.call("lease/grant", ID=99, TTL=700)
        source.put(b"last", b"write", lease=99)
        tool.send_signal(signal.SIGINT)
        keys, revision = contents(source), source.revision()
        said = end(tool, 0, f"imported: {len(keys)} keys", f"now at revision {revision + 1}")
        assert "warning" not in said, said
        assert contents(gateway) == keys
        check_leases(gateway, 1000)
        assert gateway.call("lease/timetolive", ID=99)["grantedTTL"] == 700

        def leases(server):
            return {lease["ID"] for lease in server.call("lease/leases")["leases"]}
        wait_until(lambda: leases(gateway) == leases(source), "the ended leases are gone")
        with gateway.watch(key=b"\0", range_end=b"\0", start_revision=revision + 1) as watch:
            written = gateway.put(b"next", b"")
            assert watch.events(1)[0]["kv"]["mod_revision"] == written == revision + 2
        empty(gateway)
    return node


def check_cutover_waits_after_a_write(node, gateway, etcd, source):
    # On a machine that stalls for a second, the import has nothing left to wait for.
    def has_waited():
        tool = import_from(etcd.port, node, "--follow")
        read_until(tool, "press Ctrl-C")
        tool.send_signal(signal.SIGSTOP)
        source.put(b"late", b"write")
        tool.send_signal(signal.SIGINT)
        tool.send_signal(signal.SIGCONT)
        said = end(tool)
        assert contents(gateway) == contents(source)
        empty(gateway)
        return "waiting until the source has had no write" in said
    wait_until(has_waited, "the cutover waits")


def check_compaction_fails_the_import(node, gateway, etcd, source):
    tool = import_from(etcd.port, node, "--follow")
    read_until(tool, "press Ctrl-C")
    tool.send_signal(signal.SIGSTOP)
    restart(etcd, source)
    source.put(b"lost", b"")
    source.call("kv/compaction", revision=source.put(b"compacted", b""))
    tool.send_signal(signal.SIGCONT)
    end(tool, FAILED, "has compacted the changes", "incomplete")
    assert not gateway.serves()


def check_users_at_the_cutover(node, gateway, etcd, source):
    add_users(source)
    source.log_in("root", "old")
    tool = import_from(etcd.port, node, "--follow", user="root:old@")
    read_until(tool, "press Ctrl-C")
    source.call("auth/role/add", name="late")
    restart(etcd, source)  # ends all tokens
    source.log_in("root", "old")
    source.put(b"/k/1", b"again", lease=LEASE)
    tool.send_signal(signal.SIGINT)
    end(tool, 0, "2 users and 3 roles; authentication is enabled")

    def set_password():
        gateway.log_in("root", "old")
        assert contents(gateway) == contents(source)
        gateway.call("auth/user/changepw", name="reader", password="new")
    check_users(gateway, set_password)


def main():
    with EtcdCluster(3) as cluster, RealEtcd("--bcrypt-cost=4") as etcd, etcd.gateway() as source:
        cluster.start_all()
        wait_until(lambda: all(node.status()["cluster_version"] >= 6 for node in cluster.nodes),
                   "cluster version 6")
        node = check_cutover(cluster, etcd, source)
        with cluster.gateway(node) as gateway:
            for check in (check_cutover_waits_after_a_write, check_compaction_fails_the_import,
                          check_users_at_the_cutover):
                check(node, gateway, etcd, source)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
