// Snapshot reads: a transaction reads all shards at one MVCC timestamp.
//
// Unless the client gives a time, the first round chooses a timestamp that is no earlier than any
// write in the shards of the keyspaces that it reads. Each keyspace is asked to retain old versions
// when it is first read.
//
// Invariant: a shard serves the read only when the timestamp is closed there and no write intent
// can still commit at or below it. Repeated reads therefore return the same data.
//
// Failures:
// - The timestamp is not closed in a shard: it is closed through the shard's log, so that it
//   survives a leader change, and the read is sent again.
// - A write intent is in the way: the round reports a refusal, and the caller retries.
// - The old versions are gone: past_is_gone for a client's timestamp, otherwise conflict.
// - The timestamp is too far ahead of a shard's clock: clocks_differ.
//
// Design: docs/design/0018. One round at a time. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "codec/txn/mvcc.h"
#include "port/task/task.h"
#include "routing/txn/commit/round.h"
#include "routing/txn/coordinator.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

namespace ostraka::txn {

class Snapshot {
 public:
  using OnOutcome = std::move_only_function<void(RoundOutcome)>;

  // See Router::begin_snapshot().
  Snapshot(Coordinator& coordinator, std::optional<base::WallTime> at, base::Duration time_max);

  // Like run_round(). A refusal is a lock conflict. Additional errors: past_is_gone, clocks_differ.
  // `done` keeps the snapshot alive.
  void read(RoundRequest request, OnOutcome done);
  [[nodiscard]] bool has_client_timestamp() const { return has_client_timestamp_; }

 private:
  port::Task<base::Result<RoundOutcome>> read_at_timestamp(RoundRequest request);
  port::Task<base::Status> retain_versions(std::vector<codec::Operation> requests,
                                           base::Instant deadline);
  void choose_timestamp();
  port::Task<base::Status> close(std::vector<model::ShardId> shards, base::Instant deadline);
  [[nodiscard]] base::Error error_of(base::ByteView refusal) const;

  Coordinator& coordinator_;
  const bool has_client_timestamp_;
  const std::int64_t time_max_ms_;
  codec::Timestamp timestamp_ = 0;
  std::int64_t log_time_ms_ = 0;  // the time at which expiry is evaluated
  bool is_chosen_ = false;
  std::set<model::KeyspaceId> visited_;  // the null identifier means the meta shard
};

}  // namespace ostraka::txn
