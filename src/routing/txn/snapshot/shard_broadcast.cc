#include "routing/txn/snapshot/shard_broadcast.h"

#include "routing/router/sharded/shard_scan.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/waits.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>

namespace ostraka::txn {

port::Task<base::Result<MvccStatuses>> broadcast_to_shards(Coordinator* coordinator,
                                                           std::vector<codec::Operation> requests,
                                                           base::Instant deadline) {
  std::vector<router::ShardScan> scans;  // one per request
  scans.reserve(requests.size());
  for (const codec::Operation& request : requests) {
    scans.emplace_back(coordinator->context.map(), request.keyspace);
  }
  MvccStatuses statuses(requests.size());
  while (std::ranges::any_of(scans, &router::ShardScan::has_next)) {
    RoundRequest round{.read_only = codec::is_read(requests.front().code), .deadline = deadline};
    std::deque<std::string> positions;    // the operations point into these strings
    std::vector<std::size_t> request_of;  // for each operation
    for (std::size_t i = 0; i < requests.size(); ++i) {
      while (scans[i].has_next()) {
        round.operations.emplace_back(requests[i]).key = positions.emplace_back(scans[i].take());
        request_of.push_back(i);
      }
    }
    const RoundOutcome outcome = co_await run_round(*coordinator, std::move(round));
    if (!outcome.is_complete()) {
      co_return std::unexpected(
          not_committed(outcome.error.value_or(base::Error{base::ErrorCode::conflict, {}})));
    }
    for (std::size_t i = 0; i < request_of.size(); ++i) {
      std::optional<codec::MvccStatus> status = codec::read_mvcc_status(outcome.answers[i]);
      if (!status.has_value()) {
        co_return base::fail(base::ErrorCode::malformed, "what a shard says of its past");
      }
      scans[request_of[i]].note_end(status->upper);
      statuses[request_of[i]].push_back(*std::move(status));
    }
  }
  co_return statuses;
}

}  // namespace ostraka::txn
