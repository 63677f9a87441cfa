// Lets the simulator observe the steps that reach shard leaders (shard_steps.h) and their results.
// From outside, a rejected step leaves no trace and a completed step does not show its sender. A
// real server has no observer.
//
// Threads: observes the nodes on the thread that created it, for its lifetime.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "replication/replica_store/store.h"

#include <cstdint>
#include <functional>
#include <utility>

namespace ostraka::cluster {

// A step as it arrived, before validation.
struct ArrivedStep {
  const store::Store* store = nullptr;  // of the node that leads the shard
  model::ShardId shard;
  model::Term controller;  // the sender's meta shard term; 0: not given
  // Fingerprint of the membership that the step was planned for; 0: any.
  std::uint64_t members_fingerprint = 0;
  std::uint64_t members = 0;  // fingerprint of the shard's current membership
};

class StepObserver {
 public:
  using OnEnd = std::move_only_function<void(const base::Status&)>;

  StepObserver() : before_(std::exchange(current_, this)) {}
  StepObserver(const StepObserver&) = delete;
  StepObserver& operator=(const StepObserver&) = delete;
  virtual ~StepObserver() { current_ = before_; }

  // The returned callback runs when the step ends, unless its node dies first.
  [[nodiscard]] virtual OnEnd on_step(const ArrivedStep& step) = 0;
  // Null if there is no observer.
  [[nodiscard]] static StepObserver* of_this_thread() { return current_; }

 private:
  inline static constinit thread_local StepObserver* current_ = nullptr;
  StepObserver* before_;
};

}  // namespace ostraka::cluster
