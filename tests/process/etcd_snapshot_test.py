"""Snapshot files in both directions between Ostraka and the etcd in PATH."""

import os
import pathlib
import sys

from backups import at
from certificates import Authority
from etcd_backup_test import (LEASE, check_history_is_compacted, check_leases, contents, empty,
                              fill, refusal)
from etcd_client import Etcdctl
from etcd_servers import EtcdCluster, RealEtcd, snapshot_tool
from etcd_snapshot_file import download
from harness import wait_until
from program import FAILED, USAGE, begin, end


def add_users(gateway):
    for name in ("root", "reader"):
        gateway.call("auth/role/add", name=name)
        gateway.call("auth/user/add", name=name, password="old", options={})
        gateway.call("auth/user/grant", user=name, role=name)
    gateway.call("auth/role/grant", name="reader", perm={"key": b"/k/1", "range_end": b"/k/2"})
    gateway.call("auth/enable")


def check_users(gateway, set_password):
    assert "user name is empty" in refusal(gateway.get, b"/k/1")
    for password in ("old", ""):
        assert "authentication failed" in refusal(gateway.log_in, "reader", password)
    set_password()
    gateway.log_in("reader", "new")
    assert gateway.get(b"/k/1") == b"again"
    assert "permission denied" in refusal(gateway.get, b"/k/3")
    assert "permission denied" in refusal(gateway.put, b"/k/1", b"")


def check_way_back(cluster, gateway, file):
    """Enough data for a tree of three levels, with revisions in another order than the keys."""
    fill(gateway)
    for number in range(150, 0, -1):
        gateway.put(b"/large/%d" % number, os.urandom(70_000))
    gateway.call("kv/deleterange", key=b"/k/7")
    keys, revision = contents(gateway), gateway.revision()
    assert download(gateway) == (revision, keys)
    leader = cluster.etcd_leader()
    leader.kill()
    cluster.etcdctl(nodes=cluster.running()[:1])("snapshot", "save", file)
    leader.start()
    assert f'"revision":{revision}' in snapshot_tool("status", file, "--write-out=json")
    with RealEtcd(snapshot=file) as etcd, etcd.gateway() as restored:
        assert contents(restored) == keys and restored.revision() == revision + 1
        check_leases(restored, 1000)
        check_history_is_compacted(restored, revision)
        with restored.watch(key=b"\0", range_end=b"\0", start_revision=revision + 1) as watch:
            written = restored.put(b"/k/1", b"next")
            assert [e["kv"]["mod_revision"] for e in watch.events(1)] == [written]
        # These change, split and merge the pages that Ostraka wrote.
        restored.call("kv/deleterange", key=b"/large/", range_end=b"/large/9")
        restored.call("kv/compaction", revision=restored.revision(), physical=True)
        keys = contents(restored)
        etcd.etcdctl()("snapshot", "save", f"{file}.again")
        etcd.etcdctl()("defrag")
    with RealEtcd(snapshot=f"{file}.again") as etcd, etcd.gateway() as restored:
        assert contents(restored) == keys


def check_snapshot_without_a_quorum(cluster):
    survivor, *others = cluster.nodes
    with cluster.gateway(survivor) as gateway:
        keys = contents(gateway)
        wait_until(lambda: gateway.call("maintenance/hashkv", revision=0)["hash_revision"]
                   == str(gateway.revision()), "the survivor's replica has every write")
        for node in others:
            node.kill()
        wait_until(lambda: "errors" in gateway.call("maintenance/status"), "it has no leader")
        assert download(gateway)[1] == keys
    for node in others:
        node.start()


def set_password_by_certificate(etcd, folder):
    """The manual's step: a client certificate identifies root, which has no password."""
    authority = Authority(folder, "ca")
    server, root = authority.issue("server"), authority.issue("root")
    url = f"https://127.0.0.1:{etcd.port}"
    etcd.kill()
    etcd.spawn("--client-cert-auth", f"--trusted-ca-file={authority.cert}",
               f"--cert-file={server.cert}", f"--key-file={server.key}",
               f"--listen-client-urls={url}", f"--advertise-client-urls={url}")
    as_root = Etcdctl([etcd.port], f"--cacert={authority.cert}", f"--cert={root.cert}",
                      f"--key={root.key}", scheme="https")
    as_root("user", "passwd", "reader", "--interactive=false", text="new\n")
    etcd.kill()
    etcd.start()


