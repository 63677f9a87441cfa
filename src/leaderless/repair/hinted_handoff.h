// Strays go home: records of partitions that this node does not own, because it has stood in for an
// owner (hints) or was one itself.
//
// They are offered to every owner that is there, and forgotten here when those have them durably
// and are a quorum. Threads: one reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "leaderless/internal/context.h"
#include "port/executor.h"

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {

// How many partitions have strays, as far as the engine has them.
[[nodiscard]] std::size_t partitions_with_hints(const Context& context, const Keyspace& keyspace);

class HintedHandoff {
 public:
  explicit HintedHandoff(Context& context);

  // Several times a second.
  void tick();
  void on_answer(model::NodeId from, const Message& answer);
  // Nodes or epochs have changed.
  void hurry() { retry_at_ = {}; }
  void stop() { timer_->disarm(); }

 private:
  // All keyspaces, once.
  struct Pass {
    model::KeyspaceId keyspace = {};
    std::uint32_t partition = 0;
    std::string resume_from = {};  // within it
    bool has_remaining = false;
  };
  struct Offer {
    std::uint64_t id = 0;  // 0: there is none
    std::uint64_t epoch = 0;
    std::uint32_t partition = 0;
    std::vector<std::pair<std::string, std::uint64_t>> records = {};  // key and hash
    std::set<model::NodeId> awaited = {};
    std::set<model::NodeId> taken_by = {};
    std::size_t bytes = 0;
    base::Instant at = {};
  };

  void step();
  [[nodiscard]] bool find_hints(const Keyspace& keyspace);
  [[nodiscard]] base::Status offer(const Keyspace& keyspace);
  void conclude();

  Context& context_;
  bool is_passing_ = false;
  Pass pass_;
  Offer offer_;
  base::Instant retry_at_;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::leaderless
