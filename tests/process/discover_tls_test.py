"""With TLS between nodes, a node that lost its disk replaces itself without an operator, whether it
has its own certificate or shares one. A certificate that an operator removed stays out.

A replacement takes 30 s, so this test is part of `scripts/test --full`. Arguments choose among the
parts, which run at the same time: own, shared, removed."""

import concurrent.futures
import contextlib
import pathlib
import sys

from certificates import Authority
from harness import Cluster, free_ports, wait_until
from peer_tls_test import shown
from revocation_test import fingerprint


class Deployment:
    """Three nodes with the same --discover list. The last one loses its disk."""

    def __init__(self, cluster, is_shared):
        self.cluster = cluster
        self.authority = Authority(pathlib.Path(cluster.folder), "authority")
        self.first, _, self.last = cluster.nodes
        common = self.authority.issue("all", *(f"DNS:{node.name}" for node in cluster.nodes))
        self.certificates = {node: common if is_shared else self.issue(node, "first")
                             for node in cluster.nodes}
        for node in cluster.nodes:
            self.start(node)
        for node in cluster.nodes:
            node.wait_until_ready()
        with self.first.client() as client:
            client.insist("SET", "greeting", "hello")
        self.await_record(self.last)

    def issue(self, node, label):
        return self.authority.issue(f"{node.name}-{label}", f"DNS:{node.name}")

    def start(self, node, *flags):
        seeds = ",".join(f"{each.name}=127.0.0.1:{each.peer}" for each in self.cluster.nodes)
        node.flags = ["--discover", seeds, *shown(self.certificates[node], self.authority, "on"),
                      *flags]
        node.start(wait=False)

    def lose_disk(self, is_reachable=True):
        """A node that listens at another port is admitted, but the leader never connects to it."""
        self.last.kill()
        self.last.wipe()
        port = self.last.peer if is_reachable else free_ports(1)[0]
        self.start(self.last, "--peer", f"127.0.0.1:{port}")

    def await_record(self, node):
        entry = node.name.encode() + bytes([64]) + fingerprint(self.certificates[node]).encode()
        stored = node.folder / "access"
        wait_until(lambda: stored.exists() and entry in stored.read_bytes(),
                   f"the certificate of {node.name} is recorded")

    def is_refused(self):
        return b"revoked when n3 was removed" in self.last.output(self.last.log_start)

    def await_admission(self):
        wait_until(lambda: self.is_refused()
                   or b"ready to serve" in self.last.output(self.last.log_start), "n3 is admitted")
        assert not self.is_refused(), self.last.last_line()

    def revoked(self):
        return [each["sha256"] for each in self.first.listed("revocations")]

    def check_replaced(self, new_id):
        self.await_admission()
        wait_until(lambda: self.last.get("/ready")[0] == 200, "n3 is ready")
        members = [(each["id"], each["role"]) for each in self.first.listed("members")]
        assert members == [(1, "voter"), (2, "voter"), (new_id, "voter")], members
        assert self.revoked() == []
        self.first.kill()
        with self.last.client() as client:
            assert client.insist("GET", "greeting") == b"hello"


def own(deployment):
    """The second disk is lost before the leader has seen the certificate again."""
    deployment.lose_disk(is_reachable=False)
    deployment.await_admission()
    deployment.lose_disk()
    deployment.check_replaced(new_id=5)


def shared(deployment):
    deployment.lose_disk()
    deployment.check_replaced(new_id=4)


def removed(deployment):
    node, old = deployment.last, deployment.certificates[deployment.last]
    deployment.lose_disk()
    deployment.await_admission()
    node.kill()
    deployment.first.admin("member/remove", {"name": node.name})
    deployment.lose_disk()
    wait_until(deployment.is_refused, "n3 is refused")
    assert [each["name"] for each in deployment.first.listed("members")] == ["n1", "n2"]

    second = deployment.certificates[node] = deployment.issue(node, "second")
    deployment.lose_disk()
    deployment.await_record(node)

    # A node that is already asking for the name does not inherit the removed certificate.
    deployment.certificates[node] = deployment.issue(node, "third")
    deployment.lose_disk(is_reachable=False)
    wait_until(lambda: b"not admitted" in node.output(node.log_start), "n3 is asking")
    deployment.first.admin("member/remove", {"name": node.name})
    deployment.await_admission()
    assert deployment.revoked() == [fingerprint(old), fingerprint(second)]


def main():
    known = {part.__name__: part for part in (own, shared, removed)}
    parts = [known[name] for name in sys.argv[1:] or known]
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(3) as threads:
        clusters = [stack.enter_context(Cluster(3)) for _ in parts]
        runs = [threads.submit(lambda p=part, c=cluster: p(Deployment(c, is_shared=p is shared)))
                for part, cluster in zip(parts, clusters)]
        for part, run in zip(parts, runs):
            print(f"{part.__name__}: {run.exception() or 'ok'!r}", flush=True)
        for run in runs:
            run.result()
    print("passed")


if __name__ == "__main__":
    main()
