"""TLS between nodes. A running cluster enables it node by node. It then rejects a certificate from
another CA, for another node, for clients, or matching only by wildcard or common name. A new node
needs its own certificate to join, and a removed member's certificate does not readmit its data
directory."""

import pathlib
import time

from certificates import Authority, Certificate
from harness import NOT_EXECUTED, Cluster, Node, wait_until

REFUSED = 6  # exit code of a server that its cluster refuses


def shown(certificate: Certificate, authority: Authority, how: str) -> list[str]:
    return ["--peer-tls", how, "--tls-cert-file", str(certificate.cert), "--tls-key-file",
            str(certificate.key), "--tls-ca-cert-file", str(authority.cert)]


def restart(node: Node, flags: list[str]) -> None:
    assert node.stop() == 0, node.last_line()
    node.flags = flags
    node.start()


def write(node: Node, key: str, value: str) -> None:
    """On a busy machine, an election or a reconnect can outlast the deadline of a command."""
    def is_written() -> bool:
        with node.client() as client:
            (reply,) = client.pipeline([("SET", key, value)])
        assert str(reply).startswith(("OK", "UNKNOWN", *NOT_EXECUTED)), reply
        return reply == "OK"
    wait_until(is_written, f"{node.name} writes {key}")


def check_move(cluster: Cluster, authority: Authority) -> None:
    """Enables TLS in two rounds. After each step, all nodes have that step's writes."""
    plain = {node.name: node.flags for node in cluster.nodes}
    written = 0
    for how in ("both", "on"):
        for node in cluster.nodes:
            certificate = authority.issue(node.name, f"DNS:{node.name}")
            restart(node, [*plain[node.name], *shown(certificate, authority, how)])
            cluster.wait_for_leader()
            write(cluster.nodes[written % 3], f"step{written}", how)
            written += 1
            cluster.wait_until_whole()
    for node in cluster.nodes:
        with node.client() as client:
            assert client.insist("DBSIZE") == written == 6


def check_refused(cluster: Cluster, certificate: Certificate, authority: Authority,
                  reason: str) -> None:
    """The third node restarts with this certificate, and the others continue without it."""
    refused = cluster.nodes[2]
    others = cluster.nodes[:2]
    starts = {node.name: len(node.output()) for node in others}
    good = refused.flags
    restart(refused, [*good[:2], *shown(certificate, authority, "on")])

    def is_told() -> bool:
        return any(reason in node.output(starts[node.name]).decode(errors="replace")
                   for node in others)
    wait_until(is_told, f"the others say '{reason}'")
    write(others[0], "without", "n3")

    def are_only_others_reachable() -> bool:
        reachable = [n["reachable"] for n in others[0].status()["nodes"]]
        assert not reachable[2], f"{refused.name} is reachable"
        return all(reachable[:2])

    wait_until(are_only_others_reachable, "the others reach each other")
    restart(refused, good)
    cluster.wait_until_whole()


def members(cluster: Cluster) -> list[str]:
    return sorted(member["name"] for member in cluster.nodes[0].listed("members"))


def ask_to_join(node: Node, asked: Node, certificate: Certificate, authority: Authority) -> None:
    node.wipe()
    node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join", f"127.0.0.1:{asked.peer}",
                  *shown(certificate, authority, "on")]
    node.start(wait=False)


def assert_gives_up(node: Node, reason: str) -> None:
    wait_until(node.has_ended, f"{node.name} gives up")
    assert node.process.returncode == REFUSED and reason in node.last_line(), node.last_line()


def check_join(cluster: Cluster, authority: Authority, foreign: Authority) -> Node:
    """Joins through a follower, so that the new node presents its certificate to two nodes."""
    leader = cluster.wait_for_leader()
    asked = next(node for node in cluster.nodes if node is not leader)
    node = cluster.add_node("n4")
    start = len(asked.output())
    ask_to_join(node, asked, foreign.issue("n4-foreign", "DNS:n4"), authority)
    wait_until(lambda: b"is not trusted" in asked.output(start), "it is not trusted")
    node.kill()  # it would retry forever
    for names, reason in ((["DNS:n2", "IP:127.0.0.1"], "that of n2, not of n4"),
                          (["DNS:n5"], "neither n4 nor 127.0.0.1")):
        ask_to_join(node, asked, authority.issue("n4-other", *names), authority)
        assert_gives_up(node, reason)
    assert members(cluster) == ["n1", "n2", "n3"]
    ask_to_join(node, asked, authority.issue("n4", "DNS:n4"), authority)
    node.wait_until_ready()
    cluster.wait_for_leader()
    assert members(cluster) == ["n1", "n2", "n3", "n4"]
    with node.client() as client:
        assert client.insist("GET", "step5") == b"on"
    return node


def check_removed(cluster: Cluster, node: Node) -> None:
    """The node is down during its removal, so it returns as a member with a valid certificate."""
    assert node.stop() == 0, node.last_line()
    cluster.nodes[0].admin("member/remove", {"name": node.name})
    cluster.wait_until_whole()
    node.start(wait=False)
    assert_gives_up(node, "'n4' was removed from its cluster")
    assert members(cluster) == ["n1", "n2", "n3"]


def main() -> None:
    with Cluster(3) as cluster:
        folder = pathlib.Path(cluster.folder)
        authority = Authority(folder, "authority")
        cluster.start_all()
        cluster.wait_for_leader()
        began = time.monotonic()
        check_move(cluster, authority)
        print(f"  moved in {time.monotonic() - began:.1f} s")
        foreign = Authority(folder, "foreign")
        check_refused(cluster, foreign.issue("n3-foreign", "DNS:n3"), authority, "is not trusted")
        check_refused(cluster, authority.issue("n2-again", "DNS:n2", "IP:127.0.0.1"), authority,
                      "that of n2, not of n3")
        check_refused(cluster, authority.issue("client", "DNS:n3", purpose="clientAuth"), authority,
                      "is for clients, not for a node")
        check_refused(cluster, authority.issue("anybody", "DNS:*", "DNS:n*", common_name="n3"),
                      authority, "neither n3 nor 127.0.0.1")
        check_removed(cluster, check_join(cluster, authority, foreign))
    print("ok")


if __name__ == "__main__":
    main()
