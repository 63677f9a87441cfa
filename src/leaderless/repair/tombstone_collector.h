// Tombstones go when nothing is left that they would have to outvote, and keys whose time is over
// become tombstones. The first owner of a partition sees to it.
//
// It asks whether all owners have the very same record durably. Then it waits out the grace, so
// that what was in flight has arrived, and goes on only when every member has testified that it was
// running and had no stray for so long. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "leaderless/internal/context.h"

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

  // Several times a second.
  void tick();
  void on_answer(model::NodeId from, const Message& answer);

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
    base::Instant at;  // asked, or found to be everywhere
    std::size_t bytes = 0;
  };
  // Of a batch, for each other owner: which graves are its.
  using Shares = std::map<model::NodeId, std::vector<std::size_t>>;

  [[nodiscard]] bool may_collect(const Keyspace& keyspace) const;
  [[nodiscard]] base::Status check_next(const Keyspace& keyspace);
  Shares notify_owners(const Keyspace& keyspace, const Batch& batch, Kind kind);
  void on_checked();
  [[nodiscard]] base::Result<bool> tombstone_expired(const Keyspace& keyspace,
                                                     const CollectionCandidate& candidate);
  void collect_due();

  Context& context_;
  // A pass goes through the index of one keyspace.
  model::KeyspaceId passing_;
  std::string goes_on_;  // empty: no pass is under way
  base::Instant again_at_;
  Batch checking_;
  std::uint64_t id_ = 0;  // of its questions
  Shares awaited_;
  std::deque<Batch> waiting_;  // for the grace
  std::size_t waiting_bytes_ = 0;
};

}  // namespace ostraka::leaderless
