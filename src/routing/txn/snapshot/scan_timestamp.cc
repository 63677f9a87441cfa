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

}  // namespace

port::Task<router::Answer> choose_scan_timestamp(Coordinator* coordinator, codec::Operation request,
                                                 base::Instant deadline) {
  const auto step = codec::ChooseTimestampStep::decode(request);
  const std::vector retain{step.retention().encode()};
  OSTRAKA_CO_ASSIGN(const MvccStatuses retained,
                    co_await broadcast_to_shards(coordinator, retain, deadline));
  if (step.only_renews) {
    co_return scan_timestamp_results(0, retained.front());
  }

  const auto [earliest, latest] =
      std::ranges::minmax(retained.front(), {}, &codec::MvccStatus::now);
  const codec::Timestamp timestamp_max = earliest.now + codec::kTimestampSkewMax;
  if (latest.now > timestamp_max) {
    co_return base::fail(base::ErrorCode::clocks_differ);
  }
  // The last transaction of this node may have its timestamp from another keyspace's shard.
  const codec::Timestamp committed = coordinator->last_timestamp();
  const codec::Timestamp timestamp =
      committed <= timestamp_max ? std::max(latest.now, committed) : latest.now;

  const std::vector close{
      codec::RetainVersionsStep{.keyspace = step.keyspace, .close_timestamp = timestamp}.encode()};
  OSTRAKA_CO_ASSIGN(const MvccStatuses closed,
                    co_await broadcast_to_shards(coordinator, close, deadline));
  // The timestamp may become a cursor, which must lie in the lineage of one of these shards.
  const codec::Timestamp closed_in_all =
      std::ranges::min(closed.front(), {}, &codec::MvccStatus::now).now - 1;
  co_return scan_timestamp_results(timestamp == latest.now ? timestamp : closed_in_all,
                                   closed.front());
}

}  // namespace ostraka::txn
