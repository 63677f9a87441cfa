"""The audit directory may be inside the data directory, from the first start on."""

import pathlib
import re
import tarfile

from harness import Cluster, free_ports, wait_until
from program import order, run
from start_test import expect_refusal, flags

LAYOUT = pathlib.Path(__file__).resolve().parents[2] / "docs/formats/data_directory.md"


def audit_action(node, audit):
    """Returns the log, once it has one more action."""
    def text():
        return log.read_text() if log.exists() else ""
    log = audit / "audit.log"
    before = text()
    with node.client() as client:
        client.insist("SET", "key", "value")  # the cluster serves
        client.pipeline([("SCRIPT", "KILL")])
    wait_until(lambda: text().count("script|kill") > before.count("script|kill"), "it is audited")
    return text()


def must(*words):
    done = run(*words)
    assert done.returncode == 0, (words, done.stdout, done.stderr)


def check_first_start():
    with Cluster(1) as cluster:
        node, folder = cluster.nodes[0], pathlib.Path(cluster.folder)
        (folder / "link").symlink_to(node.folder)
        (folder / "outside").mkdir()
        members = node.flags
        for audit, prepare in (
                (node.folder / "audit", lambda: None),
                (node.folder / "logs/audit", lambda: (node.folder / "logs").mkdir(parents=True)),
                (folder / "link/trail", lambda: None),
                (node.folder / "away", lambda: node.folder.mkdir() or (
                    node.folder / "away").symlink_to(folder / "outside"))):
            prepare()
            node.flags = [*members, "--audit-dir", f"{audit}/"]
            node.start()
            audit_action(node, audit)
            node.kill()
            node.wipe()


def check_tools(is_encrypted):
    """The directory exists beforehand, like a mount point."""
    with Cluster(2) as cluster:
        key = [f"--encryption-key-file={cluster.folder}/key"] if is_encrypted else []

        def own_flags(node):
            return ["--audit-dir", str(node.folder / "audit"), *key]
        if is_encrypted:
            must("key", "generate", *key)
        for node in cluster.nodes:
            for name in ("audit", "lost+found"):
                (node.folder / name).mkdir(parents=True)
            node.flags += own_flags(node)
        cluster.start_all()
        first = cluster.nodes[0]
        log = audit_action(first, first.folder / "audit")
        assert (first.folder / "KEYRING").exists() == is_encrypted
        order(first, "debug", "bundle", "--output", f"{cluster.folder}/bundle.tar")
        with tarfile.open(f"{cluster.folder}/bundle.tar") as bundle:
            assert not any("audit" in name for name in bundle.getnames())
        for command, nodes in ((["fork", "--cluster-name=clone"], cluster.nodes),
                               (["recover", "--yes"], [first])):
            assert [node.stop() for node in cluster.nodes] == [0, 0]
            for node in nodes:
                must(*command, "--data-dir", node.folder, *key)
                node.flags = own_flags(node)  # `recover` changes the members
                node.start()
            before, log = log, audit_action(first, first.folder / "audit")
            assert log.startswith(before), f"{command[0]} keeps the log"


def check_refusals():
    with Cluster(0) as cluster:
        def refuses(data, audit, *words):
            expect_refusal([*flags(data, free_ports(3)), "--audit-dir", str(audit)], 1, *words)
        folder = pathlib.Path(cluster.folder)
        for name, foreign, audit in (("beside", "photos", "audit"),
                                     ("above", "app/photos", "app/audit"),
                                     ("elsewhere", "audit", "../audit")):
            (folder / name / foreign).mkdir(parents=True)
            refuses(folder / name, folder / name / audit,
                    f"contains '{foreign.split('/')[0]}' and no Ostraka data")
        refuses(folder / "same", folder / "same", "--data-dir")
        rows = re.findall(r"^\| (`.*?) \|", LAYOUT.read_text().partition("\n## ")[0], re.MULTILINE)
        names = re.findall(r"`([^`/]+)/?`", " ".join(rows))
        assert "wal" in names, names
        for name in (*names, "engine"):
            refuses(folder / "new", folder / "new" / name, "--audit-dir", f"the node uses '{name}'")


def main():
    check_first_start()
    check_tools(is_encrypted=False)
    check_tools(is_encrypted=True)
    check_refusals()
    print("ok")


if __name__ == "__main__":
    main()
