"""Hash field TTLs survive `ostraka export`, `redis-cli --rdb` and `import`.

Usage: field_transfer.py own | redis

own: through the cluster's own dump file. redis: by following Redis 7.4 or later, and back to it;
OSTRAKA_NEWER_REDIS names a server that is not on the PATH.
"""

import signal
import subprocess
import sys
import tempfile

from field_differential import start_newer_redis
from harness import HANG_SECONDS, Cluster, wait_until
from resp_client import Connection
from transfer import FAR, begin, run

# Fields, and bytes of each: packed; a table; imported in pieces; too large for DUMP.
SIZES = {"small": (6, 1), "table": (900, 1), "pieces": (3000, 600)}
PAGED = {"paged": (2100, 64 << 10)}


def fill(server, sizes):
    for key, (count, size) in sizes.items():
        for first in range(0, count, 300):
            names = range(first, min(first + 300, count))
            server.ask("HSET", key, *(word for name in names for word in (name, b"v" * size)))
            for third in (0, 1):
                server.ask("HPEXPIREAT", key, FAR + first + third, "FIELDS", len(names) // 3,
                           *names[third::3])


def deadlines(server, sizes):
    told = [[item.content for item in
             server.ask("HPEXPIRETIME", key, "FIELDS", count, *range(count)).content]
            for key, (count, _) in sizes.items()]
    assert all(each[:3] == [FAR, FAR + 1, -1] for each in told), [each[:3] for each in told]
    return told


def fetch(endpoint, file):
    subprocess.run(["redis-cli", "-u", f"redis://{endpoint}", "--rdb", file], check=True,
                   capture_output=True, timeout=HANG_SECONDS)


def through_own_file(endpoint, folder):
    ours, sizes = Connection(endpoint), {**SIZES, **PAGED}
    fill(ours, sizes)
    assert ours.ask("DUMP", "paged").kind == "-"
    before = deadlines(ours, sizes)
    assert "field TTLs: 4;" in run("export", f"{folder}/own.rdb", "--endpoint", endpoint)
    ours.ask("FLUSHALL")
    run("import", f"{folder}/own.rdb", "--endpoint", endpoint)
    assert deadlines(ours, sizes) == before
    fetch(endpoint, f"{folder}/sent.rdb")
    ours.ask("FLUSHALL")
    run("import", f"{folder}/sent.rdb", "--endpoint", endpoint)
    assert deadlines(ours, sizes) == before


def follow_and_return(endpoint, source, folder):
    ours, redis = Connection(endpoint), Connection(source)
    fill(redis, SIZES)
    with begin("import", f"redis://{source}", "--endpoint", endpoint, "--follow",
               stdout=subprocess.PIPE, text=True) as importing:
        assert any("in step" in line for line in importing.stdout)
        for key in SIZES:
            redis.ask("HPERSIST", key, "FIELDS", 1, 3)
            redis.ask("HEXPIRE", key, 0, "FIELDS", 1, 4)
            redis.ask("HEXPIRE", key, 5000, "NX", "FIELDS", 2, 0, 5)
        redis.ask("SET", "last", 1)
        wait_until(lambda: ours.ask("EXISTS", "last").content == 1, "all is applied")
        importing.send_signal(signal.SIGINT)
        assert importing.wait(HANG_SECONDS) == 0
    expected = deadlines(redis, SIZES)
    assert deadlines(ours, SIZES) == expected
    redis.ask("FLUSHALL")
    run("export", f"{folder}/dump.rdb", "--endpoint", endpoint, "--force")
    assert redis.ask("DEBUG", "RELOAD", "NOSAVE").raw == b"+OK\r\n"
    assert deadlines(redis, SIZES) == expected
    fetch(endpoint, f"{folder}/dump.rdb")
    assert redis.ask("DEBUG", "RELOAD", "NOSAVE").raw == b"+OK\r\n"
    assert deadlines(redis, SIZES) == expected


def through_redis(endpoint, folder):
    redis, _ = start_newer_redis("--dir", folder, "--enable-debug-command", "yes",
                                 "--rdbcompression", "no", "--repl-diskless-sync-delay", "0")
    if redis is None:
        return 77
    try:
        return follow_and_return(endpoint, redis.endpoint, folder)
    finally:
        redis.stop()


def main():
    way = {"own": through_own_file, "redis": through_redis}[sys.argv[1]]
    with tempfile.TemporaryDirectory() as folder, Cluster(1) as cluster:
        cluster.start_all()
        endpoint = f"127.0.0.1:{cluster.wait_for_leader().redis}"
        probe = Connection(endpoint)
        wait_until(lambda: probe.ask("HLEN", "none").kind == ":", "it has hashes")
        return way(endpoint, folder)


if __name__ == "__main__":
    sys.exit(main())
