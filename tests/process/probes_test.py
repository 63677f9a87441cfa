"""What a node answers without a password, without TLS and without a quorum."""

import base64
import http.client
import json
import pathlib
import time

from certificates import Authority
from harness import HANG_SECONDS, Cluster, RedisError, free_ports, wait_until
from program import FAILED, USAGE, begin, end, run
from tls_test import shown


def request(node, method, path, body=None, **headers):
    connection = http.client.HTTPConnection("127.0.0.1", node.http, timeout=HANG_SECONDS)
    connection.request(method, path, body, {"Authorization": "Bearer secret", **headers})
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    return answer, text


def check_probes_need_no_password(node):
    wait_until(lambda: node.get("/ready")[0] == 200, "the node is ready")
    assert node.get("/health")[0] == 200
    assert node.get("/admin/nodes")[0] == 401


def check_console_loads_only_from_its_node(node):
    policy = request(node, "GET", "/")[0].getheader("Content-Security-Policy")
    assert "default-src 'none'" in policy and "http" not in policy and "*" not in policy, policy


def check_console_commands_need_tls(node):
    answer, text = request(node, "POST", "/console/command", "GET k\r\n")
    assert answer.status >= 400 and "--http-tls" in text, text


def check_console_requests_are_limited(node):
    too_long = {"Content-Length": str((1 << 20) + 1)}
    assert request(node, "POST", "/console/command", **too_long)[0].status == 413


def check_console_backups(node, folder, keys):
    """The backup connects with TLS, logs in as the console's user and is encrypted."""
    def ended():
        report = json.loads(request(node, "GET", "/admin/backups")[1])
        return report["state"] != "running" and report

    ann = {"Authorization": "Basic " + base64.b64encode(b"ann:hers").decode()}
    for login, state in (({}, "done"), (ann, "failed")):
        answer, text = request(node, "POST", "/admin/backup/create", "{}", **login)
        assert answer.status == 200, text
        report = wait_until(ended, "the backup ends")
        assert report["state"] == state, report
    end(begin("backup", "verify", folder, *keys), 0, "intact")
    without_key = run("backup", "verify", folder)
    assert without_key.returncode in (FAILED, USAGE) and "encrypt" in without_key.stderr


def check_reads_without_a_quorum(cluster):
    """With a lease, the leader would still answer the first read."""
    leader = cluster.wait_for_leader()
    with leader.client() as default, leader.client() as bounded:
        default.insist("SET", "k", "v")
        assert bounded.pipeline([("READONLY",), ("GET", "k")])[1] == b"v"
        next(node for node in cluster.nodes if node is not leader).kill()
        began = time.monotonic()
        assert isinstance(default.pipeline([("GET", "k")])[0], RedisError)
        wait_until(lambda: time.monotonic() > began + 0.5, "the staleness bound has passed")
        assert isinstance(bounded.pipeline([("GET", "k")])[0], RedisError)
    assert leader.get("/health")[0] == 200


def main():
    with Cluster(1) as cluster:
        node, authority = cluster.nodes[0], Authority(pathlib.Path(cluster.folder), "ca")
        node.redis = None
        node.flags += ["--requirepass", "secret", "--redis-tls",
                       f"127.0.0.1:{free_ports(1)[0]}", *shown(authority.issue("n1"), authority)]
        backups, users = f"{cluster.folder}/backups", pathlib.Path(cluster.folder, "users")
        users.touch(mode=0o600)
        users.write_text("user ann on >hers ~* +@all -ostraka.backup role=admin\n")
        keys = ["--encryption-key-file", f"{cluster.folder}/master.key"]
        end(begin("key", "generate", *keys))
        node.flags += ["--backup-dir", backups, "--aclfile", str(users), *keys]
        node.start(wait=False)
        check_probes_need_no_password(node)
        check_console_loads_only_from_its_node(node)
        check_console_commands_need_tls(node)
        check_console_requests_are_limited(node)
        check_console_backups(node, backups, keys)
    with Cluster(2, flags=["--lease-reads", "off"]) as cluster:
        cluster.start_all()
        check_reads_without_a_quorum(cluster)
    print("ok")


if __name__ == "__main__":
    main()
