// Incoming messages whose handling needs records from the disk. Each is copied, and is handled
// again from the start, including the check of its epoch, when its records are in memory.
//
// Later messages may overtake a suspended one. That is safe, because the network may also lose and
// resend them. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "model/ids.h"
#include "port/cold_read.h"
#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/messages.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace ostraka::leaderless {

class SuspendedMessages {
 public:
  using Handler = std::function<void(model::NodeId from, const Message& message)>;

  // `handle_again` must pass the message to attempt() if it still wants it. `on_progress` is
  // called when oldest_put() may have changed.
  SuspendedMessages(Context& context, Handler handle_again, std::function<void()> on_progress)
      : context_(context),
        handle_again_(std::move(handle_again)),
        on_progress_(std::move(on_progress)) {}

  // Calls `run` without letting it wait for the disk, and returns whether it had all its data.
  // Otherwise the message is suspended, or dropped if it has waited too long or too many wait. A
  // dropped request is refused with busy.
  template <typename Run>
  [[nodiscard]] bool attempt(model::NodeId from, const Message& message, Run&& run) {
    Wait wait = std::exchange(resumed_, {});
    const std::uint64_t number = wait.number != 0 ? wait.number : next_number_;
    if (wait.cold.attempt(context_.environment.engine, std::forward<Run>(run),
                          [this, number] { resume(number); })) {
      return true;
    }
    suspend(std::move(wait), from, message);
    return false;
  }

  // Messages are numbered in the order of their first suspension.
  [[nodiscard]] std::uint64_t next_number() const { return next_number_; }
  // The lowest number of a suspended `put`, or next_number().
  [[nodiscard]] std::uint64_t oldest_put() const;
  void clear();

 private:
  struct Wait {
    std::uint64_t number = 0;  // 0: the message was never suspended
    base::Instant since = {};
    port::ColdRead cold = {};
  };
  struct Suspended {
    Wait wait;
    model::NodeId from;
    Message message;  // without its key and body
    std::string key;
    std::string body;
  };

  void suspend(Wait wait, model::NodeId from, const Message& message);
  void resume(std::uint64_t number);
  void drop(model::NodeId from, const Message& message);

  Context& context_;
  Handler handle_again_;
  std::function<void()> on_progress_;
  std::map<std::uint64_t, Suspended> suspended_;
  Wait resumed_;  // during handle_again_
  std::uint64_t next_number_ = 1;
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::leaderless
