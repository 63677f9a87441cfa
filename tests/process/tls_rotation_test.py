"""Three nodes rotate their CA as in docs/guides/certificates.md, read half-written files, and
outlive their certificates. No node restarts, no client connection is lost, and a write through each
node succeeds after every step."""

import pathlib
import ssl

from certificates import DAY, Authority, Certificate
from clock_shift import ClockShift
from harness import Cluster, free_ports
from peer_tls_test import shown
from tls_caller import Caller, read_files_again, writes


class Rotation:
    def __init__(self, cluster):
        self.cluster, self.ports = cluster, free_ports(3)
        self.folder = pathlib.Path(cluster.folder)
        self.old, self.new = Authority(self.folder, "old"), Authority(self.folder, "new")
        self.old_client = Caller(self.old.issue("old-client"))
        self.new_client = Caller(self.new.issue("new-client"))
        self.believed = Certificate(self.folder / "believed")
        self.believed.cert.write_text(self.old.cert.read_text())
        self.clocks = [ClockShift(node) for node in cluster.nodes]
        for node, port in zip(cluster.nodes, self.ports):
            own = self.old.issue(node.name, f"DNS:{node.name}")
            node.flags += ["--redis-tls", f"127.0.0.1:{port}", *shown(own, self.believed, "on")]
        cluster.start_all()
        cluster.wait_for_leader()
        self.standing = [self.old_client.connect(port) for port in self.ports]

    def expect_writes(self):
        assert all(writes(connection) for connection in self.standing)

    def expect_served(self, caller, served):
        assert [caller.is_served(port) for port in self.ports] == [served] * 3

    def believe(self, *authorities):
        self.believed.cert.write_text("".join(one.cert.read_text() for one in authorities))
        for node in self.cluster.nodes:
            read_files_again(node)
            self.expect_writes()
        self.expect_served(self.old_client, self.old in authorities)
        self.expect_served(self.new_client, self.new in authorities)

    def renew(self, days, told):
        for node, port in zip(self.cluster.nodes, self.ports):
            own = self.new.issue(node.name, f"DNS:{node.name}", days=days)
            read_files_again(node, told)
            with self.new_client.connect(port) as connection:
                assert connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
                    own.cert.read_text())
            self.expect_writes()

    def check_half_written(self):
        """In a truncated file of two CAs the first is intact. It must not become the only trusted
        CA."""
        node = self.cluster.nodes[0]
        own = Certificate(self.folder / node.name)
        for file in (own.cert, own.key, self.believed.cert):
            whole = file.read_bytes()
            for part in (b"", whole[:-100]):
                file.write_bytes(part)
                read_files_again(node, "is unchanged")
                self.expect_served(self.new_client, True)
            file.write_bytes(whole)
        self.expect_writes()

    def check_expiry(self):
        """Established connections survive the expiry of node and client certificates."""
        brief = Caller(self.new.issue("brief", days=20))
        self.standing += [brief.connect(port) for port in self.ports]
        self.expect_writes()
        for clock in self.clocks:
            clock.set_wall(31 * DAY)
        self.expect_served(brief, False)
        self.expect_writes()

    def check_newcomer(self):
        """Only a new connection shows that nodes use the new files with each other, too."""
        node = self.cluster.nodes[2]
        node.kill()
        node.start()
        self.cluster.wait_for_leader()
        self.cluster.wait_until_whole()
        self.expect_served(self.new_client, True)


def main():
    with Cluster(3) as cluster:
        rotation = Rotation(cluster)
        rotation.believe(rotation.old)
        rotation.believe(rotation.old, rotation.new)
        rotation.check_half_written()
        assert not any(b"expires in" in node.output() for node in cluster.nodes)
        rotation.renew(30, "expires in 29 days")
        rotation.believe(rotation.new)
        rotation.check_expiry()
        rotation.renew(120, "is valid until")
        rotation.check_newcomer()
    print("ok")


if __name__ == "__main__":
    main()
