// Runs a job for every shard of a node, in steps. With thousands of shards, doing it in one reactor
// turn would pause every client.
//
// A small amount of work completes within begin().
// Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace ostraka::store {

// The estimated duration of a visit. The work takes about the same time on every run, and measuring
// it with a clock would make the simulator nondeterministic.
enum class WorkMicroseconds : std::size_t {};

template <typename Shard>
class ShardScan {
 public:
  using Shards = std::map<model::ShardId, Shard>;
  using Visit = std::move_only_function<WorkMicroseconds(model::ShardId, Shard&)>;
  using OnEnd = std::move_only_function<void()>;

  // `visit` must not remove shards. A shard that is added during the scan may be skipped.
  ShardScan(port::Executor& executor, Shards& shards, Visit visit, OnEnd on_end)
      : executor_(executor),
        shards_(shards),
        visit_(std::move(visit)),
        on_end_(std::move(on_end)),
        go_on_(executor.make_timer([this] { step(); })) {}

  // Starts from the first shard, even if a scan is in progress.
  void begin() {
    next_ = {};
    step();
  }
  [[nodiscard]] bool is_in_progress() const { return !next_.is_none(); }
  // Abandons the scan without calling `on_end`.
  void stop() {
    next_ = {};
    go_on_->disarm();
  }

 private:
  static constexpr std::size_t kTurn = 1000;

  void step() {
    std::size_t spent = 0;
    for (auto at = shards_.lower_bound(next_); at != shards_.end(); ++at) {
      if (spent >= kTurn) {
        next_ = at->first;
        go_on_->arm(executor_.now());  // lets other work run in between
        return;
      }
      spent += static_cast<std::size_t>(visit_(at->first, at->second));
    }
    stop();
    on_end_();
  }

  port::Executor& executor_;
  Shards& shards_;
  Visit visit_;
  OnEnd on_end_;
  std::unique_ptr<port::Timer> go_on_;
  model::ShardId next_;
};

}  // namespace ostraka::store
