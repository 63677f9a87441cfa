"""An unhealthy leader transfers its leadership when its log stalls (writes delayed by strace) or a
table file is corrupt. Every command is answered in time, no read returns wrong data, and the
damaged node refetches its data without a restart."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time

from harness import HANG_SECONDS, Cluster, RedisError, skip, wait_until

DELAY_S = 6
VALUES = 600


def delay_writes(node, folder):
    """Attaches strace to the node, so that every file write takes DELAY_S. Sockets are unaffected.
    """
    errors = tempfile.TemporaryFile(dir=folder)
    tracer = subprocess.Popen(
        ["strace", "-f", "-p", str(node.process.pid), "-o", "/dev/null", "-e",
         "trace=pwrite64,pwritev", "-e",
         f"inject=pwrite64,pwritev:delay_enter={DELAY_S * 1_000_000}"],
        stderr=errors, stdin=subprocess.DEVNULL)

    def attached():
        errors.seek(0)
        text = errors.read().decode()
        if tracer.poll() is not None and "attached" not in text:
            skip(f"strace cannot attach: {text.strip()}")
        return "attached" in text
    wait_until(attached, "strace is attached")
    return tracer


class Writers:
    """One writer per node. Records the longest latency and the acknowledged writes."""

    def __init__(self, nodes):
        self.longest, self.done, self.stopped = 0.0, 0, False
        self.acknowledged, self.wrong = {}, []
        self.threads = [threading.Thread(target=self.run, args=(node,)) for node in nodes]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopped = True
        for thread in self.threads:
            thread.join()

    def run(self, node):
        number = 0
        with contextlib.suppress(OSError), node.client() as client:
            while not self.stopped:
                number += 1
                key, value, begin = f"{node.name}:{number}", str(number).encode(), time.monotonic()
                try:
                    client.call("SET", key, value)
                    self.acknowledged[key] = value
                    self.done += 1
                except RedisError:
                    pass
                self.longest = max(self.longest, time.monotonic() - begin)
                time.sleep(0.01)


def hang(cluster):
    leader = cluster.wait_for_leader()
    with Writers(cluster.nodes) as writers:
        wait_until(lambda: writers.done > 30, "writes are acknowledged")
        tracer = delay_writes(leader, cluster.folder)
        try:
            begin = time.monotonic()
            other = cluster.wait_for_leader(other_than=leader.name)
            print(f"  {other.name} leads {time.monotonic() - begin:.2f} s after the disk of "
                  f"{leader.name} began to hang", flush=True)
            done = writers.done
            wait_until(lambda: writers.done > done + 100, "writes go on")
            expected = {(leader.name, "slow"), (other.name, "ok")}
            wait_until(lambda: expected <= {(each["name"], each["disk"])
                                            for each in other.status()["nodes"]},
                       f"the disks are {expected}")
            assert cluster.leader() != leader.name
        finally:
            tracer.terminate()
            tracer.wait(HANG_SECONDS)
    assert b"handing leadership to" in leader.output(leader.log_start)
    # The simulator checks the latency bound, because machine load cannot affect its clock.
    print(f"  longest answer: {writers.longest:.2f} s", flush=True)
    check(cluster.nodes[0], writers.acknowledged)
    wait_until(lambda: all(each["disk"] == "ok" for each in leader.status()["nodes"]),
               "the disk is known to be quick again")


def check(node, expected):
    with node.client() as client:
        for key, value in expected.items():
            got = client.call("GET", key)
            assert got == value, f"{key}: {got!r:.60}"


def flip_in_largest_table(node):
    path = max((node.folder / "engine").glob("*.sst"), key=lambda each: each.stat().st_size)
    with open(path, "r+b") as file:
        file.seek(path.stat().st_size // 2)
        byte = file.read(1)
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte[0] ^ 0x55]))
    return path


def rot(cluster):
    victim = cluster.nodes[2]
    expected = {f"value:{i}": os.urandom(300) for i in range(VALUES)}
    with cluster.nodes[0].client() as client:
        for key, value in expected.items():
            client.call("SET", key, value)
    cluster.wait_until_whole()
    assert victim.stop() == 0, victim.last_line()
    path = flip_in_largest_table(victim)
    victim.start()
    cluster.wait_until_whole()
    # After a stall of the machine's disk, no node would be fit to take over from the victim.
    wait_until(lambda: all(each["disk"] == "ok" for node in cluster.nodes
                           for each in node.status()["nodes"] if each["name"] == node.name),
               "no disk is slow")
    cluster.nodes[0].post("/admin/leader/transfer", {"to": victim.name})
    check(victim, expected)
    wait_until(lambda: "ostraka_data_replaced_total 1" in victim.get("/metrics")[1],
               "the damaged data is replaced")
    output = victim.output(victim.log_start).decode()
    assert path.name in output and "is damaged" in output, output[-2000:]
    with victim.client() as client:
        assert client.call("READONLY", "ANY") == "OK"
        for key, value in expected.items():
            assert client.call("GET", key) == value, f"{key} in the new copy"
    cluster.wait_until_whole()
    victim.kill()
    victim.start()
    cluster.wait_until_whole()
    check(victim, expected)


def last_copy(cluster):
    """Two of three nodes are down. The last replica serves stale reads and reports its state."""
    with cluster.nodes[0].client() as client:
        client.call("SET", "last", "copy")
    cluster.wait_until_whole()
    for node in cluster.nodes[:2]:
        node.kill()
    left = cluster.nodes[2]
    with left.client() as client:
        assert client.call("READONLY", "ANY") == "OK"
        assert client.call("GET", "last") == b"copy"
    done = subprocess.run(
        [left.program, "get", "last", "--any", "--endpoint", f"{left.host}:{left.redis}"],
        capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (0, "copy\n"), done


def main():
    with Cluster(3, flags=("--log-io", "thread")) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        rot(cluster)
        if shutil.which("strace") is not None:
            hang(cluster)
        last_copy(cluster)
    if shutil.which("strace") is None:
        skip("strace is not installed: a log that hangs was not tried, the rest is right")
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
