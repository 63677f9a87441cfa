"""A running Kubernetes control plane moves from etcd to Ostraka with `import --follow`, and back
with `etcdctl snapshot save`. Each store takes the address of the previous one, so the informers of
kube-apiserver and of the controllers must recover without a restart.

The programs must be in PATH; conda-forge's kubernetes-server has them."""

import json
import shutil
import signal
import sys

from etcd_backup_test import import_from
from etcd_follow_test import read_until
from etcd_servers import EtcdCluster, RealEtcd, wait_until_served
from harness import wait_until
from kubernetes_test import DEPLOYMENT, DEPLOYMENTS, PODS, ControlPlane, require_programs
from program import end


def pod_versions(kubernetes, query=""):
    status, body = kubernetes.request("GET", PODS + query)
    return status == 200 and {(pod["metadata"]["uid"], pod["metadata"]["resourceVersion"])
                              for pod in json.loads(body)["items"]}


def scale(kubernetes, count):
    """Returns the Pods. The cache that serves the second list is filled by a watch."""
    kubernetes.scale(count)

    def settled():
        stored = pod_versions(kubernetes)
        return stored and len(stored) == count and stored == pod_versions(kubernetes,
                                                                          "?resourceVersion=0")
    kubernetes.wait(settled, f"the store and the watch cache have {count} Pods")
    return pod_versions(kubernetes)


def await_same(kubernetes, pods):
    kubernetes.wait(lambda: pod_versions(kubernetes) == pods == pod_versions(
        kubernetes, "?resourceVersion=0"), "the same Pods are served")


def main():
    require_programs()
    with EtcdCluster(1) as cluster, ControlPlane(cluster) as kubernetes:
        cluster.start_all()
        node, file = cluster.nodes[0], f"{cluster.folder}/snapshot.db"
        wait_until(lambda: node.status()["cluster_version"] >= 6, "cluster version 6")
        with RealEtcd() as etcd:
            kubernetes.store_ports = [etcd.port]
            kubernetes.start()
            kubernetes.wait(lambda: kubernetes.request("POST", DEPLOYMENTS, DEPLOYMENT)[0]
                            in (201, 409), "the Deployment is created")
            tool = import_from(etcd.port, node, "--follow")
            read_until(tool, "press Ctrl-C")
            pods = scale(kubernetes, 30)
            server = kubernetes.processes["kube-apiserver"]
            server.send_signal(signal.SIGSTOP)
            tool.send_signal(signal.SIGINT)
            end(tool, 0, "imported")
        node.kill()
        node.flags[node.flags.index("--etcd") + 1] = f"127.0.0.1:{etcd.port}"
        node.etcd = etcd.port
        node.start()
        wait_until_served(node.etcd)
        server.send_signal(signal.SIGCONT)
        await_same(kubernetes, pods)
        pods = scale(kubernetes, 40)

        cluster.etcdctl()("snapshot", "save", file)
        etcd.snapshot = file
        if shutil.which("etcdutl") is not None:
            # The caches see changes that the snapshot lacks. etcd 3.4 has no way to skip them.
            scale(kubernetes, 5)
            etcd.restore_flags = ("--bump-revision=1000000000", "--mark-compacted")
        node.kill()
        with etcd:
            await_same(kubernetes, pods)
            scale(kubernetes, 10)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
