"""Which certificates a node rejects on its client and peer ports, and that it logs the reason.
peer_tls_test.py tests the identity in a valid certificate."""

import contextlib
import pathlib
import ssl
import warnings

from certificates import Authority, Certificate
from harness import Cluster, Redis, free_ports
from peer_tls_test import shown, write
from tls_caller import Caller, expect_line, read_files_again, writes


def expect_refusal(node, port, caller, reason):
    for address in (port, node.peer):
        start = len(node.output())
        assert not caller.is_served(address), reason
        expect_line(node, start, reason)


def revoke(node, authority, certificate):
    without_list = authority.cert.read_text().partition("-----BEGIN X509 CRL")[0]
    authority.cert.write_text(without_list + authority.revoke(certificate))
    read_files_again(node)


def check_certificates(node, port, authority):
    for certificate, reason in (
            (None, "presented no certificate"),
            (Authority(authority.folder, "foreign"), "self-signed certificate"),
            (authority.issue("past", days=-1), "certificate has expired"),
            (authority.issue("future", from_day=1), "certificate is not yet valid"),
            (authority.issue("server", purpose="serverAuth"), "certificate purpose")):
        expect_refusal(node, port, Caller(certificate), reason)
        assert not Caller(certificate, ssl.TLSVersion.TLSv1_2).is_served(port), reason


def check_chain(node, port, authority):
    between = Authority(authority.folder, "between", above=authority)
    leaf = between.issue("leaf")
    expect_refusal(node, port, Caller(leaf), "unable to get local issuer certificate")
    leaf.cert.write_text(leaf.cert.read_text() + between.cert.read_text())
    assert Caller(leaf).is_served(port)
    revoke(node, authority, between)
    assert not Caller(leaf).is_served(port), "its authority is revoked"


def check_revoked(node, port, authority):
    """A session ticket from an earlier connection does not bypass revocation."""
    stolen = authority.issue("stolen")
    caller = Caller(stolen)
    with caller.connect(port) as first:
        assert writes(first)
        ticket = first.session
    with caller.connect(port, ticket) as second:
        assert writes(second) and second.session_reused
        ticket = second.session
    revoke(node, authority, stolen)
    expect_refusal(node, port, caller, "certificate revoked")
    assert not caller.is_served(port, ticket)
    assert Caller(authority.issue("honest")).is_served(port)


def check_versions(node, port, good):
    assert Caller(good, ssl.TLSVersion.TLSv1_2).is_served(port)
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        expect_refusal(node, port, Caller(good, ssl.TLSVersion.TLSv1), "no common TLS version")
        assert not Caller(good, ssl.TLSVersion.TLSv1_1).is_served(port)
    for address in (port, node.peer):
        start = len(node.output())
        with Redis(address) as plain, contextlib.suppress(OSError):
            raise AssertionError(f"answered without TLS: {plain.call('PING')}")
        expect_line(node, start, "does not speak TLS")


def check_server_names(node, port, own):
    """The port determines the service, regardless of SNI or a member's certificate."""
    for name in (node.name, "other.example"):
        assert Caller(own, server_name=name).is_served(port)
        assert not Caller(own, server_name=name).is_served(node.peer)
        assert not Caller(None, server_name=name).is_served(port)


def presenting(certificate, *chain):
    certificate.cert.write_text("".join(each.cert.read_text() for each in (certificate, *chain)))
    return Caller(certificate)


def check_partial_chain():
    """The CA file has no root. Trust then begins at the highest CA in the file."""
    with Cluster(2) as cluster:
        node, (port,) = cluster.nodes[0], free_ports(1)
        root = Authority(pathlib.Path(cluster.folder), "root")
        own, sibling = (Authority(root.folder, name, above=root) for name in ("own", "sibling"))
        own_text, trusted = own.cert.read_text(), Certificate(root.folder / "trusted")

        def trust(*texts):
            trusted.cert.write_text("".join(texts))
            read_files_again(node)

        trusted.cert.write_text(own_text)
        node.flags += ["--redis-tls", f"127.0.0.1:{port}"]
        for each in cluster.nodes:
            each.flags += shown(own.issue(each.name, f"DNS:{each.name}"), trusted, "on")
            each.start()
        cluster.wait_for_leader()
        write(node, "needs", "both nodes")
        app = presenting(own.issue("app", purpose="clientAuth"), own, root)
        assert app.is_served(port)
        start = len(node.output())
        assert not app.is_served(node.peer)
        expect_line(node, start, "is for clients")
        expect_refusal(node, port, presenting(sibling.issue("other"), sibling, root), "self-signed")
        (root.folder / "copy").mkdir()
        namesake = Authority(root.folder / "copy", "own", above=root)
        assert not Caller(namesake.issue("forged")).is_served(port)

        stolen = own.issue("stolen")
        trust(own_text, own.revoke(stolen), root.revoke(sibling))
        expect_refusal(node, port, Caller(stolen), "certificate revoked")
        assert app.is_served(port)
        lower = Authority(root.folder, "lower", above=own)
        trust(own_text, lower.cert.read_text(), own.revoke(lower))
        assert not Caller(lower.issue("below")).is_served(port)
        revoked = root.revoke(own)
        for root_text in ("", root.cert.read_text()):
            trust(root_text, own_text, revoked)
            assert not app.is_served(port), "its authority is revoked"
        expired = Authority(root.folder, "expired", above=root, days=-1)
        trust(expired.cert.read_text())
        assert not Caller(expired.issue("late")).is_served(port)
        trust(own_text)
        assert app.is_served(port)


def main():
    with Cluster(1) as cluster:
        node, (port,) = cluster.nodes[0], free_ports(1)
        authority = Authority(pathlib.Path(cluster.folder), "authority")
        own = authority.issue(node.name, f"DNS:{node.name}")
        node.flags += ["--redis-tls", f"127.0.0.1:{port}", *shown(own, authority, "on")]
        node.start()
        cluster.wait_for_leader()
        check_certificates(node, port, authority)
        check_versions(node, port, own)
        check_server_names(node, port, own)
        check_revoked(node, port, authority)
        check_chain(node, port, authority)
    check_partial_chain()
    print("ok")


if __name__ == "__main__":
    main()
