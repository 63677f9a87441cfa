"""A proxy between a tool and a node's Redis port, which lets a test intercept one command."""

import contextlib
import socket
import socketserver
import threading

from harness import Redis


def read_whole(stream):
    """The bytes of one request or reply, and the strings in it. Raises OSError at the end."""
    line = stream.readline()
    if not line.endswith(b"\r\n"):
        raise OSError("the connection was closed")
    if line.startswith(b"*"):
        items = [read_whole(stream) for _ in range(int(line[1:]))]
        return (line + b"".join(whole for whole, _ in items),
                [word for _, words in items for word in words])
    if line.startswith(b"$") and int(line[1:]) >= 0:
        data = stream.read(int(line[1:]) + 2)
        return line + data, [data[:-2]]
    return line, []


class Relay(socketserver.ThreadingTCPServer):
    """Passes the first command that contains all of `words` to act(send), which returns the reply;
    send() returns the node's reply. If act raises OSError, the connection breaks. Tools can use a
    Relay like a node."""

    daemon_threads = True

    def __init__(self, node, words, act):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.node = node
        self.redis, self.http = self.server_address[1], node.http
        self.words = {str(word).encode() for word in words}
        self.act = act
        self.acting = threading.Lock()  # a tool that times out and reconnects must not overtake act
        self.faults = []

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, kind, *_):
        self.shutdown()
        self.server_close()
        assert not self.faults, self.faults
        assert kind is not None or self.act is None, f"no command had {self.words}"

    def finish_request(self, request, _):
        request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError), Redis(self.node.redis) as onward:
            try:
                self.pass_on(request, onward)
            except AssertionError as error:
                self.faults.append(error)

    def pass_on(self, request, onward):
        def send():
            onward.socket.sendall(command)
            return read_whole(onward.stream)[0]
        with request.makefile("rb") as stream:
            while True:
                command, words = read_whole(stream)
                reply = None
                with self.acting:
                    if self.act is not None and self.words.issubset(words):
                        act, self.act = self.act, None
                        reply = act(send)
                request.sendall(reply or send())
