#include "router/sharded/async_calls.h"

#include "codec/command/result_value.h"
#include "router/sharded/shard_routers.h"
#include "router/blocking/sharded_waits.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ostraka::router {

// A session of its own for each: in a shared one reads and writes would wait for each other.
struct Errands::Asked final : Call {
  void complete(const base::Result<base::ByteView>& results) override {
    owner->on_answer(*this, results);
  }

  Errands* owner = nullptr;
  std::list<Asked>::iterator place;
  std::unique_ptr<Branch> branch;
  std::unique_ptr<Session> at_home;
  OnAnswer done;
};

struct Errands::Waiting final : Waiter {
  void on_turn(std::size_t /*key*/) override { owner->end_waiting(*this, true); }

  Errands* owner = nullptr;
  std::list<Waiting>::iterator place;
  std::optional<Pauses::iterator> patience;
  std::move_only_function<void(bool)> done;
  bool has_ended = false;
};

Errands::Errands(ShardedContext& context, NodeRouter& home, ShardedWaits& waits)
    : context_(context), home_(home), waits_(waits), alive_(std::make_shared<Errands*>(this)) {}

Errands::~Errands() {
  *alive_ = nullptr;
  is_ending_ = true;
  for (Asked& asked : asked_) {
    asked.at_home.reset();
    if (asked.branch != nullptr) {
      asked.branch->session.reset();
      context_.routers.give_back(std::move(asked.branch));
    }
  }
  for (Waiting& waiting : waiting_) {
    waits_.leave(waiting);
  }
}

void Errands::ask(Question question, OnAnswer done) {
  if (context_.stopped()) {
    soon([then = std::move(done)]() mutable { then(base::fail(base::ErrorCode::shutting_down)); });
    return;
  }
  Asked& asked = asked_.emplace_back();
  asked.owner = this;
  asked.place = std::prev(asked_.end());
  asked.done = std::move(done);
  asked.command = std::move(question.command);
  asked.read_only = question.read_only;
  asked.consistency = question.consistency;
  asked.deadline = question.deadline;
  if (question.shard != context_.options.shard) {
    asked.branch = context_.routers.take_branch(question.shard);
    asked.branch->session->submit(asked);
    return;
  }
  if (idle_at_home_.empty()) {
    idle_at_home_.push_back(home_.open_session());
  }
  asked.at_home = std::move(idle_at_home_.back());
  idle_at_home_.pop_back();
  asked.at_home->submit(asked);
}

void Errands::on_answer(Asked& asked, const base::Result<base::ByteView>& results) {
  if (is_ending_) {
    return;
  }
  if (asked.branch != nullptr) {
    context_.routers.give_back(std::move(asked.branch));
  } else {
    idle_at_home_.push_back(std::move(asked.at_home));
  }
  Answer copy = results.has_value() ? Answer(*results) : std::unexpected(results.error());
  // The call goes later: who completes it may still look at it.
  soon([this, place = asked.place, answer = std::move(copy)]() mutable {
    OnAnswer done = std::move(place->done);
    asked_.erase(place);
    done(std::move(answer));
  });
}

void Errands::soon(port::Closure closure) {
  ready_.push_back(std::move(closure));
  if (!context_.stopped() && !std::exchange(is_posted_, true)) {
    context_.executor.post_end_of_turn([alive = alive_] {
      if (*alive != nullptr) {
        (*alive)->run_ready();
      }
    });
  }
}

// What comes meanwhile has the next round: a script whose reads are answered here would else keep
// the reactor until its end.
void Errands::run_ready() {
  is_posted_ = false;
  for (std::size_t left = ready_.size(); left > 0 && !ready_.empty(); --left) {
    port::Closure closure = std::move(ready_.front());
    ready_.pop_front();
    closure();
  }
}

void Errands::after(base::Duration pause, port::Closure closure) {
  if (context_.stopped()) {
    soon(std::move(closure));
  } else {
    pause_until(context_.executor.now() + pause, std::move(closure));
  }
}

Errands::Pauses::iterator Errands::pause_until(base::Instant end, port::Closure closure) {
  if (timer_ == nullptr) {
    timer_ = context_.executor.make_timer([this] { end_pauses(context_.executor.now()); });
  }
  const auto place = pauses_.emplace(end, std::move(closure));
  if (place == pauses_.begin()) {
    timer_->arm(end);
  }
  return place;
}

void Errands::end_pauses(base::Instant now) {
  while (!pauses_.empty() && pauses_.begin()->first <= now) {
    port::Closure closure = std::move(pauses_.begin()->second);
    pauses_.erase(pauses_.begin());
    closure();
  }
  if (timer_ != nullptr) {
    timer_->arm(pauses_.empty() ? base::Instant::never() : pauses_.begin()->first);
  }
}

void Errands::wait_for_turn(const codec::KeyName& key, base::ByteView id, base::Duration patience,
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
  waiting.wish = {.keyspace = key.keyspace,
                  .type = kWaitsForClaim,
                  .keys = {key.key},
                  .marks = {std::string(id)},
                  .since = now,
                  .is_new = false};
  waiting.patience = pause_until(now + patience, [this, &waiting] {
    waiting.patience.reset();
    end_waiting(waiting, false);
  });
  waits_.wait(waiting);
}

void Errands::end_waiting(Waiting& waiting, bool has_turn) {
  if (std::exchange(waiting.has_ended, true)) {
    return;
  }
  if (waiting.patience.has_value()) {
    pauses_.erase(*waiting.patience);
  }
  soon([this, place = waiting.place, has_turn] {
    waits_.leave(*place);
    auto done = std::move(place->done);
    waiting_.erase(place);
    done(has_turn);
  });
}

bool Errands::has_moved(const Answer& answer) const {
  return answer.has_value()
             ? codec::is_sole_failure(*answer, codec::Failure::wrong_shard)
             : answer.error().code == base::ErrorCode::shutting_down && !context_.stopped();
}

base::Duration Errands::pause_after_moves(unsigned moves) {
  return base::Duration::milliseconds(std::int64_t{4} << std::min(moves, 4U));
}

std::optional<base::Error> Errands::reason_to_end(base::Instant deadline) const {
  if (context_.stopped()) {
    return base::Error{base::ErrorCode::shutting_down, {}};
  }
  if (context_.executor.now() >= deadline) {
    return base::Error{base::ErrorCode::conflict,
                       "its keys were not to be had before the deadline"};
  }
  return std::nullopt;
}

void Errands::stop() {
  end_pauses(base::Instant::never());
  while (!ready_.empty()) {
    run_ready();
  }
}

}  // namespace ostraka::router
