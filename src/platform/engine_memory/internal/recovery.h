// Recovery after a failed flush, in the same steps as engine_rocksdb: refuse writes, probe the disk
// until it accepts a write, close (the epoch rises), and reopen at the last checkpoint.
//
// Threads: the reactor, except where noted.
#pragma once

#include "base/result.h"
#include "platform/engine_memory/internal/state.h"
#include "port/executor.h"

#include <memory>

namespace ostraka::engine_memory {

class Recovery {
 public:
  Recovery(std::shared_ptr<State> state, port::Executor& executor);
  ~Recovery();
  Recovery(const Recovery&) = delete;
  Recovery& operator=(const Recovery&) = delete;

  // Any thread. Starts a recovery, unless one is already running.
  void begin(const base::Error& error);

 private:
  // Probes or reopens, depending on the engine's health.
  void attempt();
  void on_attempted(Health health, const base::Status& status);

  std::shared_ptr<State> state_;
  port::Executor& executor_;
  std::unique_ptr<port::Timer> retry_;
  bool running_ = false;  // a probe or a reopen
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::engine_memory
