"""Two builds in one cluster under load: the current program, and either a release or the current
source built with another Debian's RocksDB. Each installs a snapshot from the other, and then they
swap data directories. Every key is read back with each build as the leader.

OSTRAKA_RELEASED names the other program; if it names several, the last is used.
"""

import sys

from harness import Cluster, RedisError, binary, wait_until
from upgrade_test import released_programs
from workload import Load, seeded

# 330 MB, more than the log retains for an absent member. Every second value is large enough for a
# blob file.
KEYS, AT_ONCE, SMALL, LARGE = 4400, 20, 50_000, 100_000


def lead(cluster, node):
    def leads():
        if cluster.leader() == node.name:
            return True
        # Refused while it lags, and while members announce themselves.
        cluster.wait_for_leader().post("/admin/leader/transfer", {"to": node.name})
        return False
    wait_until(leads, f"{node.name} leads")


def write_much(cluster, content):
    """Writes more than the log retains, and updates `content`."""
    step = len(content)
    for begin in range(0, KEYS, AT_ONCE):
        new = {f"much:{i}": f"{step}.{i}.".encode().ljust(LARGE if i % 2 else SMALL, b"v")
               for i in range(begin, begin + AT_ONCE)}
        new[f"step:{step}:{begin}"] = b"x"  # one more key, with a long TTL
        gone = f"much:{begin + step % AT_ONCE}"
        commands = [("SET", key, value, "EX", 100_000) if key.startswith("step") else
                    ("SET", key, value) for key, value in new.items()]

        def is_written():
            try:
                with cluster.wait_for_leader().client() as client:
                    replies = client.pipeline([*commands, ("DEL", gone)])
            except OSError:
                return False
            return not any(isinstance(reply, RedisError) for reply in replies)
        wait_until(is_written, f"{AT_ONCE} keys are written")
        content.update(new)
        content[gone] = None


def check(cluster, node, content):
    """Checks this node's own data by making it the leader."""
    cluster.wait_until_whole()
    lead(cluster, node)
    names = list(content)
    with node.client() as client:
        for begin in range(0, len(names), AT_ONCE):
            some = names[begin:begin + AT_ONCE]
            for name, reply in zip(some, client.pipeline([("GET", name) for name in some])):
                assert reply == content[name], f"{name} of {node.name}: {reply!r:.80}"


def snapshots_installed(node):
    for line in node.get("/metrics")[1].splitlines():
        if line.startswith("ostraka_snapshots_installed_total "):
            return float(line.split()[1])
    return 0


def send_snapshot(cluster, sender, receiver, content):
    """Keeps the receiver down until the entries that it needs are truncated."""
    cluster.wait_until_whole()
    receiver.kill()
    write_much(cluster, content)
    lead(cluster, sender)
    receiver.start()
    wait_until(lambda: snapshots_installed(receiver) > 0, "a snapshot is installed")
    check(cluster, receiver, content)
    print(f"  {receiver.name} went on with a snapshot of {sender.name}", flush=True)


def main():
    today, other = binary(), released_programs()[-1]
    content = {}
    with Cluster(3, program=other) as cluster:
        first, second = cluster.nodes[:2]
        cluster.start_all()
        cluster.wait_for_leader()
        assert first.stop() == 0, first.last_line()
        first.program = today
        first.start()
        with Load(cluster, seeded(), threads=2) as load:
            send_snapshot(cluster, first, second, content)
            send_snapshot(cluster, second, first, content)
            for node in cluster.nodes:
                assert node.stop() == 0, node.last_line()
                node.program = other if node.program == today else today
                node.start()
                check(cluster, node, content)
            load.wait_for_progress()
        cluster.program = today  # it provides the checker
        load.judge()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
