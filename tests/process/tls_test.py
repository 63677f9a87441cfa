"""Typical TLS use: redis-py and redis-cli over rediss://, HTTPS, and certificates that are invalid,
untrusted or replaced while clients are connected."""

import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess

from certificates import Authority, Certificate
from harness import HANG_SECONDS, Cluster, Node, free_ports, wait_until
from redis_py import connect, redis
from start_test import expect_refusal, flags, run


def shown(certificate: Certificate, authority: Authority) -> list[str]:
    return ["--tls-cert-file", str(certificate.cert), "--tls-key-file", str(certificate.key),
            "--tls-ca-cert-file", str(authority.cert)]


def client(port: int, authority: Authority, certificate: Certificate | None = None) -> redis.Redis:
    own = {} if certificate is None else {"ssl_certfile": str(certificate.cert),
                                          "ssl_keyfile": str(certificate.key)}
    return connect(port, ssl=True, ssl_ca_certs=str(authority.cert), socket_timeout=HANG_SECONDS,
                   **own)


def wait_for_line(node: Node, *words: str) -> None:
    def found() -> bool:
        lines = node.output().decode(errors="replace").splitlines()
        return any(all(word in line for word in words) for line in lines)
    wait_until(found, f"{node.name} says {words}")


def check_clients(cluster: Cluster, ports: list[int], authority: Authority,
                  app: Certificate) -> None:
    value = os.urandom(3 << 20)
    with client(ports[0], authority, app) as writer:
        assert writer.set("greeting", "hello") and writer.set("large", value)
        with writer.pipeline(transaction=False) as many:
            for number in range(2000):
                many.incr("count").get("greeting").setex(f"k{number}", 600, number)
            assert many.execute()[-3:-1] == [2000, b"hello"]
    for port in ports:
        with client(port, authority, app) as reader:
            assert reader.get("greeting") == b"hello" and reader.get("large") == value
    with cluster.nodes[1].client() as plain:
        assert plain.call("GET", "greeting") == b"hello", "the plain port stays"
    if shutil.which("redis-cli") is not None:
        told = subprocess.run(
            ["redis-cli", "--tls", "--cacert", str(authority.cert), "--cert", str(app.cert),
             "--key", str(app.key), "-p", str(ports[2]), "GET", "greeting"],
            capture_output=True, text=True, timeout=HANG_SECONDS, check=True)
        assert told.stdout == "hello\n", told


def check_foreigners(node: Node, port: int, authority: Authority, foreign: Authority) -> None:
    stranger = foreign.issue("stranger")
    for certificate, reason in ((None, "presented no certificate"), (stranger, "is not trusted")):
        try:
            client(port, authority, certificate).ping()
        except (redis.ConnectionError, OSError):
            wait_for_line(node, "TLS with 127.0.0.1:", reason)
            continue
        raise AssertionError(f"served although the client {reason}")
    try:
        client(port, foreign, stranger).ping()
    except redis.ConnectionError as refused:
        assert "CERTIFICATE_VERIFY_FAILED" in str(refused), refused
    else:
        raise AssertionError("the client believed a server of another authority")


def check_https(port: int, authority: Authority, app: Certificate) -> None:
    context = ssl.create_default_context(cafile=str(authority.cert))
    context.load_cert_chain(app.cert, app.key)
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=HANG_SECONDS,
                                             context=context)
    connection.request("GET", "/metrics")
    answer = connection.getresponse()
    page = answer.read().decode()
    assert answer.status == 200 and "ostraka_tls_certificate_end_seconds 1" in page, page
    connection.close()


def serial_shown(port: int, authority: Authority, app: Certificate) -> str:
    context = ssl.create_default_context(cafile=str(authority.cert))
    context.load_cert_chain(app.cert, app.key)
    with socket.create_connection(("127.0.0.1", port), HANG_SECONDS) as raw:
        with context.wrap_socket(raw, server_hostname="127.0.0.1") as secure:
            return str(secure.getpeercert()["serialNumber"])


