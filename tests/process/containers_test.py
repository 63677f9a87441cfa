"""The Compose file and the Helm chart. docker-compose resolves the first. helm installs the second
into a real kube-apiserver, whose StatefulSet controller creates the Pods. The test then takes the
place of the scheduler and the container engine, and runs the exact commands in namespaces.

The programs must be in PATH. conda-forge has them in docker-compose, kubernetes-helm and
kubernetes-server. Arguments choose among the parts: compose, helm, helm-tls."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import ssl
import subprocess
import sys
import tempfile
import time
import types

from container_runtime import USER, Runtime
from etcd_servers import RealEtcd
from harness import Redis, wait_until
from kubernetes_test import SECONDS, ControlPlane
from namespaces import enter, run

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = str(ROOT / "packaging/helm/ostraka")
PASSWORD, PEER_SECRET = "a $(password) with 'quotes'", "the-secret-of-all-nodes"
PROGRAMS = ("docker-compose", "helm", "kube-apiserver", "kube-controller-manager", "etcd")
ZONE = "topology.kubernetes.io/zone"


def wait(condition, what):
    found = wait_until(lambda: condition() or time.sleep(1), what, SECONDS)
    print(what, flush=True)
    return found


def members_of(container, *login):
    """Name -> (identifier, role)."""
    listed = json.loads(container.execute("ostraka", "member", "list", "--json", *login) or "{}")
    return {each["name"]: (each["id"], each["role"]) for each in listed.get("members", [])}


def check_compose(runtime):
    os.environ.update(OSTRAKA_PASSWORD=PASSWORD, OSTRAKA_PEER_SECRET=PEER_SECRET)
    project = json.loads(run("docker-compose", "-f", str(ROOT / "packaging/compose/compose.yaml"),
                             "config", "--format", "json"))
    entry_point = json.loads(re.search("^ENTRYPOINT (.*)", (ROOT / "Containerfile").read_text(),
                                       re.MULTILINE)[1])
    services = project["services"]
    assert len({service["volumes"][0]["source"] for service in services.values()}) == 3

    def start(name):
        service = services[name]
        container = runtime.container(service["hostname"], name)
        assert service["volumes"][0]["target"] == "/data"
        for secret in service["secrets"]:
            variable = project["secrets"][secret["source"]]["environment"]
            container.add_file(f"/run/secrets/{secret['source']}", os.environ[variable].encode(),
                               0o444)
        container.start([*entry_point, *service["command"]])
        return container

    def await_health(*containers):
        for each in containers:
            check = services[each.name]["healthcheck"]["test"][1:]
            wait(lambda: each.execute(*check), f"{each.name} is healthy")

    nodes = [start(name) for name in services]
    await_health(*nodes)
    with Redis(6379, host=nodes[0].host, password=PASSWORD) as client:
        client.insist("SET", "greeting", "hello")
    for node in nodes:
        node.stop()
    await_health(*[start(name) for name in services])
    nodes[0].kill()
    nodes[0].new_volume()
    await_health(start(nodes[0].name))
    with Redis(6379, host=nodes[0].host, password=PASSWORD) as client:
        assert client.insist("GET", "greeting") == b"hello"
    login = ("--password-file", "/run/secrets/password")
    assert wait(lambda: members_of(nodes[0], *login), "the members are listed")["ostraka-0"][0] == 4


class Release:
    """One installation of the chart, in a namespace that enforces the restricted Pod standard."""

    def __init__(self, kubernetes, runtime, name, has_tls):
        self.kubernetes, self.runtime, self.name, self.has_tls = kubernetes, runtime, name, has_tls
        self.path = f"/api/v1/namespaces/{name}"
        self.pods = {}
        self.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.values = ["--set=image.repository=never-pulled", "--set=auth.secretName=auth"]
        self.add_secret("auth", {"password": PASSWORD.encode(),
                                 "peer-secret": PEER_SECRET.encode()})
        if has_tls:
            files = {"ca.crt": kubernetes.authority.cert.read_bytes()}
            for pod in (f"{name}-{i}" for i in range(4)):
                made = kubernetes.authority.issue(
                    pod, f"DNS:{pod}", f"DNS:{pod}.{name}-peers.{name}.svc.cluster.local")
                files |= {f"{pod}.crt": made.cert.read_bytes(), f"{pod}.key": made.key.read_bytes()}
            self.add_secret("tls", files)
            self.values.append("--set=tls.secretName=tls")

    def call(self, method, path, body=None):
        status, text = self.kubernetes.request(method, path, body)
        assert status in (200, 201), f"{method} {path}: {status} {text}"
        return json.loads(text)

    def add_secret(self, name, files):
        self.call("POST", f"{self.path}/secrets", {"metadata": {"name": name}, "data": {
            key: base64.b64encode(value).decode() for key, value in files.items()}})

    def secret(self, name):
        data = self.call("GET", f"{self.path}/secrets/{name}")["data"]
        return {key: base64.b64decode(value) for key, value in data.items()}

    def install(self, replicas):
        run("helm", "upgrade", "--install", self.name, CHART, "--namespace", self.name,
            f"--kubeconfig={self.kubernetes.folder}/kubeconfig", *self.values,
            f"--set=replicas={replicas}")
        wait(lambda: len(self.call("GET", f"{self.path}/pods")["items"]) == replicas,
             f"the StatefulSet has {replicas} Pods")
        for i in range(len(self.pods), replicas):
            path = f"{self.path}/pods/{self.name}-{i}"
            self.call("POST", f"{path}/binding", {"metadata": {"name": f"{self.name}-{i}"},
                                                  "target": {"kind": "Node", "name": f"m{i}"}})
            self.pods[i] = self.call("GET", path)

    def value_of(self, pod, source):
        if reference := source.get("configMapKeyRef"):
            data = self.call("GET", f"{self.path}/configmaps/{reference['name']}")["data"]
            return data[reference["key"]]
        if reference := source.get("secretKeyRef"):
            return self.secret(reference["name"])[reference["key"]].decode()
        return {"metadata.name": pod["metadata"]["name"], "spec.nodeName": pod["spec"]["nodeName"],
                f"metadata.labels['{ZONE}']": pod["metadata"]["labels"].get(ZONE, "")
                }[source["fieldRef"]["fieldPath"]]

    def start(self, i):
        """Does what the kubelet does with a Pod."""
        pod, spec = self.pods[i], self.pods[i]["spec"]
        service = self.call("GET", f"{self.path}/services/{spec['subdomain']}")["spec"]
        assert service["publishNotReadyAddresses"] and service["clusterIP"] == "None"
        assert service["selector"].items() <= pod["metadata"]["labels"].items()
        assert spec["securityContext"]["runAsUser"] == spec["securityContext"]["fsGroup"] == USER
        domain = f"{spec['subdomain']}.{self.name}.svc.cluster.local"
        container = self.runtime.container(spec["hostname"], f"{spec['hostname']}.{domain}")
        (wanted,) = spec["containers"]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        for mount in wanted["volumeMounts"]:
            if secret := volumes[mount["name"]].get("secret"):
                for key, value in self.secret(secret["secretName"]).items():
                    container.add_file(f"{mount['mountPath']}/{key}", value, secret["defaultMode"])
            else:
                assert mount["mountPath"] == "/data"
        variables = {each["name"]: self.value_of(pod, each["valueFrom"]) for each in wanted["env"]}
        container.environment = variables
        container.start([re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word)
                         for word in (*wanted["command"], *wanted["args"])])
        return container

    def passes(self, i, probe):
        container = self.runtime.containers[f"{self.name}-{i}"]
        container.check_running()
        (wanted,) = self.pods[i]["spec"]["containers"]
        request = wanted[probe]["httpGet"]
        port = next(p["containerPort"] for p in wanted["ports"] if p["name"] == request["port"])
        if request["scheme"] == "HTTPS":
            tls = ssl.create_default_context(cafile=self.kubernetes.authority.cert)
            tls.check_hostname = False  # probes go to the IP address
            connection = http.client.HTTPSConnection(container.host, port, timeout=10, context=tls)
        else:
            connection = http.client.HTTPConnection(container.host, port, timeout=10)
        with contextlib.suppress(OSError), contextlib.closing(connection):
            connection.request("GET", request["path"])
            return connection.getresponse().status == 200
        return False

    def await_ready(self, *indexes):
        for i in indexes:
            wait(lambda: all(self.passes(i, f"{probe}Probe")
                             for probe in ("startup", "liveness", "readiness")),
                 f"{self.name}-{i} passes its probes")


def check_release(release):
    name = release.name
    release.install(3)
    budget = f"/apis/policy/v1/namespaces/{name}/poddisruptionbudgets/{name}"
    wait(lambda: release.call("GET", budget)["status"]["desiredHealthy"] == 2,
         "the disruption budget keeps two Pods")
    pods = [release.start(i) for i in range(3)]
    release.await_ready(0, 1, 2)
    wait(lambda: pods[0].execute("ostraka", "put", "greeting", "hello") is not None,
         "a key is written")

    release.install(4)
    sets = release.call("GET", f"/apis/apps/v1/namespaces/{name}/statefulsets/{name}")
    assert sets["status"]["currentRevision"] == sets["status"]["updateRevision"], "no Pod restarts"
    pods.append(release.start(3))
    release.await_ready(3)

    def labels():
        listed = json.loads(pods[0].execute("ostraka", "node", "list", "--json") or "{}")
        return [node["labels"] for node in listed.get("nodes", [])]
    wait(lambda: labels() == [*({"host": f"m{i}", "zone": f"z{i}"} for i in range(3)),
                              {"host": "m3"}], "the nodes have the labels of their machines")

    pods[1].stop()
    pods[2].stop()
    wait(lambda: not release.passes(0, "readinessProbe"), "a Pod without a quorum is not ready")
    assert release.passes(0, "livenessProbe")
    release.start(1)
    release.start(2)
    release.await_ready(0, 1, 2, 3)

    pods[0].kill()
    pods[0].new_volume()
    release.start(0)
    release.await_ready(0)
    assert wait(lambda: members_of(pods[0]), "the members are listed")[f"{name}-0"][0] == 5
    wait(lambda: "hello" in (pods[0].execute("ostraka", "get", "greeting") or ""),
         "the key is read")


def check_values():
    valid = ["--set=image.repository=i", "--set=auth.secretName=a"]
    run("helm", "lint", "--strict", CHART, *valid)
    for values, complaint in ((valid[:1], "auth.secretName"), (valid[1:], "image.repository"),
                              ([*valid, "--set=replicas=0"], "replicas"),
                              ([*valid, "--set=tls.secretname=typo"], "secretname")):
        done = subprocess.run(["helm", "template", CHART, *values], capture_output=True, text=True,
                              check=False)
        assert done.returncode != 0 and complaint in done.stderr, (values, done.stderr)
    for value, automatic in (("replicas=3", ["cache", "block-cache"]), ("resources=null", []),
                             ("extraArgs={--cache-mb=9}", ["block-cache"])):
        text = run("helm", "template", CHART, *valid, f"--set={value}")
        assert re.findall(r"- --([\w-]+)-mb=auto", text) == automatic, value


def check_tls_ports():
    """Follows each port of the clients' Service to the flag that opens it."""
    text = run("helm", "template", CHART, "--set=image.repository=i", "--set=auth.secretName=a",
               "--set=tls.secretName=t")
    targets = dict(re.findall(r"port: (\d+), targetPort: (\w+)", text))
    opened = dict(re.findall(r"name: (\w+), containerPort: (\d+)", text))
    for port, flag in (("6379", "--redis-tls"), ("8379", "--http-tls")):
        assert f"- {flag}=0.0.0.0:{opened[targets[port]]}\n" in text, port
    assert "- --peer-tls=on\n" in text and not re.search(r"- --(redis|http)=", text)


