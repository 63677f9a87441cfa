// Repair that nobody has to ask for: this node compares its trees with those of each node that it
// shares partitions with, in turn, and fetches the records that differ. The others do the same.
//
// One question is open at a time, and a rest follows each answer. Equal copies cost one question,
// and nothing is read from the disk. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "leaderless/internal/context.h"
#include "leaderless/repair/merkle_tree.h"
#include "port/executor.h"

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

// Those that both have to keep.
[[nodiscard]] std::vector<std::uint32_t> shared_partitions(const Owners& owners, model::NodeId one,
                                                           model::NodeId other);

class AntiEntropy {
 public:
  explicit AntiEntropy(Context& context);

  // Several times a second.
  void tick();
  void on_answer(model::NodeId from, const Message& answer);
  // Everybody is due: nodes or epochs have changed.
  void hurry() { due_at_.clear(); }
  void stop() { timer_->disarm(); }

 private:
  struct Round {
    model::KeyspaceId keyspace;
    std::uint64_t epoch = 0;
    model::NodeId other;
    base::Instant began;
    // By level: nodes of the tree that differ and have not been looked into, rising.
    std::array<std::deque<std::uint32_t>, 3> differing = {};
    std::string resume_from = {};  // within the first of these leaves
    Kind asked = Kind::roots;
    Level level = Level::partition;
    std::vector<std::uint32_t> asked_for = {};
    std::uint64_t id = 0;  // 0: it rests
    base::Instant requested_at = {};
    std::size_t bytes = 0;  // read and sent for the question
  };

  void begin(const Keyspace& keyspace, model::NodeId other);
  // Null: the round is of no use any more.
  [[nodiscard]] Keyspace* keyspace_of_round();
  void step();
  void ask(const Keyspace& keyspace, Round& round, Message question);
  [[nodiscard]] base::Status request_records(const Keyspace& keyspace, Round& round);
  [[nodiscard]] base::Status take(const Keyspace& keyspace, Round& round, const Message& answer);

  Context& context_;
  std::optional<Round> round_;
  std::map<std::pair<model::KeyspaceId, model::NodeId>, base::Instant> due_at_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::leaderless
