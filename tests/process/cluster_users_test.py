"""The cluster's users on real nodes: roles at the HTTP port, `ostraka user`, SIGHUP, a Redis
Cluster address, and the audit log of all three protocols."""

import base64
import contextlib
import hashlib
import http.client
import json
import pathlib
import signal

from etcd_client import EtcdError, Gateway
from harness import Cluster, Redis, free_ports, wait_until
from program import FAILED, USAGE, order, tool

PASSWORDS = {"ada": "admin-secret", "vic": "viewer-secret", "app": "app-secret"}
ADA = ("--user", "ada", "--password", PASSWORDS["ada"])


def request(node, user, method, path, body=None, password=None):
    headers = {}
    if user:
        pair = f"{user}:{password or PASSWORDS[user]}".encode()
        headers["Authorization"] = "Basic " + base64.b64encode(pair).decode()
    with contextlib.closing(http.client.HTTPConnection(node.host, node.http, timeout=60)) as link:
        link.request(method, f"/admin/{path}", body and json.dumps(body), headers)
        answer = link.getresponse()
        assert "Basic" not in answer.getheader("WWW-Authenticate", "")
        return answer.status, json.loads(answer.read())


def insist(node, *words):
    wait_until(lambda: tool(node, *words).returncode == 0, f"{words[:3]} succeeds")


def refusal(client, *words):
    return str(client.pipeline([words])[0])


def check_roles(first, second, folder):
    (folder / "pw").write_text(PASSWORDS["ada"] + "\n")
    with first.client() as client:
        wait_until(lambda: refusal(client, "ACL", "SETUSER", "app", "on", ">app-secret", "~*",
                                   "+@all", "-@admin", "keyspace=shop") == "OK", "users can be set")
        client.call("ACL", "SETUSER", "vic", "on", ">viewer-secret", "role=viewer")
    assert request(first, None, "GET", "whoami") == (200, {"user": "default", "role": "admin"})
    order(first, "user", "set", "ada", "--new-password-file", folder / "pw", "on", "role=admin")
    wait_until(lambda: request(second, None, "GET", "members")[0] == 401, "HTTP needs a login")
    assert request(second, "vic", "GET", "whoami") == (200, {"user": "vic", "role": "viewer"})
    assert request(second, "ada", "GET", "whoami") == (200, {"user": "ada", "role": "admin"})
    assert request(second, "ada", "GET", "members", password="wrong-secret")[0] == 401
    assert request(second, "name-secret", "GET", "members", password="x")[0] == 401
    assert request(second, "app", "GET", "members")[0] == 403
    for path in ("user/set", "user/export", "keyspace/drop", "member/remove", "revocation/delete"):
        assert request(second, "vic", "POST", path, {"name": "vic"})[0] == 403, path
    status, listed = request(second, "vic", "GET", "users")
    assert status == 200 and "#" not in str(listed), listed
    assert [user["role"] for user in listed["users"]] == ["admin", None, "viewer"]


def check_export_and_import(node, folder):
    exported = order(node, "user", "export", *ADA)
    (folder / "users.acl").write_text(exported)
    order(node, "user", "delete", "vic", *ADA)
    assert tool(node, "user", "delete", "vic", *ADA).returncode == FAILED
    (folder / "bad.acl").write_text(exported + "user typo +@nonsense\n")
    refused = tool(node, "user", "import", folder / "bad.acl", *ADA)
    assert refused.returncode == FAILED and "line 4" in refused.stderr, refused
    assert "vic" not in order(node, "user", "list", *ADA)
    order(node, "user", "import", folder / "users.acl", *ADA)
    assert order(node, "user", "export", *ADA) == exported


def check_export_file(node, folder):
    words = ("user", "export", "--output", folder / "export.acl", *ADA)
    assert "wrote 3 users" in order(node, *words)
    assert (folder / "export.acl").stat().st_mode & 0o777 == 0o600
    assert (folder / "export.acl").read_text() == order(node, "user", "export", *ADA)
    assert tool(node, *words).returncode == FAILED


def check_doubtful_imports(node, folder):
    def imported(content, *flags, code=0):
        (folder / "in.acl").write_bytes(content)
        done = tool(node, "user", "import", folder / "in.acl", *flags, *ADA)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    assert "no user" in imported(b"# user default on\n", code=FAILED)
    assert "line 2 is not UTF-8" in imported(b"\r\nuser b >caf\xe9", code=USAGE)
    assert "line 3" in imported(b"# caf\xe9\r\n\ruser b +@nonsense", code=FAILED)
    said = imported(b"# caf\xe9\nuser b +@all -flushal\n")
    assert "imported 1 user " in said and "'-flushal' has no effect" in said, said
    from_redis = b"user default on nopass sanitize-payload ~* &* +@all\n"
    assert "log in as default" in imported(from_redis, code=FAILED)
    assert "user default" not in order(node, "user", "export", *ADA)
    imported(from_redis, "--allow-nopass")
    assert "user default on nopass" in order(node, "user", "export", *ADA)
    initial = "user default on requirepass ~* &* +@all\n"
    imported(initial.encode())
    assert initial in order(node, "user", "export", *ADA)
    (folder / "pw").write_text("padded \n")
    done = tool(node, "user", "set", "b", "--new-password-file", folder / "pw", *ADA)
    assert done.returncode == 0 and "white space" in done.stderr, done


