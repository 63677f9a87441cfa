// Tombstone collection: removes tombstones that no older value can outlive, and turns expired keys
// into tombstones. The first owner of a partition does this work.
//
// 1. It checks that all owners have the identical record durably.
// 2. It waits for the grace period, so that messages in flight have arrived.
// 3. When every member has reported that it was running without hints for that period
//    (stable_period.h), it tells the owners to delete the record.
//
// Invariant: when a tombstone is removed, no value that it covers exists on an owner, in a hint or
// in a message, so a deleted key cannot reappear.
//
// Failures: while a member is down or has hints, tombstones are kept. An owner that misses the
// removal restores the tombstone through anti-entropy, and collection starts over. Design:
// docs/design/0022. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/cold_read.h"
#include "routing/leaderless/internal/context.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class TombstoneCollector {
 public:
  explicit TombstoneCollector(Context& context) : context_(context) {}

  // Call several times a second.
  void tick();
  void on_answer(model::NodeId from, const Message& answer);
  void stop() {
    check_read_.cancel();
    collection_read_.cancel();
  }

 private:
  struct CollectionCandidate {
    std::string key;
    std::uint64_t hash = 0;
    bool is_everywhere = true;
  };
  struct Batch {
    model::KeyspaceId keyspace;
    std::uint64_t epoch = 0;
    std::vector<CollectionCandidate> candidates = {};
    base::Instant at;  // when the check was sent, or when all owners confirmed
    std::size_t bytes = 0;
  };
  // For each other owner, the indexes of the batch's candidates that it owns.
  using Shares = std::map<model::NodeId, std::vector<std::size_t>>;

  [[nodiscard]] bool may_collect(const Keyspace& keyspace) const;
  void check_next();
  // The next batch of the pass, with the local state of its records. Advances the pass on success.
  [[nodiscard]] base::Result<Batch> find_candidates(const Keyspace& keyspace);
  Shares notify_owners(const Keyspace& keyspace, const Batch& batch, Kind kind);
  void on_checked();
  [[nodiscard]] base::Result<bool> tombstone_expired(const Keyspace& keyspace,
                                                     const CollectionCandidate& candidate);
  void collect_due();

  Context& context_;
  // A pass scans the expiry index of one keyspace.
  model::KeyspaceId passing_;
  std::string goes_on_;  // resume position; empty: no pass is in progress
  base::Instant again_at_;
  Batch checking_;
  std::uint64_t id_ = 0;  // of the check requests
  Shares awaited_;
  std::deque<Batch> waiting_;  // waiting for the grace period
  std::size_t waiting_bytes_ = 0;
  port::ColdRead check_read_;
  port::ColdRead collection_read_;
};

}  // namespace ostraka::leaderless
