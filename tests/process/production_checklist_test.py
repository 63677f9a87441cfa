"""Follows the sections Security and Backups of docs/guides/production-checklist.md. The cluster is
then closed to a Redis application's certificate, and its backups work."""

import contextlib
import http.client
import json

from certificates_guide_test import Guide
from etcd_backup_test import refusal
from etcd_client import EtcdError, Gateway
from harness import HANG_SECONDS, NOT_EXECUTED, Cluster, Redis, free_ports, wait_until
from program import begin, end, run


def credentials(guide):
    return ["--cacert", guide.folder / "trusted.crt", "--cert", guide.folder / "app.crt",
            "--key", guide.folder / "app.key", "--password-file", guide.folder / "password"]


def as_application(guide, node, *commands):
    """Returns the replies as text. The connection shows the application's certificate."""
    def replies():
        with Redis(node.redis) as client:
            client.stream.close()
            client.socket = guide.client("app").wrap_socket(client.socket,
                                                            server_hostname=node.host)
            client.stream = client.socket.makefile("rb")
            got = [str(reply) for reply in client.pipeline(commands)]
        return not any(reply.startswith((*NOT_EXECUTED, "UNKNOWN")) for reply in got) and got
    return wait_until(replies, f"{node.name} executes {commands}")


def admin_status(node, tls):
    """None if the node refuses the connection."""
    connection = (http.client.HTTPSConnection(node.host, node.http, timeout=HANG_SECONDS,
                                              context=tls) if tls else
                  http.client.HTTPConnection(node.host, node.http, timeout=HANG_SECONDS))
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
        connection.request("GET", "/admin/members")
        return connection.getresponse().status
    return None


def insist(gateway, path, **fields):
    """Repeats the call while the keyspace has no leader. An earlier try may have succeeded."""
    def is_done():
        try:
            gateway.call(path, **fields)
        except EtcdError as error:
            print(f"  {path}: {error}", flush=True)
            return "already exists" in error.text
        return True
    wait_until(is_done, path)


def set_up(guide, backups):
    guide.run("ca", "nodes", "client")
    for name in ("root", "worker"):
        end(begin("cert", "client", name, "--dir", guide.ca))
    for node in guide.nodes:
        node.etcd = free_ports(1)[0]
        guide.start(node, "--etcd", f"{node.host}:{node.etcd}", "--etcd-client-names",
                    "root,worker", "--backup-dir", backups, "--backup-every", "1s",
                    "--backup-continuous", "1h")
    first = guide.nodes[0]
    rules = ("on", ">shop-secret", "~*", "+@all", "-@admin", "-@scripting")
    at = ("--endpoint", f"https://{first.host}:{first.http}", *credentials(guide))
    wait_until(lambda: run("user", "set", "shop", *at, "--", *rules).returncode == 0,
               "the application has a user")
    with Gateway(first.etcd, tls=guide.client("ca1/root")) as root:
        wait_until(root.serves, "the etcd keyspace serves")
        insist(root, "kv/put", key=b"secret", value=b"kept")
        insist(root, "auth/user/add", name="root", options={"no_password": True})
        insist(root, "auth/role/add", name="root")
        insist(root, "auth/user/grant", user="root", role="root")
        insist(root, "auth/enable")


def check_closed(guide):
    login = ("AUTH", "shop", "shop-secret")
    guide.expect_rejected(guide.client())
    for node in guide.nodes:
        assert [admin_status(node, tls) for tls in (None, guide.client(), guide.client("app"))] == [
            None, None, 401]
        assert as_application(guide, node, ("GET", "k"))[0].startswith("NOAUTH")
        wait_until(lambda: as_application(guide, node, login, ("SET", "k", "v")) == ["OK", "OK"],
                   f"{node.name} serves the application")
        _, *denied = as_application(guide, node, login, ("EVAL", "return 1", 0),
                                    ("ACL", "SETUSER", "shop", "+@all"),
                                    ("OSTRAKA.BACKUP", "USERS"))
        assert all(reply.startswith("NOPERM") for reply in denied), denied
        for tls in (None, guide.client()):
            with Gateway(node.etcd, tls=tls) as gateway:
                assert not gateway.serves()
        with Gateway(node.etcd, tls=guide.client("app")) as gateway:
            assert "--etcd-client-names" in refusal(gateway.put, b"secret", b"changed")


def check_backups(guide, backups):
    """A scheduled backup from after the setup, and a backup by the tool."""
    def latest():
        done = run("backup", "list", backups, "--json")
        return len(json.loads(done.stdout)["points"]) if done.returncode == 0 else 0
    before = wait_until(latest, "a restore point is listed")
    wait_until(lambda: latest() >= before + 2, "the schedule adds restore points")
    first = guide.nodes[0]
    own = guide.folder / "by-the-tool"
    end(begin("backup", "create", own, "--endpoint", f"rediss://{first.host}:{first.redis}",
              *credentials(guide)))
    for node in guide.nodes:
        node.kill()
    for folder in (backups, own):
        end(begin("backup", "verify", folder), 0, "is intact")


def main():
    with Cluster(3) as cluster:
        guide, backups = Guide(cluster), f"{cluster.folder}/backups"
        set_up(guide, backups)
        check_closed(guide)
        check_backups(guide, backups)
    print("ok")


if __name__ == "__main__":
    main()
