"""Encryption at rest in a nemesis run. The seed encrypts about half of the nodes and backups, each
with its own key file, and the operator rotates their keys during the faults."""

import os
import random
import signal
import subprocess
import threading
import time

FLAG = "--encryption-key-file"
ROTATION_SECONDS = 2


class Encryption:
    def __init__(self, cluster):
        self.cluster = cluster
        # One rotation at a time, as an operator would do it.
        self.rotating = threading.Lock()

    def flags(self, folder):
        """For a data directory or a backup; none if it is not encrypted."""
        name = os.path.basename(folder)
        if random.Random(f"{self.cluster.seed} {name} encryption").random() < 0.5:
            return []
        path = f"{self.cluster.folder}/{name}.key"
        if not os.path.exists(path):
            subprocess.run([self.cluster.program, "key", "generate", FLAG, path], check=True,
                           stdout=subprocess.DEVNULL)
        return [FLAG, path]

    def rotate(self, rng):
        """Returns whether the old master key was destroyed. If that was too early, the node's next
        start fails."""
        nodes = [node for node in self.cluster.members() if self.flags(node.folder)]
        if not nodes:
            return False
        node = rng.choice(nodes)
        flags = self.flags(node.folder)
        with self.rotating:
            self.cluster.tool("key", "rotate", *flags)
            with self.cluster.lock:
                # Early in its start, a process has no handler for the signal.
                if not node.killed and b"ready to serve" in node.output(node.log_start):
                    node.process.send_signal(signal.SIGHUP)
            end = time.monotonic() + ROTATION_SECONDS
            while self.cluster.tool("key", "retire", *flags, node.folder, "--yes")[0] != 0:
                if time.monotonic() > end:
                    return False
                time.sleep(0.5)
        return True
