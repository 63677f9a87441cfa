"""Clients of the etcd v3 API: one for the JSON gateway, and etcdctl for gRPC.

    gateway = Gateway(port)
    revision = gateway.put(b"k", b"v")
    gateway.call("kv/range", key=b"k", keys_only=True)["kvs"][0]["mod_revision"]
    with gateway.watch(key=b"k", start_revision=revision) as watch:
        watch.events(1)

Requests take `bytes` for the fields of that type. Responses have `bytes` and `int` values, and omit
zero fields as the gateway does.
"""

import base64
import contextlib
import http.client
import json
import os
import queue
import re
import shutil
import socket
import subprocess
import threading
import time

from harness import die_with_parent, skip, wait_until

SECONDS = 60  # only bounds a hang; nothing waits for it to pass
UNAVAILABLE = 14  # the gRPC code of errors after which a write may or may not take effect
TRANSIENT = re.compile(r"Error: .*(no leader|leader changed|request timed out|Unavailable)")

BYTES_FIELDS = {"key", "keys", "value", "range_end"}
NUMBER_FIELDS = {"cluster_id", "member_id", "revision", "raft_term", "create_revision",
                 "mod_revision", "version", "lease", "count", "deleted", "watch_id",
                 "compact_revision", "ID", "TTL", "grantedTTL", "rev", "leader", "dbSize"}


class EtcdError(Exception):
    """An error response: its gRPC code, its text and the HTTP status."""

    def __init__(self, code, text, status):
        super().__init__(f"{text} (code {code}, HTTP {status})")
        self.code, self.text, self.status = code, text, status


def prefix_end(prefix):
    return prefix[:-1] + bytes([prefix[-1] + 1])


def to_json(message):
    return json.dumps(message, default=lambda data: base64.b64encode(data).decode())


