"""kube-apiserver stores its objects in Ostraka, and its controllers scale a Deployment while
Ostraka's leader is killed. There is no kubelet, so the Pods are only objects.

The programs must be in PATH; conda-forge's kubernetes-server has them."""

import contextlib
import http.client
import json
import pathlib
import shutil
import ssl
import subprocess
import sys
import time

from certificates import Authority
from etcd_client import EtcdError
from etcd_servers import EtcdCluster
from harness import die_with_parent, free_ports, skip, wait_until

SECONDS = 300  # only bounds a hang
TOKEN = "test-token"
# kube-apiserver deletes a Pod with two writes. If a killed node interrupts the second one, the Pod
# stays in the state Terminating until podgc removes it.
CONTROLLERS = "deployment,replicaset,garbagecollector,podgc"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
PODS = "/api/v1/namespaces/default/pods"
DEPLOYMENT = {"metadata": {"name": "web"}, "spec": {
    "replicas": 20, "selector": {"matchLabels": {"app": "web"}},
    "template": {"metadata": {"labels": {"app": "web"}},
                 "spec": {"containers": [{"name": "web", "image": "never-pulled"}]}}}}


class ControlPlane:
    def __init__(self, cluster):
        self.cluster, self.folder = cluster, pathlib.Path(cluster.folder)
        self.store_ports = [node.etcd for node in cluster.nodes]
        self.port = free_ports(1)[0]
        self.authority = Authority(self.folder, "ca")
        self.tls = ssl.create_default_context(cafile=self.authority.cert)
        self.processes = {}

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for name, process in self.processes.items():
            process.kill()
            process.wait()
            if kind is not None:
                print(f"--- {name}\n{self.log(name)[-4000:]}")

    def log(self, name):
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def spawn(self, name, *flags):
        with open(self.folder / f"{name}.log", "wb") as log:
            self.processes[name] = subprocess.Popen(
                [shutil.which(name), *flags], cwd=self.folder, env={}, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, preexec_fn=die_with_parent)

    def start(self, controllers=CONTROLLERS, *server_flags):
        own, url = self.authority.issue("apiserver"), f"https://127.0.0.1:{self.port}"
        (self.folder / "tokens.csv").write_text(f"{TOKEN},admin,1,system:masters\n")
        (self.folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": url, "certificate-authority": str(self.authority.cert)}}],
            "users": [{"name": "admin", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))
        endpoints = ",".join(f"http://127.0.0.1:{port}" for port in self.store_ports)
        self.spawn("kube-apiserver", f"--etcd-servers={endpoints}", "--etcd-compaction-interval=9s",
                   "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
                   f"--secure-port={self.port}", "--endpoint-reconciler-type=none",
                   f"--tls-cert-file={own.cert}", f"--tls-private-key-file={own.key}",
                   "--service-cluster-ip-range=10.0.0.0/24", f"--service-account-issuer={url}",
                   f"--service-account-key-file={own.cert}",
                   f"--service-account-signing-key-file={own.key}", "--token-auth-file=tokens.csv",
                   "--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount",
                   *server_flags)
        self.wait(lambda: self.request("GET", "/readyz")[0] == 200, "kube-apiserver is ready")
        self.spawn("kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0",
                   "--leader-elect=false", f"--controllers={controllers}")

    def wait(self, condition, what):
        def checked():
            for name, process in self.processes.items():
                assert process.poll() is None, f"{name} has ended"
            time.sleep(0.2)
            return condition()
        wait_until(checked, what, SECONDS)
        print(what, flush=True)

    def request(self, method, path, body=None):
        """The status and the body; status 0 if the server does not answer."""
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": f"application/{kind}"}
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60,
                                                 context=self.tls)
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, response.read()
        return 0, b""

    def pods(self):
        """The names of the Pods, read in pages; None after an error."""
        names, token = [], ""
        while True:
            status, body = self.request("GET", f"{PODS}?limit=7&continue={token}")
            if status != 200:
                return None
            page = json.loads(body)
            names += [pod["metadata"]["name"] for pod in page["items"]]
            if not (token := page["metadata"].get("continue")):
                return names

    def scale(self, replicas):
        self.wait(lambda: self.request("PATCH", f"{DEPLOYMENTS}/web",
                                       {"spec": {"replicas": replicas}})[0] == 200,
                  f"the Deployment asks for {replicas} Pods")

    def await_pods(self, count):
        """Kubernetes and the store must agree."""
        def agree():
            names = self.pods()
            with contextlib.suppress(OSError, EtcdError), self.cluster.gateway() as gateway:
                keys = gateway.list(b"/registry/pods/default/", keys_only=True)
                return len(keys) == count and names == [
                    kv["key"].decode().rpartition("/")[2] for kv in keys]
            return False
        self.wait(agree, f"there are {count} Pods")


def is_compacted(cluster):
    try:
        with cluster.gateway() as gateway:
            gateway.get(b"any", revision=2)
    except EtcdError as error:
        return error.text.endswith("has been compacted")
    return False


def require_programs():
    for program in ("kube-apiserver", "kube-controller-manager"):
        if shutil.which(program) is None:
            skip(f"{program} is not in PATH")


def main():
    require_programs()
    with EtcdCluster(3) as cluster, ControlPlane(cluster) as kubernetes:
        cluster.start_all()
        kubernetes.start()
        kubernetes.wait(lambda: kubernetes.request("POST", DEPLOYMENTS, DEPLOYMENT)[0]
                        in (201, 409), "the Deployment is created")
        kubernetes.await_pods(20)
        leader = cluster.etcd_leader()
        kubernetes.scale(60)
        leader.kill()
        kubernetes.await_pods(60)
        leader.start()
        kubernetes.scale(5)
        kubernetes.await_pods(5)
        kubernetes.wait(lambda: is_compacted(cluster), "kube-apiserver has compacted the history")
        kubernetes.wait(lambda: kubernetes.request("DELETE", f"{DEPLOYMENTS}/web")[0] in (200, 404),
                        "the Deployment is deleted")
        kubernetes.await_pods(0)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
