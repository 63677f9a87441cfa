"""Two clusters with different CAs are paired over mutual TLS, as a restricted user. Each wrong file
gives a clear error, and is corrected by SIGHUP. The failover lock uses HTTPS and a login."""

import pathlib
import signal
import ssl
import sys

from backups import ask, wait_for_backups
from certificates import Authority
from etcd_servers import EtcdCluster
from harness import Cluster, free_ports, wait_until
from program import FAILED, USAGE, tool
from standbys import standby_order, wait_for_status, wait_until_equal
from start_test import expect_refusal, flags

PASSWORD = "correct-horse"
WRONG_PASSWORD = "wrong-battery"
USERS = f"user default on nopass ~* &* +@all\nuser copy on >{PASSWORD} ~* +ostraka.standby\n"


class Site:
    """A cluster of one node. `files` has the path for each flag that names a file."""

    def __init__(self, cluster, name):
        self.cluster, self.node, folder = cluster, cluster.nodes[0], pathlib.Path(cluster.folder)
        self.authority = Authority(folder, name)
        self.port = free_ports(1)[0]
        self.address = f"127.0.0.1:{self.port}"
        self.files = {flag: folder / flag for flag in (
            "aclfile", "tls-ca-cert-file", "standby-password-file", "standby-ca-cert-file",
            "lock-password-file", "lock-ca-cert-file")}
        own = self.authority.issue("node")
        self.node.flags += ["--redis-tls", self.address, "--tls-cert-file", str(own.cert),
                            "--tls-key-file", str(own.key), "--standby-user", "copy",
                            "--lock-user", "root"]
        self.node.flags += [f"--{flag}={path}" for flag, path in self.files.items()]

    def start(self, other, arbiter_authority):
        trusted = other.authority.cert.read_text()
        for path, text in zip(self.files.values(), (
                USERS, trusted, PASSWORD + "\r\n", trusted, PASSWORD + "\n",
                arbiter_authority.cert.read_text())):
            path.write_text(text)
        self.cluster.start_all()
        wait_for_backups(self.cluster)

    def reload(self, flag, text):
        """Returns the file's previous text."""
        previous, start = self.files[flag].read_bytes().decode(), len(self.node.output())
        self.files[flag].write_text(text)
        self.node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: b"were reloaded" in self.node.output(start), "the files are reloaded")
        return previous

    def refuses(self, words, *said):
        def answered():
            done = tool(self.node, "standby", *words)
            print(" ", done.stderr, end="", flush=True)
            # On a busy machine, the request can time out before the handshake shows the error.
            return "the deadline passed" not in done.stderr and done
        done = wait_until(answered, "the other cluster answers in time")
        assert done.returncode == FAILED and WRONG_PASSWORD not in done.stderr, (words, done)
        assert all(each in done.stderr for each in said), (said, done)


def check_startup(folder):
    own = flags(folder / "refused", free_ports(3))
    (folder / "junk").write_text("one\ntwo\n")
    for flag in ("--standby-ca-cert-file", "--lock-ca-cert-file", "--standby-password-file"):
        expect_refusal([*own, flag, str(folder / "none")], USAGE, flag, "cannot be read")
        expect_refusal([*own, flag, str(folder / "junk")], USAGE, flag, "junk")


def check_link_errors(primary, standby):
    follow = ("follow", "--of", primary.address)
    standby.refuses(("follow", "--of", f"localhost:{primary.port}"), "certificate", "localhost")
    standby.refuses(("follow", "--of", f"127.0.0.1:{primary.node.redis}"), "TLS")
    for site, flag, text, said in (
            (standby, "standby-ca-cert-file", standby.authority.cert.read_text(), "not trusted"),
            (primary, "tls-ca-cert-file", primary.authority.cert.read_text(), "certificate"),
            (standby, "standby-password-file", WRONG_PASSWORD, "login as 'copy'"),
            (primary, "aclfile", USERS.replace("~* +ostraka", "~a* +ostraka"), "all keys")):
        correct = site.reload(flag, text)
        standby.refuses(follow, primary.address, said)
        site.reload(flag, correct)


def check_replication(primary, standby):
    ask(primary.node, 0, ("SET", "copied", "c" * 1_000_000))
    standby_order(standby.cluster, "follow", "--of", primary.address, "--advertise",
                  standby.address)
    ask(primary.node, 0, ("SET", "followed", 1))
    wait_until_equal(primary.cluster, standby.cluster, [0])
    standby_order(standby.cluster, "switchover")
    ask(standby.node, 0, ("SET", "returned", 1))
    wait_until_equal(standby.cluster, primary.cluster, [0])


def start_arbiter(arbiter, authority):
    own = authority.issue("node")
    arbiter.nodes[0].flags += ["--etcd-tls", "on", "--tls-cert-file", str(own.cert),
                               "--tls-key-file", str(own.key)]
    arbiter.tls = ssl.create_default_context(cafile=authority.cert)
    arbiter.start_all()
    with arbiter.gateway() as gateway:
        gateway.call("auth/user/add", name="root", password=PASSWORD)
        gateway.call("auth/role/add", name="root")
        gateway.call("auth/user/grant", user="root", role="root")
        gateway.call("auth/enable")


def set_lock(site, mode, arbiter):
    """A login at the lock has two seconds, and a busy machine may hash the password for longer."""
    def answered():
        done = tool(site.node, "standby", *mode)
        if "the deadline passed" not in done.stderr:
            return done
        with arbiter.gateway() as gateway:
            gateway.log_in("root", PASSWORD)  # or the next try would wait for the abandoned hash
        return None
    return wait_until(answered, "the lock answers in time")


def check_lock(primary, standby, arbiter):
    mode = ("mode", "sync", "--lock", f"https://127.0.0.1:{arbiter.nodes[0].etcd}")
    for flag, text, said in (
            ("lock-ca-cert-file", primary.authority.cert.read_text(), "not trusted"),
            ("lock-password-file", WRONG_PASSWORD, "password")):
        correct = primary.reload(flag, text)
        done = set_lock(primary, mode, arbiter)
        assert done.returncode == FAILED and said in done.stderr, (said, done)
        assert PASSWORD not in done.stderr and WRONG_PASSWORD not in done.stderr, done
        primary.reload(flag, correct)
    done = set_lock(primary, mode, arbiter)
    # The standby logs in too, and repeats a slow login after the command has returned.
    assert done.returncode == 0 or "The change continues" in done.stderr, done
    wait_for_status(primary.cluster, mode="sync")
    wait_for_status(standby.cluster, mode="sync")
    assert ask(primary.node, 0, ("SET", "locked", 1)) == ["OK"]


def main():
    with Cluster(1) as one, Cluster(1) as other, EtcdCluster(1) as arbiter:
        check_startup(pathlib.Path(one.folder))
        first, second = Site(one, "first"), Site(other, "second")
        arbiter_authority = Authority(pathlib.Path(arbiter.folder), "arbiter")
        first.start(second, arbiter_authority)
        second.start(first, arbiter_authority)
        check_link_errors(first, second)
        check_replication(first, second)
        start_arbiter(arbiter, arbiter_authority)
        check_lock(second, first, arbiter)
        for site in (first, second):
            assert not any(word.encode() in site.node.output()
                           for word in (PASSWORD, WRONG_PASSWORD)), "a password was logged"
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
