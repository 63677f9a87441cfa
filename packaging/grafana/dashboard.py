#!/usr/bin/env python3
"""Generates the Grafana dashboard ostraka.json from the panels defined here.

    packaging/grafana/dashboard.py [--check]

--check writes nothing. It exits with 1 if the file is out of date, if a metric is missing from
docs/reference/metrics.md, or if rate() is applied to a gauge."""

import dataclasses
import json
import pathlib
import re
import sys
import typing

FOLDER = pathlib.Path(__file__).resolve().parent
DASHBOARD = FOLDER / "ostraka.json"
METRICS = FOLDER.parent.parent / "docs" / "reference" / "metrics.md"
SOURCE = {"type": "prometheus", "uid": "${source}"}
COLUMNS = 24  # of Grafana's grid
JSON = dict[str, typing.Any]


@dataclasses.dataclass(frozen=True)
class Panel:
    """`curves` maps legends to expressions, in which `@` stands for the selected nodes."""
    title: str
    description: str
    unit: str
    curves: dict[str, str]
    kind: str = "timeseries"
    alarm_from: float | None = None  # a stat panel turns red at this value


NODE = "{{instance}}"
KEYSPACE = "{{keyspace}}"
PER_SECOND = "[$__rate_interval]"


def number(title: str, description: str, expression: str, alarm_from: float | None = None,
           unit: str = "none") -> Panel:
    return Panel(title, description, unit, {"": expression}, "stat", alarm_from)


def rate_of(metric: str, by: str = "") -> str:
    rate = f"rate({metric}@{PER_SECOND})"
    return f"sum by ({by}) ({rate})" if by else rate


def latency(share: float, by: str) -> str:
    buckets = rate_of("ostraka_redis_command_seconds_bucket", by)
    return f"histogram_quantile({share}, {buckets})"


