"""Backups stay usable when the default user is disabled, keys are rotated, a manifest is lost, or
shared storage fails."""

import pathlib
import signal
import sys
import tempfile

from backup_schedule_test import metric
from backups import ask, create, restore, running
from harness import wait_until
from nemesis_store import Store
from program import FAILED, UNREACHABLE, USAGE, begin, end, order
from relay import Relay
from shared_storage_test import FLAGS, check_values, create_archive, restart

FIRST_KEYSPACE_ID = 0x10000


def check_closed_cluster_and_lost_manifest(top):
    folder = pathlib.Path(top, "closed")
    with running(1, ("--backup-dir", str(folder), "--backup-every", "1s")) as cluster:
        node = cluster.nodes[0]
        assert ask(node, 0, ("ACL", "USERS")) == [[b"default"]]
        ask(node, 0, ("ACL", "SETUSER", "default", "off"))
        with node.client() as client:
            assert "WRONGPASS" in str(client.pipeline([("AUTH", "(scheduled-backup)", "")])[0])
        wait_until(lambda: metric(node, "ostraka_backup_scheduled_total"), "a backup")
        (folder / "point-000001/manifest").unlink()
        wait_until(lambda: b"is missing: creating a full backup" in node.output(), "a new chain")
        assert metric(node, "ostraka_backup_scheduled_failures_total") == 0


def check_retire_finds_the_backups(top):
    folder, key = pathlib.Path(top, "encrypted"), ("--encryption-key-file", f"{top}/key")
    end(begin("key", "generate", *key))
    with running(1, ("--backup-dir", str(folder), "--backup-every", "1h", *key)) as cluster:
        node = cluster.nodes[0]
        retire = ("key", "retire", *key, node.folder, "--yes")
        wait_until(lambda: metric(node, "ostraka_backup_scheduled_total"), "a backup")
        end(begin("key", "rotate", *key))
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: b"the keys were rotated" in node.output(), "the node has rotated")
        with running(1) as other:
            end(create(folder, other.nodes[0], *key), FAILED, "different cluster")
        end(begin(*retire), FAILED, f"{folder} still need an old master key")
        away = folder.rename(f"{top}/unmounted")
        end(begin(*retire), FAILED, "cannot be checked")
        away.rename(folder)
        end(begin("key", "rewrap", *key, folder), 0, "switched")
        with open(node.folder / "KEYRING.backups", "a") as edited:
            edited.write(" \t\r\n")
        end(begin(*retire), 0, "can be destroyed")
    end(begin("backup", "verify", folder, *key), 0, "point 1 is intact")


def check_fork_leaves_the_backups_alone(top):
    folder = pathlib.Path(top, "original")
    with running(1) as cluster:
        node = cluster.nodes[0]
        end(create(folder, node))
        node.stop()
        end(begin("fork", "--cluster-name", "rehearsal", "--data-dir", node.folder))
        node.start()
        end(create(folder, node, "--full", "--keep-last", 1), FAILED, "different cluster")
        assert [point.name for point in folder.glob("point-*")] == ["point-000001"]
        end(create(f"{top}/fork", node), 0, "point 1")


def check_store_outage(folder, node, store):
    def recover(send):
        reply = send()
        assert reply.startswith(b"-STOREDOWN"), reply[:80]
        store.set_reachable(True)
        return reply
    store.set_reachable(False)
    end(create(folder, node, "--retry-timeout", 1), UNREACHABLE, "keyspace 'archive'", "STOREDOWN")
    with Relay(node, ("ROWS", FIRST_KEYSPACE_ID), recover) as relay:
        end(create(folder, relay), 0, "point 1 at")


def check_missing_table(top, folder, node, store):
    tables, last = store.tables(), node.status()["last_backup"]
    for table in tables:
        table.unlink()
    ask(node, 0, ("SET", "local", "saved"))
    said = end(create(folder, node), FAILED, "keyspace 'archive'", "--skip-unreadable")
    assert any(table.name in said for table in tables), said
    end(create(folder, node, "--scheduled", "--full", "--keep-last", 1), FAILED,
        "the restore point is incomplete", "point 1 stays")
    assert node.status()["last_backup"] == last
    end(begin("backup", "list", folder), 0, "incomplete: keyspace 'archive'")
    with running(1) as cluster:
        target = cluster.nodes[0]
        end(restore(folder, target), USAGE, "point 2 is incomplete")
        end(restore(folder, target, "--skip-unreadable"), 0, "incomplete: keyspace 'archive'")
        assert ask(target, 0, ("GET", "local")) == [b"saved"]
        order(target, "store", "add", "cold", f"file://{tempfile.mkdtemp(dir=top)}")
        end(restore(folder, target, "--point", 1, "--keyspace", "archive"))
        check_values(target)


def check_shared_storage(top):
    store = Store(top)
    with running(1, (*FLAGS, "--store-cache-mb", "0")) as cluster:
        node = cluster.nodes[0]
        create_archive(cluster, store.url)
        restart(node)
        check_store_outage(f"{top}/shared", node, store)
        restart(node)
        check_missing_table(top, f"{top}/shared", node, store)


def main():
    with tempfile.TemporaryDirectory() as top:
        check_closed_cluster_and_lost_manifest(top)
        check_retire_finds_the_backups(top)
        check_fork_leaves_the_backups_alone(top)
        check_shared_storage(top)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
