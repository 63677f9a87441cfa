"""`ostraka shard verify` on three real nodes: replicas agree under writes and across a split, and
the exit code is not 0 after a mismatch or when a replica could not be checked."""

import http.server
import json
import subprocess
import sys
import threading

from harness import Cluster, binary, wait_until

MISMATCH, USAGE, INCOMPLETE = 1, 2, 4


def run(port, *arguments):
    return subprocess.run([binary(), *arguments, "--endpoint", f"127.0.0.1:{port}"],
                          capture_output=True, text=True, timeout=90, check=False)


def ostraka(port, *arguments, code=0):
    done = run(port, *arguments)
    text = done.stdout + done.stderr
    print(f"$ ostraka {' '.join(arguments)}\n{text}", end="", flush=True)
    assert done.returncode == code, f"exit code {done.returncode} instead of {code}"
    return text


def verify_all(node):
    """The report of a complete run. An election may leave one incomplete, but never a mismatch."""
    def complete():
        done = run(node.http, "shard", "verify", "--json")
        assert done.returncode != MISMATCH, done.stdout + done.stderr
        return json.loads(done.stdout) if done.returncode == 0 else None
    return wait_until(complete, "every replica is compared")


def write(node, database, prefix):
    commands = [("SELECT", database)]
    for i in range(300):
        commands += [("SET", f"{prefix}{i}", i), ("SET", f"{prefix}:ttl{i}", i, "PX", 1 + i),
                     ("SADD", f"{prefix}:set", i), ("SADD", f"{prefix}:deleted", i)]
    with node.client() as client:
        client.pipeline(commands + [("DEL", f"{prefix}:deleted")])


def real_cluster():
    with Cluster(3) as cluster:
        cluster.start_all()
        leader = cluster.wait_for_leader()
        port = leader.http
        ostraka(port, "keyspace", "create", "orders", "--db", "17", "--partition", "range")
        for database, prefix in ((0, "a"), (17, "a"), (17, "z")):
            write(leader, database, prefix)
        assert [each["shard"] for each in verify_all(leader)["shards"]] == [1, 2]

        ostraka(port, "shard", "split", "2", "--at", "m")
        wait_until(lambda: len(verify_all(leader)["shards"]) >= 3, "the new shard is checked")
        for shard in verify_all(cluster.nodes[2])["shards"]:
            assert len(shard["replicas"]) == 3, shard
            assert all(each["keys"] >= 301 for each in shard["replicas"]), shard

        assert "there is no shard 99" in ostraka(port, "shard", "verify", "99", code=1)
        assert "no keyspace 'x'" in ostraka(port, "shard", "verify", "--keyspace", "x", code=1)
        ostraka(port, "shard", "verify", "2", "--keyspace", "orders", code=USAGE)

        leader = cluster.wait_for_leader()
        lost = next(node for node in cluster.nodes if node is not leader)
        lost.kill()
        text = ostraka(leader.http, "shard", "verify", "1", code=INCOMPLETE)
        assert f"{lost.name} was not compared" in text


class DivergedNode(http.server.BaseHTTPRequestHandler):
    """Answers as a cluster with a diverged replica does (see consistency_checks_test.cc)."""

    def answer(self, body):
        text = json.dumps(body).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        self.answer({"shards": [], "nodes": [
            {"name": "n2", "consistency_detail": "shard 1 has diverged", "quarantined": 1}]})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer({"shard": 1, "result": "mismatch", "detail": "n2 differs",
                     "replicas": [{"node": "n2", "verdict": "diverged"}]})


def reported_mismatch():
    with http.server.HTTPServer(("127.0.0.1", 0), DivergedNode) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        port = server.server_port
        assert "n2 stops serving" in ostraka(port, "shard", "verify", code=MISMATCH)
        status = ostraka(port, "status")
        assert "n2: shard 1 has diverged" in status and "n2: quarantine/" in status
        server.shutdown()


class CatchingUpNode(DivergedNode):
    """A snapshot takes one replica past the first check."""
    checks = 0

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        CatchingUpNode.checks += 1
        self.answer({"shard": 1, "result": "consistent" if self.checks > 1 else "incomplete"})


def skipped_check():
    with http.server.HTTPServer(("127.0.0.1", 0), CatchingUpNode) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        assert "1 consistent, 0 with a mismatch, 0 incomplete" in ostraka(server.server_port,
                                                                          "shard", "verify")
        server.shutdown()


def main():
    reported_mismatch()
    skipped_check()
    real_cluster()
    return 0


if __name__ == "__main__":
    sys.exit(main())
