// Waits for work on RocksDB's own threads, which signals no event that a test could wait for.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace ostraka::engine_test {

// Polls until `is_done` holds; false after two minutes. Compactions run at a low CPU priority,
// so a loop that never paused would starve the thread that it waits for.
[[nodiscard]] inline bool await_background_work(const std::function<bool()>& is_done) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (!is_done()) {
    if (std::chrono::steady_clock::now() >= end) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return true;
}

}  // namespace ostraka::engine_test
