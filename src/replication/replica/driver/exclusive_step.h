// A step of a replica that uses the rest of the node. If the replica is not on the main reactor,
// the step is repeated there while the other reactors are stopped:
//
//   void Task::step() {
//     if (exclusive_.defer([this] { step(); })) {
//       return;
//     }
//     ...
//   }
//
// Threads: the shard's reactor. Destruction cancels the step.
#pragma once

#include "replication/replica/main_reactor.h"

#include <memory>
#include <utility>

namespace ostraka::replica {

class ExclusiveStep {
 public:
  // Null: the replica is on the main reactor.
  explicit ExclusiveStep(MainReactor* main) : main_(main) {}
  ~ExclusiveStep() { cancel(); }
  ExclusiveStep(const ExclusiveStep&) = delete;
  ExclusiveStep& operator=(const ExclusiveStep&) = delete;

  // Returns false if the caller may take the step now. Otherwise `step` is called later, unless an
  // earlier one is still waiting. `step` must not destroy this object.
  template <typename Step>
  [[nodiscard]] bool defer(Step step) {
    if (main_ == nullptr || is_running_) {
      return false;
    }
    if (!is_waiting()) {
      is_wanted_ = std::make_shared<bool>(true);
      main_->post_exclusive([this, is_wanted = is_wanted_, step = std::move(step)] {
        if (*is_wanted) {
          is_wanted_.reset();
          is_running_ = true;
          step();
          is_running_ = false;
        }
      });
    }
    return true;
  }
  [[nodiscard]] bool is_waiting() const { return is_wanted_ != nullptr; }
  void cancel() {
    if (is_waiting()) {
      *std::exchange(is_wanted_, nullptr) = false;
    }
  }

 private:
  MainReactor* main_;
  std::shared_ptr<bool> is_wanted_;  // shared with the waiting call
  bool is_running_ = false;
};

}  // namespace ostraka::replica