def check_way_back_with_users(cluster, gateway, file):
    add_users(gateway)
    first = cluster.nodes[:1]
    cluster.etcdctl("--user=reader:old", nodes=first).refused("permission denied", "snapshot",
                                                              "save", file)
    cluster.etcdctl("--user=root:old", nodes=first)("snapshot", "save", file)
    with RealEtcd(snapshot=file) as etcd, etcd.gateway() as restored:
        def set_password():
            set_password_by_certificate(etcd, pathlib.Path(cluster.folder))
            restored.connection.close()
        check_users(restored, set_password)


def check_damaged_files(node, gateway, file):
    whole, damaged = pathlib.Path(file).read_bytes(), pathlib.Path(f"{file}.damaged")
    for content, reason in ((whole.replace(b"again", b"AGAIN"), "checksum does not match"),
                            (whole[:20_000], "truncated"), (b"", "meta page"),
                            (bytes(100) + whole[100:], "meta page"),
                            (whole[:-32], "--skip-hash-check")):
        damaged.write_bytes(content)
        end(begin("import", damaged, "--keyspace", "etcd", *at(node)), USAGE, reason)
    end(begin("import", damaged, "--skip-hash-check", *at(node)), FAILED,
        "OSTRAKA_ETCD_ROOT_PASSWORD")
    end(begin("import", file, "--follow", *at(node)), USAGE, "requires a running etcd")
    end(begin("import", file, "--no-users", "--etcd-max-request-bytes", 1024, *at(node)), FAILED,
        "nothing was imported")
    end(begin("import", file, *at(node)), FAILED, "OSTRAKA_ETCD_ROOT_PASSWORD")
    assert gateway.revision() == 1


def check_import(node, gateway, file):
    with RealEtcd("--bcrypt-cost=4") as etcd, etcd.gateway() as source:
        fill(source)
        source.call("kv/compaction", revision=source.put(b"/k/3", b"new"), physical=True)
        source.call("kv/deleterange", key=b"/k/4", range_end=b"/k/5")
        wait_until(lambda: source.call("lease/timetolive", ID=LEASE)["TTL"] <= 997,
                   "the lease has less than its full time")
        keys = contents(source)
        add_users(source)
        etcd.etcdctl("--user=root:old")("snapshot", "save", file)
        source.log_in("root", "old")
        seen = source.put(b"after", b"the snapshot")
    check_damaged_files(node, gateway, file)

    end(begin("import", file, "--no-users", *at(node)), 0,
        f"imported: {len(keys)} keys and 2 leases", "authentication was not enabled")
    assert contents(gateway) == keys
    check_leases(gateway, 1000)
    check_history_is_compacted(gateway, seen + 1)
    revision = gateway.revision()
    empty(gateway)

    end(begin("import", file, *at(node), prefix=("env", "OSTRAKA_ETCD_ROOT_PASSWORD=new")), 0,
        "2 users and 2 roles; authentication is enabled", "user passwd': reader")

    def set_password():
        gateway.log_in("root", "new")
        assert contents(gateway) == keys and gateway.revision() > revision
        gateway.call("auth/user/changepw", name="reader", password="new")
    check_users(gateway, set_password)


def main():
    with EtcdCluster(3) as cluster:
        cluster.start_all()
        file = f"{cluster.folder}/snapshot.db"
        with cluster.gateway() as gateway:
            check_way_back(cluster, gateway, file)
        cluster.wait_until_served()
        check_snapshot_without_a_quorum(cluster)
        cluster.wait_until_served()
        with cluster.gateway() as gateway:
            check_way_back_with_users(cluster, gateway, file)
    with EtcdCluster(1) as cluster:
        cluster.start_all()
        with cluster.gateway() as gateway:
            check_import(cluster.nodes[0], gateway, f"{cluster.folder}/snapshot.db")
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
