#include "cluster/admin/status/change_streams.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace ostraka::admin {
namespace {

using changes::StreamStatus;

// A healthy stream over very many shards lags by a few poll intervals, but nothing holds it back.
constexpr base::Duration kChangeLagWarning = base::Duration::seconds(1);

struct ChangeStreamGauge {
  base::MetricFamily family;
  double (*value)(const StreamStatus&);
};
constexpr ChangeStreamGauge kChangeStreamGauges[] = {
    {{"ostraka_changes_readers", "Readers of the change stream on this node"},
     [](const StreamStatus& each) { return static_cast<double>(each.readers); }},
    {{"ostraka_changes_lag_seconds", "All changes that are older than this can be read here"},
     [](const StreamStatus& each) {
       return static_cast<double>(each.lag.as_milliseconds()) / 1000;
     }},
    {{"ostraka_changes_held_by_shard", "The shard that holds the change stream back; 0: none"},
     [](const StreamStatus& each) {
       return each.holdup.has_value() ? static_cast<double>(each.holdup->shard.value()) : 0.0;
     }}};

}  // namespace

bool is_held_back(const StreamStatus& stream) {
  return stream.holdup.has_value() && stream.lag >= kChangeLagWarning;
}

void add_change_stream_status(const std::string& node, std::span<const StreamStatus> streams,
                              nlohmann::ordered_json& out) {
  if (streams.empty()) {
    return;
  }
  const StreamStatus& slowest = *std::ranges::max_element(streams, {}, &StreamStatus::lag);
  out["change_streams"] = streams.size();
  out["changes_keyspace"] = slowest.keyspace;
  out["changes_lag_ms"] = slowest.lag.as_milliseconds();
  if (!slowest.holdup.has_value()) {
    return;
  }
  out["changes_held_by_shard"] = slowest.holdup->shard.value();
  if (is_held_back(slowest)) {
    out["changes_warning"] =
        fmt::format("the change stream of {} lags by {} s on {}: {}", slowest.keyspace,
                    slowest.lag.as_milliseconds() / 1000, node, slowest.holdup->to_string());
  }
}

void add_change_stream_metrics(std::span<const StreamStatus> streams, base::MetricsText& out) {
  for (const ChangeStreamGauge& gauge : kChangeStreamGauges) {
    for (const StreamStatus& each : streams) {
      const std::array<base::MetricLabel, 1> labels{{{"keyspace", each.keyspace}}};
      out.gauge(gauge.family, gauge.value(each), labels);
    }
  }
}

}  // namespace ostraka::admin
