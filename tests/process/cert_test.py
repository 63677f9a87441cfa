"""`ostraka cert`: strict verifiers, curl and etcdctl accept its certificates, and it never replaces
a file. certificates_guide_test.py uses them with peers, redis-cli and the command-line tools."""

import os
import pathlib
import shutil
import socket
import ssl
import subprocess

from harness import HANG_SECONDS, Cluster, free_ports, skip, wait_until
from program import FAILED, USAGE, run


def cert(folder, *words, code=0):
    done = run("cert", *words, "--dir", folder)
    assert done.returncode == code, (words, done.stdout, done.stderr)
    return done.stdout + done.stderr


def outside(folder, command):
    return subprocess.run(command.split(), cwd=folder, capture_output=True, text=True, check=False,
                          timeout=HANG_SECONDS, env={"PATH": os.environ["PATH"]})


def verifies(folder, words):
    return outside(folder, f"openssl verify -x509_strict -CAfile ca.crt {words}").returncode == 0


def check_contents(folder):
    for words in ("-check_ss_sig ca.crt", "-purpose sslclient app.crt", "-purpose sslclient n1.crt",
                  "-purpose sslserver -verify_hostname n1 n1.crt", "-verify_ip ::1 n1.crt",
                  "-verify_hostname a.db.example n1.crt", "-verify_ip 127.0.0.1 n1.crt"):
        assert verifies(folder, words), words
    for words in ("-purpose sslserver app.crt", "-verify_hostname n2 n1.crt"):
        assert not verifies(folder, words), words
    assert {path.name: path.stat().st_mode & 0o777 for path in folder.iterdir()} == {
        f"{name}.{kind}": mode for name in ("ca", "n1", "app")
        for kind, mode in (("key", 0o600), ("crt", 0o644))}
    cert(folder, "client", "long", "--days", 30000)
    assert len({outside(folder, f"openssl x509 -noout -enddate -in {name}.crt").stdout
                for name in ("ca", "long")}) == 1, "a certificate ends with its CA"


def check_refusals(folder):
    (folder / "half.crt").write_text("kept")
    (folder / "link.key").symlink_to("elsewhere")

    def files():
        return {path.name: path.is_symlink() or path.read_bytes() for path in folder.iterdir()}
    before = files()
    for words in (["ca"], ["node", "n1"], ["client", "n1"], ["client", "half"], ["client", "link"]):
        assert "already exists" in cert(folder, *words, code=FAILED)
    for name in ("ca", "../up", "a b", "", "x" * 65):
        assert "the name" in cert(folder, "client", name, code=USAGE)
    for host in ("10.0.0.1:6379", "10.0.0.256", "URI:x", "a b", "*"):
        assert "the host" in cert(folder, "node", "n2", "--host", host, code=USAGE)
    cert(folder, "client", "b", "--days", 0, code=USAGE)
    assert files() == before

    other = folder.with_name("other")
    assert "ostraka cert ca" in cert(other, "client", "b", code=USAGE)
    cert(other, "ca")
    shutil.copy(folder / "ca.key", other)
    assert "does not match" in cert(other, "client", "b", code=USAGE)
    shutil.copy(folder / "n1.crt", other / "ca.crt")
    assert "not a CA certificate" in cert(other, "client", "b", code=USAGE)


def check_rsa_ca(folder):
    folder.mkdir()
    assert outside(folder, "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own -keyout ca.key "
                           "-out ca.crt -addext keyUsage=critical,keyCertSign").returncode == 0
    cert(folder, "node", "n1")
    assert verifies(folder, "n1.crt")


def check_saved_ca(folder, saved):
    """As editors, Windows shells and pasting leave the CA's files."""
    saved.mkdir()
    for number, (encoding, newline) in enumerate((("utf-16", "\r\n"), ("utf-8", "\r"),
                                                  ("utf-8-sig", "\n\n  "))):
        for name in ("ca.crt", "ca.key"):
            text = (folder / name).read_text()
            (saved / name).write_bytes(text.replace("\n", newline).encode(encoding))
        cert(saved, "client", f"c{number}")
        assert verifies(folder, f"{saved}/c{number}.crt")
    (saved / "ca.crt").write_bytes(ssl.PEM_cert_to_DER_cert((folder / "ca.crt").read_text()))
    assert "ca.crt is not in PEM format" in cert(saved, "client", "der", code=USAGE)


def check_clients(node, folder):
    """Returns the tools that are not installed."""
    https, etcd = free_ports(2)
    node.flags += ["--http-tls", f"127.0.0.1:{https}", "--etcd", f"127.0.0.1:{etcd}",
                   "--etcd-tls", "on", "--tls-cert-file", f"{folder}/n1.crt",
                   "--tls-key-file", f"{folder}/n1.key", "--tls-ca-cert-file", f"{folder}/ca.crt"]
    node.start()
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    context.load_cert_chain(folder / "app.crt", folder / "app.key")
    with socket.create_connection(("127.0.0.1", https), HANG_SECONDS) as plain:
        with context.wrap_socket(plain, server_hostname="n1") as connection:
            connection.sendall(b"GET /health HTTP/1.1\r\nHost: n1\r\n\r\n")
            assert connection.recv(100).startswith(b"HTTP/1.1 200")
    files = "--cacert ca.crt --cert app.crt --key app.key"
    commands = {"curl": f"--fail {files} https://127.0.0.1:{https}/health",
                "etcdctl": f"{files} --endpoints https://127.0.0.1:{etcd} put a b"}
    for name in filter(shutil.which, commands):
        wait_until(lambda line=f"{name} {commands[name]}": outside(folder, line).returncode == 0,
                   f"{name} connects")
    return [name for name in commands if shutil.which(name) is None]


def main():
    if shutil.which("openssl") is None:
        skip("the command openssl is not installed")
    os.umask(0)
    with Cluster(1) as cluster:
        folder = pathlib.Path(cluster.folder) / "certs"
        cert(folder, "ca")
        cert(folder, "node", "n1", "--host", "127.0.0.1", "::1", "--host", "*.db.example,localhost")
        cert(folder, "client", "app")
        check_contents(folder)
        check_refusals(folder)
        check_rsa_ca(folder.with_name("rsa"))
        check_saved_ca(folder, folder.with_name("saved"))
        missing = check_clients(cluster.nodes[0], folder)
    if missing:
        skip(f"the rest passed, but these are not installed: {', '.join(missing)}")
    print("ok")


if __name__ == "__main__":
    main()
