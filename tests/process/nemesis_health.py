"""Compares the health report with what a client experiences during a nemesis run."""

import json
import time

from harness import RedisError
from keyspace_kinds import attempt, connect
from nemesis_cluster import MEMBER, Violation

FAILING_SECONDS = 10
PAUSE = 0.1
# The drawn settings may ask for more nodes, zones or voters than the faults have left.
LASTING = ("under_replicated", "placement_at_risk", "few_voters")


def report_of(node):
    code, text = node.get("/admin/health", 3)
    return json.loads(text) if code == 200 else None


def refusal(node, keyspace):
    """The error reply to a write. A node that does not answer at all reports nothing either."""
    try:
        with connect(node, keyspace.database) as client:
            reply = attempt(client, ("DEL", "health:probe"))[1]
    except (OSError, RedisError):
        return None
    return reply if isinstance(reply, RedisError) else None


class HealthWatch:
    def __init__(self, cluster, checks):
        self.cluster, self.checks = cluster, checks
        self.failures = 0

    def run(self, rng, ending):
        while not ending.wait(PAUSE):
            self.follow(self.cluster.any_member(rng), rng.choice(self.cluster.keyspaces), ending)
        return True

    def follow(self, node, keyspace, ending):
        """Stays with a keyspace for as long as it fails. The report counts only if it lies between
        two failures of one process."""
        began, process, report = time.monotonic(), node.process, None
        while not ending.is_set() and (error := refusal(node, keyspace)):
            if node.process is not process or node.state != MEMBER:
                return
            self.failures += 1
            if report and report["status"] == "healthy":
                raise Violation(f"{node.name} reports a healthy cluster, but {keyspace.name} has "
                                f"failed for {time.monotonic() - began:.0f} s: {error}")
            if time.monotonic() - began >= FAILING_SECONDS:
                report = report_of(node)
            ending.wait(PAUSE)

    def check(self, rng):
        def problems():
            report = report_of(rng.choice(self.cluster.members()))
            return "no report" if report is None else [
                finding["summary"] for finding in report["findings"]
                if finding["severity"] != "info" and finding["kind"] not in LASTING]
        self.checks.wait(problems, "the health report clears")
        self.cluster.note(f"the health report is clear after {self.failures} failed probes")
