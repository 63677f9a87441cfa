// Lets the simulator see the steps that reach leaders of shards (internal/shard_steps.h), and how
// they end: from outside a refused one leaves no trace, and one that is done does not tell who
// ordered it. A server has no watch.
//
// Threads: it sees the nodes of the thread that made it, for as long as it lives.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "store/store.h"

#include <cstdint>
#include <functional>
#include <utility>

namespace ostraka::cluster {

// As it arrived, before anything was judged.
struct ArrivedStep {
  const store::Store* store = nullptr;  // of the node that leads the shard
  model::ShardId shard;
  model::Term controller;  // in which its sender led the home shard; 0: not told
  std::uint64_t members_fingerprint =
      0;                      // fingerprint of the members that it is meant for; 0: whichever
  std::uint64_t members = 0;  // fingerprint of those that the shard has
};

class StepObserver {
 public:
  using OnEnd = std::move_only_function<void(const base::Status&)>;

  StepObserver() : before_(std::exchange(current_, this)) {}
  StepObserver(const StepObserver&) = delete;
  StepObserver& operator=(const StepObserver&) = delete;
  virtual ~StepObserver() { current_ = before_; }

  // The result is called when the step has ended, unless its node dies before.
  [[nodiscard]] virtual OnEnd on_step(const ArrivedStep& step) = 0;
  // Null: nobody watches.
  [[nodiscard]] static StepObserver* of_this_thread() { return current_; }

 private:
  inline static constinit thread_local StepObserver* current_ = nullptr;
  StepObserver* before_;
};

}  // namespace ostraka::cluster
