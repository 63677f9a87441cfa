"""`ostraka import` from a running Redis: without its disk, and through a proxy that fails.

Usage: lost_contact_transfer.py [CASE ...]
"""

import contextlib
import pathlib
import socket
import sys
import tempfile
import threading

from follow_transfer import end, following, real_redis, run_cases, wait_for_last
from harness import wait_until
from transfer import run


class Proxy:
    """Forwards connections to a server, and can refuse them or drop its replication stream."""

    def __init__(self, endpoint):
        host, port = endpoint.rsplit(":", 1)
        self.server = (host, int(port))
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.connections = []
        self.is_open = True
        self.drops = False
        self.dropped = b""
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            if not self.is_open:
                client.close()
                continue
            server = socket.create_connection(self.server)
            self.connections += [client, server]
            for pair in ((client, server), (server, client)):
                threading.Thread(target=self.forward, args=pair, daemon=True).start()

    def forward(self, source, target):
        is_stream = False
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                is_stream = is_stream or b"+FULLRESYNC" in data
                if is_stream and self.drops:
                    self.dropped += data
                else:
                    target.sendall(data)

    def close(self):
        self.is_open = False
        for connection in self.connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


def write_keys(redis):
    for i in range(100):
        redis.ask("SET", f"key:{i}", i)


def expect_line(importing, words):
    assert any(words in line for line in importing.stdout), words


def diskless(ours, endpoint):
    with tempfile.TemporaryDirectory() as folder, real_redis("--dir", folder) as (server, redis):
        write_keys(redis)
        run("import", f"redis://{server.endpoint}", "--endpoint", endpoint)
        assert not list(pathlib.Path(folder).glob("*.rdb"))
    assert len(ours.ask("KEYS", "key:*").content) == 100


def closed_proxy(_, endpoint):
    with real_redis() as (server, redis):
        with following(proxy := Proxy(server.endpoint), endpoint) as importing:
            proxy.close()
            write_keys(redis)
            told = end(importing, code=1)
    assert "bytes behind: unknown" in told and "may lack writes" in told, told


def reopened_proxy(ours, endpoint):
    with real_redis() as (server, redis):
        with following(proxy := Proxy(server.endpoint), endpoint) as importing:
            proxy.close()
            expect_line(importing, "lost contact")
            write_keys(redis)
            proxy.is_open = True
            expect_line(importing, "is restored")
            assert "bytes behind: 0" in end(importing)
    assert len(ours.ask("KEYS", "key:*").content) == 100


def dropped_bytes(ours, endpoint):
    """The stream goes on after the gap, so the connection looks healthy."""
    with real_redis() as (server, redis):
        with following(proxy := Proxy(server.endpoint), endpoint) as importing:
            proxy.drops = True
            write_keys(redis)
            wait_until(lambda: b"key:99\r\n$2\r\n99\r\n" in proxy.dropped, "all is dropped")
            proxy.drops = False
            redis.ask("SET", "last", 1)
            wait_for_last(ours)
            told = end(importing, code=1)
        proxy.close()  # Redis would wait for the lagging replica before it stops
    assert f"bytes behind: {len(proxy.dropped)}\n" in told and "not arrived" in told, told


CASES = (diskless, closed_proxy, reopened_proxy, dropped_bytes)

if __name__ == "__main__":
    run_cases(CASES, sys.argv[1:])
