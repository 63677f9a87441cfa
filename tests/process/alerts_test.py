"""The Prometheus alert rules: each links to its troubleshooting entry, has a rule test, and uses
metrics that real nodes export. promtool checks the rules and runs their tests."""

import pathlib
import re
import shutil
import subprocess

from harness import HANG_SECONDS, Cluster, skip, wait_until
from program import tool

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDER = ROOT / "packaging" / "prometheus"
GUIDE = "docs/guides/troubleshooting.md"


def read_rules():
    """The expression, the link and the severity of each alert."""
    blocks = (FOLDER / "alerts.yml").read_text().split("- alert: ")[1:]
    assert blocks
    patterns = r"expr: (.+)", r"runbook: (.+)", r"severity: (\w+)|\Z"
    return {block.split()[0]: [re.search(pattern, block)[1] for pattern in patterns]
            for block in blocks}


def check_links(rules):
    sections = re.split(r"^#+ ", (ROOT / GUIDE).read_text(), flags=re.MULTILINE)[1:]
    entries = {f"{GUIDE}#{text.splitlines()[0].lower().replace(' ', '-')}": text
               for text in sections}
    tests = (FOLDER / "alerts_test.yml").read_text()
    tested = re.findall(r"alertname: (\w+)\n +exp_alerts:", tests)
    for name, (_, link, _) in rules.items():
        assert f"`{name}`" in entries.get(link, ""), f"{link} is not the entry for {name}"
        assert name in tested, f"no rule test makes {name} fire"


def check_findings(rules):
    """Each kind of finding is in the manual with its severity, and has exactly one rule."""
    source = (ROOT / "src/cluster/admin/reports/health.cc").read_text()
    kinds = dict(re.findall(r'\{"(\w+)", (critical|warning|info),', source))
    manual = (ROOT / "docs/guides/monitoring.md").read_text()
    rows = re.findall(r"^\| (`.*`) \| (critical|warning|info) \|", manual, re.MULTILINE)
    assert kinds == {kind: severity for names, severity in rows
                     for kind in re.findall(r"\w+", names)}
    named = []
    for expression, _, severity in rules.values():
        for kind in "|".join(re.findall(r'kind=~?"(.*?)"', expression)).split("|"):
            if kind:
                assert severity == kinds[kind], kind
                named.append(kind)
    excluded = re.search(r'kind!~"(.*?)"', rules["OstrakaUnhealthy"][0])[1]
    assert sorted(named) == sorted(excluded.split("|"))


def check_metrics(rules):
    """Some metrics exist only with a store, or while a node is down."""
    missing = {name for expression, _, _ in rules.values()
               for name in re.findall(r"ostraka_\w+", expression)}
    with Cluster(3) as cluster:
        cluster.start_all()
        node = cluster.nodes[0]
        wait_until(lambda: node.status()["cluster_version"] >= 5, "version 5")
        wait_until(lambda: tool(node, "store", "add", "cold",
                                f"file://{cluster.folder}").returncode == 0, "a store is added")
        cluster.nodes[2].kill()

        def has_seen_all():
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
    check_findings(rules)
    check_metrics(rules)
    if shutil.which("promtool") is None:
        skip("links and metrics passed, but promtool is not installed")
    for words in (["check", "rules", "alerts.yml"], ["test", "rules", "alerts_test.yml"]):
        subprocess.run(["promtool", *words], cwd=FOLDER, check=True, timeout=HANG_SECONDS)
    print("ok")


if __name__ == "__main__":
    main()