def check_reload(node: Node, port: int, authority: Authority, app: Certificate) -> None:
    """The files are replaced in place. A half-written file changes nothing."""
    connected = client(port, authority, app)
    assert connected.ping() and connected.client_id() > 0
    before = connected.client_id()
    old = serial_shown(port, authority, app)
    own = authority.issue(node.name, "IP:127.0.0.1", days=10)
    node.process.send_signal(signal.SIGHUP)
    wait_for_line(node, "TLS", "expires in 9 days")
    new = wait_until(lambda: (now := serial_shown(port, authority, app)) != old and now,
                     "new connections get the new certificate")
    assert connected.client_id() == before, "the connection was not kept"
    own.cert.write_bytes(own.cert.read_bytes()[:200])
    node.process.send_signal(signal.SIGHUP)
    wait_for_line(node, "SIGHUP: --tls-cert-file", "the certificate is unchanged")
    assert serial_shown(port, authority, app) == new and connected.client_id() == before
    connected.close()


def check_tools(redis_port: int, http_port: int, authority: Authority, app: Certificate) -> None:
    files = ["--tls", "--cacert", str(authority.cert), "--cert", str(app.cert), "--key",
             str(app.key)]
    at = ["--endpoint", f"127.0.0.1:{redis_port}", *files]
    assert run("put", "tool", "made", *at)[:2] == (0, "OK\n")
    assert run("get", "tool", *at)[:2] == (0, "made\n")
    code, out, errors = run("status", "--endpoint", f"127.0.0.1:{http_port}", *files)
    assert code == 0 and "leader: n" in out, errors
    code, out, errors = run("bench", "--redis", f"127.0.0.1:{redis_port}", *files, "--clients", "8",
                            "--duration", "0.3", "--check-writes", "--json")
    report = json.loads(out)
    assert code == 0 and report["checked"] > 0 == report["lost"], errors
    expect_refusal(["get", "tool", "--endpoint", f"127.0.0.1:{redis_port}", "--tls", "--cacert",
                    str(authority.cert)], 1, "certificate")


def check_import(tls_port: int, plain_port: int, authority: Authority, app: Certificate) -> None:
    """From a source with TLS into a cluster without; here the cluster is its own source."""
    source = ["import", f"rediss://127.0.0.1:{tls_port}", "--replace", "--key-by-key"]
    target = ["--endpoint", f"127.0.0.1:{plain_port}"]
    files = ["--source-cacert", str(authority.cert), "--source-cert", str(app.cert),
             "--source-key", str(app.key)]
    code, out, errors = run(*source, *target, *files)
    assert code == 0 and "imported: 2003 keys" in out, (out, errors)
    code, _, errors = run(*source, *target)
    assert code != 0 and "certificate" in errors, errors
    expect_refusal(["import", f"redis://127.0.0.1:{tls_port}", *target, *files], 2, "rediss://")


def check_refusals(folder: pathlib.Path, authority: Authority) -> None:
    good = authority.issue("good")
    other = authority.issue("other")
    own = [*flags(folder / "refused", free_ports(3)), "--redis-tls", "127.0.0.1:0"]
    usage = 2
    expect_refusal(own, usage, "--tls-cert-file", "--tls-key-file")
    expect_refusal([*own, "--tls-cert-file", str(folder / "none"), "--tls-key-file",
                    str(good.key)], usage, "--tls-cert-file", "none", "cannot be read")
    expect_refusal([*own, "--tls-cert-file", str(good.cert), "--tls-key-file", str(other.key)],
                   usage, "--tls-key-file", "is not the key of the certificate", "good.crt")
    expect_refusal([*own, *shown(authority.issue("past", days=-1), authority)], usage,
                   "past.crt", "expired on")


def main() -> None:
    with Cluster(3) as cluster:
        folder = pathlib.Path(cluster.folder)
        authority = Authority(folder, "authority")
        check_refusals(folder, authority)
        ports = free_ports(4)
        for node, port in zip(cluster.nodes, ports):
            own = authority.issue(node.name, "IP:127.0.0.1", "DNS:localhost")
            node.flags += ["--redis-tls", f"127.0.0.1:{port}", *shown(own, authority)]
        cluster.nodes[0].flags += ["--http-tls", f"127.0.0.1:{ports[3]}"]
        cluster.start_all()
        cluster.wait_for_leader()
        app = authority.issue("app", "DNS:app", purpose="clientAuth")
        check_clients(cluster, ports[:3], authority, app)
        check_import(ports[0], cluster.nodes[1].redis, authority, app)
        check_foreigners(cluster.nodes[0], ports[0], authority, Authority(folder, "foreign"))
        check_https(ports[3], authority, app)
        check_tools(ports[0], ports[3], authority, app)
        check_reload(cluster.nodes[0], ports[0], authority, app)
    print("ok")


if __name__ == "__main__":
    main()