def check_chart(runtime, parts):
    check_values()
    check_tls_ports()
    with RealEtcd() as etcd, ControlPlane(types.SimpleNamespace(
            folder=runtime.folder, nodes=[types.SimpleNamespace(etcd=etcd.port)])) as kubernetes:
        kubernetes.start("statefulset,disruption",
                         "--feature-gates=PodTopologyLabelsAdmission=true")
        for i in range(4):
            machine = {"metadata": {"name": f"m{i}", "labels": {ZONE: f"z{i}"} if i < 3 else {}}}
            assert kubernetes.request("POST", "/api/v1/nodes", machine)[0] == 201
        for part in parts:
            check_release(Release(kubernetes, runtime, part, has_tls=part == "helm-tls"))
            runtime.clear()


def main():
    enter(network=True, tools=("ip", "nft", "chroot", *PROGRAMS))
    parts = sys.argv[1:] or ["compose", "helm", "helm-tls"]
    with tempfile.TemporaryDirectory(prefix="ostraka-test-") as folder:
        os.environ["HOME"] = folder  # for the caches of helm
        runtime = Runtime(folder, 4)
        try:
            if "compose" in parts:
                parts.remove("compose")
                check_compose(runtime)
                runtime.clear()
            if parts:
                check_chart(runtime, parts)
        finally:
            runtime.clear(show_logs=True)
    print("passed")


if __name__ == "__main__":
    main()
