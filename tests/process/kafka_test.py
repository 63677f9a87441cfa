"""The pipe into Kafka of docs/guides/change-streams.md keeps the order of each key. The broker is
librdkafka's mock cluster, which runs inside a kcat process and listens on loopback."""

import collections
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

from backups import ask, at, create_keyspace, enable_changes, running
from harness import HANG_SECONDS, binary, die_with_parent, free_ports, skip, wait_until

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/change-streams.md"
DATABASE = 17
KEYS = [b"order:%d" % i for i in range(20)] + [b"tab\tand\nline", b"\xff"]
ROUNDS = 5


@contextlib.contextmanager
def mock_broker(folder):
    """Yields its address. kcat requires -b, but the mock cluster replaces that address."""
    log = pathlib.Path(folder, "broker.log")
    words = ["kcat", "-P", "-t", "unused", "-b", f"127.0.0.1:{free_ports(1)[0]}",
             "-X", "test.mock.num.brokers=1", "-d", "mock"]
    with open(log, "wb") as out, subprocess.Popen(words, stdin=subprocess.PIPE, stderr=out,
                                                  preexec_fn=die_with_parent) as broker:
        try:
            yield wait_until(lambda: re.search(r"bootstrap\.servers=(127\.0\.0\.1:\d+)\n",
                                               log.read_text()), "the broker listens")[1]
        finally:
            broker.kill()


@contextlib.contextmanager
def piping(node, broker):
    pipe = re.search(r"```sh\nostraka (changes [^`]*kcat[^`]*)\n```", GUIDE.read_text())[1]
    pipe = pipe.replace("changes orders", f"changes orders {' '.join(at(node))}")
    assert "kafka:9092" in pipe, pipe
    with subprocess.Popen(["bash", "-c", '"$0" ' + pipe.replace("kafka:9092", broker), binary()],
                          start_new_session=True) as shell:
        try:
            yield
        finally:
            os.killpg(shell.pid, signal.SIGKILL)


def messages(broker):
    """(partition, message key, envelope), in order within each partition."""
    done = subprocess.run(["kcat", "-C", "-b", broker, "-t", "orders", "-e", "-q", "-f",
                           r"%p\t%k\t%s\n"], capture_output=True, timeout=HANG_SECONDS, check=False)
    return [tuple(map(json.loads, line.split(b"\t"))) for line in done.stdout.splitlines()]


def main():
    if not shutil.which("kcat"):
        skip("kcat is not installed: scripts/install-deps --applications installs it")
    with running(1) as cluster, mock_broker(cluster.folder) as broker:
        node = cluster.nodes[0]
        create_keyspace(cluster, "orders", DATABASE, "--shards", 2, "--changes", "1h")
        enable_changes(node, "orders")
        ask(node, DATABASE, *(("SET", key, 0) for key in KEYS))

        def has_arrived(condition):
            # kcat holds back the last kilobyte of its input.
            ask(node, DATABASE, ("SET", "padding", "x" * 2048))
            return any(condition(envelope) for _, _, envelope in messages(broker))
        with piping(node, broker):
            wait_until(lambda: has_arrived(lambda each: each["op"] == "m"), "the keys arrive")
            for number in range(1, ROUNDS + 1):
                ask(node, DATABASE, *(("SET", key, number) for key in KEYS))

            def histories():
                found = collections.defaultdict(list)
                has_arrived(bool)
                for partition, key, envelope in messages(broker):
                    if key.get("key", "padding") != "padding":
                        assert key["key"] == envelope["after"]["key"], (key, envelope)
                        found[key["key"]].append((partition, envelope))
                ends = [each[-1][1]["after"]["value"] for each in found.values()]
                return ends == [str(ROUNDS)] * len(KEYS) and found
            found = wait_until(histories, "the last change of every key arrives")
        assert len({history[0][0] for history in found.values()}) > 1, "one partition has all keys"
        for history in found.values():
            partitions, envelopes = zip(*history)
            assert len(set(partitions)) == 1 and envelopes[0]["op"] == "r", history
            assert ([each["before"]["value"] for each in envelopes[1:]] ==
                    [each["after"]["value"] for each in envelopes[:-1]]), history
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
