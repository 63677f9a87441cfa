"""Patroni manages two PostgreSQL servers through the JSON gateway. Its primary keeps the leader
lock when Ostraka's leader is killed. Then the primary is killed too, its lease expires, and the
replica takes over with the data."""

import contextlib
import glob
import http.client
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile

from etcd_servers import EtcdCluster
from harness import die_with_parent, free_ports, skip, wait_until

SECONDS = 180  # only bounds a hang
TTL = 20  # the least that Patroni 4 accepts
LEADER_KEY = b"/service/test/leader"
# PostgreSQL refuses to run as root.
ACCOUNT = {"user": "nobody", "group": "nogroup", "extra_groups": []} if os.geteuid() == 0 else {}


class Member:
    """Patroni and its PostgreSQL server, which run inside the `with` block."""

    def __init__(self, name, programs, cluster):
        self.name, self.programs = name, programs
        self.rest, self.port = free_ports(2)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="ostraka-test-patroni-"))
        self.process = None
        (self.folder / "patroni.yml").write_text(json.dumps(self.settings(cluster)))
        if ACCOUNT:
            shutil.chown(self.folder, ACCOUNT["user"])

    def settings(self, cluster):
        def address(port):
            return {"listen": f"127.0.0.1:{port}", "connect_address": f"127.0.0.1:{port}"}
        return {
            "scope": "test", "name": self.name, "restapi": address(self.rest),
            "etcd3": {"hosts": [f"127.0.0.1:{node.etcd}" for node in cluster.nodes]},
            "bootstrap": {"dcs": {"ttl": TTL, "loop_wait": 1, "retry_timeout": 9},
                          "initdb": ["no-sync"]},
            "watchdog": {"mode": "off"},
            "postgresql": {
                **address(self.port), "bin_dir": self.programs, "data_dir": f"{self.folder}/data",
                "pgpass": f"{self.folder}/pgpass",
                "parameters": {"unix_socket_directories": str(self.folder)},
                "pg_hba": ["host all,replication all 127.0.0.1/32 trust"],
                "authentication": {"superuser": {"username": "postgres"},
                                   "replication": {"username": "replicator"}}}}

    def __enter__(self):
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                [shutil.which("patroni"), "patroni.yml"], cwd=self.folder, stdout=log, stderr=log,
                stdin=subprocess.DEVNULL, env={"PATH": "/usr/bin:/bin", "HOME": str(self.folder)},
                preexec_fn=die_with_parent, **ACCOUNT)
        return self

    def __exit__(self, kind, *_):
        self.kill()
        if kind is not None:
            print(f"--- {self.name}\n{(self.folder / 'log').read_text(errors='replace')[-4000:]}")
        shutil.rmtree(self.folder, ignore_errors=True)

    def kill(self):
        if self.process.returncode is not None:
            return
        self.process.kill()
        self.process.wait()
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            postmaster = (self.folder / "data/postmaster.pid").read_text().split()[0]
            os.kill(abs(int(postmaster)), signal.SIGQUIT)  # negative during initdb

    def has_role(self, role):
        assert self.process.poll() is None, f"Patroni has ended on {self.name}"
        connection = http.client.HTTPConnection("127.0.0.1", self.rest, timeout=10)
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(connection):
            connection.request("GET", f"/{role}")
            return connection.getresponse().status == 200
        return False

    def await_role(self, role):
        wait_until(lambda: self.has_role(role), f"{self.name} is the {role}", SECONDS)

    def sql(self, statement):
        """The output, or None after an error."""
        done = subprocess.run([f"{self.programs}/psql", "-XAt", "-h", "127.0.0.1", "-p",
                               str(self.port), "-U", "postgres", "-c", statement], env={},
                              capture_output=True, text=True, timeout=SECONDS, check=False)
        return done.stdout.strip() if done.returncode == 0 else None


def check_lock_survives(cluster, primary):
    def lock():
        cluster.wait_until_served()
        with cluster.gateway() as gateway:
            (found,) = gateway.list(LEADER_KEY)
            return found, gateway.call("lease/timetolive", ID=found["lease"])["TTL"]
    before = lock()[0]
    cluster.etcd_leader().kill()
    remaining = [lock()[1]]
    wait_until(lambda: remaining.append(lock()[1]) or remaining[-1] > min(remaining),
               "the primary renews its lease", SECONDS)
    assert lock()[0]["create_revision"] == before["create_revision"], "the lock was lost"
    primary.await_role("primary")


def main():
    programs = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    if not programs or shutil.which("patroni") is None:
        skip("Patroni or PostgreSQL is not installed (scripts/install-deps --applications)")
    programs = os.path.dirname(max(programs))
    with EtcdCluster(3) as cluster:
        cluster.start_all()
        with Member("first", programs, cluster) as first:
            first.await_role("primary")
            assert first.sql("CREATE TABLE t AS SELECT 'before' AS word")
            with Member("second", programs, cluster) as second:
                second.await_role("replica")
                check_lock_survives(cluster, first)
                assert first.sql("INSERT INTO t VALUES ('between')")
                wait_until(lambda: second.sql("SELECT count(*) FROM t") == "2",
                           "the replica has both rows", SECONDS)
                first.kill()
                second.await_role("primary")
                wait_until(lambda: second.sql("INSERT INTO t VALUES ('after')"),
                           "the new primary takes writes", SECONDS)
                assert second.sql("SELECT word FROM t").split() == ["before", "between", "after"]
                with cluster.gateway() as gateway:
                    assert gateway.get(LEADER_KEY) == b"second"
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
