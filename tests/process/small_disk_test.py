"""Three nodes on small file systems are filled until writes fail with DISKFULL. Deleting data, by
FLUSHALL or key by key, frees space within seconds and without a restart, both for values in table
files and for large values in blob files."""

import sys
import time

from harness import Cluster, RedisError, wait_until
from namespaces import enter, mount_tmpfs

DISK = 300  # MB
IN_TABLES, IN_FILES_OF_THEIR_OWN = 1000, 200_000  # value sizes in bytes


def fill(cluster, prefix, value_bytes):
    """Writes until the disks are full; returns the number of keys."""
    value, written, refused = "v" * value_bytes, 0, 0
    batch = max(1, (2 << 20) // value_bytes)
    end = time.monotonic() + 120
    while refused < 2:
        assert time.monotonic() < end, f"not full after {written} keys"
        node = cluster.nodes[written // batch % len(cluster.nodes)]
        try:
            with node.client(timeout=30) as client:
                replies = client.pipeline(
                    [("SET", f"{prefix}:{written + i}", value) for i in range(batch)])
        except OSError:
            continue
        full = [r for r in replies if isinstance(r, RedisError) and str(r).startswith("DISKFULL")]
        refused += 1 if full else 0
        written += batch
    return written


def delete_each(cluster, prefix, count):
    with cluster.nodes[0].client(timeout=60) as client:
        def is_deleted(keys):
            try:
                client.call("DEL", *keys)
                return True
            except RedisError:
                return False
        for begin in range(0, count, 500):
            keys = [f"{prefix}:{i}" for i in range(begin, min(begin + 500, count))]
            wait_until(lambda: is_deleted(keys), "DEL is taken on a full disk")


def writes_are_back(cluster):
    try:
        for node in cluster.nodes:
            with node.client() as client:
                for i in range(20):
                    client.call("SET", f"back:{i}", "x" * 100_000)
        return True
    except (RedisError, OSError):
        return False


def check(cluster, name, value_bytes, delete):
    count = fill(cluster, name, value_bytes)
    begin = time.monotonic()
    delete(count)
    deleted = time.monotonic()
    wait_until(lambda: writes_are_back(cluster), f"{name}: writes are back")
    print(f"  {name}: {count} keys of {value_bytes} bytes, deleted in {deleted - begin:.1f} s, "
          f"writes back {time.monotonic() - deleted:.1f} s later", flush=True)


def flush_all(cluster):
    with cluster.nodes[0].client(timeout=60) as client:
        assert client.call("FLUSHALL") == "OK"


def main():
    enter()
    with Cluster(3) as cluster:
        for node in cluster.nodes:
            mount_tmpfs(node.folder, DISK)
        cluster.start_all()
        cluster.wait_for_leader()
        check(cluster, "flushed", IN_FILES_OF_THEIR_OWN, lambda _: flush_all(cluster))
        check(cluster, "each", IN_TABLES, lambda count: delete_each(cluster, "each", count))
        for node in cluster.nodes:
            assert not node.has_ended(), node.last_line()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
