"""The server under a service manager: sd_notify reports ready, watchdog, reloading and stopping;
SIGHUP reloads the secret files; and no harmless signal stops the server."""

import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys

from harness import HANG_SECONDS, Cluster, Redis, RedisError, wait_until


class Manager:
    """The NOTIFY_SOCKET socket and the messages that it received."""

    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)
        self.socket.settimeout(HANG_SECONDS)

    def wait_for(self, wanted):
        """Returns the first message with this assignment, skipping keep-alive messages."""
        while True:
            lines = self.socket.recv(4096).decode().split("\n")
            if wanted in lines:
                return lines
            is_extension = lines[0].startswith("EXTEND_TIMEOUT_USEC=")
            assert lines == ["WATCHDOG=1"] or (is_extension and wanted == "READY=1"), \
                f"{lines} instead of {wanted}"


def accepts(node, password):
    try:
        Redis(node.redis, password=password).close()
        return True
    except RedisError:
        return False


def ask_admin(node, method, path, password):
    """The status of the answer, and its challenge."""
    headers = {} if password is None else {"Authorization": f"Bearer {password}"}
    web = http.client.HTTPConnection(node.host, node.http, timeout=HANG_SECONDS)
    with contextlib.closing(web):
        web.request(method, path, headers=headers)
        answer = web.getresponse()
        return answer.status, answer.getheader("WWW-Authenticate")


def check_admin(node, right, wrong):
    for route in (("GET", "/admin/members"), ("POST", "/admin/member/remove"),
                  ("GET", "/admin/keyspaces"), ("POST", "/admin/keyspace/drop")):
        for password in (None, wrong):
            got = ask_admin(node, *route, password)
            assert got == (401, 'Bearer realm="ostraka"'), (route, password, got)
    got = ask_admin(node, "GET", "/admin/members", right)
    assert got == (200, None), got
    for path in ("/health", "/ready", "/can-stop", "/metrics", "/status"):
        wait_until(lambda: ask_admin(node, "GET", path, None)[0] == 200, f"{path} is open")


def check_password_file(node, password):
    """The tools read the password from a file, for both HTTP and the Redis protocol."""
    right, wrong = node.folder.with_name("right"), node.folder.with_name("wrong")
    right.write_text(f"{password}\n")
    wrong.write_text("wrong\n")
    for words, port in ((["member", "list"], node.http), (["put", "k", "v"], node.redis)):
        for file, passes in ((right, True), (wrong, False)):
            done = subprocess.run(
                [node.program, *words, "--endpoint", f"{node.host}:{port}",
                 "--password-file", file], capture_output=True, text=True, timeout=HANG_SECONDS,
                check=False)
            assert (done.returncode == 0) == passes, done
            assert passes or "password" in done.stderr, done


def check_life(cluster, address):
    node = cluster.nodes[0]
    password = node.folder.parent / "password"
    password.write_text("first\n")
    manager = Manager(address)
    name = address if isinstance(address, str) else "@" + address[1:].decode()
    node.prefix = ["env", f"NOTIFY_SOCKET={name}", "WATCHDOG_USEC=100000"]
    node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--requirepass-file", str(password)]
    node.start(wait=False)
    manager.wait_for("READY=1")
    assert accepts(node, "first"), "ready, and serves"
    cluster.wait_for_leader()
    check_admin(node, right="first", wrong="second")
    manager.wait_for("WATCHDOG=1")

    password.write_text("second\n")
    node.process.send_signal(signal.SIGHUP)
    reloading = manager.wait_for("RELOADING=1")
    assert any(line.startswith("MONOTONIC_USEC=") for line in reloading), reloading
    manager.wait_for("READY=1")
    assert accepts(node, "second") and not accepts(node, "first")
    check_admin(node, right="second", wrong="first")

    password.write_text("")
    node.process.send_signal(signal.SIGHUP)
    manager.wait_for("RELOADING=1")
    manager.wait_for("READY=1")
    wait_until(lambda: b"are unchanged" in node.output(), "the empty file is named")
    assert accepts(node, "second"), "a wrong file changes nothing"

    for number in (signal.SIGUSR1, signal.SIGUSR2):
        node.process.send_signal(number)
    manager.wait_for("WATCHDOG=1")
    assert accepts(node, "second")
    node.process.terminate()
    manager.wait_for("STOPPING=1")
    assert node.process.wait(HANG_SECONDS) == 0, node.last_line()


def check_long_start():
    """A node that waits for its cluster keeps extending the start timeout."""
    with Cluster(2) as cluster:
        node, absent = cluster.nodes
        address = os.path.join(cluster.folder, "notify")
        manager = Manager(address)
        node.prefix = ["env", f"NOTIFY_SOCKET={address}"]
        node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join", f"127.0.0.1:{absent.peer}"]
        node.start(wait=False)
        for _ in range(2):
            name, _, microseconds = manager.wait_for("STATUS=starting")[0].partition("=")
            assert name == "EXTEND_TIMEOUT_USEC" and int(microseconds) > 90e6
        absent.flags = ["--peer", f"127.0.0.1:{absent.peer}"]
        absent.start()
        manager.wait_for("READY=1")
        node.process.terminate()
        manager.wait_for("STOPPING=1")


def check_environment(cluster):
    """The password comes from the environment, which the process list does not show."""
    node = cluster.nodes[0]
    node.prefix = ["env", "OSTRAKA_REQUIREPASS=hidden"]
    node.flags = ["--peer", f"127.0.0.1:{node.peer}"]
    node.start()
    assert accepts(node, "hidden") and not accepts(node, "wrong")
    cluster.wait_for_leader()
    check_password_file(node, "hidden")
    assert node.stop() == 0
    # The server must ignore the tools' variable, or it would lock its clients out.
    node.prefix = ["env", "OSTRAKA_PASSWORD=of-another-cluster"]
    node.start()
    with node.client() as client:
        assert client.insist("SET", "open", "yes") == "OK"
    assert node.stop() == 0


def main():
    with Cluster(1) as cluster:
        check_life(cluster, os.path.join(cluster.folder, "notify"))
        check_life(cluster, b"\0ostraka-test-%d" % os.getpid())
        check_environment(cluster)
    check_long_start()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
