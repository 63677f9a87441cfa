"""Follows docs/guides/certificates.md: runs its shell blocks, starts three nodes from its
configuration file, renews a certificate and rotates the CA. Only addresses and the configuration
directory are replaced."""

import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import subprocess

from harness import Cluster, binary, die_with_parent, wait_until

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "guides" / "certificates.md"
SECONDS = 60


def read_steps():
    text = GUIDE.read_text()
    steps = re.findall(r"^<!-- step: (\S+) -->\n```\w+\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    assert 2 * len(dict(steps)) == text.count("```"), "each code block needs a unique step comment"
    return dict(steps)


class Guide:
    def __init__(self, cluster):
        self.nodes = cluster.nodes
        self.folder = pathlib.Path(cluster.folder) / "ca"
        self.folder.mkdir()
        self.steps = read_steps()
        self.ca = self.folder / "ca1"  # the CA of the newest certificates
        self.unused = set(self.steps)
        programs = self.folder / "bin"
        programs.mkdir()
        (programs / "ostraka").symlink_to(os.path.abspath(binary()))
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith("OSTRAKA_")}
        self.environment["PATH"] = f"{programs}{os.pathsep}{os.environ['PATH']}"

    def on_loopback(self, step, node):
        """The step's text, with `node` in the place of the guide's first node."""
        self.unused.discard(step)
        text = self.steps[step]
        for number, member in enumerate(self.nodes, 1):
            text = text.replace(f"10.0.0.{number}:7379", f"127.0.0.1:{member.peer}")
        text = text.replace("10.0.0.1:6380", f"127.0.0.1:{node.redis}")
        text = text.replace("10.0.0.1:8380", f"127.0.0.1:{node.http}")
        text = text.replace("-h 10.0.0.1 -p 6380", f"-h 127.0.0.1 -p {node.redis}")
        addresses = re.sub(r"ostraka cert .*", "", text)  # that command connects to nothing
        assert "10.0.0." not in addresses, f"{step} would leave loopback: {text}"
        return text

    def shell(self, step, node):
        return subprocess.run(["sh", "-ec", self.on_loopback(step, node)], cwd=self.folder,
                              env=self.environment, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=SECONDS, check=False, preexec_fn=die_with_parent)

    def run(self, *steps):
        for step in steps:
            done = self.shell(step, self.nodes[0])
            assert done.returncode == 0, (step, done.stdout, done.stderr)

    def expect_greeting(self, step, node):
        """Retries, because an election can interrupt any command on a loaded machine."""
        attempts = []

        def greets():
            attempts.append(self.shell(step, node))
            return attempts[-1].returncode == 0 and attempts[-1].stdout.endswith("hello\n")
        try:
            wait_until(greets, f"'{step}' succeeds at {node.name}")
        except AssertionError:
            print(attempts[-1:])
            raise

    def expect_service(self):
        for node in self.nodes:
            self.expect_greeting("connect", node)

    def install(self, node):
        etc = node.folder.with_suffix(".etc")
        etc.mkdir(exist_ok=True)
        for source, target in ((self.ca / f"{node.name}.crt", "node.crt"),
                               (self.ca / f"{node.name}.key", "node.key"),
                               ("trusted.crt", "trusted.crt"), ("password", "password")):
            # A rename, because the node may still be handling the previous SIGHUP.
            shutil.copy(self.folder / source, etc / "incoming")
            (etc / "incoming").replace(etc / target)
        return etc

    def start(self, node, *flags):
        """Unlike Node.start(), adds no flags for plaintext ports."""
        etc = self.install(node)
        text = self.on_loopback("configuration", node).replace("/etc/ostraka", str(etc))
        configuration = etc / "ostraka.toml"
        configuration.write_text(text.replace('name = "n1"', f'name = "{node.name}"'))
        with open(node.log, "ab") as log:
            node.log_start = log.tell()
            node.process = subprocess.Popen(
                [node.program, "server", "--config", configuration, "--data-dir", node.folder,
                 *flags],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)
        node.wait_until_ready()

    def reload(self, nodes):
        for node in nodes:
            self.install(node)
            node.process.send_signal(signal.SIGHUP)

    def client(self, name=None):
        """Keeps the files as they are now, and verifies servers as strictly as Python 3.13."""
        context = ssl.create_default_context(cafile=self.folder / "trusted.crt")
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        if name is not None:
            context.load_cert_chain(self.folder / f"{name}.crt", self.folder / f"{name}.key")
        return context

    def expect_current_certificates(self, client):
        for node in self.nodes:
            issued = ssl.PEM_cert_to_DER_cert((self.ca / f"{node.name}.crt").read_text())
            wait_until(lambda: served_certificate(node, client) == issued,
                       f"{node.name} accepts the client and presents its newest certificate")

    def expect_rejected(self, client):
        for node in self.nodes:
            wait_until(lambda: served_certificate(node, client) is None,
                       f"{node.name} rejects the client")


def served_certificate(node, client):
    """None if the node rejects the client, which TLS 1.3 reveals only at the first read."""
    with socket.create_connection(("127.0.0.1", node.redis), SECONDS) as plain:
        try:
            with client.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
                certificate = connection.getpeercert(binary_form=True)
                connection.sendall(b"PING\r\n")
                return certificate if connection.recv(100).startswith(b"-NOAUTH") else None
        except ssl.SSLCertVerificationError:
            raise  # the client rejected the node
        except (ssl.SSLError, ConnectionError):
            return None


def check_setup(guide):
    guide.run("ca", "nodes", "client")
    for node in guide.nodes:
        guide.start(node)
    guide.expect_service()
    guide.expect_current_certificates(guide.client("app"))
    guide.expect_rejected(guide.client())
    if shutil.which("redis-cli") is None:
        print("redis-cli is not installed: its example is not run")
        guide.unused.discard("redis-cli")
    else:
        guide.expect_greeting("redis-cli", guide.nodes[0])


def check_renewal(guide):
    before = (guide.ca / "n1.crt").read_text()
    guide.run("renew")
    assert (guide.ca / "n1.crt").read_text() != before
    guide.reload(guide.nodes[:1])
    guide.expect_current_certificates(guide.client("app"))


def check_ca_rotation(guide):
    guide.run("trust-both")
    guide.reload(guide.nodes)
    old_client = guide.client("app")
    guide.run("reissue")
    guide.ca = guide.folder / "ca2"
    new_client = guide.client("app")
    for node in guide.nodes:
        wait_until(lambda: served_certificate(node, new_client),
                   f"{node.name} trusts the new CA")
    guide.reload(guide.nodes)
    guide.expect_current_certificates(new_client)
    guide.expect_current_certificates(old_client)

    guide.run("trust-new")
    guide.reload(guide.nodes)
    guide.expect_rejected(old_client)
    # Peer connections survive a reload, so only a restart exercises the new files between nodes.
    guide.nodes[2].kill()
    guide.start(guide.nodes[2])
    guide.expect_service()


def main():
    with Cluster(3) as cluster:
        guide = Guide(cluster)
        check_setup(guide)
        check_renewal(guide)
        check_ca_rotation(guide)
        assert not guide.unused, f"steps that no check runs: {sorted(guide.unused)}"
    print("ok")


if __name__ == "__main__":
    main()
