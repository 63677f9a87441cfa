#include "cluster/standby/metrics.h"

#include <cstdint>

namespace ostraka::standby {
namespace {

void add_leader_metrics(const Status& status, base::MetricsText& out) {
  out.gauge({"ostraka_standby_error", "1 if the status reports an error"},
            status.error.empty() ? 0 : 1);
  if (status.lag_ms.has_value()) {
    out.gauge({"ostraka_standby_lag_seconds", "How far the standby is behind its primary"},
              static_cast<double>(*status.lag_ms) / 1e3);
  }
  if (status.applied.has_value()) {
    out.gauge({"ostraka_standby_applied_timestamp_seconds",
               "The primary's timestamp up to which the standby has every change"},
              static_cast<double>(*status.applied) / 1e6);
  }
  if (status.record.state.lost.has_value()) {
    out.gauge({"ostraka_standby_lost_changes", "Changes that this fenced cluster has saved"},
              static_cast<double>(status.record.state.lost->changes));
  }
  if (status.record.role != model::ClusterRole::standby) {
    return;
  }
  out.gauge({"ostraka_standby_stopped", "1 if the standby needs a new copy"},
            status.is_stopped ? 1 : 0);
  out.gauge({"ostraka_standby_copying_keyspaces", "Keyspaces without a consistent copy"},
            static_cast<double>(status.copying.size()));
  out.counter({"ostraka_standby_applied_changes_total", "Changes applied from the primary"},
              status.applied_changes);
  out.counter({"ostraka_standby_received_bytes_total", "Bytes received from the primary"},
              status.received_bytes);
}

}  // namespace

void add_standby_metrics(const Status& status, bool is_leader, const SourceStatus& source,
                         base::MetricsText& out) {
  using Role = model::ClusterRole;
  for (const Role role :
       {Role::primary, Role::standby, Role::demoting, Role::promoting, Role::fenced}) {
    const base::MetricLabel label{"role", name_of(role)};
    out.gauge({"ostraka_standby_role", "1 for the cluster's role in standby replication"},
              role == status.record.role ? 1 : 0, {&label, 1});
  }
  out.gauge({"ostraka_standby_paired", "1 if the cluster has a primary or a standby"},
            status.record.is_paired() ? 1 : 0);
  out.gauge({"ostraka_standby_term", "Incremented by each switchover and promotion"},
            static_cast<double>(status.record.pairing.pair.term));
  out.counter({"ostraka_standby_sent_bytes_total", "Bytes sent to the standby"}, source.sent_bytes);
  if (is_leader) {
    add_leader_metrics(status, out);
  }
}

}  // namespace ostraka::standby
