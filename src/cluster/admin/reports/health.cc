#include "cluster/admin/reports/health.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;
using enum Severity;

constexpr std::array kSeverityNames{"info", "warning", "critical"};
// So that one cause in a thousand keyspaces neither fills a report nor hides the other causes.
constexpr std::size_t kListedPerKindMax = 20;

constexpr auto kKinds = std::to_array<FindingKind>({
    {"no_quorum", critical, "Unsharded databases and admin commands fail, and no shard can move.",
     "Restart the missing nodes. Only if they are lost for good, see 'ostraka recover --help'.",
     "ostraka status"},
    {"no_leader", critical, "Unsharded databases and admin commands wait or fail.",
     "An election normally ends within seconds. Otherwise check the links and disks of the voters.",
     "ostraka status"},
    {"cluster_fenced", critical, "All commands fail, because the standby was promoted.",
     "Point the clients to the new primary.", "ostraka standby status"},
    {"disk_full", critical, "The node stores no writes, and shards that need it refuse them.",
     "Free space on the node, or enlarge its disk.", "ostraka node list --load"},
    {"store_unavailable", critical,
     "Reads of uncached keys fail with STOREDOWN, and later writes too.",
     "Repair the object store, or the nodes' access to it.", "ostraka store list"},
    {"keyspace_unavailable", critical,
     "Reads and writes fail for every key of the affected shards or ring.",
     "Restart the missing nodes. Only if they are lost for good, see 'ostraka shard recover "
     "--dry-run'.",
     "ostraka keyspace show {}"},
    {"keyspace_full", critical,
     "Writes that add data fail with OOM, or in etcd with 'database space exceeded'.",
     "Delete keys, or raise the limit.", "ostraka keyspace show {}"},
    {"replicas_differ", critical, "Reads may return different values on different nodes.",
     "Keep the data directories, and compare the replicas.", "ostraka shard verify"},
    {"data_damaged", critical, "None while other replicas are intact.",
     "The node repairs its data. Check its disk.", "ostraka status"},
    {"standby_failing", critical, "None, but a failover would lose more and more writes.",
     "Check the link to the other cluster. If that cluster is lost for good, run 'ostraka standby "
     "promote' on a standby, and 'ostraka standby detach' on a primary.",
     "ostraka standby status"},
    {"requests_failing", critical, "Clients get errors.",
     "Resolve the other findings first. For BUSY, reduce the load or add nodes.",
     "ostraka keyspace top"},
    {"node_down", warning,
     "Its clients must use other nodes, and its shards have one replica fewer.",
     "Restart the node.", "ostraka node list"},
    {"node_long_down", warning,
     "Its clients must use other nodes, and its replicas are being replaced.",
     "Restart the node. Remove it only if it is lost for good.", "ostraka node remove {}"},
    {"link_down", warning, "Commands that need this link may fail.",
     "Check the network and the firewalls between the nodes.", "ostraka status"},
    {"node_unchecked", warning, "Unknown.", "Finish the upgrade.", "ostraka status"},

    {"disk_slow", warning, "Writes that need this node are slow.",
     "Check the disk. To replace it, first move the node's replicas away.",
     "ostraka node drain {}"},
    {"clock_wrong", warning, "None: the node uses the time of the majority, and no leases.",
     "Turn on time synchronization on its machine.", "timedatectl set-ntp true"},
    {"log_time_ahead", warning,
     "Absolute expiry times are refused, for 20 times as long as the lead.",
     "If the clocks are right now, let them decide what an absolute time means.",
     "redis-cli CONFIG SET ostraka-absolute-times wall"},
    {"directory_copied", warning, "Clients that reach the copy get no service.", "Stop the copy.",
     "ostraka fork --help"},
    {"few_voters", warning, "None, but one more failure stops the meta shard.",
     "Restart the missing nodes, or add nodes.", "ostraka node list"},
    {"under_replicated", warning, "None, but the keyspace survives fewer failures than it should.",
     "Restart the missing nodes, or add a node.", "ostraka keyspace show {}"},
    {"short_of_backups", warning, "None, but new writes are on fewer disks than configured.",
     "Restart the missing nodes, and check the links between the nodes.",
     "ostraka keyspace show {}"},
    {"replica_retained", warning, "None so far.", "Keep this node until the shard has recovered.",
     "ostraka shard list"},
    {"repair_stalled", warning, "Reads with a small quorum may stay stale.",
     "Restart the missing nodes, and check the links between the nodes.",
     "ostraka keyspace show {}"},
    {"store_not_collected", warning, "None, but the store grows.",
     "Decide which cluster owns the store.", "ostraka store list"},
    {"change_stream_lagging", warning, "Readers of the change stream wait.",
     "Repair the shard that holds it back.", "ostraka shard list"},
    {"standby_lagging", warning, "None, but a failover would lose the writes of that period.",
     "Check the link to the other cluster, and the standby's load.", "ostraka standby status"},
    {"site_failing", warning, "Writes of the other site are missing here.",
     "Check the link to the other site.", "ostraka site status"},
    {"backups_failing", warning, "None, but recent writes are in no backup.",
     "Repair the destination. The node's log has the details.", "ostraka status"},
    {"backup_too_old", warning, "None, but recent writes are in no backup.",
     "Check that every node has --backup-every, and that a backup takes less than that.",
     "ostraka status"},
    {"restore_unfinished", warning, "Clients of the restored databases get LOADING.",
     "If the restore is not running, repeat its 'ostraka backup restore' command to resume it. "
     "'ostraka backup abandon' deletes the keys that it wrote instead.",
     "ostraka backup restore --help"},
    {"import_unfinished", warning, "Imported keys do not expire.",
     "Let the import end. If it was killed, its --finish resumes expiry.", "ostraka import --help"},
    {"certificate_expired", critical, "New TLS connections fail.",
     "Replace the node's certificate.", "ostraka cert --help"},
    {"certificate_expiring", warning, "None until it expires.", "Replace the node's certificate.",
     "ostraka cert --help"},
    {"bare_begin", warning, "None yet, but cluster version 7 will refuse these transactions.",
     "Once all nodes are upgraded, add CONNECTION to the command, or use handles. To gain time, "
     "raise --raise-version-after.",
     "ostraka status"},
    {"placement_at_risk", warning, "None, but the keyspace survives fewer failures than it should.",
     "Check the nodes' zones and free space.", "ostraka keyspace show {}"},
    {"placement", info, "None.", "Add nodes or labels, or change the keyspace's settings.",
     "ostraka keyspace show {}"},
});

