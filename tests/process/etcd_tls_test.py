"""The etcd port with TLS: ALPN selects gRPC or the JSON gateway, clients need a certificate from
the CA, and the certificate's common name is the user. Without that protection the server refuses
to listen beyond loopback."""

import pathlib
import socket
import ssl
import sys

from certificates import Authority
from etcd_backup_test import refusal
from etcd_client import SECONDS, Gateway
from etcd_servers import EtcdCluster
from harness import free_ports
from program import USAGE
from start_test import expect_refusal, flags


def context_for(authority, certificate=None):
    context = ssl.create_default_context(cafile=authority.cert)
    if certificate is not None:
        context.load_cert_chain(certificate.cert, certificate.key)
    return context


def negotiated(port, context, offered):
    context.set_alpn_protocols(offered)
    with socket.create_connection(("127.0.0.1", port), SECONDS) as plain, \
            context.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
        return connection.selected_alpn_protocol()


def check_connections(port, authority, client, stranger):
    assert negotiated(port, context_for(authority, client), ["h2"]) == "h2"
    assert negotiated(port, context_for(authority, client), ["http/1.1"]) == "http/1.1"
    for tls in (None, context_for(authority), context_for(authority, stranger)):
        with Gateway(port, tls=tls) as gateway:
            assert not gateway.serves()
    with Gateway(port, tls=context_for(authority, client)) as gateway:
        assert gateway.serves()


def check_unlisted_certificate(port, authority):
    with Gateway(port, tls=context_for(authority, authority.issue("shop"))) as gateway:
        assert "--etcd-client-names" in refusal(gateway.put, b"k", b"v")


def check_users(cluster, authority, app):
    def etcdctl(certificate):
        return cluster.etcdctl("--cacert", authority.cert, "--cert", certificate.cert, "--key",
                               certificate.key)
    root, app = etcdctl(authority.issue("root")), etcdctl(app)
    (member,) = root.members()
    assert member["clientURLs"] == [f"https://127.0.0.1:{cluster.nodes[0].etcd}"], member
    for command in ("user add root --no-password", "user add app --no-password", "role add own",
                    "role grant-permission own --prefix readwrite app/", "user grant-role app own",
                    "auth enable"):
        root(*command.split())
    assert app("put", "app/k", "v") == "OK\n"
    app.refused("permission denied", "put", "other", "v")
    assert root("get", "--from-key", "").split() == ["app/k", "v"]


def check_exposure_guard(folder, server_tls):
    """Neither the Redis password nor TLS without client certificates protects the port."""
    port, *others = free_ports(4)
    exposed = [*flags(folder / "exposed", others), "--etcd", f"0.0.0.0:{port}"]
    for protection in ([], ["--requirepass", "secret"], server_tls):
        expect_refusal([*exposed, *protection], USAGE, "--etcd", "--insecure")
    for names, problem in (("app,", "empty name"), ("app", "needs client certificates")):
        expect_refusal([*flags(folder / "exposed", others), "--etcd-client-names", names], USAGE,
                       problem)


def main():
    with EtcdCluster(1) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(cluster.folder)
        authority = Authority(folder, "ca")
        own, app = authority.issue("n1"), authority.issue("app")
        server_tls = ["--etcd-tls", "on", "--tls-cert-file", str(own.cert), "--tls-key-file",
                      str(own.key)]
        check_exposure_guard(folder, server_tls)
        node.flags += [*server_tls, "--tls-ca-cert-file", str(authority.cert),
                       "--etcd-client-names", "root, app"]
        cluster.tls = context_for(authority, app)
        cluster.start_all()
        check_connections(node.etcd, authority, app, Authority(folder, "other").issue("stranger"))
        check_unlisted_certificate(node.etcd, authority)
        check_users(cluster, authority, app)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
