// A job for every shard of a node, in steps: with thousands of shards one turn of the reactor would
// be a pause for every client.
//
// Few shards, or little to do, are done at once, from within begin(). Threads: one reactor.
#pragma once

#include "model/ids.h"
#include "port/executor.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace ostraka::store {

// About as long as it took, or as it will. Work of that kind has the same length every time, and a
// clock would make each run of the simulator another one.
enum class WorkMicroseconds : std::size_t {};

template <typename Shard>
class ShardScan {
 public:
  using Shards = std::map<model::ShardId, Shard>;
  using Visit = std::move_only_function<WorkMicroseconds(model::ShardId, Shard&)>;
  using OnEnd = std::move_only_function<void()>;

  // `visit` removes no shard. One that is added meanwhile may be left out.
  ShardScan(port::Executor& executor, Shards& shards, Visit visit, OnEnd on_end)
      : executor_(executor),
        shards_(shards),
        visit_(std::move(visit)),
        on_end_(std::move(on_end)),
        go_on_(executor.make_timer([this] { step(); })) {}

  // From the first shard on, also when it is under way.
  void begin() {
    next_ = {};
    step();
  }
  [[nodiscard]] bool is_in_progress() const { return !next_.is_none(); }
  // The rest of it is not done, and its end not told.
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
        go_on_->arm(executor_.now());  // what is ready comes in between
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
