"""Installs the chart with values-production.yaml, and follows the production checklist and the
procedures of docs/guides/containers.md."""

import contextlib
import json
import os
import re
import socket
import socketserver
import ssl
import tarfile
import threading

from chart_release import (PASSWORD, fetch, labels_of, members_of, read_greeting, wait,
                           write_greeting)
from chart_values import PRODUCTION
from etcd_backup_test import refusal
from etcd_client import Gateway
from harness import Redis, skip
from production_checklist_test import insist
from s3_server import MISSING, S3Server, weed

KEY_FILE = "--encryption-key-file=/etc/ostraka/encryption/master.key"
MONITORING = "monitoring.coreos.com"


class Forward(socketserver.BaseRequestHandler):
    """Lets the containers reach a server on the test's loopback address."""

    def handle(self):
        def copy(source, sink):
            with contextlib.suppress(OSError):
                while data := source.recv(65536):
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_WR)
        with socket.create_connection(("127.0.0.1", self.server.target)) as target:
            threading.Thread(target=copy, args=(self.request, target), daemon=True).start()
            copy(target, self.request)


@contextlib.contextmanager
def forwarded(host, port):
    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        daemon_threads, target = True, port
    with Server((host, 0), Forward) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


def add_monitoring_kinds(release):
    """Without the operator's schemas."""
    for kind in ("ServiceMonitor", "PrometheusRule"):
        plural = f"{kind.lower()}s"
        release.kubernetes.request(
            "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
                "metadata": {"name": f"{plural}.{MONITORING}"},
                "spec": {"group": MONITORING, "scope": "Namespaced",
                         "names": {"kind": kind, "plural": plural},
                         "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                             "openAPIV3Schema": {
                                 "type": "object",
                                 "x-kubernetes-preserve-unknown-fields": True}}}]}})
        wait(lambda: kind.encode() in release.kubernetes.request(
            "GET", f"/apis/{MONITORING}/v1")[1], f"Kubernetes knows {kind}")


def issue(release, secret, *names):
    """Writes a Secret as cert-manager does."""
    authority = release.kubernetes.authority
    made = authority.issue(secret, *(f"DNS:{name}" for name in names),
                           purpose="serverAuth,clientAuth" if names else "clientAuth")
    release.add_secret(secret, {"ca.crt": authority.cert.read_bytes(),
                                "tls.crt": made.cert.read_bytes(),
                                "tls.key": made.key.read_bytes()})
    return made


def issue_for_pods(release):
    return issue(release, "db-tls", *map(release.host, range(3)), f"db.{release.namespace}.svc",
                 f"db-etcd.{release.namespace}.svc")


def client(release, name=None):
    authority = release.kubernetes.authority
    tls = ssl.create_default_context(cafile=authority.cert)
    tls.check_hostname = False  # there is no address for a Service
    if name:
        made = authority.issue(name, purpose="clientAuth")
        tls.load_cert_chain(made.cert, made.key)
    return tls


def check_clients(release):
    pod, application = release.container(0), client(release, "shop")
    for port in (6379, 8379):
        with socket.socket(socket.AF_INET6 if ":" in pod.host else socket.AF_INET) as plain:
            assert plain.connect_ex((pod.host, port)) != 0, f"the plaintext port {port} is open"
    http = release.port_behind("db", 8379)
    assert fetch(pod.host, http, "/status", application)
    assert fetch(pod.host, http, "/status", client(release)) is None

    wait(lambda: pod.execute("ostraka", "user", "set", "shop", "--", "on", ">secret", "~*", "+@all",
                             "-@admin", "-@scripting") is not None, "the application has a user")
    with Redis(release.port_behind("db", 6379), host=pod.host) as redis:
        redis.stream.close()
        redis.socket = application.wrap_socket(redis.socket)
        redis.stream = redis.socket.makefile("rb")
        assert str(redis.pipeline([("GET", "greeting")])[0]).startswith("NOAUTH")
        wait(lambda: redis.pipeline([("AUTH", "shop", "secret")]) == ["OK"], "the user logs in")
        assert redis.insist("GET", "greeting") == b"hello"

    etcd = release.port_behind("db-etcd", 2379)
    with Gateway(etcd, pod.host, tls=client(release, "root")) as root:
        wait(root.serves, "the etcd keyspace serves")
        wait(lambda: sorted(url for member in root.call("cluster/member/list")["members"]
                            for url in member.get("clientURLs", [])) == [
            f"https://{release.host(i)}:2379" for i in range(3)], "etcd lists the Pods' names")
        insist(root, "auth/user/add", name="root", options={"no_password": True})
        insist(root, "auth/role/add", name="root")
        insist(root, "auth/user/grant", user="root", role="root")
        insist(root, "auth/enable")
    with Gateway(etcd, pod.host, tls=application) as other:
        assert "--etcd-client-names" in refusal(other.put, b"key", b"value")