def check_keyspaces(node, shop_port, other_port):
    """At a Redis Cluster address every keyspace is database 0."""
    for name, database in (("shop", 20), ("other", 21)):
        insist(node, "keyspace", "create", name, "--db", database, "--partition", "slots",
               "--shards", 1, "--replicas", 1, *ADA)
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: b"SIGHUP" in node.output(), "the node reloads its files")
    with node.client() as client:
        client.call("AUTH", "app", PASSWORDS["app"])
        client.select(20)
        client.insist("SET", "k", "value-secret")
        assert refusal(client, "SELECT", 21).startswith("NOPERM")
        assert refusal(client, "AUTH", "name-secret", "x").startswith("WRONGPASS")
    with node.client() as client:
        client.call("ACL", "SETUSER", "app", "db=0")
        client.call("FLUSHDB")
        client.call("OSTRAKA.DELRANGE", "[a", "(b")
        assert "Syntax error" in refusal(client, "ACL", "SETUSER", "app", "bare-secret")
    for port, is_allowed in ((shop_port, True), (other_port, False)):
        with Redis(port) as client:
            client.call("AUTH", "app", PASSWORDS["app"])
            assert refusal(client, "SET", "k", "value-secret").startswith("NOPERM") != is_allowed


def use_etcd(port):
    with Gateway(port) as etcd:
        wait_until(etcd.serves, "the etcd keyspace exists")
        for user in ("root", "guest"):
            etcd.call("auth/user/add", name=user, password="etcd-secret")
        etcd.call("auth/user/grant", user="root", role="root")
        etcd.call("auth/enable")
        with contextlib.suppress(EtcdError):
            etcd.log_in("guest", "wrong-secret")
        etcd.log_in("guest", "etcd-secret")
        with contextlib.suppress(EtcdError):
            etcd.put(b"k", b"value-secret")


def check_audit_log(folder):
    expected = [
        ("redis", "action", "default", "acl|setuser", "vic on role=viewer", "ok"),
        ("redis", "action", "default", "flushdb", None, "accepted"),
        ("redis", "action", "default", "ostraka.delrange", None, "accepted"),
        ("redis", "login", "app", None, None, "ok"),
        ("redis", "login", None, None, None, "failed"),
        ("redis", "denial", "app", "select", None, "database"),
        ("http", "login", "ada", "GET /admin/members", None, "failed"),
        ("http", "denial", "vic", "POST /admin/keyspace/drop", None, "role"),
        ("http", "action", "ada", "POST /admin/user/delete", "name=vic", "ok"),
        ("etcd", "action", None, "Auth/UserGrantRole", "root root", "ok"),
        ("etcd", "login", "guest", None, None, "failed"),
        ("etcd", "denial", "guest", "KV/Put", None, "role")]
    text = "".join(path.read_text() for path in folder.glob("audit-*/audit.log"))
    events = [json.loads(line) for line in text.splitlines()]
    found = [tuple(map(event.get, ("protocol", "event", "user", "action", "target", "outcome")))
             for event in events]
    assert not [each for each in expected if each not in found], (expected, found)
    assert all(event["client"].startswith("127.0.0.1:") for event in events), events
    assert "secret" not in text, text
    assert not any(hashlib.sha256(each.encode()).hexdigest() in text for each in PASSWORDS.values())


def main():
    with Cluster(2) as cluster:
        folder = pathlib.Path(cluster.folder)
        first, second = cluster.nodes
        etcd, shop, other = free_ports(3)
        for node in cluster.nodes:
            node.flags = [*node.flags, "--audit-dir", str(folder / f"audit-{node.name}")]
        first.flags += ["--etcd", f"127.0.0.1:{etcd}",
                        "--redis-cluster", f"shop=127.0.0.1:{shop},other=127.0.0.1:{other}"]
        cluster.start_all()
        cluster.wait_for_leader()
        check_roles(first, second, folder)
        check_export_and_import(second, folder)
        check_export_file(second, folder)
        check_doubtful_imports(second, folder)
        check_keyspaces(first, shop, other)
        use_etcd(etcd)
        for node in cluster.nodes:
            assert node.stop() == 0, node.last_line()
        check_audit_log(folder)
    print("ok")


if __name__ == "__main__":
    main()
