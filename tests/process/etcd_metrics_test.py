"""The metrics with etcd's names on an etcd address: they match the manual and a real etcd, and
they follow calls, watches, data and leaders."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from etcd_client import SECONDS, EtcdError, Gateway
from etcd_operations_test import insist
from etcd_servers import EtcdCluster, RealEtcd, wait_until_served
from harness import free_ports, wait_until
from program import order

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs" / "etcd" / "monitoring.md"
ROUND_TRIPS = "etcd_network_peer_round_trip_time_seconds"
LEADER_CHANGES = "etcd_server_leader_changes_seen_total"


class Page:
    """One scrape. `types` has the families that are not Ostraka's own."""

    def __init__(self, port):
        with Gateway(port) as gateway:
            status, body = gateway.request("GET", "/metrics")
        assert status == 200, body
        self.text = body.decode()
        self.types = dict(re.findall(r"^# TYPE (?!ostraka)(\w+) (\w+)$", self.text, re.MULTILINE))
        self.samples = [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
                        for name, labels, value in
                        re.findall(r"^(\w+)(\{.*\})? (\S+)$", self.text, re.MULTILINE)]

    def labels(self, name):
        return [labels for each, labels, _ in self.samples if each == name]

    def __call__(self, name, **wanted):
        """The sum of the matching samples, or None."""
        values = [value for each, labels, value in self.samples
                  if each == name and wanted.items() <= labels.items()]
        return sum(values) if values else None


def wait_for(port, name, value, **labels):
    wait_until(lambda: Page(port)(name, **labels) == value, f"{name} {labels} is {value}")


def check_calls(cluster):
    node = cluster.nodes[0]
    before = Page(node.etcd)
    cluster.etcdctl(nodes=[node])("put", "k", "v" * 5000)
    with cluster.gateway(node) as gateway:
        insist(lambda: gateway.get(b"k"))
        statuses = [gateway.request("POST", "/v3/kv/deleterange", b"{}")[0] for _ in range(3)]
        assert gateway.request("POST", "/v3/kv/invented", b"{}")[0] == 404
    after = Page(node.etcd)
    assert "invented" not in after.text
    assert before("grpc_server_handled_total", grpc_method="Put") == 0
    assert after("grpc_server_handled_total", grpc_method="Put", grpc_code="OK",
                 grpc_service="etcdserverpb.KV", grpc_type="unary") == 1
    assert after("grpc_server_handled_total", grpc_method="DeleteRange",
                 grpc_code="InvalidArgument") == statuses.count(400) > 0
    for name in ("grpc_server_started_total", "grpc_server_handling_seconds_count",
                 "grpc_server_msg_received_total"):
        assert after(name, grpc_method="DeleteRange") == 3, name
    assert after("grpc_server_handling_seconds_sum", grpc_method="Put") > 0
    wait_for(node.etcd, "etcd_server_proposals_pending", 0)
    syncs = "etcd_disk_wal_fsync_duration_seconds"
    wait_until(lambda: Page(node.etcd)(f"{syncs}_sum") > before(f"{syncs}_sum"), "a sync is timed")
    after = Page(node.etcd)
    assert after(f"{syncs}_count") == after("ostraka_log_syncs_total")
    for way in ("received", "sent"):
        name = f"etcd_network_client_grpc_{way}_bytes_total"
        assert after(name) - before(name) > 5000, name
    for name in ("etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total"):
        wait_until(lambda n=name: (Page(node.etcd)(n) or 0) > (before(n) or 0), f"{name} rises")


def check_watches(cluster):
    port = cluster.nodes[0].etcd

    def open_streams():
        """The expression of etcd's dashboard."""
        page = Page(port)
        labels = {"grpc_service": "etcdserverpb.Watch", "grpc_type": "bidi_stream"}
        return (page("grpc_server_started_total", **labels)
                - page("grpc_server_handled_total", **labels))
    assert open_streams() == 0
    with Gateway(port) as gateway, gateway.stream(
            "watch", *[{"create_request": {"key": b"w"}}] * 2) as stream:
        assert stream.next()["created"] and stream.next()["created"]
        insist(lambda: gateway.put(b"w", b"1"))
        stream.events(2)
        page = Page(port)
        assert open_streams() == page("etcd_debugging_mvcc_watch_stream_total") == 1
        assert page("etcd_debugging_mvcc_watcher_total") == 2
        assert page("etcd_debugging_mvcc_events_total") >= 2
    wait_for(port, "grpc_server_handled_total", 1, grpc_method="Watch", grpc_code="Canceled")
    wait_for(port, "etcd_debugging_mvcc_watcher_total", 0)


def check_size_and_quota(cluster):
    size, quota = "etcd_mvcc_db_total_size_in_bytes", "etcd_server_quota_backend_bytes"
    with cluster.gateway() as gateway:
        # Data counts once it is flushed, and this much starts a flush.
        for i in range(55):
            insist(lambda i=i: gateway.put(b"large/%d" % i, os.urandom(1_000_000)))
    for node in cluster.nodes:
        wait_until(lambda n=node: (Page(n.etcd)(size) or 0) > 10_000_000, "the size rises")
    assert Page(cluster.nodes[0].etcd)(quota) is None
    order(cluster.nodes[0], "keyspace", "alter", "etcd", "--max-size", "1gb")
    wait_for(cluster.nodes[0].etcd, quota, 1 << 30)


