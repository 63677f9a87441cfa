"""kube-apiserver stores its objects in two data centres and a log-only witness, and each of the
three sites is lost in turn. Prints the time until the API accepts writes again.

The programs must be in PATH; conda-forge's kubernetes-server has them."""

import itertools
import json
import time

from etcd_servers import EtcdCluster
from harness import wait_until
from kubernetes_test import DEPLOYMENT, DEPLOYMENTS, SECONDS, ControlPlane, require_programs
from program import tool
from two_sites import TWO_SITES, await_labels, await_placement, label_nodes, nodes_of

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


class ConfigMaps:
    def __init__(self, kubernetes):
        self.kubernetes, self.numbers, self.acknowledged = kubernetes, itertools.count(), set()

    def create(self):
        def is_created():
            name = f"map{next(self.numbers)}"
            body = {"metadata": {"name": name}}
            return self.kubernetes.request("POST", CONFIG_MAPS, body)[0] == 201 and name
        self.acknowledged.add(wait_until(is_created, "a ConfigMap is created", SECONDS))

    def check(self):
        def listed():
            status, body = self.kubernetes.request("GET", CONFIG_MAPS)
            return status == 200 and json.loads(body)
        items = wait_until(listed, "the ConfigMaps are listed", SECONDS)["items"]
        names = {each["metadata"]["name"] for each in items}
        assert self.acknowledged <= names, f"lost: {self.acknowledged - names}"


def lose_site(cluster, kubernetes, maps, zone, pods):
    """A data centre has the leader when it is lost."""
    lost = nodes_of(cluster, zone)
    survivor = next(node for node in cluster.nodes if node not in lost)

    def is_ready():
        shard = await_placement(survivor, "etcd", voters=5, log_only=1)
        return (zone in ("w", cluster.node(shard["leader"]).zone) or
                tool(survivor, "shard", "transfer", shard["id"], "--to",
                     lost[0].name).returncode == 0)
    for _ in range(20):
        maps.create()
    wait_until(is_ready, f"site {zone} is ready to be lost")
    kubernetes.scale(pods)
    began = time.monotonic()
    for node in lost:
        node.kill()
    maps.create()
    print(f"writes resume {time.monotonic() - began:.1f} s after the loss of {zone}", flush=True)
    maps.check()
    kubernetes.await_pods(pods)
    for node in lost:
        node.start()
    cluster.wait_until_whole()
    cluster.wait_until_served()


def main():
    require_programs()
    with EtcdCluster(5) as cluster, ControlPlane(cluster) as kubernetes:
        label_nodes(cluster)
        cluster.start_all()
        await_labels(cluster)
        wait_until(lambda: tool(cluster.nodes[0], "keyspace", "alter", "etcd",
                                *TWO_SITES).returncode == 0, "the keyspace is placed by zone")
        kubernetes.start()
        kubernetes.wait(lambda: kubernetes.request("POST", DEPLOYMENTS, DEPLOYMENT)[0]
                        in (201, 409), "the Deployment is created")
        kubernetes.await_pods(20)
        maps = ConfigMaps(kubernetes)
        for zone, pods in (("a", 40), ("b", 10), ("w", 30)):
            lose_site(cluster, kubernetes, maps, zone, pods)
        maps.check()
    print("ok")


if __name__ == "__main__":
    main()