const FindingKind& kind_named(std::string_view name) {
  const auto* const kind = std::ranges::find(kKinds, name, &FindingKind::name);
  OSTRAKA_ASSERT(kind != kKinds.end(), "every finding has a kind");
  return *kind;
}

const char* severity_name(Severity severity) {
  return kSeverityNames.at(std::to_underlying(severity));
}

// Operators paste the command into a shell.
std::string shell_word(const std::string& word) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("_-.").contains(c);
  };
  if (std::ranges::all_of(word, is_plain)) {
    return word;
  }
  std::string quoted = "'";
  for (const char c : word) {
    quoted += c == '\'' ? "'\\''" : std::string(1, c);
  }
  return quoted + "'";
}

Json view_of_finding(const Finding& finding) {
  const FindingKind& kind = kind_named(finding.kind);
  return {{"kind", kind.name},
          {"severity", severity_name(kind.severity)},
          {"subject", finding.subject},
          {"summary", finding.summary},
          {"impact", kind.impact},
          {"advice", kind.advice},
          {"command", fmt::format(fmt::runtime(kind.command), shell_word(finding.subject))}};
}

std::vector<Finding> listed_findings(std::span<const Finding> findings) {
  std::vector<Finding> listed;
  std::map<std::string_view, std::size_t> counts;
  for (const Finding& finding : findings) {
    if (++counts[finding.kind] <= kListedPerKindMax) {
      listed.push_back(finding);
    }
  }
  return listed;
}

// The findings of several nodes. Those with the same kind and subject are one finding.
class MergedFindings {
 public:
  // A newer release may know more kinds, so the texts are those of the reporting node.
  void add(const Json& finding, const std::string& node) {
    const std::string kind = text_in(finding, "kind");
    const auto* const named = std::ranges::find(kSeverityNames, text_in(finding, "severity"));
    const std::ptrdiff_t severity = named == kSeverityNames.end() ? std::to_underlying(warning)
                                                                  : named - kSeverityNames.begin();
    const std::ptrdiff_t position =
        std::ranges::find(kKinds, kind, &FindingKind::name) - kKinds.begin();
    Json& merged = findings_[{-severity, position, kind, text_in(finding, "subject")}];
    if (merged.is_null()) {
      for (const char* const field :
           {"kind", "severity", "subject", "summary", "impact", "advice", "command"}) {
        merged[field] = text_in(finding, field);
      }
      merged["severity"] = kSeverityNames.at(static_cast<std::size_t>(severity));
      merged["nodes"] = Json::array();
    }
    if (Json& nodes = merged["nodes"]; !node.empty() && (nodes.empty() || nodes.back() != node)) {
      nodes.push_back(node);
    }
  }

