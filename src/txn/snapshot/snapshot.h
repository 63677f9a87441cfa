// The moment as of which a transaction reads, and its rounds of reads.
//
// Without a time of the client's, the first round chooses it: not before anything that the shards
// of its keyspaces have written. Each keyspace is asked to keep its past when it is first read. One
// round at a time. Threads: one reactor. Lives in a shared_ptr.
#pragma once

#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "txn/commit/round.h"
#include "txn/coordinator.h"
#include "txn/snapshot/shard_broadcast.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::txn {

class Snapshot : public std::enable_shared_from_this<Snapshot> {
 public:
  using OnOutcome = std::move_only_function<void(RoundOutcome)>;

  // As Router::begin_snapshot().
  Snapshot(Coordinator& coordinator, std::optional<base::WallTime> at, base::Duration time_max);

  // As run_round(). The refusal is that of a claim. Errors also: past_is_gone, clocks_differ.
  void read(RoundRequest request, OnOutcome done);
  [[nodiscard]] bool has_client_timestamp() const { return has_client_timestamp_; }

 private:
  void visit(std::vector<codec::Operation> requests);
  void on_visited(const std::vector<codec::Operation>& requests, const MvccStatuses& statuses);
  void send();
  void on_answered(RoundOutcome outcome);
  void close(const std::vector<model::ShardId>& shards);
  void end(RoundOutcome outcome);
  void fail(const base::Error& error);

  Coordinator& coordinator_;
  const bool has_client_timestamp_;  // the moment is
  const std::int64_t time_max_ms_;
  codec::Timestamp timestamp_ = 0;
  std::int64_t log_time_ms_ = 0;  // by which keys have expired
  bool is_chosen_ = false;
  std::set<model::KeyspaceId> visited_;  // none stands for the home shard
  // Of the round that is under way:
  RoundRequest request_;
  OnOutcome done_;
  unsigned closings_ = 0;
};

}  // namespace ostraka::txn
