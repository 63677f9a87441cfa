"""An installation of the Helm chart in a real kube-apiserver. It takes the place of the scheduler
and the kubelet: it binds the Pods, and runs their commands and probes in a container_runtime."""

import base64
import contextlib
import http.client
import json
import pathlib
import re
import ssl
import subprocess
import time

from container_runtime import USER
from harness import wait_until
from kubernetes_test import SECONDS

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = str(ROOT / "packaging/helm/ostraka")
PASSWORD, PEER_SECRET = "a $(password) with 'quotes'", "the-secret-of-all-nodes"
ZONE = "topology.kubernetes.io/zone"


def wait(condition, what):
    found = wait_until(lambda: condition() or time.sleep(1), what, SECONDS)
    print(what, flush=True)
    return found


def members_of(container, *login):
    """Name -> (identifier, role)."""
    listed = json.loads(container.execute("ostraka", "member", "list", "--json", *login) or "{}")
    return {each["name"]: (each["id"], each["role"]) for each in listed.get("members", [])}


def labels_of(container):
    """Name -> labels."""
    listed = json.loads(container.execute("ostraka", "node", "list", "--json") or "{}")
    return {node["name"]: node["labels"] for node in listed.get("nodes", [])}


def write_greeting(container):
    wait(lambda: container.execute("ostraka", "put", "greeting", "hello") is not None,
         "a key is written")


def read_greeting(container):
    wait(lambda: "hello" in (container.execute("ostraka", "get", "greeting") or ""),
         f"{container.name} reads the key")


def expand(text, variables):
    """Kubernetes leaves a reference to an unknown variable as it is. The chart must have none."""
    return re.sub(r"\$(\$|\((\w+)\))", lambda found: variables[found[2]] if found[2] else "$", text)


