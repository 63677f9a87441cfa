"""Backup and restore of etcd keyspaces, and `ostraka import` from a real etcd: the data arrives
with its revisions and leases, and clients never see a part of it."""

import http.server
import json
import sys
import tempfile
import threading
import time

from backups import ask, at, create, restore
from etcd_client import EtcdError, Gateway, to_json
from etcd_servers import EtcdCluster, RealEtcd, wait_until_served
from harness import free_ports, wait_until
from program import FAILED, UNREACHABLE, USAGE, begin, end, order
from relay import Relay

KEYS = 1500  # more than one batch of a load, and several pages of an import
LEASE, LEASE_WITHOUT_KEYS = 7, 8


def fill(gateway):
    for first in range(0, KEYS, 125):
        gateway.call("kv/txn", success=[{"request_put": {"key": b"/k/%d" % i, "value": b"%d" % i}}
                                        for i in range(first, first + 125)])
    gateway.call("lease/grant", ID=LEASE, TTL=1000)
    gateway.call("lease/grant", ID=LEASE_WITHOUT_KEYS, TTL=500)
    gateway.put(b"\0", b"")
    gateway.put(b"\xff\xff", bytes(range(256)) * 2400)
    gateway.put(b"/k/1", b"again", lease=LEASE)
    gateway.call("kv/deleterange", key=b"/k/2")


def contents(gateway):
    return gateway.call("kv/range", key=b"\0", range_end=b"\0").get("kvs", [])


def refusal(call, *words, **fields):
    try:
        call(*words, **fields)
    except EtcdError as error:
        return error.text
    raise AssertionError(f"{words} {fields} succeeded")


def check_leases(gateway, ttl_max):
    lease = gateway.call("lease/timetolive", ID=LEASE, keys=True)
    assert lease["grantedTTL"] == 1000 and lease["keys"] == [b"/k/1"], lease
    assert 700 < lease["TTL"] <= ttl_max, (lease, ttl_max)
    assert gateway.call("lease/timetolive", ID=LEASE_WITHOUT_KEYS)["grantedTTL"] == 500


def check_history_is_compacted(gateway, revision):
    assert "compacted" in refusal(gateway.get, b"/k/1", revision=revision)
    with gateway.watch(key=b"/k/1", start_revision=revision) as watch:
        assert watch.next()["compact_revision"] > revision


def empty(gateway):
    gateway.call("kv/deleterange", key=b"\0", range_end=b"\0")
    for lease in gateway.call("lease/leases").get("leases", []):
        gateway.call("lease/revoke", ID=lease["ID"])


def intercepted(node, start, act, *outcome):
    """Runs the tool that start(node) begins. act(number, send, tool) answers each of its
    OSTRAKA.BACKUP ETCD commands, which are numbered from 1."""
    def on_command(send):
        relay.act = on_command
        tool = wait_until(lambda: tools, "the tool is known")[0]
        numbers.append(len(numbers) + 1)
        return act(numbers[-1], send, tool)
    tools, numbers = [], []
    with Relay(node, ["ETCD"], on_command) as relay:
        tools.append(start(relay))
        output = end(tools[0], *outcome)
        relay.act = None
    return output


def kill_at(last):
    def act(number, send, tool):
        if number == last:
            tool.kill()
            raise OSError
        return send()
    return act


def lose_every_first_reply(number, send, _):
    reply = send()
    if number % 2 == 1:
        raise OSError
    return reply


def start_with_second_keyspace(cluster):
    node = cluster.nodes[0]
    node.second = free_ports(1)[0]
    node.flags += ["--etcd", f"k8s=127.0.0.1:{node.second}"]
    cluster.start_all()
    return node


def make_points(cluster, folder):
    """Returns the keys at point 1, at a time before point 2 and at point 2, and that time."""
    node = cluster.nodes[0]
    order(node, "keyspace", "alter", "etcd", "--history", "1h", "--compact-after", "2h")
    order(node, "keyspace", "create", "k8s", "--api", "etcd", "--compact-after", "0")
    wait_until_served(node.second)
    ask(node, 0, ("SET", "redis", "too"))
    with Gateway(node.second) as second:
        second.put(b"secret", b"s")
        for name in ("root", "reader"):
            second.call("auth/role/add", name=name)
            second.call("auth/user/add", name=name, password="pw")
            second.call("auth/user/grant", user=name, role=name)
        second.call("auth/role/grant", name="reader", perm={"key": b"secret"})
        second.call("auth/enable")
    with cluster.gateway() as gateway:
        fill(gateway)
        wait_until(lambda: gateway.call("lease/timetolive", ID=LEASE)["TTL"] <= 998,
                   "the lease has less than its full time")
        first = contents(gateway)
        end(create(folder, node), 0, "full")
        gateway.put(b"/k/3", b"between")
        between = contents(gateway)
        # Log time may be ahead of this clock by the rounding of both to milliseconds.
        moment = time.time_ns() // 1_000_000 + 2
        wait_until(lambda: time.time() * 1000 > moment + 20, "that time has passed")
        gateway.call("kv/deleterange", key=b"/k/4", range_end=b"/k/5")
        end(create(folder, node), 0, "incremental")
        end(begin("backup", "verify", folder), 0, "point 2 is intact")
        return first, between, contents(gateway), moment


