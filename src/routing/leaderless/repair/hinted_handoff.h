// Hinted handoff: sends hints to their owners. A hint is a record of a partition that this node
// does not own, because the node served as a fallback replica or is a former owner.
//
// Hints are offered to all live owners. Invariant: a hint is deleted only after a quorum of the
// owners has stored it durably (during a ring change, of both the old and the new owners), and only
// if it is unchanged since the offer. Otherwise it stays, and a later pass offers it again. Many
// offers are in flight at once, because each holds records of only one partition.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/cold_read.h"
#include "port/executor.h"
#include "routing/leaderless/internal/context.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::leaderless {

// The number of partitions that have hints in the engine.
[[nodiscard]] std::size_t partitions_with_hints(const Context& context, const Keyspace& keyspace);

class HintedHandoff {
 public:
  explicit HintedHandoff(Context& context);

  // Call several times a second.
  void tick();
  void on_answer(model::NodeId from, const Message& answer);
  // Starts the next pass early, because nodes or epochs have changed.
  void hurry() { is_hurried_ = true; }
  void stop() {
    timer_->disarm();
    cold_offer_.cancel();
    cold_hints_.cancel();
  }

 private:
  // One pass over all keyspaces.
  struct Pass {
    model::KeyspaceId keyspace = {};
    std::uint32_t partition = 0;
    std::string resume_from = {};  // position within the partition
    bool has_remaining = false;
    base::Instant ended_at = {};
  };
  struct Hint {
    std::string key;
    std::uint64_t hash = 0;
  };
  struct Offer {
    model::KeyspaceId keyspace;
    std::uint64_t epoch = 0;
    std::uint32_t partition = 0;
    std::vector<Hint> records = {};
    std::set<model::NodeId> awaited = {};
    std::set<model::NodeId> taken_by = {};
    std::size_t bytes = 0;
    base::Instant at = {};
  };

  void step();
  [[nodiscard]] bool find_hints(const Keyspace& keyspace);
  [[nodiscard]] base::Status offer(const Keyspace& keyspace);
  void conclude_answered();
  void conclude(const Offer& over);

  Context& context_;
  bool is_passing_ = false;  // the pass has more to offer
  Pass pass_;
  std::map<std::uint64_t, Offer> offers_;  // in flight, by request
  std::size_t offered_bytes_ = 0;
  bool is_hurried_ = true;
  port::ColdRead cold_offer_;
  port::ColdRead cold_hints_;  // of the records that an answered offer will delete
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::leaderless
