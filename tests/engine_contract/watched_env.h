// Lets a test wait until RocksDB's background threads are idle. Until then the folder is
// misleading: a compaction's output coexists with its inputs, and a due compaction may not have
// started.
#pragma once

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <utility>

namespace ostraka::engine_test {

class WatchedEnv final : public rocksdb::EnvWrapper {
 public:
  explicit WatchedEnv(std::unique_ptr<rocksdb::Env> env) : EnvWrapper(std::move(env)) {}
  // A database closes shortly before its last job returns.
  ~WatchedEnv() override {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return jobs_ == 0; });
  }
  WatchedEnv(const WatchedEnv&) = delete;
  WatchedEnv& operator=(const WatchedEnv&) = delete;
  [[nodiscard]] const char* Name() const override { return "WatchedEnv"; }

  void Schedule(void (*work)(void*), void* argument, Priority priority, void* tag,
                void (*cancel)(void*)) override {
    {
      const std::scoped_lock lock(mutex_);
      ++jobs_;
    }
    EnvWrapper::Schedule([](void* job) { end(job, &Job::work); },
                         std::make_unique<Job>(this, work, cancel, argument).release(), priority,
                         tag, [](void* job) { end(job, &Job::cancel); });
  }

  // A job releases its inputs and schedules its successors before it returns, so the count has no
  // gap. The wait must not spin, because compactions run at low CPU priority.
  void settle() {
    constexpr std::chrono::seconds kLimit(100);
    std::unique_lock lock(mutex_);
    EXPECT_TRUE(ended_.wait_for(lock, kLimit, [this] { return jobs_ == 0; }))
        << jobs_ << " flushes or merges do not end";
  }

 private:
  using Function = void (*)(void*);
  struct Job {
    WatchedEnv* env;
    Function work;
    Function cancel;  // may be null
    void* argument;
  };

  static void end(void* scheduled, Function Job::* how) {
    const std::unique_ptr<Job> job(static_cast<Job*>(scheduled));
    if (const Function function = (*job).*how; function != nullptr) {
      function(job->argument);
    }
    const std::scoped_lock lock(job->env->mutex_);
    --job->env->jobs_;
    job->env->ended_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable ended_;
  int jobs_ = 0;  // scheduled or running
};

}  // namespace ostraka::engine_test
