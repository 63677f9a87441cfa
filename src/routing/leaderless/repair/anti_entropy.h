// Anti-entropy: this node compares its Merkle trees with those of each node that shares partitions
// with it, one node at a time, and fetches the records that differ. Every node does the same.
//
// A round compares the partition roots, descends into the subtrees that differ, and lists the
// record hashes of the differing leaves. One request is in flight at a time, and a pause follows
// each reply. Equal replicas cost one request and no disk read.
//
// Invariant: fetched records are only merged, so an interrupted or repeated round does no harm.
// After an error, a timeout or an epoch change the round is dropped, and the next one starts at the
// roots. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/cold_read.h"
#include "port/executor.h"
#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {

// The partitions that both nodes own.
[[nodiscard]] std::vector<std::uint32_t> shared_partitions(const Owners& owners, model::NodeId one,
                                                           model::NodeId other);

class AntiEntropy {
 public:
  explicit AntiEntropy(Context& context);

  // Call several times a second.
  void tick();
  // Reads the local records that on_answer() will merge with those in the answer.
  void load_records_of(const Message& answer);
  void on_answer(model::NodeId from, const Message& answer);
  // Makes all comparisons due, because nodes or epochs have changed.
  void hurry() { due_at_.clear(); }
  void stop() {
    timer_->disarm();
    cold_.cancel();
  }

 private:
  struct Round {
    model::KeyspaceId keyspace;
    std::uint64_t epoch = 0;
    model::NodeId other;
    base::Instant began;
    // For each level, the differing tree nodes that are not yet examined, in ascending order.
    std::array<std::deque<std::uint32_t>, 3> differing = {};
    std::string resume_from = {};  // position within the first of these leaves
    Kind asked = Kind::roots;
    Level level = Level::partition;
    std::vector<std::uint32_t> asked_for = {};
    std::uint64_t id = 0;  // 0: pausing between requests
    base::Instant requested_at = {};
    std::size_t bytes = 0;  // read and sent for the current request
  };

  void begin(const Keyspace& keyspace, model::NodeId other);
  // Null if the round is obsolete.
  [[nodiscard]] Keyspace* keyspace_of_round();
  void step();
  void ask(const Keyspace& keyspace, Round& round, Message question);
  [[nodiscard]] base::Status request_records(const Keyspace& keyspace, Round& round);
  [[nodiscard]] base::Status take(const Keyspace& keyspace, Round& round, const Message& answer);

  Context& context_;
  std::optional<Round> round_;
  std::map<std::pair<model::KeyspaceId, model::NodeId>, base::Instant> due_at_;
  port::ColdRead cold_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::leaderless
