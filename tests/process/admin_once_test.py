"""An admin change whose reply is lost is sent once, and exits with 4."""

import contextlib
import http.server
import json
import threading

from backups import wait_for_backups
from harness import Cluster, wait_until
from program import order
from start_test import run

UNKNOWN = 4
LOST_REPLIES = (
    b"",
    b"HTTP/1.1 200 OK\r\nContent-",
    b'HTTP/1.1 200 OK\r\nContent-Length: 30\r\n\r\n{"shard":',
    b"HTTP/1.1 502 Bad Gateway\r\n\r\n<html></html>",
    b'HTTP/1.1 503 Service Unavailable\r\n\r\n{"message":"upstream reset"}',
    b'HTTP/1.1 500 Internal Server Error\r\n\r\n{"error":"io_error","text":"sync"}',
)


@contextlib.contextmanager
def proxy(reply, on_post):
    """An endpoint that is healthy, and answers a POST with on_post()'s result or `reply`."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n{}")

        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.wfile.write(on_post(self.path, body) or reply)

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def expect_unknown(*words):
    code, _, errors = run(*words)
    assert code == UNKNOWN and "outcome is unknown" in errors, (words, code, errors)


def check_merge_runs_once(node):
    def merge(path, body):
        node.admin(path.removeprefix("/admin/"), body)
        wait_until(lambda: len(node.listed("shards")) == 2, "the merge is done")

    order(node, "keyspace", "create", "shop", "--db", 18, "--shards", 3)
    first = node.listed("shards")[0]["id"]
    with proxy(b"", merge) as lossy:
        expect_unknown("shard", "merge", str(first), "--endpoint", f"{lossy},127.0.0.1:{node.http}")
    assert len(node.listed("shards")) == 2


def check_a_change_outlasts_contention():
    refusals = [b'HTTP/1.1 503 Service Unavailable\r\n\r\n{"error":"busy","text":"%s"}' % text
                for text in (b"the directory is slow or changes too often",
                             b"too many changes wait for the directory")]
    with proxy(b"HTTP/1.1 200 OK\r\n\r\n{}", lambda *_: refusals and refusals.pop()) as endpoint:
        code, _, errors = run("node", "label", "n1", "rack=a", "--json", "--endpoint", endpoint)
    assert code == 0 and not refusals, (code, errors)


def check_no_change_is_repeated():
    commands = ("shard split 2", "shard transfer 2 --to n2", "shard move 2 --from n1 --to n2",
                "member remove n2", "leader transfer --to n2", "keyspace create shop --db 18",
                "site remove b", "standby switchover")
    cases = [("shard merge 2", reply) for reply in LOST_REPLIES]
    posts = []
    for command, reply in cases + [(command, b"") for command in commands]:
        posts.clear()
        with proxy(reply, lambda path, _: posts.append(path)) as lossy:
            expect_unknown(*command.split(), "--endpoint", f"{lossy},{lossy}")
        assert len(posts) == 1, (command, reply, posts)


def main():
    with Cluster(1) as cluster:
        cluster.start_all()
        wait_for_backups(cluster)
        check_merge_runs_once(cluster.nodes[0])
    check_no_change_is_repeated()
    check_a_change_outlasts_contention()
    print("ok")


if __name__ == "__main__":
    main()
