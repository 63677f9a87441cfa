"""The chunk store in a chain keyspace: its contract, garbage collection, and backups of another
cluster while a node of the chain is killed."""

import os
import sys
import tempfile
from unittest import mock

from backup_test import contents, fill, pad
from backups import ask, create, create_keyspace, empty, restore, running
from harness import wait_until
from program import FAILED, USAGE, begin, end

DB = 20
INDEX, UPLOADS = "{objects}:index", "{objects}:uploads"


def check_contract_and_garbage(url, node):
    # What a writer leaves that crashed long ago, and one that is still uploading.
    ask(node, DB, ("ZADD", UPLOADS, 1, "dead 5", 2 ** 40, "alive 5"),
        ("SET", "chunk:dead:0", "12345"), ("SET", "chunk:alive:0", "12345"))
    end(begin("store", "check", url), 0, "works")
    assert sorted(ask(node, DB, ("KEYS", "*"))[0]) == [b"chunk:alive:0", UPLOADS.encode()]
    with tempfile.TemporaryDirectory() as folder:
        end(begin("store", "check", f"file://{folder}"), 0, "works")
        end(begin("store", "check", f"file://{folder}/missing"), USAGE, "not a directory")
    address = f"127.0.0.1:{node.redis}"
    end(begin("store", "check", f"ostraka://{address}/99"), USAGE, "DB index")
    assert "hunter2" not in end(begin("store", "check", f"ostraka://:hunter2@{address}/1"), USAGE)
    with mock.patch.dict(os.environ, OSTRAKA_STORE_USER="nobody", OSTRAKA_STORE_PASSWORD="wrong"):
        end(begin("store", "check", url), FAILED)
    end(create(url, node), USAGE, "is in the cluster that would be backed up")


def check_backup_with_a_killed_node(url, store, source):
    fill(source, 0, 500)
    pad(source, 0, 5000)
    expected = contents(source, 0)
    backup = create(url, source, "--rate-mb", 0.2, "--file-mb", 0.05)
    survivor = store.nodes[1]
    wait_until(lambda: ask(survivor, DB, ("ZCARD", INDEX))[0] >= 3, "the backup has saved a file")
    store.nodes[0].kill()
    end(backup, 0, "point 1 at")
    empty(source, 0)
    end(restore(url, source), 0, "restored point 1")
    assert contents(source, 0) == expected
    entry = next(e for e in ask(survivor, DB, ("ZRANGE", INDEX, 0, -1))[0] if b".rows\t" in e)
    ask(survivor, DB, ("DEL", b"chunk:%s:0" % entry.split()[1]))
    end(begin("backup", "verify", url), FAILED, "has lost a chunk")


def main():
    with running(3) as store, running(1) as other:
        create_keyspace(store, "chunks", DB, "--replication", "chain", "--shards", 2)
        addresses = ",".join(f"127.0.0.1:{node.redis}" for node in store.nodes)
        url = f"ostraka://{addresses}/{DB}/shop"
        check_contract_and_garbage(url, store.nodes[0])
        check_backup_with_a_killed_node(url, store, other.nodes[0])
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