ROWS: dict[str, list[Panel]] = {
    "At a glance": [
        number("Nodes", "Nodes that respond", "sum(ostraka_up@)"),
        number("Without a leader",
               "Nodes that know no leader of the meta shard; /status names the missing voters",
               "count(ostraka_leader_known@ == 0) or vector(0)", 1),
        number("Shards without a leader", "The highest count that any node reports",
               "max(ostraka_shards_without_leader@)", 1),
        number("Under-replicated shards", "'ostraka status' shows the reason",
               "max(ostraka_shards_under_replicated@)", 1),
        number("Data damaged", "Nodes with damaged data that has not been replaced yet",
               "sum(ostraka_data_damaged@)", 1),
        number("Disk full or slow", "Nodes whose log cannot grow, or is too slow for a leader",
               "sum(ostraka_disk_full@) + sum(ostraka_disk_slow@)", 1),
        number("Lowest free disk space", "On the file system of any data directory",
               "min(ostraka_disk_free_bytes@)", unit="bytes"),
        number("Certificates expire in", "The earliest expiry of any node; empty without TLS",
               "min(ostraka_tls_certificate_end_seconds@ < Inf) - time()", unit="s"),
    ],
    "Clients": [
        Panel("Commands", "Commands per second", "ops",
              {"{{command}}": rate_of("ostraka_redis_commands_total", "command")}),
        Panel("Command latency", "From the parsed request to the finished reply, all commands",
              "s", {"p50": latency(0.5, "le"), "p99": latency(0.99, "le"),
                    "p99.9": latency(0.999, "le")}),
        Panel("p99 by command", "99th percentile latency of each command", "s",
              {"{{command}}": latency(0.99, "le, command")}),
        Panel("Errors and rejections", "Per second; a write with an unknown outcome may be applied",
              "ops", {"error replies": rate_of("ostraka_redis_error_replies_total", "job"),
                      "busy": rate_of("ostraka_router_busy_total", "job"),
                      "unknown outcomes": rate_of("ostraka_router_unknown_outcomes_total", "job"),
                      "timeouts": rate_of("ostraka_router_deadlines_total", "job")}),
        Panel("Connections", "Open Redis connections", "none",
              {NODE: "ostraka_redis_connections@"}),
        Panel("Client memory", "At 100 %, the longest idle connection is closed",
              "percentunit", {NODE: "ostraka_client_memory_bytes@ / "
                              "ostraka_client_memory_limit_bytes@"}),
    ],
    "Keyspaces": [
        Panel("Findings", "As in 'ostraka status'", "none",
              {"{{kind}} {{subject}}": "max by (kind, subject) (ostraka_health_findings@)"}),
        Panel("Commands by keyspace", "Redis commands and etcd calls per second", "ops",
              {KEYSPACE: rate_of("ostraka_keyspace_commands_total", "keyspace")}),
        Panel("CPU by keyspace", "Cores of the main event loops", "none",
              {KEYSPACE: rate_of("ostraka_keyspace_cpu_seconds_total", "keyspace")}),
        Panel("p99 by keyspace", "Without the wait for admission", "s",
              {KEYSPACE: "histogram_quantile(0.99, "
                         f"{rate_of('ostraka_keyspace_command_seconds_bucket', 'le, keyspace')})"}),
        Panel("Errors by keyspace", "Per second, by Redis prefix or gRPC code", "ops",
              {KEYSPACE + " {{code}}": rate_of("ostraka_keyspace_errors_total", "keyspace, code")}),
        Panel("Throttling", "Waits per second for a limit, or for a share of a busy node", "ops",
              {KEYSPACE: rate_of("ostraka_keyspace_throttled_total", "keyspace")}),
    ],
    "Replication": [
        Panel("Leader", "Leader of the meta shard", "none", {NODE: "ostraka_raft_leader@"}),
        Panel("Elections", "Meta shard elections in five minutes; normally none",
              "none", {NODE: "changes(ostraka_raft_term@[5m])"}),
        Panel("Lag", "Meta shard entries that are committed but not applied", "none",
              {NODE: "ostraka_raft_lag_entries@"}),
        Panel("Disconnected peers", "As seen by each node", "none",
              {NODE: "count by (instance) (ostraka_peer_connected@ == 0) or "
                     "sum by (instance) (0 * ostraka_up@)"}),
        Panel("Round trip between nodes", "Round-trip time of the last ping", "s",
              {"{{instance}} to {{peer}}": "ostraka_peer_round_trip_seconds@"}),
        Panel("Leaders per node", "Shards of keyspaces; the cluster balances their leaders",
              "none", {NODE: "ostraka_shards_led@"}),
    ],
    "Nodes": [
        Panel("Event loop", "Utilization; near 100 %, clients wait",
              "percentunit",
              {NODE + " loop {{reactor}}": rate_of("ostraka_reactor_busy_seconds_total")}),
        Panel("CPU", "Cores in use", "none",
              {NODE: rate_of("ostraka_process_cpu_seconds_total")}),
        Panel("Memory", "Resident memory", "bytes", {NODE: "ostraka_process_resident_bytes@"}),
        Panel("Log syncs", "Durable writes per second; each covers many commands", "ops",
              {NODE: rate_of("ostraka_log_syncs_total")}),
        Panel("Log throughput", "Bytes written per second", "Bps",
              {NODE: rate_of("ostraka_log_bytes_written_total")}),
        Panel("Disk usage", "Tables, large values and the log", "bytes",
              {NODE: "ostraka_engine_disk_bytes@ + ostraka_log_live_bytes@"}),
    ],
}


def expression_of(text: str) -> str:
    return text.replace("@", '{instance=~"$instance"}')


