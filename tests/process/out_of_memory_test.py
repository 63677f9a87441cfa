"""A node that runs out of memory reports that, and keeps its data for a restart with more."""

import contextlib
import resource
import signal
import sys

from harness import Cluster, wait_until

OUT_OF_MEMORY = 7
LIMITED = ["sh", "-c", 'ulimit -v 500000 && exec "$@"', "sh"]


def test_values_beyond_the_limit():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.prefix = LIMITED
        node.start()
        cluster.wait_for_leader()
        with node.client() as client, contextlib.suppress(OSError):
            client.call("SET", "small", "kept")
            # The node refuses large writes that exceed the limit that it knows.
            resource.prlimit(node.process.pid, resource.RLIMIT_AS, (200 << 20, 200 << 20))
            for number in range(10):
                client.pipeline([("SET", f"large{number}", b"v" * 60_000_000)])
        wait_until(node.has_ended, "the node ends")
        assert node.process.returncode == OUT_OF_MEMORY, node.process.returncode
        assert "out of memory" in node.last_line() and "ulimit -v" in node.last_line()
        assert b"--cache-mb 38, --client-memory-mb 256; below the minimum" in node.output()

        # The log may hold a large value, so a restart under the same limit may fail, too.
        node.start(wait=False)
        wait_until(lambda: node.has_ended() or cluster.leader(), "the node leads or ends")
        if node.is_running():
            node.kill()
        assert node.process.returncode in (OUT_OF_MEMORY, -signal.SIGKILL), node.process.returncode
        assert b"bad_alloc" not in node.output()

        node.prefix = []
        node.start()
        cluster.wait_for_leader()
        with node.client() as client:
            assert client.insist("GET", "small") == b"kept"


def test_failure_outside_of_new():
    """A script's stack is mapped directly, so the handler of `new` does not see that failure."""
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.start()
        cluster.wait_for_leader()
        with node.client() as client:
            client.insist("SET", "small", "kept")
            resource.prlimit(node.process.pid, resource.RLIMIT_AS, (1, 1))
            with contextlib.suppress(OSError):
                client.call("EVAL", "return 1", 0)
        wait_until(node.has_ended, "the node ends")
        assert node.process.returncode == OUT_OF_MEMORY, node.process.returncode
        assert b"out of memory" in node.output()


def main():
    test_values_beyond_the_limit()
    test_failure_outside_of_new()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
