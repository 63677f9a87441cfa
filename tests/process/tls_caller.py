"""Helpers for certificate tests: connecting with a certificate, and making a node reload its files.
"""

import signal
import socket
import ssl

from harness import HANG_SECONDS, Redis, wait_until


class Caller:
    """Presents a certificate, or none, and trusts every server: only the node's check is tested."""

    def __init__(self, certificate, version=ssl.TLSVersion.TLSv1_3, server_name=None):
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.check_hostname = False
        self.context.verify_mode = ssl.CERT_NONE
        self.context.set_ciphers("DEFAULT:@SECLEVEL=0")  # or it would not offer old versions
        self.context.minimum_version = self.context.maximum_version = version
        if certificate is not None:
            self.context.load_cert_chain(certificate.cert, certificate.key)
        self.server_name = server_name

    def connect(self, port, session=None):
        raw = socket.create_connection(("127.0.0.1", port), HANG_SECONDS)
        return self.context.wrap_socket(raw, server_hostname=self.server_name, session=session)

    def is_served(self, port, session=None):
        try:
            with self.connect(port, session) as connection:
                return writes(connection)
        except (ssl.SSLError, ConnectionError):
            return False


def writes(connection):
    connection.sendall(Redis.encode("SET", "by", "caller"))
    return connection.recv(100) == b"+OK\r\n"


def expect_line(node, start, text):
    wait_until(lambda: text.encode() in node.output(start), f"{node.name} says '{text}'")


def read_files_again(node, told="is valid until"):
    start = len(node.output())
    node.process.send_signal(signal.SIGHUP)
    expect_line(node, start, told)
