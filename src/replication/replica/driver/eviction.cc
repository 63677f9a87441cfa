#include "replication/replica/driver/eviction.h"

#include <optional>
#include <string>
#include <tuple>

namespace ostraka::replica {
namespace {

// Leaves the reactor time for other shards between the steps of a long search.
constexpr base::Duration kSearchInterval = base::Duration::milliseconds(1);

}  // namespace

Eviction::Eviction(const Environment& environment)
    : env_(environment), step_later_(environment.executor, [this] { step(); }) {}

void Eviction::reset() {
  proposed_at_ = {};
  has_failed_ = false;
  read_.cancel();
  timer_.reset();
  env_.state_machine.evictor().end_command();
}

// Writes are delayed at once. If that waited for step(), a batch could overtake it in every turn.
void Eviction::check() {
  kv::Evictor& evictor = env_.state_machine.evictor();
  if (!evictor.has_limits() || !leads()) [[likely]] {
    env_.proposal_queue.wait_for_eviction(false);
    return;
  }
  if (env_.state_machine.applied() >= proposed_at_) {
    evictor.end_command();
    step_later_.post_end_of_turn();
  }
  env_.proposal_queue.wait_for_eviction(!has_failed_ && evictor.is_behind());
}

void Eviction::step() {
  kv::Evictor& evictor = env_.state_machine.evictor();
  ProposalQueue& queue = env_.proposal_queue;
  if (!leads() || read_.is_waiting() || env_.state_machine.applied() < proposed_at_) {
    return;
  }
  // A script needs a settled log, so it would never run during a long series of evictions.
  if (!env_.driver.can_read() || queue.is_running_script() ||
      (queue.has_scripts() && !evictor.is_behind())) {
    return;
  }
  base::Result<std::string> command;
  const auto search = [&] {
    if (!evictor.is_behind()) {
      std::ignore = evictor.measure();  // a failed step is repeated later
    }
    command = evictor.next_command();
  };
  if (!read_.attempt(env_.engine_cache, search, [this] { step(); })) {
    evictor.end_command();
    return;
  }
  has_failed_ = !command.has_value();
  if (!has_failed_ && !command->empty()) {
    const std::optional<model::LogIndex> index = queue.propose_eviction(*command);
    has_failed_ = !index.has_value();
    proposed_at_ = index.value_or(model::LogIndex());
  } else if (!has_failed_ && evictor.has_work()) {
    if (timer_ == nullptr) {
      timer_ = env_.executor.make_timer([this] { step(); });
    }
    timer_->arm(env_.executor.now() + kSearchInterval);
  }
  queue.wait_for_eviction(!has_failed_ && evictor.is_behind());
}

}  // namespace ostraka::replica