def check_redis_tools(node, folder):
    end(begin("export", f"{folder}/dump.rdb", *at(node)), FAILED, "has no Redis form")
    end(begin("export", f"{folder}/dump.rdb", "--db", 0, *at(node)), 0, "dump.rdb: 1 keys")
    source = f"redis://127.0.0.1:{node.redis}"
    end(begin("import", source, *at(node)), FAILED, "has no Redis form")
    end(begin("import", source, "--db", 1, "--key-by-key", *at(node)), 0, "imported: 1 keys")


def check_new_keyspace_is_closed(node, folder):
    """Kills the restore after it has created the keyspace and before its first request there."""
    intercepted(node, lambda relay: restore(folder, relay, "--keyspace", "k8s"), kill_at(1), -9)
    with Gateway(node.second) as second, tempfile.TemporaryDirectory() as other:
        wait_until(lambda: "has not finished" in refusal(second.get, b"secret"),
                   "the address knows its keyspace")
        assert "has not finished" in refusal(second.put, b"k", b"v")
        end(create(other, node))
        end(restore(other, node, "--keyspace", "k8s"), USAGE, "keyspace 'k8s' in the backup")
        said = end(restore(folder, node, "--keyspace", "k8s"), 0, "1 keys")
        assert "discarding" not in said, said
        assert "user name is empty" in refusal(second.get, b"secret")
    order(node, "keyspace", "drop", "k8s", "--yes")


def check_full_restore(cluster, folder, latest, old_header):
    node = cluster.nodes[0]
    with cluster.gateway() as gateway, Gateway(node.second) as second:
        gateway.put(b"stranger", b"")
        end(restore(folder, node), FAILED, "etcd keyspace 'etcd' has 1 keys")
        empty(gateway)

        def kill_after_the_first_keyspace(_, send, tool):
            reply = send()
            was_closed.append(not gateway.serves())
            if any(was_closed) and not was_closed[-1]:
                tool.kill()
            return reply
        was_closed = []
        intercepted(node, lambda relay: restore(folder, relay), kill_after_the_first_keyspace, -9)
        assert contents(gateway) == latest
        header = gateway.header()
        assert header["revision"] >= old_header["revision"] + 10**9, header
        assert header["raft_term"] > old_header["raft_term"], header
        check_history_is_compacted(gateway, old_header["revision"])
        check_leases(gateway, 998)
        assert gateway.put(b"new", b"write") == header["revision"] + 1

        end(restore(folder, node), 0, "resuming")
        assert gateway.get(b"new") == b"write"
        assert ask(node, 0, ("GET", "redis")) == [b"too"]
        wait_until_served(node.second)
        assert "user name is empty" in refusal(second.get, b"secret")
        second.log_in("reader", "pw")
        assert second.get(b"secret") == b"s"
        assert "permission denied" in refusal(second.put, b"secret", b"")
        second.log_in("root", "pw")
        empty(second)
        end(restore(folder, node, "--keyspace", "k8s"), FAILED, "it has users or roles")
        assert contents(second) == []
    for name, compact_after, history in (("etcd", 7_200_000, 3_600_000), ("k8s", 0, 0)):
        shown = json.loads(order(node, "keyspace", "show", name, "--json"))
        assert (shown["api"], shown["compact_after_ms"], shown.get("history_ms", 0)) == (
            "etcd", compact_after, history), shown


def check_earlier_restores(cluster, folder, first, between, moment):
    node = cluster.nodes[0]

    def of_point_1(target):
        return restore(folder, target, "--keyspace", "etcd", "--point", 1)
    with cluster.gateway() as gateway, tempfile.TemporaryDirectory() as other:
        empty(gateway)
        revision = gateway.revision()
        intercepted(node, of_point_1, kill_at(6), -9)
        assert "has not finished" in refusal(gateway.get, b"/k/0")
        assert "has not finished" in refusal(gateway.put, b"k", b"v")
        end(create(other, node))
        end(restore(other, node, "--keyspace", "etcd"), USAGE, "keyspace 'etcd' in the backup")
        intercepted(node, of_point_1, lose_every_first_reply, 0, f"{len(first)} keys, 2 leases")
        assert contents(gateway) == first and gateway.revision() > revision

        empty(gateway)
        intercepted(node, of_point_1, kill_at(6), -9)
        end(restore(folder, node, "--keyspace", "etcd", "--at", moment), 0, "discarding")
        assert contents(gateway) == between


def import_from(port, node, *flags, user=""):
    return begin("import", f"etcd://{user}127.0.0.1:{port}", *at(node), *flags)


