#include "routing/txn/snapshot/scan_timestamp.h"

#include "codec/txn/mvcc.h"
#include "codec/txn/read_steps.h"
#include "codec/types/collection.h"
#include "routing/txn/snapshot/shard_broadcast.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

std::string scan_timestamp_results(codec::Timestamp timestamp,
                                   const std::vector<codec::MvccStatus>& shards) {
  std::string results;
  codec::ResultWriter out(results);
  const codec::Timestamp since = std::ranges::max(shards, {}, &codec::MvccStatus::since).since;
  codec::write_snapshot_timestamp({.timestamp = timestamp, .since = since}, out);
  if (timestamp != 0) {
    std::string bounds;
    for (const codec::MvccStatus& shard : shards) {
      codec::append_item(bounds, shard.upper);
    }
    out.bytes(bounds);
  }
  return results;
}

void close_latest_clock(Coordinator& coordinator, model::KeyspaceId keyspace,
                        const std::vector<codec::MvccStatus>& shards, base::Instant deadline,
                        router::OnAnswer done) {
  const auto [earliest, latest] = std::ranges::minmax(shards, {}, &codec::MvccStatus::now);
  const codec::Timestamp timestamp_max = earliest.now + codec::kTimestampSkewMax;
  if (latest.now > timestamp_max) {
    done(base::fail(base::ErrorCode::clocks_differ));
    return;
  }
  // The last transaction of this node may have its timestamp from another keyspace's shard.
  const codec::Timestamp committed = coordinator.last_timestamp();
  const codec::Timestamp timestamp =
      committed <= timestamp_max ? std::max(latest.now, committed) : latest.now;
  const codec::RetainVersionsStep close{.keyspace = keyspace, .close_timestamp = timestamp};
  broadcast_to_shards(
      coordinator, {close.encode()}, deadline,
      [timestamp, is_own = timestamp == latest.now,
       then = std::move(done)](const base::Result<MvccStatuses>& closed) mutable {
        if (!closed.has_value()) {
          then(std::unexpected(closed.error()));
          return;
        }
        // The timestamp may become a cursor, which must lie in the lineage of one of these shards.
        const codec::Timestamp closed_in_all =
            std::ranges::min(closed->front(), {}, &codec::MvccStatus::now).now - 1;
        then(scan_timestamp_results(is_own ? timestamp : closed_in_all, closed->front()));
      });
}

}  // namespace

void choose_scan_timestamp(Coordinator& coordinator, const codec::Operation& request,
                           base::Instant deadline, router::OnAnswer done) {
  const auto step = codec::ChooseTimestampStep::decode(request);
  auto on_retained = [&coordinator, step, deadline,
                      then = std::move(done)](const base::Result<MvccStatuses>& held) mutable {
    if (!held.has_value()) {
      then(std::unexpected(held.error()));
    } else if (step.only_renews) {
      then(scan_timestamp_results(0, held->front()));
    } else {
      close_latest_clock(coordinator, step.keyspace, held->front(), deadline, std::move(then));
    }
  };
  broadcast_to_shards(coordinator, {step.retention().encode()}, deadline, std::move(on_retained));
}

}  // namespace ostraka::txn
