"""An encrypted node keeps no plaintext in its disk cache of shared storage."""

import pathlib
import sys

from backups import create_keyspace, wait_for_backups
from encryption_test import DATABASE, check_values, encrypt, files_of, with_plaintext, write
from harness import Cluster, wait_until
from program import order
from shared_storage_test import SHARED, wait_until_flushed


def check_table_cache():
    """The cache holds blocks as they are in the store, where the values are readable."""
    with Cluster(1, flags=("--store-flush-after", "1s", "--cache-mb", "0")) as cluster:
        node, store, expected = cluster.nodes[0], pathlib.Path(cluster.folder, "store"), {}
        store.mkdir()
        encrypt(cluster, node)
        node.start()
        wait_for_backups(cluster)
        order(node, "store", "add", "cold", f"file://{store}", "--allow-plaintext")
        create_keyspace(cluster, "archive", DATABASE, *SHARED, "--shards", 1)
        write(node, expected, "cached", DATABASE)
        wait_until_flushed([node])

        def is_cached():
            check_values(node, expected, DATABASE)
            cached = files_of(node.folder / "table-cache").values()
            return sum(len(data.replace(b"\0", b"")) for data in cached) > 1_000_000
        wait_until(is_cached, "the disk cache has most of the data")
        assert with_plaintext(store)
        assert not with_plaintext(node.folder), with_plaintext(node.folder)


def main():
    check_table_cache()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