def check_import(node, gateway, etcd, source):
    fill(source)
    keys, revision = contents(source), source.revision()
    end(import_from(free_ports(1)[0], node), UNREACHABLE, "nothing was imported")
    end(import_from(node.http, node), FAILED, "nothing was imported")
    end(import_from(etcd.port, node, "--replace"), USAGE)
    end(import_from(etcd.port, node, "--keyspace", "absent"), FAILED, "no etcd keyspace")
    assert gateway.revision() == 1

    # A second import takes the keyspace over, and the first must not add to it or finish it.
    def import_beside(number, send, _):
        if number == 5:
            assert "has not finished" in refusal(gateway.get, b"/k/0")
            intercepted(node, lambda relay: import_from(etcd.port, relay), kill_at(6), -9)
        return send()
    intercepted(node, lambda relay: import_from(etcd.port, relay), import_beside, FAILED,
                "incomplete")
    assert not gateway.serves()

    said = intercepted(node, lambda relay: import_from(etcd.port, relay), lose_every_first_reply,
                       0, f"imported: {len(keys)} keys and 2 leases")
    assert "warning" not in said, said
    assert contents(gateway) == keys and gateway.revision() == revision + 1
    assert gateway.header()["raft_term"] >= source.header()["raft_term"]
    check_leases(gateway, 1000)
    check_history_is_compacted(gateway, revision)
    with gateway.watch(key=b"next", start_revision=revision + 1) as watch:
        written = gateway.put(b"next", b"1")
        assert watch.events(1)[0]["kv"]["mod_revision"] == written
    end(import_from(etcd.port, node), FAILED, "is not empty")


def check_import_of_a_changing_source(node, gateway, etcd, source):
    def at_first_batch(change):
        def act(number, send, _):
            if number == 2:
                change()
            return send()
        return act

    def start(relay):
        return import_from(etcd.port, relay)

    def compact():
        source.call("kv/compaction", revision=source.put(b"c", b""))
    empty(gateway)
    intercepted(node, start, at_first_batch(compact), FAILED, "compacted", "incomplete")
    assert not gateway.serves()
    keys = contents(source)
    intercepted(node, start, at_first_batch(lambda: source.put(b"\xff", b"late")), 0, "moved on")
    assert contents(gateway) == keys
    check_history_is_compacted(gateway, source.revision() + 1)


def check_import_with_a_password(node, gateway, etcd, source):
    empty(gateway)
    source.call("kv/deleterange", key=b"/k/", range_end=b"/k0")
    keys, revision = contents(source), gateway.revision()
    source.call("auth/user/add", name="root", password="p@w", options={})
    source.call("auth/user/grant", user="root", role="root")
    source.call("auth/enable")
    end(import_from(etcd.port, node), FAILED, "etcd://root@HOST:PORT")
    end(import_from(etcd.port, node, user="root:wrong@"), FAILED, "authentication failed")
    end(import_from(etcd.port, node, user="root:p%40w@"), 0, "users and roles were not copied")
    assert contents(gateway) == keys and gateway.revision() > revision


class EtcdWithAnEndedLease(http.server.BaseHTTPRequestHandler):
    """Returns one key, whose lease has ended since, and counts `server.count` keys."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        key = {"key": b"k", "create_revision": 2, "mod_revision": 2, "version": 1, "lease": LEASE}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(to_json({"header": {"cluster_id": 1, "revision": 2}, "TTL": -1,
                                  "kvs": [key], "count": self.server.count}).encode())

    def log_message(self, *_):
        pass


def check_import_of_an_ended_lease(node, gateway):
    empty(gateway)
    with http.server.HTTPServer(("127.0.0.1", 0), EtcdWithAnEndedLease) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        server.count = 2
        end(import_from(server.server_port, node), FAILED, "counted 2 keys and returned 1")
        server.count = 1
        end(import_from(server.server_port, node), 0, "1 keys and 1 leases")
        server.shutdown()
    wait_until(lambda: gateway.get(b"k") is None, "the key expires")


def main():
    with tempfile.TemporaryDirectory() as folder:
        with EtcdCluster(1) as cluster:
            node = start_with_second_keyspace(cluster)
            first, between, latest, moment = make_points(cluster, folder)
            check_redis_tools(node, folder)
            with cluster.gateway() as gateway:
                header = gateway.header()
        with EtcdCluster(1) as cluster:
            check_new_keyspace_is_closed(start_with_second_keyspace(cluster), folder)
            check_full_restore(cluster, folder, latest, header)
            check_earlier_restores(cluster, folder, first, between, moment)
    with EtcdCluster(1) as cluster, RealEtcd("--bcrypt-cost=4") as etcd:
        cluster.start_all()
        with cluster.gateway() as gateway, etcd.gateway() as source:
            for check in (check_import, check_import_of_a_changing_source,
                          check_import_with_a_password):
                check(cluster.nodes[0], gateway, etcd, source)
            check_import_of_an_ended_lease(cluster.nodes[0], gateway)


if __name__ == "__main__":
    sys.exit(main())
