// The thread pool for blocking jobs. Each lane has one thread, started by its first job, so the
// jobs of a lane run in order and lanes do not block each other.
//
// Threads: submit() and the destructor run on the reactor's thread. The destructor waits for
// running jobs and drops queued jobs.
#pragma once

#include "port/executor.h"

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

namespace ostraka::net::internal {

// Lanes are small numbers chosen by the composition root (log streams, checkpoints, resolver).
inline constexpr unsigned kLanesMax = 128;

// Starts a thread that leaves all asynchronous signals to the main reactor's thread.
[[nodiscard]] std::thread start_without_signals(port::Closure body);

class BlockingPool {
 public:
  BlockingPool() = default;
  BlockingPool(const BlockingPool&) = delete;
  BlockingPool& operator=(const BlockingPool&) = delete;
  ~BlockingPool();

  void submit(unsigned lane, port::Closure job);
  // Waits for running jobs. No job starts afterwards.
  void shut_down();

 private:
  struct Lane {
    std::mutex mutex;
    std::condition_variable wake;
    std::deque<port::Closure> jobs;  // guarded by mutex
    bool stop = false;               // guarded by mutex
    std::thread thread;
  };
  static void work(Lane& lane);

  std::vector<std::unique_ptr<Lane>> lanes_;
};

}  // namespace ostraka::net::internal