def check_network_policy(release):
    rules = release.call("GET", f"/apis/networking.k8s.io/v1/namespaces/{release.namespace}"
                                "/networkpolicies/db")["spec"]
    own = {"matchLabels": release.call("GET", f"{release.sets}/db")["spec"]["selector"][
        "matchLabels"]}
    prometheus = {"matchLabels": {"kubernetes.io/metadata.name": "monitoring"}}
    assert rules["podSelector"] == own
    assert [([each["port"] for each in rule.get("ports", [])], rule.get("from"))
            for rule in rules["ingress"]] == [
        ([], [{"podSelector": own}]), (["redis", "etcd"], None),
        (["http"], [{"namespaceSelector": prometheus}])]


def check_scrapes(release):
    """Does what Prometheus does with the ServiceMonitor."""
    objects = f"/apis/{MONITORING}/v1/namespaces/{release.namespace}"
    monitor = release.call("GET", f"{objects}/servicemonitors/db")["spec"]
    (endpoint,) = monitor["endpoints"]
    settings = endpoint["tlsConfig"]
    files = []
    for source in (settings["ca"]["secret"], settings["cert"]["secret"], settings["keySecret"]):
        files.append(release.runtime.folder / f"scrape.{source['key']}")
        files[-1].write_bytes(release.secret(source["name"])[source["key"]])
    tls = ssl.create_default_context(cafile=files[0])
    tls.load_cert_chain(*files[1:])
    scraped = []
    for service in release.call("GET", f"{release.path}/services")["items"]:
        name, labels = service["metadata"]["name"], service["metadata"]["labels"]
        if monitor["selector"]["matchLabels"].items() <= labels.items():
            for i in release.selected_by(name):
                page = fetch(release.container(i).host,
                             release.port_behind(name, endpoint["port"], i), endpoint["path"], tls,
                             settings["serverName"])
                scraped += re.findall(r'\nostraka_build_info{.*node="(.*?)"', page)
    assert endpoint["scheme"] == "https" and sorted(scraped) == ["db-0", "db-1", "db-2"], scraped
    (job,) = (each["replacement"] for each in endpoint["relabelings"]
              if each["targetLabel"] == "job")
    (group,) = release.call("GET", f"{objects}/prometheusrules/db")["spec"]["groups"]
    patterns = re.findall(r'job=~"(.*?)"', " ".join(rule["expr"] for rule in group["rules"]))
    assert patterns and all(re.fullmatch(pattern, job) for pattern in patterns), job


def check_backups(release, store):
    pod = release.container(1)
    wait(lambda: json.loads(pod.execute("ostraka", "backup", "list", "s3://backups/db", "--json",
                                        KEY_FILE) or "{}").get("points"), "a backup is in S3")
    assert any(name.startswith("KEYRING") for name in store.names("db")), "it is encrypted"
    assert "is intact" in pod.must("ostraka", "backup", "verify", "s3://backups/db", KEY_FILE)
    assert (pod.volume / "KEYRING").exists()


