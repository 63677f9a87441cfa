#include "cluster/admin/status/leaderless_metrics.h"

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
    {{"ostraka_leaderless_sloppy_reads_total", "Reads whose quorum included fallback replicas"},
     &Counters::sloppy_reads},
    {{"ostraka_leaderless_sloppy_writes_total", "Writes whose quorum included fallback replicas"},
     &Counters::sloppy_writes},
    {{"ostraka_leaderless_forwarded_total", "Requests forwarded to an owner of their key"},
     &Counters::forwarded},
    {{"ostraka_leaderless_without_quorum_total", "Requests that did not reach a quorum"},
     &Counters::without_quorum},
    {{"ostraka_leaderless_read_repairs_total", "Reads that found differing replicas"},
     &Counters::read_repairs},
    {{"ostraka_leaderless_overwritten_total",
      "Values overwritten here by a concurrent write (last writer wins)"},
     &Counters::overwritten},
    {{"ostraka_leaderless_repair_rounds_total", "Completed anti-entropy rounds with another node"},
     &Counters::repair_rounds},
    {{"ostraka_leaderless_repair_bytes_total", "Bytes of anti-entropy requests and responses"},
     &Counters::repair_bytes},
    {{"ostraka_leaderless_repair_records_total", "Records fetched by anti-entropy repair"},
     &Counters::repair_records},
    {{"ostraka_leaderless_handed_off_total", "Records handed off to their owners and deleted here"},
     &Counters::handed_off},
    {{"ostraka_leaderless_collected_total", "Tombstones removed here"}, &Counters::collected}};

struct LeaderlessGauge {
  base::MetricFamily family;
  std::optional<double> (*value)(const KeyspaceStatus&);  // none: not applicable
};
constexpr LeaderlessGauge kLeaderlessGauges[] = {
    {{"ostraka_leaderless_unrepaired_seconds",
      "Time since this node was last known to be in sync with all other owners"},
     [](const KeyspaceStatus& each) {
       return std::optional(static_cast<double>(each.unrepaired.as_milliseconds()) / 1000);
     }},
    {{"ostraka_leaderless_stray_partitions",
      "Partitions of other owners with records here that await handoff"},
     [](const KeyspaceStatus& each) {
       return std::optional(static_cast<double>(each.partitions_with_hints));
     }},
    {{"ostraka_leaderless_ring_changing", "1 while nodes enter or leave the ring"},
     [](const KeyspaceStatus& each) { return std::optional(each.is_changing ? 1.0 : 0.0); }},
    {{"ostraka_leaderless_loss_window_seconds",
      "Longest time by which a write can follow a concurrent write and still lose to it"},
     [](const KeyspaceStatus& each) {
       return each.loss_window.has_value()
                  ? std::optional(static_cast<double>(each.loss_window->ms) / 1000)
                  : std::nullopt;
     }},
    {{"ostraka_leaderless_unmeasured_clocks",
      "Members whose clock offset was not measured recently for the loss window"},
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
    out.gauge(
        {"ostraka_leaderless_members", "Members that this node considers alive, suspect or dead"},
        static_cast<double>(count), std::array{base::MetricLabel{"state", state}});
  }
  out.gauge(
      {"ostraka_leaderless_probe_slowdown", "Above 0 while this node misses replies to its probes"},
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
