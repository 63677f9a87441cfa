// An executor that stops the other reactors before each of its callbacks. The store's background
// work runs on it, and can therefore use all replicas as if there were one reactor.
//
// Threads: the main reactor. Callbacks that run after its destruction stop nothing.
#pragma once

#include "port/executor.h"

#include <functional>
#include <memory>
#include <utility>

namespace ostraka::store {

class StoppingExecutor final : public port::Executor {
 public:
  StoppingExecutor(port::Executor& main, std::function<void()> stop_reactors)
      : main_(main), stop_(std::make_shared<Stop>(std::move(stop_reactors))) {}

  [[nodiscard]] base::Instant now() override { return main_.now(); }
  [[nodiscard]] base::WallTime wall_now() override { return main_.wall_now(); }
  void post(port::Closure closure) override { main_.post(after_stop(std::move(closure))); }
  void post_end_of_turn(port::Closure closure) override {
    main_.post_end_of_turn(after_stop(std::move(closure)));
  }
  void post_remote(port::Closure closure) override {
    main_.post_remote(after_stop(std::move(closure)));
  }
  [[nodiscard]] std::unique_ptr<port::Timer> make_timer(port::Closure on_fire) override {
    return main_.make_timer(after_stop(std::move(on_fire)));
  }
  void run_blocking(unsigned lane, port::Closure job, port::Closure done) override {
    main_.run_blocking(lane, std::move(job), after_stop(std::move(done)));
  }

 private:
  using Stop = std::function<void()>;

  [[nodiscard]] port::Closure after_stop(port::Closure closure) const {
    return [weak = std::weak_ptr(stop_), run = std::move(closure)]() mutable {
      if (const std::shared_ptr<Stop> stop = weak.lock()) {
        (*stop)();
      }
      run();
    };
  }

  port::Executor& main_;
  std::shared_ptr<Stop> stop_;
};

}  // namespace ostraka::store