  [[nodiscard]] Json sorted() const {
    Json all = Json::array();
    for (const auto& [key, finding] : findings_) {
      all.push_back(finding);
    }
    return all;
  }

 private:
  std::map<std::tuple<std::ptrdiff_t, std::ptrdiff_t, std::string, std::string>, Json> findings_;
};

bool is_about_down_node(const Json& finding) {
  const std::string kind = text_in(finding, "kind");
  return kind == "node_down" || kind == "node_long_down";
}

// A node cannot tell a peer that is down from a link that is down, but the asking node can.
Json findings_in(std::span<const NodeReply> replies) {
  MergedFindings merged;
  std::map<std::string, Json> down;  // the mildest finding, because any node may have just started
  for (const NodeReply& reply : replies) {
    if (reply.is_reachable && reply.body.is_null()) {
      merged.add(view_of_finding(
                     {"node_unchecked", reply.name,
                      reply.name + " runs an older release, which does not report its health."}),
                 {});
    }
    for (const Json& finding : list_in(reply.body, "findings")) {
      const std::string subject = text_in(finding, "subject");
      const auto peer = std::ranges::find(replies, subject, &NodeReply::name);
      if (!is_about_down_node(finding)) {
        merged.add(finding, reply.name);
      } else if (peer != replies.end() && peer->is_reachable) {
        merged.add(view_of_finding({"link_down", subject,
                                    fmt::format("{} is running, but {} cannot reach it.", subject,
                                                reply.name)}),
                   reply.name);
      } else if (!down.contains(subject) || text_in(finding, "kind") == "node_down") {
        down[subject] = finding;
      }
    }
  }
  for (const NodeReply& reply : replies) {
    if (!reply.is_reachable) {
      down.try_emplace(
          reply.name, view_of_finding({"node_down", reply.name, reply.name + " does not answer."}));
    }
  }
  for (const auto& [name, finding] : down) {
    merged.add(finding, {});
  }
  return merged.sorted();
}

Json nodes_in(std::span<const NodeReply> replies) {
  std::map<std::string, double> silent_ms;
  Json nodes = Json::array();
  for (const NodeReply& reply : replies) {
    Json round_trips = Json::object();
    for (const Json& link : list_in(reply.body, "links")) {
      const double silent = number_in(link, "silent_ms");
      double& least = silent_ms.try_emplace(text_in(link, "name"), silent).first->second;
      least = std::min(least, silent);
      round_trips[text_in(link, "name")] =
          silent > 0 ? Json() : Json(number_in(link, "round_trip_ms"));
    }
    nodes.push_back({{"name", reply.name},
                     {"reachable", reply.is_reachable},
                     {"round_trips_ms", std::move(round_trips)}});
  }
  for (Json& node : nodes) {
    node["silent_ms"] = node["reachable"] == true ? 0 : silent_ms[text_in(node, "name")];
  }
  return nodes;
}

}  // namespace

std::span<const FindingKind> finding_kinds() { return kKinds; }

Json local_health(std::span<const Finding> findings, std::span<const PeerLink> links) {
  Json health{{"findings", Json::array()}, {"links", Json::array()}};
  for (const Finding& finding : listed_findings(findings)) {
    health["findings"].push_back(view_of_finding(finding));
  }
  for (const PeerLink& link : links) {
    health["links"].push_back({{"name", link.name},
                               {"round_trip_ms", link.round_trip_ms},
                               {"silent_ms", link.silent_ms}});
  }
  return health;
}

Json merge_health(std::span<const NodeReply> replies) {
  Json findings = findings_in(replies);
  const bool is_healthy = findings.empty() || findings.front()["severity"] == "info";
  return {{"status", is_healthy ? Json("healthy") : findings.front()["severity"]},
          {"summary", is_healthy ? Json("The cluster is healthy: every keyspace accepts reads and "
                                        "writes, and every configured protection works.")
                                 : findings.front()["summary"]},
          {"findings", std::move(findings)},
          {"nodes", nodes_in(replies)}};
}

void add_health_metrics(std::span<const Finding> findings, base::MetricsText& out) {
  std::map<std::pair<std::string_view, std::string>, double> counts;
  for (const Finding& finding : listed_findings(findings)) {
    ++counts[{finding.kind, finding.subject}];
  }
  for (const auto& [key, count] : counts) {
    const std::array<base::MetricLabel, 3> labels{
        {{"kind", key.first},
         {"severity", severity_name(kind_named(key.first).severity)},
         {"subject", key.second}}};
    out.gauge({"ostraka_health_findings", "Problems that this node sees, as in 'ostraka status'"},
              count, labels);
  }
}

}  // namespace ostraka::admin
