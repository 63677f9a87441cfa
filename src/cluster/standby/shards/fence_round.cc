#include "cluster/standby/shards/fence_round.h"

#include "base/assert.h"
#include "cluster/standby/parts.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace ostraka::standby {
namespace {

// The reports of the shards about one epoch.
struct FenceReports {
  base::Result<router::ShardReply> add(model::KeyspaceId part, base::ByteView results) {
    const std::optional<codec::StandbyFenceReport> report =
        codec::read_standby_fence_report(results);
    if (!report.has_value()) {
      return base::fail(base::ErrorCode::malformed, "a shard's report about its standby fence");
    }
    router::ShardReply reply{.upper = report->upper};
    if (report->highest_epoch > epoch || (report->epoch == epoch && report->mode != order.mode)) {
      overtaken_by = std::max(overtaken_by, report->highest_epoch);
    } else if (report->epoch < epoch || (order.drains && !report->is_drained)) {
      reply.repeats_because = "has a pending transaction";
    } else {
      outcome.latest_clock = std::max(outcome.latest_clock, report->now);
      outcome.latest_change = std::max(outcome.latest_change, report->latest_change);
      if (report->has_lost_writes) {
        outcome.lost_writes.insert(part);
      }
    }
    return reply;
  }

  const FenceOrder& order;
  std::uint64_t epoch = 0;
  std::uint64_t overtaken_by = 0;  // the highest foreign epoch that is not below `epoch`
  FenceOutcome outcome = {};
};

codec::Operation set_fence_step(const FenceOrder& order, std::uint64_t epoch,
                                model::KeyspaceId part, base::ByteView position) {
  return codec::SetStandbyFenceStep{.keyspace = address_of_part(part),
                                    .position = position,
                                    .epoch = epoch,
                                    .mode = order.mode,
                                    .retention_ms = order.retention_ms,
                                    .clears = order.clears,
                                    .raises_revisions = order.raises_revisions,
                                    .expects_copy = order.expects_copy}
      .encode();
}

}  // namespace

base::Status FenceOutcome::check_no_lost_writes() const {
  if (lost_writes.empty()) {
    return {};
  }
  return base::fail(base::ErrorCode::history_diverged,
                    "an unsafe recovery of this cluster may have lost changes");
}

port::Task<base::Result<FenceOutcome>> run_fence_round(router::ClusterRouter* router,
                                                       ProgressStore* store, FenceOrder order,
                                                       std::string* blocker) {
  const auto set_blocker = [blocker](std::string reason) {
    if (blocker != nullptr) {
      *blocker = std::move(reason);
    }
  };
  std::uint64_t overtaken_by = 0;
  while (true) {
    // After an unsafe recovery the counter may repeat an epoch, and a shard would then report an
    // older request as this one. Starting from the time prevents that.
    const auto now_ms = static_cast<std::uint64_t>(router->log_time_now().as_milliseconds());
    const std::uint64_t least = std::max(overtaken_by + 1, now_ms);
    OSTRAKA_CO_TRY(co_await store->write([least](Progress& progress) {
      progress.fence_epoch = std::max(progress.fence_epoch + 1, least);
    }));
    FenceReports reports{.order = order, .epoch = store->progress().fence_epoch};
    OSTRAKA_ASSERT(reports.epoch >= least, "a round stores its epoch before it uses it");

    router::Broadcast request{.keyspaces = order.parts,
                              .encode = std::bind_front(set_fence_step, order, reports.epoch),
                              .read = std::bind_front(&FenceReports::add, &reports),
                              .on_repeat = set_blocker};
    const base::Status sent = co_await router::ShardClient(*router).call_all(std::move(request));
    set_blocker({});
    OSTRAKA_CO_TRY(sent);
    if (reports.overtaken_by == 0) {
      co_return std::move(reports.outcome);
    }
    overtaken_by = reports.overtaken_by;
  }
}

}  // namespace ostraka::standby
