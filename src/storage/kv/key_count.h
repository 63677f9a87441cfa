// Approximate key counts for statistics. A background scan recounts the keys in short steps, so
// that a write does not have to find out whether its key is new.
//
// Threads: the shard's reactor. `executor` outlives the counter.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/cold_read.h"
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
  std::uint64_t expiring = 0;   // keys with a TTL
  double remaining_ms_sum = 0;  // sum of their remaining TTLs

  [[nodiscard]] std::uint64_t mean_remaining_ms() const {
    return expiring == 0
               ? 0
               : static_cast<std::uint64_t>(remaining_ms_sum / static_cast<double>(expiring));
  }
};

// The keys at positions [lower, upper); an empty upper means the end.
struct CountedKeys {
  model::KeyspaceId keyspace;
  std::string lower = {};
  std::string upper = {};
};

// Scans the keyspaces in turn, in steps of about 1 ms at most. Uses less than 1% of the reactor's
// time, or 5% during the first scan.
class KeyCounter {
 public:
  // Returns the current state machine, or null.
  using Source = std::function<StateMachine*()>;

  KeyCounter(port::Executor& executor, std::vector<CountedKeys> keyspaces, Source source);
  ~KeyCounter();
  KeyCounter(const KeyCounter&) = delete;
  KeyCounter& operator=(const KeyCounter&) = delete;

  // One count per keyspace. Exact if the keyspaces together are small and in memory. Otherwise the
  // result of the last complete scan (or the partial first scan), but at least what one immediate
  // step finds. Never waits for the disk.
  [[nodiscard]] std::vector<KeyCount> counts();

 private:
  // The progress of a scan over all keyspaces.
  struct Scan {
    std::vector<KeyCount> counts;
    std::size_t keyspace = 0;  // index of the current keyspace
    std::string next;          // resume key; empty: the first key
    base::Duration took;
  };

  [[nodiscard]] Scan begin() const;
  // Examines at most `keys_max` keys. Returns true at the end of the last keyspace, and false
  // before that or if nothing can be read now.
  [[nodiscard]] bool step(Scan& scan, std::size_t keys_max);
  void on_timer();

  port::Executor& executor_;
  std::vector<CountedKeys> keyspaces_;
  Source source_;
  Scan scan_;
  std::vector<KeyCount> counted_;
  bool has_counted_ = false;
  std::size_t keys_per_step_ = 500;
  port::ColdRead cold_;
  base::Instant step_began_ = base::Instant::never();  // at its first attempt
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::kv
