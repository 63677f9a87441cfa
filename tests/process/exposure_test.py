"""What a client without a secret can reach: the ACL file at start and at reload, TLS on the address
for Redis Cluster, the system's minimum TLS version, and messages about secrets."""

import pathlib
import ssl
import sys

from certificates import Authority
from harness import Cluster, Redis, free_ports
from start_test import expect_refusal
from tls_caller import Caller, expect_line, read_files_again

USAGE = 2
OPEN = "user default on nopass ~* &* +@all\n"
CLOSED = "user default on >secret ~* &* +@all\n"
ONLY_TLS_1_3 = """openssl_conf = top
[top]
ssl_conf = ssl
[ssl]
system_default = policy
[policy]
MinProtocol = TLSv1.3
"""


def anonymous_reply(port):
    with Redis(port) as client:
        return str(client.pipeline([("EXISTS", "k")])[0])


def check_acl_file():
    with Cluster(1) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(cluster.folder)
        users, password = folder / "users.acl", folder / "password"
        users.write_text(OPEN)
        password.write_text("secret \n")
        (port,) = free_ports(1)
        exposed = ["--redis-cluster", f"s=0.0.0.0:{port}", "--aclfile", str(users)]
        expect_refusal(["server", "--data-dir", str(folder / "d"), *exposed,
                        "--requirepass-file", str(password)], USAGE, "nopass", "--insecure")

        users.write_text(CLOSED)
        loopback, node.flags = node.flags, node.flags + exposed
        node.start()
        for text in ("", OPEN):
            users.write_text(text)
            read_files_again(node, "the users are unchanged")
            assert anonymous_reply(port).startswith("NOAUTH")
        node.kill()

        node.flags = [*loopback, "--aclfile", str(users), "--requirepass-file", str(password)]
        node.start()
        expect_line(node, node.log_start, "user default is nopass")
        expect_line(node, node.log_start, "ends with white space")


def answers_ping(port, caller=None):
    try:
        with Redis(port).socket if caller is None else caller.connect(port) as connection:
            connection.sendall(Redis.encode("PING"))
            return connection.recv(100) == b"+PONG\r\n"
    except (ssl.SSLError, ConnectionError):
        return False


def check_tls():
    with Cluster(1) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(cluster.folder)
        authority = Authority(folder, "ca")
        own = authority.issue("n1", "DNS:n1", purpose="serverAuth")
        secure, port, keyspace = free_ports(3)
        node.flags += ["--redis-tls", f"127.0.0.1:{secure}", "--redis-cluster",
                       f"s=127.0.0.1:{port}", "--tls-cert-file", str(own.cert),
                       "--tls-key-file", str(own.key),
                       "--redis-keyspace", f"k=127.0.0.1:{keyspace}"]
        new, old = Caller(None), Caller(None, ssl.TLSVersion.TLSv1_2)
        node.start()
        assert answers_ping(port, new) and answers_ping(port, old) and answers_ping(port)
        assert answers_ping(keyspace, new) and answers_ping(keyspace)
        burst = [Redis(port) for _ in range(300)]  # more than may wait for their first byte
        assert all(client.call("PING") == "PONG" for client in burst)
        node.kill()

        (folder / "openssl.cnf").write_text(ONLY_TLS_1_3)
        node.prefix = ["env", f"OPENSSL_CONF={folder / 'openssl.cnf'}"]
        node.flags += ["--redis-cluster-tls", "on", "--redis-keyspace-tls", "on",
                       "--peer-tls", "on",
                       "--tls-ca-cert-file", str(authority.cert), "--tls-auth-clients", "optional"]
        node.start()
        assert answers_ping(port, new) and not answers_ping(port)
        assert answers_ping(keyspace, new) and not answers_ping(keyspace)
        assert answers_ping(secure, new) and not answers_ping(secure, old)
        expect_line(node, node.log_start, "lacks clientAuth")
        assert not answers_ping(secure, Caller(own))
        expect_line(node, node.log_start, "must include clientAuth")


def main():
    check_acl_file()
    check_tls()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
