"""A node reloads TLS files that change, without a signal, and keeps the old ones while the new ones
are invalid. The tools take their TLS files from the environment."""

import os
import pathlib
import ssl
import tarfile

from certificates import DAY, Authority
from harness import Cluster, free_ports, wait_until
from start_test import expect_refusal, run
from tls_caller import Caller, expect_line, writes

REFUSED, RELOADED = b"the previous files stay in use", b"and were reloaded"


class Secret:
    """Like a Secret in a Pod: each file is a link through `..data`, which an update replaces."""

    def __init__(self, folder):
        self.folder, self.updates = folder, 0
        folder.mkdir()
        for name in ("tls.crt", "tls.key", "ca.crt"):
            (folder / name).symlink_to(f"..data/{name}")
        self.flags = [f"--tls-cert-file={folder}/tls.crt", f"--tls-key-file={folder}/tls.key",
                      f"--tls-ca-cert-file={folder}/ca.crt"]

    def update(self, certificate, *authorities):
        self.updates += 1
        data = self.folder / f"..{self.updates}"
        data.mkdir()
        (data / "tls.crt").write_bytes(certificate.cert.read_bytes())
        (data / "tls.key").write_bytes(certificate.key.read_bytes())
        (data / "ca.crt").write_bytes(b"".join(each.cert.read_bytes() for each in authorities))
        (self.folder / "..next").symlink_to(data.name)
        (self.folder / "..next").replace(self.folder / "..data")


def presents(port, caller, certificate):
    with caller.connect(port) as connection:
        return connection.getpeercert(binary_form=True) == ssl.PEM_cert_to_DER_cert(
            certificate.cert.read_text())


def check_renewal(node, port, secret, authority, caller):
    renewed, other = authority.issue("renewed"), Authority(authority.folder, "other")
    newcomer = Caller(other.issue("newcomer"))
    assert not newcomer.is_served(port)
    with caller.connect(port) as connected:
        secret.update(renewed, authority, other)
        wait_until(lambda: presents(port, caller, renewed), "the node presents the new certificate")
        wait_until(lambda: newcomer.is_served(port), "the node trusts the added CA")
        wait_until(lambda: writes(connected), "an open connection stays open")
    expect_line(node, 0, RELOADED.decode())
    return renewed


def check_invalid_files(node, port, secret, authority, caller, current, clock):
    """`clock` is another node and its Secret. Each of its reloads takes two polls."""
    new = authority.issue("new")
    certificate, key = secret.folder / "tls.crt", secret.folder / "tls.key"
    for change, problem in (
            (lambda: certificate.write_bytes(new.cert.read_bytes()[:200]), "no PEM certificate"),
            (lambda: key.resolve().unlink() or certificate.write_bytes(new.cert.read_bytes()),
             "cannot be read"),
            (lambda: key.write_bytes(current.key.read_bytes()), "is not the key")):
        start = len(node.output())
        change()
        expect_line(node, start, problem)
        assert presents(port, caller, current), problem
    for _ in range(2):
        before = len(clock[0].output())
        clock[1].update(current, authority)
        expect_line(clock[0], before, RELOADED.decode())
    assert node.output().count(b"is not the key") == 1, "the problem is logged once"
    assert node.output().count(RELOADED) == 1 and REFUSED in node.output()
    key.write_bytes(new.key.read_bytes())
    wait_until(lambda: presents(port, caller, new), "the completed pair is used")
    early = authority.issue("early", from_day=5 / DAY)
    secret.update(early, authority)
    wait_until(lambda: presents(port, caller, early), "unchanged files are tried again")


def check_variables(cluster, ports, authority, app):
    files = {"OSTRAKA_CACERT": authority.cert, "OSTRAKA_CERT": app.cert, "OSTRAKA_KEY": app.key}

    def env(**changes):
        endpoint = f"rediss://127.0.0.1:{ports[0]},https://127.0.0.1:{ports[2]}"
        return {"env": {**os.environ, "OSTRAKA_ENDPOINT": endpoint, **files, **changes}}
    wait_until(lambda: run("put", "tool", "made", **env())[0] == 0, "the tool writes over TLS")
    assert run("status", **env())[0] == 0
    assert run("status", **env(OSTRAKA_CERT="", OSTRAKA_KEY=""))[0] != 0
    bundle = f"{cluster.folder}/bundle.tar"
    code, _, errors = run("debug", "bundle", "--output", bundle, **env())
    assert code == 0, errors
    with tarfile.open(bundle) as archive:
        assert "ostraka-debug/nodes/n1/flags.json" in archive.getnames()

    missing = dict.fromkeys(files, f"{cluster.folder}/missing")
    flags = ["--cacert", authority.cert, "--cert", app.cert, "--key", app.key]
    assert run("status", *flags, **env(**missing))[0] == 0, "flags override the variables"
    expect_refusal(["status"], 2, "OSTRAKA_CERT", "cannot be read", **env(**missing))
    expect_refusal(["status"], 2, "OSTRAKA_CERT and OSTRAKA_KEY", **env(OSTRAKA_KEY=""))
    http = cluster.nodes[0].http
    for plaintext in (f"127.0.0.1:{http}", f"http://127.0.0.1:{http}", f"http://0.0.0.0:{http}"):
        assert run("status", "--endpoint", plaintext, **env())[0] == 0, plaintext
    # This address leads to the same node, but does not look like loopback.
    expect_refusal(["status", "--endpoint", f"0.0.0.0:{http}"], 2, "without TLS", **env())


def main():
    with Cluster(1) as cluster, Cluster(1) as second:
        folder, ports = pathlib.Path(cluster.folder), free_ports(3)
        authority = Authority(folder, "authority")
        secrets = [Secret(folder / "secret"), Secret(folder / "second")]
        nodes = [cluster.nodes[0], second.nodes[0]]
        nodes[0].flags += ["--http-tls", f"127.0.0.1:{ports[2]}"]
        for node, secret, port in zip(nodes, secrets, ports):
            secret.update(authority.issue("first"), authority)
            node.flags += ["--redis-tls", f"127.0.0.1:{port}", *secret.flags]
            node.start()
        app = authority.issue("app", purpose="clientAuth")
        check_variables(cluster, ports, authority, app)
        arguments = (nodes[0], ports[0], secrets[0], authority, Caller(app))
        check_invalid_files(*arguments, check_renewal(*arguments), (nodes[1], secrets[1]))
    print("ok")


if __name__ == "__main__":
    main()
