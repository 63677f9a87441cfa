"""The Prometheus alert rules: each links to its troubleshooting entry, has a rule test, and uses
metrics that real nodes export. promtool checks the rules and runs their tests."""

import pathlib
import re
import shutil
import subprocess

from harness import HANG_SECONDS, Cluster, skip, wait_until
from program import tool
from standbys import addresses, follow

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "packaging" / "prometheus"
GUIDE = "docs/guides/troubleshooting.md"


def read_rules():
    """The expression and the link of each alert."""
    blocks = (FOLDER / "alerts.yml").read_text().split("- alert: ")[1:]
    assert blocks
    return {block.split()[0]: [re.search(rf"^ +{field}: (.+)$", block, re.MULTILINE)[1]
                               for field in ("expr", "runbook")] for block in blocks}


def check_links(rules):
    sections = re.split(r"^#+ ", (ROOT / GUIDE).read_text(), flags=re.MULTILINE)[1:]
    entries = {f"{GUIDE}#{text.splitlines()[0].lower().replace(' ', '-')}": text
               for text in sections}
    tests = (FOLDER / "alerts_test.yml").read_text()
    tested = re.findall(r"alertname: (\w+)\n +exp_alerts:", tests)
    for name, (_, link) in rules.items():
        assert f"`{name}`" in entries.get(link, ""), f"{link} is not the entry for {name}"
        assert name in tested, f"no rule test makes {name} fire"


def insist(cluster, *words):
    def is_done():
        done = tool(cluster.nodes[0], *words)
        print(done.stderr, end="", flush=True)
        return done.returncode == 0 or "already" in done.stderr
    wait_until(is_done, " ".join(words))


def check_metrics(rules):
    """Some metrics exist only with a standby, another site, a leaderless keyspace, a store or
    backups."""
    missing = {name for expression, _ in rules.values()
               for name in re.findall(r"ostraka_\w+", expression)}
    with Cluster(1) as primary, Cluster(1) as standby, Cluster(1) as eu, Cluster(1) as us:
        nodes = [cluster.nodes[0] for cluster in (primary, standby, eu, us)]
        primary.nodes[0].flags += ["--backup-dir", f"{primary.folder}/b", "--backup-every", "1h"]
        for node in nodes:
            node.start()
        for node in nodes:
            wait_until(lambda node=node: node.status()["cluster_version"] >= 5, "version 5")
        follow(standby, primary)
        for site, name, other in ((eu, "us", us), (us, "eu", eu)):
            insist(site, "site", "add", name, addresses(other))
            insist(site, "keyspace", "create", "carts", "--db", "20", "--shards", "1",
                   "--replication", "multi-leader", "--sites", "eu,us")
        insist(eu, "keyspace", "create", "likes", "--db", "21", "--replication", "leaderless",
               "--replicas", "1")
        insist(eu, "store", "add", "cold", f"file://{eu.folder}")

        def has_seen_all():
            for node in nodes:
                missing.difference_update(
                    re.findall(r"^(\w+)[ {]", node.get("/metrics")[1], re.MULTILINE))
            return not missing
        try:
            wait_until(has_seen_all, "every metric of the rules is exported")
        except AssertionError:
            print(f"missing: {sorted(missing)}")
            raise


def main():
    rules = read_rules()
    check_links(rules)
    check_metrics(rules)
    if shutil.which("promtool") is None:
        skip("links and metrics passed, but promtool is not installed")
    for words in (["check", "rules", "alerts.yml"], ["test", "rules", "alerts_test.yml"]):
        subprocess.run(["promtool", *words], cwd=FOLDER, check=True, timeout=HANG_SECONDS)
    print("ok")


if __name__ == "__main__":
    main()
