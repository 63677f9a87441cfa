// A rate limiter for flushes and compactions. RocksDB calls it before each write.
//
// RocksDB's own limiter can lose a waiting request (in 7.8.3, two threads that leave at the same
// time wake no waiter), and that flush then never ends. Here each request waits on its own timeout,
// for at most kWaitMax, whatever the other threads do.
//
// Threads: any.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace ostraka::engine_rocksdb {

class RateLimit final : public rocksdb::RateLimiter {
 public:
  static constexpr std::chrono::seconds kWaitMax{1};

  explicit RateLimit(std::int64_t bytes_per_second) : rate_(bytes_per_second) {}

  void SetBytesPerSecond(std::int64_t bytes_per_second) override;
  [[nodiscard]] std::int64_t GetBytesPerSecond() const override { return rate_.load(); }
  using RateLimiter::Request;
  void Request(std::int64_t bytes, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* statistics) override;
  // The most that RocksDB requests at once.
  [[nodiscard]] std::int64_t GetSingleBurstBytes() const override;
  [[nodiscard]] std::int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority priority) const override;
  [[nodiscard]] std::int64_t GetTotalRequests(rocksdb::Env::IOPriority priority) const override;

 private:
  using Clock = std::chrono::steady_clock;

  // Requires the mutex. Reduces the debt by what the time since the last call has paid for.
  void settle(Clock::time_point now);

  std::atomic<std::int64_t> rate_;
  std::atomic<std::int64_t> bytes_ = 0;
  std::atomic<std::int64_t> requests_ = 0;
  std::mutex mutex_;  // guards everything below
  std::condition_variable changed_;
  double owed_ = 0;  // bytes admitted ahead of the rate
  Clock::time_point settled_ = Clock::now();
  int flushes_waiting_ = 0;
};

}  // namespace ostraka::engine_rocksdb
