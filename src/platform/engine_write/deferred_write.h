// An engine write that runs on a pool thread, or on the caller if the caller needs the result
// first.
//
// finish() runs a write that has not started and waits for a write that has. It therefore cannot
// deadlock on a simulated executor, which runs no jobs while the reactor waits.
//
// Threads: constructed, queried and destroyed on the reactor. The write runs once, there or on the
// pool. Whatever it refers to must live until finish() returns or the DeferredWrite is destroyed.
#pragma once

#include "base/result.h"
#include "port/engine.h"
#include "port/executor.h"

#include <functional>
#include <memory>

namespace ostraka::engine_write {

class DeferredWrite final : public port::EngineWrite {
 public:
  using Write = std::move_only_function<base::Status()>;

  // Hands `write` to the lane.
  DeferredWrite(port::Executor& executor, unsigned lane, Write write);
  // A write that has already finished with `outcome`.
  explicit DeferredWrite(base::Status outcome);
  // Cancels a write that has not started, and waits for a write that has.
  ~DeferredWrite() override;

  [[nodiscard]] bool done() const override;
  [[nodiscard]] base::Status finish() override;

 private:
  struct State;
  std::shared_ptr<State> state_;  // shared with the pool's job
};

}  // namespace ostraka::engine_write
