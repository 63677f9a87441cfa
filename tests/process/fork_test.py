"""A restore rehearsal: copies of a running cluster exit, and run beside it once they are forked."""

import os
import shutil

from harness import HANG_SECONDS, Cluster
from program import FAILED
from start_test import expect_refusal, run

REFUSED = 6


def increment(node, amount):
    with node.client() as client:
        return client.insist("INCRBY", "n", amount)


def take_snapshot(original, copies):
    for node in original.nodes:
        node.pause()
        os.waitpid(node.process.pid, os.WUNTRACED)
    for node, copy in zip(original.nodes, copies.nodes):
        shutil.copytree(node.folder, copy.folder)
    for node in original.nodes:
        node.resume()


def check_copies_exit(original, copies):
    for node, copy in zip(original.nodes, copies.nodes):
        copy.start(wait=False)
        assert copy.process.wait(HANG_SECONDS) == REFUSED
        assert "ostraka fork" in copy.last_line(), copy.last_line()
        assert f"duplicate of {node.name}" in " ".join(node.status()["warnings"])


def check_fork(original, copies, key):
    fork = ["fork", "--cluster-name", "rehearsal", *key, "--data-dir"]
    expect_refusal([*fork, str(original.nodes[0].folder)], FAILED, "another process")
    expect_refusal([*fork, copies.folder], FAILED, "no member's data")
    for copy in copies.nodes:
        for expected in ("now belongs", "already belongs"):
            code, out, errors = run(*fork, str(copy.folder))
            assert code == 0 and expected in out, (out, errors)
    copies.start_all()
    assert increment(copies.wait_for_leader(), 10) == 11
    assert increment(original.wait_for_leader(), 1) == 2


def main():
    with Cluster(3) as original, Cluster(3) as copies:
        key = ["--encryption-key-file", f"{original.folder}/key"]
        assert run("key", "generate", *key)[0] == 0
        for node in original.nodes + copies.nodes:
            node.flags += key
        original.start_all()
        assert increment(original.wait_for_leader(), 1) == 1
        original.wait_until_whole()
        take_snapshot(original, copies)
        check_copies_exit(original, copies)
        check_fork(original, copies, key)
    print("ok")


if __name__ == "__main__":
    main()
