// A node's recent usage by keyspace, and its totals of the last 24 hours. It is kept in memory.
//
// Threads: values. Memory: a fixed number of samples.
#pragma once

#include "base/metrics_text.h"
#include "base/time.h"
#include "cluster/admin/reports/node_reply.h"
#include "gateway/admission/usage.h"

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace ostraka::admin {

// Further keyspaces are summed under kOtherKeyspaces, which bounds the labels of the metrics.
inline constexpr std::size_t kNamedKeyspacesMax = 100;
inline constexpr const char* kOtherKeyspaces = "(other)";

struct KeyspaceUsage {
  gateway::Usage usage = {};
  std::uint64_t connections = 0;
};
using UsageByKeyspace = std::map<std::string, KeyspaceUsage>;

struct HistorySpan {
  std::string_view name;
  std::int64_t step_ms;
  std::size_t samples;
};
inline constexpr std::array<HistorySpan, 3> kHistorySpans{
    {{"10m", 5'000, 120}, {"1h", 30'000, 120}, {"24h", 600'000, 144}}};

class UsageHistory {
 public:
  struct Levels {
    std::uint64_t disk_bytes = 0;
    std::uint64_t evicted_keys = 0;  // ever, by the shards that the node leads
  };

  // `totals` count from the start of the node.
  void record(base::WallTime now, base::Duration elapsed, UsageByKeyspace totals, Levels levels);

  // Of the last two calls of record(), for merge_usage().
  [[nodiscard]] nlohmann::ordered_json recent_usage() const;
  // For merge_history(). Null if there is no such span.
  [[nodiscard]] nlohmann::ordered_json history(std::string_view span) const;

 private:
  struct Interval {
    double seconds = 0;
    UsageByKeyspace keyspaces = {};
  };
  struct Sample {
    std::int64_t at_ms = 0;
    double seconds = 0;
    KeyspaceUsage all = {};
    Levels levels = {};
    std::map<std::string, std::uint64_t> commands = {};  // of the busiest keyspaces
  };

  void add_to_history(base::WallTime now, Levels levels);

  UsageByKeyspace totals_;
  Interval previous_;
  Interval latest_;
  std::array<std::deque<Sample>, kHistorySpans.size()> samples_;
};

// The replies of GET /admin/usage, /admin/history/SPAN and /admin/slow.
[[nodiscard]] nlohmann::ordered_json merge_usage(std::span<const NodeReply> replies);
[[nodiscard]] nlohmann::ordered_json merge_history(std::span<const NodeReply> replies);
[[nodiscard]] nlohmann::ordered_json merge_slow_commands(std::span<const NodeReply> replies);

void add_usage_metrics(const UsageByKeyspace& totals, base::MetricsText& out);

}  // namespace ostraka::admin
