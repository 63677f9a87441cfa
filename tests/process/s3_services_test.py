"""Backups and shared storage on two more S3 servers, moto and rclone, and behind a proxy that loses
replies, refuses reads and flips bits."""

import contextlib
import http.client
import http.server
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import urllib.request

from backups import ask, create, restore, running
from harness import HANG_SECONDS, die_with_parent, free_ports, skip, wait_until
from program import FAILED, UNREACHABLE, begin, end
from s3_server import BUCKET, DIRECT, find_program, use_endpoint
from shared_storage_test import FLAGS, check_values, create_archive, restart

MOTO, RCLONE = find_program("moto", "moto_server"), find_program("rclone", "rclone")
URL = f"s3://{BUCKET}/shop"


@contextlib.contextmanager
def serving(port, *command):
    def listens():
        assert server.poll() is None, "the S3 server has ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0
    use_endpoint(port)
    with subprocess.Popen(command, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent) as server:
        try:
            wait_until(listens, "the S3 server listens")
            yield
        finally:
            server.kill()


def s3_error(status, code):
    return status, {}, f"<Error><Code>{code}</Code><Message>injected</Message></Error>".encode()


@contextlib.contextmanager
def proxy(port, act, certificate=None):
    """act(request, send) returns the status, headers and body, or None to lose the reply."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def pass_on(self):
            def send():
                onward = http.client.HTTPConnection("127.0.0.1", port, timeout=HANG_SECONDS)
                with contextlib.closing(onward):
                    onward.request(self.command, self.path, body, dict(self.headers))
                    got = onward.getresponse()
                    return got.status, got.headers, got.read()
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            reply = act(self, send)
            self.close_connection = reply is None
            if reply is not None:
                self.send_response_only(reply[0])
                for name in ("ETag", "Content-Range"):
                    if name in reply[1]:
                        self.send_header(name, reply[1][name])
                self.send_header("Content-Length", len(reply[2]))
                self.end_headers()
                self.wfile.write(reply[2])
        do_GET = do_PUT = do_POST = do_DELETE = pass_on

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        use_endpoint(server.server_address[1])
        if certificate is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.cert, certificate.key)
            server.socket = context.wrap_socket(server.socket, server_side=True)
            os.environ["AWS_ENDPOINT_URL"] = f"https://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield
        server.shutdown()


def check_lost_replies(port, source):
    lost, conflicted = set(), []

    def act(request, send):
        if "If-None-Match" not in request.headers or request.path in lost:
            return send()
        if request.command == "POST" and conflicted in ([], [request.path]):
            conflicted[:] = [request.path]
            return s3_error(409, "ConditionalRequestConflict")
        lost.add(request.path)
        send()
        return None
    with proxy(port, act):
        end(create(URL, source), 0, "point 1 at")
    assert conflicted and len(lost) > 3


def check_unreadable_is_not_damaged(port):
    for refusal in (s3_error(400, "ExpiredToken"), s3_error(503, "ServiceUnavailable")):
        for part in ("list-type", "manifest", ".rows"):
            with proxy(port, lambda r, send, p=part, no=refusal: no if p in r.path else send()):
                os.environ["AWS_MAX_ATTEMPTS"] = "1"
                assert "damaged" not in end(begin("backup", "verify", URL), UNREACHABLE, "injected")


def check_read_only_restore_with_flipped_bits(port, target):
    flipped = set()

    def act(request, send):
        if request.command != "GET":
            return s3_error(403, "AccessDenied")
        status, headers, body = send()
        if "point-" in request.path and request.path not in flipped:
            flipped.add(request.path)
            body = body[:-1] + bytes([body[-1] ^ 1])
        return status, headers, body
    with proxy(port, act):
        end(begin("backup", "verify", URL), 0, "point 1 is intact")
        flipped.clear()
        end(restore(URL, target), 0, "cannot be protected from pruning")


@contextlib.contextmanager
def moto():
    """Yields the port of a server that has the bucket."""
    port, = free_ports(1)
    with serving(port, MOTO, "-H", "127.0.0.1", "-p", str(port)):
        DIRECT.open(urllib.request.Request(f"http://127.0.0.1:{port}/{BUCKET}", method="PUT"),
                    timeout=HANG_SECONDS).close()
        yield port


def check_moto():
    values = [os.urandom(1 << 20) for _ in range(17)]  # a multipart upload
    with moto() as port, running(1) as cluster:
        end(begin("store", "check", f"s3://{BUCKET}/check"))
        node = cluster.nodes[0]
        ask(node, 0, *(("SET", i, value) for i, value in enumerate(values)))
        check_lost_replies(port, node)
        check_unreadable_is_not_damaged(port)
        ask(node, 0, ("FLUSHDB",))
        check_read_only_restore_with_flipped_bits(port, node)
        assert ask(node, 0, *(("GET", i) for i in range(len(values)))) == values


def check_rclone():
    """It answers a ranged read with the status 200."""
    port, = free_ports(1)
    with tempfile.TemporaryDirectory() as top:
        os.mkdir(f"{top}/{BUCKET}")
        with serving(port, RCLONE, "serve", "s3", top, "--addr", f"127.0.0.1:{port}",
                     "--config", os.devnull, "--auth-key", "test,se/cr+et"):
            with running(1, (*FLAGS, "--store-cache-mb", "0")) as cluster:
                create_archive(cluster, f"s3://{BUCKET}/tables")
                restart(cluster.nodes[0])
                check_values(cluster.nodes[0])
                end(create(URL, cluster.nodes[0]), FAILED, "ignores conditional writes")


def main():
    if MOTO is None or RCLONE is None:
        skip("moto or rclone is not installed; scripts/test --campaign installs them")
    check_rclone()
    check_moto()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
