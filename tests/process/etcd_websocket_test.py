"""The JSON gateway over WebSocket, with the client websocket-client: it gets the same messages as
from etcd, and works with tokens, TLS, a slow reader and a shutdown."""

import contextlib
import json
import pathlib
import sys

from certificates import Authority
from etcd_client import SECONDS, UNAVAILABLE, decoded, to_json
from etcd_operations_test import insist
from etcd_servers import EtcdCluster, RealEtcd
from harness import wait_until
from redis_py import missing

try:
    import websocket
except ImportError:
    missing("python3-websocket")

GOING_AWAY = (1001).to_bytes(2, "big")


def connect(port, path="/v3/watch", scheme="ws", **options):
    return contextlib.closing(websocket.create_connection(
        f"{scheme}://127.0.0.1:{port}{path}", SECONDS, http_no_proxy=["127.0.0.1"], **options))


def receive(socket):
    """The next message without the server's identity."""
    opcode, text = socket.recv_data()
    assert opcode == websocket.ABNF.OPCODE_TEXT and not text.endswith(b"\n"), (opcode, text)
    message = decoded(json.loads(text))
    header = message.get("result", message).get("header", {})
    for name in ("cluster_id", "member_id", "raft_term"):
        header.pop(name, None)
    return message


def ask(socket, **request):
    socket.send(to_json(request))
    return receive(socket)


def streaming_calls(port, gateway):
    """Returns the messages that a fresh server sends."""
    seen = []
    with connect(port) as watch:
        seen.append(ask(watch, create_request={"key": b"a", "prev_kv": True}))
        seen.append(ask(watch, create_request={"key": b"b"}))
        for key, value in ((b"a", b"1"), (b"b", b"large" * 100_000), (b"a", b"2")):
            gateway.put(key, value)
            seen.append(receive(watch))
        seen.append(ask(watch, cancel_request={"watch_id": 1}))
        watch.ping("there?")
        seen.append(watch.recv_data(control_frame=True))
    with connect(port, "/v3beta/watch") as watch:
        seen += [ask(watch, create_request={"key": b"b", "start_revision": 1}), receive(watch)]
    gateway.call("lease/grant", ID=7, TTL=600)
    with connect(port, "/v3/lease/keepalive") as renewals:
        seen += [ask(renewals, ID=lease) for lease in (7, 8, 7)]
    return seen


def single_request_calls(port, gateway):
    seen = []
    gateway.call("election/campaign", name=b"e", lease=7, value=b"first")
    with connect(port, "/v3/election/observe") as observer:
        seen.append(ask(observer, name=b"e"))
    with connect(port, "/v3/kv/range") as unary:
        seen.append(ask(unary, key=b"a"))
    with connect(port, "/v3/kv/range") as unary:
        refusal = ask(unary)
        seen.append((refusal["code"], refusal["message"]))
    return seen


def check_same_messages_as_etcd(cluster):
    with RealEtcd() as reference, reference.gateway() as real, cluster.gateway() as gateway:
        # Later releases may wait for the end of such a request, which a WebSocket never signals.
        more = [single_request_calls] if reference.version < (3, 5) else []
        for calls in [streaming_calls, *more]:
            for ours, theirs in zip(calls(cluster.nodes[0].etcd, gateway),
                                    calls(reference.port, real)):
                assert ours == theirs, (str(ours)[:500], str(theirs)[:500])


def check_web_page_is_refused(port):
    for options in ({"origin": "https://example.com"},
                    {"origin": f"http://example.com:{port}", "host": f"example.com:{port}"}):
        try:
            with connect(port, **options):
                raise AssertionError(f"{options} was accepted")
        except websocket.WebSocketBadStatusException as error:
            assert error.status_code == 403, error


def check_slow_reader(cluster):
    """A watch that is not read falls behind, and then continues from history."""
    node, revisions = cluster.nodes[0], []
    with connect(node.etcd) as watch, cluster.gateway() as gateway:
        ask(watch, create_request={"key": b"slow"})

        def is_behind():
            revisions.append(gateway.put(b"slow", b"x" * 1_000_000))
            return 'ostraka_etcd_slow_watchers{keyspace="etcd"} 1' in node.get("/metrics")[1]
        wait_until(is_behind, "the watch falls behind")
        seen = []
        while len(seen) < len(revisions):
            seen += [event["kv"]["mod_revision"] for event in receive(watch)["result"]["events"]]
        assert seen == revisions, (seen, revisions)


def check_tokens(cluster):
    etcdctl = cluster.etcdctl()
    etcdctl("user", "add", "root:secret")
    etcdctl("auth", "enable")
    with cluster.gateway() as gateway:
        insist(lambda: gateway.log_in("root", "secret"))
        token = gateway.headers["Authorization"]

    def reason(**options):
        with connect(cluster.nodes[0].etcd, **options) as watch:
            return ask(watch, create_request={"key": b"a"})["result"].get("cancel_reason", "")
    assert "user name is empty" in reason()
    assert "invalid auth token" in reason(subprotocols=["Bearer", "wrong"])
    assert not reason(subprotocols=["Bearer", token])
    assert not reason(cookie=f"token={token}")
    assert not reason(header=[f"Authorization: {token}"])


def check_tls_and_shutdown(node, authority):
    """The certificate's common name is the user."""
    root = authority.issue("root")
    tls = {"ca_certs": authority.cert, "certfile": root.cert, "keyfile": root.key}
    with connect(node.etcd, scheme="wss", sslopt=tls) as watch:
        assert not ask(watch, create_request={"key": b"a"})["result"].get("canceled")
        assert node.stop() == 0
        error = receive(watch)["error"]
        assert (error["code"], error["message"]) == (UNAVAILABLE, "etcdserver: server stopped")
        close = watch.recv_frame()
        assert (close.opcode, close.data) == (websocket.ABNF.OPCODE_CLOSE, GOING_AWAY), close


def main():
    with EtcdCluster(1) as cluster:
        node, authority = cluster.nodes[0], Authority(pathlib.Path(cluster.folder), "ca")
        own = authority.issue("n1")
        node.flags += ["--etcd-tls", "both", "--tls-cert-file", str(own.cert), "--tls-key-file",
                       str(own.key), "--tls-ca-cert-file", str(authority.cert)]
        cluster.start_all()
        check_same_messages_as_etcd(cluster)
        check_web_page_is_refused(node.etcd)
        check_slow_reader(cluster)
        check_tokens(cluster)
        check_tls_and_shutdown(node, authority)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
