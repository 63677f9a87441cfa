"""The faults of a nemesis run. Each one ends by itself, and none destroys data."""

import contextlib
import os
import subprocess

from harness import wait_until
from namespaces import resize_tmpfs
from nemesis_cluster import DISK_MB, HOSTS

FAULTS = ("kill", "pause", "partition", "disk", "store", "zone")
# Two nodes at once often take the majority away, and then most operations are only refused.
SECOND_VICTIM = 0.3


class Faults:
    def __init__(self, cluster, clients, sentinel, ending):
        self.cluster, self.clients, self.ending = cluster, clients, ending
        self.sentinel = sentinel
        self.victims = set()

    def take_victim(self, rng):
        """Waits for its turn; returns None if the faults end first."""
        victims_max = 2 if rng.random() < SECOND_VICTIM else 1
        while not self.ending.wait(0.05):
            with self.cluster.lock:
                if len(self.victims) < victims_max:
                    node = rng.choice([node for node in self.cluster.members()
                                       if node not in self.victims and node.is_running()])
                    self.victims.add(node)
                    return node
        return None

    def strike(self, name, rng):
        """Returns whether the fault took place."""
        node = self.take_victim(rng)
        if node is None:
            return False
        # A long fault outlasts --dead-after, so the cluster begins to replace the node's replicas.
        is_long = rng.random() < (0.5 if name == "zone" else 0.1)
        seconds = rng.uniform(7, 9) if is_long else rng.uniform(0.3, 3)
        self.cluster.note(f"fault: {name} {node.name} for {seconds:.1f} s")
        with getattr(self, name)(node, rng):
            self.ending.wait(seconds)
        # The node still counts as a victim, so that most other faults wait for this check.
        self.sentinel.check_after_fault(name, rng)
        with self.cluster.lock:
            self.victims.remove(node)
        return True

    @contextlib.contextmanager
    def kill(self, node, rng):
        self.cluster.kill(node)
        yield
        self.cluster.launch(node)
        self.clients.greet(node, rng)

    @contextlib.contextmanager
    def zone(self, node, _rng):
        """Kills all nodes of the node's zone, except those that another fault has."""
        with self.cluster.lock:
            others = {each for each in self.cluster.members()
                      if each.zone == node.zone and each.is_running()} - self.victims
            self.victims |= others
            for each in (node, *others):
                self.cluster.kill(each)
        yield
        with self.cluster.lock:
            for each in (node, *others):
                self.cluster.launch(each)
            self.victims -= others

    @contextlib.contextmanager
    def pause(self, node, _rng):
        node.pause()
        yield
        node.resume()

    @contextlib.contextmanager
    def partition(self, node, rng):
        """Partitions the node from all or some of the others, in one or both directions. Clients
        still reach it."""
        others = [slot for slot in range(HOSTS) if slot != node.slot]
        if rng.random() < 0.3:
            others = rng.sample(others, HOSTS // 2)
        outgoing, incoming = rng.choice([(True, True), (True, True), (True, False), (False, True)])
        reset = rng.random() < 0.3
        for other in others:
            if outgoing:
                self.cluster.network.cut(node.slot, other, reset)
            if incoming:
                self.cluster.network.cut(other, node.slot, reset)
        yield
        self.cluster.network.heal()

    @contextlib.contextmanager
    def store(self, _node, _rng):
        """No node reaches the object store."""
        self.cluster.store.set_reachable(False)
        yield
        self.cluster.store.set_reachable(True)

    @contextlib.contextmanager
    def disk(self, node, rng):
        """Fills the disk completely, or into the server's reserve. Shrinking the disk has the same
        effect as filling it and uses no CPU time."""
        left = rng.choice([0, 0, 1 << 20, 16 << 20])

        def shrink():  # refused when the server has written more meanwhile
            space = os.statvfs(node.folder)
            size = (space.f_blocks - space.f_bfree) * space.f_frsize + left
            return subprocess.run(["mount", "-o", f"remount,size={size}", node.folder],
                                  capture_output=True, check=False).returncode == 0
        wait_until(shrink, f"the disk of {node.name} is shrunk")
        yield
        resize_tmpfs(node.folder, DISK_MB)
