"""A removed member's certificate cannot join again until an operator allows it. A certificate that
members share stays valid, and so do users and certificates after `ostraka recover`."""

import hashlib
import pathlib
import ssl

from certificates import Authority
from harness import Cluster, wait_until
from peer_tls_test import ask_to_join, assert_gives_up, shown
from program import FAILED, order, run, tool


def fingerprint(certificate):
    text = certificate.cert.read_text()
    pem = text[text.index(ssl.PEM_HEADER):text.index(ssl.PEM_FOOTER)] + ssl.PEM_FOOTER
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(pem)).hexdigest()


def join(node, first, certificate, authority):
    """Waits until the node has stored the record of its own certificate."""
    ask_to_join(node, first, certificate, authority)
    node.wait_until_ready()
    entry = node.name.encode() + bytes([64]) + fingerprint(certificate).encode()
    stored = node.folder / "access"
    wait_until(lambda: stored.exists() and entry in stored.read_bytes(), "it is recorded")


def remove(node, first):
    first.admin("member/remove", {"name": node.name})
    node.kill()


def main():
    with Cluster(1) as cluster:
        authority = Authority(pathlib.Path(cluster.folder), "authority")
        shared = authority.issue("shared", "IP:127.0.0.1")
        own = authority.issue("own", "IP:127.0.0.1")
        first = cluster.nodes[0]
        first.flags = ["--peer", f"127.0.0.1:{first.peer}", *shown(shared, authority, "on")]
        first.start()
        second, third = cluster.add_node("n2"), cluster.add_node("n3")

        join(second, first, shared, authority)
        remove(second, first)
        assert first.listed("revocations") == []
        join(second, first, own, authority)
        remove(second, first)
        assert [each["sha256"] for each in first.listed("revocations")] == [fingerprint(own)]

        first.kill()
        first.start()
        first.wait_until_serving()
        ask_to_join(third, first, own, authority)  # another name does not help
        assert_gives_up(third, "revoked when n2 was removed")
        assert tool(first, "revocation", "delete", "n3").returncode == FAILED
        assert fingerprint(own) in order(first, "revocation", "delete", "n2")
        join(third, first, own, authority)
        remove(third, first)
        as_openssl_prints = bytes.fromhex(fingerprint(own)).hex(":").upper()
        assert "n3" in order(first, "revocation", "delete", as_openssl_prints)
        join(third, first, own, authority)

        lost = authority.issue("lost", "IP:127.0.0.1")
        join(second, first, lost, authority)
        remove(second, first)
        order(first, "user", "set", "app", "on", ">pw")
        third.kill()
        assert first.stop() == 0, first.last_line()
        recovered = run("recover", "--data-dir", first.folder, "--yes")
        assert recovered.returncode == 0, recovered
        first.start()
        assert [user["name"] for user in first.listed("users")] == ["app"]
        assert [each["sha256"] for each in first.listed("revocations")] == [fingerprint(lost)]
        join(third, first, own, authority)
    print("ok")


if __name__ == "__main__":
    main()
