#include "routing/router/sharded/async_calls.h"

#include "codec/command/result_value.h"
#include "routing/router/blocking/sharded_waits.h"
#include "routing/router/sharded/shard_routers.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::router {

// Each request has its own session: in a shared session, reads and writes would block each other.
struct AsyncCalls::Asked final : Call {
  void complete(const base::Result<base::ByteView>& results) override {
    owner->on_answer(*this, results);
  }

  AsyncCalls* owner = nullptr;
  std::list<Asked>::iterator place;
  std::unique_ptr<ShardChannel> shard_channel;
  std::unique_ptr<Session> on_meta_shard;
  OnAnswer done;
};

struct AsyncCalls::Waiting final : Waiter {
  void on_wakeup(std::size_t /*key*/) override { owner->end_waiting(*this, true); }

  AsyncCalls* owner = nullptr;
  std::list<Waiting>::iterator place;
  std::optional<Pauses::iterator> pause_entry;
  std::move_only_function<void(bool)> done;
  bool has_ended = false;
};

AsyncCalls::AsyncCalls(ShardedContext& context, NodeRouter& meta_shard, ShardedWaits& waits)
    : context_(context),
      meta_shard_(meta_shard),
      waits_(waits),
      alive_(std::make_shared<AsyncCalls*>(this)) {}

AsyncCalls::~AsyncCalls() {
  *alive_ = nullptr;
  is_ending_ = true;
  for (Asked& asked : asked_) {
    asked.on_meta_shard.reset();
    if (asked.shard_channel != nullptr) {
      asked.shard_channel->session.reset();
      context_.routers.give_back(std::move(asked.shard_channel));
    }
  }
  for (Waiting& waiting : waiting_) {
    waits_.leave(waiting);
  }
}

void AsyncCalls::ask(ShardRequest request, OnAnswer done) {
  if (context_.stopped()) {
    soon([then = std::move(done)]() mutable { then(base::fail(base::ErrorCode::shutting_down)); });
    return;
  }
  Asked& asked = asked_.emplace_back();
  asked.owner = this;
  asked.place = std::prev(asked_.end());
  asked.done = std::move(done);
  asked.command = std::move(request.command);
  asked.read_only = request.read_only;
  asked.consistency = request.consistency;
  asked.deadline = request.deadline;
  if (request.shard != context_.options.shard) {
    asked.shard_channel = context_.routers.take_shard_channel(request.shard);
    asked.shard_channel->session->submit(asked);
    return;
  }
  if (idle_meta_sessions_.empty()) {
    idle_meta_sessions_.push_back(meta_shard_.open_session());
  }
  asked.on_meta_shard = std::move(idle_meta_sessions_.back());
  idle_meta_sessions_.pop_back();
  asked.on_meta_shard->submit(asked);
}

void AsyncCalls::on_answer(Asked& asked, const base::Result<base::ByteView>& results) {
  if (is_ending_) {
    return;
  }
  if (asked.shard_channel != nullptr) {
    context_.routers.give_back(std::move(asked.shard_channel));
  } else {
    idle_meta_sessions_.push_back(std::move(asked.on_meta_shard));
  }
  Answer copy = results.has_value() ? Answer(*results) : std::unexpected(results.error());
  // The call is destroyed later, because the code that completes it may still use it.
  soon([this, place = asked.place, answer = std::move(copy)]() mutable {
    OnAnswer done = std::move(place->done);
    asked_.erase(place);
    done(std::move(answer));
  });
}

void AsyncCalls::soon(port::Closure closure) {
  ready_.push_back(std::move(closure));
  if (!context_.stopped() && !std::exchange(is_posted_, true)) {
    context_.executor.post_end_of_turn([alive = alive_] {
      if (*alive != nullptr) {
        (*alive)->run_ready();
      }
    });
  }
}

// Closures added meanwhile run in the next pass. Otherwise a script with only local reads would
// occupy the reactor until it ends.
void AsyncCalls::run_ready() {
  is_posted_ = false;
  for (std::size_t left = ready_.size(); left > 0 && !ready_.empty(); --left) {
    port::Closure closure = std::move(ready_.front());
    ready_.pop_front();
    closure();
  }
}

void AsyncCalls::after(base::Duration pause, port::Closure closure) {
  if (context_.stopped()) {
    soon(std::move(closure));
  } else {
    pause_until(context_.executor.now() + pause, std::move(closure));
  }
}

AsyncCalls::Pauses::iterator AsyncCalls::pause_until(base::Instant end, port::Closure closure) {
  if (timer_ == nullptr) {
    timer_ = context_.executor.make_timer([this] { end_pauses(context_.executor.now()); });
  }
  const auto place = pauses_.emplace(end, std::move(closure));
  if (place == pauses_.begin()) {
    timer_->arm(end);
  }
  return place;
}

void AsyncCalls::end_pauses(base::Instant now) {
  while (!pauses_.empty() && pauses_.begin()->first <= now) {
    port::Closure closure = std::move(pauses_.begin()->second);
    pauses_.erase(pauses_.begin());
    closure();
  }
  if (timer_ != nullptr) {
    timer_->arm(pauses_.empty() ? base::Instant::never() : pauses_.begin()->first);
  }
}

void AsyncCalls::wait_for_lock(const codec::QualifiedKey& key, base::ByteView id,
                               base::Duration pause_entry,
                               std::move_only_function<void(bool)> done) {
  if (context_.stopped()) {
    soon([then = std::move(done)]() mutable { then(false); });
    return;
  }
  const base::Instant now = context_.executor.now();
  Waiting& waiting = waiting_.emplace_back();
  waiting.owner = this;
  waiting.place = std::prev(waiting_.end());
  waiting.done = std::move(done);
  waiting.wait_request = {.keyspace = key.keyspace,
                          .type = kWaitsForLock,
                          .keys = {key.key},
                          .marks = {std::string(id)},
                          .since = now,
                          .is_new = false};
  waiting.pause_entry = pause_until(now + pause_entry, [this, &waiting] {
    waiting.pause_entry.reset();
    end_waiting(waiting, false);
  });
  waits_.wait(waiting);
}

void AsyncCalls::end_waiting(Waiting& waiting, bool is_lock_granted) {
  if (std::exchange(waiting.has_ended, true)) {
    return;
  }
  if (waiting.pause_entry.has_value()) {
    pauses_.erase(*waiting.pause_entry);
  }
  soon([this, place = waiting.place, is_lock_granted] {
    waits_.leave(*place);
    auto done = std::move(place->done);
    waiting_.erase(place);
    done(is_lock_granted);
  });
}

bool AsyncCalls::has_moved(const Answer& answer) const {
  return answer.has_value()
             ? codec::is_sole_failure(*answer, codec::Failure::wrong_shard)
             : answer.error().code == base::ErrorCode::shutting_down && !context_.stopped();
}

base::Duration AsyncCalls::backoff_after_moves(unsigned moves) {
  return base::Duration::milliseconds(std::int64_t{4} << std::min(moves, 4U));
}

std::optional<base::Error> AsyncCalls::abort_reason(base::Instant deadline) const {
  if (context_.stopped()) {
    return base::Error{base::ErrorCode::shutting_down, {}};
  }
  if (context_.executor.now() >= deadline) {
    return base::Error{base::ErrorCode::conflict,
                       "its keys were not to be had before the deadline"};
  }
  return std::nullopt;
}

void AsyncCalls::stop() {
  end_pauses(base::Instant::never());
  while (!ready_.empty()) {
    run_ready();
  }
}

}  // namespace ostraka::router
