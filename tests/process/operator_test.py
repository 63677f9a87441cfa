"""Failures are reported to the operator promptly, once, by name and with the reason."""

import re
import subprocess
import sys

from harness import HANG_SECONDS, Cluster, binary, free_ports, wait_until

REFUSED = 6
UNREACHABLE = 3


def run(*arguments, seconds=HANG_SECONDS):
    done = subprocess.run([binary(), *arguments], capture_output=True, text=True, timeout=seconds,
                          stdin=subprocess.DEVNULL, check=False)
    return done.returncode, done.stdout, done.stderr


def check_zone(node):
    line = node.output().decode().splitlines()[0]
    assert re.match(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}[+-]\d\d:\d\d ", line), line


def check_return(cluster):
    """The log reports that a member is unreachable, and that it has returned."""
    leader = cluster.wait_for_leader()
    away = next(n for n in cluster.nodes if n is not leader)

    def wait_for_line(words, start):
        line = f"{words} {away.name} at 127.0.0.1:{away.peer}"
        wait_until(lambda: line.encode() in leader.output(start), f"the log says '{line}'")
        return len(leader.output())

    seen = wait_for_line("connected to", 0)
    away.kill()
    seen = wait_for_line("lost the connection to", seen)
    away.start()
    wait_for_line("connected to", seen)


def check_removed(cluster):
    """A removed member that joins with its old folder: one line, exit code 6."""
    leader = cluster.wait_for_leader()
    removed = next(n for n in cluster.nodes if n is not leader)
    assert removed.stop() == 0

    def is_removed():
        return leader.post("/admin/member/remove", {"name": removed.name})[0] == 200
    wait_until(is_removed, "the member is removed")
    removed.flags = ["--peer", f"127.0.0.1:{removed.peer}", "--join", f"127.0.0.1:{leader.peer}"]
    removed.start(wait=False)
    assert removed.process.wait(HANG_SECONDS) == REFUSED, removed.last_line()
    text = removed.output(removed.log_start).decode()
    assert text.count("was removed from its cluster") == 1, text
    print(f"  {removed.last_line()}")
    cluster.nodes.remove(removed)


def check_unreachable_joiner(cluster):
    nowhere = f"127.0.0.1:{free_ports(1)[0]}"
    node = cluster.add_node("n4")
    node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--advertise", nowhere,
                  "--join", f"127.0.0.1:{cluster.nodes[0].peer}"]
    node.start()
    wait_until(lambda: f"cannot reach this node at {nowhere}" in node.output().decode(),
               "the joining node learns that nobody reaches it")
    node.kill()
    node.flags[3] = f"127.0.0.1:{node.peer}"
    node.start()
    wait_until(lambda: node.get("/ready")[0] == 200, "it is reached at its right address")
    assert b"removed" not in node.output(), "it never was a member that left"
    node.kill()


def check_no_leader(cluster):
    survivor, *others = cluster.nodes
    for node in others:
        if node.is_running():
            node.kill()
    absent = others[0]
    why = f"{absent.name} at 127.0.0.1:{absent.peer} (connection refused)"

    def reason():  # on a busy machine the first election has a line of its own
        return next((x for x in survivor.output().decode().splitlines()
                     if "no leader: " in x and why in x), None)

    wait_until(reason, "the survivor says why")
    print(f"  {reason()}")
    code, out, _ = run("status", "--endpoint", f"127.0.0.1:{survivor.http}")
    assert code == 0 and "no leader: " in out and absent.name in out, out


def check_silence(node):
    """Every tool times out on a server that accepts the connection and never replies."""
    node.pause()
    web, redis = f"127.0.0.1:{node.http}", f"127.0.0.1:{node.redis}"
    running = [subprocess.Popen([binary(), *words], stdout=subprocess.DEVNULL,
                                stderr=subprocess.PIPE, text=True)
               for words in (["status", "--endpoint", web], ["member", "list", "--endpoint", web],
                             ["member", "remove", "n9", "--endpoint", web],
                             ["get", "k", "--endpoint", redis],
                             ["put", "k", "v", "--endpoint", redis],
                             ["get", "k", "--endpoint", redis, "--password", "x"])]
    for each in running:
        _, errors = each.communicate(timeout=HANG_SECONDS)
        assert each.returncode == UNREACHABLE, (each.args, each.returncode, errors)
        assert "does not answer" in errors, errors
    node.resume()


def check_bench(node):
    code, _, errors = run("bench", "--redis", f"127.0.0.1:{node.redis}", "--duration", "0.2",
                          "--warmup", "0", "--clients", "1", "--keys", "10")
    assert code == 0 and "remain in the database" in errors, errors


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        check_zone(cluster.nodes[0])
        check_return(cluster)
        check_removed(cluster)
        check_bench(cluster.wait_for_leader())
        check_unreachable_joiner(cluster)
        check_no_leader(cluster)
        check_silence(cluster.nodes[0])
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
