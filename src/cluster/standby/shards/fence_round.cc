#include "cluster/standby/shards/fence_round.h"

#include "cluster/standby/parts.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::standby {

FenceRound::FenceRound(port::Executor& executor, router::ClusterRouter& router,
                       ProgressStore& store, FenceOrder order, OnDone done)
    : executor_(executor),
      router_(router),
      store_(store),
      order_(std::move(order)),
      done_(std::move(done)) {
  take_epoch();
}

// After an unsafe recovery the counter may repeat an epoch, and a shard would then report an older
// request as this one. Starting from the time prevents that.
void FenceRound::take_epoch() {
  const auto now_ms = static_cast<std::uint64_t>(router_.log_time_now().as_milliseconds());
  store_.write(
      [least = std::max(overtaken_by_ + 1, now_ms)](Progress& progress) {
        progress.fence_epoch = std::max(progress.fence_epoch + 1, least);
      },
      [this, alive = std::weak_ptr(alive_)](const base::Status& status) {
        if (!alive.expired()) {
          status.has_value() ? send() : finish(std::unexpected(status.error()));
        }
      });
}

void FenceRound::send() {
  epoch_ = store_.progress().fence_epoch;
  overtaken_by_ = 0;
  outcome_ = {};
  ShardRound::Request request{
      .encode =
          [this](model::KeyspaceId part, base::ByteView position) {
            return codec::SetStandbyFenceStep{.keyspace = address_of_part(part),
                                              .position = position,
                                              .epoch = epoch_,
                                              .mode = order_.mode,
                                              .retention_ms = order_.retention_ms,
                                              .clears = order_.clears,
                                              .raises_revisions = order_.raises_revisions,
                                              .expects_copy = order_.expects_copy}
                .encode();
          },
      .judge = [this](model::KeyspaceId part,
                      base::ByteView results) { return judge(part, results); }};
  round_ = std::make_unique<ShardRound>(executor_, router_, order_.parts, std::move(request),
                                        [this](const base::Status& status) {
                                          if (!status.has_value()) {
                                            finish(std::unexpected(status.error()));
                                          } else if (overtaken_by_ != 0) {
                                            take_epoch();
                                          } else {
                                            finish(outcome_);
                                          }
                                        });
}

base::Result<ShardRound::Verdict> FenceRound::judge(model::KeyspaceId part,
                                                    base::ByteView results) {
  const std::optional<codec::StandbyFenceReport> report = codec::read_standby_fence_report(results);
  if (!report.has_value()) {
    return base::fail(base::ErrorCode::malformed, "a shard's report about its standby fence");
  }
  ShardRound::Verdict verdict{.upper = report->upper};
  if (report->highest_epoch > epoch_ || (report->epoch == epoch_ && report->mode != order_.mode)) {
    overtaken_by_ = std::max(overtaken_by_, report->highest_epoch);
  } else if (report->epoch < epoch_ || (order_.drains && !report->is_drained)) {
    verdict.repeats_because = "has a pending transaction";
  } else {
    outcome_.latest_clock = std::max(outcome_.latest_clock, report->now);
    outcome_.latest_change = std::max(outcome_.latest_change, report->latest_change);
    if (report->has_lost_writes) {
      outcome_.lost_writes.insert(part);
    }
  }
  return verdict;
}

void FenceRound::finish(base::Result<FenceOutcome> outcome) {
  round_.reset();
  std::exchange(done_, nullptr)(std::move(outcome));
}

}  // namespace ostraka::standby