def drawn(panel: Panel, panel_id: int, place: JSON) -> JSON:
    steps: list[JSON] = [{"color": "green", "value": None}]
    if panel.alarm_from is not None:
        steps.append({"color": "red", "value": panel.alarm_from})
    options: JSON = {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": True},
                     "tooltip": {"mode": "multi", "sort": "desc"}}
    if panel.kind == "stat":
        options = {"reduceOptions": {"calcs": ["lastNotNull"]}, "graphMode": "none",
                   "colorMode": "value" if panel.alarm_from is None else "background"}
    return {
        "id": panel_id, "type": panel.kind, "title": panel.title,
        "description": panel.description, "datasource": SOURCE, "gridPos": place,
        "options": options,
        "fieldConfig": {"defaults": {"unit": panel.unit, "min": 0,
                                     "thresholds": {"mode": "absolute", "steps": steps}},
                        "overrides": []},
        "targets": [{"refId": chr(ord("A") + i), "datasource": SOURCE, "legendFormat": legend,
                     "expr": expression_of(text)}
                    for i, (legend, text) in enumerate(panel.curves.items())],
    }


def dashboard() -> JSON:
    panels: list[JSON] = []
    top = 0
    for title, row in ROWS.items():
        panels.append({"id": len(panels) + 1, "type": "row", "title": title, "collapsed": False,
                       "gridPos": {"x": 0, "y": top, "w": COLUMNS, "h": 1}, "panels": []})
        top += 1
        is_numbers = row[0].kind == "stat"
        width, height = (COLUMNS // len(row), 4) if is_numbers else (COLUMNS // 3, 8)
        for i, panel in enumerate(row):
            left = i * width % COLUMNS
            panels.append(drawn(panel, len(panels) + 1,
                                {"x": left, "y": top, "w": width, "h": height}))
            if left + width == COLUMNS:
                top += height
    choices: list[JSON] = [
        {"name": "source", "label": "Data source", "type": "datasource", "query": "prometheus"},
        {"name": "instance", "label": "Node", "type": "query", "datasource": SOURCE,
         "query": {"query": "label_values(ostraka_up, instance)", "refId": "nodes"}, "refresh": 2,
         "multi": True, "includeAll": True, "allValue": ".*",
         "current": {"text": ["All"], "value": ["$__all"]}}]
    return {"uid": "ostraka", "title": "Ostraka", "tags": ["ostraka"], "schemaVersion": 39,
            "editable": True, "refresh": "10s", "time": {"from": "now-1h", "to": "now"},
            "templating": {"list": choices}, "panels": panels}


def documented() -> dict[str, str]:
    """The type of each metric in docs/reference/metrics.md."""
    types: dict[str, str] = {}
    for line in METRICS.read_text(encoding="utf-8").splitlines():
        cells = [cell.strip() for cell in line.split("|")]
        if len(cells) > 3:
            types |= {name: cells[2] for name in re.findall(r"`(ostraka_\w+)`", cells[1])}
    return types


def faults() -> list[str]:
    types = documented()
    found = []
    for panel in (panel for row in ROWS.values() for panel in row):
        for text in panel.curves.values():
            for function, name in re.findall(r"(\w+\()?(ostraka_\w+)", text):
                kind = types.get(name) or types.get(name.removesuffix("_bucket"))
                if kind is None:
                    found.append(f"{panel.title}: {name} is not in docs/reference/metrics.md")
                elif (function == "rate(") != (kind in ("counter", "histogram")):
                    found.append(f"{panel.title}: {name} is a {kind}")
    return found


def main() -> int:
    if sys.argv[1:] not in ([], ["--check"]):
        print(__doc__, file=sys.stderr)
        return 2
    wrong = faults()
    text = json.dumps(dashboard(), indent=1) + "\n"
    if sys.argv[1:] and not wrong and text != DASHBOARD.read_text(encoding="utf-8"):
        wrong = [f"{DASHBOARD.name} is not up to date: run packaging/grafana/dashboard.py"]
    if wrong:
        print("\n".join(wrong), file=sys.stderr)
        return 1
    if not sys.argv[1:]:
        DASHBOARD.write_text(text, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
