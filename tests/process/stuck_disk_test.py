"""SIGTERM on a stuck disk: strace delays every sync for minutes, including the final checkpoint's.
The process still exits with code 0, and no acknowledged write is lost."""

import shutil
import subprocess
import sys
import tempfile

from harness import HANG_SECONDS, Cluster, skip, wait_until

HELD = "600s"


def hold_syncs(node, folder):
    """Attaches strace to the node, so that none of its syncs completes."""
    if shutil.which("strace") is None:
        skip("strace is not installed")
    said = tempfile.TemporaryFile(dir=folder)
    tracer = subprocess.Popen(
        ["strace", "-f", "-p", str(node.process.pid), "-o", "/dev/null", "-e",
         "trace=fsync,fdatasync", "-e", f"inject=fsync,fdatasync:delay_enter={HELD}"],
        stderr=said, stdin=subprocess.DEVNULL)

    def attached():
        said.seek(0)
        text = said.read().decode()
        if tracer.poll() is not None and "attached" not in text:
            skip(f"strace cannot attach: {text.strip()}")
        return "attached" in text
    wait_until(attached, "strace is attached")
    return tracer


def main():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        cluster.start_all()
        cluster.wait_for_leader()
        with node.client() as client:
            for i in range(100):
                client.call("SET", f"k{i}", "v" * 1000)
        tracer = hold_syncs(node, cluster.folder)
        try:
            node.process.terminate()
            # A thread held by strace cannot exit before strace does.
            wait_until(lambda: b"the disk did not respond in time" in node.output(),
                       f"{node.name} gives up waiting")
        finally:
            tracer.kill()
            tracer.wait(HANG_SECONDS)
        assert node.process.wait(HANG_SECONDS) == 0, node.last_line()
        print(f"  {node.last_line()}", flush=True)
        node.start()
        cluster.wait_for_leader()
        with node.client() as client:
            assert all(client.call("GET", f"k{i}") is not None for i in range(100))
        code = node.stop()
        assert code == 0, f"exit code {code}: {node.last_line()}"
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