def check_bundle(release):
    pod = release.container(0)
    pod.must("ostraka", "debug", "bundle", "--output", "/tmp/bundle.tar")
    with tarfile.open(pod.mounts["/tmp"] / "bundle.tar") as bundle:
        assert {f"ostraka-debug/nodes/db-{i}/flags.json" for i in range(3)} <= {*bundle.getnames()}


def check_renewal(release):
    pod, tls = release.container(0), client(release, "shop")
    renewed = ssl.PEM_cert_to_DER_cert(issue_for_pods(release).cert.read_text())
    release.mount(0)

    def presented():
        with tls.wrap_socket(socket.create_connection((pod.host, 8380))) as connection:
            return connection.getpeercert(binary_form=True)
    wait(lambda: presented() == renewed, "the Pod presents the renewed certificate")


def enter_maintenance(release, *indexes):
    for i in indexes:
        before = release.container(i).output().count("maintenance mode")
        pod = release.start(i)
        wait(lambda: pod.output().count("maintenance mode") > before, f"db-{i} is in maintenance")
        assert not release.passes(i, "readinessProbe")


def check_probes_without_quorum(release):
    """With client certificates, the probes are commands."""
    release.container(1).stop()
    release.container(2).stop()
    wait(lambda: not release.passes(0, "readinessProbe"), "a Pod without a quorum is not ready")
    assert release.passes(0, "livenessProbe")
    release.run_all(1, 2)


def check_recovery(release):
    """db-2 loses its volume, db-0 becomes the new cluster, and db-1 contributes to it."""
    pods, revisions = [release.container(i) for i in range(3)], release.revisions()
    for pod in pods:
        read_greeting(pod)
    pods[2].kill()
    pods[2].new_volume()
    release.install("--reuse-values", "--set=maintenance={all}")
    assert release.revisions() == revisions, "no Pod restarts by itself"
    enter_maintenance(release, 0, 1, 2)
    pods[0].must("ostraka", "recover", "--data-dir=/data", KEY_FILE, "--yes")
    pods[1].must("ostraka", "recover", "--data-dir=/data", KEY_FILE, "--yes", "--contribute")
    release.install("--reuse-values", "--set-json=maintenance=[]")
    release.run_all(0)
    release.run_all(1, 2)
    wait(lambda: [role for _, role in members_of(pods[0]).values()] == ["voter"] * 3,
         "the recovered cluster has three voters")
    read_greeting(pods[2])


def check_production(release):
    if not weed():
        skip(MISSING)
    add_monitoring_kinds(release)
    issue_for_pods(release)
    issue(release, "db-prometheus")
    release.add_secret("db-encryption", {"master.key": os.urandom(32).hex().encode()})
    with S3Server() as store, forwarded(release.runtime.outside(), store.ports["s3"]) as port:
        release.add_secret("db-s3", {
            "AWS_ENDPOINT_URL": f"http://outside:{port}".encode(),
            **{name: os.environb[name.encode()]
               for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")}})
        release.install(PRODUCTION)
        pods = release.run_all(0, 1, 2)
        account = release.pods[0]["spec"]["serviceAccountName"]
        release.call("GET", f"{release.path}/serviceaccounts/{account}")
        write_greeting(pods[0])
        wait(lambda: list(labels_of(pods[0]).values()) == [
            {"host": f"m{i}", "zone": f"z{i}"} for i in range(3)], "the nodes have labels")
        check_clients(release)
        check_network_policy(release)
        check_scrapes(release)
        check_backups(release, store)
        wait(lambda: pods[0].execute("ostraka", "status", "--check"), "the cluster is healthy")
        check_bundle(release)
        check_renewal(release)
        check_probes_without_quorum(release)
        check_recovery(release)
        audit = (pods[0].volume / "audit/audit.log").read_text()
        assert '"user":"shop"' in audit and PASSWORD not in audit, "the log outlives its Pod"


def check_production_on_ipv6(release):
    release.runtime.ip_version = 6
    check_production(release)
