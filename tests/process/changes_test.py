"""`ostraka changes` prints every change once while its node is killed, resumes from an ID, and
reports what it cannot do."""

import json
import subprocess
import sys

from backups import ask, at, running
from harness import binary, die_with_parent, wait_until
from program import FAILED, USAGE, order, run, tool

DATABASE = 17
KEYS = 20


def printed(node, *flags):
    done = run("changes", "orders", "--until-now", *flags, *at(node))
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def check_refusals(node):
    for words, code, said in ((("typo",), FAILED, "no keyspace has this name"),
                              (("3",), FAILED, "keyspace alter 3 --changes"),
                              (("orders", "--from", "1-1"), FAILED, "CURSOREXPIRED"),
                              (("orders", "--from", "soon"), USAGE, "--from")):
        done = run("changes", *words, *at(node))
        assert done.returncode == code and said in done.stderr, (words, done)


def follow_through_a_failure(first, second):
    """Returns the changes that a follower printed."""
    endpoints = f"127.0.0.1:{first.redis},127.0.0.1:{second.redis}"
    words = [binary(), "changes", "orders", "--from", "0", "--endpoint", endpoints]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True,
                          preexec_fn=die_with_parent) as follower:
        try:
            seen = []
            for number in range(KEYS):
                if number == KEYS // 2:
                    first.kill()
                key = f"{'az'[number % 2]}{number}"
                ask(second, DATABASE, ("SET", key, number))
                # A write with an unknown outcome is repeated, so a key may change twice.
                while not seen or seen[-1]["key"] != key:
                    seen.append(json.loads(follower.stdout.readline()))
            return seen
        finally:
            follower.kill()


def main():
    with running(3) as cluster:
        first, second = cluster.nodes[:2]
        wait_until(lambda: tool(second, "keyspace", "alter", 0, "--changes", "off").returncode == 0,
                   "the cluster has change streams")
        order(second, "keyspace", "create", "orders", "--db", DATABASE, "--partition", "range",
              "--split-at", "m", "--changes", "1h")
        ask(first, DATABASE, ("DBSIZE",))
        check_refusals(second)

        seen = follow_through_a_failure(first, second)
        assert {each["new"] for each in seen} == set(map(str, range(KEYS))), seen
        assert printed(second, "--from", 0)[:len(seen)] == seen
        assert printed(second, "--from", seen[4]["id"])[0] == seen[5]
        envelope = printed(second, "--from", 0, "--format", "debezium")[0]
        assert (envelope["op"], envelope["after"]["value"]) == ("c", "0"), envelope
        assert 'ostraka_changes_lag_seconds{keyspace="orders"}' in second.get("/metrics")[1]
    return 0


if __name__ == "__main__":
    sys.exit(main())
