// The write rate limiter never starves a request.
#include "platform/engine_rocksdb/compaction/rate_limit.h"
#include "platform/engine_rocksdb/internal/db_options.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <thread>
#include <vector>

namespace ostraka::engine_test {
namespace {

using engine_rocksdb::RateLimit;

// Flushes and compactions contend for the limiter while its rate changes. RocksDB 7.8.3's own
// limiter strands a request within seconds.
TEST(PaceTest, EveryRequestEnds) {
  const auto pace = std::make_shared<RateLimit>(engine_rocksdb::kBackgroundRateMax);
  std::promise<void> ended;
  std::thread all([&] {
    std::vector<std::thread> threads;
    for (const auto priority :
         {rocksdb::Env::IO_HIGH, rocksdb::Env::IO_LOW, rocksdb::Env::IO_LOW}) {
      threads.emplace_back([&pace, priority] {
        for (int i = 0; i < 20'000; ++i) {
          pace->Request(std::int64_t{64} << 10, priority, nullptr);
          if (i % 1000 == 0) {
            pace->SetBytesPerSecond(engine_rocksdb::kBackgroundRateMax - i);
          }
        }
      });
    }
    for (std::thread& thread : threads) {
      thread.join();
    }
    ended.set_value();
  });
  const auto outcome = ended.get_future().wait_for(std::chrono::seconds(60));
  EXPECT_EQ(outcome, std::future_status::ready);
  if (outcome == std::future_status::ready) {
    all.join();
  } else {
    all.detach();
  }
  EXPECT_EQ(pace->GetTotalRequests(rocksdb::Env::IO_TOTAL), 60'000);
}

TEST(PaceTest, KeepsToItsRate) {
  constexpr std::int64_t kRate = std::int64_t{32} << 20;
  RateLimit pace(kRate);
  const auto begin = std::chrono::steady_clock::now();
  for (std::int64_t asked = 0; asked < kRate / 4; asked += pace.GetSingleBurstBytes()) {
    pace.Request(pace.GetSingleBurstBytes(), rocksdb::Env::IO_HIGH, nullptr);
  }
  // A quarter of a second, minus the burst allowance.
  EXPECT_GE(std::chrono::steady_clock::now() - begin, std::chrono::milliseconds(200));
}

// Stalled writers wait for the flush, so a request in progress must not finish at the old rate.
TEST(PaceTest, ARaisedRateIsForThoseWhoWait) {
  RateLimit pace(1024);
  pace.Request(std::int64_t{1} << 20, rocksdb::Env::IO_HIGH, nullptr);
  std::thread waiting([&] { pace.Request(1024, rocksdb::Env::IO_HIGH, nullptr); });
  const auto begin = std::chrono::steady_clock::now();
  pace.SetBytesPerSecond(engine_rocksdb::kBackgroundRateMax);
  waiting.join();
  EXPECT_LT(std::chrono::steady_clock::now() - begin, RateLimit::kWaitMax);
}

}  // namespace
}  // namespace ostraka::engine_test