def check_identity(cluster, began):
    ids = {f"{member['ID']:x}" for member in cluster.etcdctl().members()}
    for node in cluster.nodes:
        page = Page(node.etcd)
        others = ids - {page.labels("etcd_server_id")[0]["server_id"]}
        assert len(others) == 2
        wait_until(lambda n=node, o=others: o == {
            labels["To"] for labels in Page(n.etcd).labels(f"{ROUND_TRIPS}_count")}, "pings")
        assert abs(page("process_start_time_seconds") - began) < 3600
        assert page("process_resident_memory_bytes") > 1 << 20


def check_second_keyspace(cluster, ports):
    """Each address describes its own keyspace, also on a node without a replica."""
    order(cluster.nodes[0], "keyspace", "create", "second", "--api", "etcd", "--replicas", 1)
    for port in ports:
        wait_until_served(port)
        wait_for(port, "etcd_server_has_leader", 1)
        wait_until(lambda p=port: Page(p)(LEADER_CHANGES) >= 1, "the first leader is counted")
        assert Page(port)("grpc_server_started_total", grpc_method="Put") == 0
    wait_until(lambda: sum(Page(port)("etcd_server_proposals_applied_total") is None
                           for port in ports) == 2, "two nodes have no replica")


def check_names(node):
    page = Page(node.etcd)
    rows = re.findall(r"^\| (`[^|]*) \| (gauge|counter|histogram) \|", MANUAL.read_text(),
                      re.MULTILINE)
    documented = {name: kind for names, kind in rows for name in re.findall(r"`(\w+)`", names)}
    assert page.types == documented, page.types.items() ^ documented.items()
    assert page("ostraka_etcd_serving", keyspace="etcd") == 1
    assert not re.search(r"^# TYPE (?!ostraka)", node.get("/metrics")[1], re.MULTILINE)
    with RealEtcd("--metrics=extensive") as reference:
        theirs = Page(reference.port)
    for name in page.types.keys() - {ROUND_TRIPS}:  # a single member has no peers
        assert page.types[name] == theirs.types[name], name
        sample = f"{name}_bucket" if page.types[name] == "histogram" else name
        assert page.labels(sample)[0].keys() == theirs.labels(sample)[0].keys(), name
    for labels in theirs.labels("grpc_server_started_total"):
        assert page("grpc_server_started_total", **labels) is not None, labels
    if shutil.which("promtool") is not None:
        # Code 3 is for advice on names, and some of etcd's gauges end with _total.
        done = subprocess.run(["promtool", "check", "metrics"], input=page.text, text=True,
                              capture_output=True, timeout=SECONDS, check=False)
        problems = [line for line in done.stderr.splitlines()
                    if not re.match(r'etcd_\w+ non-counter metrics should not have "_total"', line)]
        assert done.returncode in (0, 3) and not problems, done.stderr


def check_leaders(cluster):
    def only_leader():
        leaders = [node for node in cluster.running() if Page(node.etcd)("etcd_server_is_leader")]
        return len(leaders) == 1 and leaders[0]

    def leader_and_counts():
        leader = only_leader()
        counts = {node: Page(node.etcd)(LEADER_CHANGES) for node in cluster.nodes}
        return leader and only_leader() is leader and (leader, counts)
    leader, before = wait_until(leader_and_counts, "one node leads")
    leader.kill()
    for node in cluster.running():
        wait_until(lambda n=node: Page(n.etcd)(LEADER_CHANGES) > before[n], "a change is counted")
        wait_for(node.etcd, "etcd_server_has_leader", 1)

    # The leader accepts a write that it cannot commit, unless it has already stepped down.
    last = wait_until(only_leader, "another node leads")
    failed = Page(last.etcd)("etcd_server_proposals_failed_total")
    follower = next(node for node in cluster.running() if node is not last)
    with cluster.gateway(last) as gateway, ThreadPoolExecutor() as threads:
        insist(lambda: gateway.put(b"k", b"kept"))
        follower.kill()
        write = threads.submit(gateway.put, b"k", b"lost")
        pending = wait_until(
            lambda: Page(last.etcd)("etcd_server_proposals_pending") or write.done() and "ended",
            "the write is pending")
        assert isinstance(write.exception(), EtcdError), write
        timed_out = write.exception().text == "etcdserver: request timed out"
        assert pending == 1 or not timed_out
    wait_for(last.etcd, "etcd_server_has_leader", 0)
    page = Page(last.etcd)
    assert page("etcd_server_is_leader") == 0
    assert page("grpc_server_handled_total", grpc_method="Put", grpc_code="Unavailable") >= 1
    assert page("etcd_server_proposals_failed_total") >= failed + timed_out


def main():
    with EtcdCluster(3) as cluster:
        second = free_ports(3)
        for node, port in zip(cluster.nodes, second):
            node.flags += ["--etcd", f"second=127.0.0.1:{port}"]
        began = time.time()
        cluster.start_all()
        wait_until(lambda: all(Page(node.etcd)("etcd_server_proposals_applied_total")
                               for node in cluster.nodes), "every node has a replica")
        check_calls(cluster)
        check_watches(cluster)
        check_size_and_quota(cluster)
        check_identity(cluster, began)
        check_second_keyspace(cluster, second)
        check_names(cluster.nodes[0])
        check_leaders(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
