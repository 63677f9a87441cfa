"""Unusual clients on the Redis port: cross-protocol requests from web pages, very long pipelines,
half-closed connections, stalled requests, unread replies, and the largest value."""

import socket
import sys

from harness import HANG_SECONDS, Cluster, Redis, wait_until

MEGA = 1 << 20
LIMIT_MB = 256


def exchange(port, sent, host="127.0.0.1"):
    """Sends, half-closes the connection, and returns all replies."""
    with socket.create_connection((host, port), HANG_SECONDS) as client:
        client.sendall(sent)
        client.shutdown(socket.SHUT_WR)
        received = b""
        while piece := client.recv(65536):
            received += piece
        return received


def check_half_close(node):
    assert exchange(node.redis, b"SET a 1\r\nGET a\r\n") == b"+OK\r\n$1\r\n1\r\n"
    assert exchange(node.redis, Redis.encode("KEYS", "*")) == b"*1\r\n$1\r\na\r\n"
    status = exchange(node.http, b"GET /status HTTP/1.1\r\nHost: x\r\n\r\n")
    assert status.startswith(b"HTTP/1.1 200 ") and b'"nodes"' in status, status


def check_web_page(node):
    for request in (b"POST / HTTP/1.1\r\nHost: x\r\n\r\nSET evil 1\r\n",
                    b"PUT / HTTP/1.1\r\nHost: x\r\n\r\nSET evil 1\r\n"):
        try:
            assert b"OK" not in exchange(node.redis, request)
        except OSError:
            pass  # disconnected, as expected
    with node.client() as client:
        assert client.call("GET", "evil") is None
    body = b'{"name":"n9"}'
    head = b"POST /admin/member/remove HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
    page = head + b"Origin: http://example.com\r\nContent-Length: %d\r\n\r\n" % len(body) + body
    assert exchange(node.http, page).startswith(b"HTTP/1.1 403 ")
    chunked = (head + b"Transfer-Encoding: chunked\r\n\r\n5\r\n" + body[:5] + b"\r\n%x\r\n" %
               (len(body) - 5) + body[5:] + b"\r\n0\r\n\r\n")
    answer = exchange(node.http, chunked)
    assert answer.startswith(b"HTTP/1.1 404 ") and b"n9" in answer, answer


def check_long_pipeline(node):
    """300,000 commands are written before the first reply is read."""
    count = 300_000
    with node.client() as client:
        client.call("SET", "big", "x" * 100)
        client.socket.sendall(Redis.encode("GET", "big") * count)
        reply = b"$100\r\n" + b"x" * 100 + b"\r\n"
        received = client.stream.read(len(reply) * count)
        assert received == reply * count


def metric(node, name):
    page = node.get("/metrics")[1]
    return next(float(line.split()[-1]) for line in page.splitlines()
                if line.startswith(name + " "))


def check_half_done(node):
    """Clients that announce 60 MB and stall at 59 share one memory limit; others are still served.
    """
    with node.client() as good:
        stalled = []
        for _ in range(12):
            client = socket.create_connection(("127.0.0.1", node.redis), HANG_SECONDS)
            client.setblocking(False)
            stalled.append(client)
        head = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % (60 * MEGA)
        data = memoryview(head + b"x" * (59 * MEGA))
        sent = dict.fromkeys(stalled, 0)  # bytes sent by each unfinished client

        def push():
            for client in list(sent):
                try:
                    sent[client] += client.send(data[sent[client]:][:MEGA])
                except BlockingIOError:
                    continue
                except ConnectionError:
                    sent[client] = len(data)  # disconnected
                if sent[client] == len(data):
                    del sent[client]
            assert good.call("PING") == "PONG"
            used = metric(node, "ostraka_client_memory_bytes")
            assert used <= LIMIT_MB * MEGA, used
            return not sent
        wait_until(push, "each client has sent its part, or was cut to make room")
        assert metric(node, "ostraka_client_memory_limit_bytes") == LIMIT_MB * MEGA
        assert metric(node, "ostraka_client_memory_cut_total") > 0
        for client in stalled:
            client.close()
        wait_until(lambda: metric(node, "ostraka_client_memory_bytes") == 0, "all given back")


def set_large(client, key, value):
    """A busy disk may take longer than the command's five seconds."""
    reply = client.pipeline([("SET", key, value)])[0]
    assert reply == "OK" or reply.unknown, reply
    wait_until(lambda: client.insist("STRLEN", key) == len(value), f"{key} is set")


def check_unread_replies(node):
    """Clients that never read their 60 MB replies."""
    with node.client() as good:
        set_large(good, "large", b"x" * (60 * MEGA))
        before = metric(node, "ostraka_client_memory_cut_total")
        deaf = [socket.create_connection(("127.0.0.1", node.redis), HANG_SECONDS)
                for _ in range(12)]
        for client in deaf:
            client.sendall(Redis.encode("GET", "large"))
        # Waits until all are answered: a later reply could evict a legitimate reader that is merely
        # slow.
        cuts = len(deaf) - LIMIT_MB // 55  # the kernel buffers a few MB of each reply
        wait_until(lambda: metric(node, "ostraka_client_memory_cut_total") >= before + cuts,
                   "cuts")
        assert metric(node, "ostraka_client_memory_bytes") <= LIMIT_MB * MEGA
        assert len(good.call("GET", "large")) == 60 * MEGA, "who reads gets its answer"
        good.call("DEL", "large")
        for client in deaf:
            client.close()


def check_largest(node):
    with node.client() as client:
        value = b"v" * (64 * MEGA)
        set_large(client, "exact", value)
        assert client.call("GET", "exact") == value
        assert client.call("DEL", "exact") == 1


def check_keyspace(node):
    with node.client() as client:
        client.call("FLUSHALL")
        client.call("SET", "a", "1")
        client.call("SET", "b", "1", "PX", "100000")
        info = client.call("INFO", "keyspace").decode()
        assert "db0:keys=2,expires=1,avg_ttl=" in info, info


def check_addresses(cluster):
    node = cluster.nodes[0]
    node.host = "localhost"
    node.start()
    hosts = ["127.0.0.1"]
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
        hosts.append("::1")
    except OSError:
        print("  no IPv6 on this machine")
    for host in hosts:
        assert exchange(node.redis, b"PING\r\n", host) == b"+PONG\r\n"
    assert node.stop() == 0


def main():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--client-memory-mb", str(LIMIT_MB)]
        node.start()
        cluster.wait_for_leader()
        for check in (check_half_close, check_web_page, check_long_pipeline, check_half_done,
                      check_unread_replies, check_largest, check_keyspace):
            check(node)
            print(f"  {check.__name__}", flush=True)
        assert node.stop() == 0
        check_addresses(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
