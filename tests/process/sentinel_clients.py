"""Sentinel clients with one interface. write(key) writes the key, reads it at a replica, and
returns the port of the node that took the write, or the text of an error."""

import contextlib
import subprocess

from harness import HANG_SECONDS, Cluster, Redis, die_with_parent, wait_until
from program import USAGE, tool

PASSWORD = "sentinel-test-password"
FLAGS = ("--sentinel-name", "mymaster,jobs", "--requirepass", PASSWORD)
ROLE_FLAGS = (*FLAGS, "--sentinel-roles", "on")


class ClientProcess:
    def __init__(self, name, command, ports):
        self.name = name
        self.process = subprocess.Popen([*command, PASSWORD, *map(str, ports)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        preexec_fn=die_with_parent)

    def write(self, key):
        print(key, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, f"{self.name} ended with {self.process.wait(HANG_SECONDS)}"
        return line.strip()


def connect(node):
    return Redis(node.redis, password=PASSWORD)


def named_port(node):
    """The port of the master that this node names, or None."""
    with contextlib.suppress(OSError), connect(node) as client:
        address = client.call("SENTINEL", "get-master-addr-by-name", "mymaster")
        return address and int(address[1])
    return None


def wait_for_master(cluster):
    """Returns the running node that all running nodes name."""
    def agreed():
        running = [node for node in cluster.nodes if node.is_running()]
        ports = {named_port(node) for node in running}
        return next((node for node in running if {node.redis} == ports), None)
    return wait_until(agreed, "the running nodes name one master")


def wait_for_writes(cluster, client, key, at_master):
    """An election can replace the master at any time, so it is looked up for each attempt."""
    seen = set()

    def writes():
        answer = client.write(f"{client.name}:{key}")
        if answer not in seen:
            seen.add(answer)
            print(f"  {client.name}, {key}: {answer}", flush=True)
        return answer == str(wait_for_master(cluster).redis) if at_master else answer.isdigit()
    wait_until(writes, f"{client.name} writes '{key}'")


def check_switch(cluster, clients):
    """No connection breaks, so only +switch-master can move these clients."""
    old = wait_for_master(cluster)

    def has_moved():
        new = next(node for node in cluster.nodes if node is not old)
        done = tool(old, "leader", "transfer", "--to", new.name, "--password", PASSWORD)
        assert done.returncode != USAGE, done.stderr
        return wait_for_master(cluster) is not old
    wait_until(has_moved, "the leadership is transferred")
    for client in clients:
        wait_for_writes(cluster, client, "switched", at_master=True)


def check_kill(cluster, clients):
    """Returns the killed master."""
    master = wait_for_master(cluster)
    master.kill()
    for client in clients:
        wait_for_writes(cluster, client, "after", at_master=False)
    with connect(wait_for_master(cluster)) as survivor:
        for client in clients:
            for key in ("before", "after"):
                assert survivor.insist("GET", f"{client.name}:{key}") == client.name.encode()
    return master


def check_client_that_checks_roles(name, command):
    with Cluster(3, flags=ROLE_FLAGS) as cluster:
        cluster.start_all()
        ports = [node.redis for node in cluster.nodes]
        client = ClientProcess(name, command, ports)
        wait_for_writes(cluster, client, "before", at_master=False)
        check_kill(cluster, [client])
        # The first client may have kept its connection to a replica.
        wait_for_writes(cluster, ClientProcess(name, command, ports), "new", at_master=False)