def decoded(value, field=""):
    if isinstance(value, dict):
        return {name: decoded(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [decoded(item, field) for item in value]
    if field in BYTES_FIELDS and value is not None:
        return base64.b64decode(value)
    if field in NUMBER_FIELDS and isinstance(value, str) and value.lstrip("-").isdigit():
        return int(value)
    return value


def error_of(body, status):
    """etcd 3.4 and 3.5 call the code `grpc_code` in a stream."""
    if isinstance(body.get("error"), dict):
        body = body["error"]
    return EtcdError(body.get("code", body.get("grpc_code")), body.get("message"), status)


class Gateway:
    """One connection to the JSON gateway, for one thread; it reconnects when needed. A broken
    connection raises OSError, and the outcome is then unknown. `tls` is an ssl.SSLContext."""

    def __init__(self, port, host="127.0.0.1", timeout=SECONDS, tls=None):
        self.host, self.port, self.timeout, self.tls = host, port, timeout, tls
        self.headers = {}
        self.connection = self.connect()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()

    def connect(self):
        if self.tls is None:
            return http.client.HTTPConnection(self.host, self.port, timeout=self.timeout)
        return http.client.HTTPSConnection(self.host, self.port, timeout=self.timeout,
                                           context=self.tls)

    def request(self, method, path, body=None):
        """Returns the HTTP status and the body."""
        try:
            self.connection.request(method, path, body, self.headers)
            response = self.connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise OSError(f"{path}: {error!r}") from error

    def call(self, path, /, **fields):
        """`path` follows /v3/. A streaming call, such as lease/keepalive, must give one message."""
        status, text = self.request("POST", f"/v3/{path}", to_json(fields).encode())
        body = json.loads(text)
        if status != 200 or "error" in body:
            raise error_of(body, status)
        return decoded(body.get("result", body))

    def log_in(self, user, password):
        self.headers.pop("Authorization", None)
        self.headers["Authorization"] = self.call("auth/authenticate", name=user,
                                                  password=password)["token"]

    def put(self, key, value, **options):
        """Returns the new revision."""
        return self.call("kv/put", key=key, value=value, **options)["header"]["revision"]

    def get(self, key, **options):
        """Returns the value, or None."""
        found = self.call("kv/range", key=key, **options).get("kvs")
        return found[0].get("value", b"") if found else None

    def list(self, prefix, **options):
        """Returns the KeyValue messages under a prefix."""
        return self.call("kv/range", key=prefix, range_end=prefix_end(prefix),
                         **options).get("kvs", [])

    def header(self):
        """The header of a linearizable read."""
        return self.call("kv/range", key=b"\0")["header"]

    def revision(self):
        return self.header()["revision"]

    def grant(self, seconds):
        """Returns the ID of a new lease."""
        return self.call("lease/grant", TTL=seconds)["ID"]

    def serves(self):
        """Whether the server answers a linearizable read, or asks the client to log in."""
        try:
            self.header()
        except OSError:
            return False
        except EtcdError as error:
            return error.text == "etcdserver: user name is empty"
        return True

    def stream(self, path, *messages):
        return Stream(self, path, messages)

    def watch(self, **create_request):
        """Returns the stream after the server has confirmed the watch in `created`."""
        stream = self.stream("watch", {"create_request": create_request})
        try:
            stream.created = stream.next()
        except (OSError, EtcdError):
            stream.close()
            raise
        assert stream.created.get("created"), stream.created
        return stream


class Stream:
    """A streaming call on its own connection. All request messages are sent at the start."""

    def __init__(self, gateway, path, messages):
        self.timeout = gateway.timeout
        self.received = queue.SimpleQueue()
        self.connection = gateway.connect()
        body = "\n".join(map(to_json, messages)).encode()
        self.connection.request("POST", f"/v3/{path}", body, gateway.headers)
        self.socket = self.connection.sock
        self.socket.settimeout(None)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.reader.join()
        self.connection.close()

    def read(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            with self.connection.getresponse() as response:
                for line in response:
                    # A server that is killed may leave half a message.
                    if line.endswith(b"\n") or response.status != 200:
                        self.received.put((line, response.status))
        self.received.put(None)

    def poll(self, seconds):
        """The next message, or None if none comes in time. The stream's end raises OSError."""
        try:
            item = self.received.get(timeout=seconds)
        except queue.Empty:
            return None
        if item is None:
            self.received.put(None)
            raise OSError("the stream has ended")
        body = json.loads(item[0])
        if "result" not in body:
            raise error_of(body, item[1])
        return decoded(body["result"])

    def next(self):
        message = self.poll(self.timeout)
        if message is None:
            raise TimeoutError(f"no message within {self.timeout} s")
        return message

    def events(self, count):
        """Reads messages until they contain at least `count` events, and returns the events."""
        events = []
        while len(events) < count:
            message = self.next()
            assert not message.get("canceled"), message
            events += message.get("events", [])
        return events


class Etcdctl:
    """etcdctl with fixed endpoints and flags."""

    def __init__(self, ports, *flags, scheme="http"):
        if shutil.which("etcdctl") is None:
            skip("etcdctl is not installed")
        endpoints = ",".join(f"{scheme}://127.0.0.1:{port}" for port in ports)
        self.words = ["etcdctl", f"--endpoints={endpoints}", f"--dial-timeout={SECONDS // 2}s",
                      f"--command-timeout={SECONDS // 2}s", *map(str, flags)]
        # Without proxy settings and ETCDCTL_ variables.
        self.environment = {"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}

    def run(self, *words, text=""):
        """Returns the subprocess.CompletedProcess."""
        return subprocess.run([*self.words, *map(str, words)], input=text, capture_output=True,
                              text=True, timeout=2 * SECONDS, check=False, env=self.environment,
                              preexec_fn=die_with_parent)

    def insist(self, *words, text=""):
        """Like run(), but repeats the command during an election."""
        end = time.monotonic() + SECONDS
        done = self.run(*words, text=text)
        while done.returncode != 0 and TRANSIENT.search(done.stderr) and time.monotonic() < end:
            done = self.run(*words, text=text)
        return done

    def __call__(self, *words, text=""):
        """Returns the output. The command must succeed."""
        done = self.insist(*words, text=text)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return done.stdout

    def json(self, *words, text=""):
        return decoded(json.loads(self("--write-out=json", *words, text=text)))

    def refused(self, reason, *words):
        done = self.insist(*words)
        assert done.returncode != 0 and reason in done.stderr, (words, done.stdout, done.stderr)

    def members(self):
        """Waits until every member has published its address, which it does after it starts."""
        def published():
            members = self.json("member", "list")["members"]
            return all("clientURLs" in member for member in members) and members
        return wait_until(published, "every member has a client URL")

    def begin(self, *words):
        return Background([*self.words, *map(str, words)], self.environment)


class Background:
    """A command that keeps running, such as `etcdctl watch`. `lines` is its output so far."""

    def __init__(self, words, environment):
        self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True, env=environment,
                                        preexec_fn=die_with_parent)
        self.lines = []
        threading.Thread(target=self.read, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))
