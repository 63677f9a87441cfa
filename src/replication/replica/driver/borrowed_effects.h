// Empty protocol::Effects for one step, borrowed from a pool that all replicas of the thread share.
//
// Effects keep the capacity of their messages. If each replica had its own, every step of a node
// with many shards would write to memory that is not in the processor's cache, and a waking replica
// would allocate it again. The pool carries no state from one step to the next.
//
// Threads: any; each has its own pool. Bounds: as many objects as steps have been nested.
#pragma once

#include "protocol/core/effects.h"

#include <memory>
#include <utility>
#include <vector>

namespace ostraka::replica {

class BorrowedEffects {
 public:
  BorrowedEffects() {
    if (pool().empty()) {
      effects_ = std::make_unique<protocol::Effects>();
    } else {
      effects_ = std::move(pool().back());
      pool().pop_back();
    }
  }
  ~BorrowedEffects() {
    effects_->clear();
    pool().push_back(std::move(effects_));
  }
  BorrowedEffects(const BorrowedEffects&) = delete;
  BorrowedEffects& operator=(const BorrowedEffects&) = delete;

  [[nodiscard]] protocol::Effects& operator*() const { return *effects_; }

 private:
  [[nodiscard]] static std::vector<std::unique_ptr<protocol::Effects>>& pool() {
    static thread_local std::vector<std::unique_ptr<protocol::Effects>> spare;
    return spare;
  }

  std::unique_ptr<protocol::Effects> effects_;
};

}  // namespace ostraka::replica