class Release:
    """Its namespace enforces the restricted Pod standard. A Pod is known by the end of its name:
    0, 1 or "witness-0"."""

    def __init__(self, kubernetes, runtime, namespace, *values):
        self.kubernetes, self.runtime, self.namespace = kubernetes, runtime, namespace
        self.name = "db"
        self.path = f"/api/v1/namespaces/{namespace}"
        self.sets = f"/apis/apps/v1/namespaces/{namespace}/statefulsets"
        self.values = ["--set=image.repository=never-pulled", "--set=auth.secretName=db-auth",
                       *values]
        self.pods = {}
        self.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.add_secret("db-auth", {"password": PASSWORD.encode(),
                                    "peer-secret": PEER_SECRET.encode()})

    def call(self, method, path, body=None):
        status, text = self.kubernetes.request(method, path, body)
        assert status in (200, 201), f"{method} {path}: {status} {text}"
        return json.loads(text)

    def add_secret(self, name, files):
        self.kubernetes.request("DELETE", f"{self.path}/secrets/{name}")
        self.call("POST", f"{self.path}/secrets", {"metadata": {"name": name}, "data": {
            key: base64.b64encode(value).decode() for key, value in files.items()}})

    def secret(self, name):
        data = self.call("GET", f"{self.path}/secrets/{name}")["data"]
        return {key: base64.b64decode(value) for key, value in data.items()}

    def host(self, i):
        service = "db-witness" if i == "witness-0" else "db-peers"
        return f"db-{i}.{service}.{self.namespace}.svc.cluster.local"

    def helm(self, *flags, chart=CHART):
        return subprocess.run(
            ["helm", "upgrade", "--install", self.name, chart, "--namespace", self.namespace,
             f"--kubeconfig={self.kubernetes.folder}/kubeconfig", *flags],
            capture_output=True, text=True, check=False)

    def install(self, *flags, chart=CHART):
        """Installs or upgrades."""
        done = self.helm(*([] if "--reuse-values" in flags else self.values), *flags, chart=chart)
        assert done.returncode == 0, done.stderr
        wait(lambda: all(each["status"].get("observedGeneration") == each["metadata"]["generation"]
                         for each in self.call("GET", self.sets)["items"]),
             f"the controller has seen the release in {self.namespace}")

    def revisions(self):
        """They change whenever Kubernetes would restart the Pods."""
        return [each["status"]["updateRevision"] for each in self.call("GET", self.sets)["items"]]

    def selected_by(self, service):
        selector = self.call("GET", f"{self.path}/services/{service}")["spec"]["selector"]
        return {i for i, pod in self.pods.items()
                if selector.items() <= pod["metadata"]["labels"].items()}

    def port_behind(self, service, port, i=0):
        """The Pod's port to which a Service sends its port of that number or name."""
        assert i in self.selected_by(service)
        ports = self.call("GET", f"{self.path}/services/{service}")["spec"]["ports"]
        (target,) = (each["targetPort"] for each in ports if port in (each["port"], each["name"]))
        return self.port_named(i, target)

    def port_named(self, i, name):
        (wanted,) = self.pods[i]["spec"]["containers"]
        return next(each["containerPort"] for each in wanted["ports"] if each["name"] == name)

    def recreate(self, i):
        """Deletes the Pod, and binds its successor to the machine with the same suffix."""
        path = f"{self.path}/pods/db-{i}"
        self.kubernetes.request("DELETE", f"{path}?gracePeriodSeconds=0")
        binding = {"metadata": {"name": f"db-{i}"}, "target": {"kind": "Node", "name": f"m{i}"}}
        wait_until(lambda: self.kubernetes.request("POST", f"{path}/binding", binding)[0] == 201,
                   f"db-{i} is created", SECONDS)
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

    def environment(self, pod):
        (wanted,) = pod["spec"]["containers"]
        variables = {key: value.decode() for source in wanted.get("envFrom", [])
                     for key, value in self.secret(source["secretRef"]["name"]).items()}
        for each in wanted["env"]:
            variables[each["name"]] = (self.value_of(pod, each["valueFrom"]) if "valueFrom" in each
                                       else expand(each.get("value", ""), variables))
        return variables

    def container(self, i):
        return self.runtime.container(f"db-{i}", self.host(i))

    def mount(self, i):
        spec, container = self.pods[i]["spec"], self.container(i)
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        for mount in spec["containers"][0]["volumeMounts"]:
            path, volume = mount["mountPath"], volumes[mount["name"]]
            assert "subPath" not in mount
            if secret := volume.get("secret"):
                for key, value in self.secret(secret["secretName"]).items():
                    container.add_file(f"{path}/{key}", value, secret["defaultMode"])
            elif path == "/data":
                assert volume["persistentVolumeClaim"]["claimName"] == f"data-db-{i}"
            else:
                assert "emptyDir" in volume
                container.add_volume(path)

    def start(self, i):
        """Does what the kubelet does with a new Pod. It stops the previous one."""
        container = self.container(i)
        if container.process:
            container.stop()
        self.recreate(i)
        spec = self.pods[i]["spec"]
        service = self.call("GET", f"{self.path}/services/{spec['subdomain']}")["spec"]
        assert service["publishNotReadyAddresses"] and service["clusterIP"] == "None"
        assert i in self.selected_by(spec["subdomain"])
        assert self.host(i).startswith(f"{spec['hostname']}.{spec['subdomain']}.")
        assert spec["securityContext"]["runAsUser"] == spec["securityContext"]["fsGroup"] == USER
        self.mount(i)
        (wanted,) = spec["containers"]
        container.environment = self.environment(self.pods[i])
        container.start([expand(word, container.environment)
                         for word in (*wanted["command"], *wanted["args"])])
        return container

    def passes(self, i, probe):
        container = self.container(i)
        container.check_running()
        (wanted,) = self.pods[i]["spec"]["containers"]
        if "exec" in wanted[probe]:
            return container.execute(*wanted[probe]["exec"]["command"]) is not None
        request, tls = wanted[probe]["httpGet"], None
        if request["scheme"] == "HTTPS":
            tls = ssl.create_default_context(cafile=self.kubernetes.authority.cert)
            tls.check_hostname = False  # probes go to the IP address
        port = self.port_named(i, request["port"])
        return fetch(container.host, port, request["path"], tls) is not None

    def await_ready(self, *indexes):
        for i in indexes:
            wait(lambda: all(self.passes(i, f"{probe}Probe")
                             for probe in ("startup", "liveness", "readiness")),
                 f"db-{i} passes its probes")

    def run_all(self, *indexes):
        containers = [self.start(i) for i in indexes]
        self.await_ready(*indexes)
        return containers


def fetch(host, port, path, tls=None, server_name=None):
    """The body, or None without a reply with status 200."""
    connection = http.client.HTTPConnection(host, port, timeout=10)
    with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
        connection.connect()
        if tls:
            connection.sock = tls.wrap_socket(connection.sock, server_hostname=server_name)
        connection.request("GET", path)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else None
    return None
