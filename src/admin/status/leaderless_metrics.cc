#include "admin/status/leaderless_metrics.h"

#include <array>
#include <cstdint>
#include <optional>

namespace ostraka::admin {
namespace {

using leaderless::Counters;
using leaderless::KeyspaceStatus;

struct LeaderlessCounter {
  base::MetricFamily family;
  std::uint64_t Counters::* value;
};
constexpr LeaderlessCounter kLeaderlessCounters[] = {
    {{"ostraka_leaderless_reads_total", "Reads of one key that this node coordinated"},
     &Counters::reads},
    {{"ostraka_leaderless_writes_total", "Writes of one key that this node coordinated"},
     &Counters::writes},
    {{"ostraka_leaderless_sloppy_reads_total", "Reads whose quorum counted stand-ins"},
     &Counters::sloppy_reads},
    {{"ostraka_leaderless_sloppy_writes_total", "Writes whose quorum counted stand-ins"},
     &Counters::sloppy_writes},
    {{"ostraka_leaderless_forwarded_total", "Requests passed on to an owner of their key"},
     &Counters::forwarded},
    {{"ostraka_leaderless_without_quorum_total", "Requests that too few copies answered"},
     &Counters::without_quorum},
    {{"ostraka_leaderless_read_repairs_total", "Reads that found copies to differ"},
     &Counters::read_repairs},
    {{"ostraka_leaderless_overwritten_total",
      "Values that lost here to a last writer who had not seen them"},
     &Counters::overwritten},
    {{"ostraka_leaderless_repair_rounds_total", "Comparisons with another node that have ended"},
     &Counters::repair_rounds},
    {{"ostraka_leaderless_repair_bytes_total", "Bytes of their questions and answers"},
     &Counters::repair_bytes},
    {{"ostraka_leaderless_repair_records_total", "Records that they have fetched"},
     &Counters::repair_records},
    {{"ostraka_leaderless_handed_off_total", "Records given to their owners and forgotten here"},
     &Counters::handed_off},
    {{"ostraka_leaderless_collected_total", "Tombstones removed here"}, &Counters::collected}};

struct LeaderlessGauge {
  base::MetricFamily family;
  std::optional<double> (*value)(const KeyspaceStatus&);  // none: not of this keyspace
};
constexpr LeaderlessGauge kLeaderlessGauges[] = {
    {{"ostraka_leaderless_unrepaired_seconds",
      "This node has all that the other owners had so long ago"},
     [](const KeyspaceStatus& each) {
       return std::optional(static_cast<double>(each.unrepaired.as_milliseconds()) / 1000);
     }},
    {{"ostraka_leaderless_stray_partitions", "Partitions of other owners that have records here"},
     [](const KeyspaceStatus& each) {
       return std::optional(static_cast<double>(each.partitions_with_hints));
     }},
    {{"ostraka_leaderless_ring_changing", "1 while nodes enter or leave the ring"},
     [](const KeyspaceStatus& each) { return std::optional(each.is_changing ? 1.0 : 0.0); }},
    {{"ostraka_leaderless_loss_window_seconds",
      "A write can lose to one that it has not seen and that was made so long before it"},
     [](const KeyspaceStatus& each) {
       return each.loss_window.has_value()
                  ? std::optional(static_cast<double>(each.loss_window->ms) / 1000)
                  : std::nullopt;
     }},
    {{"ostraka_leaderless_unmeasured_clocks", "Members whose clocks were not read lately for that"},
     [](const KeyspaceStatus& each) {
       return each.loss_window.has_value()
                  ? std::optional(static_cast<double>(each.loss_window->unmeasured.size()))
                  : std::nullopt;
     }}};

}  // namespace

void add_leaderless_metrics(const leaderless::Status& status, const router::ShardMap& names,
                            base::MetricsText& out) {
  if (status.keyspaces.empty()) {
    return;
  }
  for (const LeaderlessCounter& counter : kLeaderlessCounters) {
    out.counter(counter.family, status.counters.*counter.value);
  }
  for (const auto& [state, count] : status.members) {
    out.gauge({"ostraka_leaderless_members", "Members that this node holds alive, suspect or dead"},
              static_cast<double>(count), std::array{base::MetricLabel{"state", state}});
  }
  out.gauge({"ostraka_leaderless_probe_slowdown", "Above 0 while this node misses answers"},
            status.probe_slowdown);
  for (const LeaderlessGauge& gauge : kLeaderlessGauges) {
    for (const KeyspaceStatus& keyspace : status.keyspaces) {
      const model::KeyspaceRecord* const record = names.keyspace(keyspace.id);
      const std::optional<double> value = gauge.value(keyspace);
      if (record != nullptr && value.has_value()) {
        out.gauge(gauge.family, *value, std::array{base::MetricLabel{"keyspace", record->name}});
      }
    }
  }
}

}  // namespace ostraka::admin
