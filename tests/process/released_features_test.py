"""The current program opens released data with the features of cluster versions 4 and 5
(tests/released): it continues the links between the clusters, the change stream and the backups,
before and after the cluster version is raised."""

import sys
import time

from backups import ask
from clock_shift import ClockShift
from etcd_servers import EtcdCluster
from harness import wait_until
from released_data_test import ARCHIVES, unpack, version
from released_features import (KEY_FILE, ORDERS, STREAM, Deployment, changed_keys, check_followed,
                               check_user, has_carts)

ENCRYPTED = ("encrypted", "--encryption-key-file", KEY_FILE)


def set_clocks(nodes, offset, folder):
    """Retention periods and leases must not depend on the age of the archive."""
    for node in nodes:
        ClockShift(node).set_wall(offset)
        node.prefix = ["env", "-C", str(folder), *node.prefix]


def check(deployment, content, parts):
    deployment.check(parts)
    check_user(deployment.primary)
    kinds = ("text", "hash", "deleted")
    assert changed_keys(deployment.primary, content["cursor"]) == \
        {"last", *(f"{kind}:{part}" for part in parts[1:] for kind in kinds)}
    assert ask(deployment.primary.nodes[0], ORDERS, ("XPENDING", STREAM, "indexer"))[0][0] == 2


def raise_versions(deployment):
    for node in deployment.nodes:
        assert node.stop() == 0, node.last_line()
        node.flags += ["--raise-version-after", "0"]
    deployment.start()
    for cluster in deployment.clusters:
        newest = cluster.nodes[0].status()["nodes"][0]["cluster_version_known"]
        wait_until(lambda: version(cluster) == newest, "the cluster version is raised")


def check_restore(deployment, offset, parts, *words):
    with EtcdCluster(3) as cluster:
        set_clocks(cluster.nodes, offset, deployment.folder)
        cluster.start_all()
        deployment.add_store(cluster, "restored-store")
        deployment.order(cluster, "backup", "restore", *words,
                         "--http", f"127.0.0.1:{cluster.nodes[0].http}", redis=True)
        check_followed(cluster, parts)
        return has_carts(cluster, parts)


def check_etcd_revisions(deployment, offset, cluster_version):
    """A release before cluster version 6 may have restored its backup before, at a revision of 16
    digits."""
    by_default = 16 if cluster_version < 6 else 14
    for flags, digits in (((), by_default), (("--etcd-short-revisions",), 14)):
        with EtcdCluster(1) as cluster:
            set_clocks(cluster.nodes, offset, deployment.folder)
            cluster.start_all()
            deployment.order(cluster, "backup", "restore", *ENCRYPTED, "--point", 1, "--keyspace",
                             "etcd", *flags, "--http", f"127.0.0.1:{cluster.nodes[0].http}",
                             redis=True)
            with cluster.gateway() as gateway:
                assert len(str(gateway.revision())) == digits, gateway.revision()


def check_archive(archive):
    with Deployment(fixed=True) as deployment:
        content = unpack(archive, deployment.folder)
        offset = content["made"] + 60 - time.time()
        set_clocks(deployment.nodes, offset, deployment.folder)
        parts = list(content["parts"])
        deployment.start()
        check(deployment, content, parts)
        released_version = version(deployment.primary)
        parts.append("opened")
        deployment.write(parts[-1])
        check(deployment, content, parts)

        raise_versions(deployment)
        parts.append("raised")
        deployment.write(parts[-1])
        deployment.kill()
        deployment.start()
        check(deployment, content, parts)
        for words in (ENCRYPTED, ("continuous", "--continuous", "6h")):
            deployment.order(deployment.primary, "backup", "create", *words, redis=True)
        deployment.switch_over_and_back("switched")
        deployment.check([*parts, "switched"])
        deployment.kill()

        # The latest point builds on the points of the release.
        assert check_restore(deployment, offset, parts, *ENCRYPTED)
        check_restore(deployment, offset, parts[:2], "continuous", "--at", content["between_ms"])
        check_etcd_revisions(deployment, offset, released_version)


def main():
    archives = sorted(ARCHIVES.glob("*/features.tar.xz"))
    assert archives, f"{ARCHIVES} holds no data with these features"
    for archive in archives:
        check_archive(archive)
        print(f"  {archive.relative_to(ARCHIVES)}", flush=True)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
