// How many keys a keyspace has, for people: counted again and again in the background, in steps too
// short to be noticed, so that no write has to know whether its key is new.
//
// Threads: the shard's reactor. `executor` outlives the counter.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::kv {

class StateMachine;

struct KeyCount {
  std::uint64_t keys = 0;
  std::uint64_t expiring = 0;   // of these, keys with a deadline
  double remaining_ms_sum = 0;  // of the expiring keys, until their deadlines

  [[nodiscard]] std::uint64_t mean_remaining_ms() const {
    return expiring == 0
               ? 0
               : static_cast<std::uint64_t>(remaining_ms_sum / static_cast<double>(expiring));
  }
};

// Keys of [lower, upper), by their positions; an empty upper is the end.
struct CountedKeys {
  model::KeyspaceId keyspace;
  std::string lower = {};
  std::string upper = {};
};

// Walks the keyspaces one after the other, in steps of about a millisecond at most. That takes less
// than a hundredth of the reactor's time; during the first walk a twentieth.
class KeyCounter {
 public:
  // The state machine of now, or null.
  using Source = std::function<StateMachine*()>;

  KeyCounter(port::Executor& executor, std::vector<CountedKeys> keyspaces, Source source);
  ~KeyCounter();
  KeyCounter(const KeyCounter&) = delete;
  KeyCounter& operator=(const KeyCounter&) = delete;

  // Of each keyspace: of this moment when all together are small; else of the last whole walk, or
  // what the first one has seen, but not less than what is seen at once.
  [[nodiscard]] std::vector<KeyCount> counts();

 private:
  // Where a walk over all keyspaces stands.
  struct Scan {
    std::vector<KeyCount> counts;
    std::size_t keyspace = 0;  // the one it is in
    std::string next;          // the key to go on with; empty: the first
    base::Duration took;
  };

  [[nodiscard]] Scan begin() const;
  // Examines at most `keys_max` keys; true at the end of the last keyspace. False too when nothing
  // can be read now.
  [[nodiscard]] bool step(Scan& iter, std::size_t keys_max);
  void on_timer();

  port::Executor& executor_;
  std::vector<CountedKeys> keyspaces_;
  Source source_;
  Scan iter_;
  std::vector<KeyCount> counted_;
  bool has_counted_ = false;
  std::size_t keys_per_step_ = 500;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::kv
