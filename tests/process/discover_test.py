"""Servers with the same --discover list form a cluster, and a later one joins it. Replacement takes
30 s, so the simulator, containers_test.py and the nemesis test cover it."""

from harness import Cluster, wait_until


def main():
    with Cluster(3) as cluster:
        seeds = ",".join(f"{node.name}=127.0.0.1:{node.peer}" for node in cluster.nodes)
        for node in cluster.nodes:
            node.flags = ["--discover", seeds]
        first, second, third = cluster.nodes
        third.flags += ["--reactors", "2"]
        first.start(wait=False)
        second.start(wait=False)
        wait_until(lambda: b"waiting for n3" in first.output(), "n1 names the missing seed")
        assert b"ready to serve" not in first.output() + second.output()
        assert second.stop() == 0, "a waiting node stops cleanly"
        second.start(wait=False)
        third.start()
        second.wait_until_ready()
        with third.client() as client:
            client.insist("SET", "greeting", "hello")

        later = cluster.add_node("n4")
        later.flags = ["--discover", seeds, "--peer", f"127.0.0.1:{later.peer}"]
        later.start()
        with later.client() as client:
            assert client.insist("GET", "greeting") == b"hello"
        roles = [member["role"] for member in later.listed("members")]
        assert roles == ["voter", "voter", "voter", "learner"], roles

        # The survivor may have the only copy, so it must not be advised to start with no data.
        for node in (second, third, later):
            node.kill()
        third.wipe()
        start = len(first.output())
        third.start(wait=False)
        wait_until(lambda: f"refused by 127.0.0.1:{third.peer}".encode() in first.output(start),
                   "n1 reaches the empty node")
        assert b"--join" not in first.output(), first.last_line()
    print("passed")


if __name__ == "__main__":
    main()
