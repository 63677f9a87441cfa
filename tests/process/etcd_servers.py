"""Servers of the etcd v3 API on free loopback ports: an Ostraka cluster, and a real etcd.

    with EtcdCluster(3) as cluster, RealEtcd() as reference:
        cluster.start_all()
        cluster.etcdctl()("put", "k", "v")
        cluster.etcd_leader().kill()
"""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile

from etcd_client import EtcdError, Etcdctl, Gateway
from harness import Cluster, die_with_parent, free_ports, skip, wait_until


def wait_until_served(port, tls=None):
    with Gateway(port, timeout=10, tls=tls) as gateway:
        wait_until(gateway.serves, f"port {port} serves the etcd API")


class EtcdCluster(Cluster):
    """Each node serves the default etcd keyspace on the port `node.etcd`. If the nodes use TLS, set
    `tls` to the client's ssl.SSLContext."""

    def __init__(self, count, program=None, flags=()):
        super().__init__(count, program, flags)
        self.tls = None
        for node in self.nodes:
            node.etcd = free_ports(1)[0]
            node.flags += ["--etcd", f"127.0.0.1:{node.etcd}"]

    def join(self, name):
        """Starts one more node, which joins through a running node."""
        through = self.running()[0]
        node = self.add_node(name)
        node.etcd = free_ports(1)[0]
        node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join", f"127.0.0.1:{through.peer}",
                      "--etcd", f"127.0.0.1:{node.etcd}"]
        node.start()
        return node

    def running(self):
        return [node for node in self.nodes if node.is_running()]

    def start_all(self):
        super().start_all()
        self.wait_until_served()

    def wait_until_served(self):
        for node in self.running():
            wait_until_served(node.etcd, self.tls)

    def gateway(self, node=None):
        return Gateway((node or self.running()[0]).etcd, tls=self.tls)

    def etcdctl(self, *flags, nodes=None):
        """etcdctl with the given nodes as its endpoints, by default all of them."""
        return Etcdctl([node.etcd for node in nodes or self.nodes], *flags,
                       scheme="https" if self.tls else "http")

    def etcd_leader(self):
        """Waits for the running node that reports itself as the leader of the etcd keyspace."""
        def found():
            for node in self.running():
                try:
                    with self.gateway(node) as gateway:
                        status = gateway.call("maintenance/status")
                except (OSError, EtcdError):
                    continue
                if status.get("leader") == status["header"]["member_id"]:
                    return node
            return None
        return wait_until(found, "the etcd keyspace has a leader")


def snapshot_tool(*words):
    """Runs `etcdutl snapshot`, which is a part of etcdctl in etcd 3.4, and returns its output."""
    done = subprocess.run([shutil.which("etcdutl") or "etcdctl", "snapshot", *map(str, words)],
                          capture_output=True, text=True, timeout=120, check=False,
                          env={"PATH": os.environ["PATH"]}, preexec_fn=die_with_parent)
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return done.stdout


class RealEtcd:
    """One etcd process, which runs inside the `with` block, with the data of the file
    `snapshot` if there is one. `version` is a tuple of numbers."""

    def __init__(self, *flags, snapshot=None):
        if shutil.which("etcd") is None:
            skip("etcd is not installed")
        self.flags, self.snapshot, self.restore_flags = flags, snapshot, ()
        self.port, self.peer = free_ports(2)
        self.folder = self.process = self.version = None

    def __enter__(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ostraka-test-etcd-"))
        try:
            if self.snapshot is not None:
                snapshot_tool("restore", self.snapshot, *self.member_flags(), *self.restore_flags)
            self.start()
        except AssertionError as error:
            self.__exit__(type(error))
            raise
        with self.gateway() as gateway:
            version = json.loads(gateway.request("GET", "/version")[1])["etcdserver"]
        self.version = tuple(map(int, version.split(".")))
        return self

    def member_flags(self):
        peer = f"http://127.0.0.1:{self.peer}"
        return ["--name=e", f"--data-dir={self.folder}/data", f"--initial-cluster=e={peer}",
                f"--initial-advertise-peer-urls={peer}"]

    def spawn(self, *flags):
        client = f"http://127.0.0.1:{self.port}"
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                ["etcd", *self.member_flags(), f"--listen-peer-urls=http://127.0.0.1:{self.peer}",
                 f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                 *self.flags, *flags],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"]}, preexec_fn=die_with_parent)

    def start(self):
        self.spawn()
        wait_until_served(self.port)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def __exit__(self, kind, *_):
        self.kill()
        if kind is not None and self.process is not None:
            print(f"--- etcd\n{(self.folder / 'log').read_text(errors='replace')[-1000:]}")
        shutil.rmtree(self.folder, ignore_errors=True)

    def gateway(self):
        return Gateway(self.port)

    def etcdctl(self, *flags):
        return Etcdctl([self.port], *flags)
