"""A minimal TCP load balancer for nodes on loopback."""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Iterator


class Balancer(socketserver.ThreadingTCPServer):
    """Each connection goes to the first port that accepts it, and breaks when that node fails."""

    daemon_threads = True

    def __init__(self, ports: list[int]) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.ports = ports
        self.standing: list[int] = []  # the port of each connection

    def finish_request(self, request: socket.socket, _: object) -> None:
        for port in self.ports:
            try:
                onward = socket.create_connection(("127.0.0.1", port))
            except ConnectionRefusedError:
                continue
            self.standing.append(port)
            with onward, request, contextlib.suppress(OSError):
                forward(request, onward)
            self.standing.remove(port)
            return


def forward(one: socket.socket, other: socket.socket) -> None:
    for side in (one, other):
        side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    while True:
        for side in select.select([one, other], [], [])[0]:
            if not (data := side.recv(65536)):
                return
            (other if side is one else one).sendall(data)


@contextlib.contextmanager
def balancer(ports: list[int]) -> Iterator[Balancer]:
    with Balancer(ports) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
