// The health model. Each node finds what is wrong for its own clients, and exports that as a
// metric. GET /admin/health combines the findings of all nodes, for `ostraka status` and the
// console. docs/guides/monitoring.md lists the kinds. Design: docs/design/0061.
//
// Threads: pure functions.
#pragma once

#include "base/metrics_text.h"
#include "cluster/admin/reports/node_reply.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::admin {

enum class Severity : std::uint8_t {
  info,     // advice; the cluster is healthy
  warning,  // a protection does not work
  critical  // requests fail, or data is in danger
};

struct FindingKind {
  std::string_view name;
  Severity severity;
  std::string_view impact;   // what clients experience
  std::string_view advice;   // the safest next step
  std::string_view command;  // for that step; {} stands for the subject
};

// In the order of a report: causes come before their effects.
[[nodiscard]] std::span<const FindingKind> finding_kinds();

struct Finding {
  std::string_view kind;  // the name of a FindingKind
  std::string subject;    // a node, keyspace or store; empty for the whole cluster
  std::string summary;    // one sentence
};

// What a node knows about its link to another member.
struct PeerLink {
  std::string name;
  double round_trip_ms = 0;
  std::int64_t silent_ms = 0;  // 0 while they are connected
};

[[nodiscard]] nlohmann::ordered_json local_health(std::span<const Finding> findings,
                                                  std::span<const PeerLink> links);
// The reply of GET /admin/health.
[[nodiscard]] nlohmann::ordered_json merge_health(std::span<const NodeReply> replies);
void add_health_metrics(std::span<const Finding> findings, base::MetricsText& out);

}  // namespace ostraka::admin
