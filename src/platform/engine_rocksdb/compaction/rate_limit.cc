#include "platform/engine_rocksdb/compaction/rate_limit.h"

#include <algorithm>

namespace ostraka::engine_rocksdb {
namespace {

constexpr std::int64_t kBurstsPerSecond = 100;
constexpr std::int64_t kBurstBytesMin = 4096;

}  // namespace

void RateLimit::SetBytesPerSecond(std::int64_t bytes_per_second) {
  if (bytes_per_second == rate_.load()) {
    return;
  }
  {
    const std::scoped_lock lock(mutex_);
    settle(Clock::now());
    rate_.store(bytes_per_second);
  }
  changed_.notify_all();
}

void RateLimit::Request(std::int64_t bytes, rocksdb::Env::IOPriority priority,
                        rocksdb::Statistics* /*statistics*/) {
  const bool flush = priority >= rocksdb::Env::IO_HIGH;
  std::unique_lock lock(mutex_);
  Clock::time_point now = Clock::now();
  const Clock::time_point limit = now + kWaitMax;
  flushes_waiting_ += flush ? 1 : 0;
  settle(now);
  while (now < limit) {
    const double rate = static_cast<double>(rate_.load());
    const double ahead = owed_ / rate - 1.0 / kBurstsPerSecond;  // seconds
    if (ahead > 0) {
      const auto wait = std::chrono::duration<double>(ahead) + std::chrono::microseconds(1);
      changed_.wait_until(lock,
                          std::min(limit, now + std::chrono::duration_cast<Clock::duration>(wait)));
    } else if (!flush && flushes_waiting_ > 0) {
      changed_.wait_until(lock, limit);  // a flush wakes the others when it proceeds
    } else {
      break;
    }
    now = Clock::now();
    settle(now);
  }
  owed_ += static_cast<double>(bytes);
  flushes_waiting_ -= flush ? 1 : 0;
  lock.unlock();
  if (flush) {
    changed_.notify_all();
  }
  bytes_.fetch_add(bytes);
  requests_.fetch_add(1);
}

void RateLimit::settle(Clock::time_point now) {
  const std::chrono::duration<double> since = now - settled_;
  owed_ = std::max(0.0, owed_ - since.count() * static_cast<double>(rate_.load()));
  settled_ = now;
}

std::int64_t RateLimit::GetSingleBurstBytes() const {
  return std::max(kBurstBytesMin, rate_.load() / kBurstsPerSecond);
}

std::int64_t RateLimit::GetTotalBytesThrough(rocksdb::Env::IOPriority /*priority*/) const {
  return bytes_.load();
}

std::int64_t RateLimit::GetTotalRequests(rocksdb::Env::IOPriority /*priority*/) const {
  return requests_.load();
}

}  // namespace ostraka::engine_rocksdb
