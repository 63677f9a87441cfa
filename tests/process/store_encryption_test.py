"""A store with its own key: conversion from plaintext, rotation under load, and wrong keys."""

import pathlib
import shutil
import sys
import tempfile
import threading

from backups import ask, create_keyspace, running
from harness import wait_until
from program import FAILED, begin, end, order
from shared_storage_test import ARCHIVE, SHARED, refused, wait_for_warning, wait_until_flushed
from store_attach_test import wait_for_checkpoint

FLAGS = ("--store-flush-after", "1s", "--store-collect-every", "1s", "--store-cache-mb", "0",
         "--cache-mb", "0")
SECRET = b"a secret that no bucket may show"


def key(command, key_file, *words, code=0, said=()):
    end(begin("key", command, "--encryption-key-file", key_file, *words), code, *said)


def has_secret(folder):
    return any(SECRET in path.read_bytes() for path in folder.glob("*/*/*.table"))


def restart(node, *key_files):
    node.stop()
    node.flags = [*FLAGS, *(word for each in key_files for word in ("--store-key-file", each))]
    node.start()


def check_conversion(node, plain, bucket, key_file):
    url = f"encrypted+file://{bucket}"
    refused(node, "with --store-key-file", "store", "alter", "cold", url, "--force")
    restart(node, f"{key_file}.other", key_file)
    refused(node, "has no keyring", "store", "alter", "cold", url, "--force")
    key("init", key_file, f"encrypted+file://{plain}", code=FAILED, said=["empty location"])
    key("init", key_file, url)
    refused(node, "holds an encrypted store", "store", "add", "warm", f"file://{bucket}")
    order(node, "store", "alter", "cold", url, "--force")
    wait_until(lambda: not node.listed("stores")[0]["copying_from"], "the tables are copied")
    assert has_secret(plain)
    refused(node, "--allow-plaintext", "store", "alter", "cold", f"file://{plain}", "--force")
    shutil.rmtree(plain)


def rotate_under_load(node, bucket, key_file):
    """Returns the keys that were written."""
    url, written, is_done = f"encrypted+file://{bucket}", [], threading.Event()

    def write():
        while not is_done.wait(0.01):
            assert ask(node, ARCHIVE, ("SET", f"key{len(written)}", SECRET)) == ["OK"]
            written.append(f"key{len(written)}")

    def data_keys():
        return {path.read_bytes()[:8] for path in bucket.glob("*/*/*.table")}

    writer = threading.Thread(target=write)
    writer.start()
    try:
        key("rotate", key_file)
        key("retire", key_file, url, "--yes", code=FAILED, said=["old master key"])
        before = data_keys()
        key("rewrap", key_file, url)
        key("retire", key_file, url, "--yes")
        wait_until(lambda: data_keys() - before, "a table has the new data key")
        assert writer.is_alive()
    finally:
        is_done.set()
        writer.join()
    wait_until_flushed([node])
    wait_for_checkpoint(node)
    return written


def check_attach(url, key_file, written):
    """The bucket and the key file are enough for a new cluster."""
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        refused(node, "with --store-key-file", "store", "attach", url, "--yes")
        restart(node, key_file)
        order(node, "store", "attach", url, "--yes")
        assert ask(node, ARCHIVE, *(("GET", name) for name in written)) == [SECRET] * len(written)


def check_encrypted_node_needs_no_consent(top, url, key_file):
    flags = (*FLAGS, "--encryption-key-file", f"{key_file}.other", "--store-key-file")
    end(begin("server", "--data-dir", top / "unused", *flags, f"{key_file}.other"), 2, "of its own")
    with running(1, (*flags, key_file)) as cluster:
        order(cluster.nodes[0], "store", "add", "cold", url)
        create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--shards", 1)
        ask(cluster.nodes[0], ARCHIVE, ("SET", "first", SECRET))
        wait_until_flushed(cluster.nodes)


def check_store(top):
    plain, bucket, key_file = top / "plain", top / "bucket", str(top / "store.key")
    url = f"encrypted+file://{bucket}"
    plain.mkdir()
    bucket.mkdir()
    key("generate", key_file)
    key("generate", f"{key_file}.other")
    shutil.copy(key_file, f"{key_file}.old")
    with running(1, FLAGS) as cluster:
        node = cluster.nodes[0]
        order(node, "store", "add", "cold", f"file://{plain}")
        create_keyspace(cluster, "archive", ARCHIVE, *SHARED, "--shards", 1)
        ask(node, ARCHIVE, ("SET", "first", SECRET))
        wait_until_flushed([node])
        check_conversion(node, plain, bucket, key_file)
        written = ["first", *rotate_under_load(node, bucket, key_file)]
        restart(node, f"{key_file}.old")
        wait_for_warning(node, "which is not in the key file")
        refused(node, "which is not in the key file", "store", "add", "warm", url)
        restart(node, key_file)
        values = ask(node, ARCHIVE, *(("GET", name) for name in written))
        assert values == [SECRET] * len(written)
    check_attach(url, key_file, written)
    check_encrypted_node_needs_no_consent(top, url, key_file)
    assert not has_secret(bucket)


def main():
    with tempfile.TemporaryDirectory() as top:
        check_store(pathlib.Path(top))
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
