"""The limits of etcd keyspaces: the size of requests and deletes, and the range of revisions after
a restore."""

import sys
import tempfile

from backups import create, restore
from etcd_backup_test import contents, import_from, refusal, start_with_second_keyspace
from etcd_client import Gateway
from etcd_servers import EtcdCluster, wait_until_served
from program import FAILED, end, order

REQUEST_BYTES, OPERATIONS = 3 << 20, 1000


def puts(first, count):
    return [{"request_put": {"key": b"/k/%04d" % i}} for i in range(first, first + count)]


def restore_anew(node, folder, *flags):
    """Drops the keyspace first, so that the target knows no revision. Returns a new revision."""
    order(node, "keyspace", "drop", "etcd", "--yes")
    end(restore(folder, node, "--keyspace", "etcd", *flags))
    wait_until_served(node.etcd)
    with Gateway(node.etcd) as gateway:
        assert [kv["key"] for kv in contents(gateway)] == [b"kept"]
        return gateway.put(b"kept", b"")


def check_request_limits(node, gateway):
    assert "too many operations" in refusal(gateway.call, "kv/txn", success=puts(0, OPERATIONS + 1))
    assert "request is too large" in refusal(gateway.put, b"/k/large", bytes(REQUEST_BYTES))
    gateway.put(b"/k/large", bytes(2 << 20))
    order(node, "keyspace", "create", "k8s", "--api", "etcd")
    wait_until_served(node.second)
    end(import_from(node.etcd, node, "--keyspace", "k8s"), FAILED, "/k/large",
        "--etcd-max-request-bytes")
    end(import_from(node.etcd, node, "--keyspace", "k8s", "--etcd-max-request-bytes",
                    REQUEST_BYTES), 0, "1 keys")
    gateway.call("kv/deleterange", key=b"/k/large")


def check_a_large_delete_is_one_revision(gateway):
    count = 6000  # more than one log entry removes
    for first in range(0, count, OPERATIONS):
        gateway.call("kv/txn", success=puts(first, OPERATIONS))
    with gateway.watch(key=b"/k/", range_end=b"/k0") as watch:
        deleted = gateway.call("kv/deleterange", key=b"/k/", range_end=b"/k0")
        assert deleted["deleted"] == count and gateway.list(b"/k/") == []
        revisions = [event["kv"]["mod_revision"] for event in watch.next()["events"]]
        assert revisions == [deleted["header"]["revision"]] * count


def check_restores_never_lower_the_revision(node):
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        end(create(first, node))
        revisions = [restore_anew(node, first)]
        end(create(second, node))
        revisions += [restore_anew(node, second), restore_anew(node, first), 9 * 10**13]
        revisions.append(restore_anew(node, first, "--etcd-min-revision", revisions[-1]))
        end(create(first, node))
        revisions += [restore_anew(node, first), restore_anew(node, first, "--point", 1), 10**14]
        assert revisions == sorted(set(revisions)), revisions


def main():
    with EtcdCluster(1) as cluster:
        cluster.nodes[0].flags += ["--etcd-max-request-bytes", str(REQUEST_BYTES),
                                   "--etcd-max-txn-ops", str(OPERATIONS)]
        node = start_with_second_keyspace(cluster)
        with cluster.gateway() as gateway:
            check_request_limits(node, gateway)
            check_a_large_delete_is_one_revision(gateway)
            gateway.put(b"kept", b"")
        check_restores_never_lower_the_revision(node)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
